//! Readers of the outcomes that have a name: how far each has read, by its own word. What one has not read is kept for it, for as long as it is heard of.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

use crate::ledger::model::ids::ReaderName;
use crate::ledger::model::time::{LedgerTime, Millis};

/// Most readers of a cluster.
pub const READERS_MAX: usize = 64;
/// One that was silent for so long holds nothing back.
pub const READER_SILENT_MAX: Millis = Millis(30 * 24 * 3_600_000);

/// A named reader of one shard's outcomes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reader {
    /// The sequence number of the last outcome that it has read.
    pub after: u64,
    /// When it said so.
    pub said_at: LedgerTime,
}

/// All of them, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readers(BTreeMap<ReaderName, Reader>);

impl Readers {
    /// Notes how far a reader is; the first word makes it. Whether there was room for it.
    pub(crate) fn note(&mut self, name: ReaderName, reader: Reader) -> bool {
        let has_room = self.0.len() < READERS_MAX || self.0.contains_key(&name);
        if has_room {
            self.0.insert(name, reader);
        }
        has_room
    }

    /// The numbers of all outcomes have moved.
    pub(crate) fn renumber(&mut self, old: u64, new: u64) {
        for reader in self.0.values_mut() {
            reader.after = reader.after.saturating_sub(old) + new;
        }
    }

    /// Ends a reader.
    pub(crate) fn end(&mut self, name: &ReaderName) {
        self.0.remove(name);
    }

    /// What all of them have read: nobody needs an outcome up to there any more.
    pub(crate) fn needed_after(&self, at: LedgerTime) -> u64 {
        let heard_of = self.0.values().filter(|reader| reader.said_at.plus(READER_SILENT_MAX) > at);
        heard_of.map(|reader| reader.after).min().unwrap_or(u64::MAX)
    }

    /// When the next of those that are heard of has been silent for so long that it holds nothing back.
    pub(crate) fn silent_at(&self, at: LedgerTime) -> Option<LedgerTime> {
        self.0.values().map(|reader| reader.said_at.plus(READER_SILENT_MAX)).filter(|silent_at| *silent_at > at).min()
    }

    /// Each with its name.
    pub fn iter(&self) -> impl Iterator<Item = (&ReaderName, &Reader)> {
        self.0.iter()
    }
}
