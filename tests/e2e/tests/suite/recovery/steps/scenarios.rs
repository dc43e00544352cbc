//! Complete recoveries after different failures of the control plane.

use std::process::Stdio;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use talos_sim::{Replacement, Restore};

use super::*;
use crate::support::{code, refused};

/// Far longer than any step takes on a slow machine.
const PATIENCE: Duration = Duration::from_secs(180);

fn healthy_again(world: &World, nodes: usize, before: u64) {
    for node in 0..nodes {
        world.talos.await_healthy(node).unwrap();
        assert_eq!(
            world.talos.hash_live_keys(node).unwrap(),
            before,
            "node {node}"
        );
    }
}

#[test]
fn a_single_control_plane_node_recovers_automatically() {
    let world = world(builder().control_planes(1).start().unwrap());
    world.fill(100);
    ok(&world.ours("talosctl-snapshot-take", &["-o", "db.snapshot"]));
    let before = world.talos.hash_live_keys(0).unwrap();
    let revision = world.talos.hash_kv(0).unwrap();
    // The disk is intact, so nothing is wiped or restored.
    let intact = bootstrap(&world, 0, &["db.snapshot"]);
    refused(&intact, 1, "hint: ");
    reviewed(&world, "recover/single-intact", &intact);
    world.talos.wipe(0).unwrap();
    world.talos.await_etcd(0, "Preparing").unwrap();
    ok(&unrecoverable(&world));
    triage(&world, "single-wiped", &[]);
    let done = bootstrap(&world, 0, &["db.snapshot", "--keep-revision"]);
    ok(&done);
    reviewed(&world, "recover/single-wiped", &done);
    healthy_again(&world, 1, before);
    assert_eq!(world.talos.hash_kv(0).unwrap(), revision);
    assert_eq!(bootstrapped(&world).len(), 1);
    // At the old revision, the kubelet would miss changes.
    let kubelet = Arguments::Service("kubelet".to_owned());
    assert!(changes(&world).iter().any(|call| call.arguments == kubelet));
}

#[test]
fn the_backup_restores_machines_replaced_with_the_same_config() {
    let world = backed_up();
    let before = world.talos.hash_live_keys(0).unwrap();
    for node in 0..3 {
        world
            .talos
            .replace_node(node, Replacement::SameSecrets)
            .unwrap();
    }
    for node in 0..3 {
        world.talos.await_etcd(node, "Preparing").unwrap();
    }
    ok(&run(&world, "talosctl-recover-check", &["preparing"]));
    triage(&world, "replaced-same-config", &["preparing"]);
    let done = bootstrap(&world, 0, &["db.snapshot"]);
    ok(&done);
    reviewed(&world, "recover/replaced-same-config", &done);
    healthy_again(&world, 3, before);
}

#[test]
fn a_machine_with_different_secrets_stops_the_recovery() {
    let world = all_lost();
    world
        .talos
        .replace_node(2, Replacement::OtherSecrets)
        .unwrap();
    forget(&world);
    let stopped = bootstrap(&world, 0, &["db.snapshot"]);
    let third = world.talos.address(2);
    assert!(matches!(code(&stopped), 69 | 77), "{}", said(&stopped));
    assert!(said(&stopped).contains(&third), "{}", said(&stopped));
    reviewed(&world, "recover/replaced-other-secrets", &stopped);
    assert_eq!(changes(&world), []);
    // With its original config, the machine joins the cluster.
    world.talos.apply_config(2).unwrap();
    world.talos.await_etcd(2, "Preparing").unwrap();
    ok(&bootstrap(&world, 0, &["db.snapshot"]));
    world.talos.await_healthy(2).unwrap();
}

#[test]
fn a_second_run_finishes_after_a_reboot() {
    let world = all_lost();
    world.talos.script_restore(0, Restore::Reboot);
    let first = bootstrap(&world, 0, &["db.snapshot", "--restore-timeout", "20s"]);
    assert_ne!(code(&first), 0, "{}", said(&first));
    assert!(text(&first.stderr).contains("hint: "), "{}", said(&first));
    world.talos.script_restore(0, Restore::Real);
    world.talos.await_etcd(0, "Preparing").unwrap();
    let second = bootstrap(&world, 0, &["db.snapshot"]);
    ok(&second);
    reviewed(&world, "recover/reboot-after-bootstrap", &second);
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
    }
    assert_eq!(bootstrapped(&world).len(), 1);
}

/// Kills a restore as soon as `method` was called, and runs it again.
fn cut_at(method: &str) {
    let world = all_lost();
    let mut child = world
        .command(e2e::programs().join("talosctl-recover-bootstrap"))
        .args(["-n", &world.talos.address(0), "db.snapshot"])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let until = Instant::now() + PATIENCE;
    while !world.talos.calls().iter().any(|call| call.method == method) {
        assert!(Instant::now() < until, "{method} was not called");
        std::thread::sleep(Duration::from_millis(2));
    }
    kill_process(Pid::from_child(&child), Signal::KILL).unwrap();
    child.wait().unwrap();
    let again = bootstrap(&world, 0, &["db.snapshot"]);
    assert_eq!(code(&again), 0, "{method}: {}", said(&again));
    for node in 0..3 {
        world.talos.await_healthy(node).unwrap();
    }
    assert_eq!(bootstrapped(&world).len(), 1, "{method}");
    // The output of the second run depends on the exact moment of the kill, so only compare the
    // final state.
    triage(&world, "cut-and-finished", &[]);
}

#[test]
fn a_second_run_finishes_after_a_kill_during_the_upload() {
    cut_at("EtcdRecover");
}

#[test]
fn a_second_run_finishes_after_a_kill_after_bootstrap() {
    cut_at("Bootstrap");
}

/// cp-3 was given up with `--lost` and returns with the data of the old cluster.
#[test]
fn an_old_control_plane_that_returns_after_a_restore_is_wiped_and_joins() {
    let world = backed_up();
    world.talos.stop_node(2).unwrap();
    world.talos.wipe_nodes([0, 1]).unwrap();
    await_preparing(&world, [0, 1]);
    let third = world.talos.address(2);
    ok(&bootstrap(&world, 0, &["db.snapshot", "--lost", &third]));
    world.talos.start_node(2).unwrap();
    world.talos.await_etcd(2, "Running").unwrap();
    // Its etcd runs, but the other members reject it.
    world
        .talos
        .await_etcd_log(2, "cluster ID mismatch")
        .unwrap();
    // A joining node looks the same at first. The program recommends a wipe only after some time.
    world.talos.let_pass(2, Duration::from_secs(120));
    let check = run(&world, "talosctl-recover-check", &[]);
    conclusion(&world, "recover-check/old-control-plane-returned", &check);
    let shown = said(&check);
    let advice = |program: &str| {
        let mut lines = shown.lines();
        let line = lines.find(|line| line.contains(program));
        line.unwrap_or_else(|| panic!("no {program}: {shown}"))
            .trim()
    };
    ok(&world.shell(advice("now.snapshot --force")));
    ok(&world.shell(&(advice("talosctl-recover-wipe").to_owned() + " --confirm prod")));
    world.talos.await_healthy(2).unwrap();
    ok(&run(&world, "talosctl-recover-check", &[]));
}

/// The same steps as the recovery test of Talos itself: take a snapshot, wipe all members, upload
/// the snapshot, bootstrap one node, and wait until all are healthy.
#[test]
fn the_recovery_test_of_talos_passes_with_these_programs() {
    let world = backed_up();
    let before = world.talos.hash_live_keys(0).unwrap();
    let all = nodes(&world, &[0, 1, 2]);
    let arguments = [
        "-n",
        &all,
        "--restore-from",
        "db.snapshot",
        "--discard-cluster",
        "prod",
        "--confirm",
        "prod",
    ];
    let wiped = run(&world, "talosctl-recover-wipe", &arguments);
    ok(&wiped);
    reviewed(&world, "recover/upstreams-wipe", &wiped);
    for node in 0..3 {
        world.talos.await_etcd(node, "Preparing").unwrap();
    }
    ok(&unrecoverable(&world));
    let done = bootstrap(&world, 2, &["db.snapshot"]);
    ok(&done);
    reviewed(&world, "recover/upstreams-bootstrap", &done);
    healthy_again(&world, 3, before);
}
