//! `talosctl-recover-guide` in a terminal.

use std::process::{ExitStatus, Stdio};

use e2e::World;
use e2e::golden::{compare, filtered, replaced};
use e2e::terminal::Terminal;
use talos_sim::{Fill, HeldUp};

use crate::recovery::steps::{backed_up, bootstrapped, changes, forget};
use crate::support::{code, ok, refused};

const STORE: &str = "s3://backups/prod";
const FROM_STORE: [&str; 4] = [STORE, "-i", "key.txt", "-q"];

/// Stores a file as a backup of the cluster.
fn push(world: &World, file: &str) {
    let how = ["-R", "recipients.txt", "--cluster-name", "prod"];
    let arguments = [&["-f", file, STORE], &how[..]].concat();
    ok(&world.ours("talosctl-snapshot-push", &arguments));
}

/// Creates a filled cluster with a backup in the store and an administrator's talosconfig.
fn stored() -> World {
    let world = backed_up();
    push(&world, "db.snapshot");
    forget(&world);
    world
}

fn all_wiped(world: &World) {
    world.talos.wipe_nodes(0..3).unwrap();
    for node in 0..3 {
        world.talos.await_etcd(node, "Preparing").unwrap();
    }
    forget(world);
}

fn guide(world: &World, more: &[&str]) -> Terminal {
    let arguments = [&FROM_STORE[..], more].concat();
    Terminal::start(world, "talosctl-recover-guide", &arguments)
}

/// Accepts the suggested backup and file name.
fn take_the_newest(guide: &mut Terminal) {
    guide.expect("Number of the backup").answer("");
    guide.expect("Save the backup as").answer("backup.snapshot");
    guide.expect("from before the problem").answer("yes");
}

fn ended(guide: Terminal, exit: i32) -> String {
    let (status, transcript): (ExitStatus, String) = guide.end();
    assert_eq!(status.code(), Some(exit), "{transcript}");
    transcript
}

/// Removes everything that differs between runs: sizes, ages, and progress messages of the nodes.
fn steady(world: &World, transcript: &str) -> String {
    let text = filtered(world, transcript);
    let rules = [
        (r"\b\d+(\.\d)? (KiB|MiB|bytes)", "N bytes"),
        (r"(?m)^1   \d+s  +", "1   AGE   "),
        (r"revision \d+", "revision N"),
        (r"\b\d+ min\b", "N min"),
        (r"\d+ keys", "N keys"),
        (
            r"(?m)^node \$NODE\d+: (?:Preparing|Starting|Running|Waiting|Finished|stopping|the old|Failed).*\n",
            "",
        ),
        (r"(?m)^\d of 3 control plane nodes are voting members\n", ""),
        (r"(?m)^some checks still fail.*\n", ""),
        (r"\b[0-9a-f]{16}\b( leader)?", "MEMBER"),
    ];
    let text = rules
        .iter()
        .fold(text, |text, (pattern, with)| replaced(&text, pattern, with));
    replaced(&text, r"for \d+ days", "for N days")
}

#[test]
fn the_guide_restores_all_keys_after_a_total_loss() {
    let world = stored();
    let before = world.talos.hash_live_keys(0).unwrap();
    all_wiped(&world);
    let mut guide = guide(&world, &[]);
    take_the_newest(&mut guide);
    guide.expect("awaiting-bootstrap");
    guide.expect("Node to restore etcd on").answer("");
    guide.expect("type the name of the cluster").answer("prod");
    guide.expect("All clients notice the restore");
    guide.expect("Check the cluster");
    let transcript = ended(guide, 0);
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
        assert_eq!(
            world.talos.hash_live_keys(node).unwrap(),
            before,
            "node {node}"
        );
    }
    assert_eq!(bootstrapped(&world).len(), 1);
    compare("recover-guide/full-loss.txt", &steady(&world, &transcript));
}

/// Types the commands of the README: first the check, then the guide.
#[test]
fn the_readme_recovers_a_cluster() {
    let world = stored();
    let before = world.talos.hash_live_keys(0).unwrap();
    all_wiped(&world);
    let blocks = e2e::documents::fenced("README.md", "");
    let command = |start: &str| {
        let mut blocks = blocks.iter();
        blocks
            .find(|block| block.starts_with(start))
            .unwrap()
            .trim()
    };
    // All nodes are empty, so only a backup shows whether another one may have the data.
    let check = world.shell(command("talosctl-recover-check unrecoverable"));
    assert_eq!(code(&check), 69);
    let words: Vec<&str> = command("talosctl-recover-guide").split(' ').collect();
    let mut guide = Terminal::start(&world, words[0], &words[1..]);
    take_the_newest(&mut guide);
    guide.expect("Node to restore etcd on").answer("");
    guide.expect("type the name of the cluster").answer("prod");
    ended(guide, 0);
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
        assert_eq!(world.talos.hash_live_keys(node).unwrap(), before);
    }
    assert_eq!(bootstrapped(&world).len(), 1);
}

/// Breaks the quorum: the third node is gone and the second is empty. Returns the address of the
/// third.
fn salvageable(world: &World) -> String {
    world.talos.stop_node(2).unwrap();
    world.talos.wipe(1).unwrap();
    forget(world);
    world.talos.address(2)
}

/// The file in the command that continues an interrupted recovery.
fn file_to_continue(transcript: &str) -> &str {
    let (_, command) = transcript.rsplit_once("talosctl-recover-guide ").unwrap();
    command.split([' ', '`']).next().unwrap()
}

#[test]
fn the_guide_saves_and_restores_the_last_database() {
    let world = stored();
    world.fill(320);
    let before = world.talos.hash_live_keys(0).unwrap();
    let lost = salvageable(&world);
    let mut first = guide(&world, &["--lost", &lost]);
    first.expect("salvageable");
    first.expect("Restore this database").answer("");
    first.expect("Wipe the old etcd data");
    first.expect("type the name of the cluster").answer("prod");
    first.expect("Node to restore etcd on").keys("\u{3}");
    let transcript = ended(first, 130);
    assert_eq!(bootstrapped(&world).len(), 0);
    assert!(!world.talos.has_etcd_data(0));
    // The printed command restores the saved database, which is newer than the backup. Nothing has
    // to be wiped, saved or fetched again.
    forget(&world);
    let saved = file_to_continue(&transcript);
    let arguments = [saved, "--lost", &lost, "--keep-revision"];
    let mut second = Terminal::start(&world, "talosctl-recover-guide", &arguments);
    second.expect("awaiting-bootstrap");
    second.expect("Node to restore etcd on").answer("");
    second.expect("type the name of the cluster").answer("prod");
    second.expect("Restart them now").answer("no");
    let transcript = ended(second, 0);
    for step in ["Wipe the old", "Save the databases", "Fetch the backup"] {
        assert!(!transcript.contains(step), "{transcript}");
    }
    assert!(changes(&world).iter().all(|call| call.method != "Reset"));
    world.talos.await_healthy(1).unwrap();
    assert_eq!(world.talos.hash_live_keys(1).unwrap(), before);
}

/// The terminal was closed after the wipe, so nobody has read the command that continues.
#[test]
fn the_same_command_continues_with_the_saved_database() {
    let world = stored();
    world.fill(320);
    let before = world.talos.hash_live_keys(0).unwrap();
    let lost = salvageable(&world);
    let mut first = guide(&world, &["--lost", &lost]);
    first.expect("Restore this database").answer("");
    first.expect("type the name of the cluster").answer("prod");
    first.expect("Node to restore etcd on").answer("");
    first.expect("type the name of the cluster").answer("no");
    let transcript = ended(first, 2);
    assert!(transcript.contains("did not confirm"), "{transcript}");
    // Later checks would advise to save what is saved, and to restore a backup.
    assert_eq!(transcript.matches("Verdict: salvageable").count(), 1);
    assert!(!transcript.contains("No database survived"), "{transcript}");
    let mut second = guide(&world, &["--lost", &lost]);
    second.expect("has not restored it yet");
    second.expect("Restore this database").answer("");
    second.expect("Node to restore etcd on").answer("");
    second.expect("type the name of the cluster").answer("prod");
    ended(second, 0);
    world.talos.await_healthy(1).unwrap();
    assert_eq!(world.talos.hash_live_keys(1).unwrap(), before);
    assert!(!world.path("prod-unrestored.txt").exists());
}

#[test]
fn a_backup_that_is_newer_than_the_last_database_is_restored_instead() {
    let world = stored();
    world.talos.stop_node(2).unwrap();
    // This waits until the others have a leader.
    world.talos.fill(Fill::Objects(0)).unwrap();
    world.fill(320);
    ok(&world.ours("talosctl-snapshot-take", &["-o", "newer.snapshot"]));
    push(&world, "newer.snapshot");
    let newest = world.talos.hash_live_keys(1).unwrap();
    for node in [0, 1] {
        world.talos.destroy_node(node).unwrap();
    }
    world.talos.start_node(2).unwrap();
    let lost = crate::recovery::steps::nodes(&world, &[0, 1]);
    // The check does not know where the backups are, so its next command has no destination.
    let mut guide = Terminal::start(&world, "talosctl-recover-guide", &["--lost", &lost]);
    guide.expect("Location of the backups").answer(STORE);
    guide.expect("age identity").answer("key.txt");
    guide.expect("Restore this database").answer("");
    take_the_newest(&mut guide);
    guide.expect("type the name of the cluster").answer("prod");
    guide.expect("Node to restore etcd on").answer("");
    guide.expect("type the name of the cluster").answer("prod");
    ended(guide, 0);
    assert_eq!(world.talos.hash_live_keys(2).unwrap(), newest);
}

/// The backup is older than the first restore, so only the wiped databases show where that was.
#[test]
fn a_second_restore_is_suggested_on_another_node() {
    let world = stored();
    all_wiped(&world);
    let first = ["-n", &world.talos.address(0), "db.snapshot"];
    ok(&world.ours("talosctl-recover-bootstrap", &first));
    world.talos.stop_node(2).unwrap();
    for node in [0, 1] {
        world.talos.corrupt_wal(node).unwrap();
    }
    for node in [0, 1] {
        world.talos.await_exits(node).unwrap();
    }
    forget(&world);
    let mut guide = guide(&world, &["--lost", &world.talos.address(2)]);
    guide.expect("Restore this database").answer("no");
    take_the_newest(&mut guide);
    guide.expect("type the name of the cluster").answer("prod");
    guide.expect("Node to restore etcd on").answer("");
    guide.expect(&format!("bootstrap -n {}", world.talos.address(1)));
    guide.expect("type the name of the cluster").answer("no");
    ended(guide, 2);
}

#[test]
fn a_mistyped_workload_stops_the_guide_before_the_wipe() {
    let world = stored();
    let lost = salvageable(&world);
    let mut guide = guide(&world, &["--lost", &lost, "--sleep", "web/typo"]);
    guide.expect("Restore this database").answer("");
    guide.expect("no running workload");
    let transcript = ended(guide, 2);
    assert!(
        !transcript.contains("the same backup later"),
        "{transcript}"
    );
    assert_eq!(changes(&world), []);
}

#[test]
fn a_wrong_name_or_ctrl_c_changes_nothing() {
    let world = stored();
    let lost = salvageable(&world);
    let mut wrong = guide(&world, &["--lost", &lost]);
    wrong.expect("Restore this database").answer("");
    wrong.expect("type the name of the cluster").answer("dev");
    let transcript = ended(wrong, 2);
    assert!(transcript.contains("nothing was changed"), "{transcript}");
    // A database that the operator gives up is not saved.
    let first = world.talos.address(0);
    let mut stopped = guide(&world, &["--lost", &lost, "--lose-database", &first]);
    stopped.expect("no: choose again").answer("no");
    stopped.expect("Number of the backup").keys("\u{3}");
    let transcript = ended(stopped, 130);
    assert!(!transcript.contains("Save the databases"), "{transcript}");
    assert_eq!(changes(&world), []);
}

/// The operator may read the plan for minutes.
#[test]
fn a_cluster_that_works_again_before_the_answer_is_not_wiped() {
    let world = stored();
    let lost = salvageable(&world);
    let mut guide = guide(&world, &["--lost", &lost]);
    guide.expect("Restore this database").answer("");
    guide.expect("type the name of the cluster");
    world.talos.start_node(2).unwrap();
    world.talos.await_healthy(2).unwrap();
    guide.answer("prod");
    let transcript = ended(guide, 75);
    let reason = "has changed since the last check";
    assert!(transcript.contains(reason), "{transcript}");
    assert_eq!(changes(&world), []);
}

#[test]
fn the_guide_needs_a_terminal() {
    let world = World::serving(Vec::new());
    let piped = world.ours("talosctl-recover-guide", &[STORE]);
    refused(&piped, 2, "talosctl-recover-check unrecoverable");
    assert!(piped.stdout.is_empty());
    let mut command = world.command(e2e::programs().join("talosctl-recover-guide"));
    let piped = command.stdin(Stdio::piped()).output().unwrap();
    assert_eq!(code(&piped), 2);
    assert_eq!(world.talos.calls(), []);
}

#[test]
fn the_guide_changes_nothing_in_a_healthy_cluster() {
    let world = stored();
    let mut guide = guide(&world, &[]);
    guide.expect("there is nothing to restore");
    let transcript = ended(guide, 0);
    for offer in [
        "Number of the backup",
        ", type the name of the cluster",
        "Wipe",
        "Restore etcd on one",
    ] {
        assert!(!transcript.contains(offer), "{offer}: {transcript}");
    }
    assert_eq!(changes(&world), []);
    compare("recover-guide/healthy.txt", &steady(&world, &transcript));
}

#[test]
fn a_dry_run_shows_every_step_and_changes_nothing() {
    let world = stored();
    let lost = salvageable(&world);
    let mut wiping = guide(&world, &["--lost", &lost, "--dry-run"]);
    // The saved database may be deleted on its node, also if a backup is restored.
    wiping.expect("Restore this database").answer("no");
    take_the_newest(&mut wiping);
    wiping.expect("--lose-database");
    wiping.expect("The dry run ends here");
    ended(wiping, 0);
    assert_eq!(changes(&world), []);
    let world = stored();
    all_wiped(&world);
    let mut waiting = guide(&world, &["--dry-run"]);
    take_the_newest(&mut waiting);
    waiting.expect("Node to restore etcd on").answer("");
    waiting.expect("The dry run ends here");
    let transcript = ended(waiting, 0);
    assert!(
        !transcript.contains(", type the name of the cluster"),
        "{transcript}"
    );
    // Without an argument, the guide asks for the location of the backup, which may be a file.
    let mut asked = Terminal::start(&world, "talosctl-recover-guide", &["--dry-run"]);
    asked.expect("Location of the backup").answer("db.snapshot");
    asked.expect("Node to restore etcd on").answer("nobody");
    asked.expect("has this name or address");
    asked
        .expect("Node to restore etcd on")
        .answer(&world.talos.address(2));
    let transcript = ended(asked, 0);
    assert!(
        transcript.contains("cp-3 (") && transcript.contains("restore etcd from db.snapshot"),
        "{transcript}"
    );
    assert_eq!(changes(&world), []);
}

#[test]
fn clusters_with_intact_data_are_repaired_and_not_restored() {
    let world = stored();
    for node in 0..2 {
        world.talos.hold_up(node, HeldUp::Time);
    }
    world.talos.power_cut().unwrap();
    world.talos.power_back().unwrap();
    forget(&world);
    let mut guide = guide(&world, &[]);
    guide.expect("blocked");
    let transcript = ended(guide, 1);
    assert!(transcript.contains("time"), "{transcript}");
    assert!(!transcript.contains("Number of the backup"), "{transcript}");
    assert_eq!(changes(&world), []);
}

/// Somebody bootstrapped an empty etcd after a total loss.
#[test]
fn a_new_empty_etcd_is_replaced_by_the_backup() {
    let world = stored();
    let before = world.talos.hash_live_keys(0).unwrap();
    world.talos.wipe_nodes([1, 2]).unwrap();
    world.talos.leave_empty_folders(0).unwrap();
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
    }
    forget(&world);
    let mut kept = guide(&world, &[]);
    kept.expect("Is this cluster older").answer("");
    ended(kept, 0);
    assert_eq!(changes(&world), []);
    let mut guide = guide(&world, &[]);
    guide.expect("Is this cluster older").answer("yes");
    guide.expect("type the name of the cluster").answer("prod");
    guide.expect("Save the databases that are left");
    take_the_newest(&mut guide);
    guide.expect("--discard-cluster prod");
    guide.expect("type the name of the cluster").answer("prod");
    guide.expect("Node to restore etcd on").answer("");
    guide.expect("type the name of the cluster").answer("prod");
    ended(guide, 0);
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
        assert_eq!(world.talos.hash_live_keys(node).unwrap(), before);
    }
    assert_eq!(bootstrapped(&world).len(), 1);
}

/// All nodes have new addresses, so those in the backup do not answer.
#[test]
fn the_guide_prints_how_to_give_up_old_addresses() {
    let world = stored();
    all_wiped(&world);
    let backup = e2e::kubernetes::fixture("after");
    std::fs::write(world.path("old.snapshot"), backup).unwrap();
    let guide = Terminal::start(&world, "talosctl-recover-guide", &["old.snapshot"]);
    let transcript = ended(guide, 69);
    let command = "talosctl-recover-guide old.snapshot --lost ";
    assert!(transcript.contains(command), "{transcript}");
    assert_eq!(changes(&world), []);
}

#[test]
fn two_backups_can_be_compared_before_the_choice() {
    let world = stored();
    world.fill(320);
    ok(&world.ours("talosctl-snapshot-take", &["-o", "newer.snapshot"]));
    push(&world, "newer.snapshot");
    all_wiped(&world);
    let mut guide = guide(&world, &["--dry-run"]);
    guide.expect("Number of the backup").answer("1");
    guide.expect("Save the backup as").answer("new.snapshot");
    guide.expect("from before the problem").answer("no");
    // The next older one is the default.
    guide.expect("Number of the backup").answer("");
    guide.expect("Save the backup as").answer("old.snapshot");
    guide.expect("Compare both backups");
    guide.expect("item-319");
    guide.expect("from before the problem").answer("yes");
    guide.expect("Node to restore etcd on").answer("");
    let transcript = ended(guide, 0);
    assert!(
        transcript.contains("restore etcd from old.snapshot"),
        "{transcript}"
    );
    assert_eq!(changes(&world), []);
}

#[test]
fn a_finished_restore_is_not_repeated() {
    let world = stored();
    all_wiped(&world);
    world.talos.keep_learner(2, true);
    let first = world.talos.address(0);
    let bootstrap = ["-n", &first, "db.snapshot", "--join-timeout", "5s"];
    let late = world.ours("talosctl-recover-bootstrap", &bootstrap);
    refused(&late, 75, "not joined");
    forget(&world);
    let mut stopped = guide(&world, &[]);
    stopped.expect("etcd was restored on node cp-1");
    stopped.expect("no other node is bootstrapped");
    stopped.interrupt();
    let transcript = ended(stopped, 130);
    assert!(transcript.contains("continue to join"), "{transcript}");
    let mut again = guide(&world, &[]);
    again.expect("etcd was restored on node cp-1");
    world.talos.keep_learner(2, false);
    let transcript = ended(again, 0);
    assert!(!transcript.contains("Number of the backup"), "{transcript}");
    assert_eq!(changes(&world), []);
}

#[test]
fn unusable_backups_are_reported() {
    let world = stored();
    all_wiped(&world);
    let store = format!("file://{}/store", world.folder.path().display());
    let push = [
        "-f",
        "db.snapshot",
        &store,
        "--no-encrypt",
        "--cluster-name",
        "prod",
    ];
    ok(&world.ours("talosctl-snapshot-push", &push));
    let newer = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(60);
    let put = |at: jiff::Timestamp, content: &[u8]| {
        let name = format!("prod-{at:.3}.snap").replace(':', "-");
        std::fs::write(world.path("store").join(name), content).unwrap();
    };
    put(newer, &[b'x'; 5000]);
    // Too small for a backup, so it is not offered. The guide continues.
    put(newer + jiff::SignedDuration::from_secs(1), b"x");
    let arguments = [store.as_str(), "--dry-run", "-q"];
    let start = || Terminal::start(&world, "talosctl-recover-guide", &arguments);
    let mut guide = start();
    guide.expect("too few for a backup");
    guide.expect("Number of the backup").answer("1");
    guide.expect("Save the backup as").answer("bad.snapshot");
    guide.expect(": the backup is not signed");
    guide.expect("Use it anyway").answer("yes");
    guide.expect("not an etcd snapshot");
    guide.expect("Number of the backup").answer("");
    guide.expect("Save the backup as").answer("good.snapshot");
    guide.expect("from before the problem").keys("\u{3}");
    ended(guide, 130);
    assert!(!world.path("bad.snapshot").exists());
    // After a verification, the guide suggests the newest good backup.
    let verified = world.ours("kubectl-etcdbackup", &["verify", &store, "--all", "--deep"]);
    assert_eq!(code(&verified), 65);
    let mut guide = start();
    guide.expect("failed (deep)");
    guide.expect("good (deep)");
    guide.expect("Number of the backup").answer("");
    guide.expect("Save the backup as").answer("good.snapshot");
    guide.expect("exists and is intact").answer("yes");
    guide.expect("from before the problem").keys("\u{3}");
    ended(guide, 130);
    assert_eq!(changes(&world), []);
}
