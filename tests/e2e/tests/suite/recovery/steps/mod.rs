//! `talosctl-recover-bootstrap` and `talosctl-recover-wipe` restore a cluster that lost its quorum.

mod at_once;
mod damaged;
mod document;
mod local_volumes;
mod new_cluster;
mod own_address;
mod pages;
mod quiet;
mod restore;
mod salvage;
mod scenarios;
mod takeover;
mod talosconfig_forms;
mod wiping;
mod wrong_names;

use std::collections::BTreeSet;
use std::process::Output;

use e2e::{World, text};
use talos_sim::{Arguments, Call, Layer, Simulator};

use crate::recovery::screen::{conclusion, reviewed};
use crate::support::{code, ok};

/// Three control plane nodes with a real etcd.
fn builder() -> talos_sim::Builder {
    Simulator::builder()
        .etcd(&e2e::tool("etcd-3.5/etcd"))
        .cluster_name("prod")
        .machine_config(&config())
}

/// A machine config with only the fields that are compared. It has no encryption keys, so
/// unencrypted objects are expected.
fn config() -> String {
    "version: v1alpha1\nmachine:\n  type: controlplane\ncluster:\n  clusterName: prod\n".to_owned()
}

fn world(talos: Simulator) -> World {
    let world = World::around(talos);
    let config = world.talos.talosconfig(&["os:admin"]).unwrap();
    config.write(&world.path("talosconfig")).unwrap();
    world
}

/// Creates a filled cluster with its snapshot in `db.snapshot`.
pub(crate) fn backed_up() -> World {
    let world = world(builder().start().unwrap());
    world.fill(300);
    ok(&world.ours("talosctl-snapshot-take", &["-o", "db.snapshot"]));
    world
}

/// Creates a cluster with a snapshot and then wipes all three nodes, which wait for a bootstrap.
fn all_lost() -> World {
    let world = backed_up();
    world.talos.wipe_nodes(0..3).unwrap();
    for node in 0..3 {
        world.talos.await_etcd(node, "Preparing").unwrap();
    }
    forget(&world);
    world
}

fn run(world: &World, program: &str, arguments: &[&str]) -> Output {
    world
        .command(e2e::programs().join(program))
        .args(arguments)
        .output()
        .unwrap()
}

/// Checks with the backup whether only a backup can help.
fn unrecoverable(world: &World) -> Output {
    let arguments = ["unrecoverable", "db.snapshot"];
    run(world, "talosctl-recover-check", &arguments)
}

/// Exit code and report of `talosctl-recover-check`.
fn checked(world: &World, arguments: &[&str]) -> (i32, serde_json::Value) {
    let arguments = [arguments, &["-o", "json"]].concat();
    let output = run(world, "talosctl-recover-check", &arguments);
    let report = serde_json::from_slice(&output.stdout);
    let report = report.unwrap_or_else(|error| panic!("{error}: {}", said(&output)));
    (code(&output), report)
}

fn verdict(report: &serde_json::Value) -> &str {
    report["judgement"]["verdict"].as_str().unwrap_or_default()
}

fn bootstrap(world: &World, node: usize, more: &[&str]) -> Output {
    let address = world.talos.address(node);
    let arguments = [&["-n", &address], more].concat();
    run(world, "talosctl-recover-bootstrap", &arguments)
}

pub(crate) fn nodes(world: &World, nodes: &[usize]) -> String {
    let addresses = nodes.iter().map(|node| world.talos.address(*node));
    addresses.collect::<Vec<_>>().join(",")
}

/// Waits until etcd on these nodes waits for a bootstrap.
fn await_preparing(world: &World, nodes: impl IntoIterator<Item = usize>) {
    for node in nodes {
        world.talos.await_etcd(node, "Preparing").unwrap();
    }
}

/// Runs etcdctl until it succeeds. Without a leader, and right after a member has stopped, etcd refuses
/// some commands.
fn retry_etcdctl(world: &World, command: &str) {
    let endpoint = &world.talos.etcd_endpoints()[0];
    let script = format!(
        "export ETCDCTL_ENDPOINTS={endpoint}\ntimeout 90 sh -c 'until etcdctl {command}; do sleep 0.2; done'"
    );
    ok(&world.shell_with_etcd(&script));
}

/// Compares the diagnosis with its golden.
fn triage(world: &World, name: &str, more: &[&str]) {
    let output = run(world, "talosctl-recover-check", more);
    reviewed(world, &format!("recover-check/{name}"), &output);
}

/// Clears the recorded calls, so that the test sees only later ones.
pub(crate) fn forget(world: &World) {
    drop(world.talos.take_calls());
}

/// Calls that changed something, as recorded by the nodes.
pub(crate) fn changes(world: &World) -> Vec<Call> {
    let calls = world.talos.calls().into_iter();
    calls
        .filter(|call| call.is_mutating() && call.layer == Layer::Machined)
        .collect()
}

/// Returns the bootstrapped nodes. Also checks that each Reset wiped exactly one partition.
pub(crate) fn bootstrapped(world: &World) -> BTreeSet<String> {
    for call in changes(world) {
        if let Arguments::Reset {
            wipe,
            graceful,
            reboot,
            user_disks,
            ..
        } = &call.arguments
        {
            assert_eq!(wipe.len(), 1, "{call:?}");
            assert!(!graceful && *reboot && user_disks.is_empty(), "{call:?}");
        }
    }
    let calls = changes(world).into_iter();
    calls
        .filter(|call| call.method == "Bootstrap")
        .map(|call| call.node)
        .collect()
}

fn said(output: &Output) -> String {
    text(&output.stdout) + &text(&output.stderr)
}
