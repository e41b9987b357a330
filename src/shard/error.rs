//! Errors that prevent a node's shards from starting or running.

use std::io;
use std::path::{Path, PathBuf};

use super::types::named;
use crate::ledger::model::ids::ShardId;

/// A fatal shard error. Retrying does not help until an operator fixes the cause.
#[derive(Debug, thiserror::Error)]
pub enum ShardError {
    /// Another process holds the data directory.
    #[error("the data directory {path} is in use by another process; hint: stop that process, or give this node its own data_dir")]
    InUse { path: PathBuf },
    /// A file system operation failed.
    #[error("{what} {path} failed: {source}{hint}", hint = hint_of(source))]
    Io { what: &'static str, path: PathBuf, source: io::Error },
    /// The number of shards is fixed when a cluster is bootstrapped.
    #[error(
        "{path} was created with {stored} shards, but {configured} are configured; hint: set cluster.shards to {stored}; the shard count cannot be changed"
    )]
    ShardCount { path: PathBuf, stored: u16, configured: u16 },
    /// `node.json` or a rejoin guard file is invalid.
    #[error(
        "the identity file {path} is damaged: {reason}; hint: check that the volume is complete, because an old log is unsafe \
         under a different identity; if the file is lost, {hint}",
        hint = DAMAGED_HINT
    )]
    Identity { path: PathBuf, reason: String },
    /// The data directory belongs to a node that is about to join.
    #[error("the data directory {path} belongs to an unfinished join; hint: run `engage join` again, or give this node another data_dir")]
    Joining { path: PathBuf },
    /// The data directory belongs to a member of another cluster.
    #[error("this node already belongs to cluster {cluster_id}; hint: use an empty data_dir to join another cluster")]
    OtherCluster { cluster_id: String },
    /// A restore was interrupted. The old data may already be set aside and the new data is incomplete, so the node
    /// must not start.
    #[error(
        "a restore into this data directory was interrupted: {path} exists, but node.json does not; hint: run the same \
         `engage restore` again; to start without the backup, move that folder and the snapshots folder, if any, elsewhere"
    )]
    RestoreCutShort { path: PathBuf },
    /// The node has not bootstrapped or joined a cluster.
    #[error("this node does not belong to a cluster yet; hint: start it with `engage serve` or `engage join`")]
    NoCluster,
    /// The identity file exists, but its log does not.
    #[error("the log {path} is missing; hint: check that its volume is mounted; if the log is lost, {hint}", hint = DAMAGED_HINT)]
    LogMissing { path: PathBuf },
    /// A file has an unsupported format version.
    #[error("{path} was written by another version of this program (format {found}); hint: run the version that wrote it")]
    OtherVersion { path: PathBuf, found: u32 },
    /// A log record failed verification.
    #[error("the log in {path} is damaged at {place}: {reason}; hint: {hint}", hint = DAMAGED_HINT)]
    LogDamaged { path: PathBuf, place: LogLocation, reason: String },
    /// The log's database found damage.
    #[error("the log in {path} is unusable: {reason}; hint: {hint}", hint = DAMAGED_HINT)]
    Log { path: PathBuf, reason: String },
    /// The log's database got an I/O error. Synced data is intact.
    #[error("cannot read or write the log in {path}: {source}{hint}", hint = hint_of(source))]
    LogIo { path: PathBuf, source: io::Error },
    /// The log's database rejects all writes after one has failed. Synced data is intact.
    #[error("the log in {path} rejects writes because an earlier write failed; hint: fix the cause logged above, then restart this node: {no_data_lost}", no_data_lost = NO_DATA_LOST)]
    LogHalted { path: PathBuf },
    /// A snapshot failed verification.
    #[error("the snapshot {path} of {name} is damaged: {reason}; hint: {hint}", name = named(*shard), hint = DAMAGED_HINT)]
    SnapshotDamaged { path: PathBuf, shard: ShardId, reason: String },
    /// The response store is unreadable, or older than the snapshot.
    #[error("the response store {path} of {name} is damaged: {reason}; hint: {hint}", name = named(*shard), hint = DAMAGED_HINT)]
    ResponsesDamaged { path: PathBuf, shard: ShardId, reason: String },
    /// The log begins after the snapshot ends.
    #[error("the log of {name} starts after entry {purged}, but the snapshot {path} does not cover the earlier entries; hint: {hint}", name = named(*shard), hint = DAMAGED_HINT)]
    SnapshotMissing { path: PathBuf, shard: ShardId, purged: u64 },
    /// The configuration is invalid.
    #[error("invalid shard configuration: {0}")]
    Config(String),
    /// A group failed during startup.
    #[error("{name} cannot start: {reason}", name = named(*shard))]
    Raft { shard: ShardId, reason: String },
    /// A group was not ready in time.
    #[error("{name} had no leader after {waited_ms} ms; hint: check the node's log output for the cause", name = named(*shard))]
    NotReady { shard: ShardId, waited_ms: u64 },
    /// The committer thread has exited.
    #[error("the Raft log has stopped")]
    Stopped,
}

/// Only for damaged data: an operator must never be advised to discard intact data.
const DAMAGED_HINT: &str = "run `engage status` on another node and check that every shard has a leader; then run `engage join <a \
                            member> --set-aside`, which keeps the old data and rejoins as a new node; on a single-node cluster, \
                            restore a backup";
/// For an unreadable disk, which has no data to set aside.
const LOST_HINT: &str = "run `engage status` on another node and check that every shard has a leader; then run `engage join <a \
                         member>` with a data_dir on another disk to rejoin as a new node";
const NO_DATA_LOST: &str = "no accepted or confirmed data is lost";

/// Returns the hint for an I/O error, including the leading separator.
fn hint_of(error: &io::Error) -> String {
    match remedy(error) {
        Some(first) => format!("; hint: {first}, then restart this node: {NO_DATA_LOST}"),
        None => {
            format!("; hint: check the system log, repair the disk, then restart this node; if the disk is lost, {LOST_HINT}")
        }
    }
}

/// Returns the fix for an I/O error, or `None` if the disk itself may be faulty.
pub(super) fn remedy(error: &io::Error) -> Option<&'static str> {
    use io::ErrorKind::{PermissionDenied, QuotaExceeded, ReadOnlyFilesystem, StorageFull};
    match error.kind() {
        StorageFull | QuotaExceeded => Some("free up space on that volume"),
        PermissionDenied | ReadOnlyFilesystem => Some("give this process read and write access"),
        _ if is_out_of_files(error) => Some("raise the open file limit (ulimit -n)"),
        _ => None,
    }
}

fn is_out_of_files(error: &io::Error) -> bool {
    use rustix::io::Errno;
    let errno = Errno::from_io_error(error);
    errno == Some(Errno::MFILE) || errno == Some(Errno::NFILE)
}

impl ShardError {
    /// Describes the damage, without a hint, if a copy from another replica can repair it.
    pub(super) fn repairable_damage(&self) -> Option<String> {
        match self {
            ShardError::SnapshotDamaged { path, reason, .. } | ShardError::ResponsesDamaged { path, reason, .. } => {
                Some(format!("{} is damaged: {reason}", path.display()))
            }
            ShardError::SnapshotMissing { path, .. } => Some(format!("{} is missing or older than the log", path.display())),
            _ => None,
        }
    }

    /// Classifies a database error by the action that the operator must take.
    pub(crate) fn of_log(path: &Path, error: &fjall::Error) -> ShardError {
        let path = path.to_owned();
        if matches!(error, fjall::Error::Poisoned) {
            return ShardError::LogHalted { path };
        }
        match io_of(error) {
            Some(source) => ShardError::LogIo { path, source },
            None => ShardError::Log { path, reason: error.to_string() },
        }
    }
}

/// Whether an error from reading a file means that its content is wrong, incomplete or missing.
pub(super) fn is_damage(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::InvalidData | io::ErrorKind::NotFound | io::ErrorKind::UnexpectedEof)
}

/// Whether the disk or the file system failed to return stored data, as for a bad sector. A failed write can have the
/// same code, so this indicates damage only for a read.
pub(super) fn is_unreadable(error: &io::Error) -> bool {
    use rustix::io::Errno;
    match Errno::from_io_error(error) {
        // ext4 and XFS report their own checksum failures as `BADMSG`, and invalid metadata as `UCLEAN`.
        Some(Errno::IO | Errno::BADMSG) => true,
        #[cfg(target_os = "linux")]
        Some(Errno::UCLEAN) => true,
        _ => false,
    }
}

/// Extracts the OS error from a database error. Returns `None` if the error indicates corrupt or missing files.
fn io_of(error: &fjall::Error) -> Option<io::Error> {
    let (fjall::Error::Io(source) | fjall::Error::Storage(fjall::LsmError::Io(source))) = error else { return None };
    // `io::Error` is not `Clone`, so rebuild it from the OS error code.
    if is_damage(source) { None } else { source.raw_os_error().map(io::Error::from_raw_os_error) }
}

/// The location of damage in the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogLocation {
    /// An entry of a shard.
    Entry { shard: ShardId, index: u64 },
    /// A shard's vote, or one of its marks.
    Mark { shard: ShardId, mark: &'static str },
}

impl std::fmt::Display for LogLocation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            LogLocation::Entry { shard, index } => write!(f, "entry {index} of {}", named(*shard)),
            LogLocation::Mark { shard, mark } => write!(f, "the {mark} of {}", named(*shard)),
        }
    }
}

impl From<ShardError> for io::Error {
    fn from(error: ShardError) -> Self {
        io::Error::other(error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recoverable_errors_do_not_suggest_discarding_data() {
        let error_for = |number| ShardError::of_log(Path::new("log"), &fjall::Error::Io(io::Error::from_raw_os_error(number))).to_string();
        for (errno, first) in
            [(28, "free up space"), (122, "free up space"), (13, "give this process"), (30, "give this process"), (24, "raise the open")]
        {
            let error = error_for(errno);
            assert!(
                error.contains(&format!("hint: {first}")) && error.contains("restart this node") && error.contains(NO_DATA_LOST),
                "{error}"
            );
            assert!(!error.contains("--set-aside") && !error.contains("backup"), "{error}");
        }
        let full = ShardError::Io { what: "writing", path: "node.json".into(), source: io::Error::from_raw_os_error(28) }.to_string();
        assert!(full.contains("hint: free up space") && !full.contains("--set-aside"), "{full}");
        let halted = ShardError::of_log(Path::new("log"), &fjall::Error::Poisoned).to_string();
        assert!(halted.contains("restart this node") && !halted.contains("--set-aside"), "{halted}");
    }

    #[test]
    fn damage_hints_check_other_nodes_first() {
        let damaged = [
            ShardError::of_log(Path::new("log"), &fjall::Error::InvalidTrailer),
            ShardError::of_log(Path::new("log"), &fjall::Error::Io(io::Error::from_raw_os_error(2))),
            ShardError::of_log(Path::new("log"), &fjall::Error::Io(io::Error::from_raw_os_error(5))),
            ShardError::LogMissing { path: "log".into() },
            ShardError::Identity { path: "node.json".into(), reason: "file is empty".to_owned() },
        ];
        for error in damaged.map(|error| error.to_string()) {
            let (seen, given_up) = (error.find("engage status"), error.find("engage join"));
            assert!(seen.is_some() && seen < given_up, "{error}");
        }
    }
}
