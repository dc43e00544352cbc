//! Outages of a control plane with a real etcd. Each one must lead to the right recommendation.

use std::time::Duration;

use e2e::World;
use serde_json::Value;
use talos_sim::{HeldUp, Replacement, Simulator};

use crate::support::{SIZE, sample};

use super::{check, compare, concludes, json, of, shows, steady, verdict, world_with};

pub(super) fn etcd() -> talos_sim::Builder {
    Simulator::builder()
        .etcd(&e2e::tool("etcd-3.5/etcd"))
        .machine_config(super::CONFIG)
}

pub(super) fn admin(talos: Simulator) -> World {
    world_with(talos, &["os:admin"])
}

/// Check and severity of all findings that are not ok, without repetitions.
fn not_ok(value: &Value) -> Vec<String> {
    let findings = value["findings"].as_array().unwrap().iter();
    let not_ok = findings.filter(|one| one["severity"] != "ok");
    let text = |one: &Value, key: &str| one[key].as_str().unwrap().to_owned();
    let mut shown: Vec<String> = not_ok
        .map(|one| format!("{} {}", text(one, "check"), text(one, "severity")))
        .collect();
    shown.dedup();
    shown
}

/// `recover-check` must never change anything.
pub(super) fn assert_nothing_changed(world: &World) {
    let calls = world.talos.calls();
    assert!(!calls.is_empty());
    let mutating: Vec<_> = calls.iter().filter(|call| call.is_mutating()).collect();
    assert!(mutating.is_empty(), "{mutating:?}");
}

#[test]
fn a_healthy_cluster_passes_every_check_but_the_one_for_kubernetes() {
    let world = admin(etcd().start().unwrap());
    let (exit, value) = json(&world, &[]);
    assert_eq!((exit, verdict(&value)), (0, "healthy"));
    assert_eq!(not_ok(&value), [""; 0]);
    let (exit, value) = json(&world, &["nodes"]);
    assert_eq!(exit, 0, "{value}");
    assert_eq!(not_ok(&value), [""; 0]);
    let (exit, value) = json(&world, &["recovered"]);
    assert_eq!(exit, 69);
    // This cluster has no Kubernetes API.
    let unseen = [
        "api",
        "api-services",
        "api-addresses",
        "nodes",
        "kubelets",
        "pods",
        "workloads",
        "asleep",
        "volumes",
        "webhooks",
    ];
    assert_eq!(not_ok(&value), unseen.map(|one| format!("{one} unknown")));
    assert_nothing_changed(&world);
}

#[test]
fn salvage_is_recommended_only_if_the_silent_member_is_lost() {
    let world = admin(etcd().start().unwrap());
    world.talos.wipe(1).unwrap();
    world.talos.stop_node(2).unwrap();
    // The second node may already have rejoined as a learner. Learners have no vote, so the verdict
    // is the same.
    let (exit, value) = json(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (69, "unknown"), "{value}");
    let third = world.talos.address(2);
    let (exit, value) = json(&world, &["unrecoverable", "--lost", &third]);
    assert_eq!((exit, verdict(&value)), (1, "salvageable"), "{value}");
    let guide = format!("talosctl-recover-guide --lost {third}");
    assert_eq!(value["next"]["commands"][0], guide.as_str());
    assert_nothing_changed(&world);
}

#[test]
fn an_etcd_that_waits_for_time_sync_is_repaired_and_not_restored() {
    let world = admin(etcd().start().unwrap());
    for node in 0..3 {
        world.talos.hold_up(node, HeldUp::Time);
    }
    world.talos.power_cut().unwrap();
    world.talos.power_back().unwrap();
    let (exit, value) = json(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (1, "blocked"), "{value}");
    let obstacles = of(&value, "obstacle");
    assert_eq!(obstacles.len(), 3);
    assert!(
        obstacles.iter().all(|(_, what)| what.contains("time sync")),
        "{obstacles:?}"
    );
    assert_eq!(of(&value, "time")[0].0, "fail");
    shows(&world, "power-cut-time", &[]);
}

#[test]
fn the_waiting_time_for_a_bootstrap_is_shown() {
    let world = admin(etcd().unbootstrapped().start().unwrap());
    let triage = check(&world, &[]);
    compare("recover-check/awaiting.txt", &steady(&world, &triage));
    let (exit, value) = json(&world, &["unrecoverable"]);
    // Only a backup shows whether there are more control plane nodes.
    assert_eq!((exit, verdict(&value)), (69, "unknown"));
    // etcd's API would time out on each node, which adds 10 s to every survey.
    let status = &value["survey"]["nodes"][0]["status"]["unknown"];
    assert_eq!(status["why"], "not-asked", "{status}");
    let (exit, value) = json(&world, &["preparing"]);
    assert_eq!(exit, 0, "{value}");
    assert_eq!(value["next"]["commands"][0], "talosctl-recover-guide");
    world.talos.let_pass(0, Duration::from_secs(25 * 60));
    let (exit, value) = json(&world, &["preparing"]);
    assert_eq!(exit, 0, "{value}");
    let state = of(&value, "state");
    assert_eq!(state[0].0, "warn");
    // Calculated with the node's clock. The local clock would be off by 25 minutes, and a warning
    // would say so.
    assert!(state[0].1.contains("in 5 min,"), "{state:?}");
    shows(&world, "preparing-expires", &["preparing"]);
    assert_nothing_changed(&world);
}

#[test]
fn talos_without_etcd_is_neither_lost_nor_wiped() {
    let talos = Simulator::builder()
        .machine_config(super::CONFIG)
        .without_etcd();
    for (golden, talos) in [
        ("without-etcd", talos.clone().unbootstrapped()),
        ("without-etcd-but-old-data", talos),
    ] {
        let world = admin(talos.start().unwrap());
        let (exit, value) = json(&world, &["unrecoverable"]);
        assert_eq!((exit, verdict(&value)), (1, "without-etcd"), "{value}");
        shows(&world, golden, &[]);
        std::fs::write(world.path("db.snapshot"), sample(SIZE)).unwrap();
        let node = world.talos.address(0);
        let wipe =
            format!("talosctl-recover-wipe -n {node} --restore-from db.snapshot --confirm sim");
        world.shell(&wipe);
        assert_nothing_changed(&world);
    }
}

#[test]
fn an_empty_directory_proves_nothing_without_its_disk() {
    let world = admin(etcd().unbootstrapped().start().unwrap());
    world.talos.stop_node(1).unwrap();
    world.talos.hold_up(1, HeldUp::Disk);
    world.talos.start_node(1).unwrap();
    let (exit, value) = json(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (69, "unknown"), "{value}");
    concludes(&world, "disk-away", &[]);
}

#[test]
fn a_machine_in_maintenance_mode_is_unknown_and_recognised() {
    let world = admin(etcd().unbootstrapped().start().unwrap());
    world
        .talos
        .replace_node(2, Replacement::Maintenance)
        .unwrap();
    let (exit, value) = json(&world, &["preparing"]);
    assert_eq!(exit, 69, "{value}");
    let findings = value["findings"].as_array().unwrap();
    let unknown = findings.iter().find(|one| one["severity"] == "unknown");
    let hint = unknown.unwrap()["hint"]["text"].as_str().unwrap();
    assert!(hint.contains("maintenance mode"), "{hint}");
    shows(&world, "maintenance-mode", &["preparing"]);
}

#[test]
fn problems_of_nodes_are_reported_for_the_right_node() {
    let world = admin(etcd().init_node(1).start().unwrap());
    world
        .talos
        .add_file(2, "/var/lib/longhorn/disk", 5_000_000)
        .unwrap();
    let (exit, value) = json(&world, &["nodes"]);
    assert_eq!(exit, 1);
    assert_eq!(
        not_ok(&value),
        ["machine-type fail", "local-data warn"],
        "{value}"
    );
    shows(&world, "init-and-local-volumes", &["nodes"]);
    let local = of(&value, "local-data");
    assert!(
        local
            .iter()
            .any(|(_, what)| what.contains("/var/lib/longhorn")),
        "{local:?}"
    );
}
