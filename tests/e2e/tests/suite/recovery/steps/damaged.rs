//! All data directories look intact, but the databases in them are damaged.

use super::*;
use crate::support::refused;

/// Damages the databases of the first `count` nodes. Their etcd crashes at every start.
pub(super) fn damaged(count: usize) -> World {
    let world = backed_up();
    for node in 0..count {
        world.talos.corrupt_database(node).unwrap();
    }
    for node in 0..count {
        world.talos.await_exits(node).unwrap();
    }
    forget(&world);
    world
}

fn concludes(world: &World, name: &str, more: &[&str]) {
    let output = run(world, "talosctl-recover-check", more);
    conclusion(world, &format!("recover-check/{name}"), &output);
}

#[test]
fn a_backup_is_recommended_once_all_databases_are_proven_damaged() {
    let world = damaged(3);
    // Nothing shows whether there is another node with a good database.
    let (exit, value) = checked(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (69, "unknown"));
    concludes(&world, "all-damaged", &[]);
    let (exit, value) = checked(&world, &["unrecoverable", "db.snapshot"]);
    assert_eq!((exit, verdict(&value)), (0, "lost"), "{value}");
    let proven = ["unrecoverable", "db.snapshot"];
    concludes(&world, "all-damaged-proven", &proven);
    let proof = &value["survey"]["nodes"][0]["database"];
    assert!(proof["damage"].is_string(), "{proof}");
    assert_eq!(changes(&world), []);
    let all = nodes(&world, &[0, 1, 2]);
    let wipe = |more: &[&str]| {
        let target = ["-n", &all, "--restore-from", "db.snapshot"];
        let confirmed = ["--confirm", "prod"];
        let arguments = [&target[..], &confirmed, more].concat();
        run(&world, "talosctl-recover-wipe", &arguments)
    };
    let kept = wipe(&[]);
    refused(&kept, 1, "may still contain useful data");
    conclusion(&world, "recover/wipe-damaged-refused", &kept);
    assert_eq!(changes(&world), []);
    ok(&wipe(&["--lose-database", &all]));
    ok(&bootstrap(&world, 0, &["db.snapshot"]));
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
    }
}

#[test]
fn an_intact_database_is_salvaged_before_a_backup_is_recommended() {
    let world = damaged(2);
    let (exit, value) = checked(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (1, "salvageable"), "{value}");
    assert_eq!(value["next"]["commands"][0], "talosctl-recover-guide");
    concludes(&world, "two-damaged-proven", &[]);
    assert_eq!(changes(&world), []);
}
