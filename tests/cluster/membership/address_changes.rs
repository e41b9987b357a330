//! Members whose addresses change find each other again, without being removed or wiped.

use crate::load::{Load, Size, assert_enough_samples};
use crate::support::cluster::{Cluster, Plan};
use crate::support::network::NodeIndex;
use engage::tools::history::record::Fault;

/// Returns the node IDs, which show whether the nodes are still the same members.
async fn ids(cluster: &mut Cluster) -> Vec<u64> {
    let view = cluster.until_healthy().await;
    (0..3).map(|index| view.id_of(&cluster.name(index))).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn each_member_can_restart_at_another_address() {
    let mut cluster = Cluster::start(Plan::of(3)).await;
    let before = ids(&mut cluster).await;
    let load = Load::start("moved", &cluster, Size::ERRATIC);
    load.until_warmed_up().await;
    // The first node has the lowest ID, so all others dial it.
    for index in 0..3 {
        let name = cluster.name(index);
        load.fault(&name, Fault::Stop);
        cluster.stop(index).await;
        cluster.member_mut(index).change_cluster_port();
        // The node has stored its peers' addresses. Passing a peer, or its own address, must be harmless.
        match index {
            0 => cluster.restart_without_waiting(index),
            _ => cluster.join_via(index, &[index, 0], &[]),
        }
        cluster.until_ready(index).await;
        load.fault(&name, Fault::Start);
        assert_eq!(ids(&mut cluster).await, before);
    }
    assert_enough_samples(&load.finish(&cluster).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn members_that_all_moved_reconnect_through_one_peer() {
    // The other two nodes know only the hub, and learn each other's address from it.
    for hub in 0..3 {
        let mut cluster = Cluster::start(Plan::of(3)).await;
        let before = ids(&mut cluster).await;
        let user = crate::support::fresh("user");
        cluster.admin().queue_plain(&user, "kept").await;
        for index in 0..3 {
            cluster.stop(index).await;
            cluster.member_mut(index).change_cluster_port();
        }
        let others: Vec<NodeIndex> = (0..3).filter(|index| *index != hub).collect();
        others.iter().for_each(|index| cluster.join_via(*index, &[hub], &[]));
        cluster.join_via(hub, &[others[0]], &[]);
        assert_eq!(ids(&mut cluster).await, before);
        assert_eq!(cluster.admin().delivery(&user, "kept").await["state"], "queued");
    }
}
