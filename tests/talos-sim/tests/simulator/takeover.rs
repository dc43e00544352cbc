//! Talos restores without a cluster token. So the IDs of the restored member and its cluster depend
//! only on the node's address, and old members can take over a cluster that is restored there again.

use std::time::Duration;

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use talos_proto::etcd::StatusRequest;
use talos_proto::etcd::maintenance_client::MaintenanceClient;
use talos_sim::{Fill, Simulator};

use crate::recovery::{RECOVER, bootstrap, snapshot, upload, voters};
use crate::tool::with_etcd;

fn first_bytes_of_sha1(bytes: &[u8]) -> u64 {
    let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, bytes);
    u64::from_be_bytes(*hash.as_ref().first_chunk().unwrap())
}

async fn wipe_and_restore(simulator: &Simulator, node: usize, snapshot: &[u8]) {
    simulator.wipe(node).unwrap();
    simulator.await_etcd(node, "Preparing").unwrap();
    upload(simulator, node, snapshot).await.unwrap();
    bootstrap(simulator, node, RECOVER).await.unwrap();
    simulator.await_healthy(node).unwrap();
}

/// IDs of the cluster and of the first member.
async fn ids(simulator: &Simulator) -> (u64, u64) {
    let endpoint = simulator.etcd_endpoints().remove(0);
    let endpoint = tonic::transport::Endpoint::from_shared(endpoint).unwrap();
    let mut client = MaintenanceClient::new(endpoint.connect().await.unwrap());
    let status = client.status(StatusRequest {}).await.unwrap();
    let header = status.into_inner().header.unwrap();
    (header.cluster_id, header.member_id)
}

#[tokio::test(flavor = "multi_thread")]
async fn the_ids_of_a_restored_cluster_depend_only_on_the_address() {
    let simulator = with_etcd().control_planes(1).start().unwrap();
    let good = snapshot(&simulator, 0).await;
    let url = format!("http://{}:2380", simulator.address(0));
    let member = first_bytes_of_sha1(url.as_bytes());
    let cluster = first_bytes_of_sha1(&member.to_be_bytes());
    // A normal bootstrap has the token `etcd-cluster`.
    let before = ids(&simulator).await;
    assert!(before.0 != cluster && before.1 != member);
    for _ in 0..2 {
        wipe_and_restore(&simulator, 0, &good).await;
        assert_eq!(ids(&simulator).await, (cluster, member));
    }
}

/// Restores a cluster on cp-1. Then loses two nodes, restores it on the remaining one, and brings
/// the lost nodes back with their old disks. Returns whether the second restore was undone.
async fn is_taken_over(again: usize) -> bool {
    let simulator = with_etcd().start().unwrap();
    let good = snapshot(&simulator, 0).await;
    simulator.power_cut().unwrap();
    simulator.wipe_nodes([1, 2]).unwrap();
    wipe_and_restore(&simulator, 0, &good).await;
    voters(&simulator, 0, 3).await;
    simulator.fill(Fill::Objects(30)).unwrap();
    let lost = || (0..3).filter(|node| *node != again);
    for node in lost() {
        simulator.stop_node(node).unwrap();
    }
    wipe_and_restore(&simulator, again, &good).await;
    simulator.fill(Fill::Objects(1)).unwrap();
    let restored = simulator.hash_live_keys(again).unwrap();
    for node in lost() {
        simulator.start_node(node).unwrap();
    }
    for node in lost() {
        simulator.await_healthy(node).unwrap();
    }
    for _ in 0..50 {
        if simulator.hash_live_keys(again).unwrap() != restored {
            return true;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    false
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: three members are restored twice"]
async fn old_members_take_over_after_a_second_restore_on_the_same_node() {
    assert!(is_taken_over(0).await);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: three members are restored twice"]
async fn old_members_ignore_a_cluster_that_was_restored_on_another_node() {
    assert!(!is_taken_over(1).await);
}
