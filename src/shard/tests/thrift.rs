//! What a commit costs in entries and messages, and that nobody waits for what is saved. In virtual time: only what is waited for on purpose takes any.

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
/// Well below the time for which entries are kept from a follower in reserve.
const MOMENT: Duration = Duration::from_millis(20);

/// Three nodes of which the first leads, and the last is in reserve and has everything; and a user.
async fn with_reserve() -> (Cluster, String) {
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
async fn a_follower_that_no_commit_needs_gets_everything_in_few_messages() {
    let (cluster, name) = with_reserve().await;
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
async fn a_follower_in_reserve_is_never_far_behind() {
    let (cluster, name) = with_reserve().await;
    for number in 0..80 {
        cluster.propose(publish(&name, &format!("e{number}"))).await;
        sleep(Duration::from_millis(1)).await;
        assert!(lag(&cluster, FAR) < 32, "after {number}");
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn the_reserve_steps_in_for_a_follower_that_has_become_slow() {
    let (cluster, name) = with_reserve().await;
    cluster.net.slow_down(NEAR, Duration::from_millis(200));
    timeout(MOMENT, cluster.propose(publish(&name, "overdue"))).await.expect("the reserve is called");
    for number in 0..10 {
        sleep(Duration::from_millis(2)).await;
        let started = clock::monotonic();
        cluster.propose(publish(&name, &format!("e{number}"))).await;
        assert_eq!(clock::monotonic(), started, "from then on it needs no call");
    }
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn a_follower_in_reserve_takes_the_lead_at_once() {
    let (cluster, name) = with_reserve().await;
    cluster.propose(publish(&name, "held")).await;
    assert_eq!(lag(&cluster, FAR), 1);
    timeout(MOMENT, cluster.node(1).shards.transfer(SHARD, FAR)).await.expect("it is sent what it lacks").unwrap();
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn what_the_reserve_had_not_got_yet_outlives_the_owner() {
    let (cluster, name) = with_reserve().await;
    cluster.propose(publish(&name, "held")).await;
    cluster.net.cut_off(NodeId(1));
    assert_eq!(lag(&cluster, FAR), 1);
    eventually("the other follower has brought it", async || cluster.node(FAR.0).held(SHARD, &name).len() == 4).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn commands_that_come_while_an_entry_is_on_its_way_share_the_next_one() {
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
