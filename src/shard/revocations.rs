//! Stores the revocations that this node has applied, in a folder that a restore leaves in place.
//!
//! Every replica records the same revocations, and a restart records some of them again. A reader removes the
//! duplicates. A *segment* is one file. The newest segment is replaced whenever it grows, so a crash cannot tear it, and
//! copying it beside the backups stays cheap.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use tokio::sync::watch;
use xxhash_rust::xxh3::xxh3_64;

use super::error::ShardError;
use super::files;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::responses::revocation::Revocation;

/// The folder's name, in the data directory and beside the backups.
pub(crate) const FOLDER: &str = "revocations";
/// A segment is kept at least this long after its last revocation.
pub(crate) const RETENTION: Millis = Millis(90 * 24 * 3_600_000);
pub(crate) const NAME_START: &str = "engage-";
const NAME_END: &str = ".revocations";
/// The format's name and version. A checksum and the list of revocations follow.
const MAGIC: &[u8; 6] = b"ENGR\x01\x00";
/// A segment takes no more revocations once it has this many, or once they would span more than [`SEGMENT_SPAN`].
const SEGMENT_LEN: usize = 1_024;
const SEGMENT_SPAN: Millis = Millis(24 * 3_600_000);

/// The revocations of one node.
pub(crate) struct Journal {
    folder: PathBuf,
    /// The segment that this process has begun last. Held while its file is written.
    newest: Mutex<Option<Segment>>,
    changes: watch::Sender<()>,
}

struct Segment {
    path: PathBuf,
    ends_at: LedgerTime,
    revocations: Vec<Revocation>,
}

impl Journal {
    pub fn in_data_dir(data_dir: &Path) -> Journal {
        Journal { folder: data_dir.join(FOLDER), newest: Mutex::new(None), changes: watch::Sender::new(()) }
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Changes after each write.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.changes.subscribe()
    }

    /// Stores revocations durably. Blocks.
    pub fn append(&self, revocations: &[Revocation]) -> io::Result<()> {
        self.write(revocations).map_err(|source| ShardError::Io { what: "writing to", path: self.folder.clone(), source })?;
        self.changes.send_replace(());
        Ok(())
    }

    fn write(&self, revocations: &[Revocation]) -> io::Result<()> {
        let Some(last_at) = revocations.iter().map(|revocation| revocation.at).max() else { return Ok(()) };
        let mut newest = self.newest.lock().expect("lock poisoned");
        let segment = match newest.take() {
            Some(open) if open.revocations.len() < SEGMENT_LEN && last_at <= open.ends_at => newest.insert(open),
            _ => newest.insert(self.begin_segment(last_at)?),
        };
        segment.revocations.extend(revocations);
        // An operator may have deleted the folder meanwhile.
        std::fs::create_dir_all(&self.folder)?;
        files::replace(&segment.path, |file| file.write_all(&encode(&segment.revocations)?))
    }

    /// Chooses an unused name, and removes the segments that have expired.
    fn begin_segment(&self, at: LedgerTime) -> io::Result<Segment> {
        std::fs::create_dir_all(&self.folder)?;
        files::sync_folder(&self.folder)?;
        for entry in std::fs::read_dir(&self.folder)? {
            let entry = entry?;
            if entry.file_name().to_str().and_then(end_of_segment).is_some_and(|ends_at| ends_at.plus(RETENTION) < at) {
                files::remove(&entry.path())?;
            }
        }
        let mut ends_at = at.plus(SEGMENT_SPAN);
        loop {
            let path = self.folder.join(format!("{NAME_START}{}{NAME_END}", ends_at.0));
            if !path.try_exists()? {
                return Ok(Segment { path, ends_at, revocations: Vec::new() });
            }
            ends_at = ends_at.plus(Millis(1));
        }
    }
}

/// Returns the time that no revocation in a segment exceeds, or `None` if this is not a segment's name.
pub(crate) fn end_of_segment(name: &str) -> Option<LedgerTime> {
    let stem = name.strip_prefix(NAME_START)?.strip_suffix(NAME_END)?;
    stem.split('-').next()?.parse().ok().map(LedgerTime)
}

/// Returns the name of a node's segment in a folder that all nodes share.
pub(crate) fn shared_name(name: &str, node_uuid: &str) -> String {
    format!("{}-{node_uuid}{NAME_END}", name.trim_end_matches(NAME_END))
}

fn encode(revocations: &[Revocation]) -> io::Result<Vec<u8>> {
    let body = postcard::to_vec(revocations).map_err(io::Error::other)?;
    Ok([&MAGIC[..], &xxh3_64(&body).to_le_bytes(), &body].concat())
}

/// Decodes a segment. Returns `None` if it is damaged, or has a newer format.
#[must_use]
pub fn decode(segment: &[u8]) -> Option<Vec<Revocation>> {
    let (checksum, body) = segment.strip_prefix(MAGIC)?.split_first_chunk()?;
    (u64::from_le_bytes(*checksum) == xxh3_64(body)).then(|| postcard::from_bytes(body).ok())?
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::responses::revocation::RevocationKind;

    const DAY_MS: u64 = 24 * 3_600_000;

    fn erasure(at_ms: u64) -> Revocation {
        Revocation { at: LedgerTime(at_ms), key_id: 7, user: [1; 16], kind: RevocationKind::Erasure }
    }

    fn stored_times(journal: &Journal) -> Vec<Vec<u64>> {
        let read = |entry: io::Result<std::fs::DirEntry>| decode(&std::fs::read(entry.unwrap().path()).unwrap()).unwrap();
        let segments = std::fs::read_dir(journal.folder()).unwrap().map(read);
        let mut times: Vec<Vec<u64>> = segments.map(|segment| segment.iter().map(|revocation| revocation.at.0).collect()).collect();
        times.sort();
        times
    }

    #[test]
    fn restart_does_not_overwrite_a_segment() {
        let data_dir = tempfile::tempdir().unwrap();
        let journal = Journal::in_data_dir(data_dir.path());
        journal.append(&[erasure(5)]).unwrap();
        journal.append(&[erasure(9)]).unwrap();
        Journal::in_data_dir(data_dir.path()).append(&[erasure(5)]).unwrap();
        assert_eq!(stored_times(&journal), [vec![5], vec![5, 9]]);
    }

    #[test]
    fn segment_is_removed_only_after_the_retention_of_its_last_revocation() {
        let data_dir = tempfile::tempdir().unwrap();
        let journal = Journal::in_data_dir(data_dir.path());
        for day in [0, 1, 91] {
            journal.append(&[erasure(day * DAY_MS)]).unwrap();
        }
        assert_eq!(stored_times(&journal), [vec![0, DAY_MS], vec![91 * DAY_MS]]);
        journal.append(&[erasure(93 * DAY_MS)]).unwrap();
        assert_eq!(stored_times(&journal), [vec![91 * DAY_MS], vec![93 * DAY_MS]]);
    }

    #[test]
    fn damaged_segment_is_detected() {
        let mut segment = encode(&[erasure(5)]).unwrap();
        assert_eq!(decode(&segment), Some(vec![erasure(5)]));
        assert_eq!(decode(&segment[..segment.len() - 1]), None);
        segment[20] ^= 1;
        assert_eq!(decode(&segment), None);
    }
}
