//! `kubectl etcdbackup restore` recreates deleted objects.

mod accident;

use e2e::documents::fenced;
use e2e::{golden, text};
use kube_sim::Fault;
use serde_json::Value as Json;

use crate::support::{code, ok, refused};
use accident::Accident;

const WEB: &[&str] = &["/web/"];
const KEYS: &str = "--machine-config controlplane.yaml";

/// Compares the output of a command with a golden.
fn shown(accident: &Accident, name: &str, arguments: &str, exit: i32) {
    let output = accident.restore(arguments);
    assert_eq!(code(&output), exit, "{}", text(&output.stderr));
    let screen = format!(
        "$ kubectl etcdbackup restore {arguments}\n{}{}",
        text(&output.stdout),
        text(&output.stderr)
    );
    let screen = golden::filtered(&accident.world, &screen);
    golden::compare(&format!("undelete/{name}.txt"), &screen);
}

#[test]
fn a_deleted_namespace_comes_back_from_the_last_minutes() {
    let accident = Accident::deleting(WEB);
    shown(&accident, "plan", &format!("-n web {KEYS}"), 0);
    assert_eq!(accident.writes(), [""; 0], "the plan changes nothing");
    let applied = accident.restore(&format!("-n web --apply {KEYS}"));
    ok(&applied);
    let lines = text(&applied.stdout);
    assert!(lines.starts_with("namespaces/web created\n"), "{lines}");
    let read = r#"kubectl get "$(kubectl api-resources --namespaced --verbs=list -o name | paste -sd ,)" -n web -o json"#;
    let backup = accident.world.shell(&format!(
        "kubectl-etcdbackup open before.snapshot {KEYS} -- bash -c '{read}'"
    ));
    ok(&backup);
    let backup: Json = serde_json::from_slice(&backup.stdout).unwrap();
    let items = backup["items"].as_array().unwrap().iter();
    // Controllers make some objects again themselves, such as `kube-root-ca.crt`.
    let restored =
        items.filter(|item| lines.contains(&format!("{} in web created\n", title(item))));
    let restored: Vec<&Json> = restored.collect();
    assert!(restored.len() > 40, "{}: {lines}", restored.len());
    for item in restored {
        check_restored(&accident, item);
    }
    // A second run has nothing to restore.
    let writes = accident.writes().len();
    let again = accident.restore(&format!("-n web --apply {KEYS}"));
    ok(&again);
    assert!(text(&again.stderr).contains("nothing to restore\n"));
    assert_eq!(
        (text(&again.stdout).as_str(), accident.writes().len()),
        ("", writes)
    );
}

/// For example `deployments.apps/api`.
fn title(item: &Json) -> String {
    format!(
        "{}/{}",
        resource(item),
        item["metadata"]["name"].as_str().unwrap()
    )
}

fn resource(item: &Json) -> String {
    let kind = item["kind"].as_str().unwrap().to_lowercase();
    let group = item["apiVersion"].as_str().unwrap().split_once('/');
    let plural = match kind.as_str() {
        "ingress" => "ingresses".to_owned(),
        "networkpolicy" => "networkpolicies".to_owned(),
        kind => format!("{kind}s"),
    };
    group.map_or(plural.clone(), |(group, _)| format!("{plural}.{group}"))
}

/// Checks that the restored object has all fields of the original.
fn check_restored(accident: &Accident, item: &Json) {
    let resource = resource(item);
    let metadata = &item["metadata"];
    let namespace = metadata["namespace"].as_str().unwrap_or_default();
    let name = metadata["name"].as_str().unwrap();
    let live = accident.kubernetes.get(&resource, (namespace, name));
    let live = live.unwrap_or_else(|| panic!("{resource}/{name} is missing"));
    for field in item
        .as_object()
        .unwrap()
        .keys()
        .filter(|field| !["metadata", "status"].contains(&field.as_str()))
    {
        assert_eq!(live[field], item[field], "{resource}/{name}: {field}");
    }
    // kubectl and controllers make these again.
    let mut metadata = metadata.clone();
    if let Some(annotations) = metadata["annotations"].as_object_mut() {
        annotations.remove("kubectl.kubernetes.io/last-applied-configuration");
        annotations.remove("deployment.kubernetes.io/revision");
        if annotations.is_empty() {
            metadata["annotations"] = Json::Null;
        }
    }
    for field in ["labels", "annotations", "finalizers"] {
        assert_eq!(
            live["metadata"][field], metadata[field],
            "{resource}/{name}: {field}"
        );
    }
}

#[test]
fn the_readme_shows_deleted_objects() {
    let command = "kubectl etcdbackup restore ";
    let blocks = fenced("README.md", "");
    let mut arguments = blocks
        .iter()
        .filter_map(|block| block.strip_prefix(command));
    let accident = Accident::deleting(&["/deployments/web/"]);
    let output = accident.restore(arguments.next().unwrap());
    ok(&output);
    let rows = text(&output.stdout).matches("deployments.apps/").count();
    assert_eq!(rows, 8, "{}", text(&output.stdout));
}

#[test]
fn custom_resources_come_back_with_their_definition() {
    let accident = Accident::deleting(&["/widgets.example.org/", "/example.org/widgets/"]);
    let applied = accident.restore("widgets --apply");
    ok(&applied);
    let lines = text(&applied.stdout);
    let definition = "customresourcedefinitions.apiextensions.k8s.io/widgets.example.org created\n";
    assert!(lines.starts_with(definition), "{lines}");
    assert_eq!(
        accident.kubernetes.names("widgets.example.org", "").len(),
        12
    );
}

#[test]
fn a_backup_restores_what_the_cluster_lacks() {
    let accident = Accident::deleting(&["/deployments/web/alpha/", "/configmaps/web/"]);
    let one = "--from before.snapshot -n web";
    shown(&accident, "from-backup", &format!("deploy/alpha {one}"), 0);
    ok(&accident.restore(&format!("deploy/alpha --apply {one}")));
    let writes = accident.writes();
    let path = "PATCH /apis/apps/v1/namespaces/web/deployments/alpha";
    assert_eq!(writes, [path], "only this object is created");
    refused(
        &accident.restore(&format!("deploy/nope {one}")),
        1,
        "no such objects",
    );
}

#[test]
fn secrets_need_a_key_and_are_shown_only_on_request() {
    let accident = Accident::deleting(&["/secrets/web/"]);
    let plain = accident.restore("secrets -n web");
    refused(&plain, 65, "encrypted");
    let hidden = accident.restore(&format!("secrets -n web -o yaml {KEYS}"));
    ok(&hidden);
    assert!(text(&hidden.stdout).contains("bytes, hidden)"));
    let shown = accident.restore(&format!("secrets -n web -o yaml --show-secrets {KEYS}"));
    ok(&shown);
    assert!(!text(&shown.stdout).contains("bytes, hidden)"));
    assert_eq!(accident.writes(), [""; 0]);
}

#[test]
fn each_failure_is_shown_and_the_rest_comes_back() {
    let accident = Accident::deleting(&["/deployments/web/", "/services/specs/web/"]);
    let denied = "/apis/apps/v1/namespaces/web/deployments/alpha";
    accident
        .kubernetes
        .inject(None, denied, Fault::Status(403), None);
    let applied = accident.restore("-n web --apply");
    refused(&applied, 77, "deployments.apps/alpha in web: PATCH");
    let (lines, errors) = (text(&applied.stdout), text(&applied.stderr));
    assert_eq!(errors.matches("error: ").count(), 1, "{errors}");
    assert_eq!(lines.matches(" created\n").count(), 15, "{lines}");
    let everything = accident.restore("--apply");
    refused(&everything, 2, "-A");
    // The API server would refuse the same object again.
    accident.kubernetes.clear_faults();
    accident
        .kubernetes
        .inject(None, denied, Fault::Status(422), None);
    let invalid = accident.restore("deploy/alpha -n web --apply");
    refused(&invalid, 78, "422");
    assert!(!text(&invalid.stderr).contains("run it again"));
}

#[test]
fn nothing_comes_back_into_a_namespace_that_is_deleted_or_missing() {
    let accident = Accident::deleting(&["/deployments/web/"]);
    let (kubernetes, web) = (&accident.kubernetes, ("", "web"));
    let end = |one: &mut Json| {
        one["metadata"]["deletionTimestamp"] = "2027-01-01T12:02:00Z".into();
    };
    kubernetes.edit("namespaces", web, end).unwrap();
    // These objects still exist, but not for long.
    let from_backup = accident.restore("svc -n web --from before.snapshot");
    refused(&from_backup, 75, "namespace `web` is still being deleted");
    kubernetes.remove("namespaces", web);
    for arguments in ["-n web", "-n web --apply"] {
        let missing = accident.restore(arguments);
        refused(&missing, 78, "`kubectl create namespace web`");
    }
    assert_eq!(accident.writes(), [""; 0]);
}

#[test]
fn manifests_of_a_backup_need_no_cluster() {
    let accident = Accident::deleting(&["/configmaps/web/"]);
    std::fs::remove_file(accident.world.path(".kube/config")).unwrap();
    let one = "deploy/alpha -n web --from before.snapshot";
    refused(&accident.restore(one), 78, "no kubeconfig");
    let printed = accident.restore(&format!("{one} -o yaml"));
    ok(&printed);
    let manifest = text(&printed.stdout);
    assert!(manifest.contains("kind: Deployment\n"), "{manifest}");
}

#[test]
fn a_changed_object_is_reverted_only_on_request() {
    let accident = Accident::deleting(&["/configmaps/web/"]);
    let alpha = ("web", "alpha");
    let replicas =
        || accident.kubernetes.get("deployments.apps", alpha).unwrap()["spec"]["replicas"].clone();
    let before = replicas();
    let scale = |object: &mut Json| object["spec"]["replicas"] = 99.into();
    accident
        .kubernetes
        .edit("deployments.apps", alpha, scale)
        .unwrap();
    let one = "deploy/alpha -n web --from before.snapshot";
    ok(&accident.restore(&format!("{one} --apply")));
    assert_eq!(replicas(), 99);
    let plan = accident.restore(&format!("{one} --revert-changed"));
    ok(&plan);
    assert!(
        text(&plan.stdout).contains("revert"),
        "{}",
        text(&plan.stdout)
    );
    assert_eq!(accident.writes(), [""; 0]);
    let reverted = accident.restore(&format!("{one} --revert-changed --apply"));
    ok(&reverted);
    assert_eq!(
        text(&reverted.stdout),
        "deployments.apps/alpha in web reverted\n"
    );
    assert_eq!(replicas(), before);
}
