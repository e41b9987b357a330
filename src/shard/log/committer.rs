//! Writes the logs of all groups (group commit).
//!
//! A task collects pending requests into one batch, a thread writes and syncs it, and the task notifies each group. A
//! batch thus costs one wake-up in each direction. Writes are strictly ordered: a vote or entry never reaches the disk
//! before an earlier request. The single-threaded simulation has only the task.
//!
//! After one failed write, all later writes fail. The state of the disk is unknown, so the node must exit.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use metrics::histogram;
use openraft::storage::IOFlushed;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tracing::error;

use super::disk_thread::DiskThread;
use super::raft_log::LogShared;
use super::store::{Change, Durability, LogStore, Mark, Write};
use crate::ledger::model::ids::ShardId;
use crate::runtime;
use crate::shard::error::ShardError;
use crate::shard::types::{Entry, LogId, TypeConfig, Vote};
use crate::telemetry::names;
use crate::util::clock;

/// Maximum number of pending requests. A group waits while the queue is full.
const QUEUE_MAX: usize = 4096;
/// Maximum size of the entries in one batch.
const BATCH_BYTES_MAX: u64 = 8 * 1024 * 1024;
/// Maximum number of purged entries deleted per batch, so that a purge never delays appends.
const DELETIONS_MAX: usize = 1024;

/// A write request from a group.
pub enum Request {
    Append {
        log: Arc<LogShared>,
        entries: Vec<Entry>,
        bytes: u64,
        flushed: IOFlushed<TypeConfig>,
    },
    Vote {
        log: Arc<LogShared>,
        vote: Vote,
        done: oneshot::Sender<io::Result<()>>,
    },
    Truncate {
        log: Arc<LogShared>,
        removed: Range<u64>,
        /// The last entry to keep.
        last: Option<LogId>,
    },
    Purge {
        log: Arc<LogShared>,
        upto: LogId,
        removed: Range<u64>,
    },
    /// Purged entries that an earlier run did not delete.
    Leftover {
        shard: ShardId,
        indexes: Range<u64>,
    },
    /// Removes the committed mark before a wipe truncates the entries, so that recovery no longer expects them.
    ForgetCommitted {
        shard: ShardId,
        done: oneshot::Sender<io::Result<()>>,
    },
    /// Removes the purged mark at the end of a wipe, once all purged entries are deleted. Only the vote remains.
    ForgetPurged {
        shard: ShardId,
        done: oneshot::Sender<io::Result<()>>,
    },
    /// Rewrites the store once all purged entries are deleted. All writes wait meanwhile.
    Rewrite {
        done: oneshot::Sender<io::Result<()>>,
    },
    /// Completes once all earlier requests can be read back from the store.
    Barrier {
        done: oneshot::Sender<io::Result<()>>,
    },
    /// Writes all earlier requests and ends the thread.
    Stop,
}

/// A handle for sending requests to the committer thread.
#[derive(Clone)]
pub struct Committer {
    requests: mpsc::Sender<Request>,
    sync_count: Arc<AtomicU64>,
    busy_since_ms: Arc<AtomicU64>,
}

/// The committer's join handle.
pub struct CommitterThread(JoinHandle<Option<()>>);

impl Committer {
    /// Syncs once, and starts the thread and a task on the caller's lane.
    /// The initial sync raises the sync count above any value that other nodes have
    /// seen, unless the disk was rolled back.
    pub fn start(store: Arc<dyn LogStore>) -> Result<(Committer, CommitterThread), ShardError> {
        let (requests, receiver) = mpsc::channel(QUEUE_MAX);
        let count = store.sync_count()? + 1;
        store.write(Write { durability: Durability::Synced, sync_count: Some(count), ..Write::default() })?;
        let sync_count = Arc::new(AtomicU64::new(count));
        let busy_since_ms = Arc::default();
        let committer = Committer { requests, sync_count: Arc::clone(&sync_count), busy_since_ms: Arc::clone(&busy_since_ms) };
        let worker = Worker {
            store,
            receiver,
            sync_count,
            busy_since_ms,
            deletions: BTreeMap::new(),
            pending_wipes: Vec::new(),
            rewrite: None,
            failure: None,
        };
        Ok((committer, CommitterThread(runtime::spawn_here(worker.run(DiskThread::start()?)))))
    }

    /// The number of completed syncs over the lifetime of the log.
    pub fn sync_count(&self) -> Arc<AtomicU64> {
        Arc::clone(&self.sync_count)
    }

    /// How long the current write or rewrite has taken so far. Zero while the thread is idle. Never blocks.
    pub(crate) fn busy_for(&self) -> Duration {
        match self.busy_since_ms.load(Ordering::Relaxed) {
            0 => Duration::ZERO,
            since_ms => Duration::from_millis(clock::monotonic_ms().saturating_sub(since_ms)),
        }
    }

    /// Submits a request, waiting while the queue is full.
    pub async fn send(&self, request: Request) -> io::Result<()> {
        self.requests.send(request).await.map_err(|_| ShardError::Stopped.into())
    }
}

impl CommitterThread {
    /// Waits for the thread to exit after a [`Request::Stop`].
    pub async fn join(self) {
        if !matches!(self.0.await, Ok(Some(()))) {
            error!("log writer thread panicked");
        }
    }
}

struct Worker {
    store: Arc<dyn LogStore>,
    receiver: mpsc::Receiver<Request>,
    /// Incremented by this thread only, after each sync.
    sync_count: Arc<AtomicU64>,
    /// The monotonic time at which the current batch was started, or 0 while idle.
    busy_since_ms: Arc<AtomicU64>,
    /// Purged entries that are still on disk, by shard.
    deletions: BTreeMap<ShardId, Range<u64>>,
    /// Groups being wiped that are waiting for their deletions to finish.
    pending_wipes: Vec<(ShardId, oneshot::Sender<io::Result<()>>)>,
    /// A requested rewrite that is waiting for the deletions to finish.
    rewrite: Option<oneshot::Sender<io::Result<()>>>,
    /// The error of the first failed write.
    failure: Option<String>,
}

/// A request that completes when its batch is synced.
enum AwaitsSync {
    Append { log: Arc<LogShared>, last_index: u64, flushed: IOFlushed<TypeConfig> },
    Mark(oneshot::Sender<io::Result<()>>),
}

/// A batch under construction. A later change to an entry replaces an earlier one, because the database does not order
/// writes within a batch.
#[derive(Default)]
struct OpenBatch {
    entries: BTreeMap<(ShardId, u64), Change<Entry>>,
    votes: BTreeMap<ShardId, Vote>,
    purged: BTreeMap<ShardId, Option<LogId>>,
    /// Groups whose committed mark is removed.
    uncommitted: Vec<ShardId>,
    /// The last log ID of each group after this batch.
    ends: BTreeMap<ShardId, Option<LogId>>,
    /// Groups that append in this batch, with their last index.
    appended: BTreeMap<ShardId, (Arc<LogShared>, u64)>,
    waiting: Vec<AwaitsSync>,
    bytes: u64,
}

impl Worker {
    /// Returns `None` if a write panics.
    async fn run(mut self, disk: DiskThread) -> Option<()> {
        let (mut is_stopping, mut is_busy) = (false, false);
        while !is_stopping {
            let mut batch = OpenBatch::default();
            // Do not wait on an empty queue while deletions are pending.
            let next = match self.deletions.is_empty() {
                true => Some(self.receiver.recv().await.unwrap_or(Request::Stop)),
                false => self.receiver.try_recv().ok(),
            };
            if is_busy || !self.receiver.is_empty() {
                // The other groups on this tick of the commit clock are about to append too.
                tokio::task::yield_now().await;
            }
            is_stopping = self.gather(&mut batch, next);
            self.busy_since_ms.store(clock::monotonic_ms().max(1), Ordering::Relaxed);
            is_busy = batch.waiting.len() > 1;
            let (waiting, worker) = disk.run(self.store.pause(), move || (self.write(batch), self)).await?;
            self = worker;
            self.complete_all(waiting);
            if let Some(done) = self.rewrite.take_if(|_| self.deletions.is_empty()) {
                let (store, failure) = (Arc::clone(&self.store), self.failure.clone());
                let rewrite = move || failure.map_or_else(|| Ok(store.rewrite()?), |reason| Err(io::Error::other(reason)));
                // The receiver is gone if the node is stopping.
                done.send(disk.run(Duration::ZERO, rewrite).await?).ok();
            }
            self.busy_since_ms.store(0, Ordering::Relaxed);
        }
        Some(())
    }

    /// Adds pending requests to the batch, starting with `next`. Returns whether a stop was requested.
    fn gather(&mut self, batch: &mut OpenBatch, mut next: Option<Request>) -> bool {
        while let Some(request) = next {
            if matches!(request, Request::Stop) {
                return true;
            }
            self.add(batch, request);
            next = if batch.bytes < BATCH_BYTES_MAX { self.receiver.try_recv().ok() } else { None };
        }
        false
    }

    fn add(&mut self, batch: &mut OpenBatch, request: Request) {
        match request {
            Request::Append { log, entries, bytes, flushed } => {
                let shard = log.shard();
                let last = entries.last().map(|last| last.log_id);
                let last_index = last.map_or(0, |last| last.index);
                if last.is_some() {
                    batch.ends.insert(shard, last);
                }
                batch.bytes += bytes;
                batch.entries.extend(entries.into_iter().map(|entry| ((shard, entry.log_id.index), Change::Put(entry))));
                batch.appended.insert(shard, (log.clone(), last_index));
                batch.waiting.push(AwaitsSync::Append { log, last_index, flushed });
            }
            Request::Vote { log, vote, done } => {
                batch.votes.insert(log.shard(), vote);
                batch.waiting.push(AwaitsSync::Mark(done));
            }
            Request::Truncate { log, removed, last } => {
                batch.ends.insert(log.shard(), last);
                let removed = if mutant!(TruncationNotWritten) { 0..0 } else { removed };
                batch.entries.extend(removed.map(|index| ((log.shard(), index), Change::Delete)));
            }
            Request::Purge { log, upto, removed } => {
                batch.purged.insert(log.shard(), Some(upto));
                self.delete_later(log.shard(), removed);
            }
            Request::Leftover { shard, indexes } => self.delete_later(shard, indexes),
            Request::ForgetCommitted { shard, done } => {
                batch.uncommitted.push(shard);
                // Entries are deleted newest first, so a crash leaves a shorter but valid log.
                batch.ends.insert(shard, None);
                batch.waiting.push(AwaitsSync::Mark(done));
            }
            Request::ForgetPurged { shard, done } => self.pending_wipes.push((shard, done)),
            Request::Rewrite { done } => self.rewrite = Some(done),
            Request::Barrier { done } => batch.waiting.push(AwaitsSync::Mark(done)),
            Request::Stop => {}
        }
    }

    fn delete_later(&mut self, shard: ShardId, indexes: Range<u64>) {
        if indexes.is_empty() {
            return;
        }
        let all = self.deletions.entry(shard).or_insert_with(|| indexes.clone());
        *all = all.start.min(indexes.start)..all.end.max(indexes.end);
    }

    fn add_deletions(&mut self, batch: &mut OpenBatch) {
        let mut remaining = DELETIONS_MAX;
        while remaining > 0
            && let Some(mut pending) = self.deletions.first_entry()
        {
            let shard = *pending.key();
            let end = pending.get().end.min(pending.get().start + remaining as u64);
            for index in pending.get().start..end {
                batch.entries.insert((shard, index), Change::Delete);
                remaining -= 1;
            }
            pending.get_mut().start = end;
            if pending.get().is_empty() {
                pending.remove();
            }
        }
    }

    /// Completes the wipes that have no deletions left.
    fn add_finished_wipes(&mut self, batch: &mut OpenBatch) {
        for (shard, done) in std::mem::take(&mut self.pending_wipes) {
            if self.deletions.contains_key(&shard) {
                self.pending_wipes.push((shard, done));
            } else {
                batch.purged.insert(shard, None);
                batch.waiting.push(AwaitsSync::Mark(done));
            }
        }
    }

    /// Writes a batch and returns the requests that were waiting for it.
    fn write(&mut self, mut batch: OpenBatch) -> Vec<AwaitsSync> {
        self.add_deletions(&mut batch);
        self.add_finished_wipes(&mut batch);
        let is_unsynced = mutant!(AppendNotSynced) && !batch.appended.is_empty() || mutant!(VoteNotSynced) && !batch.votes.is_empty();
        let durability = if batch.waiting.is_empty() || is_unsynced { Durability::Later } else { Durability::Synced };
        let mut marks: Vec<_> = batch.votes.into_iter().map(|(shard, vote)| (shard, Mark::Vote(vote))).collect();
        marks.extend(batch.purged.into_iter().map(|(shard, upto)| (shard, Mark::Purged(upto))));
        for (shard, (log, last_index)) in &batch.appended {
            marks.extend(log.take_committed(*last_index).map(|committed| (*shard, Mark::Committed(Some(committed)))));
        }
        marks.retain(|(shard, mark)| !matches!(mark, Mark::Committed(_)) || !batch.uncommitted.contains(shard));
        marks.extend(batch.uncommitted.iter().map(|shard| (*shard, Mark::Committed(None))));
        let entries = batch.entries.into_iter().map(|((shard, index), change)| (shard, index, change)).collect();
        let ends = batch.ends.into_iter().collect();
        self.store(Write { entries, marks, ends, durability, sync_count: None });
        batch.waiting
    }

    fn complete_all(&self, waiting: Vec<AwaitsSync>) {
        waiting.into_iter().for_each(|waiting| self.complete(waiting));
    }

    fn store(&mut self, mut write: Write) {
        if self.failure.is_some() || (write.entries.is_empty() && write.marks.is_empty()) {
            return;
        }
        let next_count = self.sync_count.load(Ordering::Relaxed) + 1;
        write.sync_count = (write.durability == Durability::Synced).then_some(next_count);
        let counted = write.sync_count;
        let started = clock::monotonic();
        match self.store.write(write) {
            Ok(()) => counted.into_iter().for_each(|count| self.sync_count.store(count, Ordering::Release)),
            Err(error) => {
                error!(%error, "log write failed; this node must stop");
                self.failure = Some(error.to_string());
            }
        }
        histogram!(names::LOG_SYNC_SECONDS).record(clock::monotonic().saturating_duration_since(started));
    }

    fn complete(&self, waiting: AwaitsSync) {
        let result = match &self.failure {
            None => Ok(()),
            Some(reason) => Err(io::Error::other(reason.clone())),
        };
        match waiting {
            AwaitsSync::Append { log, last_index, flushed } => {
                if result.is_ok() {
                    log.synced(last_index);
                }
                flushed.io_completed(result);
            }
            // The receiver is gone if the group has stopped.
            AwaitsSync::Mark(done) => drop(done.send(result)),
        }
    }
}
