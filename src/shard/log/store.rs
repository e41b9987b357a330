//! The storage interface for the logs of all groups. Only the committer writes. Reads are for entries that have left
//! the in-memory tail.

use std::ops::Range;
use std::time::Duration;

use super::tail::Tail;
use crate::ledger::model::ids::ShardId;
use crate::shard::error::ShardError;
use crate::shard::types::{Entry, LogId, Vote};

/// Durable storage for logs.
pub trait LogStore: Send + Sync + 'static {
    /// Reads and verifies a group's whole log, keeping the newest `keep_bytes` of entries in the tail.
    fn load(&self, shard: ShardId, keep_bytes: u64) -> Result<Loaded, ShardError>;
    /// Returns the stored sync count, or 0 if there is none.
    fn sync_count(&self) -> Result<u64, ShardError>;
    /// Writes atomically, and syncs if the write's durability requires it.
    fn write(&self, write: Write) -> Result<(), ShardError>;
    /// Reads consecutive synced entries from `range`, up to `bytes_max` but at least one.
    fn read(&self, shard: ShardId, range: Range<u64>, bytes_max: u64) -> Result<Vec<Entry>, ShardError>;
    /// Rewrites the files so that they keep no trace of deleted entries. If this fails, later writes show whether the
    /// store is still usable.
    fn rewrite(&self) -> Result<(), ShardError> {
        Ok(())
    }
    /// Closes the files. All later calls fail.
    fn close(&self);
    /// Whether the current write is taking unusually long.
    fn is_slow(&self) -> bool {
        false
    }
    /// Whether the current write will never finish. May block for the duration of a sync.
    fn is_stuck(&self) -> bool {
        false
    }
    /// Simulated latency of the next write, which the caller must wait for. Zero for a real disk.
    fn pause(&self) -> Duration {
        Duration::ZERO
    }
}

/// A group's log as loaded at startup.
pub struct Loaded {
    pub tail: Tail,
    /// Purged entries that have not been deleted yet.
    pub leftover: Range<u64>,
}

/// An atomic batch. Each key occurs at most once.
#[derive(Default)]
pub struct Write {
    pub entries: Vec<(ShardId, u64, Change<Entry>)>,
    pub marks: Vec<(ShardId, Mark)>,
    /// The new last log ID of each group that was appended to or truncated.
    pub ends: Vec<(ShardId, Option<LogId>)>,
    pub durability: Durability,
    /// The sequence number of this sync. Part of the batch, so that a disk that loses the batch also loses the count.
    pub sync_count: Option<u64>,
}

/// A change to one entry.
pub enum Change<T> {
    Put(T),
    Delete,
}

/// One of a group's marks.
pub enum Mark {
    Vote(Vote),
    /// `None` removes the mark when the replica is wiped.
    Committed(Option<LogId>),
    /// `None` removes the mark when the replica is wiped.
    Purged(Option<LogId>),
}

/// When a write becomes durable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Durability {
    /// With the next synced write.
    #[default]
    Later,
    /// Before the write returns.
    Synced,
}
