//! An attacker stores junk that counts as signed, so that `prune` deletes real backups in its favor.

use std::collections::BTreeSet;

use e2e::{BUCKET, World, text};
use jiff::{SignedDuration, Timestamp};

use crate::security::signed::{manifest_of, sign_as, sign_as_pod};
use crate::support::{backed_up, code, ok, refused, serving};

const PLACE: &str = "s3://backups/prod";

/// Junk objects in each attack.
const JUNK: i64 = 30;

/// Stores a signed backup from now, and one for each of the last 40 hours. Returns their keys.
fn signed_history() -> (World, BTreeSet<String>) {
    let world = serving();
    ok(&backed_up(&world, &[PLACE], &[]));
    let now = Timestamp::now();
    for hours in 1..=40 {
        let taken_at = now - SignedDuration::from_hours(hours);
        let key = format!("prod/prod-{taken_at:.3}.snap");
        world
            .s3
            .put_dated(BUCKET, &key, &[7; 1000], taken_at.into());
        // Only administrators can sign backups that are older than their certificate.
        sign_as(&world, "os:admin", &key);
    }
    let keys = world.s3.keys(BUCKET, "prod").into_iter().collect();
    (world, keys)
}

fn prune(world: &World, policy: &[&str]) -> std::process::Output {
    world.ours(
        "kubectl-etcdbackup",
        &[&["prune", PLACE, "--delete"], policy].concat(),
    )
}

fn left(world: &World, real: &BTreeSet<String>) -> BTreeSet<String> {
    let keys = world.s3.keys(BUCKET, "prod").into_iter();
    keys.filter(|key| real.contains(key)).collect()
}

/// Stores junk under other spellings of the newest backup's time, each with a copy of its manifest and
/// signature.
fn respell_the_newest(world: &World, real: &BTreeSet<String>) {
    let newest = real.last().unwrap();
    let copied = [manifest_of(newest), manifest_of(newest) + ".sig"];
    let (_, time) = newest.split_once("prod/prod-").unwrap();
    let (time, end) = time.split_once(".snap").unwrap();
    let time: Timestamp = time.parse().unwrap();
    for minutes in 1..=JUNK {
        let local = format!("{:.3}", time + SignedDuration::from_mins(minutes));
        let local = local.trim_end_matches('Z');
        let key = format!("prod/prod-{local}+00:{minutes:02}.snap{end}");
        world.s3.put(BUCKET, &key, &[7; 1000]);
        for (from, suffix) in copied.iter().zip(["", ".sig"]) {
            let bytes = world.s3.object(BUCKET, from).unwrap();
            world.s3.put(BUCKET, &(manifest_of(&key) + suffix), &bytes);
        }
    }
}

#[test]
fn other_spellings_of_a_signed_name_displace_no_backup() {
    let (world, real) = signed_history();
    respell_the_newest(&world, &real);
    ok(&prune(
        &world,
        &["--keep-within", "1d", "--keep-last", "30"],
    ));
    let newest = real.iter().rev().take(30).cloned().collect();
    assert_eq!(left(&world, &real), newest);
    // The other commands do not count them as backups either.
    let status = ["status", PLACE, "-o", "json"];
    let status = world.ours("kubectl-etcdbackup", &status);
    let status: serde_json::Value = serde_json::from_slice(&status.stdout).unwrap();
    assert_eq!(status["destinations"][0]["snapshots"], 30);
    ok(&world.ours(
        "talosctl-snapshot-pull",
        &[PLACE, "-i", "key.txt", "-o", "out"],
    ));
    let copy = ["copy", PLACE, "s3://backups/second", "--all"];
    ok(&world.ours("kubectl-etcdbackup", &copy));
    assert_eq!(world.s3.keys(BUCKET, "second").len(), 30);
}

#[test]
fn a_signed_backup_with_another_size_stops_prune() {
    let (world, real) = signed_history();
    let newest = real.last().unwrap();
    world.s3.put(BUCKET, newest, &[7; 1000]);
    let policy = ["--keep-within", "1d", "--keep-last", "1"];
    let stopped = prune(&world, &policy);
    assert_eq!(code(&stopped), 1, "{}", text(&stopped.stderr));
    assert!(text(&stopped.stderr).contains("has 1000 bytes, but its manifest says"));
    assert_eq!(left(&world, &real), real);
    let list = ["list", PLACE, "--signers", "-o", "json"];
    let rows = world.ours("kubectl-etcdbackup", &list);
    let rows: serde_json::Value = serde_json::from_slice(&rows.stdout).unwrap();
    let signer = rows[0]["signedBy"].as_str().unwrap();
    assert!(signer.starts_with("invalid: it has 1000 bytes"), "{signer}");
}

/// The S3 key and the identity of the pod are mounted in the same container.
#[test]
fn thirty_valid_signatures_displace_no_backup() {
    let (world, real) = signed_history();
    for minutes in 1..=JUNK {
        let taken_at = Timestamp::now() - SignedDuration::from_mins(minutes);
        let key = format!("prod/prod-{taken_at:.3}.snap.zst.age");
        world.s3.put(BUCKET, &key, &[7; 1000]);
        sign_as_pod(&world, &key);
    }
    for policy in [
        &["--keep-last", "30"][..],
        &["--keep-last", "30", "--keep-within", "23h"],
    ] {
        refused(
            &prune(&world, policy),
            2,
            "`--delete` needs `--keep-within`",
        );
        assert_eq!(left(&world, &real), real);
    }
    ok(&prune(
        &world,
        &["--keep-last", "30", "--keep-within", "30d"],
    ));
    assert_eq!(left(&world, &real), real);
    let accepted = ["--keep-last", "30", "--allow-no-keep-within"];
    ok(&prune(&world, &accepted));
    assert!(left(&world, &real).len() < 3);
}
