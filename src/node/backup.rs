//! Backup and restore entry points for the command line. They start no node.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

pub use crate::ledger::model::ids::ShardId;
pub(crate) use crate::shard::backup::data_dir::DataDirs;
pub use crate::shard::backup::file::{BackupHeader, Writer};
pub use crate::shard::backup::restore::Summary;
pub(crate) use crate::shard::backup::restore::{Input, RestoreError, check, read_header};
pub use crate::shard::revocations::decode as decode_revocations;

use super::{drill, file_ownership};
use crate::config::Config;
use crate::http::sso::logouts::end_all_sessions;
use crate::ledger::Ledger;
pub use crate::ledger::responses::revocation::{Revocation, RevocationKind};
use crate::services::webhooks;
use crate::shard::ShardError;
use crate::shard::backup::restore::{self, NewNode};
use crate::shard::data_dir::set_aside;

/// Moves existing node data into a subdirectory before a restore. Returns the subdirectory, or `None` if there was no
/// data. No node can start in `data_dir` until the restore succeeds. Blocks briefly.
///
/// # Errors
/// Returns [`RestoreError`] if the data cannot be moved.
pub(crate) fn make_room(data_dir: &Path) -> Result<Option<PathBuf>, RestoreError> {
    Ok(set_aside::make_room(data_dir)?)
}

/// Creates the data directory of a new single-node cluster from a backup. The directory's owner can then start it with
/// `engage serve` and the same configuration. It repeats those of `revocations` that are newer than the backup. `done`
/// receives the number of shards restored so far. Blocks.
///
/// # Errors
/// Returns [`RestoreError`] if the backup or the directory is unusable.
pub fn restore(file: &Path, config: &Config, revocations: &BTreeSet<Revocation>, done: impl FnMut(u16)) -> Result<Summary, RestoreError> {
    restore_with_contacts(Input::open(file)?, config, revocations, done).map(|restored| restored.summary)
}

/// A completed restore.
pub(crate) struct Restored {
    pub summary: Summary,
    /// Describes each receiver, store and provider that the restored node contacts once it starts.
    pub contacts: Vec<String>,
    /// The revocations that were newer than the backup.
    pub repeated: Vec<Revocation>,
}

/// Like [`restore`], but reads from `input`, and also finds what the restored node will contact.
pub(crate) fn restore_with_contacts(
    input: Input,
    config: &Config,
    revocations: &BTreeSet<Revocation>,
    done: impl FnMut(u16),
) -> Result<Restored, RestoreError> {
    let (data_dir, name) = (&config.node.data_dir, &config.node.name);
    let node = NewNode {
        data_dir,
        shard_count: config.cluster.shards,
        name,
        new_note: webhooks::restored_note,
        further_command: end_all_sessions,
        revocations,
    };
    let mut destinations = Vec::new();
    let mut repeated = Vec::new();
    let inspect = |ledger: &Ledger, missed: &[Revocation]| {
        destinations.extend(webhooks::destinations(&ledger.feed_state()));
        repeated.extend(missed);
    };
    let restored = restore::restore(input, &node, inspect, done);
    // Run this after a failure too, because the lock file may be new.
    let transferred = file_ownership::leave_to_owner(node.data_dir);
    let summary = restored?;
    let transfer_error = |source| ShardError::Io { what: "changing the ownership of", path: node.data_dir.to_owned(), source };
    // The restore itself is complete at this point.
    transferred.map_err(|source| RestoreError::Directory(transfer_error(source)))?;
    Ok(Restored { summary, contacts: drill::contacts(config, &destinations), repeated })
}
