//! Flags that turn off a guard are refused if their name is wrong, also where they would have no effect.

use super::*;
use crate::support::refused;

fn wipe(world: &World, arguments: &str) -> Output {
    let line = format!("--restore-from db.snapshot {arguments}");
    let arguments: Vec<&str> = line.split(' ').collect();
    run(world, "talosctl-recover-wipe", &arguments)
}

#[test]
fn only_a_whole_cluster_can_be_discarded() {
    let world = backed_up();
    forget(&world);

    let two = nodes(&world, &[0, 1]);
    let discard = format!("-n {two} --discard-cluster prod --confirm prod");

    refused(&wipe(&world, &discard), 1, "not specified: cp-3");
    assert_eq!(changes(&world), []);
}

#[test]
fn names_are_checked_without_a_quorum() {
    let world = all_lost();
    let first = world.talos.address(0);

    let mut accepted = Vec::new();
    for (flags, words) in [
        ("--discard-cluster dev", "this cluster is named `prod`"),
        ("--confirm dev --dry-run", "this cluster is named `prod`"),
        ("--lose-database cp-9", "no control plane node cp-9"),
    ] {
        let wiped = wipe(&world, &format!("-n {first} {flags}"));
        if code(&wiped) != 2 || !said(&wiped).contains(words) {
            accepted.push(flags);
        }
    }
    let restore = ["db.snapshot", "--dry-run", "--ignore-upload", "cp-9"];
    let restored = bootstrap(&world, 0, &restore);
    if code(&restored) != 2 || !said(&restored).contains("no control plane node cp-9") {
        accepted.push("--ignore-upload cp-9");
    }

    assert_eq!(accepted, [""; 0]);
    assert_eq!(changes(&world), []);
}
