//! The log high-water mark, which detects the loss of synced entries.
//!
//! The journal alone does not show whether a damaged batch is a torn write or was synced. Each group's vote and last
//! log ID are therefore also written to the file `log.witness` after every sync. A log that ends before this mark is
//! rejected.
//!
//! The file is overwritten in place and normally not synced, because that would double the cost of a commit. It
//! survives a process crash at any point. A power loss may leave an older mark, and damage to entries after that mark
//! is not detected here.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};

use serde::{Deserialize, Serialize};
use tracing::warn;

use super::record;
use super::store::{Mark, Write};
use crate::ledger::model::ids::ShardId;
use crate::shard::error::{LogLocation, ShardError};
use crate::shard::files;
use crate::shard::types::{LogId, Vote};

const KEY: &[u8] = b"witness";
/// Size of the length prefix. Bytes after the record are left over from a longer one.
const HEAD_BYTES: usize = 4;
/// Length of an invalidated file. It holds no mark, but shows that one existed (see [`is_blank`]).
const INVALIDATED_BYTES: u64 = 1;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct GroupMark {
    vote: Option<Vote>,
    /// The last synced entry that has not been truncated.
    end: Option<LogId>,
}

type GroupMarks = BTreeMap<ShardId, GroupMark>;

/// The high-water marks of all groups in one database.
pub(crate) struct HighWaterMark {
    /// Path of the database.
    log: PathBuf,
    state: Mutex<State>,
}

struct State {
    groups: GroupMarks,
    /// `None` after a write error, which is logged once.
    file: Option<File>,
    /// No mark has ever been written.
    is_blank: bool,
}

/// Whether no mark was ever written for the database in `log`. If so, nothing was ever synced or acknowledged.
pub(crate) fn is_blank(log: &Path) -> bool {
    match std::fs::metadata(path_of(log)) {
        Ok(metadata) => metadata.len() == 0,
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}

/// Returns the groups that have a mark for the database in `log`, or `None` if there is no readable mark.
pub(super) fn marked_groups(log: &Path) -> Option<Vec<ShardId>> {
    let groups = parse(&std::fs::read(path_of(log)).ok()?).ok()?;
    Some(groups.into_keys().collect())
}

fn path_of(log: &Path) -> PathBuf {
    log.with_extension("witness")
}

impl HighWaterMark {
    /// Reads the mark for the database in `log`. An unreadable mark is ignored.
    pub fn open(log: &Path) -> HighWaterMark {
        let (path, is_blank) = (path_of(log), is_blank(log));
        let groups = read(&path).unwrap_or_else(|reason| {
            warn!(path = %path.display(), reason, "cannot read the log high-water mark");
            GroupMarks::new()
        });
        let file = File::options().create(true).truncate(false).write(true).open(&path);
        let file = file.inspect_err(|error| invalidate(&path, error)).ok();
        HighWaterMark { log: log.to_owned(), state: Mutex::new(State { groups, file, is_blank }) }
    }

    /// Rejects a log or vote that is behind the mark.
    pub fn check(&self, shard: ShardId, vote: Option<Vote>, last: Option<LogId>) -> Result<(), ShardError> {
        let recorded = self.state().groups.get(&shard).copied().unwrap_or_default();
        let place = match recorded {
            GroupMark { end: Some(end), .. } if last < Some(end) => LogLocation::Entry { shard, index: end.index },
            GroupMark { vote: recorded, .. } if vote < recorded => LogLocation::Mark { shard, mark: "vote" },
            _ => return Ok(()),
        };
        Err(ShardError::LogDamaged { path: self.log.clone(), place, reason: "synced data is missing".to_owned() })
    }

    /// Call before each write. If the write shortens a log, the mark is durably lowered first, so that the truncation
    /// is not mistaken for data loss.
    pub fn about_to_write(&self, write: &Write) {
        let mut state = self.state();
        let mut is_lowered = false;
        for (shard, end) in &write.ends {
            if let Some(recorded) = state.groups.get_mut(shard).filter(|recorded| recorded.end > *end) {
                recorded.end = *end;
                is_lowered = true;
            }
        }
        if is_lowered {
            self.persist(&mut state);
            self.sync(&mut state);
        }
    }

    /// Call after each synced write.
    pub fn synced(&self, write: Ends) {
        let mut state = self.state();
        for (shard, vote) in write.votes {
            state.groups.entry(shard).or_default().vote = Some(vote);
        }
        for (shard, end) in write.ends {
            state.groups.entry(shard).or_default().end = end;
        }
        self.persist(&mut state);
        // Sync the first mark, so that a used log is not mistaken for a new one after a power loss.
        if std::mem::take(&mut state.is_blank) {
            self.with_file(&mut state, |file| file.sync_all().and_then(|()| files::sync_folder(&self.log)));
        }
    }

    /// Syncs the mark when the log is closed.
    pub fn close(&self) {
        self.sync(&mut self.state());
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("lock poisoned")
    }

    /// Errors are only logged: if this file is unwritable, the log will soon fail too.
    fn persist(&self, state: &mut State) {
        let record = record::encode(KEY, &state.groups);
        let length = u32::try_from(record.len()).expect("the mark takes only a few bytes per group");
        let bytes = [&length.to_le_bytes()[..], &record].concat();
        self.with_file(state, |file| file.write_all_at(&bytes, 0));
    }

    fn sync(&self, state: &mut State) {
        self.with_file(state, File::sync_data);
    }

    fn with_file(&self, state: &mut State, act: impl FnOnce(&File) -> io::Result<()>) {
        if let Some(Err(error)) = state.file.as_ref().map(act) {
            invalidate(&path_of(&self.log), &error);
            state.file = None;
        }
    }
}

/// The votes and last log IDs in a write.
#[derive(Default)]
pub(crate) struct Ends {
    votes: Vec<(ShardId, Vote)>,
    ends: Vec<(ShardId, Option<LogId>)>,
}

impl Ends {
    pub fn of(write: &Write) -> Ends {
        let vote = |(shard, mark): &(ShardId, Mark)| match mark {
            Mark::Vote(vote) => Some((*shard, *vote)),
            Mark::Committed(_) | Mark::Purged(_) => None,
        };
        Ends { votes: write.marks.iter().filter_map(vote).collect(), ends: write.ends.clone() }
    }
}

/// Invalidates a mark that cannot be updated. A stale mark would reject a log that is later truncated.
fn invalidate(path: &Path, error: &io::Error) {
    warn!(path = %path.display(), %error, "cannot write the log high-water mark");
    let cut = || {
        let file = File::options().write(true).open(path)?;
        file.set_len(INVALIDATED_BYTES)?;
        file.sync_all()
    };
    if let Err(error) = cut().or_else(|_| files::remove(path)) {
        warn!(path = %path.display(), %error, "cannot remove the stale log high-water mark");
    }
}

fn read(path: &Path) -> Result<GroupMarks, String> {
    let bytes = match std::fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(GroupMarks::new()),
        Err(error) => return Err(error.to_string()),
    };
    parse(&bytes).map_err(|error| error.to_string())
}

fn parse(bytes: &[u8]) -> Result<GroupMarks, record::RecordError> {
    let (head, rest) = bytes.split_at_checked(HEAD_BYTES).ok_or(record::RecordError::Short)?;
    let length = u32::from_le_bytes(head.try_into().expect("the length prefix is 4 bytes"));
    let record = usize::try_from(length).ok().and_then(|length| rest.get(..length)).ok_or(record::RecordError::Short)?;
    record::decode(KEY, record)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard::log::store::Durability;
    use crate::shard::types::CommittedLeader;

    const SHARD: ShardId = ShardId(3);

    fn id(term: u64, index: u64) -> LogId {
        LogId::new(CommittedLeader::new(term), index)
    }

    fn write(high_water: &HighWaterMark, vote: Option<Vote>, end: Option<LogId>) {
        let marks = vote.into_iter().map(|vote| (SHARD, Mark::Vote(vote))).collect();
        let write = Write { entries: Vec::new(), marks, ends: vec![(SHARD, end)], durability: Durability::Synced, sync_count: None };
        high_water.about_to_write(&write);
        high_water.synced(Ends::of(&write));
    }

    #[test]
    fn log_behind_the_mark_is_rejected() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        let vote = Vote::new_committed(2, 1);
        write(&HighWaterMark::open(&log), Some(vote), Some(id(2, 9)));
        let high_water = HighWaterMark::open(&log);
        assert!(high_water.check(SHARD, Some(vote), Some(id(2, 9))).is_ok());
        assert!(high_water.check(SHARD, Some(vote), Some(id(3, 4))).is_ok(), "an entry of a later term supersedes the mark");
        assert!(high_water.check(ShardId(4), None, None).is_ok());
        for (vote, last) in [(Some(vote), Some(id(2, 8))), (Some(vote), None), (None, Some(id(2, 9)))] {
            let error = high_water.check(SHARD, vote, last).unwrap_err().to_string();
            assert!(error.contains("synced data is missing") && error.contains("shard 3"), "{error}");
        }
    }

    #[test]
    fn truncation_lowers_the_mark() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        let high_water = HighWaterMark::open(&log);
        write(&high_water, None, Some(id(2, 9)));
        let cut = Write { ends: vec![(SHARD, Some(id(1, 5)))], ..Write::default() };
        // The process may crash before or after the truncation.
        high_water.about_to_write(&cut);
        for last in [id(2, 9), id(1, 5)] {
            assert!(HighWaterMark::open(&log).check(SHARD, None, Some(last)).is_ok());
        }
    }

    #[test]
    fn failed_write_invalidates_the_mark() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        assert!(is_blank(&log));
        let high_water = HighWaterMark::open(&log);
        assert!(is_blank(&log));
        write(&high_water, None, Some(id(2, 9)));
        // A read-only handle makes the next write fail.
        high_water.state().file = Some(File::open(path_of(&log)).unwrap());
        write(&high_water, None, Some(id(1, 5)));
        assert!(!is_blank(&log), "the log must not count as new");
        let next = HighWaterMark::open(&log);
        assert!(next.check(SHARD, None, Some(id(1, 5))).is_ok());
        write(&next, None, Some(id(2, 7)));
        assert!(HighWaterMark::open(&log).check(SHARD, None, Some(id(1, 5))).is_err(), "the mark is written again");
    }

    #[test]
    fn damaged_or_missing_mark_is_ignored() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        assert!(HighWaterMark::open(&log).check(SHARD, None, None).is_ok());
        write(&HighWaterMark::open(&log), None, Some(id(2, 9)));
        let path = log.with_extension("witness");
        let good = std::fs::read(&path).unwrap();
        for position in 0..good.len() {
            let mut corrupted = good.clone();
            corrupted[position] ^= 1;
            assert!(parse(&corrupted).is_err(), "byte {position}");
            assert!(parse(&good[..position]).is_err(), "length {position}");
        }
        std::fs::write(&path, &good[..good.len() / 2]).unwrap();
        assert!(HighWaterMark::open(&log).check(SHARD, None, None).is_ok());
        // Trailing bytes from a longer mark are ignored.
        assert!(parse(&[&good[..], b"left"].concat()).is_ok());
    }
}
