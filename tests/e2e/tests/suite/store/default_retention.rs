//! A bucket with a default retention locks every object, and wants a checksum with every upload.

use std::time::Duration;

use e2e::{ACCESS_KEY, BUCKET, SECRET_KEY, World, text};
use s3_sim::{Operation, Policy, Rules, S3Sim};

use crate::backup::configs::{as_role, config};
use crate::catalogue::prune::{at, set_clock};
use crate::support::{IN_PARTS, SIZE, backed_up, check_pull, ok, sample};

const PLACE: &str = "s3://backups/prod";
const RETENTION: Duration = Duration::from_secs(14 * 86_400);

fn world(size: usize) -> World {
    let talos = talos_sim::Simulator::builder()
        .snapshot_bytes(sample(size))
        .start()
        .unwrap();
    let s3 = S3Sim::builder()
        .bucket_with_default_retention(BUCKET, RETENTION)
        .credentials(ACCESS_KEY, SECRET_KEY)
        .start();

    World::of(talos, s3)
}

#[test]
fn a_write_only_key_stores_a_backup_in_parts() {
    let size = 12 << 20;
    let world = world(size);
    world.s3.set_rules(Rules::b2());
    world.s3.allow(ACCESS_KEY, SECRET_KEY, Policy::write_only());

    ok(&backed_up(&world, &[PLACE], &IN_PARTS));

    let requests = world.s3.requests();
    assert!(
        requests
            .iter()
            .any(|request| request.operation == Operation::UploadPart)
    );
    assert_eq!(world.s3.all_keys(BUCKET).len(), 3);
}

#[test]
fn every_kind_of_object_is_stored() {
    let world = world(SIZE);
    as_role(&world, "os:admin");
    (0..3).for_each(|node| world.talos.set_machine_config(node, &config(&world, node)));

    ok(&backed_up(&world, &[PLACE], &[]));
    // The second `verify` replaces the record of the first.
    ok(&world.shell(
        "kubectl-etcdbackup verify s3://backups/prod
         kubectl-etcdbackup verify s3://backups/prod
         kubectl-etcdbackup copy s3://backups/prod s3://backups/copy
         kubectl-etcdbackup copy s3://backups/prod s3://backups/new -i key.txt -R recipients.txt",
    ));
    ok(&world.shell("kubectl-etcdbackup configs save s3://backups/prod -R recipients.txt"));

    for request in world.s3.requests() {
        assert_ne!(request.status, Some(400), "{request:?}");
    }
    for key in world.s3.all_keys(BUCKET) {
        assert!(world.s3.locked_until(BUCKET, &key).is_some(), "{key}");
    }
    check_pull(&world, &world.s3.keys(BUCKET, "new")[0], SIZE).unwrap();
}

#[test]
fn prune_waits_for_the_locks_of_backups_and_records() {
    let world = world(SIZE);
    let run = |day: u8, command: &str| {
        let time = format!("2026-01-{day:02}T00:00:00Z");
        let arguments: Vec<&str> = command.split(' ').chain([PLACE]).collect();
        set_clock(&world, &time);

        let output = at(&world, &time, &arguments).output().unwrap();
        ok(&output);
        text(&output.stdout)
    };
    let now = "now --direct -R recipients.txt --cluster-name prod";
    let prune = "prune --keep-last 1 --min-keep 1 --delete --allow-no-keep-within --orphans";
    run(1, now);
    run(10, "verify");
    run(11, now);
    run(11, "verify");

    let shown = run(12, prune);
    assert!(shown.contains("locked until 2026-01-15"), "{shown}");
    assert_eq!(world.s3.keys(BUCKET, "prod").len(), 2);

    // The record of the first backup is still locked.
    run(16, prune);
    run(17, prune);
    assert_eq!(world.s3.keys(BUCKET, "prod").len(), 1);
    let with_record = world.s3.all_keys_ever(BUCKET).len();

    run(26, prune);
    assert_eq!(world.s3.all_keys_ever(BUCKET).len(), with_record - 1);
}
