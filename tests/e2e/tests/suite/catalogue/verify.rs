//! `verify` at its three depths, and `talosctl-snapshot-inspect drill`.

use e2e::{BUCKET, World, text, tool};
use serde_json::Value;

use crate::support::{code, ok, refused, serving};

fn back_up(world: &World, to: &str) -> String {
    let now = world.ours(
        "kubectl-etcdbackup",
        &["now", "--direct", to, "-R", "recipients.txt"],
    );
    ok(&now);
    text(&now.stdout).trim().to_owned()
}

fn verify(world: &World, arguments: &[&str]) -> (i32, Vec<Value>) {
    let mut all = vec!["verify"];
    all.extend(arguments);
    all.extend(["-o", "json"]);
    let output = world.ours("kubectl-etcdbackup", &all);
    let found = serde_json::from_slice(&output.stdout).unwrap_or_default();
    (code(&output), found)
}

#[test]
fn quick_verification_finds_damaged_bytes() {
    let world = serving();
    let folder = world.path("nas");
    std::fs::create_dir(&folder).unwrap();
    let to = format!("file://{}", folder.display());
    let url = back_up(&world, &to);
    let (exit, found) = verify(&world, &[&to]);
    assert_eq!(exit, 0, "{found:?}");
    assert_eq!(found[0]["verdict"], "good");
    let object = std::path::PathBuf::from(url.strip_prefix("file://").unwrap());
    let name = object.file_name().unwrap().to_str().unwrap();
    let kept = folder.join(".verified").join(format!("{name}.json"));
    let kept: Value = serde_json::from_slice(&std::fs::read(kept).unwrap()).unwrap();
    assert_eq!(kept["depth"], "quick");
    let mut bytes = std::fs::read(&object).unwrap();
    bytes[1000] ^= 1;
    std::fs::write(&object, bytes).unwrap();
    let (exit, found) = verify(&world, &[&url]);
    assert_eq!(exit, 65, "{found:?}");
    assert!(
        found[0]["findings"][0]
            .as_str()
            .unwrap()
            .contains("manifest")
    );
    let (exit, found) = verify(&world, &[&url, "--deep", "-i", "key.txt"]);
    assert_eq!((exit, &found[0]["verdict"]), (65, &"failed".into()));
    std::fs::remove_dir_all(folder.join(".manifest")).unwrap();
    let (exit, found) = verify(&world, &[&url]);
    assert_eq!((exit, &found[0]["verdict"]), (1, &"unproven".into()));
    // Verification records are not listed as backups.
    let list = world.ours("kubectl-etcdbackup", &["list", &to, "-o", "name"]);
    assert_eq!(text(&list.stdout).lines().count(), 1);
}

#[test]
fn backups_with_the_same_result_share_one_entry() {
    let world = serving();
    let place = "s3://backups/prod";
    let urls = [(); 3].map(|()| back_up(&world, place));
    for manifest in world.s3.keys(BUCKET, "prod/.manifest") {
        world.s3.remove(BUCKET, &manifest);
    }
    let verified = world.ours("kubectl-etcdbackup", &["verify", place, "--all"]);
    assert_eq!(code(&verified), 1);
    let shown = text(&verified.stdout);
    let first = format!("unproven: {} and 2 more\n", urls[2]);
    assert!(shown.starts_with(&first), "{shown}");
    assert_eq!(shown.matches("`--deep -i key.txt`").count(), 1, "{shown}");
}

#[test]
fn a_real_backup_passes_deep_verification_and_a_drill() {
    let world = World::with_etcd();
    let url = back_up(&world, "s3://backups/prod");
    let etcd = tool("etcd-3.5/etcd").display().to_string();
    let flags = ["--drill", "-i", "key.txt", "--etcd", &etcd];
    let mut arguments = vec!["s3://backups/prod", "--all"];
    arguments.extend(flags);
    let (exit, found) = verify(&world, &arguments);
    assert_eq!(exit, 0, "{found:#?}");
    assert_eq!(found.len(), 1);
    assert_eq!(found[0]["url"], url.as_str());
    let drill = found[0]["drill"]["assertions"].as_array().unwrap();
    let names: Vec<&str> = drill
        .iter()
        .map(|one| {
            assert_eq!(one["outcome"], "ok", "{one}");
            one["name"].as_str().unwrap()
        })
        .collect();
    assert_eq!(
        names,
        [
            "revision", "hash-kv", "health", "alarms", "keys", "members", "write"
        ]
    );
    // The record of the backup, and that of the drill, which stays longer.
    for folder in ["prod/.verified", "prod/.verified/drills"] {
        assert_eq!(world.s3.keys(BUCKET, folder).len(), 1, "{folder}");
    }
    let list = ["list", "s3://backups/prod", "--drill", "-o", "name"];
    let drills = world.ours("kubectl-etcdbackup", &list);
    assert_eq!(text(&drills.stdout), format!("{url}\n"));
    let wrong = world.shell("age-keygen -o other.txt 2>/dev/null");
    ok(&wrong);
    let (exit, found) = verify(&world, &[&url, "--deep", "-i", "other.txt"]);
    assert_eq!((exit, &found[0]["verdict"]), (1, &"unproven".into()));
    let arguments = ["verify", &url, "--deep", "-i", "other.txt"];
    let shown = text(&world.ours("kubectl-etcdbackup", &arguments).stdout);
    let hint = "hint: this backup is encrypted for other keys";
    assert!(shown.contains(hint), "{shown}");
}

#[test]
fn only_the_same_checks_clear_a_suspicious_drill() {
    let world = World::with_etcd();
    let place = "s3://backups/prod";
    back_up(&world, place);
    world.forget_ca();
    let etcd = tool("etcd-3.5/etcd").display().to_string();
    let deep = [place, "--deep", "-i", "key.txt"];
    let drill = [place, "--drill", "-i", "key.txt", "--etcd", &etcd];
    let (_, mut found) = verify(&world, &deep);
    let (key, mut record) = (
        world.s3.keys(BUCKET, "prod/.verified").remove(0),
        found.remove(0),
    );
    record["depth"] = "drill".into();
    record["verdict"] = "suspicious".into();
    // Only a drill with kube-apiserver has the first of these checks.
    for (finding, after_drill) in [("drill: secrets: wrong key", 1), ("drill: keys: lost", 0)] {
        record["findings"] = vec![finding].into();
        world.s3.put(BUCKET, &key, record.to_string().as_bytes());
        let (exit, found) = verify(&world, &deep);
        assert_eq!(exit, 1, "{found:?}");
        assert!(found[0]["findings"].to_string().contains(finding));
        let status = text(&world.ours("kubectl-etcdbackup", &["status", place]).stdout);
        assert!(
            status.contains("`suspicious`") && status.contains("--drill"),
            "{status}"
        );
        assert!(!status.contains("--deep"), "{status}");
        assert_eq!(verify(&world, &drill).0, after_drill, "{finding}");
    }
}

#[test]
fn a_verification_without_a_talosconfig_says_that_the_signature_was_not_checked() {
    let world = serving();
    back_up(&world, "s3://backups/prod");
    let mut verify = world.command(e2e::programs().join("kubectl-etcdbackup"));
    verify
        .args(["verify", "s3://backups/prod"])
        .env("TALOSCONFIG", "");
    let verified = verify.output().unwrap();
    ok(&verified);
    let notes = text(&verified.stderr);
    assert!(notes.contains("signatures are not checked"), "{notes}");
}

#[test]
fn drills_run_from_files_and_pipes_and_leave_nothing() {
    let world = World::with_etcd();
    ok(&world.ours("talosctl-snapshot-take", &["-o", "db.snapshot"]));
    let spool = world.path("spool");
    std::fs::create_dir(&spool).unwrap();
    let etcd = tool("etcd-3.5/etcd");
    let drilled = world.shell(&format!(
        "export TMPDIR=spool
         talosctl-snapshot-inspect drill db.snapshot --etcd {0}
         talosctl-snapshot-inspect drill --etcd {0} <db.snapshot",
        etcd.display()
    ));
    ok(&drilled);
    let shown = text(&drilled.stdout);
    assert_eq!(shown.matches("was restored").count(), 2, "{shown}");
    assert_eq!(std::fs::read_dir(&spool).unwrap().count(), 0);
    let older = tool("etcd-3.4/etcd").display().to_string();
    let arguments = ["drill", "db.snapshot", "--etcd", &older];
    refused(
        &world.ours("talosctl-snapshot-inspect", &arguments),
        78,
        "`etcdutl` is not on PATH",
    );
    let missing = ["drill", "db.snapshot", "--etcd", "/nowhere/etcd"];
    refused(
        &world.ours("talosctl-snapshot-inspect", &missing),
        78,
        "/nowhere/etcd",
    );
    let mut damaged = std::fs::read(world.path("db.snapshot")).unwrap();
    let middle = damaged.len() / 2;
    damaged[middle] ^= 1;
    std::fs::write(world.path("damaged"), damaged).unwrap();
    let etcd = etcd.display().to_string();
    let arguments = ["drill", "damaged", "--etcd", &etcd];
    refused(
        &world.ours("talosctl-snapshot-inspect", &arguments),
        65,
        "damaged",
    );
}
