//! Validates every object: built-in kinds offline with kubernetes-validate, custom resources with
//! [`super::shapes`].

use std::process::Output;

use e2e::{World, repository, text, tool};
use serde_json::Value;

use super::shapes::misfits;
use super::{build, components, copy, overlay};
use crate::support::serving;

/// Kubernetes releases of Talos 1.12 to 1.14.
const RELEASES: [&str; 3] = ["1.33", "1.35", "1.37"];

/// API groups whose schemas are part of Kubernetes.
const BUILT_IN: [&str; 3] = ["v1", "batch/v1", "networking.k8s.io/v1"];

/// The objects of the manifests and of every component, built-in kinds first.
fn objects(world: &World) -> (Vec<Value>, Vec<Value>) {
    copy(world);
    let mut all = build(world, "talos");
    for component in components() {
        overlay(
            world,
            "overlay",
            &format!("components: [../talos/components/{component}]\n"),
        );
        all.extend(build(world, "overlay"));
    }
    all.into_iter()
        .partition(|object| BUILT_IN.contains(&object["apiVersion"].as_str().unwrap()))
}

fn validate(world: &World, objects: &[Value], release: &str) -> Output {
    let lines: Vec<String> = objects.iter().map(Value::to_string).collect();
    std::fs::write(world.path("objects.yaml"), lines.join("\n---\n")).unwrap();
    let mut command = world.command(tool("kubernetes-validate/kubernetes-validate"));
    command
        .args(["--strict", "-k", release, "objects.yaml"])
        .output()
        .unwrap()
}

#[test]
fn every_object_is_valid() {
    let world = serving();
    let (own, custom) = objects(&world);
    for release in RELEASES {
        let output = validate(&world, &own, release);
        let said = text(&output.stdout) + &text(&output.stderr);
        assert!(output.status.success(), "{release}: {said}");
        // The validator only prints a message when it has no schema for an object.
        assert!(!said.contains("Couldn't find schema"), "{said}");
    }
    assert!(custom.len() > 4);
    for object in custom {
        assert_eq!(misfits(&object), [""; 0], "{object}");
    }
}

#[test]
fn the_validators_reject_invalid_objects() {
    let world = serving();
    let (own, custom) = objects(&world);
    let rename = |objects: &[Value], right: &str, wrong: &str| {
        let text = Value::from(objects.to_vec()).to_string();
        let (right, wrong) = (format!("\"{right}\":"), format!("\"{wrong}\":"));
        assert!(text.contains(&right), "{right}");
        serde_json::from_str::<Vec<Value>>(&text.replace(&right, &wrong)).unwrap()
    };
    let wrong = rename(&own, "backoffLimit", "backofLimit");
    let output = validate(&world, &wrong, RELEASES[0]);
    assert!(!output.status.success(), "{}", text(&output.stdout));
    for (right, wrong) in [
        ("roles", "rules"),
        ("for", "form"),
        ("toEntities", "toEntity"),
    ] {
        let found = rename(&custom, right, wrong);
        assert!(found.iter().flat_map(misfits).count() > 0, "{wrong}");
    }
}

/// The page about operations explains each alert, and each alert links to its explanation.
#[test]
fn every_alert_has_an_explanation() {
    let page = std::fs::read_to_string(repository().join("docs/operations.md")).unwrap();
    let alerts = super::read("components/monitoring/alerts.yaml");
    let names: Vec<&str> = alerts
        .lines()
        .filter_map(|line| line.trim().strip_prefix("- alert: "))
        .collect();
    let explained = page.lines().filter_map(|line| line.strip_prefix("### "));
    let explained: Vec<&str> = explained
        .filter(|name| name.starts_with("EtcdBackup"))
        .collect();
    assert_eq!(names, explained);
    for name in names {
        // GitHub's anchor for a heading with one word.
        let link = format!("docs/operations.md#{}\n", name.to_lowercase());
        assert_eq!(alerts.matches(&link).count(), 1, "{name}");
    }
}
