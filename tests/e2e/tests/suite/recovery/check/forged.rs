//! Snapshots forged by an attacker without the cluster's keys. Their digest is correct.

use e2e::terminal::Terminal;
use e2e::{World, text, tool};
use serde_json::{Value, json};
use talos_sim::Simulator;

use super::strangers::{USUAL, lost, own_authority, stops, unpacked, waiting, with_authority};
use super::{code, json, of, refused};
use crate::support::ok;

/// A ClusterRoleBinding that makes anonymous users cluster-admin.
fn binding() -> (String, Value) {
    let object = json!({
        "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding",
        "metadata": {"name": "system:evil"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "cluster-admin"},
        "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": "system:anonymous"}],
    });
    (
        "/registry/clusterrolebindings/system:evil".to_owned(),
        object,
    )
}

fn plain_secret() -> (String, Value) {
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret", "data": {},
        "metadata": {"name": "token", "namespace": "kube-system"},
    });
    ("/registry/secrets/kube-system/token".to_owned(), secret)
}

/// Creates a snapshot with additional objects, based on an empty etcd or on an existing snapshot.
fn forged(restored: Option<&[u8]>, objects: &[(String, Value)]) -> Vec<u8> {
    let folder = tempfile::tempdir().unwrap();
    let mut talos = Simulator::builder().etcd(&tool("etcd-3.5/etcd"));
    if let Some(snapshot) = restored {
        let file = folder.path().join("real.snapshot");
        std::fs::write(&file, snapshot).unwrap();
        talos = talos.restored_from(&file);
    }
    let world = World::around(talos.start().unwrap());
    let endpoint = world.talos.etcd_endpoints().remove(0);
    for (key, object) in objects {
        let mut put = world.command(tool("etcd-3.5/etcdctl"));
        put.args(["--endpoints", &endpoint, "put", key, &object.to_string()]);
        ok(&put.output().unwrap());
    }
    ok(&world.ours("talosctl-snapshot-take", &["-o", "forged.snapshot"]));
    std::fs::read(world.path("forged.snapshot")).unwrap()
}

/// Creates a control plane that waits for a restore, with the machine config of the fixtures.
fn waiting_cluster() -> World {
    let world = waiting(USUAL, "");
    let config = with_authority(&own_authority(&world));
    (0..3).for_each(|node| world.talos.set_machine_config(node, &config));
    world
}

#[test]
fn a_snapshot_with_unencrypted_secrets_is_refused_where_the_cluster_encrypts_them() {
    let world = waiting_cluster();
    let config_map = json!({
        "apiVersion": "v1", "kind": "ConfigMap", "data": {"ca.crt": own_authority(&world)},
        "metadata": {"name": "kube-root-ca.crt", "namespace": "kube-system"},
    });
    let objects = [
        (
            "/registry/configmaps/kube-system/kube-root-ca.crt".to_owned(),
            config_map,
        ),
        plain_secret(),
        binding(),
    ];
    std::fs::write(world.path("db.snapshot"), forged(None, &objects)).unwrap();
    let words = "in the snapshot is not encrypted, but node";
    stops(&world, "keys", words, "snapshot-with-plain-secrets");
}

/// Secrets from before encryption was switched on stay like this until somebody writes them again.
#[test]
fn unencrypted_secrets_are_a_warning_if_the_author_is_known() {
    let world = waiting_cluster();
    let real = unpacked("after.snap.zst");
    std::fs::write(
        world.path("real.snapshot"),
        forged(Some(&real), &[plain_secret()]),
    )
    .unwrap();
    let push = "talosctl-snapshot-push -f real.snapshot s3://backups/prod -R recipients.txt --cluster-name prod";
    ok(&world.shell(push));
    ok(&world.shell("talosctl-snapshot-pull s3://backups/prod -i key.txt -o db.snapshot --force"));
    let keys = |arguments: &[&str]| {
        let (_, value) = json(&world, &[&["snapshot"], arguments].concat());
        let (severity, what) = of(&value, "keys")[0];
        (severity.to_owned(), what.to_owned(), lost(&value))
    };
    let (severity, what, gone) = keys(&["db.snapshot"]);
    assert_eq!(severity, "warn", "{what}");
    assert!(what.contains("the backup is signed by os:admin"), "{what}");
    assert_eq!(keys(&["s3://backups/prod", "-i", "key.txt"]).0, "warn");
    let node = world.talos.address(0);
    let restore = |gone: &str, more: &[&str]| {
        let restore = ["-n", &node, "--lost", gone, "db.snapshot", "--dry-run"];
        world.ours("talosctl-recover-bootstrap", &[&restore[..], more].concat())
    };
    let restored = restore(&gone, &[]);
    ok(&restored);
    let said = text(&restored.stderr);
    assert!(
        said.contains("1 Secret in the snapshot is not encrypted"),
        "{said}"
    );
    // The signature counts only for the snapshot that was signed.
    let other = forged(Some(&real), &[plain_secret(), binding()]);
    std::fs::write(world.path("db.snapshot"), other).unwrap();
    refused(&restore(&gone, &[]), 65, "`--allow-unsigned`");
    ok(&restore(&keys(&["db.snapshot"]).2, &["--allow-unsigned"]));
}

#[test]
fn new_administrators_are_shown_before_a_restore() {
    let world = waiting_cluster();
    let real = unpacked("after.snap.zst");
    std::fs::write(world.path("real.snapshot"), &real).unwrap();
    let (_, value) = json(&world, &["snapshot", "real.snapshot"]);
    assert_eq!(of(&value, "admins")[0].0, "ok", "{value:#}");

    std::fs::write(world.path("db.snapshot"), forged(Some(&real), &[binding()])).unwrap();
    let (_, value) = json(&world, &["snapshot", "db.snapshot"]);
    let (severity, what) = of(&value, "admins")[0];
    assert_eq!(severity, "warn", "{what}");
    assert!(what.contains("User system:anonymous"), "{what}");

    let (node, gone) = (world.talos.address(0), lost(&value));
    let restore = ["-n", &node, "--lost", &gone, "db.snapshot", "--dry-run"];
    let output = world.ours("talosctl-recover-bootstrap", &restore);
    let stderr = text(&output.stderr);
    assert_eq!(code(&output), 0, "{stderr}");
    assert!(stderr.contains("User system:anonymous"), "{stderr}");
    assert!(stderr.contains("admission webhooks: "), "{stderr}");
}

/// A ClusterRoleBinding that looks harmless.
fn quiet_binding() -> (String, Value) {
    let (_, mut object) = binding();
    object["subjects"][0]["name"] = "jane".into();
    ("/registry/clusterrolebindings/team".to_owned(), object)
}

#[test]
fn administrators_that_the_previous_backup_does_not_have_are_named() {
    let world = waiting_cluster();
    let real = unpacked("after.snap.zst");
    let changed = forged(Some(&real), &[quiet_binding()]);
    let push = |file: &str, snapshot: &[u8]| {
        std::fs::write(world.path(file), snapshot).unwrap();
        let to = ["s3://backups/prod", "-R", "recipients.txt"];
        let arguments = [&["-f", file, "--cluster-name", "prod"], &to[..]].concat();
        ok(&world.ours("talosctl-snapshot-push", &arguments));
    };
    push("older.snapshot", &real);
    push("db.snapshot", &changed);
    for compared in [
        &["snapshot", "db.snapshot", "--against", "older.snapshot"][..],
        &["snapshot", "s3://backups/prod", "-i", "key.txt"],
    ] {
        let (_, value) = json(&world, compared);
        let (severity, what) = of(&value, "admins")[0];
        assert_eq!(severity, "warn", "{what}");
        assert!(what.contains(": User jane; cluster-admins: "), "{what}");
    }
    let (_, value) = json(&world, &["snapshot", "db.snapshot"]);
    let gone = lost(&value);
    let guide = [
        "s3://backups/prod",
        "-i",
        "key.txt",
        "--lost",
        &gone,
        "--dry-run",
    ];
    let mut guide = Terminal::start(&world, "talosctl-recover-guide", &guide);
    guide.expect("Number of the backup").answer("1");
    guide
        .expect("Save the backup as")
        .answer("fetched.snapshot");
    guide.expect("from before the problem").answer("yes");
    guide.expect("new cluster-admins, not in");
    guide.expect("User jane");
    guide.interrupt();
    guide.end();
}
