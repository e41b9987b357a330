//! The trait behind which the logs of all groups are kept on a disk. The committer alone writes; readers read what is older than the tails.

use std::ops::Range;
use std::time::Duration;

use super::tail::Tail;
use crate::ledger::model::ids::ShardId;
use crate::shard::error::ShardError;
use crate::shard::types::{Entry, LogId, Vote};

/// A disk for logs.
pub trait LogStore: Send + Sync + 'static {
    /// Reads and checks all of a group's log; the newest `keep_bytes` of entries are in the tail.
    fn load(&self, shard: ShardId, keep_bytes: u64) -> Result<Loaded, ShardError>;
    /// How many syncs the disk has counted; 0 where it counts none yet.
    fn sync_count(&self) -> Result<u64, ShardError>;
    /// Writes all of it, or nothing, and syncs it where that is asked for.
    fn write(&self, write: Write) -> Result<(), ShardError>;
    /// Reads synced entries without a gap: as many of the range as fit `bytes_max`, at least one.
    fn read(&self, shard: ShardId, range: Range<u64>, bytes_max: u64) -> Result<Vec<Entry>, ShardError>;
    /// Lets go of its files. Everything fails afterwards.
    fn close(&self);
    /// Whether a write is under way that takes long.
    fn is_slow(&self) -> bool {
        false
    }
    /// Whether a write is under way that will never end. May block for as long as a sync takes.
    fn is_stuck(&self) -> bool {
        false
    }
    /// How long the next write takes. Real disks take the time that they take; a simulated one must be waited for.
    fn pause(&self) -> Duration {
        Duration::ZERO
    }
}

/// A group's log as it was found.
pub struct Loaded {
    pub tail: Tail,
    /// Purged entries whose bytes are still to be deleted.
    pub leftover: Range<u64>,
}

/// What is written at once. No key is in it twice.
#[derive(Default)]
pub struct Write {
    pub entries: Vec<(ShardId, u64, Change<Entry>)>,
    pub marks: Vec<(ShardId, Mark)>,
    /// Where the logs of groups end afterwards, of those that were appended to or truncated.
    pub ends: Vec<(ShardId, Option<LogId>)>,
    pub durability: Durability,
    /// The number of this sync. Written with what is synced, so that a disk that lost the one has lost the other.
    pub sync_count: Option<u64>,
}

/// What happens to an entry.
pub enum Change<T> {
    Put(T),
    Delete,
}

/// One of a group's marks.
pub enum Mark {
    Vote(Vote),
    /// None takes it away: the group leaves this node.
    Committed(Option<LogId>),
    /// The same.
    Purged(Option<LogId>),
}

/// When a write has to survive the loss of power.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Durability {
    /// With the next synced one.
    #[default]
    Later,
    /// When it returns.
    Synced,
}
