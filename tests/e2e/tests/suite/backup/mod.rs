//! Taking a backup, directly and in the cluster.

mod certificates;
pub(crate) mod configs;
mod destinations;
pub(crate) mod in_cluster;
mod interruptions;
mod keygen;
pub(crate) mod other_etcd;
mod pipes;
mod round_trip;
mod routing;
mod talos_faults;

use std::time::{Duration, Instant};

use e2e::World;

/// Flags that upload a snapshot as it is, in parts of 5 MiB.
pub(crate) const IN_PARTS: &str = "--compress none --low-memory";
/// Size of a snapshot that has two parts with [`IN_PARTS`].
pub(crate) const TWO_PARTS: usize = (5 << 20) + 300_000;
/// Size of a snapshot that has three parts with [`IN_PARTS`].
pub(crate) const THREE_PARTS: usize = TWO_PARTS + (5 << 20);

/// An event that takes longer than this will never happen.
const PATIENCE: Duration = Duration::from_secs(120);
/// A redirection that lets [`wait_for_stderr`] read along.
const WATCHED: &str = "2> >(tee stderr.log >&2)";

#[track_caller]
pub(crate) fn wait_until(event: &str, has_happened: impl Fn() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !has_happened() {
        assert!(Instant::now() < deadline, "waited in vain until {event}");
        std::thread::sleep(Duration::from_millis(10));
    }
}

/// Waits until a program that was started with [`WATCHED`] has printed `words`.
#[track_caller]
fn wait_for_stderr(world: &World, words: &str) {
    wait_until(&format!("stderr has `{words}`"), || {
        std::fs::read_to_string(world.path("stderr.log")).is_ok_and(|log| log.contains(words))
    });
}

/// Injects a fault into the snapshots of all three nodes.
pub(crate) fn break_all_nodes(world: &World, fault: &talos_sim::Fault) {
    for node in 0..3 {
        world.talos.inject(node, fault.clone()).unwrap();
    }
}

/// The response of a store to a request that the key may not send.
pub(crate) fn access_denied() -> s3_sim::Effect {
    s3_sim::Effect::Status(403, "AccessDenied".to_owned())
}
