//! `now` shows why a pod does not start, and deletes a Job that cannot run.

use serde_json::json;

use super::*;

/// Checks that `now` fails with this exit code and these words and leaves no Job behind.
fn stuck(cluster: &Cluster, exit: i32, words: &[&str]) {
    let run = cluster.run(&["now"]);
    for word in words {
        refused(&run, exit, word);
    }
    assert!(cluster.jobs().is_empty(), "{:?}", cluster.jobs());
}

#[test]
fn a_missing_image_is_reported() {
    let cluster = installed();
    cluster.edit_container(|container| container["image"] = "registry.example/absent:1".into());
    stuck(
        &cluster,
        69,
        &["cannot pull image `registry.example/absent:1`", "registry"],
    );
}

#[test]
fn a_pod_security_violation_is_reported() {
    let cluster = installed();
    let labels = json!({"pod-security.kubernetes.io/enforce": "restricted"});
    let namespace = json!({"metadata": {"labels": labels}});
    cluster
        .kubernetes
        .put("namespaces", ("", NAMESPACE), namespace);
    stuck(
        &cluster,
        78,
        &["violates PodSecurity", "the published CronJob"],
    );
}

#[test]
fn an_exhausted_quota_is_reported() {
    let cluster = installed();
    let quota = json!({"spec": {"hard": {"pods": "0"}}});
    cluster
        .kubernetes
        .put("resourcequotas", (NAMESPACE, "small"), quota);
    stuck(&cluster, 78, &["exceeded quota: small", "ResourceQuota"]);
}

#[test]
fn a_missing_secret_is_reported() {
    let cluster = installed();
    cluster
        .kubernetes
        .remove("secrets", (NAMESPACE, "etcdbackup-s3"));
    stuck(&cluster, 78, &["secret \"etcdbackup-s3\" not found"]);
}

/// Makes the CronJob mount a talosconfig that Talos has not created, for this reason.
fn with_talos_account(cluster: &Cluster, reason: &str) {
    let kubernetes = &cluster.kubernetes;
    let volume = json!([{"name": "talos", "secret": {"secretName": "etcdbackup-talos"}}]);
    let edited = kubernetes.edit(CRON_JOBS, CRON_JOB, |one| {
        one["spec"]["jobTemplate"]["spec"]["template"]["spec"]["volumes"] = volume;
    });
    edited.unwrap();
    kubernetes.serve("serviceaccounts.talos.dev", "v1alpha1", "ServiceAccount");
    let account =
        json!({"spec": {"roles": ["os:etcd:backup"]}, "status": {"failureReason": reason}});
    kubernetes.put(
        "serviceaccounts.talos.dev",
        (NAMESPACE, "etcdbackup-talos"),
        account,
    );
}

#[test]
fn the_reason_why_talos_creates_no_talosconfig_is_shown() {
    for (reason, hint) in [
        (
            "Namespace is not allowed: etcdbackup",
            "allowedKubernetesNamespaces",
        ),
        ("Roles not allowed: [os:etcd:backup]", "allowedRoles"),
    ] {
        let cluster = installed();
        with_talos_account(&cluster, reason);
        stuck(&cluster, 77, &[reason, hint]);
    }
}

#[test]
fn now_waits_for_a_late_talosconfig() {
    let cluster = installed();
    with_talos_account(&cluster, "");
    let mut child = cluster
        .command(&["now"])
        .stderr(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    let mut said = String::new();
    let mut lines = std::io::BufReader::new(child.stderr.take().unwrap());
    while !said.contains("Talos has not created the Secret `etcdbackup-talos`") {
        let read = std::io::BufRead::read_line(&mut lines, &mut said).unwrap();
        assert!(read > 0, "{said}");
    }
    let secret = json!({"kind": "Secret", "metadata": {}, "data": {}});
    cluster
        .kubernetes
        .put("secrets", (NAMESPACE, "etcdbackup-talos"), secret);
    std::io::Read::read_to_string(&mut lines, &mut said).unwrap();
    assert!(child.wait().unwrap().success(), "{said}");
    assert!(said.contains("backup stored: "), "{said}");
    let waiting: Vec<&str> = said
        .lines()
        .filter(|line| line.contains("waiting "))
        .collect();
    assert!(
        waiting[0].contains(", waiting up to 35m for it"),
        "{waiting:#?}"
    );
    assert!(
        waiting.iter().any(
            |line| line.starts_with("warning: waiting for pod etcdbackup-manual-")
                && line.ends_with(" yet (giving up after 20s)")
        ),
        "{waiting:#?}"
    );
    let distinct: std::collections::BTreeSet<&&str> = waiting.iter().collect();
    assert_eq!(distinct.len(), waiting.len(), "{waiting:#?}");
}
