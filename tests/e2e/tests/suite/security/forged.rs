//! An attacker with write access to the bucket, for example with the key of the pod, forges
//! objects. Each test tries one attack on the built programs.

use std::collections::BTreeSet;
use std::process::Output;
use std::time::SystemTime;

use e2e::{ACCESS_KEY, BUCKET, SECRET_KEY, World, text};
use jiff::{SignedDuration, Timestamp};
use s3_sim::Policy;

use crate::catalogue::prune::at;
use crate::support::{backed_up, code, ok, refused, serving};

const NOW: &str = "2026-03-01T00:30:00Z";
const PLACE: &str = "s3://backups/prod";

fn now() -> Timestamp {
    NOW.parse().unwrap()
}

/// Stores an object named after `taken_at` with the modification time `received`.
fn store(world: &World, taken_at: Timestamp, received: Timestamp, bytes: usize) -> String {
    let key = format!("prod/prod-{taken_at:.3}.snap.zst.age");
    let received = SystemTime::from(received);
    world.s3.put_dated(BUCKET, &key, &vec![7; bytes], received);
    key
}

/// Stores one genuine backup a day at noon, for 120 days.
fn real_backups(world: &World) -> BTreeSet<String> {
    let first = now() - SignedDuration::from_mins(12 * 60 + 30);
    let days = (0..120).map(|day| first - SignedDuration::from_hours(24 * day));
    days.map(|day| store(world, day, day, 1000)).collect()
}

/// Stores a forged backup just before midnight for each of 411 days. A policy that keeps the newest
/// backup of each period would keep these and delete all genuine ones.
fn forge_a_history(world: &World, bytes: usize) {
    let midnight = now() - SignedDuration::from_mins(31);
    for day in 0..411 {
        store(
            world,
            midnight - SignedDuration::from_hours(24 * day),
            now(),
            bytes,
        );
    }
}

/// The policy that `manifests --for systemd` printed when this attack was found.
const OLD_POLICY: [&str; 8] = [
    "--keep-last",
    "12",
    "--keep-daily",
    "14",
    "--keep-weekly",
    "8",
    "--keep-monthly",
    "12",
];

fn prune(world: &World, more: &[&str]) -> Output {
    let delete = ["prune", PLACE, "--delete", "--allow-no-keep-within"];
    let arguments = [&delete[..], &OLD_POLICY, more].concat();
    at(world, NOW, &arguments).output().unwrap()
}

fn left(world: &World, real: &BTreeSet<String>) -> BTreeSet<String> {
    let keys = world.s3.keys(BUCKET, "prod").into_iter();
    keys.filter(|key| real.contains(key)).collect()
}

#[test]
fn objects_too_small_for_a_backup_do_not_count_in_a_policy() {
    let (attacked, alone) = (serving(), serving());
    let real = real_backups(&attacked);
    real_backups(&alone);
    forge_a_history(&attacked, 1);
    ok(&prune(&attacked, &[]));
    ok(&prune(&alone, &[]));
    let wanted = left(&alone, &real);
    assert!(wanted.len() > 20, "{wanted:?}");
    assert_eq!(left(&attacked, &real), wanted);
}

#[test]
fn names_older_than_their_objects_stop_prune() {
    let world = serving();
    let real = real_backups(&world);
    forge_a_history(&world, 1000);
    let stopped = prune(&world, &[]);
    assert_eq!(code(&stopped), 1, "{}", text(&stopped.stderr));
    assert_eq!(left(&world, &real), real);
    let why = text(&stopped.stderr);
    assert!(
        why.contains("the store received 410 of the backups more than a day after"),
        "{why}"
    );
    assert!(why.contains("`--allow-copied=2026-03-01`"), "{why}");
    // The date covers only copies up to the migration, not later forgeries.
    let stopped = prune(&world, &["--allow-copied=2026-02-28"]);
    assert_eq!(code(&stopped), 1);
    assert_eq!(left(&world, &real), real);
}

#[test]
fn a_migrated_bucket_is_pruned_once_its_copies_are_allowed() {
    let world = serving();
    let moved = now() - SignedDuration::from_hours(5 * 24);
    for day in 0..120 {
        let taken_at = now() - SignedDuration::from_hours(24 * day + 1);
        store(&world, taken_at, taken_at.max(moved), 1000);
    }
    let stopped = prune(&world, &[]);
    assert!(text(&stopped.stderr).contains("`--allow-copied=2026-02-24`"));
    for allowed in ["--allow-copied=2026-02-24", "--allow-copied"] {
        ok(&prune(&world, &[allowed]));
        assert!(world.s3.keys(BUCKET, "prod").len() < 40);
    }
}

#[test]
fn a_flood_of_new_backups_stops_prune() {
    let world = serving();
    let real = real_backups(&world);
    for minute in 0..411 {
        let taken_at = now() - SignedDuration::from_mins(minute);
        store(&world, taken_at, now(), 1000);
    }
    let stopped = prune(&world, &[]);
    assert_eq!(code(&stopped), 1, "{}", text(&stopped.stderr));
    assert!(text(&stopped.stderr).contains("more than 96 backups are dated within"));
    assert_eq!(left(&world, &real), real);
    ok(&prune(&world, &["--allow-burst"]));
    assert!(left(&world, &real).len() < real.len());
}

/// With the policy from docs/rights.md, the key of the pod can store backups but cannot write
/// verification records or machine configs.
#[test]
fn the_documented_key_of_the_pod_writes_no_records_and_no_machine_configs() {
    let text = std::fs::read_to_string(e2e::repository().join("docs/rights.md")).unwrap();
    let json = text.split("```json\n").nth(1).unwrap();
    let json = json.split("```").next().unwrap();
    let policy: serde_json::Value = serde_json::from_str(json).unwrap();
    let statement = &policy["Statement"][0];
    let resources: Vec<String> = match &statement["Resource"] {
        serde_json::Value::String(one) => vec![one.clone()],
        many => serde_json::from_value(many.clone()).unwrap(),
    };
    let resources = resources
        .iter()
        .map(|one| one.strip_prefix("arn:aws:s3:::").unwrap().to_owned());
    let world = crate::backup::configs::world();
    // Reads are allowed here, so that a refused write is the only possible reason for a failure.
    let policy = Policy::full().writing_only(resources);
    world.s3.allow(ACCESS_KEY, SECRET_KEY, policy);
    ok(&backed_up(&world, &[PLACE], &[]));
    assert_eq!(world.s3.keys(BUCKET, "prod").len(), 1);
    assert_eq!(world.s3.keys(BUCKET, "prod/.manifest").len(), 2);
    let verified = world.ours("kubectl-etcdbackup", &["verify", PLACE]);
    assert!(
        e2e::text(&verified.stderr).contains("PutObject"),
        "{}",
        e2e::text(&verified.stderr)
    );
    assert!(world.s3.keys(BUCKET, "prod/.verified").is_empty());
    let configs = ["configs", "save", PLACE, "-R", "recipients.txt"];
    let saved = world.ours("kubectl-etcdbackup", &configs);
    refused(&saved, 77, "");
    let keys = world.s3.all_keys(BUCKET);
    assert!(!keys.iter().any(|key| key.contains(".configs")), "{keys:?}");
}

const SECOND: &str = "s3://backups/second";

fn ours(world: &World, arguments: &[&str]) -> Output {
    world.ours("kubectl-etcdbackup", arguments)
}

/// Creates a world with one backup, and returns its key.
fn with_a_backup() -> (World, String) {
    let world = serving();
    ok(&backed_up(&world, &[PLACE], &[]));
    let key = world.s3.keys(BUCKET, "prod")[0].clone();
    (world, key)
}

fn manifest_of(key: &str) -> String {
    let (folder, name) = key.rsplit_once('/').unwrap();
    format!("{folder}/.manifest/{name}.json")
}

#[test]
fn copy_does_not_take_random_bytes_of_the_same_size_for_the_second_copy() {
    let (world, key) = with_a_backup();
    ok(&ours(&world, &["copy", PLACE, SECOND]));
    let copy = key.replace("prod/", "second/");
    let junk = vec![7; world.s3.object(BUCKET, &copy).unwrap().len()];
    // The result must be the same with the genuine manifest and without one.
    let later = SystemTime::now() + std::time::Duration::from_secs(3600);
    world.s3.put_dated(BUCKET, &copy, &junk, later);
    refused(&ours(&world, &["copy", PLACE, SECOND]), 65, "SHA-256");
    // Nor with the genuine manifest stored again.
    let manifest = manifest_of(&copy);
    let genuine = world.s3.object(BUCKET, &manifest).unwrap();
    let still_later = later + std::time::Duration::from_secs(3600);
    world.s3.put_dated(BUCKET, &manifest, &genuine, still_later);
    refused(&ours(&world, &["copy", PLACE, SECOND]), 65, "SHA-256");
    world.s3.remove(BUCKET, &manifest);
    refused(&ours(&world, &["copy", PLACE, SECOND]), 65, "SHA-256");
    // An identical copy is recognized without its manifest.
    let real = world.s3.object(BUCKET, &key).unwrap();
    world.s3.put(BUCKET, &copy, &real);
    ok(&ours(&world, &["copy", PLACE, SECOND]));
    world.s3.remove(BUCKET, &manifest_of(&key));
    ok(&ours(&world, &["copy", PLACE, SECOND]));
}

/// Stores an encrypted decompression bomb. Anyone can do this because recipients are public.
fn store_bomb(world: &World, promised: u64) -> String {
    let mut bomb = talos_sim::sample::promise(promised);
    bomb.resize(32 << 20, 0);
    std::fs::write(world.path("bomb"), zstd_of(&bomb)).unwrap();
    ok(&world.shell("age -R recipients.txt -o bomb.age bomb"));
    let bytes = std::fs::read(world.path("bomb.age")).unwrap();
    assert!(bytes.len() < 100_000);
    let taken_at = Timestamp::now();
    let key = format!("prod/prod-{taken_at:.3}.snap.zst.age");
    world.s3.put(BUCKET, &key, &bytes);
    format!("s3://{BUCKET}/{key}")
}

fn zstd_of(bytes: &[u8]) -> Vec<u8> {
    zstd::encode_all(bytes, 1).unwrap()
}

#[test]
fn decompression_bombs_are_refused_by_their_header() {
    let world = serving();
    world.forget_ca();
    let url = store_bomb(&world, 20 << 30);
    let pull = ["-i", "key.txt", &url];
    let pulled = world.ours("talosctl-snapshot-pull", &pull);
    refused(&pulled, 65, "20.0 GiB, more than the limit of 16.0 GiB");
    assert!(pulled.stdout.len() < 1 << 20, "{}", pulled.stdout.len());
    let verified = ours(
        &world,
        &["verify", &url, "--deep", "-i", "key.txt", "-o", "json"],
    );
    // A limit proves nothing about the backup.
    assert_eq!(code(&verified), 1);
    assert!(
        text(&verified.stdout).contains("20.0 GiB"),
        "{}",
        text(&verified.stdout)
    );
    let larger = ["--max-size", "32GiB"];
    let pulled = world.ours("talosctl-snapshot-pull", &[&pull[..], &larger].concat());
    refused(&pulled, 65, "the snapshot is truncated");
}

#[test]
fn snapshots_larger_than_the_free_disk_space_are_refused_by_their_header() {
    let world = serving();
    world.forget_ca();
    let url = store_bomb(&world, 1 << 60);
    let pull = [
        "-i",
        "key.txt",
        &url,
        "-o",
        "x.snapshot",
        "--max-size",
        "2000000000GiB",
    ];
    refused(&world.ours("talosctl-snapshot-pull", &pull), 74, "GiB free");
    let left = std::fs::read_dir(world.folder.path())
        .unwrap()
        .map(Result::unwrap);
    let left: Vec<_> = left.map(|entry| entry.file_name()).collect();
    assert!(
        !left
            .iter()
            .any(|name| name.to_string_lossy().starts_with("x.")),
        "{left:?}"
    );
}

/// An old backup stored under a new name still decrypts, and its manifest is easy to forge.
#[test]
fn an_old_backup_under_a_new_name_is_suspicious() {
    let world = World::serving(e2e::kubernetes::fixture("after"));
    let verdict = |url: &str| {
        let verified = ours(
            &world,
            &["verify", url, "--deep", "-i", "key.txt", "-o", "json"],
        );
        let found: serde_json::Value = serde_json::from_slice(&verified.stdout).unwrap();
        found[0].clone()
    };
    ok(&backed_up(&world, &["s3://backups/first"], &[]));
    let content_at = verdict("s3://backups/first")["content_at"]
        .as_str()
        .unwrap()
        .to_owned();
    // A genuine backup, whose content is as old as its name.
    let now = [
        "now",
        "--direct",
        PLACE,
        "-R",
        "recipients.txt",
        "--cluster-name",
        "prod",
    ];
    ok(&at(&world, &content_at, &now).output().unwrap());
    assert_eq!(verdict(PLACE)["verdict"], "good");
    let key = world.s3.keys(BUCKET, "prod")[0].clone();
    let taken_at: Timestamp = content_at.parse().unwrap();
    let later = taken_at + SignedDuration::from_hours(24 * 23);
    let replayed = format!("prod/prod-{later:.3}.snap.zst.age");
    let copy = |from: &str, to: &str| {
        let bytes = world.s3.object(BUCKET, from).unwrap();
        world.s3.put(BUCKET, to, &bytes);
    };
    copy(&key, &replayed);
    copy(&manifest_of(&key), &manifest_of(&replayed));
    let found = verdict(&format!("s3://{BUCKET}/{replayed}"));
    assert_eq!(found["verdict"], "suspicious", "{found}");
    assert!(
        found["findings"]
            .to_string()
            .contains("an old backup under a new name"),
        "{found}"
    );
}
