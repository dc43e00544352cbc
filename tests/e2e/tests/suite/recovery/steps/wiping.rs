//! `talosctl-recover-wipe`: which nodes can be wiped, and which are refused.

use super::*;
use crate::support::refused;

fn wipe(world: &World, which: &[usize], more: &[&str]) -> Output {
    let names = nodes(world, which);
    let arguments = [&["-n", &names, "--restore-from", "db.snapshot"], more].concat();
    run(world, "talosctl-recover-wipe", &arguments)
}

#[test]
fn a_cluster_without_quorum_is_wiped_and_restored() {
    let world = backed_up();
    let before = world.talos.hash_live_keys(0).unwrap();
    world.talos.stop_node(2).unwrap();
    world.talos.wipe(1).unwrap();
    let lost = world.talos.address(2);
    let gone = ["--lost", &lost];
    // The database may be newer than the backup. Whether the program can compare them depends on
    // the state of etcd.
    let dry = wipe(&world, &[0], &[&gone[..], &["--dry-run"]].concat());
    let shown = said(&dry);
    assert!(
        shown.contains("wipe EPHEMERAL") || shown.contains("--lose-database"),
        "{shown}"
    );
    forget(&world);
    let first = world.talos.address(0);
    let all = [&gone[..], &["--lose-database", &first]].concat();
    refused(&wipe(&world, &[0], &all), 2, "--confirm prod");
    refused(
        &wipe(&world, &[0], &[&all[..], &["--confirm", "dev"]].concat()),
        2,
        "this cluster is named `prod`",
    );
    assert_eq!(changes(&world), []);
    ok(&wipe(
        &world,
        &[0],
        &[&all[..], &["--confirm", "prod"]].concat(),
    ));
    ok(&bootstrap(&world, 0, &["db.snapshot", "--lost", &lost]));
    assert_eq!(world.talos.hash_live_keys(1).unwrap(), before);
    assert_eq!(bootstrapped(&world).len(), 1);
}

#[test]
fn an_intact_majority_is_never_wiped() {
    let world = backed_up();
    for node in 0..3 {
        world.talos.hold_up(node, talos_sim::HeldUp::Time);
    }
    world.talos.power_cut().unwrap();
    world.talos.power_back().unwrap();
    forget(&world);
    let intact = wipe(&world, &[0, 1, 2], &["--confirm", "prod"]);
    refused(&intact, 1, "3 of 3 control plane nodes have intact data");
    reviewed(&world, "recover/wipe-intact-majority", &intact);
    assert_eq!(changes(&world), []);
}

#[test]
fn with_a_quorum_only_one_unneeded_member_can_be_wiped() {
    let world = backed_up();
    forget(&world);
    let two = wipe(&world, &[0, 1], &["--confirm", "prod"]);
    refused(&two, 1, "only one node can be wiped at a time");
    reviewed(&world, "recover/wipe-two-with-quorum", &two);
    refused(
        &wipe(
            &world,
            &[0],
            &["--discard-cluster", "dev", "--confirm", "prod"],
        ),
        2,
        "this cluster is named `prod`",
    );
    assert_eq!(changes(&world), []);
    let wiped = wipe(&world, &[2], &["--confirm", "prod"]);
    ok(&wiped);
    reviewed(&world, "recover/wipe-one-with-quorum", &wiped);
    // Talos stops its API during the reset, so later events are not shown.
    let progress = said(&wiped);
    for reported in ["stopping pods", "stopping etcd", "disconnected"] {
        assert!(progress.contains(reported), "{reported}: {progress}");
    }
    world.talos.await_healthy(2).unwrap();
    world.talos.stop_node(2).unwrap();
    forget(&world);
    let second = wipe(&world, &[1], &["--confirm", "prod"]);
    refused(&second, 1, "is needed for the quorum");
    reviewed(&world, "recover/wipe-second-with-quorum", &second);
    assert_eq!(changes(&world), []);
}

#[test]
fn a_wrongly_restored_cluster_can_be_discarded_by_its_name() {
    let world = backed_up();
    let before = world.talos.hash_live_keys(0).unwrap();
    world.fill(50);
    forget(&world);
    let discard = ["--discard-cluster", "prod", "--confirm", "prod"];
    let wiped = wipe(&world, &[0, 1, 2], &discard);
    ok(&wiped);
    reviewed(&world, "recover/wrong-snapshot-wiped", &wiped);
    for node in 0..3 {
        assert!(!world.talos.has_etcd_data(node), "node {node}");
    }
    let right = bootstrap(&world, 0, &["db.snapshot"]);
    ok(&right);
    reviewed(&world, "recover/right-snapshot-restored", &right);
    assert_eq!(world.talos.hash_live_keys(2).unwrap(), before);
    assert_eq!(bootstrapped(&world).len(), 1);
}

#[test]
fn empty_nodes_are_skipped_and_local_data_stops_the_wipe() {
    let world = all_lost();
    let done = wipe(&world, &[0, 1, 2], &["--confirm", "prod"]);
    ok(&done);
    assert!(said(&done).contains("nothing to do"), "{}", said(&done));
    reviewed(&world, "recover/wipe-empty", &done);
    assert_eq!(changes(&world), []);
    let world = backed_up();
    for path in ["/var/lib/longhorn/disk", "/var/openebs/local/disk"] {
        world.talos.add_file(2, path, 5_000_000).unwrap();
    }
    forget(&world);
    let local = wipe(&world, &[2], &["--confirm", "prod"]);
    refused(&local, 1, "/var/lib/longhorn (");
    reviewed(&world, "recover/wipe-local-volumes", &local);
    refused(&wipe(&world, &[2], &[]), 1, "/var/openebs (");
    assert_eq!(changes(&world), []);
    ok(&wipe(
        &world,
        &[2],
        &["--lose-local-data", "--dry-run", "--confirm", "prod"],
    ));
    assert_eq!(changes(&world), []);
}

#[test]
fn a_read_only_role_is_refused_before_the_survey() {
    let world = backed_up();
    for role in ["os:operator", "os:reader"] {
        let config = world.talos.talosconfig(&[role]).unwrap();
        config.write(&world.path("talosconfig")).unwrap();
        forget(&world);
        refused(&wipe(&world, &[2], &["--confirm", "prod"]), 77, role);
        refused(&bootstrap(&world, 2, &["db.snapshot"]), 77, role);
        assert_eq!(world.talos.calls(), []);
        // A dry run is allowed, and warns that the wipe itself needs another role.
        let dry = wipe(&world, &[2], &["--dry-run"]);
        assert!(said(&dry).contains("needs role os:admin"), "{}", said(&dry));
    }
}

#[test]
fn forbidden_changes_fail_a_test() {
    let world = backed_up();
    // Register a dry run, during which any change is forbidden.
    let dry = talos_sim::Intent {
        dry_run: true,
        ..talos_sim::Intent::default()
    };
    let said = world.talos.record().using(dry);
    ok(&wipe(&world, &[2], &["--confirm", "prod"]));
    drop(said);
    let end = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| drop(world)));
    let words = end.unwrap_err();
    let words = words.downcast_ref::<String>().unwrap();
    assert!(
        words.starts_with("Reset on cp-3: a dry run changes nothing"),
        "{words}"
    );
}

#[test]
fn a_backup_in_the_store_is_verified_before_the_wipe() {
    let world = backed_up();
    let push = [
        "-f",
        "db.snapshot",
        "s3://backups/prod",
        "-R",
        "recipients.txt",
    ];
    let named = ["--cluster-name", "prod"];
    ok(&world.ours("talosctl-snapshot-push", &[&push[..], &named].concat()));
    let third = world.talos.address(2);
    let wipe = |more: &[&str]| {
        let from = ["-n", &third, "--restore-from", "s3://backups/prod"];
        let arguments = [&from[..], more].concat();
        run(&world, "talosctl-recover-wipe", &arguments)
    };
    refused(&wipe(&["--confirm", "prod"]), 78, "-i");
    assert_eq!(changes(&world), []);
    let key = ["-i", "key.txt", "--confirm", "prod"];
    ok(&wipe(&[&key[..], &["--dry-run"]].concat()));
    assert_eq!(changes(&world), []);
    ok(&wipe(&key));
    world.talos.await_healthy(2).unwrap();
    assert_eq!(changes(&world).len(), 1);
    // The restore reads a file or stdin. For a URL, the error shows the pipeline to use.
    let bootstrap = bootstrap(&world, 2, &["s3://backups/prod"]);
    refused(&bootstrap, 2, "talosctl-snapshot-pull s3://backups/prod");
}

#[test]
fn workers_init_nodes_and_unknown_nodes_are_refused() {
    let world = world(builder().workers(1).init_node(1).start().unwrap());
    world.fill(100);
    ok(&world.ours("talosctl-snapshot-take", &["-o", "db.snapshot"]));
    forget(&world);
    let worker = world.talos.address(3);
    for (node, exit, word, name) in [
        (worker.as_str(), 2, "worker", "worker"),
        (&world.talos.address(1), 1, "type `init`", "init"),
        ("192.0.2.7", 2, "no control plane node 192.0.2.7", "unknown"),
    ] {
        let arguments = [
            "-n",
            node,
            "--restore-from",
            "db.snapshot",
            "--confirm",
            "prod",
        ];
        let output = run(&world, "talosctl-recover-wipe", &arguments);
        refused(&output, exit, word);
        reviewed(&world, &format!("recover/wipe-{name}"), &output);
    }
    assert_eq!(changes(&world), []);
}

#[test]
fn only_the_etcd_partition_is_wiped() {
    let version = "1.14.0".parse().unwrap();
    let world = world(builder().version(version).etcd_partition().start().unwrap());
    world.fill(100);
    ok(&world.ours("talosctl-snapshot-take", &["-o", "db.snapshot"]));
    forget(&world);
    let done = wipe(&world, &[2], &["--confirm", "prod"]);
    ok(&done);
    reviewed(&world, "recover/wipe-etcd-partition", &done);
    let wiped: Vec<Arguments> = changes(&world)
        .into_iter()
        .filter(|call| call.method == "Reset")
        .map(|call| call.arguments)
        .collect();
    assert!(
        matches!(wiped.as_slice(), [Arguments::Reset { wipe, .. }] if wipe == &["ETCD"]),
        "{wiped:?}"
    );
}
