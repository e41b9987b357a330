//! Deferral and batching save entries and messages without delaying commits. Time is paused, so only deliberate waits
//! take any time.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use super::cluster::*;
use super::support::*;
use crate::clock;
use crate::ledger::model::ids::ShardId;
use crate::ports::peers::NodeId;

const SHARD: ShardId = ShardId(0);
const NEAR: NodeId = NodeId(2);
const FAR: NodeId = NodeId(3);
/// Well below the delay for a deferred follower.
const MOMENT: Duration = Duration::from_millis(20);

/// Returns a three-node cluster and a user. Node 1 leads, and node 3 is deferred and caught up.
async fn with_deferred_follower() -> (Cluster, String) {
    let cluster = Cluster::full(3, None).await;
    let name = user_of(&cluster.node(1).shards, SHARD);
    cluster.net.slow_down(FAR, Duration::from_millis(5));
    for number in 0..3 {
        cluster.propose(publish(&name, &format!("first{number}"))).await;
        cluster.settle(SHARD).await;
    }
    (cluster, name)
}

fn lag(cluster: &Cluster, node: NodeId) -> u64 {
    cluster.node(1).members(SHARD).follower(node).unwrap().lag
}

#[tokio::test(start_paused = true)]
async fn deferred_follower_gets_few_messages() {
    let (cluster, name) = with_deferred_follower().await;
    let before = [NEAR, FAR].map(|node| cluster.net.append_count(node));
    for number in 0..40 {
        cluster.propose(publish(&name, &format!("e{number}"))).await;
        sleep(Duration::from_millis(10)).await;
    }
    cluster.settle(SHARD).await;
    assert_eq!(cluster.net.append_count(NEAR) - before[0], 40);
    let count = cluster.net.append_count(FAR) - before[1];
    assert!(count <= 10, "{count} appends");
    assert_eq!(cluster.node(FAR.0).held(SHARD, &name).len(), 43);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn deferred_follower_lag_is_limited() {
    let (cluster, name) = with_deferred_follower().await;
    for number in 0..80 {
        cluster.propose(publish(&name, &format!("e{number}"))).await;
        sleep(Duration::from_millis(1)).await;
        assert!(lag(&cluster, FAR) < 32, "after {number}");
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn deferred_follower_replaces_a_slow_follower() {
    let (cluster, name) = with_deferred_follower().await;
    cluster.net.slow_down(NEAR, Duration::from_millis(200));
    timeout(MOMENT, cluster.propose(publish(&name, "overdue"))).await.expect("an overdue commit suspends deferral");
    for number in 0..10 {
        sleep(Duration::from_millis(2)).await;
        let started = clock::monotonic();
        cluster.propose(publish(&name, &format!("e{number}"))).await;
        assert_eq!(clock::monotonic(), started, "the follower must no longer be deferred");
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn deferred_follower_takes_leadership_promptly() {
    let (cluster, name) = with_deferred_follower().await;
    cluster.propose(publish(&name, "held")).await;
    assert_eq!(lag(&cluster, FAR), 1);
    timeout(MOMENT, cluster.node(1).shards.transfer(SHARD, FAR)).await.expect("the transfer flushes the held entries").unwrap();
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn deferred_entries_survive_owner_loss() {
    let (cluster, name) = with_deferred_follower().await;
    cluster.propose(publish(&name, "held")).await;
    cluster.net.cut_off(NodeId(1));
    assert_eq!(lag(&cluster, FAR), 1);
    eventually("the other follower has replicated the entry", async || cluster.node(FAR.0).held(SHARD, &name).len() == 4).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn commands_behind_an_in_flight_entry_are_batched() {
    let cluster = Cluster::full(2, None).await;
    let (owner, name) = (cluster.node(1), user_of(&cluster.node(1).shards, SHARD));
    cluster.propose(publish(&name, "first")).await;
    cluster.net.slow_down(NEAR, Duration::from_millis(30));
    let before = owner.members(SHARD).last_index;
    join_all((0..10).map(async |number| {
        sleep(Duration::from_millis(2 * number)).await;
        try_propose(&owner.shards, publish(&name, &format!("e{number}"))).await.unwrap();
    }))
    .await;
    assert_eq!(owner.members(SHARD).last_index - before, 2);
    cluster.stop().await;
}
