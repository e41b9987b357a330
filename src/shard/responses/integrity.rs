//! Verifies the files of a response store, and records damage.
//!
//! lsm-tree verifies each block that it reads. It also stores a checksum of each table and of its manifest, but never
//! compares them, so this module does.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use lsm_tree::{AbstractTree as _, AnyTree};
use metrics::counter;
use tracing::error;
use xxhash_rust::xxh3::Xxh3;

use super::store::damaged;
use crate::shard::error::{is_damage, is_unreadable};
use crate::shard::files;
use crate::telemetry::names;

/// The file that marks a store as damaged. It holds the reason.
const MARKER: &str = "damaged";

/// Whether a store is damaged. A damaged store may have skipped changes, so it stays damaged until it is replaced.
pub struct Damage {
    /// `None` with in-memory storage.
    marker: Option<PathBuf>,
    reason: OnceLock<String>,
}

impl Damage {
    pub fn none(folder: Option<&Path>) -> Damage {
        Damage { marker: folder.map(|folder| folder.join(MARKER)), reason: OnceLock::new() }
    }

    /// Reads the damage that an earlier run recorded. Blocks.
    pub fn load(&self) -> io::Result<()> {
        if let Some(marker) = self.marker.as_deref().filter(|marker| marker.exists()) {
            let reason = String::from_utf8_lossy(&std::fs::read(marker)?).into_owned();
            self.reason.get_or_init(|| reason);
        }
        Ok(())
    }

    /// Names the damaged file and the cause.
    pub fn reason(&self) -> Option<&str> {
        self.reason.get().map(String::as_str)
    }

    /// Durably records the first finding. Blocks.
    pub fn record(&self, describe: impl FnOnce() -> String) {
        let mut is_first = false;
        let reason = self.reason.get_or_init(|| {
            is_first = true;
            describe()
        });
        if !is_first {
            return;
        }
        counter!(names::STORAGE_DAMAGE_TOTAL).increment(1);
        if let Some(marker) = &self.marker
            && let Err(error) = files::replace(marker, |out| io::Write::write_all(out, reason.as_bytes()))
        {
            error!(path = %marker.display(), %error, "cannot mark the response store as damaged");
        }
    }

    /// Converts an error of `tree`, and records it if it indicates damage. Blocks.
    pub fn observe(&self, tree: &AnyTree, error: lsm_tree::Error) -> io::Error {
        let error = to_io(error);
        // The error does not name the file.
        let find = || table_ids(tree).into_iter().find_map(|id| verify_table(tree, id).err().filter(is_damage));
        if is_damage(&error) {
            self.record(|| find().unwrap_or_else(|| damaged_file(&tree.tree_config().path, &error)).to_string());
        } else if is_unreadable(&error)
            // The error may have been temporary, or come from a compaction's write. It counts only if a table confirms
            // it.
            && let Some(reason) = self.reason().map(str::to_owned).or_else(|| Some(find()?.to_string()))
        {
            self.record(|| reason.clone());
            return damaged(reason);
        }
        error
    }
}

pub(crate) fn to_io(error: lsm_tree::Error) -> io::Error {
    match error {
        lsm_tree::Error::Io(error) => error,
        error => io::Error::new(io::ErrorKind::InvalidData, error),
    }
}

/// Returns the IDs of the tree's table files.
pub(crate) fn table_ids(tree: &AnyTree) -> Vec<u64> {
    tree.current_version().iter_tables().map(lsm_tree::Table::id).collect()
}

/// Verifies a table file and returns its size, which is 0 if a compaction has removed it. Blocks.
pub(crate) fn verify_table(tree: &AnyTree, id: u64) -> io::Result<u64> {
    // The version keeps its files on disk.
    let version = tree.current_version();
    let Some(table) = version.iter_tables().find(|table| table.id() == id) else { return Ok(0) };
    verify_file(&table.path, table.checksum().into_u128())
}

/// Verifies the manifest of the tree in `folder`, if there is one. Opening a tree deletes the tables that its manifest
/// does not list. Blocks.
pub(crate) fn verify_manifest(folder: &Path) -> io::Result<()> {
    let pointer = folder.join("current");
    let content = match std::fs::read(&pointer) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) if is_unreadable(&error) => return Err(damaged_file(&pointer, &error)),
        content => content?,
    };
    let fields = content.split_first_chunk().and_then(|(number, rest)| Some((u64::from_le_bytes(*number), rest.first_chunk()?)));
    let (number, checksum) = fields.ok_or_else(|| damaged(format!("{} is damaged: it is too short", pointer.display())))?;
    match verify_file(&folder.join(format!("v{number}")), u128::from_le_bytes(*checksum)) {
        // A flush or a compaction has replaced the manifest meanwhile.
        Err(_) if std::fs::read(&pointer)? != content => Ok(()),
        result => result.map(drop),
    }
}

fn verify_file(path: &Path, expected: u128) -> io::Result<u64> {
    let read = |mut file: File| -> io::Result<u64> {
        let (mut hash, mut buffer, mut size) = (Xxh3::new(), vec![0; 256 * 1024], 0);
        loop {
            match file.read(&mut buffer)? {
                0 if hash.digest128() == expected => return Ok(size),
                0 => return Err(damaged("checksum mismatch")),
                count => {
                    hash.update(&buffer[..count]);
                    size += count as u64;
                }
            }
        }
    };
    let attempt = || files::open_uncached(path).and_then(read);
    // Damage is recorded permanently, so a read error gets a second attempt.
    attempt()
        .or_else(|error| if is_unreadable(&error) { attempt() } else { Err(error) })
        .map_err(|error| if is_damage(&error) || is_unreadable(&error) { damaged_file(path, &error) } else { error })
}

fn damaged_file(path: &Path, cause: &io::Error) -> io::Error {
    damaged(format!("{} is damaged: {cause}", path.display()))
}
