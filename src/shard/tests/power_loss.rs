//! A power loss discards all unsynced writes, but never an acknowledged one.

use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, Mutex};

use openraft::RaftLogReader;
use openraft::entry::RaftEntry;
use openraft::storage::{RaftLogStorage, RaftLogStorageExt};

use crate::ledger::model::ids::ShardId;
use crate::shard::ShardError;
use crate::shard::log::committer::{Committer, CommitterThread, Request};
use crate::shard::log::disk::Disk;
use crate::shard::log::raft_log::{GroupLog, LogDisk};
use crate::shard::log::store::{Durability, Loaded, LogStore, Write};
use crate::shard::types::{CommittedLeader, Entry, LogId, Vote};

const SHARD: ShardId = ShardId(3);

/// A disk that caches writes until the next sync.
struct Cached {
    disk: Disk,
    cache: Mutex<Vec<Write>>,
}

impl LogStore for Cached {
    fn load(&self, shard: ShardId, keep_bytes: u64) -> Result<Loaded, ShardError> {
        self.disk.load(shard, keep_bytes)
    }

    fn sync_count(&self) -> Result<u64, ShardError> {
        self.disk.sync_count()
    }

    fn write(&self, write: Write) -> Result<(), ShardError> {
        let mut cache = self.cache.lock().unwrap();
        if write.durability == Durability::Later {
            cache.push(write);
            return Ok(());
        }
        for earlier in cache.drain(..) {
            self.disk.write(earlier)?;
        }
        self.disk.write(write)
    }

    fn read(&self, shard: ShardId, range: Range<u64>, bytes_max: u64) -> Result<Vec<Entry>, ShardError> {
        self.disk.read(shard, range, bytes_max)
    }

    fn close(&self) {
        self.disk.close();
    }
}

/// One group's log on a `Cached` disk.
struct Powered {
    log: GroupLog,
    committer: Committer,
    thread: CommitterThread,
    store: Arc<Cached>,
}

impl Powered {
    fn on(folder: &Path) -> Powered {
        let disk = Disk::open(&folder.join("log")).unwrap();
        let store = Arc::new(Cached { disk, cache: Mutex::default() });
        let (committer, thread) = Committer::start(store.clone()).unwrap();
        let (log, _) = GroupLog::load(SHARD, LogDisk { store: store.clone(), committer: committer.clone() }, 1024 * 1024).unwrap();
        Powered { log, committer, thread, store }
    }

    async fn append(&mut self, term: u64, indexes: Range<u64>) {
        self.log.blocking_append(indexes.map(|index| Entry::new_blank(id(term, index)))).await.unwrap();
    }

    /// Discards the cache and reopens the log.
    async fn fails(self, folder: &Path) -> Powered {
        self.store.cache.lock().unwrap().clear();
        self.committer.send(Request::Stop).await.unwrap();
        self.thread.join().await;
        self.store.close();
        Powered::on(folder)
    }
}

fn id(term: u64, index: u64) -> LogId {
    LogId::new(CommittedLeader::new(term), index)
}

#[tokio::test(flavor = "multi_thread")]
async fn vote_survives_power_loss() {
    let folder = tempfile::tempdir().unwrap();
    let mut powered = Powered::on(folder.path());
    // Covers the first write, a vote after an append, and overwriting a vote.
    for (term, voted_for) in [(3, 1), (4, 2), (5, 1)] {
        let vote = Vote::new(term, voted_for);
        powered.log.save_vote(&vote).await.unwrap();
        powered = powered.fails(folder.path()).await;
        assert_eq!(powered.log.read_vote().await.unwrap(), Some(vote));
        powered.append(term, term..term + 1).await;
    }
    powered.fails(folder.path()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn acknowledged_entries_survive_power_loss() {
    let folder = tempfile::tempdir().unwrap();
    let mut powered = Powered::on(folder.path());
    powered.log.save_vote(&Vote::new_committed(1, 1)).await.unwrap();
    for index in 0..3 {
        powered.append(1, index..index + 1).await;
        powered = powered.fails(folder.path()).await;
        let found = powered.log.try_get_log_entries(0..100).await.unwrap();
        assert_eq!(found.iter().map(|entry| entry.log_id).collect::<Vec<_>>(), (0..=index).map(|index| id(1, index)).collect::<Vec<_>>());
    }
    powered.fails(folder.path()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn truncated_entries_do_not_reappear() {
    let folder = tempfile::tempdir().unwrap();
    let mut powered = Powered::on(folder.path());
    powered.log.save_vote(&Vote::new_committed(1, 1)).await.unwrap();
    powered.append(1, 0..5).await;
    // A node always stores the new leader's vote before truncating its log.
    powered.log.save_vote(&Vote::new_committed(2, 1)).await.unwrap();
    powered.log.truncate_after(Some(id(1, 1))).await.unwrap();
    powered.append(2, 2..3).await;
    let mut powered = powered.fails(folder.path()).await;
    let found = powered.log.try_get_log_entries(0..100).await.unwrap();
    assert_eq!(found.iter().map(|entry| entry.log_id).collect::<Vec<_>>(), [id(1, 0), id(1, 1), id(2, 2)]);
    powered.fails(folder.path()).await;
}
