//! Leadership transfers are fast, go only to a ready voter, and leave no command with an unknown result.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use super::cluster::*;
use super::support::*;
use crate::interfaces::peers::NodeId;
use crate::interfaces::{Propose, ProposeError};
use crate::ledger::model::ids::ShardId;
use crate::shard::log::ram_disk::RamDisk;
use crate::shard::replication::wire::Kind;
use crate::shard::{ChangeError, Shards};
use crate::util::clock;

const SHARD: ShardId = ShardId(0);

/// Result counts of a continuous stream of commands.
#[derive(Default)]
struct ResultCounts {
    applied: AtomicUsize,
    rejected: AtomicUsize,
    unknown: AtomicUsize,
    is_over: AtomicBool,
}

/// Publishes in a loop on one node, whether or not it leads.
fn publish_on(shards: Arc<Shards>, name: String, number: usize, counts: Arc<ResultCounts>) {
    if counts.is_over.load(Ordering::SeqCst) {
        return;
    }
    let command = publish(&name, &format!("e{}", number % 100));
    let next = shards.clone();
    let done = move |result: Result<_, _>| {
        let counter = match result {
            Ok(_) => &counts.applied,
            Err(ProposeError::Unavailable | ProposeError::TooNew) => &counts.rejected,
            Err(ProposeError::Unknown) => &counts.unknown,
        };
        counter.fetch_add(1, Ordering::SeqCst);
        tokio::spawn(async move {
            // Paused time advances only while all tasks wait.
            tokio::time::sleep(Duration::from_millis(1)).await;
            publish_on(next, name, number + 1, counts);
        });
    };
    shards.propose(command, Box::new(done));
}

#[tokio::test(start_paused = true)]
async fn transfer_is_fast_and_leaves_no_unknown_results() {
    // Syncs take time, so commands are in flight when a transfer begins.
    let disks = [(); 3].map(|()| RamDisk::default());
    disks.iter().for_each(|disk| disk.slow_down(Duration::from_millis(2)));
    let folder = tempfile::tempdir().unwrap();
    let cluster = Cluster::on_disks(folder.path(), &disks).await;
    let name = user_of(&cluster.node(1).shards, SHARD);
    let counts = Arc::new(ResultCounts::default());
    for node in &cluster.nodes {
        for _ in 0..4 {
            publish_on(node.shards.clone(), name.clone(), 0, counts.clone());
        }
    }
    let mut times_ms = Vec::new();
    eventually("ten transfers succeed", async || {
        let leader = cluster.owner(SHARD).await;
        let to = cluster.nodes.iter().map(|node| node.id).find(|id| *id != leader.id).unwrap();
        let unknown_before = counts.unknown.load(Ordering::SeqCst);
        let started = clock::monotonic_ms();
        let result = leader.shards.transfer(SHARD, to).await;
        if result.is_ok() {
            times_ms.push(clock::monotonic_ms() - started);
            assert_eq!(counts.unknown.load(Ordering::SeqCst), unknown_before);
        }
        times_ms.len() == 10
    })
    .await;
    counts.is_over.store(true, Ordering::SeqCst);
    times_ms.sort_unstable();
    println!("transfers took {times_ms:?} ms");
    assert!(times_ms.iter().all(|took_ms| *took_ms < 100), "{times_ms:?}");
    assert!(counts.applied.load(Ordering::SeqCst) > 0 && counts.rejected.load(Ordering::SeqCst) > 0, "the test checked nothing");
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn transfer_to_an_unresponsive_voter_is_rejected() {
    let cluster = Cluster::full(3, None).await;
    let leader = cluster.owner(SHARD).await;
    let to = cluster.nodes.iter().map(|node| node.id).find(|id| *id != leader.id).unwrap();
    cluster.net.cut_off(to);
    // Without this wait, the target would still count as responsive, and the leader would start the transfer.
    tokio::time::sleep(Duration::from_millis(500)).await;
    assert_eq!(leader.shards.transfer(SHARD, to).await, Err(ChangeError::Lagging { node: to }));
    let name = user_of(&leader.shards, SHARD);
    assert!(try_propose(&leader.shards, publish(&name, "nps")).await.is_ok(), "the leader must keep serving");
    assert_eq!(leader.shards.transfer(SHARD, NodeId(9)).await, Err(ChangeError::NotMember { node: NodeId(9) }));
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn group_recovers_from_a_failed_transfer() {
    let cluster = Cluster::full(3, None).await;
    let leader = cluster.owner(SHARD).await;
    let to = cluster.nodes.iter().map(|node| node.id).find(|id| *id != leader.id).unwrap();
    cluster.net.lose(|body| body[3] == Kind::TransferLeader as u8);
    let started = clock::monotonic_ms();
    let error = leader.shards.transfer(SHARD, to).await.unwrap_err();
    assert!(matches!(error, ChangeError::NotTaken { .. }), "{error}");
    cluster.net.heal();
    let name = user_of(&leader.shards, SHARD);
    cluster.propose(publish(&name, "nps")).await;
    println!("served again after {} ms", clock::monotonic_ms() - started);
    cluster.settle(SHARD).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn hand_over_transfers_all_groups() {
    let cluster = Cluster::full(3, None).await;
    cluster.widen_meta().await;
    let leader = cluster.owner(SHARD).await;
    let started = clock::monotonic_ms();
    let remaining = leader.shards.hand_over_all(Duration::from_secs(10), |_| 0).await;
    println!("all handed over after {} ms", clock::monotonic_ms() - started);
    assert_eq!(remaining, 0);
    assert!(leader.shards.ownership().is_empty());
    assert!(!leader.shards.meta().is_leader());
    let name = user_of(&leader.shards, SHARD);
    cluster.propose(publish(&name, "nps")).await;
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
async fn hand_over_skips_single_voter_groups() {
    let cluster = Cluster::start(1, None, |_| ()).await;
    assert_eq!(cluster.node(1).shards.hand_over_all(Duration::from_secs(1), |_| 0).await, 0);
    assert_eq!(cluster.node(1).shards.ownership().len(), 2);
    cluster.stop().await;
}
