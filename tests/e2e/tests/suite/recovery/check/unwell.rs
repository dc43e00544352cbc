//! Degraded clusters that need a repair instead of a restore.

use std::collections::BTreeSet;

use e2e::{World, text};
use serde_json::Value;
use talos_sim::{Alarm, HeldUp};

use super::outage::{admin, assert_nothing_changed, etcd};
use super::{concludes, json, of, shows, verdict};
use crate::support::code;

/// The repair commands of all problems.
pub(super) fn repairs(value: &Value) -> String {
    let findings = value["findings"].as_array().unwrap().iter();
    let members = findings.filter(|one| one["check"] == "quorum");
    let commands = members.flat_map(|one| one["hint"]["commands"].as_array().unwrap());
    let commands: Vec<&str> = commands.map(|one| one.as_str().unwrap()).collect();
    commands.join("\n")
}

fn degraded(world: &World) -> Value {
    let (exit, value) = json(world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (1, "degraded"), "{value}");
    value
}

#[test]
fn stopped_members_with_intact_disks_are_started_and_not_restored() {
    let world = admin(etcd().start().unwrap());
    for node in [1, 2] {
        world.talos.hold_up(node, HeldUp::Image);
        world.talos.stop_node(node).unwrap();
        world.talos.start_node(node).unwrap();
    }
    let (exit, value) = json(&world, &["unrecoverable"]);
    assert_eq!((exit, verdict(&value)), (1, "blocked"), "{value}");
    let next = value["next"].to_string();
    assert!(next.contains("do not wipe anything"), "{next}");
    concludes(&world, "two-down-disks-good", &[]);
    assert_nothing_changed(&world);
}

#[test]
fn a_full_database_is_defragmented_and_its_alarm_cleared() {
    let world = admin(etcd().start().unwrap());
    world.talos.raise_alarm(1, Alarm::NoSpace).unwrap();
    let repair = repairs(&degraded(&world));
    for word in ["etcd defrag", "etcd alarm disarm"] {
        assert!(repair.contains(word), "{repair}");
    }
    shows(&world, "nospace", &[]);
    assert_nothing_changed(&world);
}

#[test]
fn only_the_corrupt_member_is_replaced() {
    let world = admin(etcd().start().unwrap());
    world.talos.raise_alarm(1, Alarm::Corrupt).unwrap();
    let value = degraded(&world);
    let (_, what) = of(&value, "quorum")[0];
    assert!(
        what.contains("(cp-2) has an active CORRUPT alarm"),
        "{what}"
    );
    let wipe = format!("talosctl-recover-wipe -n {}", world.talos.address(1));
    assert!(repairs(&value).contains(&wipe), "{value}");
    shows(&world, "corrupt", &[]);
    assert_nothing_changed(&world);
}

/// Runs the suggested commands one after the other. Those of talosctl are translated to etcdctl.
#[test]
fn the_repair_of_a_corrupt_member_ends_with_a_healthy_cluster() {
    let world = admin(etcd().start().unwrap());
    world.fill(10);
    world.talos.raise_alarm(1, Alarm::Corrupt).unwrap();
    let before = etcd_ids(&world);
    let endpoint = &world.talos.etcd_endpoints()[0];
    let etcdctl = e2e::tool("etcd-3.5/etcdctl");
    let etcdctl = format!("{} --endpoints {endpoint}", etcdctl.display());
    let commands = repairs(&degraded(&world));
    assert_eq!(commands.lines().count(), 3, "{commands}");
    for command in commands.lines() {
        let words: Vec<&str> = command.split(' ').collect();
        let typed = match words[..] {
            ["talosctl", "-n", _, "etcd", "alarm", "disarm"] => {
                world.talos.await_healthy(1).unwrap();
                format!("{etcdctl} alarm disarm")
            }
            ["talosctl-recover-wipe", ..] => format!("{command} --confirm sim"),
            _ => command.to_owned(),
        };
        let output = world.shell(&typed);
        assert_eq!(code(&output), 0, "{typed}: {}", text(&output.stderr));
    }
    let (exit, value) = json(&world, &[]);
    assert_eq!((exit, verdict(&value)), (0, "healthy"), "{value}");
    let kept = etcd_ids(&world).intersection(&before).count();
    assert_eq!(kept, 2, "exactly one member must be replaced");
}

/// Member IDs as listed by the quorum.
fn etcd_ids(world: &World) -> BTreeSet<String> {
    let (_, value) = json(world, &[]);
    let members = value["survey"]["nodes"][0]["members"].as_array();
    let ids = members.expect("members").iter();
    ids.map(|member| member["id"].to_string()).collect()
}

#[test]
fn a_member_without_a_node_is_removed_by_its_id() {
    let world = admin(etcd().start().unwrap());
    let id = world.talos.add_phantom_member(0, 77).unwrap();
    let repair = repairs(&degraded(&world));
    let removal = format!("etcd remove-member {id:016x}");
    assert!(repair.contains(&removal), "{repair}");
    shows(&world, "phantom-member", &[]);
    assert_nothing_changed(&world);
}

#[test]
fn a_stuck_learner_is_reported() {
    let world = admin(etcd().start().unwrap());
    world.talos.keep_learner(2, true);
    world.talos.wipe(2).unwrap();
    let (exit, value) = loop {
        let (exit, value) = json(&world, &["unrecoverable"]);
        // The delay of the learner is known only after its etcd answers.
        if value["findings"].to_string().contains("Entries behind") {
            break (exit, value);
        }
        assert!(world.talos.calls().len() < 20_000, "{value}");
        std::thread::sleep(std::time::Duration::from_millis(300));
    };
    assert_eq!((exit, verdict(&value)), (1, "degraded"), "{value}");
    concludes(&world, "learner-stuck", &[]);
}
