//! Removes a torn write from the end of fjall's journal, in a way that can be undone.
//!
//! Until a sync returns, a disk may store the blocks of a write in any order, so a power loss can leave a hole anywhere
//! in the last batches. Depending on where the hole is, fjall either rejects the whole database, or truncates the
//! journal, even if that destroys synced batches. It has no option for either, so this file finds the first damaged
//! batch itself.
//!
//! The journal is then renamed, and fjall gets a copy of the batches before the damage. The original is deleted only
//! once the log has passed the check against its high-water mark. Otherwise it is put back.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek as _};
use std::path::{Path, PathBuf};

use xxhash_rust::xxh3::xxh3_64;

use crate::shard::error::ShardError;
use crate::shard::files;

const JOURNAL_SUFFIX: &str = ".jnl";
/// The suffix of a torn journal while its copy is being checked.
const ORIGINAL_SUFFIX: &str = ".torn";
const BUFFER_BYTES: usize = 64 * 1024;

// A batch of fjall 3 is a start marker, its items and an end marker. Each begins with a tag. Numbers are little-endian.
const START_TAG: u8 = 1;
const ITEM_TAG: u8 = 2;
const END_TAG: u8 = 3;
const END_MAGIC: [u8; 4] = *b"FJL\x03";

/// A journal that has been replaced by a copy of its intact batches.
#[must_use]
pub(super) struct TornJournal {
    journal: PathBuf,
    original: PathBuf,
    /// The size of the batches before the damage.
    pub intact_bytes: u64,
}

impl TornJournal {
    /// Replaces the newest journal of the closed database in `log`, if that journal is damaged. Damage to an older one
    /// is an error, because fjall syncs a journal before it starts the next.
    pub fn cut(log: &Path) -> Result<Option<TornJournal>, ShardError> {
        let failed = |source| ShardError::LogIo { path: log.to_owned(), source };
        let numbers = numbers_of(log, JOURNAL_SUFFIX).map_err(failed)?;
        for number in &numbers {
            let journal = path_of(log, *number, JOURNAL_SUFFIX);
            let Some(intact_bytes) = find_damage(&journal).map_err(failed)? else { continue };
            if Some(number) != numbers.last() {
                let reason = format!("the journal {number}{JOURNAL_SUFFIX} is damaged after byte {intact_bytes}");
                return Err(ShardError::Log { path: log.to_owned(), reason });
            }
            let torn = TornJournal { journal, original: path_of(log, *number, ORIGINAL_SUFFIX), intact_bytes };
            torn.replace_with_copy().map_err(failed)?;
            return Ok(Some(torn));
        }
        Ok(None)
    }

    /// Deletes the original. Call this before the first write, which [`undo_cut`] would otherwise discard.
    pub fn discard(self) -> Result<(), ShardError> {
        files::remove(&self.original).map_err(|source| ShardError::Io { what: "removing", path: self.original, source })
    }

    fn replace_with_copy(&self) -> io::Result<()> {
        fs::rename(&self.journal, &self.original)?;
        files::sync_folder(&self.original)?;
        let mut copy = File::create_new(&self.journal)?;
        io::copy(&mut File::open(&self.original)?.take(self.intact_bytes), &mut copy)?;
        copy.sync_all()?;
        files::sync_folder(&self.journal)
    }
}

/// Puts back a torn journal that was not discarded. The database in `log` must be closed.
pub(super) fn undo_cut(log: &Path) -> Result<(), ShardError> {
    let failed = |source| ShardError::LogIo { path: log.to_owned(), source };
    for number in numbers_of(log, ORIGINAL_SUFFIX).map_err(failed)? {
        let journal = path_of(log, number, JOURNAL_SUFFIX);
        fs::rename(path_of(log, number, ORIGINAL_SUFFIX), &journal).map_err(failed)?;
        files::sync_folder(&journal).map_err(failed)?;
    }
    Ok(())
}

/// Returns the number of the journal that fjall appends to.
pub(super) fn newest_journal(log: &Path) -> io::Result<Option<u64>> {
    Ok(numbers_of(log, JOURNAL_SUFFIX)?.pop())
}

fn path_of(log: &Path, number: u64, suffix: &str) -> PathBuf {
    log.join(format!("{number}{suffix}"))
}

/// Returns the numbers of the files in `log` that end with `suffix`, in ascending order.
fn numbers_of(log: &Path, suffix: &str) -> io::Result<Vec<u64>> {
    let mut numbers = Vec::new();
    for entry in fs::read_dir(log)? {
        numbers.extend(entry?.file_name().to_str().and_then(|name| name.strip_suffix(suffix)?.parse::<u64>().ok()));
    }
    numbers.sort_unstable();
    Ok(numbers)
}

/// Returns the offset of the first damaged batch, if there is one.
fn find_damage(path: &Path) -> io::Result<Option<u64>> {
    let mut journal = BufReader::with_capacity(BUFFER_BYTES, File::open(path)?);
    let mut intact_bytes = 0;
    loop {
        match read_batch(&mut journal) {
            Ok(bytes) => intact_bytes += bytes,
            Err(error) if matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof) => break,
            Err(error) => return Err(error),
        }
    }
    // A journal is preallocated, so zeros follow its last batch.
    journal.seek(io::SeekFrom::Start(intact_bytes))?;
    Ok((!has_only_zeros(journal)?).then_some(intact_bytes))
}

/// Reads and verifies a batch, and returns its size.
fn read_batch(journal: &mut impl Read) -> io::Result<u64> {
    let start: [u8; 13] = read_array(journal)?;
    // The sequence number follows the count.
    let [START_TAG, c0, c1, c2, c3, ..] = start else { return Err(io::ErrorKind::InvalidData.into()) };
    let mut items = Vec::new();
    for _ in 0..u32::from_le_bytes([c0, c1, c2, c3]) {
        read_item(journal, &mut items)?;
    }
    let end: [u8; 13] = read_array(journal)?;
    if end[0] != END_TAG || end[1..9] != xxh3_64(&items).to_le_bytes() || end[9..] != END_MAGIC {
        return Err(io::ErrorKind::InvalidData.into());
    }
    Ok((start.len() + items.len() + end.len()) as u64)
}

/// Appends the bytes of the next item to `items`.
fn read_item(journal: &mut impl Read, items: &mut Vec<u8>) -> io::Result<()> {
    let head: [u8; 21] = read_array(journal)?;
    // The head ends with the sizes of the key, of the uncompressed value and of the stored value.
    let [ITEM_TAG, .., k0, k1, _, _, _, _, v0, v1, v2, v3] = head else { return Err(io::ErrorKind::InvalidData.into()) };
    let key_bytes = u64::from(u16::from_le_bytes([k0, k1]));
    let value_bytes = u64::from(u32::from_le_bytes([v0, v1, v2, v3]));
    items.extend_from_slice(&head);
    // A damaged size reads at most the rest of the file, and the next read then fails.
    journal.take(key_bytes + value_bytes).read_to_end(items).map(drop)
}

fn read_array<const BYTES: usize>(journal: &mut impl Read) -> io::Result<[u8; BYTES]> {
    let mut bytes = [0; BYTES];
    journal.read_exact(&mut bytes)?;
    Ok(bytes)
}

fn has_only_zeros(mut journal: BufReader<File>) -> io::Result<bool> {
    let zeros = vec![0; journal.capacity()];
    loop {
        let block = journal.fill_buf()?;
        let length = block.len();
        if length == 0 || *block != zeros[..length] {
            return Ok(length == 0);
        }
        journal.consume(length);
    }
}
