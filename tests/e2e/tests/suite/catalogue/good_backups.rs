//! Good backups that look odd. A false alarm would make a tired operator restore an older one, and lose
//! all changes since then.

use e2e::etcd::Etcd;
use e2e::{World, text, tool};
use serde_json::Value;
use talos_sim::Alarm;

use crate::support::{backed_up, code, ok, refused, serving};

const PLACE: &str = "s3://backups/prod";

fn inspect(world: &World, command: &str) -> std::process::Output {
    let etcd = tool("etcd-3.5/etcd").display().to_string();
    let drill = ["drill", "db.snapshot", "--etcd", &etcd];
    let arguments = match command {
        "drill" => &drill[..],
        command => &[command, "db.snapshot"],
    };
    world.ours("talosctl-snapshot-inspect", arguments)
}

fn verified(world: &World, identity: &str) -> (i32, Value) {
    let verify = ["verify", PLACE, "--deep", "-i", identity, "-o", "json"];
    let output = world.ours("kubectl-etcdbackup", &verify);
    let found: Value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{}", text(&output.stderr)));
    (code(&output), found[0].clone())
}

#[test]
fn a_full_etcd_has_good_backups() {
    let world = World::with_etcd();
    let take = || {
        let take = ["-o", "db.snapshot", "--force"];
        ok(&world.ours("talosctl-snapshot-take", &take));
    };
    world.talos.raise_alarm(0, Alarm::NoSpace).unwrap();
    take();
    ok(&inspect(&world, "check"));
    ok(&inspect(&world, "drill"));
    let check = ["snapshot", "db.snapshot"];
    let checked = world.ours("talosctl-recover-check", &check);
    let shown = text(&checked.stdout);
    assert!(shown.contains("NOSPACE"), "{shown}");
    assert!(!shown.contains("damaged"), "{shown}");
    // This alarm means that the members have different data.
    world.talos.raise_alarm(0, Alarm::Corrupt).unwrap();
    take();
    assert_eq!(code(&inspect(&world, "check")), 1);
    let drilled = text(&inspect(&world, "drill").stdout);
    assert!(drilled.contains("CORRUPT"), "{drilled}");
}

#[test]
fn an_etcd_with_passwords_has_good_backups() {
    // On a busy machine, a login with the default cost takes longer than etcdctl waits.
    let etcd = Etcd::start("3.5", &["--bcrypt-cost=4"]);
    etcd.ctl(&["put", "key", "value"]);
    etcd.ctl(&["user", "add", "root:secret"]);
    etcd.ctl(&["auth", "enable"]);
    let world = serving();
    let file = world.path("db.snapshot").display().to_string();
    etcd.ctl(&["--user", "root:secret", "snapshot", "save", &file]);
    let drilled = inspect(&world, "drill");
    ok(&drilled);
    assert!(
        text(&drilled.stdout).contains("authentication is enabled"),
        "{}",
        text(&drilled.stdout)
    );
}

#[test]
fn a_backup_for_other_keys_is_not_called_bad() {
    let world = serving();
    for _ in 0..2 {
        ok(&backed_up(&world, &[PLACE], &[]));
    }
    ok(&world.shell("age-keygen -o other.txt"));
    let pulled = world.ours("talosctl-snapshot-pull", &[PLACE, "-i", "other.txt"]);
    refused(&pulled, 65, "Specify the matching identity");
    let said = text(&pulled.stderr);
    assert!(!said.contains("older"), "{said}");
    let (exit, found) = verified(&world, "other.txt");
    assert_eq!(
        (exit, &found["verdict"]),
        (1, &"unproven".into()),
        "{found}"
    );
}

/// While the API server is down, no kubelet renews its lease, and etcd is still backed up.
#[test]
fn backups_from_an_outage_of_kubernetes_are_good() {
    let world = World::serving(e2e::kubernetes::fixture("after"));
    ok(&backed_up(&world, &[PLACE], &[]));
    let (exit, found) = verified(&world, "key.txt");
    assert_eq!((exit, &found["verdict"]), (0, &"good".into()), "{found}");
    let findings = found["findings"].to_string();
    assert!(
        findings.contains("no kubelet renewed its lease"),
        "{findings}"
    );
}
