//! Backups of talos-backup can be listed and pulled. Files of other tools, and partial, undated and
//! future-dated files, are labelled and never chosen automatically.

use std::collections::BTreeMap;
use std::process::Stdio;

use e2e::{BUCKET, World, text, tool};
use s3_sim::Operation;

use crate::support::{SIZE, backed_up, check_pull, code, ok, refused, sample, serving};

/// Encrypts bytes with the official age.
fn sealed(world: &World, clear: &[u8]) -> Vec<u8> {
    std::fs::write(world.path("clear"), clear).unwrap();
    let age = world
        .command(tool("age/age"))
        .args(["-R", "recipients.txt", "clear"])
        .output()
        .unwrap();
    assert!(age.status.success(), "{}", text(&age.stderr));
    age.stdout
}

fn compressed(clear: &[u8]) -> Vec<u8> {
    zstd::encode_all(clear, 3).unwrap()
}

/// Lists a destination and returns the state of each key.
fn listed(world: &World, destination: &str, more: &[&str]) -> BTreeMap<String, String> {
    let mut arguments = vec!["list", destination, "-o", "json"];
    arguments.extend(more);
    let list = world.ours("kubectl-etcdbackup", &arguments);
    let entries: serde_json::Value = serde_json::from_slice(&list.stdout).unwrap();
    let is_empty = entries.as_array().unwrap().is_empty();
    assert_eq!(code(&list), i32::from(is_empty));
    let word = |entry: &serde_json::Value, name| entry[name].as_str().unwrap().to_owned();
    entries
        .as_array()
        .unwrap()
        .iter()
        .map(|entry| (word(entry, "key"), word(entry, "state")))
        .collect()
}

/// Pulls from a destination without checking encryption or signatures. Other tools store
/// unencrypted backups next to encrypted ones.
fn pull(world: &World, source: &str, more: &[&str]) -> std::process::Output {
    let mut pull = world.command(e2e::programs().join("talosctl-snapshot-pull"));
    pull.args([source, "-i", "key.txt", "--allow-unencrypted"])
        .args(more)
        .env("TALOSCONFIG", "");
    pull.output().unwrap()
}

#[test]
fn backups_from_talos_backup_can_be_listed_and_pulled() {
    let world = serving();
    let clear = sample(SIZE);
    let forms = [
        ("snap", clear.to_vec()),
        ("snap.age", sealed(&world, clear)),
        ("snap.zst", compressed(clear)),
        ("snap.zst.age", sealed(&world, &compressed(clear))),
    ];
    // In chronological order. The names sort differently because two of them have a time zone.
    let times = [
        "2026-01-02T00:00:00Z",
        "2026-01-02T03:04:05+02:00",
        "2026-01-01T23:30:00-05:00",
    ];
    let mut keys = Vec::new();
    for (suffix, bytes) in &forms {
        for time in times {
            for folder in ["prod/", "prod//"] {
                let key = format!("{folder}admin@home-lab-{time}.{suffix}");
                world.s3.put(BUCKET, &key, bytes);
                keys.push(key);
            }
        }
    }
    for destination in ["s3://backups/prod", "s3://backups/prod/"] {
        let listed = listed(&world, destination, &[]);
        assert_eq!(listed.len(), keys.len(), "{listed:?}");
        assert!(
            listed.values().all(|state| state == "snapshot"),
            "{listed:?}"
        );
    }
    for key in &keys {
        check_pull(&world, key, SIZE).unwrap();
    }
    // The third time is the newest instant, but not the last name.
    let newest = pull(&world, "s3://backups/prod", &[]);
    assert!(newest.stdout == sample(SIZE), "{}", text(&newest.stderr));
    assert!(text(&newest.stderr).contains("-2026-01-01T23:30:00-05:00.snap"));
    let before = pull(
        &world,
        "s3://backups/prod",
        &["--at", "2026-01-02T00:59:00Z"],
    );
    assert!(text(&before.stderr).contains("-2026-01-02T00:00:00Z.snap"));
}

#[test]
fn keys_with_double_slashes_are_preserved() {
    let world = serving();
    let key = "prod//prod-2026-01-02T03:04:05Z.snap";
    world.s3.put(BUCKET, key, sample(SIZE));
    check_pull(&world, key, SIZE).unwrap();
    let asked = world.s3.requests();
    assert_eq!(asked.last().unwrap().key, key);
    // The prefix itself may contain an empty component.
    let deeper = "a//b/prod-2026-01-02T03:04:05Z.snap";
    world.s3.put(BUCKET, deeper, sample(SIZE));
    assert_eq!(listed(&world, "s3://backups/a//b", &[]).len(), 1);
    assert!(listed(&world, "s3://backups/a/b", &[]).is_empty());
}

#[test]
fn a_prefix_does_not_match_longer_prefixes() {
    let world = serving();
    for key in ["prod/a", "prod-eu/b", "production/c", "prod"] {
        let key = format!("{key}-2026-01-02T03:04:05Z.snap");
        world.s3.put(BUCKET, &key, sample(SIZE));
    }
    let keys: Vec<_> = listed(&world, "s3://backups/prod", &[])
        .into_keys()
        .collect();
    assert_eq!(keys, ["prod/a-2026-01-02T03:04:05Z.snap"]);
    ok(&pull(&world, "s3://backups/prod", &[]));
}

#[test]
fn two_clusters_under_one_prefix_need_a_cluster_name() {
    let world = serving();
    for cluster in ["prod", "admin@stage"] {
        let key = format!("shared/{cluster}-2026-01-02T03:04:05Z.snap");
        world.s3.put(BUCKET, &key, sample(SIZE));
    }
    let asked = pull(&world, "s3://backups/shared", &[]);
    refused(&asked, 2, "--cluster-name");
    refused(&asked, 2, "`admin@stage`, `prod`");
    assert!(asked.stdout.is_empty());
    let chosen = pull(
        &world,
        "s3://backups/shared",
        &["--cluster-name", "admin@stage"],
    );
    ok(&chosen);
    assert!(text(&chosen.stderr).contains("shared/admin@stage-"));
    let one = listed(&world, "s3://backups/shared", &["--cluster-name", "prod"]);
    assert_eq!(one.len(), 1, "{one:?}");
}

#[test]
fn the_last_name_in_a_listing_is_a_snapshot() {
    let world = serving();
    for _ in 0..3 {
        ok(&backed_up(&world, &["s3://backups/prod"], &[]));
    }
    let keys = world.s3.all_keys(BUCKET);
    assert_eq!(
        keys.len(),
        9,
        "each with its manifest and signature: {keys:?}"
    );
    assert!(keys[8].starts_with("prod/prod-") && keys[8].ends_with(".snap.zst.age"));
    let last = world.shell("kubectl-etcdbackup list s3://backups/prod -o name | sort | tail -1");
    assert_eq!(
        text(&last.stdout).trim(),
        format!("s3://{BUCKET}/{}", keys[8])
    );
    check_pull(&world, &keys[8], SIZE).unwrap();
}

#[test]
fn files_from_other_tools_are_never_offered_as_backups() {
    let world = serving();
    let files = [
        ("FFFFFFFF9A99FBF6.snapshot", "undated"),
        ("etcd-snapshot-2026-01-02T03-04-05Z.db", "undated"),
        ("snapshot_2026-01-02_030405.db", "undated"),
        ("state-2026-01-02T03-04-05Z.yaml", "foreign"),
        ("Full-00000000-00040010-1518427675.gz", "foreign"),
        ("etcd-snapshot-server-1-1767322800", "foreign"),
        ("etcd.backup.gz", "foreign"),
        ("README.md", "foreign"),
    ];
    for (name, _) in files {
        world.s3.put(BUCKET, &format!("prod/{name}"), sample(SIZE));
    }
    let states = listed(&world, "s3://backups/prod", &[]);
    for (name, state) in files {
        assert_eq!(states[&format!("prod/{name}")], state, "{name}");
    }
    let nothing = pull(&world, "s3://backups/prod", &[]);
    refused(&nothing, 1, "specify the full URL of one");
    assert!(nothing.stdout.is_empty());
    let stale = world.ours(
        "kubectl-etcdbackup",
        &["list", "s3://backups/prod", "--max-age", "9999d"],
    );
    assert_eq!(code(&stale), 1, "without a snapshot, --max-age must fail");
}

#[test]
fn partial_undated_and_future_dated_files_are_labelled() {
    let world = serving();
    let good = "prod/prod-2026-01-02T03:04:05.678Z.snap";
    world.s3.put(BUCKET, good, sample(SIZE));
    let future = "prod/prod-2999-01-02T03:04:05Z.snap";
    world.s3.put(BUCKET, future, sample(SIZE));
    world
        .s3
        .put(BUCKET, "prod/before-the-upgrade.snapshot", sample(SIZE));
    let states = listed(&world, "s3://backups/prod", &[]);
    assert_eq!(states[good], "snapshot");
    assert_eq!(states[future], "future-dated");
    assert_eq!(states["prod/before-the-upgrade.snapshot"], "undated");
    let chosen = pull(&world, "s3://backups/prod", &[]);
    ok(&chosen);
    let said = text(&chosen.stderr);
    assert!(
        said.contains(good) && said.contains("dated in the future"),
        "{said}"
    );
    check_pull(&world, "prod/before-the-upgrade.snapshot", SIZE).unwrap();
    let empty = "prod/prod-2026-01-03T00:00:00Z.snap";
    world.s3.put(BUCKET, empty, b"");
    assert_eq!(listed(&world, "s3://backups/prod", &[])[empty], "partial");
    let refusal = pull(&world, "s3://backups/prod", &[]);
    refused(&refusal, 65, empty);
    refused(&refusal, 65, good);
    ok(&pull(
        &world,
        "s3://backups/prod",
        &["--at", "2026-01-02T12:00:00Z"],
    ));
}

#[test]
fn the_error_for_an_unusable_backup_names_the_next_older_one() {
    let world = serving();
    let mut broken = sample(SIZE).to_vec();
    broken[70_000] ^= 1;
    world
        .s3
        .put(BUCKET, "prod/prod-2026-01-03T00:00:00Z.snap", &broken);
    let older = "prod/prod-2026-01-02T00:00:00Z.snap";
    world.s3.put(BUCKET, older, sample(SIZE));
    let refusal = pull(&world, "s3://backups/prod", &["-o", "back"]);
    refused(&refusal, 65, "prod-2026-01-03T00:00:00Z");
    refused(&refusal, 65, older);
    assert!(!world.path("back").exists());
    check_pull(&world, older, SIZE).unwrap();
}

#[test]
fn listings_read_every_page() {
    let world = serving();
    for number in 0..2500 {
        let (day, second) = (1 + number / 1000, number % 1000);
        let key = format!(
            "prod/prod-2026-01-{day:02}T03:{:02}:{:02}Z.snap.zst.age",
            second / 60,
            second % 60
        );
        world.s3.put(BUCKET, &key, &[7; 512]);
    }
    assert_eq!(listed(&world, "s3://backups/prod", &[]).len(), 2500);
    let lists = world.s3.requests();
    let lists = lists
        .iter()
        .filter(|request| request.operation == Operation::ListObjectsV2);
    assert_eq!(lists.count(), 3);
    // `list` must exit quietly when its reader closes the pipe.
    let head = world
        .command("bash")
        .args([
            "-c",
            "kubectl-etcdbackup list s3://backups/prod -o name | head -1",
        ])
        .stderr(Stdio::piped())
        .output()
        .unwrap();
    assert_eq!(text(&head.stdout).lines().count(), 1);
    let said = text(&head.stderr);
    assert!(!said.contains("panicked"), "{said}");
}

#[test]
fn freshness_is_the_age_of_the_newest_snapshot() {
    let world = serving();
    let list = |age: &str| {
        world.ours(
            "kubectl-etcdbackup",
            &["list", "s3://backups/prod", "--max-age", age],
        )
    };
    assert_eq!(
        code(&list("1h")),
        1,
        "without a snapshot, --max-age must fail"
    );
    world
        .s3
        .put(BUCKET, "prod/prod-2026-01-02T03:04:05Z.snap", sample(SIZE));
    world
        .s3
        .put(BUCKET, "prod/prod-2999-01-02T03:04:05Z.snap", sample(SIZE));
    let stale = list("12h");
    assert_eq!(code(&stale), 1);
    assert!(
        text(&stale.stderr).contains("--max-age"),
        "{}",
        text(&stale.stderr)
    );
    ok(&backed_up(&world, &["s3://backups/prod"], &[]));
    ok(&list("1h"));
}
