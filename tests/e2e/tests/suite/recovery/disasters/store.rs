//! Backups fail or are old, because of wrong settings of the store.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use e2e::text;

use super::{Operator, quoted};
use crate::backup::in_cluster::{NAMESPACE, installed};
use crate::support::{code, ok, serving};

#[test]
fn a_missing_or_wrong_region_is_replaced_by_the_one_in_the_hint() {
    let world = serving();
    world.s3.move_to("eu-central-1");
    for line in [
        "kubectl etcdbackup now --direct s3://backups/prod -R recipients.txt",
        "AWS_REGION=eu-west-1 talosctl-snapshot-pull s3://backups/prod -i key.txt -o db.snapshot",
    ] {
        let mut operator = Operator::runs(&world, line);
        let region = quoted(&operator.screen).find(|text| text.starts_with("--s3-region "));
        let region = region.unwrap_or_else(|| panic!("{}", operator.screen));
        let line = format!("{line} {region}");
        operator.types(&line);
        let screen = &operator.screen;
        assert!(!screen.contains("error:"), "{screen}");
    }
}

/// The secret key of the CronJob was replaced, and nobody noticed for five days.
#[test]
fn stale_backups_come_with_the_cause_of_the_failed_runs() {
    let cluster = installed();
    ok(&cluster.run(&["now", "-q"]));
    let store = (NAMESPACE, "etcdbackup-s3");
    let (kubernetes, world) = (&cluster.kubernetes, &cluster.world);
    let good = kubernetes.get("secrets", store).unwrap();
    let old_key = |secret: &mut serde_json::Value| {
        secret["data"]["AWS_SECRET_ACCESS_KEY"] = BASE64_STANDARD.encode("old").into();
    };
    kubernetes.edit("secrets", store, old_key).unwrap();
    assert_eq!(code(&cluster.run(&["now", "-q"])), 77);
    let later = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(5 * 24);
    let mut status = cluster.command(&["status"]);
    let status = status.env("ETCDBACKUP_TEST_CLOCK", later.to_string());
    let status = status.output().unwrap();
    assert_eq!(code(&status), 1);
    let lines = text(&status.stdout);
    // Line breaks depend on the length of names.
    let shown: Vec<&str> = lines.split_whitespace().collect();
    let shown = shown.join(" ");
    let stale = shown.find("stale: s3://backups/prod: the data in the newest good backup is 5d");
    let repair = shown.find("when the cause of the failed runs below is repaired");
    let cause = shown.find("warning: the last run failed: ");
    assert!(
        stale.is_some() && stale < repair && repair < cause,
        "{shown}"
    );
    assert!(
        shown.contains("hint: check AWS_SECRET_ACCESS_KEY"),
        "{shown}"
    );
    kubernetes.put("secrets", store, good);
    ok(&world.shell("kubectl etcdbackup now"));
}
