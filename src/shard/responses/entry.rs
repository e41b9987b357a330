//! The keys of the tombstones and of the index of changes, which sort in the order of the feed.

use std::io;

use lsm_tree::Slice;

use super::ResponseStore;
use super::store::damaged;
use crate::ledger::responses::feed::{FeedKey, Position};

/// A response at one of its changes.
#[derive(Clone, Copy)]
pub(super) struct Entry {
    pub sequence: u64,
    pub key: FeedKey,
}

impl Entry {
    pub fn to_bytes(self, prefix: &[u8]) -> Vec<u8> {
        [prefix, &self.sequence.to_be_bytes(), &self.key.0].concat()
    }

    /// Decodes the output of [`Entry::to_bytes`], with any prefix.
    pub fn from_bytes(bytes: &[u8]) -> io::Result<Entry> {
        let too_short = || damaged("a key is too short");
        let (rest, key) = bytes.split_last_chunk().ok_or_else(too_short)?;
        let sequence = rest.last_chunk().ok_or_else(too_short)?;
        Ok(Entry { sequence: u64::from_be_bytes(*sequence), key: FeedKey(*key) })
    }

    /// Returns the position just after this entry.
    pub fn position(self) -> Position {
        Position { sequence: self.sequence, key: Some(self.key) }
    }
}

impl ResponseStore {
    /// Iterates over the entries under `prefix` and their values, from `after` through the change with the number `last`.
    pub(super) fn entries(&self, prefix: &'static [u8], after: Position, last: u64) -> impl Iterator<Item = io::Result<(Entry, Slice)>> {
        let after = Entry { sequence: after.sequence, key: after.key.unwrap_or(FeedKey([u8::MAX; 16])) }.to_bytes(prefix);
        let entries = self.scan_table(prefix, Some(&after)).map(|pair| -> io::Result<(Entry, Slice)> {
            let (key, value) = pair?;
            Ok((Entry::from_bytes(&key)?, value))
        });
        entries.take_while(move |entry| !matches!(entry, Ok((entry, _)) if entry.sequence > last))
    }
}
