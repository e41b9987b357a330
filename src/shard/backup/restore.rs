//! Creates the data directory of a new single-node cluster from a backup. The cluster gets a new identity, so it never
//! connects to surviving nodes of the old one. The revocations that are newer than the backup are repeated before the
//! data is published, so the restored node never serves what they removed.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rand::RngExt as _;
use tokio::sync::watch;

use super::campaigns::NewestCampaigns;
use super::file::{BackupHeader, BackupReader, FileError};
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{NoteName, ShardId};
use crate::ledger::responses::revocation::Revocation;
use crate::ledger::storage::snapshot::View;
use crate::ledger::{Command, Ledger};
use crate::shard::data_dir::identity::{FIRST_NODE, FolderLock, IdentityFile};
use crate::shard::data_dir::set_aside::{self, SetAsideError};
use crate::shard::erasure::Erasures;
use crate::shard::error::{self, ShardError};
use crate::shard::files;
use crate::shard::responses::ResponseStore;
use crate::shard::snapshot::format::{self, ReadError};
use crate::shard::snapshot::store::{RESPONSES_FOLDER, SnapshotStore};
use crate::shard::state::content::{Content, DetachedState, Proposed, Rebuild};
use crate::shard::state::ledger_cell::{LedgerCell, rebuild_for_verification};
use crate::shard::state::spill::OutcomeFiles;
use crate::shard::types::{Batch, Data, LogId, Membership, Node, SnapshotMeta};
use crate::util::rng::rng;

const READ_BUFFER_BYTES: usize = 256 * 1024;
/// Range of the random offset added to a restored shard's outcome numbers. The offset exceeds anything that the old
/// cluster can have counted since the backup, so a cursor from that cluster or from another restore is never valid
/// here. The numbers stay exact in JavaScript for 2,000 chained restores.
pub(in crate::shard) const OUTCOMES_MOVED_BY: std::ops::Range<u64> = 1 << 40..1 << 42;

/// A failed restore. The next attempt removes any partial data. While partial data exists, no node starts in the
/// directory.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    #[error("cannot read the backup {}: {error}", path.display())]
    File { path: PathBuf, error: FileError },
    #[error("cannot read shard {shard} of the backup {}: {reason}", path.display())]
    Shard { path: PathBuf, shard: ShardId, reason: String },
    #[error("the backup has {stored} shards, but {configured} are configured; hint: set cluster.shards to {stored}")]
    ShardCount { stored: u16, configured: u16 },
    #[error(
        "the data directory {} is not empty: it contains {found}; hint: use --set-aside to move the old data into a subfolder, or choose another node.data_dir",
        path.display()
    )]
    NotEmpty { path: PathBuf, found: String },
    /// A file system operation failed.
    #[error("{what} {} failed: {source}; hint: {}, then run the restore again", path.display(), remedy(source))]
    Io { what: &'static str, path: PathBuf, source: io::Error },
    #[error(transparent)]
    SetAside(SetAsideError),
    #[error(transparent)]
    Directory(ShardError),
}

impl From<ShardError> for RestoreError {
    /// Replaces the hint of an I/O error, which would advise restarting a node that does not exist yet.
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
    error::remedy(error).unwrap_or("check the system log for disk errors")
}

/// The node that a restore creates.
#[derive(Clone, Debug)]
pub struct NewNode<'a> {
    pub data_dir: &'a Path,
    pub shard_count: u16,
    pub name: &'a str,
    /// Rewrites a note that contains outcome positions, given each shard's offset. Returns `None` to keep the note
    /// unchanged.
    pub new_note: fn(&NoteName, &Payload, &[u64]) -> Option<Payload>,
    /// Returns a further command to apply to a shard.
    pub further_command: fn(ShardId, &Ledger) -> Option<Command>,
    /// The known revocations of any time and cluster.
    pub revocations: &'a BTreeSet<Revocation>,
}

/// The contents of a valid backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    pub header: BackupHeader,
    pub users: u64,
    /// Deliveries that are waiting or held.
    pub buffered_deliveries: u64,
}

/// The bytes of a backup.
pub struct Input {
    /// The path or URL, for error messages.
    pub name: PathBuf,
    pub bytes: Box<dyn Read + Send>,
}

impl Input {
    /// Opens a local file.
    ///
    /// # Errors
    /// [`RestoreError::File`].
    pub fn open(path: &Path) -> Result<Input, RestoreError> {
        let file = File::open(path).map_err(|error| RestoreError::File { path: path.to_owned(), error: error.into() })?;
        Ok(Input { name: path.to_owned(), bytes: Box::new(BufReader::with_capacity(READ_BUFFER_BYTES, file)) })
    }
}

/// Reads only the header of a backup. Blocks.
///
/// # Errors
/// [`RestoreError::File`].
pub(crate) fn read_header(input: Input) -> Result<BackupHeader, RestoreError> {
    let (_, header) = BackupReader::begin(input.bytes).map_err(|error| RestoreError::File { path: input.name, error })?;
    Ok(header)
}

/// Reads a whole backup and verifies that it can be restored, and that it has `shard_count` shards if that is given.
/// Calls `done` with the number of shards read so far. Blocks.
///
/// # Errors
/// [`RestoreError::File`], [`RestoreError::Shard`] and [`RestoreError::ShardCount`].
pub(crate) fn check(input: Input, shard_count: Option<u16>, done: impl FnMut(u16)) -> Result<Summary, RestoreError> {
    read_shards(input, shard_count, rebuild_for_verification, verify_responses, done)
}

/// Restores a backup into a directory that contains no node data. Passes each shard's ledger and the
/// revocations that it has missed to `inspect`, and calls `done` with the number of shards restored so far. Blocks.
///
/// # Errors
/// [`RestoreError`].
pub(crate) fn restore(
    input: Input,
    node: &NewNode<'_>,
    mut inspect: impl FnMut(&Ledger, &[Revocation]),
    done: impl FnMut(u16),
) -> Result<Summary, RestoreError> {
    // Finish an interrupted set-aside first. Otherwise the next start would finish it and move the restored data too.
    set_aside::finish(node.data_dir)?;
    let _lock = FolderLock::take(node.data_dir)?;
    let snapshots = node.data_dir.join("snapshots");
    let exists = |name: &str| node.data_dir.join(name).exists();
    let was_interrupted = exists(set_aside::RESTORING) && !set_aside::DATA.into_iter().any(|name| name != "snapshots" && exists(name));
    if was_interrupted && snapshots.exists() {
        std::fs::remove_dir_all(&snapshots).map_err(failed("removing", &snapshots))?;
    }
    check_empty(node.data_dir)?;
    // Clean up after an interrupted attempt. Keep the folder itself, which stops a node from starting until `node.json`
    // exists.
    let restoring = node.data_dir.join(set_aside::RESTORING);
    let unfinished = restoring.join("snapshots");
    files::remove_folder(&unfinished).map_err(failed("removing", &unfinished))?;
    let moved_by: Vec<u64> = (0..node.shard_count).map(|_| rng().random_range(OUTCOMES_MOVED_BY)).collect();
    let mut campaigns = NewestCampaigns::default();
    let mut repeats: Vec<Vec<Command>> = Vec::new();
    let take = |shard: ShardId, mut ledger: Ledger, mut section: &mut dyn Read| {
        let missed = ledger.missed_revocations(node.revocations);
        inspect(&ledger, &missed);
        ledger.restore_rejections(&missed);
        campaigns.add(&ledger);
        let view = ledger.view().with_outcomes_moved(moved_by[usize::from(shard.0)]);
        let view = view.with_notes(|name, text| (node.new_note)(name, text, &moved_by));
        save(&unfinished, shard, &view, node)?;
        let folder = unfinished.join(shard.0.to_string()).join(RESPONSES_FOLDER);
        let responses = ResponseStore::empty(Arc::new(empty_ledger()), Some(folder.clone()));
        match responses.restore(&ledger, &mut section) {
            Ok(()) => {}
            Err(ReadError::Io(source)) if source.raw_os_error().is_some() => return Err(failed("writing", &folder)(source).into()),
            Err(damage) => return Ok(Err(damage)),
        }
        let mut commands = commands_to_repeat(&ledger, &responses, &missed).map_err(failed("reading", &folder))?;
        commands.extend((node.further_command)(shard, &ledger));
        repeats.push(commands);
        Ok(Ok(()))
    };
    let summary = read_shards(input, Some(node.shard_count), || spilling_ledger(node.data_dir).rebuild(), take, done)?;
    for ((missing, repeats), shard) in campaigns.missing().zip(repeats).zip(0..) {
        let commands: Vec<Command> = missing.into_iter().map(Command::CopyCampaign).chain(repeats).collect();
        if !commands.is_empty() {
            apply(&unfinished, ShardId(shard), commands)?;
        }
    }
    // Publish all snapshots atomically. A node that found only some would treat the other shards as empty.
    let moved = std::fs::rename(&unfinished, &snapshots).and_then(|()| files::sync_folder(&snapshots.join("0")));
    moved.and_then(|()| files::sync_folder(&snapshots)).map_err(failed("creating", &snapshots))?;
    // The metadata group is initialized on the first start.
    IdentityFile::found(node.shard_count).write(node.data_dir)?;
    // The marker folder has no effect once `node.json` exists.
    std::fs::remove_dir_all(&restoring).ok();
    Ok(summary)
}

/// The result of reading a response section. The inner error means that the backup is damaged.
type SectionResult = Result<Result<(), ReadError>, RestoreError>;

fn verify_responses(_: ShardId, ledger: Ledger, mut section: &mut dyn Read) -> SectionResult {
    Ok(format::read_responses_of(&ledger, &mut section, |_| Ok(())))
}

fn check_shard_count(header: &BackupHeader, configured: u16) -> Result<(), RestoreError> {
    if header.shards == configured { Ok(()) } else { Err(RestoreError::ShardCount { stored: header.shards, configured }) }
}

/// Returns an empty ledger that spills its outcomes to `folder`.
pub(super) fn spilling_ledger(folder: &Path) -> LedgerCell {
    empty_ledger().spilling_to(Some(OutcomeFiles::in_folder(folder.to_owned())))
}

fn empty_ledger() -> LedgerCell {
    LedgerCell::new(Arc::new(watch::channel(0).0))
}

/// Checks only for node data. Other files, such as secrets or leftovers of a killed process, are allowed.
fn check_empty(data_dir: &Path) -> Result<(), RestoreError> {
    match set_aside::DATA.into_iter().find(|name| data_dir.join(name).exists()) {
        Some(found) => Err(RestoreError::NotEmpty { path: data_dir.to_owned(), found: found.to_owned() }),
        None => Ok(()),
    }
}

fn failed(what: &'static str, path: &Path) -> impl Fn(io::Error) -> ShardError + use<> {
    let path = path.to_owned();
    move |source| ShardError::Io { what, path: path.clone(), source }
}

/// Reads the shards one at a time, so that only one is in memory.
fn read_shards(
    input: Input,
    shard_count: Option<u16>,
    rebuild: impl Fn() -> Box<dyn Rebuild>,
    mut take: impl FnMut(ShardId, Ledger, &mut dyn Read) -> SectionResult,
    mut done: impl FnMut(u16),
) -> Result<Summary, RestoreError> {
    let Input { name, bytes } = input;
    let of_file = |error| RestoreError::File { path: name.clone(), error };
    let (mut reader, header) = BackupReader::begin(bytes).map_err(of_file)?;
    shard_count.map_or(Ok(()), |shard_count| check_shard_count(&header, shard_count))?;
    let mut summary = Summary { users: 0, buffered_deliveries: 0, header };
    for shard in (0..summary.header.shards).map(ShardId) {
        let unreadable = |reason: String| RestoreError::Shard { path: name.clone(), shard, reason };
        let mut input = reader.shard();
        let (_, state) = format::read_before_section(&mut input, shard, rebuild()).map_err(|error| unreadable(error.to_string()))?;
        let DetachedState::Ledger(ledger) = state else { return Err(unreadable("snapshot does not contain a ledger".to_owned())) };
        summary.users += ledger.counts().users;
        summary.buffered_deliveries += ledger.counts().buffered_deliveries;
        take(shard, *ledger, &mut input)?.map_err(|error| unreadable(error.to_string()))?;
        done(shard.0 + 1);
    }
    reader.end().map_err(of_file)?;
    Ok(summary)
}

/// Saves a ledger as the snapshot of a new group whose only log entry is its initial membership.
fn save(folder: &Path, shard: ShardId, view: &View, node: &NewNode<'_>) -> Result<(), ShardError> {
    let folder = folder.join(shard.0.to_string());
    let first = LogId::new(crate::shard::types::CommittedLeader::new(0), 0);
    let meta = SnapshotMeta { last_log_id: Some(first), last_membership: Membership::new(Some(first), sole_membership(node)) };
    let (store, _) = SnapshotStore::open(shard, &folder, &empty_ledger())?;
    store.save(&meta, view.chunks()).map(drop).map_err(failed("writing", &store.path()))
}

fn commands_to_repeat(ledger: &Ledger, responses: &ResponseStore, missed: &[Revocation]) -> io::Result<Vec<Command>> {
    let mut read = Ok(());
    let respondents = responses.respondents().map_while(|user| user.map_err(|error| read = Err(error)).ok());
    let commands = ledger.commands_to_repeat(missed, respondents);
    read.map(|()| commands)
}

/// Applies commands to a shard that [`save`] has stored.
fn apply(folder: &Path, shard: ShardId, mut commands: Vec<Command>) -> Result<(), ShardError> {
    let (folder, ledger) = (folder.join(shard.0.to_string()), Arc::new(spilling_ledger(folder)));
    let (store, meta) = SnapshotStore::open(shard, &folder, ledger.as_ref())?;
    let store = store.with_responses(Arc::clone(&ledger), Arc::new(Erasures::none()))?;
    let (at, version) = ledger.read(|ledger| (ledger.now(), ledger.settings().version));
    // A shard with older rules cannot store a campaign that needs newer ones.
    commands.retain(|command| !matches!(command, Command::CopyCampaign(campaign) if campaign.version() > version));
    let removes_data = commands.iter().any(|command| !matches!(command, Command::CopyCampaign(_) | Command::Note { .. }));
    let apply_and_save = || {
        ledger.apply(Data::Commands(Batch { at, commands: Arc::new(commands) }), Proposed::Elsewhere)?;
        store.persist_storage_effects()?;
        store.save(&meta.ok_or(io::ErrorKind::NotFound)?, ledger.freeze().chunks())?;
        store.responses().filter(|_| removes_data).map_or(Ok(()), |responses| responses.rewrite())
    };
    apply_and_save().map_err(failed("writing", &store.path()))
}

fn sole_membership(node: &NewNode<'_>) -> openraft::Membership<u64, Node> {
    let id = FIRST_NODE.0;
    let member = Node { name: node.name.to_owned() };
    openraft::Membership::new(vec![BTreeSet::from([id])], BTreeMap::from([(id, member)])).expect("a single-voter membership is valid")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_disk_hint_suggests_another_restore() {
        let full = || io::Error::from_raw_os_error(28);
        let writing = || ShardError::Io { what: "writing", path: "snapshots.unfinished".into(), source: full() };
        let moving = SetAsideError::Io { path: "set-aside".into(), source: full() };
        for error in [RestoreError::from(writing()), SetAsideError::Directory(writing()).into(), moving.into()] {
            let error = error.to_string();
            assert!(error.ends_with("; hint: free up space on that volume, then run the restore again"), "{error}");
        }
    }
}
