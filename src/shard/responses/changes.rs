//! Serves the feed of changed responses, from the tombstones and an index of the responses by their last change.
//!
//! An entry of that index has the record's key as its value, and is removed with the record. Each replica derives its
//! own index. The responses that an old release wrote get their entries in the background.

use std::io;

use super::ResponseStore;
use super::entry::Entry;
use super::index::Index;
use super::read::{REPLY_BYTES, decode_response};
use super::store::{Totals, decode, response_sequence};
use super::table::Table;
use super::tombstones::{FeedState, TOMBSTONES, UNKNOWN};
use crate::ledger::Ledger;
use crate::ledger::responses::feed::{AnsweredDelivery, ChangePage, DeletionPage, FeedChange, FeedKey, Position, ShardCursor, Tombstone};
use crate::ledger::responses::{Response, ResponseKey, ResponseRecord};

/// The prefix of every key in the index.
const CHANGES: &[u8] = b"\xffchange";
/// Present once every response has an entry.
pub(super) const CHANGES_COMPLETE_KEY: &[u8] = b"\xffindex-3";
/// The number of entries that one query reads.
const ENTRIES_MAX: usize = 4_096;
/// A query that has to wait for background work does this many batches of it, so that its caller's retries are useful.
const BATCHES_PER_QUERY: usize = 8;

impl FeedState {
    /// Moves a record's entry in the index. `old` and `new` are its [`response_sequence`].
    pub fn move_entry(&self, table: &Table, key: &[u8], old: Option<u64>, new: Option<u64>) {
        let Some(hash_key) = self.hash_key else { return };
        let feed_key = FeedKey::of(hash_key, key);
        let entry = |sequence| Entry { sequence, key: feed_key }.to_bytes(CHANGES);
        if let Some(old) = old {
            table.set(&entry(old), None);
        }
        if let Some(new) = new {
            table.set(&entry(new), Some(key));
        }
    }
}

/// A page of responses in the order of their last changes.
struct Puts {
    responses: Vec<(FeedKey, Response)>,
    next: Position,
    has_more: bool,
}

impl ResponseStore {
    /// Starts to maintain the index and the tombstones, if the ledger's rules have the feed.
    pub(super) fn start_feed(&self, totals: &mut Totals) {
        if totals.feed.hash_key.is_none() {
            totals.feed.hash_key = self.ledger.read(Ledger::feed_hash_key);
        }
    }

    /// Indexes a limited number of the responses that have no entry yet.
    pub(super) fn build_change_index(&self, batch_count: usize) -> io::Result<()> {
        let mut totals = self.totals();
        self.start_feed(&mut totals);
        // A shard without responses must not get files.
        if totals.feed.hash_key.is_none() || totals.sequence == 0 {
            return Ok(());
        }
        drop(totals);
        let add = |totals: &Totals, table: &Table, key: &[u8], value: &[u8]| -> io::Result<()> {
            totals.feed.move_entry(table, key, None, response_sequence(Some(value))?);
            Ok(())
        };
        self.build(|totals| &mut totals.change_index, CHANGES_COMPLETE_KEY, batch_count, add)
    }

    /// Returns up to `limit` changes. Without a cursor, it starts with every stored response. Returns `None` if the
    /// cursor has expired.
    pub(super) fn changes(&self, after: Option<ShardCursor>, limit: usize) -> io::Result<Option<ChangePage>> {
        if after.is_some_and(|after| !self.ledger.read(|ledger| ledger.has_history(after.history))) {
            return Ok(None);
        }
        let deletions = self.deletions(after.map(|after| after.deletions), limit)?;
        if deletions.has_gap {
            return Ok(None);
        }
        let mut changes: Vec<FeedChange> = deletions.tombstones.iter().map(|tombstone| FeedChange::Delete { key: tombstone.key }).collect();
        let puts_after = after.map_or(Position::START, |after| after.puts);
        let puts = if deletions.has_more {
            Puts { responses: Vec::new(), next: puts_after, has_more: true }
        } else {
            self.puts(puts_after, deletions.next.sequence, limit - changes.len())?
        };
        self.ledger.read(|ledger| {
            for (key, response) in puts.responses {
                // The records of a removed campaign wait for their own removal.
                let Some(campaign) = ledger.campaign_id(response.key.campaign) else { continue };
                changes.push(FeedChange::Put { key, campaign, response: Box::new(response) });
            }
        });
        // Read last, because the page omits the responses that have changed during the scan.
        let history = self.ledger.read(Ledger::history_mark);
        let next = ShardCursor { history, deletions: deletions.next, puts: puts.next };
        Ok(Some(ChangePage { changes, next, has_more: puts.has_more }))
    }

    /// Returns up to `limit` deletions. Without a position, it returns none, and the position after the newest.
    pub(super) fn deletions(&self, after: Option<Position>, limit: usize) -> io::Result<DeletionPage> {
        // A damaged store may have skipped changes.
        self.check_intact()?;
        self.remove_dropped(BATCHES_PER_QUERY)?;
        let mut totals = self.totals();
        let last = totals.sequence;
        // Only an owner is queried, and it has applied every change that an interrupted copy can have covered.
        if totals.feed.incomplete_through == UNKNOWN {
            (totals.feed.incomplete_through, totals.is_dirty) = (last, true);
        }
        let after = after.unwrap_or(Position::after(last));
        // Such a position is from a log that was lost.
        let is_ahead = after.sequence > last;
        let after = if is_ahead { Position::START } else { after };
        // The tombstones of a dropped campaign are not written in the order of their keys, so readers wait for the last.
        let unfinished_drop = totals.feed.dropped.values().map(|stamp| stamp.sequence).filter(|dropped| !after.has_passed(*dropped)).min();
        drop(totals);

        let mut page = DeletionPage { tombstones: Vec::new(), next: after, has_more: unfinished_drop.is_some(), has_gap: false };
        for entry in self.entries(TOMBSTONES, after, unfinished_drop.map_or(last, |dropped| dropped - 1)) {
            let (entry, value) = entry?;
            if page.tombstones.len() == limit.min(ENTRIES_MAX) {
                page.has_more = true;
                break;
            }
            page.tombstones.push(Tombstone { key: entry.key, sequence: entry.sequence, at: decode(&value)? });
            page.next = entry.position();
        }
        if !page.has_more {
            page.next = Position::after(last);
        }
        // After the scan, during which tombstones may have been freed.
        page.has_gap = is_ahead || !after.has_passed(self.totals().feed.incomplete_through);
        Ok(page)
    }

    /// Reads up to `limit` entries of the index, through the change with the number `last`.
    fn puts(&self, after: Position, last: u64, limit: usize) -> io::Result<Puts> {
        self.build_change_index(BATCHES_PER_QUERY)?;
        let mut page = Puts { responses: Vec::new(), next: after, has_more: true };
        if last > 0 && !matches!(self.totals().change_index, Index::Complete) {
            return Ok(page);
        }
        let mut bytes = 0;
        for (count, entry) in self.entries(CHANGES, after, last).enumerate() {
            let (entry, key) = entry?;
            if count == limit.min(ENTRIES_MAX) || bytes > REPLY_BYTES {
                return Ok(page);
            }
            page.next = entry.position();
            // If the record has changed since the scan began, a later entry or tombstone follows.
            let Some(value) = self.get(&key)? else { continue };
            let response = decode_response(&key, &value)?;
            if response.record.sequence == entry.sequence {
                bytes += key.len() + value.len();
                page.responses.push((entry.key, response));
            }
        }
        Ok(Puts { next: Position::after(last), has_more: false, ..page })
    }

    /// Returns the key of a delivery's response, if it has one. The response's removal will then leave a tombstone.
    pub(super) fn feed_key(&self, AnsweredDelivery { id, user, window }: &AnsweredDelivery) -> io::Result<Option<FeedKey>> {
        let found = self.ledger.read(|ledger| ledger.feed_hash_key().zip(ledger.campaign_number(id)));
        let Some((hash_key, campaign)) = found else { return Ok(None) };
        let key = ResponseKey { campaign, user: user.clone(), window: *window }.to_bytes();
        let Some(value) = self.get(&key)? else { return Ok(None) };
        Ok(decode::<ResponseRecord>(&value)?.data.map(|_| FeedKey::of(hash_key, &key)))
    }
}
