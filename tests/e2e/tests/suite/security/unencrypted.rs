//! An attacker with write access to the store but without a key adds unencrypted files.

use e2e::{BUCKET, World, text};
use serde_json::Value;

use crate::security::signed::sign_as_pod;
use crate::support::{SIZE, backed_up, code, ok, refused, sample, serving};

const PLACE: &str = "s3://backups/prod";

/// Creates a store with a genuine backup and a newer, unencrypted forgery.
fn with_forgery(ending: &str) -> World {
    let world = serving();
    // Programs that change a cluster check the role before they read the backup.
    let admin = world.talos.talosconfig(&["os:admin"]).unwrap();
    admin.write(&world.path("talosconfig")).unwrap();
    ok(&backed_up(&world, &[PLACE], &[]));
    let key = format!("prod/prod-{}{ending}", in_minutes(4));
    world.s3.put(BUCKET, &key, sample(SIZE));
    sign_as_pod(&world, &key);
    world
}

/// Formats a time as in the names of backups.
fn in_minutes(minutes: i64) -> String {
    let time = jiff::Timestamp::now() + jiff::SignedDuration::from_mins(minutes);
    time.strftime("%Y-%m-%dT%H:%M:%S.000Z").to_string()
}

#[test]
fn every_program_that_reads_backups_refuses_unencrypted_data_when_given_an_identity() {
    let world = with_forgery(".snap");
    std::fs::create_dir(world.path("copies")).unwrap();
    let copies = format!("file://{}", world.path("copies").display());
    for (program, arguments) in [
        ("talosctl-snapshot-pull", &[PLACE, "-o", "got"][..]),
        ("talosctl-recover-check", &["snapshot", PLACE]),
        (
            "talosctl-recover-wipe",
            &["-n", "127.0.0.1", "--restore-from", PLACE],
        ),
        ("kubectl-etcdbackup", &["copy", PLACE, &copies]),
    ] {
        let read = world.ours(program, &[arguments, &["-i", "key.txt"]].concat());
        refused(&read, 65, "not encrypted");
        let stderr = text(&read.stderr);
        assert!(stderr.contains("--allow-unencrypted"), "{stderr}");
    }
    assert!(!world.path("got").exists());
    let allowed = ["-i", "key.txt", "--allow-unencrypted", "-o", "got"];
    let allowed = [&[PLACE][..], &allowed].concat();
    ok(&world.ours("talosctl-snapshot-pull", &allowed));
}

#[test]
fn unencrypted_data_under_an_encrypted_name_is_refused() {
    let world = with_forgery(".snap.zst.age");
    let pulled = world.ours("talosctl-snapshot-pull", &[PLACE, "-o", "got"]);
    refused(&pulled, 65, "not encrypted");
    assert!(!world.path("got").exists());
}

#[test]
fn a_deep_verification_reports_an_unencrypted_backup_as_suspicious() {
    let world = serving();
    // The time at which this snapshot was taken. Any other time would be suspicious as well.
    let name = "prod-2026-11-23T06:47:00.000Z.snap";
    let snapshot = e2e::kubernetes::fixture("after");
    world.s3.put(BUCKET, &format!("prod/{name}"), &snapshot);
    let url = format!("{PLACE}/{name}");
    let verify = |more: &[&str]| {
        let deep = ["verify", &url, "--deep", "-i", "key.txt", "-o", "json"];
        let output = world.ours("kubectl-etcdbackup", &[&deep, more].concat());
        let found: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
        (code(&output), found[0]["verdict"].clone())
    };
    assert_eq!(verify(&[]), (1, "suspicious".into()));
    assert_eq!(verify(&["--allow-unencrypted"]), (0, "good".into()));
}

#[test]
fn unencrypted_data_is_allowed_on_the_command_line_only() {
    let world = with_forgery(".snap");
    let pull = "talosctl-snapshot-pull s3://backups/prod -i key.txt -o got";
    let by_variable = world.shell(&format!("ETCDBACKUP_ALLOW_UNENCRYPTED=true {pull}"));
    refused(&by_variable, 65, "not encrypted");
}
