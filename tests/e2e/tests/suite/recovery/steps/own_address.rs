//! Changes go to a node's own address, and reach the machine that was surveyed.

use std::time::{Duration, Instant};

use talos_sim::Replacement;

use super::*;
use crate::support::refused;

fn wipe(world: &World, arguments: &str) -> Output {
    let line = format!("--restore-from db.snapshot --confirm prod {arguments}");
    let arguments: Vec<&str> = line.split(' ').collect();
    run(world, "talosctl-recover-wipe", &arguments)
}

/// Writes the talosconfig `shared`, whose only endpoint is `host`.
fn write_talosconfig(world: &World, role: &str, host: &str) {
    let mut config = world.talos.talosconfig(&[role]).unwrap();
    config.endpoints = vec![host.to_owned()];
    config.nodes.clear();
    config.write(&world.path("shared")).unwrap();
}

fn surveyed_nodes(report: &serde_json::Value) -> &[serde_json::Value] {
    report["survey"]["nodes"].as_array().unwrap()
}

fn surveyed_addresses(report: &serde_json::Value) -> String {
    let addresses: Vec<&str> = surveyed_nodes(report)
        .iter()
        .map(|node| node["node"].as_str().unwrap())
        .collect();
    addresses.join(",")
}

/// The index of the node that has the VIP.
fn vip_owner(world: &World) -> usize {
    world.talos.await_vip().unwrap();
    world.talos.vip_owner().unwrap()
}

#[test]
fn a_shared_address_is_a_way_to_the_nodes_but_never_a_node() {
    let world = backed_up();
    let (all, owner) = (nodes(&world, &[0, 1, 2]), vip_owner(&world));
    forget(&world);

    for shared in [world.talos.vip(), world.talos.load_balancer()] {
        for role in ["os:reader", "os:admin"] {
            write_talosconfig(&world, role, &shared);
            let (_, report) = checked(&world, &["--talosconfig", "shared"]);
            assert_eq!(surveyed_addresses(&report), all, "{shared} as {role}");
            assert_eq!(verdict(&report), "healthy", "{shared} as {role}");
        }

        let not_own = format!("{shared} is not a node's own address");
        refused(&wipe(&world, &format!("-n {shared}")), 2, &not_own);
        let lose = format!(
            "-e {shared} -n {} --lose-database {shared}",
            world.talos.address(owner)
        );
        refused(&wipe(&world, &lose), 2, &not_own);
        let restore = ["-n", &shared, "db.snapshot"];
        let restored = run(&world, "talosctl-recover-bootstrap", &restore);
        refused(&restored, 2, &not_own);
    }

    let vip = world.talos.vip();
    write_talosconfig(&world, "os:admin", &vip);
    let discard = format!("--talosconfig shared -n {all} --discard-cluster prod");
    refused(&wipe(&world, &discard), 2, &format!("--endpoints {all}"));
    assert_eq!(changes(&world), []);

    let salvage = ["--salvage", "-o", "saved", "--talosconfig", "shared"];
    ok(&run(&world, "talosctl-snapshot-take", &salvage));
    for address in all.split(',') {
        let file = world.path(&format!("saved/{address}.snapshot"));
        assert!(file.is_file(), "{address}");
    }
}

#[test]
fn the_owner_of_the_vip_is_wiped_and_awaited_through_the_vip() {
    let world = backed_up();
    let (vip, owner) = (world.talos.vip(), vip_owner(&world));
    write_talosconfig(&world, "os:admin", &vip);
    let boot = world.talos.boot_id(owner);

    let name = &world.talos.nodes()[owner].name;
    let wiped = wipe(&world, &format!("--talosconfig shared -n {name}"));

    ok(&wiped);
    assert_ne!(world.talos.boot_id(owner), boot);
    assert!(!said(&wiped).contains(&vip), "{}", said(&wiped));
}

#[test]
fn a_node_that_went_off_with_the_vip_is_not_mistaken_for_the_next_owner() {
    let world = world(Simulator::builder().start().unwrap());
    let (vip, first) = (world.talos.vip(), vip_owner(&world));
    world.talos.stop_node(first).unwrap();
    let next = vip_owner(&world);

    for role in ["os:reader", "os:admin"] {
        write_talosconfig(&world, role, &vip);
        let (_, report) = checked(&world, &["--talosconfig", "shared", "--lost", &vip]);

        assert_eq!(surveyed_addresses(&report), nodes(&world, &[0, 1, 2]));
        for index in [first, next] {
            let node = &surveyed_nodes(&report)[index];
            assert_eq!(node["lost"], false, "{role}: {node}");
        }
    }
}

#[test]
fn another_machine_at_the_address_is_not_the_wiped_node() {
    let world = backed_up();
    world.talos.stay_down(2);
    let third = format!("-n {}", world.talos.address(2));

    let wiped = std::thread::scope(|scope| {
        let wiping = scope.spawn(|| wipe(&world, &third));
        let deadline = Instant::now() + Duration::from_secs(120);
        while world.talos.has_etcd_data(2) {
            assert!(Instant::now() < deadline, "the node was not wiped");
            std::thread::sleep(Duration::from_millis(50));
        }
        let replacement = Replacement::SameSecrets;
        world.talos.replace_node(2, replacement).unwrap();
        wiping.join().unwrap()
    });

    refused(&wiped, 1, "another machine answers");
}
