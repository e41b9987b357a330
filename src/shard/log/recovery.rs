//! Rebuilds a group's log from stored records and verifies each of them. Performs no I/O: the store supplies the bytes
//! through [`Records`].

use std::path::Path;

use serde::de::DeserializeOwned;

use super::record::{self, RecordError};
use super::store::{Loaded, Mark};
use super::tail::Tail;
use crate::ledger::model::ids::ShardId;
use crate::shard::error::{LogLocation, ShardError};
use crate::shard::types::{Entry, LogId, Vote};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MarkKind {
    Vote,
    Committed,
    Purged,
}

impl MarkKind {
    pub fn of(mark: &Mark) -> MarkKind {
        match mark {
            Mark::Vote(_) => MarkKind::Vote,
            Mark::Committed(_) => MarkKind::Committed,
            Mark::Purged(_) => MarkKind::Purged,
        }
    }

    fn name(self) -> &'static str {
        match self {
            MarkKind::Vote => "vote",
            MarkKind::Committed => "committed mark",
            MarkKind::Purged => "purged mark",
        }
    }

    /// The storage key of this mark.
    pub fn key(self, shard: ShardId) -> [u8; 3] {
        let [high, low] = shard.0.to_be_bytes();
        [high, low, self as u8]
    }
}

/// The storage key of an entry. A group's keys sort by index.
pub(crate) fn entry_key(shard: ShardId, index: u64) -> [u8; 10] {
    let mut key = [0; 10];
    key[..2].copy_from_slice(&shard.0.to_be_bytes());
    key[2..].copy_from_slice(&index.to_be_bytes());
    key
}

/// Extracts the index from an entry's key.
pub(crate) fn index_of(key: &[u8]) -> Option<u64> {
    Some(u64::from_be_bytes(key.get(2..10)?.try_into().ok()?))
}

/// Encodes a mark. Returns `None` if the mark is to be removed.
pub(crate) fn encode_mark(key: &[u8], mark: &Mark) -> Option<Vec<u8>> {
    match mark {
        Mark::Vote(vote) => Some(record::encode(key, vote)),
        Mark::Committed(id) | Mark::Purged(id) => id.as_ref().map(|id| record::encode(key, id)),
    }
}

/// Whether `vote` has an older term than `entry`. That indicates damage, because a term's vote is synced before any of
/// its entries are appended.
pub(crate) fn is_behind(vote: Option<Vote>, entry: Option<LogId>) -> bool {
    entry.is_some_and(|entry| *entry.leader_id > vote.map_or(0, |vote| vote.leader_id.term))
}

/// Read access to stored records.
pub trait Records {
    type Bytes: AsRef<[u8]>;

    /// The record of a mark.
    fn mark(&self, kind: MarkKind, shard: ShardId) -> Result<Option<Self::Bytes>, ShardError>;
    /// The index of a group's first stored entry.
    fn first_index(&self, shard: ShardId) -> Result<Option<u64>, ShardError>;
    /// The keys and records of a group's entries, in order, starting at index `first`.
    fn entries(&self, shard: ShardId, first: u64) -> impl Iterator<Item = Result<(Self::Bytes, Self::Bytes), ShardError>>;
}

/// Reads the records of one database.
pub(crate) struct Recovery<'p> {
    /// Path of the database, for error messages.
    pub path: &'p Path,
}

impl Recovery<'_> {
    /// Reads and verifies a group's whole log, keeping the newest `keep_bytes` of entries in the tail.
    pub fn load(&self, shard: ShardId, records: &impl Records, keep_bytes: u64) -> Result<Loaded, ShardError> {
        let vote: Option<Vote> = self.mark(shard, MarkKind::Vote, records)?;
        let committed: Option<LogId> = self.mark(shard, MarkKind::Committed, records)?;
        let purged: Option<LogId> = self.mark(shard, MarkKind::Purged, records)?;
        // No real log reaches this index, and adding 1 to it would overflow.
        for (id, mark) in [(committed, MarkKind::Committed), (purged, MarkKind::Purged)] {
            if id.is_some_and(|id| id.index == u64::MAX) {
                return Err(self.damaged(LogLocation::Mark { shard, mark: mark.name() }, "index is out of range"));
            }
        }
        let first_kept = purged.map_or(0, |purged| purged.index + 1);
        let first_on_disk = records.first_index(shard)?.unwrap_or(first_kept);
        let mut tail = Tail::from_marks(vote, committed, purged);
        for pair in records.entries(shard, first_kept) {
            let (key, value) = pair?;
            let (key, value) = (key.as_ref(), value.as_ref());
            let index = index_of(key).unwrap_or(u64::MAX);
            let entry = self.entry(shard, index, value)?;
            // Terms never decrease. An entry with an older term was truncated earlier and must not reappear.
            if tail.last().is_some_and(|last| entry.log_id.leader_id < last.leader_id) {
                return Err(self.damaged(LogLocation::Entry { shard, index }, "term is older than that of the previous entry"));
            }
            tail.add_loaded(entry, value.len() as u64, keep_bytes).map_err(|gap| self.damaged(LogLocation::Entry { shard, index }, gap))?;
        }
        if is_behind(vote, tail.last()) {
            return Err(self.vote_is_behind(shard));
        }
        if let Some(committed) = committed.filter(|committed| Some(*committed) > tail.last()) {
            let place = LogLocation::Entry { shard, index: committed.index };
            return Err(self.damaged(place, "committed entry is missing"));
        }
        Ok(Loaded { tail, leftover: first_on_disk.min(first_kept)..first_kept })
    }

    /// Verifies and decodes an entry.
    pub fn entry(&self, shard: ShardId, index: u64, value: &[u8]) -> Result<Entry, ShardError> {
        let place = LogLocation::Entry { shard, index };
        let entry: Entry = record::decode(&entry_key(shard, index), value).map_err(|error| self.unreadable(place, error))?;
        if entry.log_id.index != index || index == u64::MAX {
            return Err(self.damaged(place, "log index does not match the key"));
        }
        Ok(entry)
    }

    pub fn damaged(&self, place: LogLocation, reason: impl ToString) -> ShardError {
        ShardError::LogDamaged { path: self.path.to_owned(), place, reason: reason.to_string() }
    }

    /// The error for a stored vote that is older than the log or snapshot, which means that a later vote was lost.
    pub fn vote_is_behind(&self, shard: ShardId) -> ShardError {
        self.damaged(LogLocation::Mark { shard, mark: MarkKind::Vote.name() }, "vote is older than the latest data received from a leader")
    }

    fn mark<T: DeserializeOwned>(&self, shard: ShardId, kind: MarkKind, records: &impl Records) -> Result<Option<T>, ShardError> {
        let Some(value) = records.mark(kind, shard)? else { return Ok(None) };
        let place = LogLocation::Mark { shard, mark: kind.name() };
        record::decode(&kind.key(shard), value.as_ref()).map(Some).map_err(|error| self.unreadable(place, error))
    }

    fn unreadable(&self, place: LogLocation, error: RecordError) -> ShardError {
        match error {
            RecordError::Version(found) => ShardError::OtherVersion { path: self.path.to_owned(), found: u32::from(found) },
            _ => self.damaged(place, error),
        }
    }
}
