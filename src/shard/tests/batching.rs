//! Batching saves entries and messages without delaying commits. Time is paused, so only deliberate waits take time.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::sleep;

use super::cluster::*;
use super::support::*;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;
use crate::util::clock;

const SHARD: ShardId = ShardId(0);
const NEAR: NodeId = NodeId(2);
const FAR: NodeId = NodeId(3);

#[tokio::test(start_paused = true)]
async fn commit_takes_one_message_and_ignores_a_slow_follower() {
    let cluster = Cluster::full(3, None).await;
    let name = user_of(&cluster.node(1).shards, SHARD);
    cluster.propose(publish(&name, "first")).await;
    cluster.settle(SHARD).await;
    cluster.net.slow_down(FAR, Duration::from_millis(200));
    let before = cluster.net.append_count(NEAR);
    for number in 0..40 {
        let started = clock::monotonic();
        cluster.propose(publish(&name, &format!("e{number}"))).await;
        assert_eq!(clock::monotonic(), started);
        // Any faster, and the commands would wait for the commit clock.
        sleep(Duration::from_millis(30)).await;
    }
    assert_eq!(cluster.net.append_count(NEAR) - before, 40);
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
