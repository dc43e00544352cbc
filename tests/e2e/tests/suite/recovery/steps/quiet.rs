//! Two of five nodes never come back. Their pods are left out of the restore, and a controller that acts
//! on the outside world sleeps until it is woken up.

use std::time::Duration;

use e2e::kubernetes::{fixture, plant, run_external_dns, serve};
use kube_sim::ADMIN_GROUP;

use super::*;
use crate::support::refused;

/// Discovery has forgotten nodes that are off for longer.
const HALF_AN_HOUR: Duration = Duration::from_secs(31 * 60);

/// The cluster of the fixtures with a backup. In the backup, it has two workers.
fn with_workers(count: usize) -> World {
    let folder = tempfile::tempdir().unwrap();
    let snapshot = folder.path().join("after.snapshot");
    std::fs::write(&snapshot, fixture("after")).unwrap();
    let config = e2e::repository().join("tests/fixtures/controlplane-v1alpha1.yaml");
    let config = std::fs::read_to_string(config).unwrap();
    let talos = builder()
        .workers(count)
        .restored_from(&snapshot)
        .machine_config(&config);
    let world = world(talos.start().unwrap());
    world.revoke_short_leases();
    run_external_dns(&world, "prometheus");
    ok(&world.ours("talosctl-snapshot-take", &["-o", "db.snapshot"]));
    world
}

/// The cluster after it lost cp-3, worker-2 and etcd.
fn burnt() -> World {
    let world = with_workers(2);
    for node in [2, 4] {
        world.talos.stop_node(node).unwrap();
        world.talos.let_pass(node, HALF_AN_HOUR);
    }
    world.talos.wipe_nodes([0, 1]).unwrap();
    await_preparing(&world, [0, 1]);
    forget(&world);
    world
}

#[test]
fn a_cluster_wakes_up_quietly_without_two_of_five_nodes() {
    let world = burnt();
    let lost = world.talos.address(2);
    let restore = |more: &[&str]| {
        let arguments = [&["db.snapshot", "--lost", &lost], more].concat();
        bootstrap(&world, 0, &arguments)
    };
    // Nobody finds them, but only the operator knows whether they are gone.
    let planned = restore(&["--dry-run"]);
    ok(&planned);
    let asleep = "asleep until `kubectl etcdbackup wake`: external-dns (monitoring/prometheus)";
    for line in [asleep, "`--without-node cp-3,worker-2`"] {
        assert!(said(&planned).contains(line), "{}", said(&planned));
    }
    let alive = restore(&["--without-node", "worker-1"]);
    refused(&alive, 1, "node worker-1 answers");
    assert_eq!(changes(&world), []);

    let done = restore(&["--without-node", "cp-3,worker-2"]);
    ok(&done);
    let left_out = "nodes left out: cp-3, worker-2, with ";
    assert!(said(&done).contains(left_out), "{}", said(&done));
    for node in [0, 1] {
        world.talos.await_healthy(node).unwrap();
    }
    let first = world.talos.address(0);
    let take = ["-n", &first, "-o", "live.snapshot"];
    ok(&world.ours("talosctl-snapshot-take", &take));
    let live = std::fs::read(world.path("live.snapshot")).unwrap();
    let api = serve(&world.talos, &live);
    assert_eq!(api.names("nodes", ""), ["cp-1", "cp-2", "worker-1"]);
    let exporters = api.names("pods", "monitoring");
    assert_eq!(exporters.len(), 3, "{exporters:?}");
    let is_exporter = |name: &String| name.starts_with("node-exporter-");
    assert!(exporters.iter().all(is_exporter), "{exporters:?}");

    let replicas = || {
        let name = ("monitoring", "prometheus");
        let workload = api.get("deployments.apps", name).unwrap();
        workload["spec"]["replicas"].as_u64().unwrap()
    };
    let (_, report) = checked(&world, &["recovered", "--lost", &lost]);
    let findings = report["findings"].as_array().unwrap();
    let reminder = findings.iter().find(|one| one["check"] == "asleep");
    assert_eq!(reminder.unwrap()["severity"], "warn", "{report:#}");
    let kubeconfig = api.kubeconfig_to_server(&[ADMIN_GROUP]).unwrap();
    plant(&kubeconfig);
    std::fs::write(world.path("kubeconfig"), kubeconfig).unwrap();
    let wake = |more: &[&str]| {
        let arguments = [&["wake", "--kubeconfig", "kubeconfig"], more].concat();
        let output = run(&world, "kubectl-etcdbackup", &arguments);
        ok(&output);
        said(&output)
    };
    let sleeper = "deployments.apps/prometheus in monitoring";
    assert!(wake(&[]).contains(sleeper));
    let mistyped = [
        "wake",
        "--kubeconfig",
        "kubeconfig",
        "prometheus",
        "--apply",
    ];
    let mistyped = run(&world, "kubectl-etcdbackup", &mistyped);
    refused(&mistyped, 2, "`prometheus` does not sleep");
    assert_eq!(replicas(), 0);
    assert!(wake(&["--apply"]).contains(sleeper));
    assert_eq!(replicas(), 1);
    assert!(wake(&[]).contains("nothing sleeps"));
}

/// The first run may have been interrupted before it restarted them.
#[test]
fn a_second_run_restarts_the_kubelets_of_workers_that_are_newer_than_the_backup() {
    let world = with_workers(3);
    world.talos.wipe_nodes(0..3).unwrap();
    await_preparing(&world, 0..3);
    forget(&world);
    let restarted = || -> Vec<String> {
        let calls = changes(&world).into_iter();
        let restarts = calls.filter(|call| call.method == "ServiceRestart");
        restarts.map(|call| call.node).collect()
    };
    ok(&bootstrap(&world, 0, &["db.snapshot", "--as-is"]));
    assert_eq!(restarted(), [""; 0]);
    ok(&bootstrap(&world, 0, &["db.snapshot"]));
    assert_eq!(restarted().len(), 1);
}
