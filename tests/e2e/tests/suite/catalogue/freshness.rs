//! `status`, `list --max-age` and `prune` agree on the newest good backup of each cluster.

use std::process::Output;

use e2e::{BUCKET, World, text};
use jiff::{SignedDuration, Timestamp};
use s3_sim::{Effect, Fault, Operation};
use serde_json::Value;

use crate::support::{code, ok, refused};

const PLACE: &str = "s3://backups/prod";

/// A cluster whose talosconfig can sign backups and verifications.
pub(crate) fn administered() -> World {
    let world = World::serving(e2e::kubernetes::fixture("small"));
    let admin = world.talos.talosconfig(&["os:admin"]).unwrap();
    admin.write(&world.path("talosconfig")).unwrap();
    world
}

fn run(world: &World, arguments: &str) -> Output {
    world.shell(&format!("kubectl-etcdbackup {arguments}"))
}

/// Stores a signed backup, and returns its key.
pub(crate) fn back_up(world: &World, cluster: &str) -> String {
    let now = format!("now --direct {PLACE} -R recipients.txt --cluster-name {cluster}");
    let stored = run(world, &now);
    ok(&stored);
    text(&stored.stdout).trim().replace("s3://backups/", "")
}

fn store_unsigned(world: &World, cluster: &str, hours_ago: i64) -> String {
    let taken_at = Timestamp::now() - SignedDuration::from_hours(hours_ago);
    let key = format!("prod/{cluster}-{taken_at:.3}.snap.zst.age");
    let bytes = [&b"age-encryption.org/v1\n"[..], &[7; 1000]].concat();
    world.s3.put_dated(BUCKET, &key, &bytes, taken_at.into());
    key
}

pub(crate) fn flip_a_bit(world: &World, key: &str) {
    let mut bytes = world.s3.object(BUCKET, key).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    world.s3.put(BUCKET, key, &bytes);
}

fn status(world: &World, flags: &str) -> Value {
    let status = run(world, &format!("status {PLACE} -o json {flags}"));
    serde_json::from_slice(&status.stdout).unwrap()
}

/// Also checks that both commands agree.
fn is_fresh(world: &World, flags: &str) -> bool {
    let listed = run(world, &format!("list {PLACE} --max-age 12h {flags}"));
    let status = status(world, &format!("--max-age 12h {flags}"));
    let is_fresh = status["stale"][0].is_null();

    let said = text(&listed.stderr);
    assert_eq!(code(&listed), i32::from(!is_fresh), "{said}{status}");
    is_fresh
}

#[test]
fn a_backup_that_failed_any_verification_is_not_fresh_until_it_is_repaired() {
    for depth in ["", "--deep -i key.txt"] {
        let world = administered();
        let key = back_up(&world, "prod");
        let intact = world.s3.object(BUCKET, &key).unwrap();
        let verify = format!("verify {PLACE} {depth}");
        assert!(is_fresh(&world, ""));

        flip_a_bit(&world, &key);
        assert_eq!(code(&run(&world, &verify)), 65);
        assert!(!is_fresh(&world, ""), "{depth}");

        world.s3.put(BUCKET, &key, &intact);
        ok(&run(&world, &verify));
        assert!(is_fresh(&world, ""), "{depth}");
    }
}

#[test]
fn a_backup_that_was_cut_is_not_fresh() {
    let world = administered();
    let key = back_up(&world, "prod");

    world.s3.put(BUCKET, &key, &[7; 1000]);
    assert!(!is_fresh(&world, ""));
}

#[test]
fn unsigned_backups_count_only_until_one_is_signed() {
    let world = administered();
    store_unsigned(&world, "prod", 1);
    assert!(is_fresh(&world, ""));

    let signed = back_up(&world, "prod");
    for _ in 0..25 {
        store_unsigned(&world, "prod", 0);
    }
    let newest = &status(&world, "")["destinations"][0]["newest"];
    assert_eq!(newest["url"], format!("s3://backups/{signed}"));
}

#[test]
fn each_cluster_in_a_prefix_is_judged() {
    let world = administered();
    back_up(&world, "prod");
    store_unsigned(&world, "retired", 9 * 24);
    assert!(!is_fresh(&world, ""));
    assert!(is_fresh(&world, "--cluster-name prod"));

    for command in ["list", "status"] {
        let output = run(&world, &format!("{command} {PLACE} --max-age 12h"));
        let said = text(&output.stdout) + &text(&output.stderr);
        assert!(said.contains("cluster `retired`: "), "{said}");
        assert!(said.contains("--cluster-name prod"), "{said}");
    }
}

#[test]
fn a_cluster_with_backups_only_from_the_future_is_not_fresh() {
    let world = administered();
    back_up(&world, "prod");
    store_unsigned(&world, "lab", -48);

    assert!(!is_fresh(&world, ""));
}

#[test]
fn a_record_that_cannot_be_read_fails_the_check() {
    let world = administered();
    back_up(&world, "prod");
    let denied = Effect::Status(403, "AccessDenied".to_owned());
    let fault = Fault::new(Operation::GetObject, denied).key(".verified/");
    world.s3.inject(fault);

    let listed = run(&world, &format!("list {PLACE} --max-age 12h"));
    refused(&listed, 77, "AccessDenied");
}

#[test]
fn prune_keeps_the_newest_good_backup() {
    let world = administered();
    let [oldest, _good, damaged] = [(); 3].map(|()| back_up(&world, "prod"));
    flip_a_bit(&world, &damaged);
    assert_eq!(code(&run(&world, &format!("verify {PLACE}"))), 65);

    let prune = format!("prune {PLACE} --keep-last 1 --min-keep 0 -o name");
    let deleted = text(&run(&world, &prune).stdout);
    assert_eq!(deleted, format!("s3://backups/{oldest}\n"));
}
