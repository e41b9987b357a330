//! Copies a response store to another replica or to a backup, as the section that follows a snapshot.
//!
//! The section has the records, then the tombstones, and then the number up to which tombstones may be missing. A
//! tombstone is written before its record is removed, so a copy that lacks a deleted record has its tombstone.

use std::collections::BTreeSet;
use std::io::{self, Read};
use std::iter;
use std::sync::Arc;

use bytes::Bytes;
use lsm_tree::Slice;

use super::ResponseStore;
use super::entry::Entry;
use super::store::{Totals, campaign_of, damaged, decode, encode, is_copied};
use super::table::Pair;
use super::tombstones::{FeedState, TOMBSTONES, UNKNOWN};
use crate::ledger::Ledger;
use crate::ledger::campaign::registry::CatalogScope;
use crate::ledger::responses::ResponseRecord;
use crate::shard::snapshot::format::{self, ReadError, SectionStream};

/// The target size of a chunk.
const CHUNK_BYTES: usize = 256 * 1024;
/// The key of a section's last pair, whose value is [`FeedState::incomplete_through`]. The pair is omitted if that is 0.
const INCOMPLETE_KEY: &[u8] = b"\xffincomplete-3";

/// The origin of a section.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// The log will bring the changes after the snapshot.
    Replica,
    /// No log follows, so the numbers of later changes and campaigns will be used again.
    Backup,
}

impl ResponseStore {
    /// Returns the section for a snapshot that was taken earlier, or `None` if no snapshot so far needs one. Reading
    /// the section blocks.
    pub fn section(self: &Arc<Self>) -> Option<Box<dyn Read + Send>> {
        if self.ledger.read(Ledger::response_sequence) == 0 {
            return None;
        }
        let (store, mut feed, mut after) = (Arc::clone(self), FeedState::default(), None);
        Some(Box::new(SectionStream::new(move || store.next_chunk(&mut feed, &mut after))))
    }

    /// Like [`ResponseStore::section`], but later changes are not included. The section keeps the current files on disk
    /// until it is dropped. Blocks.
    pub(crate) fn frozen_section(&self) -> io::Result<Option<Box<dyn Read + Send>>> {
        if self.ledger.read(Ledger::response_sequence) == 0 {
            return Ok(None);
        }
        self.catch_up()?;
        self.check_intact()?;
        let mut totals = self.totals();
        let feed = totals.feed.clone();
        let mut pairs = self.freeze(&mut totals)?.chain(last_pair(&feed).map(Ok));
        Ok(Some(Box::new(SectionStream::new(move || encode_chunk(&mut pairs, &feed, &mut None)))))
    }

    /// Encodes the pairs after `after` and advances it. The first call sets `feed`.
    fn next_chunk(&self, feed: &mut FeedState, after: &mut Option<Slice>) -> io::Result<Vec<u8>> {
        if after.is_none() {
            self.catch_up()?;
            *feed = self.totals().feed.clone();
        }
        if after.as_deref() == Some(INCOMPLETE_KEY) {
            return Ok(Vec::new());
        }
        let pairs = self.scan_table(&[], after.as_deref()).take_while(is_copied);
        // It is read last, because tombstones may be freed during the copy.
        let last = iter::once_with(|| last_pair(&self.totals().feed)).flatten().map(Ok);
        let chunk = encode_chunk(pairs.chain(last), feed, after)?;
        self.check_intact().map(|()| chunk)
    }

    /// Replaces the contents with the section in `input`, which follows the snapshot of `ledger`, and flushes them.
    ///
    /// The records are replaced one by one. After a crash midway, each is therefore either as old as the stored ledger
    /// needs or newer, and replaying the log still gives the right result.
    pub fn install(&self, ledger: &Ledger, input: &mut impl Read) -> Result<(), ReadError> {
        self.replace_all(ledger, input, Source::Replica)
    }

    /// Like [`ResponseStore::install`], for the section of a backup.
    pub(crate) fn restore(&self, ledger: &Ledger, input: &mut impl Read) -> Result<(), ReadError> {
        self.replace_all(ledger, input, Source::Backup)
    }

    fn replace_all(&self, ledger: &Ledger, input: &mut impl Read, source: Source) -> Result<(), ReadError> {
        let sequence = ledger.response_sequence();
        // The records of later campaigns come with the log, if there is one.
        let campaigns: BTreeSet<u64> = ledger.collecting_campaigns(CatalogScope::All).into_iter().map(|(number, _)| number).collect();
        let mut totals = self.totals();
        totals.sequence = totals.sequence.min(sequence);
        totals.feed.hash_key = totals.feed.hash_key.or(ledger.feed_hash_key());
        // Records are removed before their tombstones arrive, and a replay after a crash would not write those.
        totals.feed.incomplete_through = UNKNOWN;
        let mut incomplete_through = 0;
        let mut stored = self.scan(&[], None);
        let mut next_stored = stored.next().transpose()?;
        // Stores `value` under `key`, and removes the stored records before it. `None` removes all that remain.
        let mut advance_to = |totals: &mut Totals, incoming: Option<(&[u8], &[u8])>| -> io::Result<()> {
            let mut old = None;
            while let Some((key, value)) = next_stored.take_if(|(key, _)| incoming.is_none_or(|(until, _)| **key <= *until)) {
                if incoming.is_some_and(|(until, _)| *key == *until) {
                    old = Some(value);
                } else {
                    self.replace(totals, &key, Some(&value), None)?;
                }
                next_stored = stored.next().transpose()?;
            }
            incoming.map_or(Ok(()), |(key, value)| self.replace(totals, key, old.as_deref(), Some(value)))
        };
        format::read_responses_of(ledger, input, |mut chunk| {
            while !chunk.is_empty() {
                let (key, value): (&[u8], &[u8]);
                ((key, value), chunk) = postcard::take_from_bytes(chunk).map_err(|_| damaged("a response cannot be decoded"))?;
                if key == INCOMPLETE_KEY {
                    incomplete_through = decode::<u64>(value)?;
                } else if key.starts_with(TOMBSTONES) {
                    if source == Source::Replica || Entry::from_bytes(key)?.sequence <= sequence {
                        self.add_tombstone(&mut totals, key, value)?;
                    }
                } else if campaigns.contains(&campaign_of(key)?) {
                    let renumbered = if source == Source::Backup { numbered_at_most(value, sequence)? } else { None };
                    advance_to(&mut totals, Some((key, renumbered.as_deref().unwrap_or(value))))?;
                }
            }
            Ok(())
        })?;
        advance_to(&mut totals, None)?;
        totals.feed.incomplete_through = if source == Source::Backup { incomplete_through.min(sequence) } else { incomplete_through };
        totals.is_dirty |= totals.sequence != sequence || self.is_used();
        totals.sequence = sequence;
        drop(totals);
        Ok(self.flush()?)
    }
}

fn last_pair(feed: &FeedState) -> Option<Pair> {
    (feed.incomplete_through > 0).then(|| (INCOMPLETE_KEY.into(), encode(&feed.incomplete_through).into()))
}

/// Returns the record with the number `sequence`, or `None` if its own is not higher.
fn numbered_at_most(value: &[u8], sequence: u64) -> io::Result<Option<Vec<u8>>> {
    let record: ResponseRecord = decode(value)?;
    Ok((record.sequence > sequence).then(|| encode(&ResponseRecord { sequence, ..record })))
}

/// Encodes the next pairs, and stores the key of the last one in `last`. The chunk is empty at the end.
fn encode_chunk(pairs: impl Iterator<Item = io::Result<Pair>>, feed: &FeedState, last: &mut Option<Slice>) -> io::Result<Vec<u8>> {
    let mut chunk = Vec::new();
    for pair in pairs {
        let (key, value) = pair?;
        *last = Some(key.clone());
        // The receiver ignores the records of a dropped campaign, and could not write their tombstones itself.
        let (key, value) = feed.tombstone(&key, &value, None)?.unwrap_or((key, value));
        chunk.extend(encode(&(Bytes::copy_from_slice(&key), Bytes::copy_from_slice(&value))));
        if chunk.len() >= CHUNK_BYTES {
            break;
        }
    }
    Ok(chunk)
}
