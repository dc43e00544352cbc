//! Snapshots that do not fit the cluster: from another cluster, from no cluster at all, encrypted
//! with other keys, or from a newer etcd. `recover-check snapshot` reports them, and the recovery
//! programs refuse them.

use e2e::{World, text};
use serde_json::Value;
use talos_sim::Simulator;

use super::{check, code, json, of, refused, reviewed, shows, world_with};

/// Talos versions with etcd 3.5, with etcd 3.7, and the default with etcd 3.6.
const OLDER: &str = "v1.10.0";
const NEWER: &str = "v1.14.0";
pub(super) const USUAL: &str = "v1.13.9";

pub(super) fn fixture(name: &str) -> String {
    let path = e2e::repository().join("tests/fixtures").join(name);
    std::fs::read_to_string(path).unwrap()
}

pub(super) fn unpacked(name: &str) -> Vec<u8> {
    let packed = e2e::repository().join("tests/fixtures").join(name);
    zstd::decode_all(&*std::fs::read(packed).unwrap()).unwrap()
}

/// Creates a control plane that waits for a restore, with this machine config. `db.snapshot` is
/// from the cluster of the fixtures and etcd 3.6.
pub(super) fn waiting(version: &str, config: &str) -> World {
    let talos = Simulator::builder()
        .version(version.parse().unwrap())
        .machine_config(config)
        .cluster_name("prod");
    let world = world_with(talos.start().unwrap(), &["os:admin"]);
    world.talos.wipe_nodes(0..3).unwrap();
    for node in 0..3 {
        world.talos.await_etcd(node, "Preparing").unwrap();
    }
    std::fs::write(world.path("db.snapshot"), unpacked("after.snap.zst")).unwrap();
    world
}

/// The machine config of the fixtures with this Kubernetes CA.
pub(super) fn with_authority(pem: &str) -> String {
    use base64::Engine as _;
    let certificate = base64::prelude::BASE64_STANDARD.encode(pem);
    fixture("controlplane-v1alpha1.yaml") + &format!("  ca:\n    crt: {certificate}\n")
}

/// The Kubernetes CA in the snapshot, from the ConfigMap for pods.
pub(super) fn own_authority(world: &World) -> String {
    let shown = world.shell(
        "kubectl etcdbackup open db.snapshot -- kubectl get cm kube-root-ca.crt -n default -o json",
    );
    let value: serde_json::Value = serde_json::from_slice(&shown.stdout)
        .unwrap_or_else(|error| panic!("{error}: {}", text(&shown.stderr)));
    value["data"]["ca.crt"].as_str().unwrap().to_owned()
}

/// Members of the snapshot that do not exist in this cluster, for `--lost`.
pub(super) fn lost(value: &Value) -> String {
    let nodes = value["survey"]["nodes"].as_array().unwrap().iter();
    let strange = nodes.filter(|node| node["sources"][0] == "snapshot");
    let names: Vec<&str> = strange.map(|node| node["node"].as_str().unwrap()).collect();
    names.join(",")
}

/// Checks that `recover-check snapshot` fails with these words, and that neither `bootstrap` nor
/// `wipe` accepts the snapshot.
pub(super) fn stops(world: &World, check: &str, words: &str, name: &str) {
    let (exit, value) = json(world, &["snapshot", "db.snapshot"]);
    assert_eq!(exit, 1, "{value}");
    assert_eq!(value["holds"], false);
    let found = of(&value, check);
    let told = |(severity, what): &(&str, &str)| *severity == "fail" && what.contains(words);
    assert!(found.iter().any(told), "{words}: {found:?}");
    shows(world, name, &["snapshot", "db.snapshot"]);
    let gone = lost(&value);
    let node = world.talos.address(0);
    let bootstrap = ["-n", &node, "--lost", &gone, "db.snapshot"];
    let output = world.ours("talosctl-recover-bootstrap", &bootstrap);
    refused(&output, 65, words);
    reviewed(world, &format!("recover/{name}"), &output);
    let wipe = [
        "-n",
        &node,
        "--restore-from",
        "db.snapshot",
        "--lost",
        &gone,
        "--confirm",
        "prod",
    ];
    refused(&world.ours("talosctl-recover-wipe", &wipe), 65, words);
    assert!(world.talos.record().changes().is_empty());
}

/// Checks that a dry run would restore the snapshot.
fn goes_on(world: &World) {
    let (_, value) = json(world, &["snapshot", "db.snapshot"]);
    let gone = lost(&value);
    let node = world.talos.address(0);
    let bootstrap = ["-n", &node, "--lost", &gone, "db.snapshot", "--dry-run"];
    let done = world.ours("talosctl-recover-bootstrap", &bootstrap);
    assert_eq!(code(&done), 0, "{}", text(&done.stderr));
    assert!(text(&done.stdout).contains("would upload"));
}

#[test]
fn a_snapshot_from_another_cluster_is_recognised_by_its_ca() {
    let world = waiting(USUAL, "");
    let own = with_authority(&own_authority(&world));
    let strange = with_authority(&world.talos.authority().pem());
    for (config, stranger) in [(own, false), (strange, true)] {
        for node in 0..3 {
            world.talos.set_machine_config(node, &config);
        }
        if stranger {
            stops(
                &world,
                "cluster",
                "the Kubernetes CA in the snapshot is not the one",
                "snapshot-of-another-cluster",
            );
        } else {
            let (_, value) = json(&world, &["snapshot", "db.snapshot"]);
            assert_eq!(of(&value, "cluster")[0].0, "ok", "{value}");
            goes_on(&world);
        }
    }
    // The snapshot can also be compared with a saved machine config.
    let saved = fixture("controlplane-v1alpha1.yaml");
    std::fs::write(world.path("saved.yaml"), saved).unwrap();
    let output = check(
        &world,
        &["snapshot", "db.snapshot", "--machine-config", "saved.yaml"],
    );
    assert!(
        text(&output.stdout).contains("contains no Kubernetes CA"),
        "{}",
        text(&output.stdout)
    );
}

#[test]
fn a_snapshot_encrypted_with_another_key_is_not_restored() {
    let world = waiting(USUAL, &fixture("controlplane-wrong-key.yaml"));
    stops(
        &world,
        "keys",
        "cannot be decrypted with the encryption keys of",
        "snapshot-under-another-key",
    );
    let world = waiting(USUAL, &fixture("controlplane-v1alpha1.yaml"));
    goes_on(&world);
}

#[test]
fn only_snapshots_from_a_newer_etcd_are_refused() {
    let config = fixture("controlplane-v1alpha1.yaml");
    let words = "etcd 3.5 cannot restore a snapshot from etcd 3.6";
    let world = waiting(OLDER, &config);
    stops(&world, "etcd", words, "snapshot-of-newer-etcd");
    let hint = check(&world, &["snapshot", "db.snapshot"]);
    assert!(
        text(&hint.stdout).contains("upgrade Talos to a version with etcd 3.6"),
        "{}",
        text(&hint.stdout)
    );
    let world = waiting(NEWER, &config);
    let (_, value) = json(&world, &["snapshot", "db.snapshot"]);
    let found = of(&value, "etcd");
    assert_eq!(found[0], ("ok", "etcd can read a snapshot from etcd 3.6"));
    goes_on(&world);
    std::fs::write(world.path("db.snapshot"), unpacked("small.snap.zst")).unwrap();
    let (_, value) = json(&world, &["snapshot", "db.snapshot"]);
    let found = of(&value, "etcd");
    assert_eq!(found[0], ("ok", "etcd can read a snapshot from etcd 3.5"));
    shows(
        &world,
        "snapshot-of-older-etcd",
        &["snapshot", "db.snapshot"],
    );
    goes_on(&world);
}

#[test]
fn a_snapshot_without_kubernetes_is_refused() {
    let world = waiting(USUAL, &fixture("controlplane-v1alpha1.yaml"));
    let etcd = crate::backup::other_etcd::omni();
    let snapshot = etcd.save("omni.snapshot");
    std::fs::copy(snapshot, world.path("db.snapshot")).unwrap();
    stops(
        &world,
        "kubernetes",
        "the snapshot contains no Kubernetes objects",
        "snapshot-without-kubernetes",
    );
}
