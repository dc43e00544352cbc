//! A wipe of EPHEMERAL stops for local volumes, names them, and prints how to copy them.

use e2e::terminal::Terminal;
use serde_json::json;
use talos_sim::{Fault, UserVolume};

use super::*;
use crate::support::refused;

/// Plans the wipe of these nodes.
fn plan(world: &World, which: &[usize], more: &[&str]) -> Output {
    let names = nodes(world, which);
    let arguments = ["-n", &names, "--restore-from", "db.snapshot", "--dry-run"];
    run(world, "talosctl-recover-wipe", &[&arguments, more].concat())
}

fn put_volume(world: &World, name: &str, value: &str) {
    std::fs::write(world.path("value"), value).unwrap();
    let put = format!("put /registry/persistentvolumes/{name} <value");
    retry_etcdctl(world, &put);
}

/// Stores a PersistentVolume with the claim `db/NAME`. `source` is `hostPath` or `local`.
fn add_volume(world: &World, name: &str, source: &str, path: &str, hosts: &[&str]) {
    let mut volume = json!({
        "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name},
        "spec": {source: {"path": path}, "claimRef": {"namespace": "db", "name": name}},
    });
    if !hosts.is_empty() {
        let host = json!({"key": "kubernetes.io/hostname", "operator": "In", "values": hosts});
        let terms = json!([{"matchExpressions": [host]}]);
        volume["spec"]["nodeAffinity"] = json!({"required": {"nodeSelectorTerms": terms}});
    }
    put_volume(world, name, &volume.to_string());
}

fn take_snapshot(world: &World) {
    ok(&world.ours("talosctl-snapshot-take", &["-o", "db.snapshot", "--force"]));
}

/// The arguments of each printed command, as a shell passes them to talosctl.
fn printed_commands(world: &World, output: &Output) -> Vec<Vec<String>> {
    let run_in_shell = |command: &str| {
        let script = format!("talosctl() {{ printf '%s\\n' \"$@\"; }}; {command}");
        let words = text(&world.shell(&script).stdout);
        words.lines().map(str::to_owned).collect()
    };

    text(&output.stderr)
        .split('`')
        .filter(|part| part.starts_with("talosctl "))
        .map(run_in_shell)
        .collect()
}

#[test]
fn data_anywhere_on_ephemeral_stops_the_wipe() {
    let world = backed_up();
    let talos = &world.talos;
    talos.mount(2, "disk", UserVolume::Partition).unwrap();
    talos.mount(2, "folder", UserVolume::Directory).unwrap();
    talos.mount(2, "empty", UserVolume::Directory).unwrap();
    talos.add_file(2, "/var/mnt/disk/data", 100).unwrap();
    ok(&plan(&world, &[2], &[]));

    let places = [
        "/opt/local-path-provisioner",
        "/etc/kubernetes/data",
        "/var/cache",
        "/var/db",
        "/var/etc/app",
        "/var/lib/nfs/export",
        "/var/mnt/folder",
        "/var/opt",
        "/var/system/data",
        "/var/tmp",
    ];
    for place in places {
        talos.add_file(2, &format!("{place}/data"), 1).unwrap();
    }
    talos.add_file(2, "/var/lib/disk.img", 100).unwrap();

    let refusal = plan(&world, &[2], &[]);
    for place in places.iter().chain(&["/var/lib/disk.img"]) {
        refused(&refusal, 1, &format!(" {place} ("));
    }
    assert_eq!(printed_commands(&world, &refusal).len(), places.len() + 1);
}

#[test]
fn volumes_of_the_backup_are_named_on_their_nodes() {
    let world = backed_up();
    let talos = &world.talos;
    talos.mount(2, "disk", UserVolume::Partition).unwrap();
    for (name, source, path, hosts) in [
        ("postgres", "hostPath", "/opt/pv/a", &["cp-3"][..]),
        ("foreign", "hostPath", "/opt/pv/b", &["cp-1"]),
        ("shared", "local", "/var//data/", &["cp-1", "cp-3"]),
        ("anywhere", "hostPath", "/var/mnt/any", &[]),
        ("hidden", "local", "/var/lib/kubelet/pv/a", &["cp-3"]),
        ("kept", "local", "/var/mnt/disk/a", &["cp-3"]),
        ("logs", "hostPath", "/var/log", &[]),
    ] {
        add_volume(&world, name, source, path, hosts);
        talos.add_file(2, &format!("{path}/data"), 5 << 20).unwrap();
    }
    add_volume(&world, "unused", "local", "/var/unused", &["cp-2", "cp-3"]);
    put_volume(&world, "damaged", "not an object");
    take_snapshot(&world);

    let refusal = plan(&world, &[2], &[]);
    refused(&refusal, 1, "volume postgres of db/postgres");
    reviewed(&world, "recover/wipe-backup-volumes", &refusal);

    let allowed = plan(&world, &[2], &["--lose-local-data"]);
    reviewed(&world, "recover/wipe-backup-volumes-allowed", &allowed);
    // Neither a volume without data nor a damaged object stops a wipe.
    ok(&plan(&world, &[1], &[]));
}

#[test]
fn the_data_of_all_nodes_can_be_copied_as_printed() {
    let world = backed_up();
    let hostile = "it's $(touch x); a";
    let file = format!("/opt/{hostile}/data");
    world.talos.add_file(0, &file, 7).unwrap();
    world.talos.add_file(2, "/var/a/data", 7).unwrap();
    world.talos.add_file(2, "/opt/a\nb/data", 7).unwrap();

    let flags = ["--discard-cluster", "prod", "--talosconfig", "talosconfig"];
    let refusal = plan(&world, &[0, 1, 2], &flags);

    let copy = |node: usize, source: &str, path: &str| {
        let address = world.talos.address(node);
        let target = format!("local-data/{address}{path}");
        ["-n", &address, "copy", source, &target, flags[2], flags[3]].map(str::to_owned)
    };
    let opt = "/var/system/overlays/opt-diff";
    assert_eq!(
        printed_commands(&world, &refusal),
        [
            copy(0, &format!("{opt}/{hostile}"), &format!("/opt/{hostile}")),
            copy(2, "/var/a", "/var/a"),
            copy(2, opt, "/opt/"),
        ]
    );
}

#[test]
fn data_that_cannot_be_measured_is_still_named() {
    let world = backed_up();
    world.talos.add_file(2, "/var/openebs/data", 7).unwrap();
    world
        .talos
        .inject_on(2, "DiskUsage", Fault::Denied, None)
        .unwrap();

    refused(&plan(&world, &[2], &[]), 1, "/var/openebs (size unknown)");
}

#[test]
fn the_guide_stops_for_a_volume_in_opt() {
    let world = backed_up();
    add_volume(&world, "postgres", "hostPath", "/opt/pv/a", &["cp-1"]);
    take_snapshot(&world);
    world.talos.add_file(0, "/opt/pv/a/data", 7).unwrap();
    world.talos.wipe_nodes(1..3).unwrap();
    await_preparing(&world, 1..3);
    forget(&world);

    let mut guide = Terminal::start(&world, "talosctl-recover-guide", &["db.snapshot"]);
    while let Some(question) = guide.question() {
        assert!(!question.contains("name of the cluster"), "{question}");
        guide.answer("");
    }

    let (status, transcript) = guide.end();
    let (_, refusal) = transcript.split_once("error:").unwrap();
    assert_eq!(status.code(), Some(1), "{transcript}");
    assert!(refusal.contains("db/postgres"), "{transcript}");
    assert!(refusal.contains(" copy "), "{transcript}");
    assert_eq!(changes(&world), []);
}
