//! A leader reports a follower that has lost acknowledged entries, but no replica that was removed and wiped.

use std::time::Duration;

use super::cluster::*;
use super::support::*;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;
use crate::shard::Leave;

const SHARD: ShardId = ShardId(0);

/// Returns a cluster, its leader, and a follower that has deleted its log without the leader's knowledge.
async fn cluster_with_a_loss() -> (Cluster, NodeId, NodeId) {
    let cluster = Cluster::full(3, None).await;
    cluster.propose(publish(&user_of(&cluster.node(1).shards, SHARD), "first")).await;
    cluster.settle(SHARD).await;
    let leader = cluster.owner(SHARD).await.id;
    cluster.net.cut_off(leader);
    let follower = cluster.node(leader.0 % 3 + 1);
    let last_change = follower.shards.last_change(SHARD).unwrap();
    follower.shards.wipe(SHARD, Leave { last_change, owner_index: 0 }).await.unwrap();
    cluster.net.heal();
    let follower = follower.id;
    (cluster, leader, follower)
}

#[tokio::test(start_paused = true)]
async fn follower_that_lost_entries_is_reported() {
    for has_writes in [false, true] {
        let (cluster, _, follower) = cluster_with_a_loss().await;
        if has_writes {
            cluster.propose(publish(&user_of(&cluster.node(1).shards, SHARD), "second")).await;
        }
        eventually("the follower is reported", async || cluster.net.rolled_back() == [follower]).await;
        cluster.stop().await;
    }
}

/// A newer leader could have removed the follower.
#[tokio::test(start_paused = true)]
async fn leader_without_a_quorum_reports_no_follower() {
    let (cluster, leader, follower) = cluster_with_a_loss().await;
    cluster.net.cut_off(NodeId(6 - leader.0 - follower.0));
    tokio::time::sleep(Duration::from_secs(5)).await;
    assert_eq!(cluster.net.rolled_back(), []);
    assert!(cluster.node(leader.0).shards.is_sound());
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn replica_that_rejoins_behind_a_late_append_is_not_reported() {
    let cluster = Cluster::full(3, None).await;
    cluster.settle(SHARD).await;
    let removed = cluster.node(cluster.owner(SHARD).await.id.0 % 3 + 1);
    let others: Vec<NodeId> = (1..=3).map(NodeId).filter(|node| *node != removed.id).collect();
    cluster.net.slow_down(removed.id, Duration::from_secs(2));
    cluster.change("the replica is removed", SHARD, async |leader| leader.shards.set_voters(SHARD, &others).await).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let last_change = removed.shards.last_change(SHARD).unwrap();
    removed.shards.wipe(SHARD, Leave { last_change, owner_index: 0 }).await.unwrap();
    cluster.net.heal();
    cluster.widen(SHARD).await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    cluster.settle(SHARD).await;
    assert_eq!(cluster.net.rolled_back(), []);
    cluster.stop().await;
}
