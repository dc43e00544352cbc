//! `recover-check upgrade`: whether the control plane can be upgraded.

use std::process::Output;

use e2e::{World, text};
use serde_json::Value;
use talos_sim::{Alarm, Simulator};

use super::strangers::{USUAL, fixture, own_authority, unpacked, with_authority};
use super::{code, of, refused, reviewed, world_with};
use crate::support::ok;

/// Three hours after the last write in the backup.
const CLOCK: &str = "2026-11-23T10:00:00Z";

/// A healthy cluster and its backup, `db.snapshot`. Both are encrypted with the keys of
/// `running.yaml`.
fn ready() -> World {
    let talos = Simulator::builder()
        .version(USUAL.parse().unwrap())
        .machine_config(&fixture("controlplane-v1alpha1.yaml"))
        .snapshot_bytes(unpacked("after.snap.zst"))
        .cluster_name("prod");
    let world = world_with(talos.start().unwrap(), &["os:admin"]);
    std::fs::write(world.path("db.snapshot"), unpacked("after.snap.zst")).unwrap();
    for (name, config) in [
        ("running.yaml", "controlplane-v1alpha1.yaml"),
        ("renamed.yaml", "controlplane-wrong-name.yaml"),
        ("foreign.yaml", "controlplane-wrong-key.yaml"),
    ] {
        std::fs::write(world.path(name), fixture(config)).unwrap();
    }
    world
}

fn upgrade_at(world: &World, clock: &str, arguments: &[&str]) -> Output {
    let mut command = world.command(e2e::programs().join("talosctl-recover-check"));
    command
        .arg("upgrade")
        .args(arguments)
        .env("ETCDBACKUP_TEST_CLOCK", clock)
        .output()
        .unwrap()
}

fn upgrade(world: &World, arguments: &[&str]) -> Output {
    upgrade_at(world, CLOCK, arguments)
}

/// Checks exit code and golden.
fn shows(world: &World, exit: i32, name: &str, output: &Output) {
    let shown = text(&output.stdout);
    assert_eq!(code(output), exit, "{shown}{}", text(&output.stderr));
    let is_wrapped = |line: &&str| !line.starts_with("  talosctl") && !line.contains('`');
    let widest = shown
        .lines()
        .filter(is_wrapped)
        .map(|line| line.chars().count());
    assert!(widest.max().unwrap_or(0) <= 80, "{shown}");
    assert!(shown.lines().count() <= 24, "{shown}");
    reviewed(world, &format!("recover-check/upgrade/{name}"), output);
}

fn json(output: &Output) -> Value {
    let shown = text(&output.stdout);
    serde_json::from_str(&shown)
        .unwrap_or_else(|error| panic!("{error}: {shown}{}", text(&output.stderr)))
}

/// A backup and the next versions of Talos and etcd.
const NEXT: [&str; 3] = ["db.snapshot", "--to-talos", "v1.14.7"];

#[test]
fn a_healthy_cluster_with_a_fresh_backup_can_be_upgraded() {
    let world = ready();
    shows(&world, 0, "go", &upgrade(&world, &NEXT));
    let config = [&NEXT[..], &["--machine-config", "running.yaml", "-v"]].concat();
    let details = upgrade(&world, &config);
    assert_eq!(code(&details), 0);
    let details = text(&details.stdout);
    assert!(details.contains("can read all Secrets"), "{details}");
    assert!(details.contains("the backup is 3 hours old"), "{details}");
    // The keys of a piped machine config are also found.
    let piped = world.shell(&format!(
        "ETCDBACKUP_TEST_CLOCK={CLOCK} talosctl-recover-check upgrade db.snapshot --machine-config <(cat running.yaml)"
    ));
    ok(&piped);
    let calls = world.talos.calls();
    assert!(calls.iter().all(|call| !call.is_mutating()));
}

#[test]
fn json_contains_the_answer_and_every_check() {
    let world = ready();
    let output = upgrade(&world, &[&NEXT[..], &["-o", "json"]].concat());
    let value = json(&output);
    assert_eq!((code(&output), &value["holds"]), (0, &Value::Bool(true)));
    assert_eq!(value["assertion"], "upgrade");
    for check in [
        "quorum",
        "backup",
        "digest",
        "machine-config",
        "etcd-version",
    ] {
        let found = of(&value, check);
        assert!(!found.is_empty(), "{check}");
        assert!(
            found.iter().all(|(severity, _)| *severity == "ok"),
            "{found:?}"
        );
    }
    let renamed = ["--machine-config", "renamed.yaml", "-o", "json"];
    let output = upgrade(&world, &[&NEXT[..], &renamed].concat());
    let value = json(&output);
    assert_eq!((code(&output), &value["holds"]), (1, &Value::Bool(false)));
    let misplaced = &value["file"]["keys"]["misplaced"][0];
    assert_eq!(misplaced["configured"], "secretbox:key1");
    assert_eq!(misplaced["needed"], "secretbox:key2");
}

#[test]
fn an_unhealthy_etcd_is_not_upgraded() {
    let world = ready();
    world
        .talos
        .script(1, |script| script.alarms = vec![Alarm::NoSpace]);
    shows(&world, 1, "alarm", &upgrade(&world, &NEXT));
    world.talos.script(1, |script| script.alarms = Vec::new());
    world.talos.take_down(2).unwrap();
    shows(&world, 1, "node-down", &upgrade(&world, &NEXT));
    world.talos.script(0, |script| {
        script.leader = 0;
        script.quorum = false;
    });
    world.talos.take_down(1).unwrap();
    shows(&world, 69, "unknown", &upgrade(&world, &NEXT));
}

#[test]
fn an_etcd_without_a_quorum_is_diagnosed_first() {
    let world = ready();
    for node in 0..3 {
        world.talos.script(node, |script| {
            script.leader = 0;
            script.quorum = false;
        });
    }
    shows(&world, 1, "no-quorum", &upgrade(&world, &NEXT));
}

#[test]
fn without_a_fresh_and_intact_backup_there_is_no_go() {
    let world = ready();
    refused(&upgrade(&world, &[]), 2, "no backup specified");
    let later = upgrade_at(&world, "2026-11-25T10:00:00Z", &NEXT);
    shows(&world, 1, "old-backup", &later);
    let patient = [&NEXT[..], &["--max-age", "3d"]].concat();
    let later = upgrade_at(&world, "2026-11-25T10:00:00Z", &patient);
    assert_eq!(code(&later), 0, "{}", text(&later.stdout));
    let earlier = upgrade_at(&world, "2026-11-20T10:00:00Z", &NEXT);
    assert_eq!(code(&earlier), 1, "{}", text(&earlier.stdout));
    let empty = upgrade(&world, &["s3://backups/prod", "-i", "key.txt"]);
    shows(&world, 1, "no-backup", &empty);
    let mut damaged = unpacked("after.snap.zst");
    let end = damaged.len() - 1;
    damaged[end] ^= 1;
    std::fs::write(world.path("damaged.snapshot"), damaged).unwrap();
    let damaged = upgrade(&world, &["damaged.snapshot", "--to-talos", "v1.14.7"]);
    shows(&world, 1, "damaged-backup", &damaged);
}

#[test]
fn a_stored_backup_must_be_signed_by_this_cluster() {
    let world = ready();
    let push = "talosctl-snapshot-push -f db.snapshot s3://backups/prod -R recipients.txt --cluster-name prod";
    ok(&world.shell(&format!("ETCDBACKUP_TEST_CLOCK={CLOCK} {push}")));
    let stored = [
        "s3://backups/prod",
        "-i",
        "key.txt",
        "--to-talos",
        "v1.14.7",
    ];
    let output = upgrade(&world, &stored);
    assert_eq!(
        code(&output),
        0,
        "{}{}",
        text(&output.stdout),
        text(&output.stderr)
    );
    let keys = world.s3.all_keys(e2e::BUCKET);
    for manifest in keys.iter().filter(|key| key.ends_with(".json")) {
        world.s3.remove(e2e::BUCKET, manifest);
    }
    shows(&world, 1, "unsigned-backup", &upgrade(&world, &stored));
}

#[test]
fn only_an_explicit_flag_replaces_the_backup() {
    let world = ready();
    let without = ["--allow-no-backup", "--to-talos", "v1.14.7"];
    shows(&world, 0, "without-backup", &upgrade(&world, &without));
    let config = [&without[..], &["--machine-config", "running.yaml"]].concat();
    refused(&upgrade(&world, &config), 2, "needs a backup to decrypt");
}

#[test]
fn the_new_machine_config_must_decrypt_the_secrets() {
    let world = ready();
    let with = |config| upgrade(&world, &[&NEXT[..], &["--machine-config", config]].concat());
    shows(&world, 1, "renamed-key", &with("renamed.yaml"));
    shows(&world, 1, "foreign-key", &with("foreign.yaml"));
    refused(&with("absent.yaml"), 78, "absent.yaml");
    let other = with_authority(&world.talos.authority().pem());
    std::fs::write(world.path("other.yaml"), other).unwrap();
    shows(&world, 1, "other-cluster", &with("other.yaml"));
    let own = with_authority(&own_authority(&world));
    std::fs::write(world.path("own.yaml"), own).unwrap();
    assert_eq!(code(&with("own.yaml")), 0);
    for config in ["running.yaml", "renamed.yaml", "foreign.yaml"] {
        let key = std::fs::read_to_string(world.path(config)).unwrap();
        let mut fields = key.lines().filter_map(|line| line.split_once(": "));
        let is_secret = |name: &str| name.to_lowercase().ends_with("secret");
        let (_, key) = fields.find(|(name, _)| is_secret(name)).unwrap();
        let output = with(config);
        let shown = text(&output.stdout) + &text(&output.stderr);
        assert!(!shown.contains(key), "{shown}");
    }
}

#[test]
fn etcd_skips_no_version() {
    let world = ready();
    let to = |version| upgrade(&world, &["db.snapshot", "--to-talos", version]);
    let running = |version: &str| {
        for node in 0..3 {
            world
                .talos
                .script(node, |script| script.version = version.to_owned());
        }
    };
    shows(&world, 1, "downgrade", &to("v1.10.9"));
    shows(&world, 0, "unknown-etcd", &to("v1.15.0"));
    running("3.5.21");
    shows(&world, 1, "old-patch", &to("v1.11.6"));
    shows(&world, 1, "skipped-version", &to("v1.14.7"));
    running("3.5.26");
    assert_eq!(code(&to("v1.11.6")), 0);
    refused(&to("newest"), 2, "v1.14.2");
    // The image in a machine config comes first.
    let config = fixture("controlplane-v1alpha1.yaml") + "  etcd:\n    image: etcd:v3.7.1\n";
    std::fs::write(world.path("pinned.yaml"), config).unwrap();
    let pinned = [
        "db.snapshot",
        "--to-talos",
        "v1.11.6",
        "--machine-config",
        "pinned.yaml",
    ];
    shows(&world, 1, "pinned-image", &upgrade(&world, &pinned));
}

#[test]
fn missing_permissions_are_no_go() {
    let world = ready();
    let backup = world.talos.talosconfig(&["os:etcd:backup"]).unwrap();
    backup.write(&world.path("talosconfig")).unwrap();
    shows(&world, 77, "wrong-role", &upgrade(&world, &NEXT));
    let reader = world.talos.talosconfig(&["os:reader"]).unwrap();
    reader.write(&world.path("talosconfig")).unwrap();
    shows(&world, 0, "reader", &upgrade(&world, &NEXT));
}

/// Runs a documented block. Upgraded nodes are listed in `upgraded`.
fn documented(world: &World, block: &str) -> Output {
    let script = format!(
        "export ETCDBACKUP_TEST_CLOCK={CLOCK}\ntalosctl() {{ echo \"$3\" >> upgraded; }}\n{block}"
    );
    world.shell(&script)
}

#[test]
fn documented_upgrade_checks_run_as_written() {
    let world = ready();
    std::fs::copy(world.path("running.yaml"), world.path("controlplane.yaml")).unwrap();
    let blocks = e2e::documents::blocks("docs/operations.md").into_iter();
    let blocks = blocks.filter(|block| block.contains("talosctl-recover-check upgrade"));
    let blocks: Vec<String> = blocks.collect();
    assert_eq!(blocks.len(), 2, "{blocks:?}");
    let script = blocks
        .iter()
        .find(|block| block.contains("talosctl upgrade"));
    ok(&documented(&world, script.unwrap()));
    let upgraded = std::fs::read_to_string(world.path("upgraded")).unwrap();
    assert_eq!(upgraded, "10.0.0.2\n10.0.0.3\n10.0.0.4\n");
    for block in &blocks {
        ok(&documented(&world, block));
    }
    std::fs::remove_file(world.path("upgraded")).unwrap();
    world
        .talos
        .script(1, |script| script.alarms = vec![Alarm::NoSpace]);
    assert_eq!(code(&documented(&world, script.unwrap())), 1);
    assert!(!world.path("upgraded").exists());
}

/// The commands of the hooks for tuppr, with the environment that the example describes.
#[test]
fn the_hooks_for_tuppr_run_as_written() {
    let world = ready();
    let example = e2e::repository().join("kubernetes/examples/tuppr.yaml");
    let example = std::fs::read_to_string(example).unwrap();
    let commands = example
        .lines()
        .filter_map(|line| line.trim_start().strip_prefix("command: ["));
    let commands: Vec<String> = commands
        .map(|line| {
            let line = line.trim_end_matches(']').replace(", ", " ");
            let line = line
                .replace("/usr/local/bin/", "")
                .replace("*version", "v1.14.7");
            format!(
                "export ETCDBACKUP_DESTINATION=s3://backups/prod ETCDBACKUP_CLUSTER_NAME=prod \
                 ETCDBACKUP_RECIPIENTS=$(cat recipients.txt)\n{line}"
            )
        })
        .collect();
    assert_eq!(commands.len(), 2, "{example}");
    for command in &commands {
        ok(&documented(&world, command));
    }
    world
        .talos
        .script(1, |script| script.alarms = vec![Alarm::NoSpace]);
    assert_eq!(code(&documented(&world, &commands[1])), 1);
}
