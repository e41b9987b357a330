//! Implements openraft's log storage for one group. Entries are readable as soon as they are appended, and are reported
//! as flushed once the committer has synced them.
//!
//! With `storage = "memory"` there is no committer or store. All entries stay in the tail and are lost on exit.

use std::fmt::Debug;
use std::io;
use std::ops::{Bound, Range, RangeBounds};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use openraft::entry::RaftEntry;
use openraft::storage::{IOFlushed, RaftLogStorage};
use openraft::{EntryPayload, LogState, OptionalSend, RaftLogReader};
use tokio::sync::oneshot;
use tracing::debug;

use super::committer::{Committer, Request};
use super::store::{Loaded, LogStore};
use super::tail::{Lookup, Tail};
use crate::ledger::model::ids::ShardId;
use crate::shard::error::ShardError;
use crate::shard::types::{Entry, LogId, TypeConfig, Vote, group_name};
use crate::util::blocking;
use crate::util::clock;

/// Approximate size of an entry without its commands.
const ENTRY_BYTES: u64 = 32;
/// Maximum size of the entries read in one apply or replication step.
const STEP_BYTES_MAX: u64 = 1024 * 1024;

/// A group's log. Clones share it.
#[derive(Clone)]
pub(crate) struct GroupLog {
    shared: Arc<LogShared>,
    /// `None` with `storage = "memory"`.
    disk: Option<LogDisk>,
}

/// The store and committer that all groups share.
#[derive(Clone)]
pub struct LogDisk {
    pub store: Arc<dyn LogStore>,
    pub committer: Committer,
}

/// Log state shared between a group and the committer.
pub struct LogShared {
    shard: ShardId,
    /// Memory limit for synced entries. `None` without a disk.
    tail_bytes_max: Option<u64>,
    tail: Mutex<Tail>,
    commands_appended_ms: AtomicU64,
    vote_synced_at: Mutex<Option<Instant>>,
    /// `None` with `storage = "memory"`.
    store: Option<Arc<dyn LogStore>>,
}

impl LogShared {
    pub fn shard(&self) -> ShardId {
        self.shard
    }

    /// Hold only briefly, never across I/O or an await.
    fn tail(&self) -> MutexGuard<'_, Tail> {
        self.tail.lock().expect("lock poisoned")
    }

    /// Records that the entries up to `index` are synced.
    pub fn synced(&self, index: u64) {
        if let Some(keep_bytes) = self.tail_bytes_max {
            self.tail().synced(index, keep_bytes);
        }
    }

    /// See [`Tail::take_committed`].
    pub(crate) fn take_committed(&self, written_index: u64) -> Option<LogId> {
        self.tail().take_committed(written_index)
    }

    /// Size of the retained entries.
    pub(crate) fn kept_bytes(&self) -> u64 {
        self.tail().sizes().kept_bytes()
    }

    /// Size of the entries after `index`.
    pub(crate) fn bytes_after(&self, index: Option<u64>) -> u64 {
        self.tail().sizes().bytes_after(index)
    }

    /// Returns the last index that can be purged while keeping about `bytes` of the newest entries.
    pub(crate) fn last_beyond(&self, bytes: u64) -> Option<u64> {
        self.tail().sizes().last_beyond(bytes)
    }

    /// The last entry that is known to be committed.
    pub fn committed(&self) -> Option<LogId> {
        self.tail().committed()
    }

    /// The last purged entry.
    pub(crate) fn purged(&self) -> Option<LogId> {
        self.tail().purged()
    }

    /// This node's latest vote in the group.
    pub(crate) fn vote(&self) -> Option<Vote> {
        self.tail().vote()
    }

    /// Whether the sync of a vote finished within the last `span`.
    pub(crate) fn has_synced_vote_within(&self, span: Duration) -> bool {
        self.vote_synced_at().is_some_and(|at| clock::monotonic().saturating_duration_since(at) < span)
    }

    fn vote_synced_at(&self) -> MutexGuard<'_, Option<Instant>> {
        self.vote_synced_at.lock().expect("lock poisoned")
    }

    /// The last log ID, even if that entry is purged.
    pub fn last(&self) -> Option<LogId> {
        self.tail().last()
    }

    /// The monotonic time at which the last commands were appended, or at which the log was opened.
    pub(crate) fn commands_appended_ms(&self) -> u64 {
        self.commands_appended_ms.load(Ordering::Acquire)
    }

    /// The indexes of the retained entries.
    pub fn kept(&self) -> Range<u64> {
        self.tail().kept()
    }

    /// Whether the current write will never finish.
    pub(crate) async fn is_stuck(&self) -> bool {
        let Some(store) = self.store.as_ref().filter(|store| store.is_slow()).cloned() else { return false };
        // A panic in the check also means that the store is broken.
        blocking::run(move || store.is_stuck()).await.unwrap_or(true)
    }
}

impl GroupLog {
    /// Creates an empty in-memory log with an optional vote.
    pub fn in_memory(shard: ShardId, vote: Option<Vote>) -> GroupLog {
        GroupLog { shared: Arc::new(LogShared::new(shard, None, Tail::from_marks(vote, None, None), None)), disk: None }
    }

    /// Reads and verifies a group's log from disk. Blocks.
    pub fn load(shard: ShardId, disk: LogDisk, tail_bytes_max: u64) -> Result<(GroupLog, Range<u64>), ShardError> {
        let Loaded { tail, leftover } = disk.store.load(shard, tail_bytes_max)?;
        let shared = LogShared::new(shard, Some(tail_bytes_max), tail, Some(disk.store.clone()));
        Ok((GroupLog { shared: Arc::new(shared), disk: Some(disk) }, leftover))
    }

    pub fn shared(&self) -> Arc<LogShared> {
        self.shared.clone()
    }

    /// Returns the existing entries in `range`, up to `bytes_max` but at least one.
    async fn read(&self, range: Range<u64>, bytes_max: u64) -> io::Result<Vec<Entry>> {
        let mut entries: Vec<Entry> = Vec::new();
        let mut next = range.start;
        let mut is_full = false;
        while next < range.end && !is_full {
            let found = self.shared.tail().find(next..range.end, bytes_max);
            match found {
                Lookup::InMemory(rest) => {
                    entries.extend(rest);
                    break;
                }
                Lookup::OnDisk(on_disk) => {
                    let first = on_disk.start;
                    let Some(read) = self.read_disk(on_disk, bytes_max).await? else { continue };
                    next = first + read.len() as u64;
                    entries.extend(read);
                    is_full = bytes_max != u64::MAX;
                }
            }
        }
        Ok(entries)
    }

    /// Returns `None` if the entries were purged concurrently. The caller must then repeat the lookup.
    async fn read_disk(&self, range: Range<u64>, bytes_max: u64) -> io::Result<Option<Vec<Entry>>> {
        let Some(disk) = &self.disk else { return Err(io::Error::other("in-memory log is missing entries")) };
        let (store, shard, start) = (disk.store.clone(), self.shared.shard, range.start);
        let read = blocking::run(move || store.read(shard, range, bytes_max)).await.map_err(io::Error::other)?;
        match read {
            Ok(entries) => Ok(Some(entries)),
            Err(_) if self.shared.purged().is_some_and(|purged| purged.index >= start) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }
}

impl LogShared {
    fn new(shard: ShardId, tail_bytes_max: Option<u64>, tail: Tail, store: Option<Arc<dyn LogStore>>) -> LogShared {
        LogShared {
            shard,
            tail_bytes_max,
            tail: Mutex::new(tail),
            commands_appended_ms: AtomicU64::new(clock::monotonic_ms()),
            vote_synced_at: Mutex::default(),
            store,
        }
    }
}

fn to_range(range: impl RangeBounds<u64>) -> Range<u64> {
    let start = match range.start_bound() {
        Bound::Included(start) => *start,
        Bound::Excluded(before) => before.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(last) => last.saturating_add(1),
        Bound::Excluded(end) => *end,
        Bound::Unbounded => u64::MAX,
    };
    start..end
}

/// Approximate encoded size.
pub(crate) fn entry_bytes(entry: &Entry) -> u64 {
    match &entry.payload {
        EntryPayload::Normal(data) => ENTRY_BYTES + data.bytes(),
        EntryPayload::Blank | EntryPayload::Membership(_) => ENTRY_BYTES,
    }
}

impl RaftLogReader<TypeConfig> for GroupLog {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: RB,
    ) -> Result<Vec<Entry>, io::Error> {
        self.read(to_range(range), u64::MAX).await
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> Result<Vec<Entry>, io::Error> {
        self.read(start..end, STEP_BYTES_MAX).await
    }

    async fn entries_stream<RB>(&mut self, range: RB) -> impl Stream<Item = Result<Entry, io::Error>> + OptionalSend
    where
        RB: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let log = self.clone();
        let steps = stream::try_unfold(to_range(range), move |rest| {
            let log = log.clone();
            async move {
                let entries = if rest.is_empty() { Vec::new() } else { log.read(rest.clone(), STEP_BYTES_MAX).await? };
                let Some(last) = entries.last().map(RaftEntry::index) else { return Ok::<_, io::Error>(None) };
                Ok(Some((stream::iter(entries).map(Ok), last + 1..rest.end)))
            }
        });
        steps.try_flatten()
    }

    async fn read_vote(&mut self) -> Result<Option<Vote>, io::Error> {
        Ok(self.shared.tail().vote())
    }
}

impl RaftLogStorage<TypeConfig> for GroupLog {
    type LogReader = GroupLog;

    async fn get_log_state(&mut self) -> Result<LogState<TypeConfig>, io::Error> {
        let tail = self.shared.tail();
        Ok(LogState { last_purged_log_id: tail.purged(), last_log_id: tail.last() })
    }

    async fn get_log_reader(&mut self) -> GroupLog {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> Result<(), io::Error> {
        if let Some(disk) = &self.disk {
            let (done, is_done) = oneshot::channel();
            disk.committer.send(Request::Vote { log: self.shared.clone(), vote: *vote, done }).await?;
            // Raft's safety needs only the term and the candidate on disk. The group handles no heartbeat while it
            // waits here, so a second sync for the same leader would let that leader's first lease expire. The flag is
            // still synced before any entry of the term, and a failed write fails those entries too.
            let only_commits = self.shared.vote().is_some_and(|synced| synced.leader_id == vote.leader_id && !synced.committed);
            if !only_commits {
                is_done.await.map_err(|_| ShardError::Stopped)??;
                *self.shared.vote_synced_at() = Some(clock::monotonic());
            }
        }
        self.shared.tail().set_vote(*vote);
        Ok(())
    }

    /// The mark is written with the next append. A stale mark only makes the replay longer.
    async fn save_committed(&mut self, committed: Option<LogId>) -> Result<(), io::Error> {
        self.shared.tail().set_committed(committed);
        Ok(())
    }

    async fn read_committed(&mut self) -> Result<Option<LogId>, io::Error> {
        Ok(self.shared.committed())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<TypeConfig>) -> Result<(), io::Error>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let entries: Vec<Entry> = entries.into_iter().collect();
        if entries.iter().any(|entry| matches!(entry.payload, EntryPayload::Normal(_))) {
            self.shared.commands_appended_ms.store(clock::monotonic_ms(), Ordering::Release);
        }
        let mut bytes = 0;
        {
            let mut tail = self.shared.tail();
            for entry in &entries {
                let entry_bytes = entry_bytes(entry);
                tail.append(entry.clone(), entry_bytes).map_err(io::Error::other)?;
                bytes += entry_bytes;
            }
        }
        match &self.disk {
            Some(disk) => disk.committer.send(Request::Append { log: self.shared.clone(), entries, bytes, flushed: callback }).await,
            None => {
                callback.io_completed(Ok(()));
                Ok(())
            }
        }
    }

    /// Does not wait for the disk. Writes are ordered, so no later write is durable without the truncation.
    async fn truncate_after(&mut self, last_log_id: Option<LogId>) -> Result<(), io::Error> {
        let removed = self.shared.tail().truncate(last_log_id);
        if !removed.is_empty() {
            debug!(shard = group_name(self.shared.shard), from = removed.start, to = removed.end, "conflicting log entries truncated");
        }
        match &self.disk {
            Some(disk) if !removed.is_empty() => {
                disk.committer.send(Request::Truncate { log: self.shared.clone(), removed, last: last_log_id }).await
            }
            _ => Ok(()),
        }
    }

    /// Does not wait for the disk. If the purge is lost, a restart only finds entries that it does not need.
    async fn purge(&mut self, log_id: LogId) -> Result<(), io::Error> {
        let removed = self.shared.tail().purge(log_id);
        match &self.disk {
            Some(disk) => disk.committer.send(Request::Purge { log: self.shared.clone(), upto: log_id, removed }).await,
            None => Ok(()),
        }
    }
}
