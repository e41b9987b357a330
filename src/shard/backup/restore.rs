//! Makes the data directory of a new cluster of one from a backup: the ledgers are the backup's, the identity is new. The old cluster, wherever a node of it still is, and
//! the new one are strangers to each other.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufReader};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rand::RngExt as _;
use tokio::sync::watch;

use super::file::{BackupHeader, BackupReader, FileError};
use crate::ledger::Ledger;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{NoteName, ShardId};
use crate::ledger::storage::snapshot::View;
use crate::rng::rng;
use crate::shard::data_dir::files;
use crate::shard::data_dir::identity::{FIRST_NODE, FolderLock, IdentityFile};
use crate::shard::data_dir::set_aside::{self, SetAsideError};
use crate::shard::error::{self, ShardError};
use crate::shard::snapshot::format;
use crate::shard::snapshot::store::SnapshotStore;
use crate::shard::state::content::{Content, DetachedState};
use crate::shard::state::ledger_cell::LedgerCell;
use crate::shard::types::{LogId, Membership, Node, SnapshotMeta};

const READ_BUFFER_BYTES: usize = 256 * 1024;
/// By so much the outcomes of a restored shard are numbered higher than in the backup, drawn anew each time: more than any cluster has counted since. So neither a cursor of the
/// cluster that was lost nor one of another restore is taken for a place in this one. After two thousand restores, each of the one before, JavaScript still counts them exactly.
const OUTCOMES_MOVED_BY: std::ops::Range<u64> = 1 << 40..1 << 42;

/// Why a backup can't be restored. What was made of it by then the next try removes; once there is any, no node starts there until one has succeeded.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    #[error("the backup {} can't be used: {error}", path.display())]
    File { path: PathBuf, error: FileError },
    #[error("shard {shard} of the backup {} can't be used: {reason}", path.display())]
    Shard { path: PathBuf, shard: ShardId, reason: String },
    #[error("the backup has {stored} shards, and the configuration says {configured}; hint: set cluster.shards to {stored}")]
    ShardCount { stored: u16, configured: u16 },
    #[error(
        "the data directory {} is not empty: it holds {found}; hint: --set-aside keeps in a folder of its own what a node has left there; or give node.data_dir another name",
        path.display()
    )]
    NotEmpty { path: PathBuf, found: String },
    /// The file system refused something.
    #[error("{what} {} failed: {source}; hint: {}, and run the restore again", path.display(), remedy(source))]
    Io { what: &'static str, path: PathBuf, source: io::Error },
    #[error(transparent)]
    SetAside(SetAsideError),
    #[error(transparent)]
    Directory(ShardError),
}

impl From<ShardError> for RestoreError {
    /// What a node says of the same failure is to start it again: here, there is none yet.
    fn from(error: ShardError) -> RestoreError {
        match error {
            ShardError::Io { what, path, source } => RestoreError::Io { what, path, source },
            error => RestoreError::Directory(error),
        }
    }
}

impl From<SetAsideError> for RestoreError {
    fn from(error: SetAsideError) -> RestoreError {
        match error {
            SetAsideError::Io { path, source } => RestoreError::Io { what: "moving the old data to", path, source },
            SetAsideError::Directory(error) => error.into(),
            error @ SetAsideError::Full { .. } => RestoreError::SetAside(error),
        }
    }
}

fn remedy(error: &io::Error) -> &'static str {
    error::remedy(error).unwrap_or("see what the system's log says of that disk")
}

/// The node that is to be made.
#[derive(Clone, Debug)]
pub struct NewNode<'a> {
    pub data_dir: &'a Path,
    pub shard_count: u16,
    pub name: &'a str,
    /// What becomes of a note whose places in the outcomes have moved, each shard's by so much; none: it stays as it is.
    pub new_note: fn(&NoteName, &Payload, &[u64]) -> Option<Payload>,
}

/// What a whole backup holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    pub header: BackupHeader,
    pub users: u64,
    /// Deliveries that wait or are held.
    pub buffered_deliveries: u64,
}

/// Reads a backup to its end, and makes sure that it can be restored. `done` is told the number of shards so far. Blocks.
///
/// # Errors
/// [`RestoreError::File`] and [`RestoreError::Shard`].
pub fn check(path: &Path, done: impl FnMut(u16)) -> Result<Summary, RestoreError> {
    walk(path, |_| Ok(()), |_, _| Ok(()), done)
}

/// The same, for a node that is configured with so many shards.
///
/// # Errors
/// [`RestoreError::ShardCount`] too.
pub fn check_for(path: &Path, shard_count: u16, done: impl FnMut(u16)) -> Result<Summary, RestoreError> {
    walk(path, |header| fits(header, shard_count), |_, _| Ok(()), done)
}

/// Restores a backup into a data directory without a node's data. `done` is told the number of shards so far. Blocks.
///
/// # Errors
/// [`RestoreError`].
pub fn restore(path: &Path, node: &NewNode<'_>, done: impl FnMut(u16)) -> Result<Summary, RestoreError> {
    // A move of old data that was cut short ends here: the next start would end it, and move along what is made now.
    set_aside::finish(node.data_dir)?;
    let _lock = FolderLock::take(node.data_dir)?;
    let snapshots = node.data_dir.join("snapshots");
    let is_there = |name: &str| node.data_dir.join(name).exists();
    let is_cut_short = is_there(set_aside::RESTORING) && !set_aside::DATA.into_iter().any(|name| name != "snapshots" && is_there(name));
    if is_cut_short && snapshots.exists() {
        std::fs::remove_dir_all(&snapshots).map_err(failed("removing", &snapshots))?;
    }
    must_be_empty(node.data_dir)?;
    // An earlier try was cut short. The folder itself stays: it keeps a node from starting here before there is a `node.json`.
    let restoring = node.data_dir.join(set_aside::RESTORING);
    let unfinished = restoring.join("snapshots");
    match std::fs::remove_dir_all(&unfinished) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed("removing", &unfinished)(error).into()),
        _ => {}
    }
    let moved_by: Vec<u64> = (0..node.shard_count).map(|_| rng().random_range(OUTCOMES_MOVED_BY)).collect();
    let take = |shard: ShardId, ledger: Ledger| {
        let view = ledger.view().with_outcomes_moved(moved_by[usize::from(shard.0)]);
        let view = view.with_notes(|name, text| (node.new_note)(name, text, &moved_by));
        Ok(save(&unfinished, shard, &view, node)?)
    };
    let summary = walk(path, |header| fits(header, node.shard_count), take, done)?;
    // Whole, or not there: a node that found half of them would take the others for empty.
    let moved = std::fs::rename(&unfinished, &snapshots).and_then(|()| files::sync_folder(&snapshots.join("0")));
    moved.and_then(|()| files::sync_folder(&snapshots)).map_err(failed("making", &snapshots))?;
    // The meta group is made anew when it starts for the first time.
    IdentityFile::found(node.shard_count).write(node.data_dir)?;
    // Beside a `node.json` it says nothing more.
    std::fs::remove_dir_all(&restoring).ok();
    Ok(summary)
}

fn fits(header: &BackupHeader, configured: u16) -> Result<(), RestoreError> {
    if header.shards == configured { Ok(()) } else { Err(RestoreError::ShardCount { stored: header.shards, configured }) }
}

fn empty() -> LedgerCell {
    LedgerCell::new(Arc::new(watch::channel(0).0))
}

/// Of a node's data. What else is there, such as its secrets or what a killed process has left, is in nobody's way.
fn must_be_empty(data_dir: &Path) -> Result<(), RestoreError> {
    match set_aside::DATA.into_iter().find(|name| data_dir.join(name).exists()) {
        Some(found) => Err(RestoreError::NotEmpty { path: data_dir.to_owned(), found: found.to_owned() }),
        None => Ok(()),
    }
}

fn failed(what: &'static str, path: &Path) -> impl Fn(io::Error) -> ShardError + use<> {
    let path = path.to_owned();
    move |source| ShardError::Io { what, path: path.clone(), source }
}

/// Reads all shards, one after the other, so that no more than one is in memory.
fn walk(
    path: &Path,
    fits: impl FnOnce(&BackupHeader) -> Result<(), RestoreError>,
    mut take: impl FnMut(ShardId, Ledger) -> Result<(), RestoreError>,
    mut done: impl FnMut(u16),
) -> Result<Summary, RestoreError> {
    let of_file = |error| RestoreError::File { path: path.to_owned(), error };
    let input = BufReader::with_capacity(READ_BUFFER_BYTES, File::open(path).map_err(|error| of_file(error.into()))?);
    let (mut reader, header) = BackupReader::begin(input).map_err(of_file)?;
    fits(&header)?;
    let mut summary = Summary { users: 0, buffered_deliveries: 0, header };
    for shard in (0..summary.header.shards).map(ShardId) {
        // It reads to the end of the shard: what follows a snapshot is an error.
        let unreadable = |reason: String| RestoreError::Shard { path: path.to_owned(), shard, reason };
        let (_, whole) = format::read(&mut reader.shard(), shard, empty().rebuild()).map_err(|error| unreadable(error.to_string()))?;
        let DetachedState::Ledger(ledger) = whole else { return Err(unreadable("it is no ledger".to_owned())) };
        summary.users += ledger.counts().users;
        summary.buffered_deliveries += ledger.counts().buffered_deliveries;
        take(shard, *ledger)?;
        done(shard.0 + 1);
    }
    reader.end().map_err(of_file)?;
    Ok(summary)
}

/// Keeps a ledger as the snapshot of a group that has just been made: its first entry is its membership, and the ledger is what it had then.
fn save(folder: &Path, shard: ShardId, view: &View, node: &NewNode<'_>) -> Result<(), ShardError> {
    let folder = folder.join(shard.0.to_string());
    let first = LogId::new(crate::shard::types::CommittedLeader::new(0), 0);
    let meta = SnapshotMeta { last_log_id: Some(first), last_membership: Membership::new(Some(first), alone(node)) };
    let (store, _) = SnapshotStore::open(shard, &folder, &empty())?;
    store.save(&meta, view.chunks()).map(drop).map_err(failed("writing", &store.path()))
}

fn alone(node: &NewNode<'_>) -> openraft::Membership<u64, Node> {
    let id = FIRST_NODE.0;
    let member = Node { name: node.name.to_owned() };
    openraft::Membership::new(vec![BTreeSet::from([id])], BTreeMap::from([(id, member)])).expect("a group of one is valid")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_restores_onto_a_full_disk_is_told_to_restore_again_and_not_to_start_a_node() {
        let full = || io::Error::from_raw_os_error(28);
        let writing = || ShardError::Io { what: "writing", path: "snapshots.unfinished".into(), source: full() };
        let moving = SetAsideError::Io { path: "set-aside".into(), source: full() };
        for error in [RestoreError::from(writing()), SetAsideError::Directory(writing()).into(), moving.into()] {
            let error = error.to_string();
            assert!(error.ends_with("; hint: make room on that volume, and run the restore again"), "{error}");
        }
    }
}
