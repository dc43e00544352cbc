//! `status`: the health of backups, from the cluster, the store or both.

use e2e::golden::{compare, filtered, replaced};
use e2e::{ACCESS_KEY, BUCKET, SECRET_KEY, World, text};
use s3_sim::{Effect, Fault, Operation, Policy};
use serde_json::Value;

use crate::backup::in_cluster::{Cluster, empty, installed, installed_around};
use crate::support::{IN_PARTS, backed_up, code, ok, refused};

fn json(cluster: &Cluster, arguments: &[&str]) -> (i32, Value) {
    let run = cluster.run(&[&["status", "-o", "json"], arguments].concat());
    let code = code(&run);
    (code, serde_json::from_slice(&run.stdout).unwrap())
}

/// Removes line breaks, which depend on the length of names.
fn one_line(shown: &[u8]) -> String {
    let text = text(shown);
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Replaces everything that differs between runs.
fn screen(cluster: &Cluster, shown: &str) -> String {
    let text = filtered(&cluster.world, shown);
    let text = replaced(&text, r"\b\d+\.\ds\b", "$$TOOK");
    let text = replaced(&text, r"\b\d+(s|m|h|d)(\d+(m|h))?\b", "$$AGE");
    let text = replaced(&text, r"\d+\.\d [KMG]iB", "$$SIZE");
    let text = replaced(&text, r"age:[0-9a-f]{16}", "$$RECIPIENT");
    let text = replaced(&text, r"127\.\d+\.\d+\.\d+:6443", "$$API");
    // Column widths depend on the replaced values.
    replaced(&text, r" {2,}", "  ")
}

/// Creates a cluster with a backup that was decrypted and verified.
pub(crate) fn verified() -> Cluster {
    let cluster = installed_around(World::with_etcd());
    ok(&cluster.run(&["now", "-q"]));
    verify(&cluster, "os:reader");
    cluster
}

/// Verifies the newest backup with an identity that has this role.
fn verify(cluster: &Cluster, role: &str) {
    let talosconfig = cluster.world.talos.talosconfig(&[role]).unwrap();
    talosconfig.write(&cluster.world.path("verifier")).unwrap();
    let verify = ["verify", "s3://backups/prod", "--deep", "-i", "key.txt"];
    ok(&cluster.run(&[&verify[..], &["--talosconfig", "verifier"]].concat()));
}

/// Somebody who controls the pod could forge such a result.
#[test]
fn a_verification_that_the_pod_signed_does_not_count() {
    let cluster = installed_around(World::with_etcd());
    ok(&cluster.run(&["now", "-q"]));
    verify(&cluster, "os:etcd:backup");
    let (code, found) = json(&cluster, &[]);
    assert_eq!(code, 1);
    assert!(found["destinations"][0]["verified"].is_null(), "{found}");
    verify(&cluster, "os:reader");
    assert_eq!(json(&cluster, &[]).0, 0);
}

#[test]
fn after_a_backup_and_its_verification_everything_is_fresh() {
    let cluster = verified();
    let run = cluster.run(&["status"]);
    ok(&run);
    compare("status/fresh.txt", &screen(&cluster, &text(&run.stdout)));
    let (code, found) = json(&cluster, &[]);
    assert_eq!(code, 0);
    assert_eq!(found["schedule"]["intervalSeconds"], 3600);
    assert_eq!(found["runs"][0]["state"], "succeeded");
    assert_eq!(found["runs"][0]["report"]["receipt"]["cluster"], "prod");
    let place = &found["destinations"][0];
    assert_eq!(place["destination"], "s3://backups/prod");
    assert_eq!(
        (&place["snapshots"], &place["verified"]["verdict"]),
        (&1.into(), &"good".into())
    );
    assert!(place["drilled"].is_null());
    assert_eq!(place["newest"]["encrypted"], true);
}

#[test]
fn a_missing_backup_is_stale_and_the_failed_run_is_shown() {
    let cluster = installed();
    let wrong =
        |one: &mut Value| one["data"]["ETCDBACKUP_DESTINATION"] = "s3://nobodys/prod".into();
    let settings = ("etcdbackup", "etcdbackup");
    cluster
        .kubernetes
        .edit("configmaps", settings, wrong)
        .unwrap();
    assert_eq!(code(&cluster.run(&["now", "-q"])), 78);
    let run = cluster.run(&["status", "s3://backups/prod"]);
    assert_eq!(code(&run), 1);
    let shown = one_line(&run.stdout);
    assert!(
        shown.contains("warning: the last run failed: PutObject of `s3://nobodys/"),
        "{shown}"
    );
    assert!(
        shown.starts_with("stale: s3://backups/prod: there is no good backup hint: check the bucket and the prefix. If they are correct, run a backup"),
        "{shown}"
    );
    assert!(text(&run.stdout).ends_with("\nSTALE\n"), "{shown}");
}

#[test]
fn the_store_is_shown_without_a_cluster_and_the_cluster_without_a_store() {
    let cluster = verified();
    let config = cluster.world.path(".kube/config");
    std::fs::remove_file(&config).unwrap();
    let run = cluster.run(&["status", "s3://backups/prod", "--max-age", "1h"]);
    ok(&run);
    let shown = one_line(&run.stdout);
    assert!(
        shown.contains("not checked: Kubernetes cluster: no kubeconfig") && shown.contains("FRESH"),
        "{shown}"
    );
    // Without a schedule, a backup may be a day old.
    let status = |hours| {
        let later = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(hours);
        let mut status = cluster.command(&["status", "s3://backups/prod"]);
        status.env("ETCDBACKUP_TEST_CLOCK", later.to_string());
        code(&status.output().unwrap())
    };
    assert_eq!((status(23), status(25)), (0, 1));
    let nothing = cluster.run(&["status"]);
    refused(&nothing, 78, "no kubeconfig");
    refused(
        &nothing,
        78,
        "kubectl etcdbackup status s3://BUCKET/PREFIX`",
    );
    let other = installed();
    let mut blind = other.command(&["status"]);
    let run = blind
        .env("AWS_SECRET_ACCESS_KEY", "wrong")
        .output()
        .unwrap();
    assert_eq!(code(&run), 69);
    let shown = one_line(&run.stdout);
    assert!(shown.contains("Next run: in "), "{shown}");
    assert!(
        shown.contains("not checked: s3://backups/prod: ListObjectsV2"),
        "{shown}"
    );
}

#[test]
fn an_old_backup_and_a_suspended_cron_job_are_shown() {
    let cluster = installed();
    ok(&cluster.run(&["now", "-q"]));
    let suspended = |one: &mut Value| one["spec"]["suspend"] = true.into();
    let cron_job = ("etcdbackup", "etcdbackup");
    cluster
        .kubernetes
        .edit("cronjobs.batch", cron_job, suspended)
        .unwrap();
    std::thread::sleep(std::time::Duration::from_millis(1100));
    let (code, found) = json(&cluster, &["--max-age", "0s"]);
    assert_eq!(code, 1);
    assert!(
        found["stale"][0]
            .as_str()
            .unwrap()
            .contains("old, more than 0s")
    );
    assert!(found["warnings"].to_string().contains("is suspended"));
    assert!(found["schedule"]["nextRun"].is_null());
    let none = empty();
    let (code, found) = json(&none, &["s3://backups/prod"]);
    assert_eq!(code, 1);
    assert!(
        found["unseen"]
            .to_string()
            .contains("there is no backup CronJob")
    );
}

/// Creates a cluster with a backup and an unfinished upload of a failed run.
fn left_over() -> Cluster {
    let cluster = installed_around(World::serving(crate::support::sample(12 << 20)));
    ok(&cluster.run(&["now", "-q"]));
    let s3 = &cluster.world.s3;
    let denied = || Effect::Status(403, "AccessDenied".to_owned());
    s3.inject(Fault::new(Operation::UploadPart, denied()));
    s3.inject(Fault::new(Operation::AbortMultipartUpload, denied()).times(20));
    let broken = backed_up(&cluster.world, &["s3://backups/prod"], &IN_PARTS);
    assert_ne!(code(&broken), 0);
    s3.clear_faults();
    assert_eq!(s3.uploads(BUCKET).len(), 1);
    cluster
}

#[test]
fn an_unfinished_upload_is_shown_with_the_rule_that_removes_it() {
    let cluster = left_over();
    let upload = cluster.world.s3.uploads(BUCKET).remove(0);
    let (_, found) = json(&cluster, &[]);
    let place = &found["destinations"][0];
    let told = &place["openUploads"][0];
    assert_eq!(told["key"], upload.key.as_str());
    assert_eq!(told["uploadId"], upload.id.as_str());
    assert!(told["ageSeconds"].as_i64().unwrap() < 300, "{told}");
    assert_eq!(
        place["lifecycleRule"].to_string(),
        r#"{"AbortIncompleteMultipartUpload":{"DaysAfterInitiation":1},"Filter":{"Prefix":"prod/"},"ID":"etcdbackup-open-uploads","Status":"Enabled"}"#
    );
    // A young upload may belong to a running backup.
    assert!(!found["notes"].to_string().contains("unfinished upload"));
    let young = text(&cluster.run(&["status"]).stdout);
    assert!(!young.contains("upload"), "{young}");
    let later = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(75);
    let mut command = cluster.command(&["status", "--max-age", "7d"]);
    let run = command
        .env("ETCDBACKUP_TEST_CLOCK", later.to_string())
        .output()
        .unwrap();
    assert_eq!(code(&run), 1, "the backup was never verified");
    let shown = text(&run.stdout);
    assert!(shown.contains("1 unfinished upload"), "{shown}");
    compare("status/left-over.txt", &screen(&cluster, &shown));
}

#[test]
fn uploads_that_cannot_be_listed_do_not_hide_the_rest() {
    let cluster = left_over();
    let reading = Policy::read_only();
    let s3 = &cluster.world.s3;
    s3.allow(ACCESS_KEY, SECRET_KEY, reading);
    let (_, found) = json(&cluster, &[]);
    assert_eq!(found["stale"], serde_json::json!([]));
    let place = &found["destinations"][0];
    assert!(place["openUploads"].is_null() && place["lifecycleRule"].is_null());
    let unseen = found["unseen"].to_string();
    assert!(
        unseen.contains("s3://backups/prod: open uploads: ListMultipartUploads"),
        "{unseen}"
    );
    assert_eq!(place["snapshots"], 1);
}

#[test]
fn missing_machine_configs_are_noted() {
    let cluster = verified();
    let missing = "note: s3://backups/prod: no machine configs are saved";
    let status = || {
        let run = cluster.run(&["status"]);
        ok(&run);
        text(&run.stdout)
    };
    let put = |cluster_name: &str| {
        let name = "cp-1_10.0.0.1-2026-01-01T00:00:00.000Z-0123456789abcdef";
        let key = format!("prod/.configs/{cluster_name}/{name}.yaml");
        cluster.world.s3.put(BUCKET, &key, b"x");
    };
    put("other");
    let shown = status();
    assert!(shown.contains(missing), "{shown}");
    assert!(shown.ends_with("\nFRESH\n"), "{shown}");
    put("prod");
    let shown = status();
    assert!(!shown.contains(missing), "{shown}");
}
