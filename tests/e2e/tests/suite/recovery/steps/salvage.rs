//! `talosctl-snapshot-take --salvage` saves the remaining data before a wipe.

use std::os::unix::fs::PermissionsExt;

use e2e::golden::{compare, filtered, replaced};
use serde_json::Value;
use talos_sim::{Fault, HeldUp};

use super::*;
use crate::support::{code, refused};

fn salvage(world: &World, more: &[&str]) -> Output {
    let arguments = [&["--salvage", "-o", "left"], more].concat();
    world.ours("talosctl-snapshot-take", &arguments)
}

fn status(world: &World, file: &str) -> Value {
    let output = world.ours("talosctl-snapshot-inspect", &["status", file, "-o", "json"]);
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Waits until these members have written all keys to their database files.
fn flush(world: &World, nodes: &[usize]) {
    let newest = world.talos.hash_live_keys(nodes[0]).unwrap();
    for &node in nodes {
        while world.talos.hash_live_keys(node).unwrap() != newest {
            std::thread::sleep(std::time::Duration::from_millis(50));
        }
        // Taking a snapshot makes etcd commit pending changes to the database.
        let address = world.talos.address(node);
        let arguments = ["-n", &address, "-o", "flushed.snapshot", "--force"];
        ok(&world.ours("talosctl-snapshot-take", &arguments));
    }
}

/// Creates a filled cluster whose members have written all keys to their database files.
fn flushed() -> World {
    let world = backed_up();
    flush(&world, &[0, 1, 2]);
    world
}

/// Like [`flushed`], but etcd does not start after a power cut because its image is missing.
fn held_up() -> World {
    let world = flushed();
    for node in 0..3 {
        world.talos.hold_up(node, HeldUp::Image);
    }
    world.talos.power_cut().unwrap();
    world.talos.power_back().unwrap();
    forget(&world);
    world
}

#[test]
fn salvage_saves_a_verified_snapshot_without_quorum() {
    let world = backed_up();
    world.talos.stop_node(1).unwrap();
    world.talos.stop_node(2).unwrap();
    let saved = salvage(&world, &[]);
    ok(&saved);
    let shown = text(&saved.stdout);
    let address = world.talos.address(0);
    assert!(
        shown.contains(&format!("Restore left/{address}.snapshot")),
        "{shown}"
    );
    let next = format!("talosctl-recover-guide left/{address}.snapshot");
    assert!(shown.contains(&next), "{shown}");
    for silent in [1, 2] {
        let said = format!("{} was not saved", world.talos.address(silent));
        assert!(shown.contains(&said), "{shown}");
    }
    let file = format!("left/{address}.snapshot");
    let (kept, before) = (status(&world, &file), status(&world, "db.snapshot"));
    assert_eq!(kept["trueRevision"], before["trueRevision"]);
    let mode = |path: &str| {
        let found = std::fs::metadata(world.path(path)).unwrap();
        found.permissions().mode() & 0o777
    };
    assert_eq!((mode("left"), mode(&file)), (0o700, 0o600));
    assert_eq!(changes(&world), []);
    // Existing files are never overwritten.
    refused(&salvage(&world, &[]), 74, &file);
}

#[test]
fn salvage_copies_the_database_files_if_etcd_is_not_running() {
    let world = held_up();
    let before = status(&world, "db.snapshot");
    await_preparing(&world, 0..3);
    triage(&world, "power-cut-image", &[]);
    world.talos.corrupt_database(2).unwrap();
    let saved = salvage(&world, &[]);
    ok(&saved);
    let shown = filtered(&world, &text(&saved.stdout));
    // Sizes, terms and applied entries differ between runs.
    let shown = replaced(&shown, r"\d+\.\d KiB +4 +\d+ +\d+", "SIZE 4 TERM APPLIED");
    compare("recover/salvage.txt", &shown);
    assert_eq!(changes(&world), []);
    let file = format!("left/{}.raw.db", world.talos.address(0));
    assert_eq!(status(&world, &file)["hashkv"], before["hashkv"]);
    for node in 0..3 {
        world.talos.release(node, HeldUp::Image);
        world.talos.wipe(node).unwrap();
    }
    for node in 0..3 {
        world.talos.await_etcd(node, "Preparing").unwrap();
    }
    ok(&bootstrap(&world, 0, &[&file, "--raw", "--keep-revision"]));
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
        let (hash, _) = world.talos.hash_kv(node).unwrap();
        assert_eq!(u64::from(hash), before["hashkv"]["hash"], "node {node}");
    }
}

#[test]
fn members_with_damaged_logs_are_saved_wiped_and_restored() {
    let world = flushed();
    // cp-3 misses the last changes.
    world.talos.corrupt_wal(2).unwrap();
    retry_etcdctl(&world, "endpoint health");
    world.fill(10);
    flush(&world, &[0, 1]);
    let newest = world.talos.hash_live_keys(0).unwrap();
    world.talos.corrupt_wal(0).unwrap();
    world.talos.corrupt_raft_snapshots(1).unwrap();
    for node in 0..3 {
        world.talos.await_exits(node).unwrap();
    }
    forget(&world);
    let (exit, report) = checked(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&report)), (1, "salvageable"), "{report}");
    let saved = salvage(&world, &["--first-byte-timeout", "3s"]);
    ok(&saved);
    assert_eq!(changes(&world), []);
    let [first, second, stale] =
        [0, 1, 2].map(|node| format!("left/{}.raw.db", world.talos.address(node)));
    let shown = text(&saved.stdout);
    let commands: String = shown
        .lines()
        .filter(|line| line.contains("talosctl-"))
        .collect();
    assert!(!commands.contains(&stale), "{shown}");
    let best = [first, second]
        .into_iter()
        .find(|file| commands.contains(file));
    let best = best.unwrap_or_else(|| panic!("no command restores the newest copy: {shown}"));
    let all = nodes(&world, &[0, 1, 2]);
    let wipe = ["-n", &all, "--restore-from", &best, "--confirm", "prod"];
    ok(&run(&world, "talosctl-recover-wipe", &wipe));
    let restored = bootstrap(&world, 0, &[&best, "--raw"]);
    ok(&restored);
    // A raw copy is restored like a snapshot, and without a false alarm.
    let shown = said(&restored);
    assert!(shown.contains("raising etcd's revision"), "{shown}");
    assert!(!shown.contains("may be damaged"), "{shown}");
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
        assert_eq!(world.talos.hash_live_keys(node).unwrap(), newest);
    }
    let (exit, report) = checked(&world, &[]);
    assert_eq!((exit, verdict(&report)), (0, "healthy"), "{report}");
}

#[test]
fn a_member_that_restarted_without_a_quorum_is_copied() {
    let world = flushed();
    for node in 0..3 {
        world.talos.stop_node(node).unwrap();
    }
    world.talos.start_node(0).unwrap();
    let saved = salvage(&world, &["--first-byte-timeout", "3s"]);
    ok(&saved);
    let copied = format!("left/{}.raw.db", world.talos.address(0));
    assert_eq!(
        status(&world, &copied)["hashkv"],
        status(&world, "db.snapshot")["hashkv"],
        "{}",
        said(&saved)
    );
}

#[test]
fn a_member_that_hangs_is_copied_over_new_connections() {
    let world = backed_up();
    let address = world.talos.address(0);
    let inject = |method, fault| world.talos.inject_on(0, method, fault, Some(1)).unwrap();
    inject("EtcdSnapshot", Fault::DeadConnection);
    inject("Read", Fault::Reset(10_000));
    let saved = salvage(&world, &["-e", &address, "--first-byte-timeout", "3s"]);
    ok(&saved);
    let (copied, before) = (format!("left/{address}.raw.db"), "db.snapshot");
    assert_eq!(
        status(&world, &copied)["hashkv"],
        status(&world, before)["hashkv"],
        "{}",
        said(&saved)
    );
}

/// Only the discovery service knows the hostile node. etcd is stopped, and the talosconfig does not
/// contain it.
#[test]
fn a_hostile_host_name_does_not_escape_the_output_directory() {
    let world = backed_up();
    for node in 0..3 {
        world.talos.stop_etcd(node).unwrap();
    }
    world.talos.claim_name(2, "../stolen");
    let mut config = world.talos.talosconfig(&["os:admin"]).unwrap();
    config.endpoints.truncate(1);
    config.write(&world.path("talosconfig")).unwrap();
    let saved = salvage(&world, &["--first-byte-timeout", "2s"]);
    ok(&saved);
    let stolen = |folder: &str| {
        let files = std::fs::read_dir(world.path(folder)).unwrap();
        let names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
        names.filter(|name| name.contains("stolen")).count()
    };
    assert_eq!((stolen("."), stolen("left")), (0, 1), "{}", said(&saved));
}

#[test]
fn salvage_reports_empty_data_directories() {
    let world = all_lost();
    let nothing = salvage(&world, &[]);
    refused(
        &nothing,
        1,
        "the etcd data directories of all nodes are empty",
    );
    reviewed(&world, "recover/salvage-of-nothing", &nothing);
    assert_eq!(changes(&world), []);
}

#[test]
fn a_backup_only_role_salvages_running_members() {
    let world = backed_up();
    let config = world.talos.talosconfig(&["os:etcd:backup"]).unwrap();
    config.write(&world.path("talosconfig")).unwrap();
    let saved = salvage(&world, &[]);
    assert_eq!(code(&saved), 0, "{}", said(&saved));
    let files = std::fs::read_dir(world.path("left")).unwrap();
    assert_eq!(files.count(), 3, "{}", said(&saved));
    world.talos.stop_etcd(0).unwrap();
    let address = world.talos.address(0);
    let again = world.ours(
        "talosctl-snapshot-take",
        &["--salvage", "-o", "again", "--first-byte-timeout", "2s"],
    );
    assert_eq!(code(&again), 0, "{}", said(&again));
    assert!(
        said(&again).contains(&format!("{address}: nothing saved")),
        "{}",
        said(&again)
    );
}
