//! Endpoints in a talosconfig are ways to the nodes, not nodes: a virtual address, a load balancer, names
//! that no longer resolve, or the address of a machine that was replaced. None of them changes the verdict, or
//! allows wiping a database that is needed.

use std::time::Duration;

use talos_sim::HeldUp;

use super::*;
use crate::support::refused;

/// Discovery forgets a silent node after 30 minutes.
const HOURS: Duration = Duration::from_secs(3 * 60 * 60);
const NAMES: &str = "etcd-1.example.com,etcd-2.example.com,etcd-3.example.com";

/// Creates a cluster in which cp-3 has replaced cp-4, which had another address. Only the backup and one
/// talosconfig still contain cp-4.
fn replaced() -> World {
    let world = world(builder().control_planes(4).start().unwrap());
    world.fill(100);
    ok(&world.ours("talosctl-snapshot-take", &["-o", "db.snapshot"]));
    world.talos.stop_node(3).unwrap();
    world.talos.let_pass(3, HOURS);
    let removal = "member remove $(etcdctl member list | grep cp-4 | cut -d, -f1)";
    retry_etcdctl(&world, removal);
    // The databases are newer than the backup.
    world.fill(10);
    write_talosconfigs(&world);
    forget(&world);
    world
}

/// Writes one talosconfig for each form, named after it.
fn write_talosconfigs(world: &World) {
    let [a, b, c, old] = [0, 1, 2, 3].map(|node| world.talos.address(node));
    let (vip, balancer) = (world.talos.vip(), world.talos.load_balancer());
    let mut config = world.talos.talosconfig(&["os:admin"]).unwrap();
    for (form, endpoints) in [
        ("vip-and-addresses", format!("{vip},{a},{b},{c}")),
        ("vip", vip),
        ("load-balancer", balancer),
        ("names", NAMES.to_owned()),
        ("old-address", format!("{a},{b},{old}")),
    ] {
        config.endpoints = endpoints.split(',').map(str::to_owned).collect();
        config.write(&world.path(form)).unwrap();
    }
}

/// A talosconfig, more flags, and the expected exit code and verdict.
type Cell<'a> = (&'a str, &'a str, i32, &'a str);

/// Checks all cells at the same time, because calls to an etcd that does not run take ten seconds.
fn assert_verdicts(world: &World, target: &str, cells: &[Cell<'_>]) {
    std::thread::scope(|scope| {
        for cell in cells {
            scope.spawn(move || assert_verdict(world, target, *cell));
        }
    });
}

/// Also tries to wipe `target`. That must end with the exit code of the verdict: it only succeeds if the node
/// is already empty.
fn assert_verdict(world: &World, target: &str, cell: Cell<'_>) {
    let (form, flags, exit, expected) = cell;
    let mut flags: Vec<&str> = flags.split_whitespace().collect();
    flags.extend(["--talosconfig", form]);
    let check = [&["unrecoverable", "db.snapshot"], &flags[..]].concat();
    let (found, report) = checked(world, &check);
    assert_eq!(
        (found, verdict(&report)),
        (exit, expected),
        "{cell:?}: {report}"
    );
    let backup = ["--restore-from", "db.snapshot", "--confirm", "prod"];
    let wipe = [&["-n", target], &backup[..], &flags[..]].concat();
    let wipe = run(world, "talosctl-recover-wipe", &wipe);
    assert_eq!(code(&wipe), exit, "{cell:?}: {}", said(&wipe));
    let mut nodes = report["survey"]["nodes"].as_array().unwrap().iter();
    if nodes.all(|node| node["reached"]["unknown"].is_object()) {
        // No endpoint answers, so nothing shows that a node is lost.
        let shown = report.to_string() + &said(&wipe);
        assert!(!shown.contains("--lost"), "{cell:?}: {shown}");
        let next = report["next"].to_string();
        assert!(next.contains(target), "{cell:?}: {next}");
        let (found, report) = checked(world, &[&["recovered"], &flags[..]].concat());
        assert_eq!(found, 69, "{cell:?}: {report}");
        let next = report["next"].to_string();
        assert!(next.contains("`--endpoints`"), "{cell:?}: {next}");
    }
}

#[test]
fn no_form_of_a_talosconfig_changes_the_verdict_or_allows_a_harmful_wipe() {
    let world = replaced();
    one_and_two_nodes_are_dead(&world);
    the_time_is_missing_after_a_power_cut(&world);
    the_last_database_is_on_a_silent_node(&world);
    all_nodes_are_wiped(&world);
    assert_eq!(changes(&world), []);
}

fn one_and_two_nodes_are_dead(world: &World) {
    let [a, b, c, old] = [0, 1, 2, 3].map(|node| world.talos.address(node));
    // A health check that fails during the election would take the VIP away until the next one.
    for node in [0, 1] {
        world.talos.await_healthy(node).unwrap();
        world.talos.pause_health_checks(node, true);
    }
    world.talos.stop_node(2).unwrap();
    retry_etcdctl(world, "endpoint health");
    world.talos.await_vip().unwrap();
    let through_a = format!("-e {a}");
    let cells = [
        ("vip", "", 1, "degraded"),
        ("names", through_a.as_str(), 1, "degraded"),
    ];
    assert_verdicts(world, &a, &cells);
    for node in [0, 1] {
        world.talos.pause_health_checks(node, false);
    }
    world.talos.stop_node(1).unwrap();
    let lost = format!("--lost {b},{c},{old}");
    let cells = [
        ("vip-and-addresses", "", 69, "unknown"),
        ("vip-and-addresses", lost.as_str(), 1, "salvageable"),
    ];
    assert_verdicts(world, &a, &cells);
}

/// cp-3 is dead, and the others have intact data.
fn the_time_is_missing_after_a_power_cut(world: &World) {
    let [a, c, old] = [0, 2, 3].map(|node| world.talos.address(node));
    for node in [0, 1] {
        world.talos.hold_up(node, HeldUp::Time);
    }
    world.talos.power_cut().unwrap();
    for node in [0, 1] {
        world.talos.start_node(node).unwrap();
    }
    world.talos.await_vip().unwrap();
    let lost = format!("--lost {c},{old}");
    let vip_is_lost = format!("{lost},{}", world.talos.vip());
    let through_a = format!("-e {a}");
    let names_are_lost = format!("{through_a} --lost {NAMES}");
    let cells = [
        ("vip-and-addresses", vip_is_lost.as_str(), 1, "blocked"),
        ("vip", "", 69, "unknown"),
        ("vip", through_a.as_str(), 1, "blocked"),
        ("load-balancer", "", 1, "blocked"),
        ("names", names_are_lost.as_str(), 1, "blocked"),
        ("old-address", lost.as_str(), 1, "blocked"),
    ];
    assert_verdicts(world, &a, &cells);
}

/// The silent node has been off for hours.
fn the_last_database_is_on_a_silent_node(world: &World) {
    let [c, old] = [2, 3].map(|node| world.talos.address(node));
    for node in [0, 1] {
        world.talos.release(node, HeldUp::Time);
        world.talos.wipe(node).unwrap();
    }
    await_preparing(world, [0, 1]);
    world.talos.let_pass(2, HOURS);
    let check = ["unrecoverable", "--talosconfig", "load-balancer"];
    let (exit, report) = checked(world, &check);
    assert_eq!((exit, verdict(&report)), (69, "unknown"), "{report}");
    let lost = format!("--lost {old}");
    assert_verdicts(
        world,
        &c,
        &[("load-balancer", lost.as_str(), 69, "unknown")],
    );
    let restore = bootstrap(world, 0, &["db.snapshot", "--lost", &old]);
    refused(&restore, 69, &c);
}

fn all_nodes_are_wiped(world: &World) {
    let [a, old] = [0, 3].map(|node| world.talos.address(node));
    world.talos.wipe(2).unwrap();
    await_preparing(world, [2]);
    world.talos.await_vip().unwrap();
    let lost = format!("--lost {old}");
    let cells = [
        ("vip-and-addresses", lost.as_str(), 0, "awaiting-bootstrap"),
        ("vip", "", 69, "unknown"),
    ];
    assert_verdicts(world, &a, &cells);
}
