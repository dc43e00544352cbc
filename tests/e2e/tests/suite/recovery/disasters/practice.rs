//! `make practice`.

use std::io::Write;
use std::process::{Command, Stdio};

use e2e::text;

/// Without a terminal, the shell reads its commands from stdin.
const TYPED: &str = "\
talosctl-recover-check </dev/null
echo repairing
talos-sim start cp-3
timeout 60 sh -c 'until talosctl-recover-check; do sleep 1; done' </dev/null
";

#[test]
fn the_cause_of_a_practised_disaster_is_shown_only_at_the_end() {
    let mut practice = Command::new(e2e::programs().join("practice"))
        .env("DISASTER", "one-off")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = practice.stdin.take().unwrap();
    stdin.write_all(TYPED.as_bytes()).unwrap();
    drop(stdin);
    let output = practice.wait_with_output().unwrap();
    let shown = text(&output.stdout);
    assert!(output.status.success(), "{shown}");
    let (before, after) = shown.split_once("\nrepairing\n").unwrap();
    assert!(before.contains("degraded"), "{shown}");
    assert!(!before.contains("was switched off"), "{shown}");
    assert!(after.contains("cp-3 was switched off"), "{shown}");
    assert!(after.contains("The cluster is healthy"), "{shown}");
}

#[test]
fn an_unknown_disaster_is_refused_with_a_list() {
    let mut practice = Command::new(e2e::programs().join("practice"));
    let refused = practice.env("DISASTER", "flood").output().unwrap();
    assert_eq!(refused.status.code(), Some(2));
    assert!(text(&refused.stdout).contains("one-off, "));
}
