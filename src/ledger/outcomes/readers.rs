//! Named readers of the outcome feed. Each reports its position, and its unread outcomes are retained while it stays
//! active.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::ledger::model::ids::ReaderName;
use crate::ledger::model::{LedgerTime, Millis};

/// Maximum number of readers in a cluster.
pub(crate) const READERS_MAX: usize = 64;
/// A reader that has not reported its position for this long no longer extends retention.
pub(crate) const READER_SILENT_MAX: Millis = Millis(30 * 24 * 3_600_000);

/// A named reader of one shard's outcomes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reader {
    /// The sequence number of the last outcome that the reader has read.
    pub after: u64,
    /// When the reader reported this position.
    pub said_at: LedgerTime,
}

/// All readers, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readers(BTreeMap<ReaderName, Reader>);

impl Readers {
    /// Stores a reader's position, creating the reader if necessary. Returns false if there are too many readers.
    pub(crate) fn note(&mut self, name: ReaderName, reader: Reader) -> bool {
        let has_room = self.0.len() < READERS_MAX || self.0.contains_key(&name);
        if has_room {
            self.0.insert(name, reader);
        }
        has_room
    }

    /// Shifts all positions after the log was renumbered.
    pub(crate) fn renumber(&mut self, old: u64, new: u64) {
        for reader in self.0.values_mut() {
            reader.after = reader.after.saturating_sub(old) + new;
        }
    }

    /// Deletes a reader.
    pub(crate) fn end(&mut self, name: &ReaderName) {
        self.0.remove(name);
    }

    /// Returns the lowest position among active readers. No reader needs the outcomes up to that position.
    pub(crate) fn needed_after(&self, at: LedgerTime) -> u64 {
        let active = self.0.values().filter(|reader| reader.said_at.plus(READER_SILENT_MAX) > at);
        active.map(|reader| reader.after).min().unwrap_or(u64::MAX)
    }

    /// Returns when the next active reader times out.
    pub(crate) fn silent_at(&self, at: LedgerTime) -> Option<LedgerTime> {
        self.0.values().map(|reader| reader.said_at.plus(READER_SILENT_MAX)).filter(|silent_at| *silent_at > at).min()
    }

    /// Iterates over the readers with their names.
    pub fn iter(&self) -> impl Iterator<Item = (&ReaderName, &Reader)> {
        self.0.iter()
    }
}
