//! Breaking a cluster, and asking whether it works again.

use std::net::TcpStream;
use std::time::{Duration, Instant};

use talos_sim::{APID_PORT, Simulator};

use super::Disaster;
use super::strikes::{back_up, write_talosconfig};
use crate::etcd_keys::await_quorum;
use crate::{Outcome as _, World, tool};

/// A machine config without encryption keys, because the objects in etcd are not encrypted.
const CONFIG: &str =
    "version: v1alpha1\nmachine:\n  type: controlplane\ncluster:\n  clusterName: prod\n";
/// Pause between two checks of a cluster that is recovering.
pub(super) const POLL: Duration = Duration::from_millis(500);

/// A cluster after a disaster.
pub struct Exercise {
    /// The cluster, with its newest backup in `s3://backups/prod`.
    pub world: World,
    /// Hash of all keys before the disaster.
    keys: u64,
}

impl Disaster {
    /// Starts a cluster, backs it up and breaks it.
    ///
    /// # Panics
    /// When one of these steps fails.
    pub fn start(&self) -> Exercise {
        let builder = Simulator::builder()
            .etcd(&tool("etcd-3.5/etcd"))
            .cluster_name("prod")
            .machine_config(CONFIG);
        let talos = (self.build)(builder).start().expect("a cluster");
        let world = World::around(talos);

        write_talosconfig(&world, |_| {}).expect("a talosconfig");
        (self.fill)(&world).expect("objects");
        back_up(&world);
        let keys = world.talos.hash_live_keys(0).expect("a hash of all keys");

        (self.strike)(&world).expect(self.name);
        if self.verdict == "degraded" {
            // The disaster may have hit the leader.
            await_quorum(&world, 0);
        }

        Exercise { world, keys }
    }
}

impl Exercise {
    /// What is still broken. Nodes that do not answer count as lost.
    ///
    /// # Panics
    /// When the check cannot be run.
    pub fn problem(&self) -> Option<String> {
        let talos = &self.world.talos;
        let mut check = self.world.command("talosctl-recover-check");
        for node in talos.nodes() {
            if TcpStream::connect((node.address, APID_PORT)).is_err() {
                check.args(["--lost", &node.address.to_string()]);
            }
        }

        let checked = check.assert();
        if checked.exit_code() != 0 {
            return Some(checked.all_text());
        }

        let keys = (0..talos.nodes().len()).find_map(|node| talos.hash_live_keys(node).ok());
        let differs = "etcd works, but keys were lost, changed or added since the disaster";
        (keys != Some(self.keys)).then(|| differs.to_owned())
    }

    /// Like [`Exercise::problem`], after the cluster had `limit` to recover.
    ///
    /// # Panics
    /// When the check cannot be run.
    pub fn problem_after(&self, limit: Duration) -> Option<String> {
        let until = Instant::now() + limit;
        loop {
            let problem = self.problem()?;
            if Instant::now() > until {
                return Some(problem);
            }
            std::thread::sleep(POLL);
        }
    }
}
