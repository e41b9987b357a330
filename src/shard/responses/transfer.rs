//! Copies a response store to another replica or to a backup, as the section that follows a snapshot.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::sync::Arc;

use bytes::Bytes;
use lsm_tree::Slice;

use super::ResponseStore;
use super::store::{campaign_of, damaged, encode};
use super::table::Pair;
use crate::ledger::Ledger;
use crate::ledger::campaign::registry::CatalogScope;
use crate::shard::snapshot::format::{self, ReadError, SectionStream};

/// The target size of a chunk.
const CHUNK_BYTES: usize = 256 * 1024;

impl ResponseStore {
    /// Returns the section for a snapshot that was taken earlier, or `None` if no snapshot so far needs one. Reading
    /// the section blocks.
    pub fn section(self: &Arc<Self>) -> Option<Box<dyn Read + Send>> {
        if self.ledger.read(Ledger::response_sequence) == 0 {
            return None;
        }
        let (store, mut after) = (Arc::clone(self), None);
        Some(Box::new(SectionStream::new(move || store.next_chunk(&mut after))))
    }

    /// Like [`ResponseStore::section`], but later changes are not included. The section keeps the current files on disk
    /// until it is dropped. Blocks.
    pub(crate) fn frozen_section(&self) -> io::Result<Option<Box<dyn Read + Send>>> {
        if self.ledger.read(Ledger::response_sequence) == 0 {
            return Ok(None);
        }
        self.catch_up()?;
        self.check_intact()?;
        let mut pairs = self.freeze()?;
        Ok(Some(Box::new(SectionStream::new(move || encode_chunk(&mut pairs, &mut None)))))
    }

    /// Encodes the records after `after` and advances it.
    fn next_chunk(&self, after: &mut Option<Slice>) -> io::Result<Vec<u8>> {
        if after.is_none() {
            self.catch_up()?;
        }
        let chunk = encode_chunk(self.scan(&[], after.clone().as_deref()), after)?;
        self.check_intact().map(|()| chunk)
    }

    /// Replaces the contents with the section in `input`, which follows the snapshot of `ledger`, and flushes them.
    ///
    /// The records are replaced one by one. After a crash midway, each is therefore either as old as the stored ledger
    /// needs or newer, and replaying the log still gives the right result.
    pub fn install(&self, ledger: &Ledger, input: &mut impl Read) -> Result<(), ReadError> {
        let sequence = ledger.response_sequence();
        // Later campaigns come with the log. A backup has no log, and their numbers will be used again.
        let campaigns: BTreeSet<u64> = ledger.collecting_campaigns(CatalogScope::All).into_iter().map(|(number, _)| number).collect();
        let mut totals = self.totals();
        totals.sequence = totals.sequence.min(sequence);
        let mut stored = self.scan(&[], None);
        let mut next_stored = stored.next().transpose()?;
        // Stores `value` under `key`, and removes the stored records before it. `None` removes all that remain.
        let mut advance_to = |incoming: Option<(&[u8], &[u8])>| -> io::Result<()> {
            let mut old = None;
            while let Some((key, value)) = next_stored.take_if(|(key, _)| incoming.is_none_or(|(until, _)| **key <= *until)) {
                if incoming.is_some_and(|(until, _)| *key == *until) {
                    old = Some(value);
                } else {
                    self.replace(&mut totals, &key, Some(&value), None)?;
                }
                next_stored = stored.next().transpose()?;
            }
            incoming.map_or(Ok(()), |(key, value)| self.replace(&mut totals, key, old.as_deref(), Some(value)))
        };
        format::read_responses_of(ledger, input, |mut chunk| {
            while !chunk.is_empty() {
                let (key, value): (&[u8], &[u8]);
                ((key, value), chunk) = postcard::take_from_bytes(chunk).map_err(|_| damaged("a response cannot be decoded"))?;
                if campaigns.contains(&campaign_of(key)?) {
                    advance_to(Some((key, value)))?;
                }
            }
            Ok(())
        })?;
        advance_to(None)?;
        totals.is_dirty |= totals.sequence != sequence;
        totals.sequence = sequence;
        drop(totals);
        Ok(self.flush()?)
    }
}

/// Encodes the next records, and stores the key of the last one in `last`. The chunk is empty at the end.
fn encode_chunk(pairs: impl Iterator<Item = io::Result<Pair>>, last: &mut Option<Slice>) -> io::Result<Vec<u8>> {
    let mut chunk = Vec::new();
    for pair in pairs {
        let (key, value) = pair?;
        chunk.extend(encode(&(Bytes::copy_from_slice(&key), Bytes::copy_from_slice(&value))));
        *last = Some(key);
        if chunk.len() >= CHUNK_BYTES {
            break;
        }
    }
    Ok(chunk)
}
