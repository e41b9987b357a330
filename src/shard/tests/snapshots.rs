//! Snapshots limit the log's size, and a snapshot plus the remaining log restores the previous state.

use futures_util::future::try_join_all;

use super::support::*;
use crate::interfaces::Read;
use crate::shard::{Shards, ShardsConfig};

fn small(data_dir: Option<&std::path::Path>) -> ShardsConfig {
    let mut config = config(data_dir);
    config.tuning.snapshot_log_bytes = 256 * 1024;
    config.tuning.keep_log_bytes = 64 * 1024;
    config.tuning.tail_bytes_max = 16 * 1024;
    config
}

fn users() -> Vec<String> {
    (0..200).map(|number| format!("u{number}")).collect()
}

async fn publish_to_all(shards: &Shards, iterations: std::ops::Range<u32>) {
    for iteration in iterations {
        // Concurrent commands share an entry and a sync.
        for names in users().chunks(20) {
            try_join_all(names.iter().map(|name| propose(shards, publish(name, &format!("e{iteration}"))))).await.unwrap();
        }
    }
}

async fn wait_for_snapshots(shards: &Shards) {
    eventually("both shards have a snapshot and a short log", async || {
        shards.status().iter().all(|shard| shard.snapshot_index > 0 && shard.log_bytes < 512 * 1024)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn restart_recovers_from_snapshot_and_log() {
    let folder = tempfile::tempdir().unwrap();
    let shards = start(small(Some(folder.path()))).await.unwrap();
    publish_to_all(&shards, 0..40).await;
    wait_for_snapshots(&shards).await;
    publish_to_all(&shards, 40..45).await;
    let before = all_of(&shards, &users()).await;
    shards.stop().await;

    for _ in 0..2 {
        let shards = start(small(Some(folder.path()))).await.unwrap();
        assert!(shards.status().iter().all(|shard| shard.snapshot_index > 0 && shard.log_bytes < 1024 * 1024));
        assert_eq!(all_of(&shards, &users()).await, before);
        shards.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn replay_time_triggers_a_snapshot() {
    let mut config = config(None);
    (config.shard_count, config.tuning.snapshot_log_bytes) = (1, u64::MAX / 4);
    let (shards, mut iteration) = (start(config).await.unwrap(), 0);
    eventually("the shard has a snapshot", async || {
        iteration += 1;
        try_join_all((0..1_000).map(|number| propose(&shards, publish(&format!("u{iteration}-{number}"), "e")))).await.unwrap();
        shards.status()[0].snapshot_index > 0
    })
    .await;
    shards.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn snapshots_limit_the_in_memory_log() {
    let shards = start(small(None)).await.unwrap();
    publish_to_all(&shards, 0..40).await;
    wait_for_snapshots(&shards).await;
    publish_to_all(&shards, 40..42).await;
    assert_eq!(shards.deliveries(&user("u7"), 0, 1_000).await.unwrap().len(), 42);
    shards.stop().await;
}
