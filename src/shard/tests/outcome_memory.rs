//! No operation loads a shard's whole outcome feed onto the heap. A test cluster runs on one thread, so
//! `HEAP_PEAK_BYTES` covers all its nodes.

use std::path::Path;

use futures_util::future::try_join_all;
use rand::distr::{Alphanumeric, SampleString as _};

use super::backups::{back_up, new_node};
use super::cluster::*;
use super::support::*;
use crate::interfaces::peers::NodeId;
use crate::ledger::Command;
use crate::ledger::model::ids::{EngagementId, ShardId};
use crate::ledger::outcomes::outcome::NoticeOutcome;
use crate::shard::backup::data_dir::DataDirs;
use crate::shard::backup::restore::{self, Input, NewNode};
use crate::shard::state::spill::testing::HEAP_PEAK_BYTES;
use crate::util::rng::rng;

const SHARD: ShardId = ShardId(0);
const FEED_BYTES: u64 = 4 * 1024 * 1024;

/// Starts a cluster whose first node has a large feed in its log, and no snapshot.
async fn cluster_with_feed(count: u64, folder: &Path) -> Cluster {
    let cluster = Cluster::start(count, Some(folder), |config| config.shard_count = 1).await;
    // Long random IDs do not compress.
    let random_id = || Alphanumeric.sample_string(&mut rng(), 128);
    let notice = || Command::Notice {
        user: user(&random_id()),
        id: EngagementId::parse(&random_id()).unwrap(),
        device: None,
        outcome: NoticeOutcome::Sent,
    };
    let node = cluster.node(1);
    while node.group(SHARD).ledger.read(|ledger| ledger.outcomes().bytes()) < FEED_BYTES {
        try_join_all((0..100).map(|_| propose(&node.shards, notice()))).await.unwrap();
    }
    assert!(node.group(SHARD).core.snapshots.current_meta().is_none());
    HEAP_PEAK_BYTES.take();
    cluster
}

async fn replace_log_with_snapshot(node: &TestNode) {
    let core = &node.group(SHARD).core;
    let index = core.machine.applied_index();
    core.snapshot_through(index).await.unwrap();
    core.purge_through(index).await.unwrap();
}

#[track_caller]
fn assert_small_heap(operation: &str) {
    let peak = HEAP_PEAK_BYTES.take();
    assert!((1..FEED_BYTES / 2).contains(&peak), "{operation} had {peak} bytes of outcomes on the heap");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn log_replay_spills_outcomes() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = cluster_with_feed(1, folder.path()).await;
    let outcomes = cluster.node(1).outcomes(SHARD);
    cluster.restart(NodeId(1)).await;
    assert!(cluster.owner(SHARD).await.outcomes(SHARD) == outcomes);
    assert_small_heap("the restart");
    cluster.stop().await;

    DataDirs::open(&[folder.path().join("1")]).unwrap().recover(SHARD, folder.path()).unwrap();
    assert_small_heap("the backup from a data directory");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn snapshot_load_spills_outcomes() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = cluster_with_feed(2, folder.path()).await;
    let outcomes = cluster.node(1).outcomes(SHARD);
    replace_log_with_snapshot(cluster.node(1)).await;
    cluster.restart(NodeId(1)).await;
    assert_small_heap("the restart");

    cluster.widen(SHARD).await;
    cluster.settle(SHARD).await;
    assert_small_heap("the join");
    assert!(cluster.nodes.iter().all(|node| node.outcomes(SHARD) == outcomes));

    // A repair asks the members of the metadata group for a copy.
    cluster.node(1).shards.meta().add_learner(NodeId(2), "n2").await.unwrap();
    cluster.node(2).group(SHARD).responses.record_damage("a test".to_owned());
    eventually("the replica is repaired", async || cluster.node(2).shards.damage().is_empty()).await;
    assert_small_heap("the repair");
    assert!(cluster.node(2).outcomes(SHARD) == outcomes);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn verification_and_restore_keep_outcomes_off_the_heap() {
    let folder = tempfile::tempdir().unwrap();
    let cluster = cluster_with_feed(1, folder.path()).await;
    let before = all_of(&cluster.node(1).shards, &[]).await;
    let backup = back_up(&cluster.node(1).shards, folder.path()).await;
    cluster.stop().await;
    restore::check(Input::open(&backup).unwrap(), None, |_| {}).unwrap();
    assert_small_heap("the verification");

    let restored = tempfile::tempdir().unwrap();
    restore::restore(Input::open(&backup).unwrap(), &NewNode { shard_count: 1, ..new_node(&restored.path().join("1")) }, |_, _| {}, |_| {})
        .unwrap();
    assert_small_heap("the restore");
    let cluster = Cluster::start(1, Some(restored.path()), |config| config.shard_count = 1).await;
    assert!(all_of(&cluster.node(1).shards, &[]).await == before);
    cluster.stop().await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn erasure_replaces_the_files_that_a_restart_wrote() {
    let folder = tempfile::tempdir().unwrap();
    let mut cluster = cluster_with_feed(1, folder.path()).await;
    replace_log_with_snapshot(cluster.node(1)).await;
    cluster.nodes[0].config.tuning.erase_within_ms = 4_000;
    cluster.restart(NodeId(1)).await;
    let in_files = || cluster.node(1).group(SHARD).ledger.read(|ledger| ledger.outcomes().in_files());
    let old = in_files();
    assert!(!old.is_empty());

    cluster.propose(Command::Forget { user: cluster.node(1).outcomes(SHARD)[0].1.user.clone() }).await;
    let uses_old_file = || in_files().iter().any(|new| old.iter().any(|old| old.packed.as_ptr() == new.packed.as_ptr()));
    eventually("no segment is in an old file", async || !uses_old_file()).await;
    cluster.stop().await;
}
