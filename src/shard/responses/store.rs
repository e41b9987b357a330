//! Applies the ledger's response changes, and keeps the totals of each campaign. All methods may block.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, RwLock};

use lsm_tree::Slice;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::changes::CHANGES_COMPLETE_KEY;
use super::index::{INDEX, Index, USERS_COMPLETE_KEY};
use super::integrity::{self, Damage};
use super::table::{Pair, Table};
use super::tombstones::{FeedState, Stamp, TOMBSTONES, TOMBSTONES_MAX};
use crate::ledger::Ledger;
use crate::ledger::model::ids::UserId;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::responses::{Cause, Response, ResponseRecord, StoreChange};
use crate::shard::error::is_damage;
use crate::shard::files;
use crate::shard::state::ledger_cell::{LedgerCell, NumberedChange};

/// The key of the [`Totals`]. It sorts after all responses, whose keys start with a small campaign number.
const TOTALS_KEY: &[u8] = b"\xfftotals-1";
/// The key of the [`FeedState`]. A store that an old release wrote has none.
const FEED_KEY: &[u8] = b"\xfffeed-3";
/// The size of unflushed writes at which the background task flushes, and (below) at which the writer must do so.
const FLUSH_BYTES: u64 = 2 * 1024 * 1024;
const UNFLUSHED_BYTES_MAX: u64 = 4 * FLUSH_BYTES;
/// The number of records that a background removal deletes before it lets other writes through.
const REMOVALS_AT_A_TIME: usize = 512;
/// The number of batches that one pass of background work removes, and that it adds to each index.
const BATCHES_PER_PASS: usize = 64;

/// One replica's responses.
pub struct ResponseStore {
    pub(in crate::shard) ledger: Arc<LedgerCell>,
    /// `None` with in-memory storage.
    folder: Option<PathBuf>,
    /// Created at the first write, so that a shard without responses has no files.
    table: OnceLock<Table>,
    /// Held while writing, which keeps the totals consistent with the records.
    totals: Mutex<Totals>,
    /// Locked for reading while files change. Once `true`, the folder may belong to another instance.
    is_closed: RwLock<bool>,
    /// The first write error. The store may then lack changes or have stray files, and only a restart repairs that.
    failure: OnceLock<String>,
    /// A damaged store still accepts changes, and serves the reads that avoid the damaged blocks. It is never compacted
    /// or copied.
    damage: Arc<Damage>,
}

/// A file of a store.
#[derive(Clone, Copy)]
pub enum StoreFile {
    Manifest,
    Table(u64),
}

/// The store's own state, written with each flush.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Totals {
    /// The number of the last change that the store contains.
    pub sequence: u64,
    pub campaigns: BTreeMap<u64, CampaignTotals>,
    /// The number of records ever removed, and its value when the files were last rewritten.
    removed: u64,
    rewritten: u64,
    /// Whether anything changed since the last flush.
    #[serde(skip)]
    pub is_dirty: bool,
    #[serde(skip)]
    pub index: Index,
    #[serde(skip)]
    pub change_index: Index,
    #[serde(skip)]
    pub feed: FeedState,
}

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct CampaignTotals {
    /// The size of all keys and values. The entry is removed when this reaches 0.
    pub bytes: u64,
    /// The number of records with data.
    pub responses: u64,
    /// The XOR of the hashes of all records.
    pub digest: u64,
    /// Whether the campaign is gone, and its records are being removed in the background.
    pub is_dropped: bool,
}

impl ResponseStore {
    /// Opens the store that belongs to the ledger's current state, which was just loaded from a snapshot or is empty.
    ///
    /// # Errors
    /// Fails with [`io::ErrorKind::InvalidData`] if the store is damaged or older than the ledger.
    pub fn open(ledger: Arc<LedgerCell>, folder: Option<PathBuf>) -> io::Result<ResponseStore> {
        let needed = ledger.read(Ledger::response_sequence);
        let store = ResponseStore::empty(ledger, folder);
        if needed == 0 {
            // Replaying the log restores whatever the folder held.
            store.remove_files()?;
            return Ok(store);
        }
        store.damage.load()?;
        if store.folder.as_deref().is_some_and(Path::exists)
            && let Some(totals) = store.table_for_writing()?.get(TOTALS_KEY)?
        {
            let table = store.table_for_writing()?;
            let index = Index::load(table, USERS_COMPLETE_KEY)?;
            let change_index = Index::load(table, CHANGES_COMPLETE_KEY)?;
            let feed: Option<FeedState> = table.get(FEED_KEY)?.map(|feed| decode(&feed)).transpose()?;
            *store.totals() = Totals { index, change_index, feed: feed.unwrap_or_default(), ..decode(&totals)? };
        }
        let found = store.totals().sequence;
        if found < needed {
            return Err(damaged(format!("it has {found} of the {needed} changes that the snapshot covers")));
        }
        Ok(store)
    }

    /// Creates an empty store without looking at the folder.
    pub fn empty(ledger: Arc<LedgerCell>, folder: Option<PathBuf>) -> ResponseStore {
        ResponseStore {
            ledger,
            damage: Arc::new(Damage::none(folder.as_deref())),
            folder,
            table: OnceLock::new(),
            totals: Mutex::default(),
            is_closed: RwLock::new(false),
            failure: OnceLock::new(),
        }
    }

    /// Applies all changes that the ledger has emitted so far.
    pub(crate) fn catch_up(&self) -> io::Result<()> {
        let mut totals = self.totals();
        self.check()?;
        for NumberedChange { sequence, change, at, version } in self.ledger.take_response_changes() {
            if sequence > totals.sequence {
                let stamp = version.tracks_response_changes().then_some(Stamp { sequence, at });
                if stamp.is_some() {
                    self.start_feed(&mut totals);
                }
                self.apply(&mut totals, change, stamp).inspect_err(|error| self.fail(error))?;
                (totals.sequence, totals.is_dirty) = (sequence, true);
            }
        }
        Ok(())
    }

    /// Fails if an earlier write has failed.
    pub fn check(&self) -> io::Result<()> {
        self.failure.get().map_or(Ok(()), |reason| Err(io::Error::other(reason.clone())))
    }

    fn fail(&self, error: &io::Error) {
        if !self.is_known_damage(error) {
            self.failure.get_or_init(|| error.to_string());
        }
    }

    /// Names the damaged file and the cause, if the store is damaged. Does not block.
    pub fn damage(&self) -> Option<&str> {
        self.damage.reason()
    }

    /// Marks the store as damaged.
    pub(crate) fn record_damage(&self, reason: String) {
        self.damage.record(|| reason);
    }

    /// Fails if the store is damaged.
    pub(crate) fn check_intact(&self) -> io::Result<()> {
        self.damage().map_or(Ok(()), |reason| Err(damaged(reason)))
    }

    fn is_known_damage(&self, error: &io::Error) -> bool {
        is_damage(error) && self.damage().is_some()
    }

    /// Treats the content of a damaged block as absent, so that the shard keeps running. Queries that cover the block
    /// still fail.
    pub(super) fn skip_damage<T: Default>(&self, result: io::Result<T>) -> io::Result<T> {
        result.or_else(|error| if self.is_known_damage(&error) { Ok(T::default()) } else { Err(error) })
    }

    /// Lists the store's files. Does not block.
    pub fn files(&self) -> Vec<StoreFile> {
        let Some(tree) = self.table.get().and_then(Table::tree) else { return Vec::new() };
        integrity::table_ids(tree).into_iter().map(StoreFile::Table).chain([StoreFile::Manifest]).collect()
    }

    /// Reads a file, records any damage, and returns the number of bytes read.
    pub fn verify(&self, file: StoreFile) -> io::Result<u64> {
        let is_closed = self.is_closed.read().expect("lock poisoned");
        let Some(tree) = self.table.get().and_then(Table::tree).filter(|_| !*is_closed && self.damage().is_none()) else { return Ok(0) };
        let verified = match (file, &self.folder) {
            (StoreFile::Table(id), _) => integrity::verify_table(tree, id),
            (StoreFile::Manifest, folder) => folder.as_deref().map_or(Ok(()), integrity::verify_manifest).map(|()| 0),
        };
        if let Some(error) = verified.as_ref().err().filter(|error| is_damage(error)) {
            self.record_damage(error.to_string());
        }
        self.skip_damage(verified)
    }

    /// Applies a change. It numbers every record that it writes, even if nothing else differs. A replay on a newer copy
    /// cannot tell which changes had an effect, and must still reach the same numbers.
    fn apply(&self, totals: &mut Totals, change: StoreChange, stamp: Option<Stamp>) -> io::Result<()> {
        match change {
            StoreChange::Put(response, cause) => self.put(totals, response, cause, stamp),
            StoreChange::Import(import) => import.responses().try_for_each(|(response, cause)| self.put(totals, response, cause, stamp)),
            StoreChange::Remove(key) => {
                let key = key.to_bytes();
                let Some(stored) = self.skip_damage(self.table_for_writing()?.get(&key))? else { return Ok(()) };
                self.remove(totals, &key, &stored, stamp)
            }
            StoreChange::Delete(key, cutoff) => {
                let key = key.to_bytes();
                let Some(stored) = self.skip_damage(self.table_for_writing()?.get(&key))? else { return Ok(()) };
                let at = decode::<ResponseRecord>(&stored)?.at;
                if cutoff.is_none_or(|cutoff| at < cutoff) { self.remove(totals, &key, &stored, stamp) } else { Ok(()) }
            }
            StoreChange::MarkDuplicate(key, at) => {
                let key = key.to_bytes();
                let Some(stored) = self.skip_damage(self.table_for_writing()?.get(&key))? else { return Ok(()) };
                let mut record = decode::<ResponseRecord>(&stored)?.as_duplicate(at);
                // In a replay, the record may come from a later change.
                record.sequence = record.sequence.max(stamp.map_or(0, |stamp| stamp.sequence));
                self.replace(totals, &key, Some(&stored), Some(&encode(&record)))
            }
            StoreChange::EraseUser(user) => self.erase(totals, &user, stamp),
            StoreChange::DropCampaign(number) => {
                if let Some(campaign) = totals.campaigns.get_mut(&number) {
                    campaign.is_dropped = true;
                    totals.feed.dropped.extend(stamp.map(|stamp| (number, stamp)));
                }
                Ok(())
            }
        }
    }

    fn put(&self, totals: &mut Totals, Response { key, mut record }: Response, cause: Cause, stamp: Option<Stamp>) -> io::Result<()> {
        let key = key.to_bytes();
        let stored = self.skip_damage(self.table_for_writing()?.get(&key))?;
        if let Some(stored) = &stored {
            // A record without data is not a response.
            if record.data.is_none() {
                self.record_deletion(totals, &key, stored, stamp)?;
            }
            record = record.after(decode(stored)?, cause);
        }
        record.sequence = stamp.map_or(0, |stamp| stamp.sequence);
        self.replace(totals, &key, stored.as_deref(), Some(&encode(&record)))
    }

    fn erase(&self, totals: &mut Totals, user: &UserId, stamp: Option<Stamp>) -> io::Result<()> {
        self.records_of(totals, user)?.iter().try_for_each(|(key, value)| self.remove(totals, key, value, stamp))
    }

    /// Removes a record, and leaves its tombstone.
    fn remove(&self, totals: &mut Totals, key: &[u8], value: &[u8], stamp: Option<Stamp>) -> io::Result<()> {
        self.record_deletion(totals, key, value, stamp)?;
        self.replace(totals, key, Some(value), None)
    }

    /// Changes the value of a key from `old` to `new`, where `None` means absent, and updates the totals and indexes.
    pub(super) fn replace(&self, totals: &mut Totals, key: &[u8], old: Option<&[u8]>, new: Option<&[u8]>) -> io::Result<()> {
        if old == new {
            return Ok(());
        }
        let number = campaign_of(key)?;
        let (old_sequence, new_sequence) = (response_sequence(old)?, response_sequence(new)?);
        let (old_share, new_share) = (share_of(key, old, old_sequence.is_some()), share_of(key, new, new_sequence.is_some()));
        let campaign = totals.campaigns.entry(number).or_default();
        campaign.bytes = campaign.bytes + new_share.bytes - old_share.bytes;
        campaign.responses = campaign.responses + new_share.responses - old_share.responses;
        campaign.digest ^= old_share.digest ^ new_share.digest;
        if campaign.bytes == 0 {
            totals.campaigns.remove(&number);
            totals.feed.dropped.remove(&number);
        }
        totals.removed += u64::from(new.is_none());
        totals.is_dirty = true;
        let table = self.table_for_writing()?;
        table.set(key, new);
        match (old, new) {
            (None, _) => totals.index.insert(table, key),
            (_, None) => Index::remove(table, key),
            (Some(_), Some(_)) => {}
        }
        totals.feed.move_entry(table, key, old_sequence, new_sequence);
        self.flush_if_full(totals)
    }

    /// Flushes the table if the background task has not kept up with the writes.
    pub(super) fn flush_if_full(&self, totals: &mut Totals) -> io::Result<()> {
        if self.table_for_writing()?.unsealed_bytes() > UNFLUSHED_BYTES_MAX {
            self.seal(totals)?;
            self.change_files(Table::flush)?;
        }
        Ok(())
    }

    /// Makes everything that the store has applied durable. Does nothing if nothing changed.
    pub fn flush(&self) -> io::Result<()> {
        self.seal(&mut self.totals())?;
        self.change_files(Table::flush)
    }

    fn seal(&self, totals: &mut Totals) -> io::Result<()> {
        self.check()?;
        if totals.is_dirty {
            let table = self.table_for_writing()?;
            table.set(TOTALS_KEY, Some(&encode(totals)));
            table.set(FEED_KEY, Some(&encode(&totals.feed)));
            table.seal();
            totals.is_dirty = false;
        }
        Ok(())
    }

    /// Does a limited amount of background work: removes dropped campaigns and old tombstones, indexes, flushes and
    /// compacts.
    pub fn tidy(&self, now: LedgerTime) -> io::Result<()> {
        if self.table.get().is_some_and(|table| table.unsealed_bytes() > FLUSH_BYTES) {
            self.flush()?;
        }
        self.skip_damage(self.tidy_intact(now))
    }

    fn tidy_intact(&self, now: LedgerTime) -> io::Result<()> {
        self.check()?;
        self.check_intact()?;
        self.remove_dropped(BATCHES_PER_PASS)?;
        self.free_tombstones(now, TOMBSTONES_MAX)?;
        self.build_user_index(BATCHES_PER_PASS)?;
        self.build_change_index(BATCHES_PER_PASS)?;
        self.change_files(Table::compact)
    }

    /// Returns whether a write was ever attempted. If not, [`ResponseStore::tidy`] has nothing to do.
    pub(crate) fn is_used(&self) -> bool {
        self.table.get().is_some() || self.failure.get().is_some()
    }

    /// Removes a limited number of the records of a dropped campaign.
    pub(super) fn remove_dropped(&self, batch_count: usize) -> io::Result<()> {
        let dropped = self.totals().campaigns.iter().find(|(_, campaign)| campaign.is_dropped).map(|(number, _)| *number);
        let Some(campaign) = dropped else { return Ok(()) };
        let prefix = campaign.to_be_bytes();
        // Scan without the lock, because skipping the records that were already removed can take long.
        let mut pairs = self.scan(&prefix, None);
        for _ in 0..batch_count {
            let batch = pairs.by_ref().take(REMOVALS_AT_A_TIME).collect::<io::Result<Vec<Pair>>>()?;
            let mut totals = self.totals();
            for (key, _) in &batch {
                if let Some(stored) = self.get(key)? {
                    self.remove(&mut totals, key, &stored, None)?;
                }
            }
            if batch.len() < REMOVALS_AT_A_TIME {
                break;
            }
        }
        Ok(())
    }

    /// Rewrites the files if they may still contain removed records.
    pub(crate) fn rewrite(&self) -> io::Result<()> {
        self.check_intact()?;
        let Totals { removed, rewritten, .. } = *self.totals();
        if removed > rewritten {
            self.flush()?;
            self.change_files(Table::rewrite)?;
            let mut totals = self.totals();
            (totals.rewritten, totals.is_dirty) = (removed, true);
        }
        Ok(())
    }

    /// Waits for file operations in progress and rejects later ones.
    pub fn close(&self) {
        *self.is_closed.write().expect("lock poisoned") = true;
    }

    /// Deletes the store's folder.
    pub(crate) fn remove_files(&self) -> io::Result<()> {
        self.folder.as_deref().map_or(Ok(()), files::remove_folder)
    }

    fn change_files(&self, change: impl FnOnce(&Table) -> io::Result<()>) -> io::Result<()> {
        let is_closed = self.is_closed.read().expect("lock poisoned");
        if *is_closed {
            return Err(stopped());
        }
        self.check()?;
        self.table.get().map_or(Ok(()), change).inspect_err(|error| self.fail(error))
    }

    /// Returns the table, creating it if necessary. The caller holds the lock on the totals, or is the only user.
    pub(super) fn table_for_writing(&self) -> io::Result<&Table> {
        if let Some(table) = self.table.get() {
            return Ok(table);
        }
        let is_closed = self.is_closed.read().expect("lock poisoned");
        if *is_closed {
            return Err(stopped());
        }
        let table = Table::open(self.folder.as_deref(), Arc::clone(&self.damage))?;
        self.folder.as_deref().map_or(Ok(()), files::sync_folder)?;
        Ok(self.table.get_or_init(|| table))
    }

    /// Iterates over the records whose keys start with `prefix` and sort after `after`.
    pub(super) fn scan<'a>(&'a self, prefix: &'a [u8], after: Option<&[u8]>) -> impl Iterator<Item = io::Result<Pair>> + use<'a> {
        self.scan_table(prefix, after).take_while(is_record)
    }

    /// Like [`ResponseStore::scan`], for pairs of any kind.
    pub(super) fn scan_table<'a>(&'a self, prefix: &'a [u8], after: Option<&[u8]>) -> impl Iterator<Item = io::Result<Pair>> + use<'a> {
        self.table.get().map(|table| table.scan(prefix, after)).into_iter().flatten()
    }

    pub(super) fn get(&self, key: &[u8]) -> io::Result<Option<Slice>> {
        self.table.get().map_or(Ok(None), |table| table.get(key))
    }

    /// Iterates over the records and tombstones as they are now.
    pub(super) fn freeze(&self, totals: &mut Totals) -> io::Result<impl Iterator<Item = io::Result<Pair>> + Send + use<>> {
        let pairs = self.table_for_writing()?.freeze();
        // The totals are the write that the table needs to seal.
        totals.is_dirty = true;
        self.seal(totals)?;
        Ok(pairs.take_while(is_copied))
    }

    pub(super) fn totals(&self) -> MutexGuard<'_, Totals> {
        self.totals.lock().expect("lock poisoned")
    }
}

/// Returns `false` for the tombstones, the indexes and the totals, which sort after all records.
fn is_record(pair: &io::Result<Pair>) -> bool {
    !matches!(pair, Ok((key, _)) if key.first() >= TOMBSTONES.first())
}

/// Returns `false` for the indexes and the totals, which each replica derives.
pub(super) fn is_copied(pair: &io::Result<Pair>) -> bool {
    !matches!(pair, Ok((key, _)) if key.first() >= Some(&INDEX))
}

/// Returns the number of a record's last change, or `None` if the record is absent or is not a response.
pub(super) fn response_sequence(value: Option<&[u8]>) -> io::Result<Option<u64>> {
    let Some(value) = value else { return Ok(None) };
    let record: ResponseRecord = decode(value)?;
    Ok(record.data.is_some().then_some(record.sequence))
}

/// Returns one record's contribution to its campaign's totals.
fn share_of(key: &[u8], value: Option<&[u8]>, is_response: bool) -> CampaignTotals {
    let Some(value) = value else { return CampaignTotals::default() };
    CampaignTotals {
        bytes: (key.len() + value.len()) as u64,
        responses: u64::from(is_response),
        digest: xxh3_64_with_seed(value, xxh3_64(key)),
        is_dropped: false,
    }
}

pub(super) fn campaign_of(key: &[u8]) -> io::Result<u64> {
    key.first_chunk().map(|number| u64::from_be_bytes(*number)).ok_or_else(|| damaged("a key is too short"))
}

pub(super) fn encode(value: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(value).expect("responses always serialize")
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    postcard::from_bytes(bytes).map_err(|error| damaged(format!("a record cannot be decoded: {error}")))
}

pub(super) fn damaged(reason: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason.into())
}

fn stopped() -> io::Error {
    io::Error::new(io::ErrorKind::Interrupted, "the group has stopped")
}
