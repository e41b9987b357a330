//! Elections converge with the default timeouts although they take longer than those, because every disk is slow.

use std::sync::Arc;
use std::time::Duration;

use super::cluster::{Cluster, try_propose, user_of};
use super::support::*;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;
use crate::shard::Shards;
use crate::shard::log::ram_disk::RamDisk;
use crate::util::{clock, rng};

const SHARD: ShardId = ShardId(0);
/// Keeps the disks busy, so that a vote also waits for the sync before it.
const BUSY_SHARD: ShardId = ShardId(1);
const SYNC: Duration = Duration::from_millis(250);
/// The default `http.request_timeout`.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Departure {
    Stop,
    Kill,
    Hang,
}

async fn keep_publishing(shards: Arc<Shards>) {
    let name = user_of(&shards, BUSY_SHARD);
    loop {
        // Only the writes matter.
        try_propose(&shards, publish(&name, "busy")).await.ok();
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

/// Time is paused, so the durations do not depend on the machine.
async fn assert_fails_over(departure: Departure) {
    for seed in 0..12 {
        let folder = tempfile::tempdir().unwrap();
        let disks: Vec<_> = (0..if seed % 3 == 0 { 5 } else { 3 }).map(|_| RamDisk::default()).collect();
        let cluster = Cluster::on_disks(folder.path(), &disks).await;
        rng::simulate(seed);
        cluster.change("node 2 leads", BUSY_SHARD, async |leader| leader.shards.transfer(BUSY_SHARD, NodeId(2)).await).await;
        // The disks differ a little, so that their syncs drift apart.
        disks.iter().zip(0..).for_each(|(disk, index)| disk.slow_down(SYNC + Duration::from_millis(7 * index)));
        let publisher = tokio::spawn(keep_publishing(cluster.node(2).shards.clone()));
        tokio::time::sleep(Duration::from_millis(1_000 + 370 * seed)).await;

        let (leaving, remaining) = cluster.nodes.split_first().unwrap();
        let first_term = leaving.shards.newest_term(SHARD);
        let started = clock::monotonic();
        if departure == Departure::Stop {
            leaving.shards.hand_over_all(Duration::from_millis(1_500), |_| 0).await;
        }
        cluster.net.cut_off(leaving.id);
        if departure != Departure::Hang {
            remaining.iter().for_each(|node| node.shards.process_ended(leaving.id));
        }
        eventually("another node serves", async || remaining.iter().any(|node| node.group(SHARD).is_served())).await;
        cluster.propose(publish(&user_of(&leaving.shards, SHARD), "nps")).await;
        let took = clock::monotonic() - started;
        tokio::time::sleep(REQUEST_TIMEOUT).await;
        let elections = cluster.node(2).shards.newest_term(SHARD) - first_term;
        assert!(took < REQUEST_TIMEOUT && elections <= 3, "seed {seed}: {elections} elections in {took:?}");
        publisher.abort();
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn stopped_leader_is_replaced() {
    assert_fails_over(Departure::Stop).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn killed_leader_is_replaced() {
    assert_fails_over(Departure::Kill).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn hung_leader_is_replaced() {
    assert_fails_over(Departure::Hang).await;
}
