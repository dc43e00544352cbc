//! `talosctl-recover-bootstrap`: successful, refused and failed restores.

use talos_sim::{Fault, HeldUp, Restore};

use super::*;
use crate::support::{code, refused};

#[test]
fn one_command_restores_all_keys_after_a_total_loss() {
    let world = backed_up();
    let before = world.talos.hash_live_keys(0).unwrap();
    world.talos.wipe_nodes(0..3).unwrap();
    for node in 0..3 {
        world.talos.await_etcd(node, "Preparing").unwrap();
    }
    ok(&unrecoverable(&world));
    triage(&world, "all-wiped", &[]);
    ok(&run(&world, "talosctl-recover-check", &["preparing"]));
    let done = bootstrap(&world, 1, &["db.snapshot"]);
    ok(&done);
    let shown = said(&done);
    assert!(shown.contains("etcd is back. Voting members: "), "{shown}");
    reviewed(&world, "recover/all-wiped", &done);
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
        assert_eq!(world.talos.hash_live_keys(node).unwrap(), before);
        // All members have the same data. Its revision is higher than any that clients of the lost
        // cluster know.
        let (hash, revision) = world.talos.hash_kv(node).unwrap();
        assert_eq!(hash, world.talos.hash_kv(0).unwrap().0, "node {node}");
        assert!(revision > 1_700_000_000_000_000, "{revision}");
    }
    assert_eq!(bootstrapped(&world).len(), 1);
    // A second run on the same node only waits.
    forget(&world);
    let again = bootstrap(&world, 1, &["db.snapshot"]);
    ok(&again);
    assert!(said(&again).contains("restored before"), "{}", said(&again));
    reviewed(&world, "recover/restored-before", &again);
    assert_eq!(changes(&world), []);
    // A second run on another node is refused.
    let elsewhere = bootstrap(&world, 0, &["db.snapshot"]);
    refused(&elsewhere, 1, "needs no restore");
    reviewed(&world, "recover/restored-elsewhere", &elsewhere);
    assert_eq!(changes(&world), []);
}

#[test]
fn a_dry_run_changes_nothing() {
    let world = all_lost();
    let done = bootstrap(&world, 0, &["db.snapshot", "--dry-run"]);
    ok(&done);
    assert!(said(&done).contains("would upload"), "{}", said(&done));
    reviewed(&world, "recover/dry-run", &done);
    assert_eq!(changes(&world), []);
}

#[test]
fn an_upload_that_stalls_fails() {
    let world = world(builder().control_planes(1).start().unwrap());
    // Larger than all buffers between the program and the node.
    world.fill(3000);
    ok(&world.ours("talosctl-snapshot-take", &["-o", "db.snapshot"]));
    world.talos.wipe(0).unwrap();
    world.talos.await_etcd(0, "Preparing").unwrap();
    let stall = Fault::StallAfter(100_000);
    let inject = world.talos.inject_on(0, "EtcdRecover", stall, None);
    inject.unwrap();
    let stalled = bootstrap(&world, 0, &["db.snapshot", "--keep-revision"]);
    refused(&stalled, 75, "stalled: no data moved for");
    assert_eq!(bootstrapped(&world).len(), 0);
}

#[test]
fn a_restore_works_from_a_pipe_with_one_node_lost() {
    let world = all_lost();
    world.talos.stop_node(2).unwrap();
    let third = world.talos.address(2);
    let silent = bootstrap(&world, 0, &["db.snapshot"]);
    refused(&silent, 69, &third);
    reviewed(&world, "recover/one-silent", &silent);
    triage(&world, "one-silent-for-good", &["--lost", &third]);
    assert_eq!(changes(&world), []);
    let script = format!(
        "talosctl-recover-bootstrap -n {} --lost {third} < db.snapshot",
        world.talos.address(0)
    );
    let done = world.shell(&script);
    ok(&done);
    reviewed(&world, "recover/one-lost", &done);
    world.talos.await_healthy(1).unwrap();
}

#[test]
fn only_verified_snapshots_are_uploaded_to_a_node() {
    let world = all_lost();
    let whole = std::fs::read(world.path("db.snapshot")).unwrap();
    let write = |name: &str, bytes: &[u8]| std::fs::write(world.path(name), bytes).unwrap();
    write("cut", &whole[..whole.len() / 2]);
    write("raw", &whole[..whole.len() - 32]);
    let mut flipped = whole.clone();
    flipped[100_000] ^= 1;
    write("flipped", &flipped);
    let mut wrong = whole;
    *wrong.last_mut().unwrap() ^= 1;
    write("wrong-hash", &wrong);
    for name in ["cut", "raw", "flipped", "wrong-hash"] {
        let refused = bootstrap(&world, 0, &[name]);
        assert_eq!(code(&refused), 65, "{name}: {}", said(&refused));
        assert!(text(&refused.stderr).contains("hint: "), "{name}");
        // The error for the other files depends on the layout of the database, which differs
        // between runs.
        if matches!(name, "cut" | "wrong-hash") {
            reviewed(&world, &format!("recover/snapshot-{name}"), &refused);
        }
    }
    refused(&bootstrap(&world, 0, &["nowhere"]), 74, "nowhere");
    assert_eq!(changes(&world), []);
}

#[test]
fn a_restore_is_refused_while_any_node_has_data() {
    let world = backed_up();
    world.talos.wipe(0).unwrap();
    world.talos.await_etcd(0, "Preparing").ok();
    forget(&world);
    let stopped = bootstrap(&world, 0, &["db.snapshot"]);
    assert_eq!(code(&stopped), 1, "{}", said(&stopped));
    assert_eq!(changes(&world), []);
}

#[test]
fn a_restore_is_refused_while_a_node_has_old_data() {
    let world = backed_up();
    world.talos.hold_up(2, HeldUp::Image);
    for node in 0..3 {
        world.talos.stop_node(node).unwrap();
    }
    world.talos.wipe_nodes([0, 1]).unwrap();
    for node in 0..3 {
        world.talos.start_node(node).unwrap();
    }
    await_preparing(&world, 0..3);
    forget(&world);
    triage(&world, "old-data-on-one", &[]);
    let stopped = bootstrap(&world, 0, &["db.snapshot"]);
    assert_eq!(code(&stopped), 1, "{}", said(&stopped));
    reviewed(&world, "recover/old-data-on-one", &stopped);
    assert_eq!(changes(&world), []);
}

#[test]
fn a_failed_restore_reports_whether_the_data_directory_is_dirty() {
    for (restore, word) in [
        (
            Restore::FailClean("error verifying snapshot: snapshot file integrity check failed. 2 errors found.".to_owned()),
            "still empty",
        ),
        (
            Restore::FailDirty("error recovering from the snapshot: write /var/lib/etcd/member/snap/db: no space left on device".to_owned()),
            "incomplete data",
        ),
    ] {
        let world = all_lost();
        world.talos.script_restore(0, restore);
        let failed = bootstrap(&world, 0, &["db.snapshot"]);
        refused(&failed, 1, word);
        let name = format!("recover/restore-failed-{}", word.replace(' ', "-"));
        reviewed(&world, &name, &failed);
        world.talos.script_restore(0, Restore::Real);
        // While one node has a complete or partial upload, a restore on another node is refused.
        let other = bootstrap(&world, 1, &["db.snapshot"]);
        refused(&other, 1, "hint: ");
        if word == "still empty" {
            reviewed(&world, "recover/upload-waits-elsewhere", &other);
        }
        let again = bootstrap(&world, 0, &["db.snapshot"]);
        if word == "incomplete data" {
            refused(&again, 1, "talosctl-recover-guide db.snapshot");
            reviewed(&world, "recover/restore-half-done", &again);
        } else {
            ok(&again);
        }
    }
}

#[test]
fn abandoned_uploads_on_several_nodes_do_not_block_the_restore() {
    let world = all_lost();
    for node in [0, 1] {
        world
            .talos
            .add_file(node, "/var/lib/etcd.snapshot", 5000)
            .unwrap();
    }
    let other = world.talos.address(1);
    let ignore = format!("--ignore-upload {other}");
    refused(&bootstrap(&world, 0, &["db.snapshot"]), 1, &ignore);
    let arguments = ["db.snapshot", "--ignore-upload", &other];
    ok(&bootstrap(&world, 0, &arguments));
}

#[test]
fn all_nodes_that_do_not_answer_are_named_at_once() {
    let world = all_lost();
    for node in [1, 2] {
        world.talos.stop_node(node).unwrap();
    }
    let lost = format!("--lost {}", nodes(&world, &[1, 2]));
    refused(&bootstrap(&world, 0, &["db.snapshot"]), 69, &lost);
    assert_eq!(changes(&world), []);
}

#[test]
fn a_snapshot_is_not_uploaded_to_a_full_disk() {
    let world = all_lost();
    world.talos.add_file(0, "/var/log/big", 20 << 30).unwrap();
    let full = bootstrap(&world, 0, &["db.snapshot"]);
    refused(&full, 1, "free space on /var");
    assert_eq!(changes(&world), []);
}
