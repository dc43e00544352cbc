//! A backup that is interrupted or killed at any moment must never leave an incomplete object that
//! is listed as complete.

use std::collections::BTreeSet;
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use e2e::{BUCKET, World, text};
use rustix::process::{Pid, Signal, kill_process};
use s3_sim::{Effect, Fault, Gate, Operation};

use crate::support::{IN_PARTS, asked, backed_up, check_pull, now, ok, sample};

const LARGE: usize = 12 << 20;
/// Duration of the random test.
const SOAK: Duration = Duration::from_secs(25);
/// A program that runs longer than this hangs. All timeouts of the programs are far shorter.
const PATIENCE: Duration = Duration::from_secs(120);
/// Timeout of the programs for a Talos API call.
const CALL: Duration = Duration::from_secs(10);

fn start(world: &World, prefix: &str) -> Child {
    now(world, &[&format!("s3://{BUCKET}/{prefix}")], &IN_PARTS)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

fn send(child: &Child, signal: Signal) {
    // It may have exited already.
    kill_process(Pid::from_child(child), signal).ok();
}

/// Waits for the end and returns the exit code and stderr. The exit code is `None` if a signal
/// ended the program.
fn end(mut child: Child) -> (Option<i32>, String) {
    let deadline = Instant::now() + PATIENCE;
    while child.try_wait().unwrap().is_none() {
        if Instant::now() > deadline {
            child.kill().unwrap();
            let said = child.wait_with_output().unwrap();
            panic!("the program did not end: {}", text(&said.stderr));
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    let output = child.wait_with_output().unwrap();
    (output.status.code(), text(&output.stderr))
}

fn arrived(gate: &Gate, count: usize) {
    let deadline = Instant::now() + PATIENCE;
    while gate.arrived() < count {
        assert!(Instant::now() < deadline, "no request reached the gate");
        std::thread::sleep(Duration::from_millis(10));
    }
}

fn nothing_is_left(world: &World, said: &str) {
    assert!(world.s3.uploads(BUCKET).is_empty(), "{said}");
    assert!(world.s3.all_keys(BUCKET).is_empty(), "{said}");
}

/// Sends SIGTERM while one request of the upload is held. The request continues after `open_after`,
/// or never.
fn stopped_at(
    fault: impl FnOnce(Effect) -> Fault,
    open_after: Option<Duration>,
) -> (World, Option<i32>, String) {
    let world = World::serving(sample(LARGE));
    let gate = Gate::closed();
    world.s3.inject(fault(Effect::Hold(gate.clone())));
    let child = start(&world, "prod");
    arrived(&gate, 1);
    send(&child, Signal::TERM);
    if let Some(pause) = open_after {
        std::thread::sleep(pause);
        gate.open();
    }
    let (exit, said) = end(child);
    (world, exit, said)
}

#[test]
fn sigterm_during_a_part_leaves_nothing() {
    let hold = |effect| Fault::new(Operation::UploadPart, effect).part(2);
    let (world, exit, said) = stopped_at(hold, None);
    assert_eq!(exit, Some(143), "{said}");
    nothing_is_left(&world, &said);
    assert!(
        said.contains("error: ") && said.contains("hint: "),
        "{said}"
    );
}

/// The thread that fills the buffers is waiting for a free one at that moment, so the signal has to
/// wake it.
#[test]
fn sigterm_while_all_buffers_are_in_use_leaves_nothing() {
    let world = World::serving(sample(40 << 20));
    let gate = Gate::closed();
    world.s3.inject(Fault::new(
        Operation::UploadPart,
        Effect::Hold(gate.clone()),
    ));
    let child = start(&world, "prod");
    arrived(&gate, 4);
    send(&child, Signal::TERM);
    let (exit, said) = end(child);
    assert_eq!(exit, Some(143), "{said}");
    nothing_is_left(&world, &said);
}

#[test]
fn sigterm_before_the_upload_id_arrives_leaves_nothing() {
    let hold = |effect| Fault::new(Operation::CreateMultipartUpload, effect);
    let (world, exit, said) = stopped_at(hold, Some(Duration::from_millis(500)));
    assert_eq!(exit, Some(143), "{said}");
    nothing_is_left(&world, &said);
}

#[test]
fn sigterm_while_completing_an_upload_waits_for_the_response() {
    let hold = |effect| Fault::new(Operation::CompleteMultipartUpload, effect);
    let (world, exit, said) = stopped_at(hold, Some(Duration::from_millis(500)));
    assert!(world.s3.uploads(BUCKET).is_empty(), "{said}");
    assert_eq!(world.s3.keys(BUCKET, "prod").len(), 1, "{said}");
    assert_eq!(
        exit,
        Some(0),
        "the upload was complete when the response arrived: {said}"
    );
    let hold = |effect| Fault::new(Operation::CompleteMultipartUpload, effect);
    let (world, exit, said) = stopped_at(hold, None);
    assert_eq!(exit, Some(143), "{said}");
    nothing_is_left(&world, &said);
}

#[test]
fn sigterm_decides_the_exit_code_after_an_earlier_error() {
    let world = World::serving(sample(300_000));
    for _ in 0..2 {
        ok(&backed_up(&world, &["s3://backups/prod"], &[]));
    }
    let keys = world.s3.keys(BUCKET, "prod");
    let denied = Effect::Status(403, "AccessDenied".to_owned());
    let gate = Gate::closed();
    for (key, effect) in [(&keys[1], denied), (&keys[0], Effect::Hold(gate.clone()))] {
        let fault = Fault::new(Operation::GetObject, effect).key(key);
        world.s3.inject(fault);
    }
    let mut verify = world.command(e2e::programs().join("kubectl-etcdbackup"));
    let verify = verify.args(["verify", "s3://backups/prod", "--all"]);
    let child = verify.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
    let child = child.unwrap();
    arrived(&gate, 1);
    send(&child, Signal::TERM);
    let (exit, said) = end(child);
    assert!(said.contains("AccessDenied"), "{said}");
    assert_eq!(exit, Some(143), "{said}");
}

/// Sends SIGTERM while `method` hangs on every node. Returns whether a snapshot was requested
/// anyway, or `None` if the call may have timed out before the signal arrived.
fn goes_on_without(method: &str) -> Option<bool> {
    let world = World::serving(sample(LARGE));
    // The role must allow the call. Otherwise Talos refuses it immediately and nothing hangs.
    let operator = world.talos.talosconfig(&["os:operator"]).unwrap();
    operator.write(&world.path("talosconfig")).unwrap();
    for node in 0..3 {
        let hang = talos_sim::Fault::Hang;
        world.talos.inject_on(node, method, hang, None).unwrap();
    }
    let begun = Instant::now();
    let child = start(&world, "prod");
    while !asked(&world, method) {
        assert!(begun.elapsed() < PATIENCE, "{method} was never called");
        std::thread::sleep(Duration::from_millis(10));
    }
    send(&child, Signal::TERM);
    let (exit, said) = end(child);
    assert_eq!(exit, Some(143), "{method}: {said}");
    assert!(
        said.contains("error: ") && said.contains("hint: "),
        "{said}"
    );
    nothing_is_left(&world, &said);
    (begun.elapsed() < CALL).then(|| asked(&world, "EtcdSnapshot"))
}

#[test]
fn sigterm_while_talos_does_not_answer_leaves_nothing() {
    for method in ["EtcdMemberList", "Version"] {
        // On a busy machine the call may time out first, so try again.
        let mut tries = (0..20).map(|_| goes_on_without(method));
        let goes_on = tries.find_map(|outcome| outcome);
        assert_eq!(goes_on, Some(false), "{method}");
    }
}

#[test]
fn a_second_sigterm_exits_immediately() {
    let world = World::serving(sample(LARGE));
    let gate = Gate::closed();
    let hold = || Effect::Hold(gate.clone());
    world.s3.inject(Fault::new(Operation::UploadPart, hold()));
    world
        .s3
        .inject(Fault::new(Operation::AbortMultipartUpload, Effect::Hang));
    let child = start(&world, "prod");
    arrived(&gate, 1);
    send(&child, Signal::TERM);
    std::thread::sleep(Duration::from_millis(700));
    send(&child, Signal::TERM);
    let (exit, said) = end(child);
    assert_eq!(exit, Some(143), "{said}");
    let open = world.s3.uploads(BUCKET);
    assert_eq!(
        open.len(),
        1,
        "the upload stays open because the abort hangs"
    );
    // After the second signal, the program does not wait to report the upload that it leaves open.
    assert!(!said.contains(&open[0].id), "{said}");
}

#[test]
fn a_hanging_abort_is_given_up_and_reported() {
    let world = World::serving(sample(LARGE));
    let gate = Gate::closed();
    world.s3.inject(Fault::new(
        Operation::UploadPart,
        Effect::Hold(gate.clone()),
    ));
    world
        .s3
        .inject(Fault::new(Operation::AbortMultipartUpload, Effect::Hang));
    let child = start(&world, "prod");
    arrived(&gate, 1);
    send(&child, Signal::TERM);
    let (exit, said) = end(child);
    assert_eq!(exit, Some(143), "{said}");
    let open = world.s3.uploads(BUCKET);
    assert!(said.contains(&open[0].id), "{said}");
}

#[test]
fn sigkill_leaves_an_open_upload_but_no_object() {
    let world = World::serving(sample(LARGE));
    let gate = Gate::closed();
    world
        .s3
        .inject(Fault::new(Operation::UploadPart, Effect::Hold(gate.clone())).part(2));
    let child = start(&world, "prod");
    arrived(&gate, 1);
    send(&child, Signal::KILL);
    assert_eq!(end(child).0, None);
    assert!(world.s3.all_keys(BUCKET).is_empty());
    assert_eq!(
        world.s3.uploads(BUCKET).len(),
        1,
        "the upload must be listed as open"
    );
}

/// Random numbers that can be reproduced with the printed seed.
struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }
}

/// Outcomes of the random test.
#[derive(Debug, Default)]
struct Met {
    stopped: usize,
    killed: usize,
    finished: usize,
    left_open: usize,
}

/// Number of open uploads started since `begin`, according to the time in their keys. Older ones
/// are ignored because the server may still be handling a request of a killed program.
fn open_since(world: &World, prefix: &str, begin: &str) -> usize {
    let start = format!("{prefix}/");
    let uploads = world.s3.uploads(BUCKET);
    uploads
        .iter()
        .filter(|upload| upload.key.starts_with(&start) && time_of(&upload.key) >= begin)
        .count()
}

/// Extracts the time from a key, such as `2026-11-24T17:30:12.592Z`.
fn time_of(key: &str) -> &str {
    let end = key.find(".snap").unwrap();
    &key[end - "2026-11-24T17:30:12.592Z".len()..end]
}

/// Starts and kills backups until the time is up and both signals have hit a running backup, which
/// can take longer on a busy machine. Returns the outcomes and all stored keys.
fn soak(world: &World, prefix: &str, mut dice: Dice, longest: u64) -> (Met, BTreeSet<String>) {
    let (mut met, mut seen) = (Met::default(), BTreeSet::new());
    let begun = Instant::now();
    let met_both = |met: &Met| met.stopped > 0 && met.killed > 0;
    while begun.elapsed() < SOAK || !met_both(&met) && begun.elapsed() < SOAK * 10 {
        let signal = [Signal::TERM, Signal::KILL][usize::from(dice.below(2) == 0)];
        let begin = jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%S%.3fZ");
        let begin = begin.to_string();
        let child = start(world, prefix);
        std::thread::sleep(Duration::from_millis(dice.below(longest)));
        send(&child, signal);
        let (exit, said) = end(child);
        let left = open_since(world, prefix, &begin);
        match (signal, exit) {
            (_, Some(0)) => met.finished += 1,
            (Signal::TERM, exit) => {
                // The signal ends the program directly if it arrives before the handler is
                // installed.
                assert!(matches!(exit, Some(143) | None), "{exit:?}: {said}");
                assert_eq!(left, 0, "an upload stays open: {said}");
                met.stopped += 1;
            }
            _ => {
                assert_eq!(exit, None, "{said}");
                met.killed += 1;
                met.left_open += left;
            }
        }
        let new = world.s3.keys(BUCKET, prefix).into_iter();
        for key in new.filter(|key| seen.insert(key.clone())) {
            check_pull(world, &key, LARGE).unwrap();
        }
    }
    (met, seen)
}

#[test]
fn backups_killed_at_random_moments_are_never_listed_as_complete() {
    let seed = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs();
    let seed = std::env::var("ETCDBACKUP_TEST_SEED").map_or(seed, |seed| seed.parse().unwrap());
    println!("ETCDBACKUP_TEST_SEED={seed}");
    let world = World::serving(sample(LARGE));
    let begun = Instant::now();
    assert_eq!(end(start(&world, "whole")).0, Some(0));
    let longest = u64::try_from(begun.elapsed().as_millis()).unwrap() * 2;
    std::thread::scope(|scope| {
        let soaks = [0, 1, 2].map(|number| {
            let (world, dice) = (&world, Dice(seed.wrapping_add(number)));
            scope.spawn(move || {
                let prefix = format!("prod{number}");
                let (met, seen) = soak(world, &prefix, dice, longest);
                println!("{met:?}");
                check_listing(world, &prefix, &seen);
                met
            })
        });
        let met = soaks.map(|soak| soak.join().unwrap());
        let stopped: usize = met.iter().map(|met| met.stopped).sum();
        let killed: usize = met.iter().map(|met| met.killed).sum();
        assert!(stopped > 0 && killed > 0, "{met:?}");
    });
}

/// Checks that the listing contains exactly the snapshots that were verified.
fn check_listing(world: &World, prefix: &str, seen: &BTreeSet<String>) {
    let destination = format!("s3://{BUCKET}/{prefix}");
    let list = world.ours("kubectl-etcdbackup", &["list", &destination, "-o", "json"]);
    let entries: serde_json::Value = serde_json::from_slice(&list.stdout).unwrap();
    let mut listed = BTreeSet::new();
    for entry in entries.as_array().unwrap() {
        assert_eq!(entry["state"], "snapshot", "{entry}");
        listed.insert(entry["key"].as_str().unwrap().to_owned());
    }
    assert_eq!(&listed, seen);
}
