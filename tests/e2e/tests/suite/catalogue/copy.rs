//! `copy` and the check of recipients, for backups that are already in a store.

use std::process::Output;

use e2e::{BUCKET, World, text};
use s3_sim::{Effect, Fault, Operation};
use serde_json::Value;

use crate::catalogue::prune::at;
use crate::support::{SIZE, backed_up, check_pull, code, ok, refused, sample, serving};

const PLACE: &str = "s3://backups/prod";
const SECOND: &str = "s3://backups/second";

fn ours(world: &World, arguments: &[&str]) -> Output {
    world.ours("kubectl-etcdbackup", arguments)
}

/// Parses the array printed with `-o json`.
fn told(output: &Output) -> Vec<Value> {
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{}", text(&output.stderr)))
}

/// Creates a world with three backups from three days.
fn three(size: usize, more: &[&str]) -> World {
    let world = World::serving(sample(size));
    for day in 1..=3 {
        let time = format!("2026-01-0{day}T00:00:00Z");
        let now = [
            "now",
            "--direct",
            PLACE,
            "-R",
            "recipients.txt",
            "--cluster-name",
            "prod",
        ];
        ok(&at(&world, &time, &[&now[..], more].concat())
            .output()
            .unwrap());
    }
    world
}

#[test]
fn copies_are_identical_verified_and_made_once() {
    for (size, more) in [(SIZE, &[][..]), (12 << 20, &["--compress", "none"])] {
        let world = three(size, more);
        let newest = ours(&world, &["copy", PLACE, SECOND, "-o", "json"]);
        ok(&newest);
        assert_eq!(told(&newest)[0]["proven"], "manifest");
        assert_eq!(world.s3.keys(BUCKET, "second").len(), 1);
        let dry = ours(
            &world,
            &["copy", PLACE, SECOND, "--all", "--dry-run", "-o", "json"],
        );
        let steps = |output: &Output| -> Vec<String> {
            let rows = told(output);
            rows.iter()
                .map(|row| row["step"].as_str().unwrap().to_owned())
                .collect()
        };
        assert_eq!(steps(&dry), ["would-copy", "would-copy", "there"]);
        assert_eq!(world.s3.keys(BUCKET, "second").len(), 1);
        ok(&ours(
            &world,
            &["copy", PLACE, SECOND, "--since", "2026-01-02T00:00:00Z"],
        ));
        assert_eq!(world.s3.keys(BUCKET, "second").len(), 2);
        ok(&ours(&world, &["copy", PLACE, SECOND, "--all"]));
        let again = ours(&world, &["copy", PLACE, SECOND, "--all", "-o", "json"]);
        assert_eq!(steps(&again), ["there"; 3]);
        // An interrupted run may have copied a backup without its manifest.
        let manifest = world.s3.keys(BUCKET, "second/.manifest").remove(2);
        world.s3.remove(BUCKET, &manifest);
        ok(&ours(&world, &["copy", PLACE, SECOND]));
        assert!(world.s3.object(BUCKET, &manifest).is_some());
        for key in world.s3.keys(BUCKET, "prod") {
            let copy = key.replace("prod/", "second/");
            assert!(
                world.s3.object(BUCKET, &key) == world.s3.object(BUCKET, &copy),
                "{copy}"
            );
        }
        assert_eq!(world.s3.keys(BUCKET, "second/.manifest").len(), 3);
        check_pull(&world, &world.s3.keys(BUCKET, "second")[2], size).unwrap();
        // File names in a directory have dashes instead of colons. They are still recognized as the
        // same backups.
        let nas = format!("file://{}", world.path("nas").display());
        ok(&ours(&world, &["copy", PLACE, &nas, "--all"]));
        let back = ours(&world, &["copy", &nas, SECOND, "--all", "-o", "json"]);
        ok(&back);
        assert_eq!(steps(&back), ["there"; 3]);
        ok(&ours(&world, &["verify", &nas, "--all"]));
    }
}

#[test]
fn damaged_backups_are_not_copied() {
    for (size, more) in [(SIZE, &[][..]), (12 << 20, &["--compress", "none"])] {
        let world = three(size, more);
        let key = world.s3.keys(BUCKET, "prod")[2].clone();
        let good = world.s3.object(BUCKET, &key).unwrap();
        let mut bytes = good.clone();
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        world.s3.put(BUCKET, &key, &bytes);
        let damaged = ours(&world, &["copy", PLACE, SECOND]);
        refused(&damaged, 65, "its manifest says");
        assert!(world.s3.keys(BUCKET, "second").is_empty());
        assert!(world.s3.uploads(BUCKET).is_empty());
        // The other backups are still copied.
        assert_eq!(code(&ours(&world, &["copy", PLACE, SECOND, "--all"])), 65);
        assert_eq!(world.s3.keys(BUCKET, "second").len(), 2);
        // Without a manifest, only the size can be checked. With an identity, the snapshot itself
        // is verified.
        let manifest = key.replace("prod/", "prod/.manifest/") + ".json";
        world.s3.remove(BUCKET, &manifest);
        let keyed = ["copy", PLACE, SECOND, "-i", "key.txt", "-o", "json"];
        assert_eq!(code(&ours(&world, &keyed)), 65);
        world.s3.put(BUCKET, &key, &good);
        let proven = ours(&world, &keyed);
        ok(&proven);
        assert_eq!(told(&proven)[0]["proven"], "snapshot");
        let third = ours(&world, &["copy", PLACE, "s3://backups/third", "-o", "json"]);
        assert_eq!(told(&third)[0]["proven"], "length");
        // A different object with the same name is never replaced.
        let copy = key.replace("prod/", "second/");
        world.s3.put(BUCKET, &copy, b"something else");
        refused(
            &ours(&world, &["copy", PLACE, SECOND]),
            65,
            "is not a copy of",
        );
        assert_eq!(world.s3.object(BUCKET, &copy).unwrap(), b"something else");
    }
    let plain = serving();
    ok(&ours(&plain, &["now", "--direct", PLACE, "--no-encrypt"]));
    for key in plain.s3.keys(BUCKET, "prod/.manifest") {
        plain.s3.remove(BUCKET, &key);
    }
    let proven = ours(&plain, &["copy", PLACE, SECOND, "-o", "json"]);
    assert_eq!(told(&proven)[0]["proven"], "snapshot");
}

#[test]
fn a_failed_copy_leaves_nothing() {
    let world = three(12 << 20, &["--compress", "none"]);
    let fault = Fault::new(
        Operation::UploadPart,
        Effect::Status(403, "AccessDenied".to_owned()),
    );
    world.s3.inject(fault.after(1));
    refused(&ours(&world, &["copy", PLACE, SECOND]), 77, "UploadPart");
    world.s3.clear_faults();
    assert!(world.s3.keys(BUCKET, "second").is_empty());
    assert!(world.s3.uploads(BUCKET).is_empty());
    let lock = ["copy", PLACE, SECOND, "--lock-for", "30d"];
    refused(&ours(&world, &lock), 78, "--lock-for");
    refused(
        &ours(&world, &["copy", PLACE, PLACE, "--since", "soon"]),
        2,
        "--since",
    );
}

/// Creates a second key.
fn second_key(world: &World) {
    ok(&world
        .shell("age-keygen -o new.txt 2>/dev/null && age-keygen -y new.txt > new-recipients.txt"));
}

/// Runs `copy` as an administrator, who signs the copies.
fn copy_as_admin(world: &World, arguments: &[&str]) -> Output {
    let admin = world.talos.talosconfig(&["os:admin"]).unwrap();
    admin.write(&world.path("admin")).unwrap();
    let copy = ["copy", "--talosconfig", "admin", "-o", "json"];
    ours(world, &[&copy, arguments].concat())
}

fn steps(output: &Output) -> Vec<String> {
    let rows = told(output).into_iter();
    rows.map(|row| row["step"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn copies_for_new_recipients_open_only_with_the_new_key() {
    for (size, more) in [(SIZE, &[][..]), (12 << 20, &["--compress", "none"])] {
        let world = World::serving(sample(size));
        second_key(&world);
        for _ in 0..2 {
            ok(&backed_up(&world, &[PLACE], more));
        }
        let originals = world.s3.keys(BUCKET, "prod");
        let to_new = [PLACE, SECOND, "-i", "key.txt", "-R", "new-recipients.txt"];
        let copy = |more: &[&str]| copy_as_admin(&world, &[&to_new, more].concat());
        assert_eq!(steps(&copy(&["--all", "--dry-run"])), ["would-copy"; 2]);
        assert!(world.s3.keys(BUCKET, "second").is_empty());
        assert_eq!(steps(&copy(&[])), ["copied"]);
        // A later run continues where the first one ended.
        let all = copy(&["--all"]);
        ok(&all);
        assert_eq!(steps(&all), ["copied", "there"]);
        assert_eq!(world.s3.keys(BUCKET, "prod"), originals);
        let copies = world.s3.keys(BUCKET, "second");
        assert_eq!(copies.len(), 2);
        for key in &copies {
            assert!(originals.contains(&key.replace("second/", "prod/")));
            let manifest = key.replace("second/", "second/.manifest/") + ".json";
            let manifest = world.s3.object(BUCKET, &manifest).unwrap();
            let manifest: Value = serde_json::from_slice(&manifest).unwrap();
            assert!(manifest["source"].as_str().unwrap().starts_with("node "));
            let url = format!("s3://{BUCKET}/{key}");
            let new = ours_pull(&world, &url, "new.txt");
            assert!(new.stdout == sample(size), "other bytes");
            refused(
                &ours_pull(&world, &url, "key.txt"),
                65,
                "none of the identities",
            );
        }
    }
}

#[test]
fn copies_for_new_recipients_replace_nothing() {
    let world = serving();
    second_key(&world);
    ok(&backed_up(&world, &[PLACE], &[]));
    let to_new = ["-i", "key.txt", "-R", "new-recipients.txt"];
    let before = world.s3.all_keys(BUCKET);
    let in_place = copy_as_admin(&world, &[&[PLACE, PLACE], &to_new[..]].concat());
    refused(&in_place, 2, "specify another destination");
    let wrong_key = [PLACE, SECOND, "-i", "new.txt", "-R", "new-recipients.txt"];
    let wrong_key = copy_as_admin(&world, &wrong_key);
    refused(&wrong_key, 65, "none of the identities");
    let no_key = [PLACE, SECOND, "-R", "new-recipients.txt"];
    refused(&copy_as_admin(&world, &no_key), 78, "no identity");
    assert_eq!(world.s3.all_keys(BUCKET), before);
    // A plain copy has the same name but the old recipients.
    ok(&ours(&world, &["copy", PLACE, SECOND]));
    let copied = copy_as_admin(&world, &[&[PLACE, SECOND], &to_new[..]].concat());
    refused(&copied, 65, "other recipients");
}

#[test]
fn with_the_same_recipients_backups_are_only_signed_again() {
    let world = serving();
    ok(&backed_up(&world, &[PLACE], &[]));
    let name = world.s3.keys(BUCKET, "prod")[0].replace("prod/", "");
    let backup = |place: &str| world.s3.object(BUCKET, &format!("{place}/{name}")).unwrap();
    let signature = |place: &str| {
        let key = format!("{place}/.manifest/{name}.json.sig");
        world.s3.object(BUCKET, &key).unwrap()
    };
    let by_pod = signature("prod");
    // The pod's identity is not allowed to sign for others.
    let pod = ours(&world, &["copy", PLACE, SECOND, "-R", "recipients.txt"]);
    refused(&pod, 77, "role os:etcd:backup is not allowed to sign it");
    for (place, step) in [(SECOND, "copied"), (PLACE, "signed")] {
        let copied = copy_as_admin(&world, &[PLACE, place, "-R", "recipients.txt"]);
        ok(&copied);
        assert_eq!(steps(&copied), [step]);
    }
    assert!(backup("second") == backup("prod"));
    for place in ["second", "prod"] {
        assert_ne!(signature(place), by_pod);
        let listed = ours(
            &world,
            &[
                "list",
                &format!("s3://{BUCKET}/{place}"),
                "--signers",
                "-o",
                "json",
            ],
        );
        assert_eq!(told(&listed)[0]["signedBy"], "os:admin");
    }
}

fn ours_pull(world: &World, url: &str, identity: &str) -> Output {
    let mut pull = world.command(e2e::programs().join("talosctl-snapshot-pull"));
    let pull = pull.args([url, "-i", identity]).env("TALOSCONFIG", "");
    pull.output().unwrap()
}

/// An SSH key as a recipient.
const SSH: &str =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHsKLqeplhpW+uObz5dvMgjz1OxfM/XXUB+VHtZ6isGN alice\n";

#[test]
fn the_audit_shows_who_can_open_a_backup() {
    let world = serving();
    second_key(&world);
    std::fs::write(world.path("ssh.pub"), SSH).unwrap();
    ok(&world.shell(
        "cat recipients.txt ssh.pub > both.txt; cat recipients.txt new-recipients.txt > two.txt",
    ));
    let audit = |place: &str, more: &[&str]| {
        let output = ours(&world, &[&["verify", place, "-o", "json"], more].concat());
        let exit = code(&output);
        let row = told(&output).remove(0);
        (exit, row["recipients"].clone(), row["findings"].to_string())
    };
    ok(&backed_up(
        &world,
        &["s3://backups/both"],
        &["-R", "both.txt"],
    ));
    // `backed_up` adds recipients.txt, so the first key is a recipient twice.
    let twice = world.path("twice.txt");
    let lines = format!(
        "{}{}",
        std::fs::read_to_string(world.path("recipients.txt")).unwrap(),
        std::fs::read_to_string(world.path("both.txt")).unwrap()
    );
    std::fs::write(twice, lines).unwrap();
    let (exit, found, findings) = audit("s3://backups/both", &["-R", "twice.txt"]);
    assert_eq!((exit, &found["expected"]), (0, &true.into()), "{findings}");
    assert_eq!(found["found"].as_array().unwrap().len(), 3);
    let (exit, found, findings) = audit("s3://backups/both", &["-R", "both.txt"]);
    assert_eq!((exit, &found["expected"]), (1, &false.into()));
    assert!(
        findings.contains("more recipients than expected: X25519"),
        "{findings}"
    );
    ok(&backed_up(&world, &[PLACE], &[]));
    let (exit, ..) = audit(PLACE, &["-R", "recipients.txt"]);
    assert_eq!(exit, 0);
    let (exit, _, findings) = audit(PLACE, &["-R", "new-recipients.txt"]);
    assert_eq!(exit, 1);
    assert!(
        findings.contains("manifest names other recipients"),
        "{findings}"
    );
    let (exit, _, findings) = audit(PLACE, &["-R", "two.txt"]);
    assert!(
        exit == 1 && findings.contains("X25519 is missing"),
        "{findings}"
    );
    assert!(
        world.s3.keys(BUCKET, "prod/.verified").is_empty(),
        "checking recipients must not create a verification record"
    );
    // Without a manifest, recipients can only be checked with an identity.
    let manifest = world.s3.keys(BUCKET, "prod/.manifest")[0].clone();
    world.s3.remove(BUCKET, &manifest);
    let (exit, found, _) = audit(PLACE, &["-R", "recipients.txt"]);
    assert_eq!((exit, &found["expected"]), (1, &Value::Null));
    assert_eq!(
        audit(PLACE, &["-R", "recipients.txt", "-i", "key.txt"]).0,
        0
    );
    assert_eq!(
        audit(PLACE, &["-R", "recipients.txt", "-i", "new.txt"]).0,
        1
    );
    // The sample is not a valid database, so `--deep` fails. The recipients are still checked.
    let deep = ["-R", "recipients.txt", "--deep", "-i", "key.txt"];
    let (_, found, _) = audit(PLACE, &deep);
    assert_eq!(found["expected"], true);
    ok(&ours(
        &world,
        &["now", "--direct", "s3://backups/plain", "--no-encrypt"],
    ));
    let (exit, _, findings) = audit("s3://backups/plain", &["-R", "recipients.txt"]);
    assert!(
        exit == 1 && findings.contains("not encrypted"),
        "{findings}"
    );
}
