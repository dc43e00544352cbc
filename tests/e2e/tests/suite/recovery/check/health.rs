//! Outdated health checks of Talos are corrected by asking etcd, and the line in which
//! etcd explains its exit is shown.

use std::time::{Duration, Instant};

use e2e::{World, text};
use serde_json::Value;

use super::outage::{admin, etcd};
use super::{check, json, of, verdict};
use crate::support::code;

/// Checks that the diagnosis is healthy although Talos still reports cp-3 as unhealthy.
fn assert_healthy(world: &World) {
    let (exit, value) = json(world, &[]);
    let talos_says = health_of_third(&value);
    assert_eq!(talos_says["healthy"], false, "{talos_says}");
    assert_eq!((exit, verdict(&value)), (0, "healthy"), "{value}");
}

fn health_of_third(value: &Value) -> Value {
    let services = value["survey"]["nodes"][2]["services"].as_array();
    let mut services = services.expect("services").iter();
    let etcd = services.find(|service| service["id"] == "etcd");
    etcd.expect("etcd").clone()
}

#[test]
fn a_member_that_has_just_restarted_is_healthy() {
    let world = admin(etcd().start().unwrap());
    world.talos.pause_health_checks(2, true);
    world.talos.stop_etcd(2).unwrap();
    world.talos.start_etcd(2).unwrap();
    world.talos.await_etcd(2, "Running").unwrap();
    assert_healthy(&world);
    let (_, value) = json(&world, &["recovered"]);
    for check in ["etcd", "quorum", "services", "machine"] {
        let findings = of(&value, check);
        assert!(
            findings.iter().all(|(severity, _)| *severity == "ok"),
            "{check}: {findings:?}"
        );
    }
}

/// etcd lists it with its old address until Talos has changed that.
#[test]
fn a_member_with_a_new_address_is_healthy() {
    let world = admin(etcd().start().unwrap());
    world.talos.stop_node(1).unwrap();
    world.talos.give_address(1, 103).unwrap();
    world.talos.start_node(1).unwrap();
    world.talos.await_healthy(1).unwrap();
    let (exit, value) = json(&world, &[]);
    assert_eq!((exit, verdict(&value)), (0, "healthy"), "{value}");
}

#[test]
fn a_member_that_was_just_promoted_is_healthy() {
    let world = admin(etcd().start().unwrap());
    world.talos.keep_learner(2, true);
    world.talos.wipe(2).unwrap();
    world.talos.await_unhealthy(2, "learner").unwrap();
    world.talos.pause_health_checks(2, true);
    world.talos.keep_learner(2, false);
    let until = Instant::now() + Duration::from_secs(120);
    while learns(&json(&world, &[]).1) {
        assert!(Instant::now() < until, "cp-3 was not promoted");
    }
    assert_healthy(&world);
}

/// Whether cp-3 is still a learner, or has not been seen yet.
fn learns(value: &Value) -> bool {
    value["survey"]["nodes"][2]["status"]["isLearner"] != false
}

#[test]
fn why_etcd_exits_is_shown_once_and_short() {
    let world = admin(etcd().start().unwrap());
    world.talos.stop_etcd(2).unwrap();
    let short = check(&world, &[]);
    assert_eq!(code(&short), 1);
    let shown = text(&short.stdout) + &text(&short.stderr);
    let words: Vec<&str> = shown.split_whitespace().collect();
    let exits = words.join(" ").matches("etcd keeps exiting").count();
    assert_eq!(exits, 1, "{shown}");
    // Every line of etcd's log has a `caller` field.
    assert!(!shown.contains("caller"), "{shown}");
    let (_, value) = json(&world, &[]);
    let events = health_of_third(&value)["events"].clone();
    let last = events.as_array().and_then(|events| events.last());
    let log = last.and_then(|event| event["lastLog"].as_str());
    assert!(log.is_some_and(|log| log.contains("caller")), "{events}");
}
