//! A cluster in which somebody has deleted objects: a real etcd with the objects of a real
//! Kubernetes cluster, and an API server that serves the remaining ones.

use std::process::Output;

use e2e::etcd_keys::{delete_keys, renew_lease};
use e2e::{Run, World, repository, tool};
use kube_sim::{ADMIN_GROUP, KubeSim};
use talos_sim::Simulator;

use crate::support::ok;

/// Clock of all commands, some minutes after the deletions.
const NOW: &str = "2027-01-01T12:03:00Z";

pub(super) struct Accident {
    pub(super) world: World,
    pub(super) kubernetes: KubeSim,
}

impl Accident {
    /// Deletes all objects whose key in etcd contains one of these words, two minutes ago.
    pub(super) fn deleting(words: &[&str]) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let before = folder.path().join("before.snapshot");
        std::fs::write(&before, e2e::kubernetes::fixture("before")).unwrap();
        let talos = Simulator::builder()
            .control_planes(1)
            .workers(0)
            .etcd(&tool("etcd-3.5/etcd"))
            .restored_from(&before)
            .cluster_name("prod");
        let world = World::around(talos.start().unwrap());
        std::fs::copy(&before, world.path("before.snapshot")).unwrap();
        let config = repository().join("tests/fixtures/controlplane-v1alpha1.yaml");
        std::fs::copy(config, world.path("controlplane.yaml")).unwrap();
        renew_lease(&world, "2027-01-01T12:01:00Z".parse().unwrap());
        delete_keys(&world, words);
        renew_lease(&world, "2027-01-01T12:01:10Z".parse().unwrap());
        ok(&world.ours("talosctl-snapshot-take", &["-o", "after.snapshot"]));
        let after = std::fs::read(world.path("after.snapshot")).unwrap();
        let kubernetes = e2e::kubernetes::serve(&world.talos, &after);
        let kubeconfig = kubernetes.kubeconfig_to_server(&[ADMIN_GROUP]).unwrap();
        e2e::kubernetes::plant(&kubeconfig);
        std::fs::create_dir(world.path(".kube")).unwrap();
        std::fs::write(world.path(".kube/config"), kubeconfig).unwrap();
        Self { world, kubernetes }
    }

    pub(super) fn command(&self, arguments: &str) -> Run {
        let program = e2e::programs().join("kubectl-etcdbackup");
        let mut command = self.world.command(program);
        command
            .arg("restore")
            .args(arguments.split_whitespace())
            .env("ETCDBACKUP_TEST_CLOCK", NOW);
        command
    }

    pub(super) fn restore(&self, arguments: &str) -> Output {
        self.command(arguments).output().unwrap()
    }

    /// Requests that change something.
    pub(super) fn writes(&self) -> Vec<String> {
        let requests = self.kubernetes.requests().into_iter();
        requests.filter(|one| !one.starts_with("GET ")).collect()
    }
}
