//! Backups, for the command line: the file that they are kept in, and the new cluster that is made of one. No node runs here.

use std::path::{Path, PathBuf};

pub use crate::shard::backup::file::{BackupHeader, FileError, Writer};
pub use crate::shard::backup::restore::{RestoreError, Summary, check, check_for};

use super::ownership;
use crate::config::Config;
use crate::hooks;
use crate::shard::ShardError;
use crate::shard::backup::restore::{self, NewNode};
use crate::shard::data_dir::set_aside;

/// Keeps what a node has left in a folder of its own, which it names if there was any, for a restore that is to follow: until that has succeeded, no node starts there. Blocks for
/// a moment.
///
/// # Errors
/// [`RestoreError`].
pub fn make_room(data_dir: &Path) -> Result<Option<PathBuf>, RestoreError> {
    Ok(set_aside::make_room(data_dir)?)
}

/// Makes the data directory of a new cluster of one, which `engage serve` with this configuration then starts, also as the user to whom the directory belongs. `done` is told the
/// number of shards so far. Blocks.
///
/// # Errors
/// [`RestoreError`].
pub fn restore(file: &Path, config: &Config, done: impl FnMut(u16)) -> Result<Summary, RestoreError> {
    let (data_dir, name) = (&config.node.data_dir, &config.node.name);
    let node = NewNode { data_dir, shard_count: config.cluster.shards, name, new_note: hooks::restored_note };
    let restored = restore::restore(file, &node, done);
    // Also where that failed: the lock may be new.
    let left = ownership::leave_to_owner(node.data_dir);
    let summary = restored?;
    let not_left = |source| ShardError::Io { what: "giving to its owner what lies in", path: node.data_dir.to_owned(), source };
    // All is restored by then: what is left to do is to start the node.
    left.map_err(|source| RestoreError::Directory(not_left(source)))?;
    Ok(summary)
}
