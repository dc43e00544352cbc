//! Lost nodes that come back with their old disks after a second restore.

use super::*;
use crate::support::refused;

#[test]
fn a_second_restore_survives_a_lost_node_that_comes_back() {
    let world = all_lost();
    ok(&bootstrap(&world, 0, &["db.snapshot"]));
    world.fill(20);
    ok(&world.ours("talosctl-snapshot-take", &["-o", "later.snapshot"]));
    // cp-3 is lost with its disk, and the others are wiped.
    world.talos.stop_node(2).unwrap();
    world.talos.wipe_nodes([0, 1]).unwrap();
    await_preparing(&world, [0, 1]);
    forget(&world);
    let [second, third] = [1, 2].map(|node| world.talos.address(node));
    let arguments = ["later.snapshot", "--lost", &third];
    let same_node = bootstrap(&world, 0, &arguments);
    refused(&same_node, 1, &format!("-n {second} later.snapshot"));
    reviewed(&world, "recover/known-to-lost-node", &same_node);
    assert_eq!(changes(&world), []);
    let done = bootstrap(&world, 1, &arguments);
    ok(&done);
    assert!(said(&done).contains("never start a lost node"));
    let restored = world.talos.hash_live_keys(1).unwrap();
    // After a power cut, the old member takes part in the first election.
    world.talos.start_node(2).unwrap();
    world.talos.await_etcd(2, "Running").unwrap();
    world.talos.power_cut().unwrap();
    world.talos.power_back().unwrap();
    for node in [0, 1] {
        world.talos.await_healthy(node).unwrap();
        assert_eq!(world.talos.hash_live_keys(node).unwrap(), restored);
    }
}

#[test]
fn the_last_node_can_be_restored_again_with_a_warning() {
    let world = all_lost();
    ok(&bootstrap(&world, 0, &["db.snapshot"]));
    ok(&world.ours("talosctl-snapshot-take", &["-o", "later.snapshot"]));
    let lost = nodes(&world, &[1, 2]);
    for node in [1, 2] {
        world.talos.stop_node(node).unwrap();
    }
    world.talos.wipe(0).unwrap();
    await_preparing(&world, [0]);
    let done = bootstrap(&world, 0, &["later.snapshot", "--lost", &lost]);
    ok(&done);
    let danger = "would replace the restored data within seconds";
    assert!(said(&done).contains(danger), "{}", said(&done));
}
