//! An etcd that somebody bootstrapped without a snapshot, alone and next to the old members.

use std::time::Duration;

use super::*;

const HOUR: Duration = Duration::from_secs(60 * 60);

/// Checks that a program succeeded and warned about the etcd of this node.
fn assert_warned(output: &Output, node: &str) {
    ok(output);
    let shown = text(&output.stderr);
    let mut warnings = shown.lines().filter(|line| line.starts_with("warning: "));
    assert!(warnings.any(|line| line.contains(node)), "{shown}");
}

/// Writes a talosconfig with the nodes in this order.
fn order_endpoints(world: &World, nodes: [usize; 3]) {
    let mut config = world.talos.talosconfig(&["os:admin"]).unwrap();
    config.endpoints = nodes.map(|node| world.talos.address(node)).to_vec();
    config.write(&world.path("talosconfig")).unwrap();
}

#[test]
fn an_empty_etcd_is_neither_healthy_nor_recovered_nor_backed_up_without_a_warning() {
    let world = backed_up();
    for node in [1, 2] {
        world.talos.stop_node(node).unwrap();
    }
    world.talos.wipe(0).unwrap();
    await_preparing(&world, [0]);
    world.talos.bootstrap_empty(0).unwrap();
    world.talos.await_healthy(0).unwrap();
    forget(&world);
    world.talos.put_clock_ahead(0, HOUR);
    let (exit, report) = checked(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&report)), (1, "new"), "{report}");
    // The other members have the only data.
    assert!(!report.to_string().contains("remove-member"), "{report}");
    // Later, only the snapshot shows that data is missing.
    world.talos.put_clock_ahead(0, 48 * HOUR);
    let (exit, report) = checked(&world, &["recovered", "db.snapshot"]);
    assert_eq!((exit, verdict(&report)), (1, "new"), "{report}");
    let first = world.talos.address(0);
    let wipe = |more: &[&str]| {
        let target = ["-n", &first, "--restore-from", "db.snapshot"];
        let arguments = [&target[..], &["--confirm", "prod"], more].concat();
        run(&world, "talosctl-recover-wipe", &arguments)
    };
    assert_eq!(code(&wipe(&[])), 1);
    ok(&wipe(&["--discard-cluster", "prod", "--dry-run"]));
    assert_eq!(changes(&world), []);
    old_members_next_to_the_empty_etcd(&world);
}

/// Both clusters have a quorum, and the first member has the same ID in both.
fn old_members_next_to_the_empty_etcd(world: &World) {
    for node in [1, 2] {
        world.talos.start_node(node).unwrap();
    }
    for node in [1, 2] {
        world.talos.await_healthy(node).unwrap();
    }
    let (exit, report) = checked(world, &[]);
    assert_eq!((exit, verdict(&report)), (1, "degraded"), "{report}");
    order_endpoints(world, [0, 1, 2]);
    let taken = world.ours("talosctl-snapshot-take", &["-o", "now.snapshot"]);
    assert_warned(&taken, &world.talos.address(1));
    order_endpoints(world, [1, 2, 0]);
    let stored = crate::support::backed_up(world, &["s3://backups/prod"], &[]);
    assert_warned(&stored, &world.talos.address(0));
}

#[test]
fn a_restored_cluster_is_not_new_when_its_restored_member_is_off_or_replaced() {
    let world = all_lost();
    ok(&bootstrap(&world, 0, &["db.snapshot"]));
    world.talos.stop_node(0).unwrap();
    // This waits until the others have a leader.
    world.talos.fill(talos_sim::Fill::Objects(0)).unwrap();
    let (_, report) = checked(&world, &[]);
    assert_eq!(verdict(&report), "degraded", "{report}");
    world.talos.wipe(0).unwrap();
    world.talos.await_healthy(0).unwrap();
    let (_, report) = checked(&world, &[]);
    assert_eq!(verdict(&report), "healthy", "{report}");
}
