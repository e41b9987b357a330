//! Keeps elections safe when a node rejoins a group with a wiped log.
//!
//! Such a node replays old membership changes, and may have been the only voter in one of them. It could then elect
//! itself and truncate the other replicas' logs. Its empty log also no longer reflects the entries that it helped to
//! commit.
//!
//! The node therefore stores the group's log position when it leaves. Until it applies a later membership change, it
//! starts no election and votes for no candidate behind that position.

use std::path::{Path, PathBuf};
use std::sync::{PoisonError, RwLock};
use std::{fs, io};

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::ledger::model::ids::ShardId;
use crate::shard::error::ShardError;
use crate::shard::files;
use crate::shard::types::{LogId, group_name};

const VERSION: u32 = 1;

/// A group's log position when this node left it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeftAt {
    /// The owner's applied index when it reported that this node is not a member.
    pub index: u64,
    /// The last entry in this node's log. The term matters, because a deposed leader may have a longer log from an
    /// older term.
    pub held: Option<LogId>,
}

impl LeftAt {
    /// Whether a log that ends at `last` contains everything that this node may have helped to commit.
    pub(crate) fn is_reached_by(self, last: Option<LogId>) -> bool {
        last >= self.held && last.is_some_and(|last| last.index >= self.index)
    }
}

/// Stores a group's [`LeftAt`] until this node has rejoined.
#[derive(Debug)]
pub struct RejoinGuard {
    /// `None` with in-memory storage, where a restarted node has a new identity.
    path: Option<PathBuf>,
    left_at: RwLock<Option<LeftAt>>,
}

#[derive(Serialize, Deserialize)]
struct GuardFile {
    version: u32,
    far: LeftAt,
    /// A number with a flipped bit would still parse.
    checksum: String,
}

impl GuardFile {
    fn of(left_at: LeftAt) -> GuardFile {
        let bytes = serde_json::to_vec(&left_at).expect("LeftAt serializes to JSON");
        GuardFile { version: VERSION, far: left_at, checksum: format!("{:016x}", xxh3_64(&bytes)) }
    }
}

impl RejoinGuard {
    /// Loads a group's guard, which is empty if the node never left the group. Blocks.
    pub fn open(group: ShardId, data_dir: Option<&Path>) -> Result<RejoinGuard, ShardError> {
        let Some(path) = data_dir.map(|folder| path_of(folder, group)) else { return Ok(RejoinGuard::in_memory(None)) };
        let left_at = RwLock::new(read(&path)?);
        Ok(RejoinGuard { path: Some(path), left_at })
    }

    /// Creates a guard that is not persisted.
    pub fn in_memory(left_at: Option<LeftAt>) -> RejoinGuard {
        RejoinGuard { path: None, left_at: RwLock::new(left_at) }
    }

    /// The position at which this node left the group, or `None` if the guard is inactive.
    pub(crate) fn left_at(&self) -> Option<LeftAt> {
        *self.left_at.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn set(&self, left_at: Option<LeftAt>) {
        *self.left_at.write().unwrap_or_else(PoisonError::into_inner) = left_at;
    }

    /// Activates the guard. Call before wiping the log. Blocks for a sync.
    pub(crate) fn activate(&self, left_at: LeftAt) -> io::Result<()> {
        if let Some(path) = &self.path {
            let stored = serde_json::to_vec(&GuardFile::of(left_at)).expect("the guard serializes to JSON");
            if let Some(folder) = path.parent() {
                fs::create_dir_all(folder)?;
            }
            files::replace(path, |out| io::Write::write_all(out, &stored))?;
        }
        self.set(Some(left_at));
        Ok(())
    }

    /// Clears the guard once the node has applied the change that added it again. Blocks for a sync.
    pub fn clear(&self) -> io::Result<()> {
        if let Some(path) = &self.path {
            files::remove(path)?;
        }
        self.set(None);
        Ok(())
    }
}

fn path_of(data_dir: &Path, group: ShardId) -> PathBuf {
    data_dir.join("left").join(format!("{}.json", group_name(group)))
}

fn read(path: &Path) -> Result<Option<LeftAt>, ShardError> {
    let text = match fs::read(path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(source) => return Err(ShardError::Io { what: "reading", path: path.to_owned(), source }),
    };
    let damaged = |reason: String| ShardError::Identity { path: path.to_owned(), reason };
    let stored: GuardFile = serde_json::from_slice(&text).map_err(|error| damaged(error.to_string()))?;
    if stored.version != VERSION {
        return Err(ShardError::OtherVersion { path: path.to_owned(), found: stored.version });
    }
    if stored.checksum != GuardFile::of(stored.far).checksum {
        return Err(damaged("checksum mismatch".to_owned()));
    }
    Ok(Some(stored.far))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEFT_AT: LeftAt = LeftAt { index: 41, held: None };

    #[test]
    fn guard_persists_until_rejoin() {
        let folder = tempfile::tempdir().unwrap();
        let open = || RejoinGuard::open(ShardId(3), Some(folder.path())).unwrap();
        assert_eq!(open().left_at(), None);
        open().activate(LEFT_AT).unwrap();
        assert_eq!(open().left_at(), Some(LEFT_AT));
        open().clear().unwrap();
        assert_eq!(open().left_at(), None);
    }

    #[test]
    fn damaged_file_error_names_the_path() {
        let folder = tempfile::tempdir().unwrap();
        RejoinGuard::open(ShardId(3), Some(folder.path())).unwrap().activate(LEFT_AT).unwrap();
        let path = path_of(folder.path(), ShardId(3));
        let other = fs::read_to_string(&path).unwrap().replace("41", "45");
        for text in ["{", &other] {
            fs::write(&path, text).unwrap();
            let error = RejoinGuard::open(ShardId(3), Some(folder.path())).unwrap_err();
            assert!(error.to_string().contains(&path.display().to_string()), "{error}");
        }
    }
}
