//! `recover-check` fetches, decrypts and verifies a snapshot from a store.

use e2e::{World, text};

use super::{check, code, json, of, refused, three};
use crate::support::ok;

/// Creates a cluster with its snapshot in a file and as an encrypted backup in the store.
fn stored() -> World {
    let world = three();
    ok(&world.ours("talosctl-snapshot-take", &["-o", "db.snapshot"]));
    push(&world, "s3://backups/prod", "prod");
    world
}

fn push(world: &World, destination: &str, cluster: &str) -> String {
    let arguments = [
        "-f",
        "db.snapshot",
        destination,
        "-R",
        "recipients.txt",
        "--cluster-name",
        cluster,
    ];
    let pushed = world.ours("talosctl-snapshot-push", &arguments);
    ok(&pushed);
    text(&pushed.stdout).trim().to_owned()
}

/// Findings about the snapshot file itself.
fn proofs(world: &World, name: &str, more: &[&str]) -> Vec<String> {
    let (_, value) = json(world, &[&["snapshot", name], more].concat());
    let found = ["digest", "structure", "age", "members"].map(|check| of(&value, check));
    let lines = found.into_iter().flatten();
    lines
        .map(|(severity, what)| format!("{severity} {what}"))
        .collect()
}

#[test]
fn a_url_is_checked_like_a_file_and_leaves_nothing_behind() {
    let world = stored();
    let kept = ["-i", "key.txt"];
    let object = push(&world, "s3://backups/other", "prod");
    let folder = format!("file://{}/store", world.folder.path().display());
    let file = push(&world, &folder, "prod");
    let expected = proofs(&world, "db.snapshot", &[]);
    assert!(
        expected[0].starts_with("ok the SHA-256 of the snapshot is correct"),
        "{expected:?}"
    );
    for url in ["s3://backups/prod", &object, &folder, &file] {
        assert_eq!(proofs(&world, url, &kept), expected, "{url}");
    }
    let spool = world.path("spool");
    std::fs::create_dir(&spool).unwrap();
    let checked = "TMPDIR=spool talosctl-recover-check snapshot s3://backups/prod -i key.txt";
    // The sample has no Kubernetes objects, so the answer is no.
    assert_eq!(code(&world.shell(checked)), 1);
    assert_eq!(std::fs::read_dir(&spool).unwrap().count(), 0);
    // The log shows which backup was fetched.
    let told = check(&world, &["snapshot", "s3://backups/prod", "-i", "key.txt"]);
    assert!(
        text(&told.stderr).contains("fetched s3://backups/prod/prod-"),
        "{}",
        text(&told.stderr)
    );
    // The members of the snapshot count in every check. One of them is not ready here.
    let (_, value) = json(&world, &["preparing", "s3://backups/prod", "-i", "key.txt"]);
    assert_eq!(value["holds"], false, "{value}");
}

#[test]
fn a_url_without_a_verified_snapshot_is_refused() {
    let world = stored();
    let snapshot = |source: &str, more: &[&str]| {
        let arguments = [&["snapshot", source], more].concat();
        check(&world, &arguments)
    };
    refused(&snapshot("s3://backups/prod", &[]), 78, "-i");
    let absent = snapshot("s3://backups/nothing", &["-i", "key.txt"]);
    assert_eq!(code(&absent), 1, "{}", text(&absent.stderr));
    refused(&snapshot("https://example.com/db", &[]), 2, "HTTP URL");
    refused(
        &snapshot("s3://backups/prod", &["-i", "absent.txt"]),
        78,
        "absent.txt",
    );
    // With two clusters under one prefix, the cluster name is required.
    push(&world, "s3://backups/prod", "test");
    refused(
        &snapshot("s3://backups/prod", &["-i", "key.txt"]),
        2,
        "test",
    );
    let named = ["-i", "key.txt", "--cluster-name", "prod"];
    let (_, value) = json(
        &world,
        &[&["snapshot", "s3://backups/prod"], &named[..]].concat(),
    );
    assert_eq!(of(&value, "digest")[0].0, "ok");
    // If the newest backup is unusable, the error names the next older one.
    let store = format!("file://{}/store", world.folder.path().display());
    push(&world, &store, "prod");
    let newer = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(60);
    let name = format!("prod-{newer:.3}.snap").replace(':', "-");
    std::fs::write(world.path("store").join(name), [b'x'; 5000]).unwrap();
    refused(
        &snapshot(&store, &["-i", "key.txt"]),
        65,
        "use the next older backup: ",
    );
    let piped = world.shell("talosctl-recover-check snapshot - -i - < db.snapshot || test $? = 2");
    assert!(
        text(&piped.stderr).contains("stdin"),
        "{}",
        text(&piped.stderr)
    );
}
