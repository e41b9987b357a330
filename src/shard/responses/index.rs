//! An index from users to their records, so that the cost of an erasure does not depend on the number of campaigns.
//!
//! An entry's key is [`INDEX`], then the record's key with the campaign moved to the end. Each replica derives its own
//! index. A store that an old release wrote has none, and gets it in the background.

use std::io;

use lsm_tree::Slice;

use super::ResponseStore;
use super::store::Totals;
use super::table::{Pair, Table};
use crate::ledger::model::ids::UserId;
use crate::ledger::responses::ResponseKey;

/// The first byte of every index key. Keys of records start with a lower byte.
pub(super) const INDEX: u8 = 0xfe;
/// Present once every record has an entry.
pub(super) const USERS_COMPLETE_KEY: &[u8] = b"\xffindex-2";
const CAMPAIGN_BYTES: usize = size_of::<u64>();
/// The number of records that background work indexes between two writes.
const RECORDS_AT_A_TIME: usize = 512;

/// How much of an index exists.
#[derive(Clone, Debug, Default)]
pub(super) enum Index {
    #[default]
    Absent,
    /// New records have entries, and so do all records up to this key.
    Building(Option<Slice>),
    Complete,
}

impl Index {
    pub fn load(table: &Table, complete_key: &[u8]) -> io::Result<Index> {
        Ok(table.get(complete_key)?.map_or(Index::Absent, |_| Index::Complete))
    }

    /// Adds the entry of a new record.
    pub fn insert(&self, table: &Table, key: &[u8]) {
        if !matches!(self, Index::Absent) {
            table.set(&entry_of(key), Some(&[]));
        }
    }

    /// Removes a record's entry. An interrupted build may have left one, even if the index is absent.
    pub fn remove(table: &Table, key: &[u8]) {
        table.set(&entry_of(key), None);
    }
}

impl ResponseStore {
    /// Returns a user's records in all campaigns.
    pub(super) fn records_of(&self, totals: &Totals, user: &UserId) -> io::Result<Vec<Pair>> {
        if matches!(totals.index, Index::Complete)
            && let Some(records) = self.skip_damage(self.indexed_records_of(user).map(Some))?
        {
            return Ok(records);
        }
        let mut records = Vec::new();
        for campaign in totals.campaigns.keys() {
            records.extend(self.skip_damage(self.scan(&ResponseKey::prefix(*campaign, user), None).collect::<io::Result<Vec<Pair>>>())?);
        }
        Ok(records)
    }

    fn indexed_records_of(&self, user: &UserId) -> io::Result<Vec<Pair>> {
        let mut records = Vec::new();
        let (table, prefix) = (self.table_for_writing()?, [&[INDEX], &ResponseKey::prefix(0, user)[CAMPAIGN_BYTES..]].concat());
        for entry in table.scan(&prefix, None) {
            let (entry, _) = entry?;
            let (rest, campaign) = entry[1..].split_at(entry.len() - 1 - CAMPAIGN_BYTES);
            let key = [campaign, rest].concat();
            records.extend(table.get(&key)?.map(|value| (key.into(), value)));
        }
        Ok(records)
    }

    /// Indexes a limited number of the records that have no entry yet.
    pub(super) fn build_user_index(&self, batch_count: usize) -> io::Result<()> {
        let add = |_: &Totals, table: &Table, key: &[u8], _: &[u8]| -> io::Result<()> {
            table.set(&entry_of(key), Some(&[]));
            Ok(())
        };
        self.build(|totals| &mut totals.index, USERS_COMPLETE_KEY, batch_count, add)
    }

    /// Continues to build an index, by passing the key and value of each further record to `add`.
    pub(super) fn build(
        &self,
        index_of: fn(&mut Totals) -> &mut Index,
        complete_key: &[u8],
        batch_count: usize,
        add: impl Fn(&Totals, &Table, &[u8], &[u8]) -> io::Result<()>,
    ) -> io::Result<()> {
        for _ in 0..batch_count {
            let totals = &mut *self.totals();
            let after = match index_of(totals) {
                Index::Absent => None,
                Index::Building(after) => after.clone(),
                Index::Complete => break,
            };
            let batch = self.scan(&[], after.as_deref()).take(RECORDS_AT_A_TIME).collect::<io::Result<Vec<Pair>>>()?;
            let table = self.table_for_writing()?;
            for (key, value) in &batch {
                add(totals, table, key, value)?;
            }
            *index_of(totals) = batch.last().map_or(Index::Complete, |(key, _)| Index::Building(Some(key.clone())));
            if batch.is_empty() {
                table.set(complete_key, Some(&[]));
            }
            totals.is_dirty = true;
        }
        Ok(())
    }
}

fn entry_of(key: &[u8]) -> Vec<u8> {
    let (campaign, rest) = key.split_at(CAMPAIGN_BYTES);
    [&[INDEX], rest, campaign].concat()
}
