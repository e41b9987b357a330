//! Tombstones, which tell the readers of the feed of changes that a response is gone.
//!
//! A tombstone has the number of the deletion, the response's [`FeedKey`] and the time. It names neither the user nor
//! the campaign. Every replica writes the same tombstones, and frees them by its own clock.

use std::collections::BTreeMap;
use std::io;

use serde::{Deserialize, Serialize};

use super::ResponseStore;
use super::entry::Entry;
use super::store::{Totals, campaign_of, decode, encode};
use super::table::Pair;
use crate::ledger::model::limits::HashKey;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::responses::ResponseRecord;
use crate::ledger::responses::feed::{CURSOR_LIFETIME, FeedKey};

/// The prefix of every tombstone's key. Tombstones sort after the records and before the indexes.
pub(super) const TOMBSTONES: &[u8] = b"\xfd";
/// The number of tombstones that a shard keeps, which take about 40 MB.
pub(super) const TOMBSTONES_MAX: u64 = 1_000_000;
/// A day longer than a cursor's lifetime, which covers the differences between clocks.
const RETENTION: Millis = Millis(CURSOR_LIFETIME.0 + 24 * 3_600_000);
/// The number of tombstones that one pass of background work frees, and (below) between two writes.
const FREED_PER_PASS: usize = 32 * 1024;
const FREED_AT_A_TIME: usize = 512;

/// The value of [`FeedState::incomplete_through`] while the number is not known.
pub(super) const UNKNOWN: u64 = u64::MAX;

/// The number and time of a change. Changes before rule version 14 have no stamp.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Stamp {
    pub sequence: u64,
    pub at: LedgerTime,
}

/// The store's state for the feed of changes, written with each flush.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct FeedState {
    /// `None` before rule version 14. The store then has nothing that a rollback would leave out of date.
    pub hash_key: Option<HashKey>,
    /// The dropped campaigns that still have records. Each replica removes those at its own pace, so their tombstones
    /// get the stamp of the drop.
    pub dropped: BTreeMap<u64, Stamp>,
    /// The tombstones of the changes up to this number may be missing.
    pub incomplete_through: u64,
    tombstone_count: u64,
    /// No tombstone's key sorts before this one. It spares a scan the tombstones that were already freed.
    last_freed: Vec<u8>,
}

impl FeedState {
    /// Returns the tombstone for a record that is removed by the change with `stamp`, or else with its campaign.
    pub fn tombstone(&self, key: &[u8], value: &[u8], stamp: Option<Stamp>) -> io::Result<Option<Pair>> {
        let dropped = self.dropped.get(&campaign_of(key)?).copied();
        let (Some(hash_key), Some(Stamp { sequence, at })) = (self.hash_key, dropped.or(stamp)) else { return Ok(None) };
        let record: ResponseRecord = decode(value)?;
        // A replay after a copy can meet a record that a later change has stored. The copy had the right tombstones.
        let is_from_later_change = dropped.is_none() && record.sequence > sequence;
        if record.data.is_none() || is_from_later_change || mutant!(DeletionLeavesNoTombstone) {
            return Ok(None);
        }
        let entry = Entry { sequence, key: FeedKey::of(hash_key, key) };
        Ok(Some((entry.to_bytes(TOMBSTONES).into(), encode(&at).into())))
    }
}

impl ResponseStore {
    /// Stores the tombstone of a record, if it needs one. Call this before the record changes: a flush or a copy in
    /// between must not find the response gone without its tombstone.
    pub(super) fn record_deletion(&self, totals: &mut Totals, key: &[u8], value: &[u8], stamp: Option<Stamp>) -> io::Result<()> {
        match totals.feed.tombstone(key, value, stamp)? {
            Some((key, value)) => self.add_tombstone(totals, &key, &value),
            None => Ok(()),
        }
    }

    /// Stores a tombstone, unless the store has it already.
    pub(super) fn add_tombstone(&self, totals: &mut Totals, key: &[u8], value: &[u8]) -> io::Result<()> {
        let table = self.table_for_writing()?;
        if self.skip_damage(table.get(key))?.is_some() {
            return Ok(());
        }
        table.set(key, Some(value));
        totals.feed.tombstone_count += 1;
        if key <= totals.feed.last_freed.as_slice() {
            totals.feed.last_freed.clear();
        }
        totals.is_dirty = true;
        self.flush_if_full(totals)
    }

    /// Frees a limited number of the oldest tombstones, if they have expired or exceed `count_max`.
    pub(super) fn free_tombstones(&self, now: LedgerTime, count_max: u64) -> io::Result<()> {
        for _ in 0..FREED_PER_PASS / FREED_AT_A_TIME {
            let mut totals = self.totals();
            if totals.feed.tombstone_count == 0 {
                break;
            }
            let after = totals.feed.last_freed.clone();
            for pair in self.scan_table(TOMBSTONES, Some(&after)).take(FREED_AT_A_TIME) {
                let (key, value) = pair?;
                if decode::<LedgerTime>(&value)?.plus(RETENTION) > now && totals.feed.tombstone_count <= count_max {
                    return Ok(());
                }
                let sequence = Entry::from_bytes(&key)?.sequence;
                self.table_for_writing()?.set(&key, None);
                totals.feed.incomplete_through = totals.feed.incomplete_through.max(sequence);
                totals.feed.tombstone_count = totals.feed.tombstone_count.saturating_sub(1);
                totals.feed.last_freed = key.to_vec();
                totals.is_dirty = true;
            }
        }
        Ok(())
    }
}
