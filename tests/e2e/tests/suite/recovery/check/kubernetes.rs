//! `recovered` with a Kubernetes API on each control plane node.

use e2e::kubernetes::{fixture, mend, plant, serve};
use kube_sim::{ADMIN_GROUP, Fault, KubeSim};

use super::*;
use crate::support::ok;

/// The cluster of the fixtures: three control plane nodes, two workers and their Kubernetes API.
pub(super) struct Cluster {
    pub(super) world: World,
    pub(super) kubernetes: KubeSim,
}

/// Creates a cluster that serves the objects of snapshot `after`. Talos returns an admin kubeconfig
/// for it.
fn after() -> Cluster {
    let talos = Simulator::builder().workers(2).snapshot_bytes(sample(SIZE));
    let world = world_with(talos.start().unwrap(), &["os:admin"]);
    serving(world, &fixture("after"))
}

/// Serves the objects of a snapshot on the control plane nodes of a world.
fn serving(world: World, snapshot: &[u8]) -> Cluster {
    let kubernetes = serve(&world.talos, snapshot);
    Cluster { world, kubernetes }
}

pub(super) fn healthy() -> Cluster {
    mended(after())
}

fn mended(cluster: Cluster) -> Cluster {
    mend(&cluster.kubernetes);
    cluster
}

/// Check and severity of all findings that are not ok.
fn odd(value: &Value) -> Vec<String> {
    let findings = value["findings"].as_array().unwrap().iter();
    let odd = findings.filter(|one| one["severity"] != "ok");
    odd.map(|one| {
        format!(
            "{} {}",
            one["check"].as_str().unwrap(),
            one["severity"].as_str().unwrap()
        )
    })
    .collect()
}

#[test]
fn a_recovered_cluster_is_reported_as_recovered() {
    let cluster = healthy();
    let (exit, value) = json(&cluster.world, &["recovered"]);
    assert_eq!(odd(&value), [""; 0], "{value:#}");
    assert_eq!(exit, 0);
    assert_eq!(value["holds"], true);
    let requests = cluster.kubernetes.requests();
    assert!(requests.iter().all(|line| line.starts_with("GET ")));
    assert!(
        !requests.iter().any(|line| line.contains("secrets")),
        "{requests:?}"
    );
    ok(&check(&cluster.world, &["recovered"]));
}

/// Text and hint of one check's findings that are not ok. The hint has a line for each command.
fn told(value: &Value, check: &str) -> Vec<(String, String)> {
    let findings = value["findings"].as_array().unwrap().iter();
    let these = findings.filter(|one| one["check"] == check && one["severity"] != "ok");
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    these
        .map(|one| {
            let commands = one["hint"]["commands"].as_array().into_iter().flatten();
            let lines = commands.map(|command| format!("\n{}", text(command)));
            let hint = text(&one["hint"]["text"]) + &lines.collect::<String>();
            (text(&one["what"]), hint)
        })
        .collect()
}

#[test]
fn a_webhook_without_endpoints_is_reported_with_a_repair() {
    let cluster = after();
    cluster.kubernetes.bring_up();
    let (exit, value) = json(&cluster.world, &["recovered"]);
    assert_eq!(exit, 1);
    assert_eq!(odd(&value), ["webhooks fail"]);
    let (what, hint) = told(&value, "webhooks").remove(0);
    assert!(
        what.contains("service cert-manager/webhook has no endpoints"),
        "{what}"
    );
    let command = "kubectl patch validatingwebhookconfiguration cert-manager-webhook --type=json";
    assert!(hint.contains(command), "{hint}");
}

#[test]
fn the_screen_of_recovered_matches_the_golden() {
    let cluster = after();
    std::fs::write(cluster.world.path("before.snapshot"), fixture("before")).unwrap();
    let output = check(&cluster.world, &["recovered", "before.snapshot"]);
    assert_eq!(code(&output), 1);
    let shown = steady(&cluster.world, &output);
    compare("recover-check/recovered-kubernetes.txt", &shown);
}

#[test]
fn an_unreachable_api_server_is_unknown() {
    let mut cluster = healthy();
    for server in 0..3 {
        cluster.kubernetes.stop(server);
    }
    let (exit, value) = json(&cluster.world, &["recovered"]);
    assert_eq!(exit, 69, "{value:#}");
    assert_eq!(value["holds"], Value::Null);
    let api = told(&value, "api");
    assert!(api[0].0.contains("refused"), "{api:?}");
    assert_eq!(told(&value, "pods").len(), 1);
}

#[test]
fn an_api_server_that_is_not_ready_fails_and_the_others_are_used() {
    let cluster = healthy();
    let not_ready = Fault::NotReady(vec!["etcd".to_owned()]);
    cluster
        .kubernetes
        .inject(Some(0), "/readyz", not_ready, None);
    let (exit, value) = json(&cluster.world, &["recovered"]);
    assert_eq!((exit, odd(&value)), (1, vec!["api fail".to_owned()]));
    assert_eq!(
        value["kubernetes"]["read"]["host"],
        cluster.world.talos.address(1).as_str()
    );
}

#[test]
fn credentials_without_read_access_are_not_permitted() {
    let cluster = healthy();
    let viewer = cluster.kubernetes.kubeconfig(&["viewers"]).unwrap();
    plant(&viewer);
    std::fs::write(cluster.world.path("viewer"), viewer).unwrap();
    let (exit, value) = json(&cluster.world, &["recovered", "--kubeconfig", "viewer"]);
    assert_eq!(exit, 77, "{value:#}");
    let pods = told(&value, "pods");
    assert!(pods[0].0.contains("403"), "{pods:?}");
}

#[test]
fn a_kubeconfig_for_another_cluster_is_replaced_by_the_one_from_talos() {
    let cluster = healthy();
    let stranger = KubeSim::start(&fixture("after"), &[]).unwrap();
    let other = stranger.kubeconfig(&[ADMIN_GROUP]).unwrap();
    plant(&other);
    std::fs::write(cluster.world.path("other"), other).unwrap();
    let (exit, value) = json(&cluster.world, &["recovered", "--kubeconfig", "other"]);
    assert_eq!(exit, 0, "{value:#}");
    let source = value["kubernetes"]["read"]["source"].as_str().unwrap();
    assert!(source.contains("from node"), "{source}");
    let absent = check(&cluster.world, &["recovered", "--kubeconfig", "absent"]);
    refused(&absent, 78, "absent");
    let context = ["recovered", "--kubeconfig", "other", "--kube-context", "no"];
    refused(&check(&cluster.world, &context), 78, "admin@sim");
}

#[test]
fn without_a_kubeconfig_there_is_no_verdict() {
    let cluster = healthy();
    let reader = cluster.world.talos.talosconfig(&["os:reader"]).unwrap();
    reader.write(&cluster.world.path("talosconfig")).unwrap();
    let (exit, value) = json(&cluster.world, &["recovered"]);
    assert_eq!(exit, 77, "{value:#}");
    let api = told(&value, "api");
    assert!(api[0].0.contains("Kubeconfig"), "{api:?}");
    assert_eq!(cluster.kubernetes.requests(), [""; 0]);
}

#[test]
fn a_hanging_request_times_out_and_the_rest_is_reported() {
    let cluster = healthy();
    cluster
        .kubernetes
        .inject(None, "/api/v1/pods", Fault::Hang, None);
    let (exit, value) = json(&cluster.world, &["recovered"]);
    assert_eq!((exit, odd(&value)), (69, vec!["pods unknown".to_owned()]));
    assert!(told(&value, "pods")[0].0.contains("timed out after 10 s"));
    cluster.kubernetes.inject(None, "/", Fault::Hang, None);
    assert_eq!(code(&check(&cluster.world, &["recovered"])), 69);
}

#[test]
fn invalid_responses_are_reported_without_their_content() {
    let cluster = healthy();
    cluster
        .kubernetes
        .inject(None, "/apis/apps/v1/deployments", Fault::Garbage, None);
    cluster.kubernetes.inject(
        None,
        "/api/v1/persistentvolumeclaims",
        Fault::Status(500),
        None,
    );
    let (exit, value) = json(&cluster.world, &["recovered"]);
    assert_eq!(exit, 69);
    let unknown = ["workloads unknown", "asleep unknown", "volumes unknown"];
    assert_eq!(odd(&value), unknown);
    assert!(told(&value, "workloads")[0].0.contains("unexpected JSON"));
}

#[test]
fn paged_lists_restart_after_a_compaction() {
    let cluster = healthy();
    for number in 0..600 {
        let name = format!("many-{number}");
        let pod = serde_json::json!({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "data"},
            "spec": {"nodeName": "worker-1"}, "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]},
        });
        cluster.kubernetes.put("pods", ("data", &name), pod);
    }
    cluster
        .kubernetes
        .inject(None, "/api/v1/pods", Fault::Expire, Some(1));
    let (exit, value) = json(&cluster.world, &["recovered"]);
    assert_eq!(exit, 0, "{value:#}");
    assert_eq!(value["kubernetes"]["pods"]["count"], 620);
    let pages = cluster.kubernetes.requests();
    let pages = pages.iter().filter(|line| *line == "GET /api/v1/pods");
    // Two pages of the expired list, then three for the complete list.
    assert_eq!(pages.count(), 5);
}

#[test]
fn outdated_objects_from_the_snapshot_are_found() {
    let cluster = healthy();
    let kubernetes = &cluster.kubernetes;
    kubernetes.silence("worker-2");
    kubernetes
        .edit("nodes", ("", "worker-1"), |node| {
            node["metadata"]["name"] = "old-1".into();
        })
        .unwrap();
    kubernetes
        .edit(
            "endpointslices.discovery.k8s.io",
            ("default", "kubernetes"),
            |slice| {
                let all = slice["endpoints"].as_array_mut().unwrap();
                all.push(
                    serde_json::json!({"addresses": ["10.0.0.99"], "conditions": {"ready": true}}),
                );
            },
        )
        .unwrap();
    let (exit, value) = json(&cluster.world, &["recovered"]);
    assert_eq!(exit, 1);
    let nodes = told(&value, "nodes");
    let said = |word: &str| nodes.iter().any(|(what, _)| what.contains(word));
    assert!(
        said("without a heartbeat for a minute: worker-2"),
        "{nodes:?}"
    );
    assert!(said("unknown to Talos: old-1"), "{nodes:?}");
    assert!(
        said("known to Talos, but not to Kubernetes: worker-1"),
        "{nodes:?}"
    );
    assert!(
        told(&value, "pods")[0]
            .0
            .contains("on nodes that do not exist")
    );
    let addresses = told(&value, "api-addresses");
    assert!(
        addresses[0].1.contains("/registry/masterleases/10.0.0.99"),
        "{addresses:?}"
    );
}

#[test]
fn after_a_restore_kubelet_restarts_are_recommended() {
    // Three real members restored from `after`. As after a real restore, their raft logs are short
    // but the revisions are those of the snapshot.
    let folder = tempfile::tempdir().unwrap();
    let snapshot = folder.path().join("after.snapshot");
    std::fs::write(&snapshot, fixture("after")).unwrap();
    let talos = Simulator::builder()
        .workers(2)
        .etcd(&e2e::tool("etcd-3.5/etcd"))
        .restored_from(&snapshot);
    let world = world_with(talos.start().unwrap(), &["os:admin"]);
    // Serve the objects that the restored etcd contains.
    let taken = world.ours("talosctl-snapshot-take", &["-o", "live.snapshot"]);
    ok(&taken);
    let live = std::fs::read(world.path("live.snapshot")).unwrap();
    let cluster = mended(serving(world, &live));
    let (exit, value) = json(&cluster.world, &["recovered", "live.snapshot"]);
    assert_eq!(exit, 0, "{value:#}");
    assert!(odd(&value).iter().all(|one| one == "kubelets warn"));
    let told = told(&value, "kubelets");
    let (what, hint) = &told[0];
    assert!(
        what.starts_with("etcd was restored at an earlier revision"),
        "{what}"
    );
    for node in cluster.world.talos.nodes() {
        assert!(hint.contains(&node.address.to_string()), "{hint}");
    }
    let next = value["next"]["text"].as_str().unwrap();
    assert!(next.contains("follow the hints"), "{next}");
}

/// The API server controls the names that it reports.
#[test]
fn pod_names_cannot_inject_commands_into_hints() {
    let cluster = healthy();
    let name = "x$(touch pwned);touch pwned";
    let known = cluster.kubernetes.names("pods", "kube-system").remove(0);
    let mut pod = cluster
        .kubernetes
        .get("pods", ("kube-system", &known))
        .unwrap();
    pod["metadata"]["name"] = name.into();
    pod["status"] = serde_json::json!({"phase": "Pending"});
    cluster.kubernetes.put("pods", ("kube-system", name), pod);
    let (_, value) = json(&cluster.world, &["recovered"]);
    let (_, hint) = told(&value, "pods").remove(0);
    let (_, command) = hint.split_once('\n').unwrap();
    assert!(command.starts_with("kubectl describe pod"), "{command}");
    let typed = format!("kubectl() {{ printf '%s\\n' \"$@\"; }}; {command}");
    let arguments = text(&cluster.world.shell(&typed).stdout);
    assert_eq!(arguments.lines().last(), Some(name));
    assert!(!cluster.world.path("pwned").exists());
}
