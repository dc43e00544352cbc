//! `talosctl-recover-check` with healthy and broken control planes.

mod configs;
mod forged;
mod health;
mod hostile_kubeconfig;
mod kubernetes;
mod outage;
mod stored;
mod strangers;
mod unwell;
mod upgrade;

use std::process::Output;

use self::outage::{admin, etcd};
use e2e::golden::{compare, filtered, replaced};
use e2e::{World, text};
use serde_json::Value;
use talos_sim::{Alarm, Fault, Layer, Simulator, Validity};

use crate::recovery::screen::{conclusion, reviewed};
use crate::support::{SIZE, code, refused, sample};

/// Creates a world with a talosconfig for these roles.
fn world_with(talos: Simulator, roles: &[&str]) -> World {
    let world = World::around(talos);
    let config = world.talos.talosconfig(roles).unwrap();
    config.write(&world.path("talosconfig")).unwrap();
    world
}

/// A machine config without secrets.
const CONFIG: &str =
    "version: v1alpha1\nmachine:\n  type: controlplane\ncluster:\n  clusterName: sim\n";

fn three() -> World {
    let talos = Simulator::builder()
        .snapshot_bytes(sample(SIZE))
        .machine_config(CONFIG);
    world_with(talos.start().unwrap(), &["os:admin"])
}

fn check(world: &World, arguments: &[&str]) -> Output {
    let mut command = world.command(e2e::programs().join("talosctl-recover-check"));
    command.args(arguments).output().unwrap()
}

/// Compares the output with a golden.
fn shows(world: &World, name: &str, arguments: &[&str]) {
    let output = check(world, arguments);
    reviewed(world, &format!("recover-check/{name}"), &output);
}

/// Compares the parts of the output that are the same in every run, see [`conclusion`].
fn concludes(world: &World, name: &str, arguments: &[&str]) {
    let output = check(world, arguments);
    conclusion(world, &format!("recover-check/{name}"), &output);
}

fn json(world: &World, arguments: &[&str]) -> (i32, Value) {
    let output = check(world, &[arguments, &["-o", "json"]].concat());
    let shown = text(&output.stdout);
    let parsed = serde_json::from_str(&shown);
    let value = parsed.unwrap_or_else(|error| panic!("{error}: {shown}{}", text(&output.stderr)));
    (code(&output), value)
}

fn verdict(value: &Value) -> &str {
    value["judgement"]["verdict"].as_str().unwrap()
}

/// Replaces everything that differs between runs.
fn steady(world: &World, output: &Output) -> String {
    let shown = filtered(world, &text(&output.stdout));
    replaced(&shown, r"for \d+ days", "for N days")
}

/// Severity and text of one check's findings.
fn of<'a>(value: &'a Value, check: &str) -> Vec<(&'a str, &'a str)> {
    let findings = value["findings"].as_array().unwrap().iter();
    let these = findings.filter(|one| one["check"] == check);
    these
        .map(|one| {
            let text = |key: &str| one[key].as_str().unwrap();
            (text("severity"), text("what"))
        })
        .collect()
}

#[test]
fn a_healthy_cluster_needs_no_restore() {
    let world = three();
    let triage = check(&world, &[]);
    assert_eq!(code(&triage), 0, "{}", text(&triage.stdout));
    let (exit, value) = json(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (1, "healthy"));
    assert_eq!(value["holds"], false);
    assert_eq!(value["survey"]["nodes"].as_array().unwrap().len(), 3);
    let yaml = check(&world, &["-o", "yaml"]);
    assert!(
        text(&yaml.stdout).contains("verdict: healthy"),
        "{}",
        text(&yaml.stdout)
    );
}

#[test]
fn a_node_that_is_down_is_unknown_while_the_quorum_holds() {
    let world = three();
    world.talos.take_down(2).unwrap();
    let (exit, value) = json(&world, &[]);
    assert_eq!((exit, verdict(&value)), (1, "degraded"));
    let reachable = of(&value, "reachable");
    let unknown = reachable.iter().filter(|(state, _)| *state == "unknown");
    assert_eq!(unknown.count(), 1, "{reachable:?}");
    // The member is still in the member list, so the command that removes it is shown.
    let removal = format!(
        "talosctl -n {} etcd remove-member 8e9e05c521646902",
        world.talos.address(0)
    );
    assert_eq!(unwell::repairs(&value), removal);
    shows(&world, "one-down", &[]);
}

#[test]
fn the_table_matches_the_golden() {
    let world = three();
    let healthy = check(&world, &[]);
    compare("recover-check/healthy.txt", &steady(&world, &healthy));
    world.talos.take_down(2).unwrap();
    let alarmed = |script: &mut talos_sim::EtcdScript| script.alarms = vec![Alarm::NoSpace];
    world.talos.script(1, alarmed);
    for (arguments, golden) in [
        (&["unrecoverable"][..], "degraded"),
        (&["recovered"], "recovered-not"),
        (&["nodes", "-o", "wide"], "nodes-wide"),
        (&["preparing"], "preparing-not"),
    ] {
        let output = check(&world, arguments);
        let shown = steady(&world, &output);
        let widest = shown
            .lines()
            // Commands are not wrapped.
            .filter(|line| !line.starts_with("  talosctl") && !line.starts_with("  kubectl"))
            .filter(|line| !line.contains('`'))
            .map(|line| line.chars().count())
            .max();
        assert!(widest.unwrap() <= 80, "{shown}");
        compare(&format!("recover-check/{golden}.txt"), &shown);
    }
}

#[test]
fn without_quorum_and_disk_access_there_is_no_verdict() {
    let world = three();
    for node in 0..3 {
        world.talos.script(node, |script| script.listening = false);
        world
            .talos
            .inject_on(node, "List", Fault::Denied, None)
            .unwrap();
    }
    let (exit, value) = json(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (77, "unknown"));
    assert_eq!(value["holds"], Value::Null);
}

#[test]
fn etcd_that_runs_without_a_leader_is_blocked_and_not_restored() {
    let world = three();
    for node in 0..3 {
        world.talos.script(node, |script| {
            script.leader = 0;
            script.quorum = false;
        });
    }
    let (exit, value) = json(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (1, "blocked"));
    assert_eq!(of(&value, "obstacle").len(), 3);
    shows(&world, "no-leader", &[]);
}

#[test]
fn a_surviving_member_is_salvaged_once_the_others_are_specified_as_lost() {
    let world = admin(etcd().start().unwrap());
    let (second, third) = (world.talos.address(1), world.talos.address(2));
    world.talos.stop_node(1).unwrap();
    world.talos.stop_node(2).unwrap();
    let (exit, value) = json(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (69, "unknown"));
    let next = value["next"]["commands"][0].as_str().unwrap();
    assert!(
        next.contains(&format!("--lost {second} --lost {third}")),
        "{next}"
    );
    shows(&world, "two-silent", &[]);
    let lost = format!("{second},{third}");
    let (exit, value) = json(&world, &["unrecoverable", "--lost", &lost]);
    assert_eq!((exit, verdict(&value)), (1, "salvageable"));
    let all = check(&world, &["unrecoverable", "--lost", &lost]);
    reviewed(&world, "recover-check/two-silent-for-good", &all);
    assert!(
        text(&all.stderr).contains("salvageable: checking again"),
        "{}",
        text(&all.stderr)
    );
}

#[test]
fn only_the_verdict_needs_a_second_survey() {
    let world = admin(etcd().start().unwrap());
    let lost = [world.talos.address(1), world.talos.address(2)].join(",");
    world.talos.stop_node(1).unwrap();
    world.talos.stop_node(2).unwrap();
    std::fs::write(world.path("db.snapshot"), sample(SIZE)).unwrap();
    for (arguments, surveys) in [
        (&["unrecoverable"][..], 2),
        (&["nodes"], 1),
        (&["preparing"], 1),
        (&["snapshot", "db.snapshot"], 1),
    ] {
        drop(world.talos.take_calls());
        let output = check(&world, &[arguments, &["--lost", &lost]].concat());
        let again = text(&output.stderr).contains("checking again");
        assert_eq!(again, surveys == 2, "{arguments:?}: {output:?}");
        let calls = world.talos.take_calls();
        let lists = calls
            .iter()
            .filter(|call| call.method == "ServiceList" && call.layer == Layer::Machined);
        assert_eq!(lists.count(), surveys, "{arguments:?}");
    }
}

#[test]
fn a_responding_node_that_is_specified_as_lost_is_an_error() {
    let world = three();
    let (exit, value) = json(&world, &["nodes", "--lost", &world.talos.address(1)]);
    assert_eq!(exit, 1);
    let contradiction = of(&value, "reachable");
    let contradiction = contradiction.iter().find(|(state, _)| *state == "fail");
    assert!(
        contradiction
            .unwrap()
            .1
            .contains("answers, although it is specified as lost")
    );
    let next = value["next"]["commands"][0].as_str().unwrap();
    assert!(!next.contains("--lost"), "{next}");
}

#[test]
fn missing_permissions_are_never_reported_as_ok() {
    let world = world_with(Simulator::builder().start().unwrap(), &["os:etcd:backup"]);
    let (exit, value) = json(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (77, "unknown"));
    shows(&world, "wrong-role", &[]);
    let reader = world.talos.talosconfig(&["os:reader"]).unwrap();
    reader.write(&world.path("talosconfig")).unwrap();
    let (exit, value) = json(&world, &["nodes"]);
    assert_eq!(exit, 1);
    assert_eq!(of(&value, "role")[0].0, "fail");
    shows(&world, "wrong-role-nodes", &["nodes"]);
}

#[test]
fn an_expired_certificate_stops_the_check_before_the_first_request() {
    let world = three();
    let expired = world
        .talos
        .authority()
        .client(&["os:admin"], Validity::expired());
    let config = world.talos.talosconfig_for(expired.unwrap());
    config.write(&world.path("talosconfig")).unwrap();
    let ended = check(&world, &[]);
    refused(&ended, 77, "expired");
    reviewed(&world, "recover-check/expired-certificate", &ended);
    assert!(world.talos.calls().is_empty());
}

#[test]
fn workers_are_neither_endpoints_nor_control_plane_nodes() {
    let talos = Simulator::builder().workers(1).start().unwrap();
    let world = world_with(talos, &["os:admin"]);
    let worker = world.talos.address(3);
    let (exit, value) = json(&world, &["-n", &worker]);
    assert_eq!((exit, verdict(&value)), (0, "healthy"));
    assert_eq!(value["survey"]["workers"][0], worker.as_str());
    let endpoints = format!("{worker},{}", world.talos.address(0));
    let (exit, value) = json(&world, &["nodes", "-e", &endpoints]);
    assert_eq!(exit, 1);
    let found = of(&value, "endpoint");
    assert!(found[0].1.contains("is a worker"), "{found:?}");
    shows(&world, "worker-as-endpoint", &["nodes", "-e", &endpoints]);
    // All nodes are still reachable through the other endpoint.
    assert!(
        of(&value, "reachable")
            .iter()
            .all(|(state, _)| *state == "ok")
    );
}

#[test]
fn specified_nodes_are_added_to_the_discovered_ones() {
    let world = three();
    let first = world.talos.address(0);
    let (_, value) = json(&world, &["-n", &first, "-e", &first]);
    assert_eq!(value["survey"]["nodes"].as_array().unwrap().len(), 3);
    let (exit, value) = json(&world, &["-n", "192.0.2.9"]);
    // etcd has a quorum, and none of its members has this name.
    assert_eq!(value["survey"]["nodes"].as_array().unwrap().len(), 3);
    assert_eq!((exit, verdict(&value)), (0, "healthy"));
}

#[test]
fn a_hanging_call_is_unknown_after_its_deadline() {
    let world = three();
    world
        .talos
        .inject_on(1, "EtcdAlarmList", Fault::Hang, None)
        .unwrap();
    world
        .talos
        .inject_on(1, "ServiceList", Fault::Hang, None)
        .unwrap();
    let (exit, value) = json(&world, &[]);
    assert_eq!((exit, verdict(&value)), (1, "degraded"));
    let etcd = of(&value, "etcd");
    assert!(
        etcd.iter()
            .any(|(state, what)| *state == "unknown" && what.contains("timed out after")),
        "{etcd:?}"
    );
}

#[test]
fn a_snapshot_is_verified_and_compared_with_the_cluster() {
    let config = e2e::repository().join("tests/fixtures/controlplane-v1alpha1.yaml");
    let config = std::fs::read_to_string(config).unwrap();
    let talos = Simulator::builder()
        .machine_config(&config)
        .start()
        .unwrap();
    let world = world_with(talos, &["os:admin"]);
    let packed = e2e::repository().join("tests/fixtures/after.snap.zst");
    let bytes = zstd::decode_all(&*std::fs::read(packed).unwrap()).unwrap();
    std::fs::write(world.path("db.snapshot"), &bytes).unwrap();
    let (_, value) = json(&world, &["snapshot", "db.snapshot"]);
    for check in ["digest", "structure", "keys"] {
        assert_eq!(of(&value, check)[0].0, "ok", "{check}: {value}");
    }
    // One member of the snapshot does not exist here, but etcd has a quorum without it.
    let (exit, value) = json(&world, &["unrecoverable", "db.snapshot"]);
    assert_eq!((exit, verdict(&value)), (1, "healthy"));
    let piped =
        world.shell("talosctl-recover-check snapshot - -o json < db.snapshot || test $? = 69");
    let piped: Value = serde_json::from_slice(&piped.stdout).unwrap();
    assert_eq!(of(&piped, "digest")[0].0, "ok");
    let mut wrong = bytes.clone();
    let end = wrong.len() - 1;
    wrong[end] ^= 1;
    std::fs::write(world.path("wrong.snapshot"), wrong).unwrap();
    let (exit, value) = json(&world, &["snapshot", "wrong.snapshot"]);
    assert_eq!(exit, 1);
    assert_eq!(of(&value, "digest")[0].0, "fail");
    refused(&check(&world, &["snapshot"]), 2, "no snapshot specified");
    refused(&check(&world, &["snapshot", "absent"]), 74, "absent");
}
