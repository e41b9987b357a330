//! The in-memory part of a group's log: its marks and newest entries. Uses no I/O or locks. An entry is evicted only
//! after it is synced.

use std::collections::VecDeque;
use std::ops::Range;

use openraft::EntryPayload;

use super::sizes::Sizes;
use crate::shard::types::{Entry, LogId, Vote};

#[derive(Debug, Default)]
pub struct Tail {
    /// The newest entries, without gaps. The last one has the ID `last`.
    entries: VecDeque<TailEntry>,
    /// Approximate memory used by `entries`. For short commands this is several times their encoded size.
    held_bytes: u64,
    /// The last entry, or the last purged entry if the log is empty.
    last: Option<LogId>,
    purged: Option<LogId>,
    /// The last synced vote.
    vote: Option<Vote>,
    committed: Option<LogId>,
    /// `committed` has changed since it was last written.
    is_committed_unwritten: bool,
    /// Index of the first entry appended to an empty log.
    first_index: u64,
    /// Entries before this index are synced and may have been evicted.
    synced_next: u64,
    sizes: Sizes,
}

#[derive(Debug)]
struct TailEntry {
    entry: Entry,
    /// Encoded size.
    bytes: u64,
}

impl TailEntry {
    fn held_bytes(&self) -> u64 {
        let commands_bytes = match &self.entry.payload {
            EntryPayload::Normal(data) => data.held_bytes(),
            EntryPayload::Blank | EntryPayload::Membership(_) => 0,
        };
        self.bytes + commands_bytes
    }
}

/// The result of looking up a range of entries.
pub enum Lookup {
    /// The entries, from memory.
    InMemory(Vec<Entry>),
    /// These entries must be read from disk.
    OnDisk(Range<u64>),
}

/// An appended entry does not directly follow the last one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("gap in the log: expected entry {expected}, found {found}")]
pub struct GapError {
    expected: u64,
    found: u64,
}

impl Tail {
    /// Creates a tail from the stored marks, without entries.
    pub(crate) fn from_marks(vote: Option<Vote>, committed: Option<LogId>, purged: Option<LogId>) -> Tail {
        Tail { vote, committed, purged, last: purged, ..Tail::default() }
    }

    /// Adds an entry that was loaded from disk and is therefore synced.
    pub(crate) fn add_loaded(&mut self, entry: Entry, bytes: u64, keep_bytes: u64) -> Result<(), GapError> {
        let index = entry.log_id.index;
        self.append(entry, bytes)?;
        self.synced(index, keep_bytes);
        Ok(())
    }

    pub fn append(&mut self, entry: Entry, bytes: u64) -> Result<(), GapError> {
        let found = entry.log_id.index;
        if let Some(last) = self.last
            && found != last.index + 1
        {
            return Err(GapError { expected: last.index + 1, found });
        }
        if self.last.is_none() {
            self.first_index = found;
        }
        self.last = Some(entry.log_id);
        self.sizes.append(found, bytes);
        let held = TailEntry { entry, bytes };
        self.held_bytes += held.held_bytes();
        self.entries.push_back(held);
        Ok(())
    }

    /// Marks the entries up to `index` as synced, and evicts the oldest synced entries until the tail fits
    /// `keep_bytes`.
    pub fn synced(&mut self, index: u64, keep_bytes: u64) {
        self.synced_next = self.synced_next.max(index + 1).min(self.next_index());
        while self.held_bytes > keep_bytes && self.first_held().is_some_and(|first| first < self.synced_next) {
            self.drop_first();
        }
    }

    /// Removes the entries after `last` and returns their indexes.
    pub fn truncate(&mut self, last: Option<LogId>) -> Range<u64> {
        if last >= self.last {
            return 0..0;
        }
        let next = last.map_or(0, |last| last.index + 1);
        let old_next = self.next_index();
        while self.entries.back().is_some_and(|held| held.entry.log_id.index >= next) {
            let gone = self.entries.pop_back().expect("entries is not empty");
            self.held_bytes -= gone.held_bytes();
        }
        self.sizes.truncate(last.map(|last| last.index));
        self.synced_next = self.synced_next.min(next);
        self.last = last.max(self.purged);
        next..old_next.max(next)
    }

    /// Removes the entries up to and including `upto` and returns their indexes.
    pub(crate) fn purge(&mut self, upto: LogId) -> Range<u64> {
        let removed = self.first_kept()..self.next_index().min(upto.index + 1);
        while self.first_held().is_some_and(|first| first <= upto.index) {
            self.drop_first();
        }
        self.sizes.purge(upto.index);
        self.purged = self.purged.max(Some(upto));
        self.last = self.last.max(self.purged);
        removed
    }

    /// Looks up `range`. After [`Lookup::OnDisk`], the caller reads those entries and looks up the remainder.
    pub fn find(&self, range: Range<u64>, bytes_max: u64) -> Lookup {
        let range = range.start.max(self.first_kept())..range.end.min(self.next_index());
        if range.is_empty() {
            return Lookup::InMemory(Vec::new());
        }
        let first_held = self.first_held().unwrap_or(u64::MAX);
        if range.start < first_held.min(self.synced_next) {
            return Lookup::OnDisk(range.start..range.end.min(first_held).min(self.synced_next));
        }
        let skip = usize::try_from(range.start.saturating_sub(first_held)).expect("tail offset fits in usize");
        let mut entries = Vec::new();
        let mut bytes = 0;
        for held in self.entries.iter().skip(skip).take_while(|held| held.entry.log_id.index < range.end) {
            bytes += held.bytes;
            if bytes > bytes_max && !entries.is_empty() {
                break;
            }
            entries.push(held.entry.clone());
        }
        Lookup::InMemory(entries)
    }

    /// The index after the last entry.
    pub(crate) fn next_index(&self) -> u64 {
        self.last.map_or(0, |last| last.index + 1)
    }

    /// The indexes of the retained entries.
    pub fn kept(&self) -> Range<u64> {
        let next = self.next_index();
        self.first_kept().min(next)..next
    }

    pub fn last(&self) -> Option<LogId> {
        self.last
    }

    pub(crate) fn purged(&self) -> Option<LogId> {
        self.purged
    }

    pub(crate) fn vote(&self) -> Option<Vote> {
        self.vote
    }

    pub(crate) fn set_vote(&mut self, vote: Vote) {
        self.vote = Some(vote);
    }

    pub fn committed(&self) -> Option<LogId> {
        self.committed
    }

    pub(crate) fn set_committed(&mut self, committed: Option<LogId>) {
        self.committed = committed;
        self.is_committed_unwritten = true;
    }

    /// Returns the committed mark if it needs writing and the log on disk includes its entry. After a crash, the mark
    /// must not refer to a lost entry.
    pub(crate) fn take_committed(&mut self, written_index: u64) -> Option<LogId> {
        let committed =
            self.committed.filter(|committed| self.is_committed_unwritten && committed.index < self.synced_next.max(written_index + 1))?;
        self.is_committed_unwritten = false;
        Some(committed)
    }

    pub fn sizes(&self) -> &Sizes {
        &self.sizes
    }

    fn first_kept(&self) -> u64 {
        self.purged.map_or(self.first_index, |purged| purged.index + 1)
    }

    fn first_held(&self) -> Option<u64> {
        self.entries.front().map(|held| held.entry.log_id.index)
    }

    fn drop_first(&mut self) {
        if let Some(gone) = self.entries.pop_front() {
            self.held_bytes -= gone.held_bytes();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::Command;
    use crate::ledger::model::time::LedgerTime;
    use crate::shard::types::{Batch, CommittedLeader, Data};
    use openraft::entry::RaftEntry;

    fn id(index: u64) -> LogId {
        LogId::new(CommittedLeader::new(1), index)
    }

    fn tail(count: u64) -> Tail {
        let mut tail = Tail::default();
        for index in 0..count {
            tail.append(Entry::new_blank(id(index)), 10).unwrap();
        }
        tail
    }

    #[test]
    fn entries_stay_until_they_are_synced() {
        let mut tail = tail(10);
        assert!(matches!(tail.find(0..10, u64::MAX), Lookup::InMemory(entries) if entries.len() == 10));
        tail.synced(4, 0);
        assert_eq!(tail.held_bytes, 50);
        assert!(matches!(tail.find(2..10, u64::MAX), Lookup::OnDisk(range) if range == (2..5)));
        assert!(matches!(tail.find(5..10, 25), Lookup::InMemory(entries) if entries.len() == 2));
        assert!(matches!(tail.find(5..10, 1), Lookup::InMemory(entries) if entries.len() == 1));
    }

    #[test]
    fn eviction_counts_memory_use() {
        let mut tail = Tail::default();
        for index in 0..10 {
            let batch = Batch { at: LedgerTime(0), commands: vec![Command::Advance; 100].into() };
            tail.append(Entry::new(id(index), EntryPayload::Normal(Data::Commands(batch))), 10).unwrap();
        }
        let each = size_of::<Command>() as u64 * 100;
        assert!(tail.held_bytes >= 10 * each, "{} of {each}", tail.held_bytes);
        tail.synced(9, 3 * each);
        assert_eq!(tail.entries.len(), 2);
        tail.truncate(None);
        assert_eq!(tail.held_bytes, 0);
    }

    #[test]
    fn memory_use_includes_decoded_attributes() {
        use crate::ledger::model::ids::UserId;
        use crate::ledger::targeting::attributes::{AttributePatch, Value};

        let attributes = (0..64).map(|number| (format!("a{number}"), true.into())).collect();
        let command =
            Command::SetAttributes { user: UserId::parse("ann").unwrap(), patch: AttributePatch::from_json(&attributes).unwrap() };
        let batch = Batch { at: LedgerTime(0), commands: vec![command].into() };
        let mut tail = Tail::default();
        tail.append(Entry::new(id(0), EntryPayload::Normal(Data::Commands(batch))), 10).unwrap();
        assert!(tail.held_bytes > 64 * size_of::<Value>() as u64, "{}", tail.held_bytes);
    }

    #[test]
    fn gap_is_rejected() {
        let mut tail = tail(3);
        assert_eq!(tail.append(Entry::new_blank(id(4)), 10), Err(GapError { expected: 3, found: 4 }));
        tail.purge(id(20));
        assert_eq!(tail.next_index(), 21);
        assert!(tail.append(Entry::new_blank(id(21)), 10).is_ok());
    }

    #[test]
    fn truncation_removes_later_entries() {
        let mut tail = tail(10);
        assert_eq!(tail.truncate(Some(id(6))), 7..10);
        assert_eq!(tail.last(), Some(id(6)));
        assert!(matches!(tail.find(0..10, u64::MAX), Lookup::InMemory(entries) if entries.len() == 7));
        assert_eq!(tail.truncate(None), 0..7);
        assert_eq!(tail.last(), None);
    }

    #[test]
    fn committed_mark_waits_for_its_entry() {
        let mut tail = tail(10);
        tail.set_committed(Some(id(9)));
        assert_eq!(tail.take_committed(8), None);
        assert_eq!(tail.take_committed(9), Some(id(9)));
        assert_eq!(tail.take_committed(9), None);
    }
}
