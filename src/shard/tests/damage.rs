//! Damaged data is rejected with its location and a hint. A disk failure stops the group.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::{Semaphore, watch};

use super::support::*;
use crate::interfaces::Read;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;
use crate::runtime::Runtime;
use crate::shard::ShardError;
use crate::shard::alone::NoPeers;
use crate::shard::group::advance_pace::NodeAdvances;
use crate::shard::group::commit_clock::CommitClock;
use crate::shard::group::raft_group::{Common, raft_config};
use crate::shard::group::shard_group::{Group, StartState};
use crate::shard::log::committer::{Committer, Request};
use crate::shard::log::disk::Disk;
use crate::shard::log::raft_log::LogDisk;
use crate::shard::log::store::{Loaded, LogStore, Write};
use crate::shard::types::Entry;

async fn filled(folder: &Path) {
    let mut config = config(Some(folder));
    config.tuning.snapshot_log_bytes = 32 * 1024;
    let shards = start(config).await.unwrap();
    for number in 0..500 {
        propose(&shards, publish(&format!("u{number}"), "nps")).await.unwrap();
    }
    eventually("both shards have a snapshot", async || shards.status().iter().all(|shard| shard.snapshot_index > 0)).await;
    shards.stop().await;
}

async fn rejection(folder: &Path) -> ShardError {
    match start(config(Some(folder))).await {
        Ok(_) => panic!("startup should have failed"),
        Err(error) => error,
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn ledger_panic_marks_shards_unsound() {
    let shards = start(config(None)).await.unwrap();
    let (version, ledger) = (shards.version(), shards.groups.shard(ShardId(0)).unwrap().ledger.clone());
    std::thread::spawn(move || ledger.read(|_| panic!("simulated panic during apply"))).join().unwrap_err();
    assert_eq!(shards.version(), version, "the other shards still report the version");
    assert!(!shards.is_sound());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn damaged_snapshot_error_names_the_file() {
    let folder = tempfile::tempdir().unwrap();
    filled(folder.path()).await;
    let path = folder.path().join("snapshots/1/snapshot");
    let length = std::fs::metadata(&path).unwrap().len() as usize;
    for position in [2, 5, 40, length / 2, length - 1] {
        flip(&path, position);
        let error = rejection(folder.path()).await;
        let (ShardError::SnapshotDamaged { path: named, .. } | ShardError::OtherVersion { path: named, .. }) = &error else {
            panic!("position {position}: {error}");
        };
        assert_eq!(*named, path, "position {position}: {error}");
        assert!(error.to_string().contains("hint: "), "{error}");
        flip(&path, position);
    }
    start(config(Some(folder.path()))).await.unwrap().stop().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn missing_snapshot_is_detected_after_a_purge() {
    let folder = tempfile::tempdir().unwrap();
    let mut config = config(Some(folder.path()));
    config.tuning.snapshot_log_bytes = 128 * 1024;
    config.tuning.keep_log_bytes = 0;
    let shards = start(config).await.unwrap();
    eventually("the log is purged", async || {
        for number in 0..500 {
            propose(&shards, publish(&format!("u{number}"), "nps")).await.unwrap();
        }
        shards.status().iter().all(|shard| shard.snapshot_index > 0 && shard.log_bytes < 128 * 1024)
    })
    .await;
    shards.stop().await;
    std::fs::remove_file(folder.path().join("snapshots/0/snapshot")).unwrap();
    let error = rejection(folder.path()).await;
    assert!(matches!(error, ShardError::SnapshotMissing { .. }), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn corrupt_entry_error_names_shard_and_index() {
    let folder = tempfile::tempdir().unwrap();
    filled(folder.path()).await;
    Disk::open(&folder.path().join("log")).unwrap().corrupt_entry(ShardId(1), 9);
    let error = rejection(folder.path()).await.to_string();
    assert!(error.contains("entry 9 of shard 1") && error.contains("checksum mismatch") && error.contains("hint: "), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn journal_bit_flip_is_detected() {
    let folder = tempfile::tempdir().unwrap();
    filled(folder.path()).await;
    let journal = journal(&folder.path().join("log"));
    let bytes = std::fs::read(&journal).unwrap();
    let marker = b"a payload to be found";
    let position = bytes.windows(marker.len()).position(|window| window == marker).unwrap();
    flip(&journal, position);
    let error = rejection(folder.path()).await;
    assert!(matches!(error, ShardError::LogDamaged { .. }), "{error}");
    assert!(error.to_string().contains("hint: "), "{error}");
}

/// A disk that fails on demand.
struct Failing {
    disk: Disk,
    is_failing: Arc<AtomicBool>,
}

impl LogStore for Failing {
    fn load(&self, shard: ShardId, keep_bytes: u64) -> Result<Loaded, ShardError> {
        self.disk.load(shard, keep_bytes)
    }

    fn sync_count(&self) -> Result<u64, ShardError> {
        self.disk.sync_count()
    }

    fn write(&self, write: Write) -> Result<(), ShardError> {
        match self.is_failing.load(Ordering::SeqCst) {
            true => Err(ShardError::Log { path: PathBuf::new(), reason: "no space left on device".to_owned() }),
            false => self.disk.write(write),
        }
    }

    fn read(&self, shard: ShardId, range: Range<u64>, bytes_max: u64) -> Result<Vec<Entry>, ShardError> {
        self.disk.read(shard, range, bytes_max)
    }

    fn close(&self) {
        self.disk.close();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn disk_failure_stops_the_group_without_committing() {
    let folder = tempfile::tempdir().unwrap();
    let is_failing = Arc::new(AtomicBool::new(false));
    let disk = Disk::open(&folder.path().join("log")).unwrap();
    let store = Arc::new(Failing { disk, is_failing: is_failing.clone() });
    let (committer, thread) = Committer::start(store.clone()).unwrap();
    let config = config(Some(folder.path()));
    let common = Common {
        runtime: Runtime::current(),
        advances: NodeAdvances::default(),
        commit_clock: Arc::new(CommitClock::new(&config.tuning)),
        raft: raft_config(&config.tuning).unwrap(),
        me: NodeId(1),
        is_founding: true,
        peers: Arc::new(NoPeers),
        ownership_changed: Arc::new(watch::channel(0).0),
        version_mismatch_log: Arc::default(),
        erasures: Arc::new(crate::shard::erasure::Erasures::none()),
        disk: Some(LogDisk { store, committer: committer.clone() }),
        effects: Arc::new(EffectLog::default()),
        outcomes_changed: Arc::new(watch::channel(0).0),
        outcome_files: None,
        load_turns: Semaphore::new(1),
        snapshot_turns: Arc::new(Semaphore::new(1)),
        config,
    };
    let group = Group::start(ShardId(0), StartState::First, Arc::new(common)).await.unwrap();
    group.wait_until_served(Duration::from_secs(30)).await.unwrap();
    let written = Arc::new(AtomicBool::new(false));
    is_failing.store(true, Ordering::SeqCst);
    let confirmed = written.clone();
    group.queue.push(publish("ann", "nps"), Box::new(move |result| confirmed.store(result.is_ok(), Ordering::SeqCst)));
    eventually("the group has failed", async || group.status().is_fatal).await;
    assert!(!written.load(Ordering::SeqCst));
    assert!(!group.status().is_owner);
    group.stop(Duration::from_secs(5)).await;
    committer.send(Request::Stop).await.unwrap();
    thread.join().await;
}
