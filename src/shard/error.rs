//! Why the shards of a node could not start, or stopped.

use std::io;
use std::path::{Path, PathBuf};

use super::types::named;
use crate::ledger::model::ids::ShardId;

/// What keeps a node's shards from running. None of it goes away by trying again without doing something about it.
#[derive(Debug, thiserror::Error)]
pub enum ShardError {
    /// Another process holds the data directory.
    #[error("the data directory {path} is in use by another process; hint: stop that one, or give this node a data_dir of its own")]
    InUse { path: PathBuf },
    /// The file system refused something.
    #[error("{what} {path} failed: {source}{hint}", hint = hint_of(source))]
    Io { what: &'static str, path: PathBuf, source: io::Error },
    /// The number of shards is fixed when a cluster is bootstrapped.
    #[error(
        "{path} was made with {stored} shards, and the configuration says {configured}; hint: set cluster.shards to {stored}, it can't be changed later"
    )]
    ShardCount { path: PathBuf, stored: u16, configured: u16 },
    /// `node.json` can't be read.
    #[error(
        "the identity file {path} is damaged: {reason}; hint: see that all of its volume is there: a node with another identity on an old log could break promises; if \
         it is lost, {hint}",
        hint = DAMAGED_HINT
    )]
    Identity { path: PathBuf, reason: String },
    /// The data directory belongs to a node that is about to join.
    #[error(
        "the data directory {path} was prepared for a node that joins; hint: run `engage join` again, or give this node another data_dir"
    )]
    Joining { path: PathBuf },
    /// The data directory belongs to a member of another cluster.
    #[error("this node belongs to cluster {cluster_id} already; hint: give it an empty data_dir to let it join another one")]
    OtherCluster { cluster_id: String },
    /// Old data may have been set aside for it, and what was restored is not whole: nobody is to be served from there.
    #[error(
        "a restore into this data directory was cut short: {path} is there, and no node.json; hint: run the same `engage restore` again; or, to start without that backup, \
         move this folder, and the folder snapshots if there is one, elsewhere"
    )]
    RestoreCutShort { path: PathBuf },
    /// Nothing is known yet of the cluster that the node belongs to.
    #[error("the node belongs to no cluster yet; hint: start it with `engage serve`, or with `engage join`")]
    NoCluster,
    /// The identity is there, and the log that belongs to it is not.
    #[error("the log of this node, {path}, is gone; hint: see that its volume is mounted; if it is lost, {hint}", hint = DAMAGED_HINT)]
    LogMissing { path: PathBuf },
    /// It was written by another version of this program.
    #[error("{path} was written by another version of this program (format {found}); hint: run the version that wrote it")]
    OtherVersion { path: PathBuf, found: u32 },
    /// Something in the log is not what was written.
    #[error("the log in {path} is damaged at {place}: {reason}; hint: {hint}", hint = DAMAGED_HINT)]
    LogDamaged { path: PathBuf, place: LogPlace, reason: String },
    /// The log's database found damage.
    #[error("the log in {path} can't be used: {reason}; hint: {hint}", hint = DAMAGED_HINT)]
    Log { path: PathBuf, reason: String },
    /// The file system refused the log's database something. What was synced is there.
    #[error("the log in {path} can't be read or written: {source}{hint}", hint = hint_of(source))]
    LogIo { path: PathBuf, source: io::Error },
    /// A write of the log's database failed, after which it takes no more. What was synced is there.
    #[error("the log in {path} takes no more: an earlier write failed; hint: the lines above say why; mend that, and start this node again: {kept}", kept = KEPT)]
    LogHalted { path: PathBuf },
    /// A snapshot is not what was written.
    #[error("the snapshot {path} of {name} is damaged: {reason}; hint: {hint}", name = named(*shard), hint = DAMAGED_HINT)]
    SnapshotDamaged { path: PathBuf, shard: ShardId, reason: String },
    /// The log begins after the snapshot ends.
    #[error("the log of {name} begins after entry {purged}, and {path} does not hold what was before; hint: {hint}", name = named(*shard), hint = DAMAGED_HINT)]
    SnapshotMissing { path: PathBuf, shard: ShardId, purged: u64 },
    /// The configuration makes no sense.
    #[error("the shards' configuration is wrong: {0}")]
    Config(String),
    /// A group failed while it started.
    #[error("{name} can't start: {reason}", name = named(*shard))]
    Raft { shard: ShardId, reason: String },
    /// A group didn't get ready in time.
    #[error("{name} had no leader after {waited_ms} ms; hint: the log says what it waits for", name = named(*shard))]
    NotReady { shard: ShardId, waited_ms: u64 },
    /// The log's thread has ended.
    #[error("the node's log has stopped")]
    Stopped,
}

/// For damage alone: what is whole must not be given up.
const DAMAGED_HINT: &str = "see on another node that the others hold what this one held: `engage status` shows a leader for every shard; then `engage join <a \
                            member> --set-aside` lets this node in again as a new one, and keeps its old data; a cluster of one restores a backup";
/// For a disk that can't be read: there is nothing to keep.
const LOST_HINT: &str = "see on another node that `engage status` shows a leader for every shard: then the others hold what this one held, and `engage join <a \
                         member>` with a data_dir on another disk makes it a new one";
const KEPT: &str = "nothing that was accepted or confirmed is lost";

/// What to do where the file system refuses something; with its separator.
fn hint_of(error: &io::Error) -> String {
    match remedy(error) {
        Some(first) => format!("; hint: {first}, and start this node again: {KEPT}"),
        None => {
            format!("; hint: the system's log may say more; once the disk is mended, start this node again; if it is lost, {LOST_HINT}")
        }
    }
}

/// What makes the file system take it; none, where the disk may be at fault.
pub(super) fn remedy(error: &io::Error) -> Option<&'static str> {
    use io::ErrorKind::{PermissionDenied, QuotaExceeded, ReadOnlyFilesystem, StorageFull};
    match error.kind() {
        StorageFull | QuotaExceeded => Some("make room on that volume"),
        PermissionDenied | ReadOnlyFilesystem => Some("let this process read and write there"),
        _ if is_out_of_files(error) => Some("raise the limit of open files (ulimit -n)"),
        _ => None,
    }
}

fn is_out_of_files(error: &io::Error) -> bool {
    use rustix::io::Errno;
    let errno = Errno::from_io_error(error);
    errno == Some(Errno::MFILE) || errno == Some(Errno::NFILE)
}

impl ShardError {
    /// What the log's database says, by what is to be done about it.
    pub fn of_log(path: &Path, error: &fjall::Error) -> ShardError {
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

/// The file system's word behind an error of the database; none, where the bytes that it read are wrong, or files are gone.
fn io_of(error: &fjall::Error) -> Option<io::Error> {
    let (fjall::Error::Io(source) | fjall::Error::Storage(fjall::LsmError::Io(source))) = error else { return None };
    let is_damage = matches!(source.kind(), io::ErrorKind::NotFound | io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof);
    // An error of the system has a number, and is made anew from it: it can't be cloned.
    if is_damage { None } else { source.raw_os_error().map(io::Error::from_raw_os_error) }
}

/// Where in the log something is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogPlace {
    /// An entry of a shard.
    Entry { shard: ShardId, index: u64 },
    /// A shard's vote, or one of its marks.
    Mark { shard: ShardId, mark: &'static str },
}

impl std::fmt::Display for LogPlace {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            LogPlace::Entry { shard, index } => write!(f, "entry {index} of {}", named(*shard)),
            LogPlace::Mark { shard, mark } => write!(f, "the {mark} of {}", named(*shard)),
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
    fn a_hint_to_give_up_data_is_for_damage_alone() {
        let refused = |number| ShardError::of_log(Path::new("log"), &fjall::Error::Io(io::Error::from_raw_os_error(number))).to_string();
        for (errno, first) in
            [(28, "make room"), (122, "make room"), (13, "let this process"), (30, "let this process"), (24, "raise the limit")]
        {
            let error = refused(errno);
            assert!(
                error.contains(&format!("hint: {first}")) && error.contains("start this node again") && error.contains(KEPT),
                "{error}"
            );
            assert!(!error.contains("--set-aside") && !error.contains("backup"), "{error}");
        }
        let full = ShardError::Io { what: "writing", path: "node.json".into(), source: io::Error::from_raw_os_error(28) }.to_string();
        assert!(full.contains("hint: make room") && !full.contains("--set-aside"), "{full}");
        let halted = ShardError::of_log(Path::new("log"), &fjall::Error::Poisoned).to_string();
        assert!(halted.contains("start this node again") && !halted.contains("--set-aside"), "{halted}");
    }

    #[test]
    fn before_data_is_given_up_the_others_are_looked_at() {
        let damaged = [
            ShardError::of_log(Path::new("log"), &fjall::Error::InvalidTrailer),
            ShardError::of_log(Path::new("log"), &fjall::Error::Io(io::Error::from_raw_os_error(2))),
            ShardError::of_log(Path::new("log"), &fjall::Error::Io(io::Error::from_raw_os_error(5))),
            ShardError::LogMissing { path: "log".into() },
            ShardError::Identity { path: "node.json".into(), reason: "it is empty".to_owned() },
        ];
        for error in damaged.map(|error| error.to_string()) {
            let (seen, given_up) = (error.find("engage status"), error.find("engage join"));
            assert!(seen.is_some() && seen < given_up, "{error}");
        }
    }
}
