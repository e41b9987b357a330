//! A replica catches up over a link with a delay and limited bandwidth. All durations are in paused time.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use super::cluster::*;
use super::support::*;
use crate::interfaces::Read as _;
use crate::interfaces::peers::NodeId;
use crate::ledger::Command;
use crate::ledger::model::engagement::{Engagement, Payload};
use crate::ledger::model::ids::ShardId;
use crate::shard::ChangeError;
use crate::util::clock;

const SHARD: ShardId = ShardId(0);
const RETURNING: NodeId = NodeId(3);
const ENTRY_BYTES: usize = 60 * 1024;
/// Below every limit on a lag in entries.
const ENTRY_COUNT: usize = 60;
const SHARD_BYTES: usize = ENTRY_COUNT * ENTRY_BYTES;

async fn fill(cluster: &Cluster, shard: ShardId) {
    let names = (0..).map(|number| format!("u{number}")).filter(|name| cluster.node(1).shards.shard_of(&user(name)) == shard);
    for (number, name) in names.take(ENTRY_COUNT).enumerate() {
        let payload = Payload(Bytes::from(format!("\"{number:ENTRY_BYTES$}\"")));
        let engagement = Arc::new(Engagement { payload, ..engagement(&format!("e{number}")) });
        cluster.propose(Command::Publish { user: user(&name), engagement }).await;
    }
}

/// Node 1 leads both shards, and node 3 returns with a backlog in each.
async fn returning_over(mbit: u32) -> Cluster {
    let cluster = Cluster::full(3, None).await;
    cluster.net.cut_off(RETURNING);
    for shard in cluster.shards() {
        fill(&cluster, shard).await;
    }
    cluster.net.heal();
    cluster.net.limit(RETURNING, mbit, Duration::from_millis(30));
    cluster
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn backlog_is_sent_once_and_leaves_the_raft_lane_free() {
    for mbit in [2, 20] {
        let cluster = returning_over(mbit).await;
        for shard in cluster.shards() {
            cluster.settle(shard).await;
        }
        let link = cluster.net.limited_link();
        assert!(link.bulk_bytes < 2 * SHARD_BYTES * 11 / 10 && link.urgent_bytes < ENTRY_BYTES, "{mbit} Mbit/s: {link:?}");
        assert!(link.longest_queue < Duration::from_secs(3), "{mbit} Mbit/s: {link:?}");

        cluster.net.cut_off(NodeId(2));
        cluster.net.limit(RETURNING, 100, Duration::ZERO);
        fill(&cluster, SHARD).await;
        assert_eq!(cluster.net.limited_link().bulk_bytes, 0, "the quorum needed these entries");
        cluster.stop().await;
    }
}

#[tokio::test(start_paused = true)]
async fn backlog_that_a_quorum_needs_goes_first() {
    let cluster = returning_over(5).await;
    let leader = cluster.node(1);
    cluster.net.lose_group(NodeId(2), SHARD);
    cluster.propose(publish(&user_of(&leader.shards, SHARD), "awaited")).await;
    let other_lag = leader.members(ShardId(1)).follower(RETURNING).unwrap().lag;
    assert!(other_lag > ENTRY_COUNT as u64 / 2, "the other shard lacks only {other_lag} entries");
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn replica_with_a_backlog_gets_no_leadership() {
    let cluster = returning_over(5).await;
    let leader = cluster.node(1);
    eventually("the leadership moves", async || {
        let lag = leader.members(SHARD).follower(RETURNING).unwrap().lag;
        let result = leader.shards.transfer(SHARD, RETURNING).await;
        assert_eq!(result, if lag > 0 { Err(ChangeError::Lagging { node: RETURNING }) } else { Ok(()) }, "{lag} entries behind");
        result.is_ok()
    })
    .await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn snapshot_uses_a_distant_link_and_fits_a_narrow_one() {
    let round_trip = Duration::from_millis(80);
    for mbit in [1_000, 1] {
        let cluster = Cluster::start(3, None, |_| ()).await;
        fill(&cluster, SHARD).await;
        let leader = cluster.node(1).group(SHARD);
        let index = leader.core.machine.applied_index();
        leader.core.snapshot_through(index).await.unwrap();
        leader.core.purge_through(index).await.unwrap();
        let bytes = leader.core.snapshots.transfer_bytes();
        assert!(bytes > 3 * 1024 * 1024, "{bytes}");
        cluster.net.limit(RETURNING, mbit, round_trip);
        let started = clock::monotonic();
        leader.core.add_learner(RETURNING, "n3").await.unwrap();
        eventually("the snapshot is installed", async || cluster.node(3).group(SHARD).core.machine.applied_index() >= index).await;
        let transmission = Duration::from_micros(8 * bytes) / mbit;
        assert!(clock::monotonic() - started < transmission * 6 / 5 + 12 * round_trip, "{mbit} Mbit/s: {:?}", clock::monotonic() - started);
        cluster.stop().await;
    }
}
