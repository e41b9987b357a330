//! A second word on how far the log had come. The database drops what it can't read from the end of its journal on, as if it had never been synced; so each vote,
//! and the end of each group's log, is also noted in a file beside it, right after it was synced, and a log that ends before that is refused.
//!
//! The note is not synced itself, but for the first one: written in place, it outlives the process at any moment, and a loss of power leaves an older one. Then damage to what was
//! synced after that is not found out here. A sync of its own would cost as much as the log's.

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
use crate::shard::data_dir::files;
use crate::shard::error::{LogPlace, ShardError};
use crate::shard::types::{LogId, Vote};

const KEY: &[u8] = b"witness";
/// The record's length stands before it: what is behind its end is left from a longer one.
const HEAD_BYTES: usize = 4;
/// What stays of a note that is given up. It tells nothing, but that there was one: see [`is_blank`].
const REST_BYTES: u64 = 1;

/// What is known of a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct GroupMark {
    vote: Option<Vote>,
    /// The last entry that was synced, and not truncated since.
    end: Option<LogId>,
}

type Notes = BTreeMap<ShardId, GroupMark>;

/// The note of one database.
pub struct HighWaterMark {
    /// Of the database.
    log: PathBuf,
    state: Mutex<State>,
}

struct State {
    notes: Notes,
    /// None: it can't be written, which was said once.
    file: Option<File>,
    /// Nothing was ever noted.
    is_blank: bool,
}

/// Whether nothing was ever noted beside the database in `log`: then nothing was ever synced there, and nothing answered from it.
pub fn is_blank(log: &Path) -> bool {
    match std::fs::metadata(path_of(log)) {
        Ok(about) => about.len() == 0,
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}

fn path_of(log: &Path) -> PathBuf {
    log.with_extension("witness")
}

impl HighWaterMark {
    /// Reads the note beside the database in `log`. A note that can't be read tells nothing.
    pub fn open(log: &Path) -> HighWaterMark {
        let (path, is_blank) = (path_of(log), is_blank(log));
        let notes = read(&path).unwrap_or_else(|reason| {
            warn!(path = %path.display(), reason, "the note on how far the log had come can't be read");
            Notes::new()
        });
        let file = File::options().create(true).truncate(false).write(true).open(&path);
        let file = file.inspect_err(|error| give_up(&path, error)).ok();
        HighWaterMark { log: log.to_owned(), state: Mutex::new(State { notes, file, is_blank }) }
    }

    /// Refuses a log that ends before what was noted.
    pub fn check(&self, shard: ShardId, vote: Option<Vote>, last: Option<LogId>) -> Result<(), ShardError> {
        let noted = self.state().notes.get(&shard).copied().unwrap_or_default();
        let place = match noted {
            GroupMark { end: Some(end), .. } if last < Some(end) => LogPlace::Entry { shard, index: end.index },
            GroupMark { vote: noted, .. } if vote < noted => LogPlace::Mark { shard, mark: "vote" },
            _ => return Ok(()),
        };
        Err(ShardError::LogDamaged { path: self.log.clone(), place, reason: "it was synced, and is gone".to_owned() })
    }

    /// This is about to be written. Where it makes a log shorter, the note says so first, and for good: else a log would be asked for what it rightly lacks.
    pub fn about_to_write(&self, write: &Write) {
        let mut state = self.state();
        let mut is_lowered = false;
        for (shard, end) in &write.ends {
            if let Some(noted) = state.notes.get_mut(shard).filter(|noted| noted.end > *end) {
                noted.end = *end;
                is_lowered = true;
            }
        }
        if is_lowered {
            self.note(&mut state);
            self.sync(&mut state);
        }
    }

    /// This was written, and is synced.
    pub fn synced(&self, write: Ends) {
        let mut state = self.state();
        for (shard, vote) in write.votes {
            state.notes.entry(shard).or_default().vote = Some(vote);
        }
        for (shard, end) in write.ends {
            state.notes.entry(shard).or_default().end = end;
        }
        self.note(&mut state);
        // Once: that the log is no new one is to be known after a loss of power, too.
        if std::mem::take(&mut state.is_blank) {
            self.with_file(&mut state, |file| file.sync_all().and_then(|()| files::sync_folder(&self.log)));
        }
    }

    /// The log is closed: now the note is worth a sync.
    pub fn close(&self) {
        self.sync(&mut self.state());
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder panics")
    }

    /// Where it can't be written, the log will soon fail too.
    fn note(&self, state: &mut State) {
        let record = record::encode(KEY, &state.notes);
        let length = u32::try_from(record.len()).expect("a few bytes for each group");
        let bytes = [&length.to_le_bytes()[..], &record].concat();
        self.with_file(state, |file| file.write_all_at(&bytes, 0));
    }

    fn sync(&self, state: &mut State) {
        self.with_file(state, File::sync_data);
    }

    fn with_file(&self, state: &mut State, act: impl FnOnce(&File) -> io::Result<()>) {
        if let Some(Err(error)) = state.file.as_ref().map(act) {
            give_up(&path_of(&self.log), &error);
            state.file = None;
        }
    }
}

/// What of a write is noted.
#[derive(Default)]
pub struct Ends {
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

/// A note that can't be written is not left as it was: it would refuse a log that is cut shorter later on.
fn give_up(path: &Path, error: &io::Error) {
    warn!(path = %path.display(), %error, "the note on how far the log had come can't be written");
    let cut = || {
        let file = File::options().write(true).open(path)?;
        file.set_len(REST_BYTES)?;
        file.sync_all()
    };
    if let Err(error) = cut().or_else(|_| files::remove(path)) {
        warn!(path = %path.display(), %error, "an old note on how far the log had come can't be removed");
    }
}

fn read(path: &Path) -> Result<Notes, String> {
    let bytes = match std::fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Notes::new()),
        Err(error) => return Err(error.to_string()),
    };
    parse(&bytes).map_err(|error| error.to_string())
}

fn parse(bytes: &[u8]) -> Result<Notes, record::RecordError> {
    let (head, rest) = bytes.split_at_checked(HEAD_BYTES).ok_or(record::RecordError::Short)?;
    let length = u32::from_le_bytes(head.try_into().expect("it has 4 bytes"));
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

    fn write(witness: &HighWaterMark, vote: Option<Vote>, end: Option<LogId>) {
        let marks = vote.into_iter().map(|vote| (SHARD, Mark::Vote(vote))).collect();
        let write = Write { entries: Vec::new(), marks, ends: vec![(SHARD, end)], durability: Durability::Synced, sync_count: None };
        witness.about_to_write(&write);
        witness.synced(Ends::of(&write));
    }

    #[test]
    fn a_log_that_ends_before_what_was_synced_is_refused_by_the_next_process() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        let vote = Vote::new_committed(2, 1);
        write(&HighWaterMark::open(&log), Some(vote), Some(id(2, 9)));
        let witness = HighWaterMark::open(&log);
        assert!(witness.check(SHARD, Some(vote), Some(id(2, 9))).is_ok());
        assert!(witness.check(SHARD, Some(vote), Some(id(3, 4))).is_ok(), "a later term has taken its place");
        assert!(witness.check(ShardId(4), None, None).is_ok());
        for (vote, last) in [(Some(vote), Some(id(2, 8))), (Some(vote), None), (None, Some(id(2, 9)))] {
            let error = witness.check(SHARD, vote, last).unwrap_err().to_string();
            assert!(error.contains("it was synced, and is gone") && error.contains("shard 3"), "{error}");
        }
    }

    #[test]
    fn a_log_that_was_cut_shorter_on_purpose_is_not_asked_for_its_old_end() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        let witness = HighWaterMark::open(&log);
        write(&witness, None, Some(id(2, 9)));
        let cut = Write { ends: vec![(SHARD, Some(id(1, 5)))], ..Write::default() };
        // The process may end before the log is cut, or after.
        witness.about_to_write(&cut);
        for last in [id(2, 9), id(1, 5)] {
            assert!(HighWaterMark::open(&log).check(SHARD, None, Some(last)).is_ok());
        }
    }

    #[test]
    fn a_note_that_could_not_be_written_once_refuses_no_log_later() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        assert!(is_blank(&log));
        let witness = HighWaterMark::open(&log);
        assert!(is_blank(&log));
        write(&witness, None, Some(id(2, 9)));
        // What is opened to be read takes nothing.
        witness.state().file = Some(File::open(path_of(&log)).unwrap());
        write(&witness, None, Some(id(1, 5)));
        assert!(!is_blank(&log), "the log is no new one");
        let next = HighWaterMark::open(&log);
        assert!(next.check(SHARD, None, Some(id(1, 5))).is_ok());
        write(&next, None, Some(id(2, 7)));
        assert!(HighWaterMark::open(&log).check(SHARD, None, Some(id(1, 5))).is_err(), "it is noted again");
    }

    #[test]
    fn a_note_that_is_damaged_or_not_there_tells_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        assert!(HighWaterMark::open(&log).check(SHARD, None, None).is_ok());
        write(&HighWaterMark::open(&log), None, Some(id(2, 9)));
        let path = log.with_extension("witness");
        let good = std::fs::read(&path).unwrap();
        for position in 0..good.len() {
            let mut bent = good.clone();
            bent[position] ^= 1;
            assert!(parse(&bent).is_err(), "byte {position}");
            assert!(parse(&good[..position]).is_err(), "length {position}");
        }
        std::fs::write(&path, &good[..good.len() / 2]).unwrap();
        assert!(HighWaterMark::open(&log).check(SHARD, None, None).is_ok());
        // What a longer note has left behind this one does no harm.
        assert!(parse(&[&good[..], b"left"].concat()).is_ok());
    }
}
