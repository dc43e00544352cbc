//! Restores that are disturbed: by a connection that breaks during the bootstrap, or by someone else
//! who restores the same cluster.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use talos_sim::Fault;

use super::*;
use crate::support::{code, refused};

const UPLOADED: &str = "/var/lib/etcd.snapshot";

/// Restores etcd while the next Bootstrap call on the node has this fault.
fn disturbed(fault: Fault) -> (World, String) {
    let world = all_lost();
    let inject = world.talos.inject_on(0, "Bootstrap", fault, Some(1));
    inject.unwrap();
    let done = bootstrap(&world, 0, &["db.snapshot", "--restore-timeout", "90s"]);
    ok(&done);
    (world, said(&done))
}

fn bootstrap_calls(world: &World) -> usize {
    let calls = changes(world).into_iter();
    calls.filter(|call| call.method == "Bootstrap").count()
}

#[test]
fn a_bootstrap_request_that_was_lost_is_sent_again() {
    let (world, shown) = disturbed(Fault::Reset(0));
    assert!(shown.contains("sending it again"), "{shown}");
    assert_eq!(bootstrap_calls(&world), 1);
}

#[test]
fn a_bootstrap_request_whose_response_was_lost_is_not_repeated() {
    let (world, shown) = disturbed(Fault::Reset(1));
    assert!(!shown.contains("sending it again"), "{shown}");
    assert_eq!(bootstrap_calls(&world), 1);
}

/// Two people start to restore on these nodes at the same moment. Returns their outputs.
fn restored_at_once(world: &World, nodes: [usize; 2]) -> [Output; 2] {
    std::thread::scope(|scope| {
        let runs = nodes.map(|node| scope.spawn(move || bootstrap(world, node, &["db.snapshot"])));
        runs.map(|run| run.join().unwrap())
    })
}

#[test]
fn one_of_two_restores_on_the_same_node_succeeds_and_the_node_does_not_crash() {
    let world = backed_up();
    let before = world.talos.hash_live_keys(0).unwrap();
    world.talos.wipe_nodes(0..3).unwrap();
    await_preparing(&world, 0..3);
    forget(&world);
    let boot = world.talos.boot_id(0);
    let outputs = restored_at_once(&world, [0, 0]);
    let codes = outputs.each_ref().map(code);
    let shown = outputs.each_ref().map(said);
    // The second one may start so late that it only waits for the first one.
    assert!(codes.contains(&0), "{shown:?}");
    assert!(codes.iter().all(|code| [0, 75].contains(code)), "{shown:?}");
    assert_eq!(bootstrap_calls(&world), 1);
    assert_eq!(world.talos.boot_id(0), boot);
    world.talos.await_healthy(0).unwrap();
    assert_eq!(world.talos.hash_live_keys(0).unwrap(), before);
}

#[test]
fn one_of_two_restores_on_different_nodes_succeeds() {
    let world = all_lost();
    let outputs = restored_at_once(&world, [1, 0]);
    let shown = outputs.each_ref().map(said);
    let successes = outputs.iter().filter(|output| code(output) == 0);
    assert_eq!(successes.count(), 1, "{shown:?}");
    assert_eq!(bootstrap_calls(&world), 1);
    // Nobody is told to replace the snapshot of the other person.
    assert!(!shown.concat().contains(" instead"), "{shown:?}");
}

#[test]
fn a_restore_is_refused_while_someone_else_uploads_a_snapshot() {
    let world = all_lost();
    for (uploading, options) in [(0, &[][..]), (1, &[]), (1, &["--ignore-upload"])] {
        let other = world.talos.address(1);
        let mut arguments = vec!["db.snapshot"];
        for option in options {
            arguments.extend([*option, other.as_str()]);
        }
        let ended = AtomicBool::new(false);
        let output = std::thread::scope(|scope| {
            scope.spawn(|| {
                for size in (100_000..).step_by(1000) {
                    if ended.load(Ordering::Relaxed) {
                        break;
                    }
                    world.talos.add_file(uploading, UPLOADED, size).unwrap();
                    std::thread::sleep(Duration::from_millis(50));
                }
            });
            let output = bootstrap(&world, 0, &arguments);
            ended.store(true, Ordering::Relaxed);
            output
        });
        refused(&output, 75, "receiving a snapshot from someone else");
        assert_eq!(changes(&world), []);
        world.talos.wipe(uploading).unwrap();
        await_preparing(&world, [uploading]);
    }
}
