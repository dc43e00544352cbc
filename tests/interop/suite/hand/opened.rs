//! kubectl shows the same for an opened backup as for the cluster that it was taken from.

use super::api_server::ApiServers;
use super::{admin, cluster};
use crate::process::printed;
use crate::worlds::copy_machine_config;

/// Each command shows objects in another way.
const COMMANDS: &[&str] = &[
    "get nodes -o wide",
    "get pods -A -o wide",
    "get deployments,statefulsets,daemonsets,services -A",
    "get pv,pvc -A",
    "get crd -o name",
    "get secrets -n data",
    "get pods -A -l app=postgres -o yaml",
    "get configmaps -n data -o json",
    "get pods -A --field-selector spec.nodeName=cp-1 -o name",
    "describe statefulset postgres -n data",
    "api-resources --api-group=apps",
];

#[test]
fn kubectl_shows_a_backup_like_the_live_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let snapshot = folder.path().join("after.snapshot");
    std::fs::write(&snapshot, e2e::kubernetes::fixture("after")).unwrap();
    let talos = cluster().control_planes(1).workers(0);
    let world = admin(talos.restored_from(&snapshot));
    let servers = ApiServers::over(&world);
    copy_machine_config(&world, "controlplane-documents.yaml");
    world.run("talosctl-snapshot-take -o db.snapshot").success();

    for command in COMMANDS {
        let words: Vec<&str> = command.split(' ').collect();
        let live = printed(&mut servers.kubectl(&world, &words));
        assert!(!live.is_empty(), "kubectl {command}");

        world
            .run(&format!(
                "kubectl-etcdbackup open db.snapshot --machine-config controlplane.yaml \
                 -- kubectl {command}"
            ))
            .success()
            .stdout(live);
    }
}
