//! Sets the data of a node aside that it can't go on with, so that it can be a new one in the same data directory. Deletes nothing: whether somebody still needs it, only people know.

use std::io;
use std::path::{Path, PathBuf};

use super::files;
use super::identity::FolderLock;
use crate::shard::error::ShardError;

/// In the data directory; each time, the data goes into the next number in it.
pub const FOLDER: &str = "set-aside";
/// Where it is while it moves: a move that was cut short is finished by the next start.
const UNFINISHED: &str = "unfinished";
/// Most that lies there at a time. A machine that gives its data up again and again is to fill no disk without anybody looking.
const TIMES_MAX: usize = 4;
/// All that a node keeps, but what it proves itself with and knows others by. Whatever else lies in the directory is not ours.
pub const DATA: [&str; 7] = ["node.json", "members.json", "disks.json", "log", "log.witness", "snapshots", "left"];
/// Where a restore gathers what it makes. While it lies there without a `node.json`, a restore was begun and has not ended. What a finished one has left of it says nothing.
pub const RESTORING: &str = "snapshots.unfinished";

/// Why data was not set aside.
#[derive(Debug, thiserror::Error)]
pub enum SetAsideError {
    #[error("{} holds the data of {TIMES_MAX} nodes already; hint: remove what nobody needs any more", path.display())]
    Full { path: PathBuf },
    #[error("moving the data to {} failed: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Directory(#[from] ShardError),
}

/// Moves all that a node keeps into a folder of its own, which it names; none where there is nothing. The secrets stay in use. No node may run there. Blocks for a moment.
///
/// # Errors
/// [`SetAsideError`]; what has moved by then is moved on by [`finish`].
pub fn set_aside(data_dir: &Path) -> Result<Option<PathBuf>, SetAsideError> {
    let _lock = FolderLock::take(data_dir)?;
    let finished = go_on(data_dir)?;
    // What an old restore has left goes first: by itself it would say that one was cut short.
    let names: Vec<&str> = [RESTORING].into_iter().chain(DATA).collect();
    Ok(begin(data_dir, &names)?.or(finished))
}

/// The same for a restore that is about to begin. The directory says so from before anything moves: where the restore is cut short, what is left is not taken for that of a new
/// node, in which an empty cluster could be made.
///
/// # Errors
/// As [`set_aside`].
pub fn make_room(data_dir: &Path) -> Result<Option<PathBuf>, SetAsideError> {
    let _lock = FolderLock::take(data_dir)?;
    let restoring = data_dir.join(RESTORING);
    let made = std::fs::create_dir_all(&restoring).and_then(|()| files::sync_folder(&restoring));
    made.map_err(|source| SetAsideError::Io { path: restoring, source })?;
    let finished = go_on(data_dir)?;
    Ok(begin(data_dir, &DATA)?.or(finished))
}

/// Ends what [`set_aside`] had begun when it was cut short: half of a node's data is worse than none. To be called before the directory is read.
///
/// # Errors
/// [`SetAsideError`].
pub fn finish(data_dir: &Path) -> Result<(), SetAsideError> {
    if !data_dir.join(FOLDER).join(UNFINISHED).exists() {
        return Ok(());
    }
    let _lock = FolderLock::take(data_dir)?;
    go_on(data_dir).map(drop)
}

/// Ends what was cut short, before anything new lies there, which would be moved along. Where a restore has begun, that stays.
fn go_on(data_dir: &Path) -> Result<Option<PathBuf>, SetAsideError> {
    let folder = data_dir.join(FOLDER);
    if !folder.join(UNFINISHED).exists() {
        return Ok(None);
    }
    move_all(data_dir, &DATA).map(Some).map_err(|source| SetAsideError::Io { path: folder, source })
}

fn begin(data_dir: &Path, names: &[&str]) -> Result<Option<PathBuf>, SetAsideError> {
    if !names.iter().any(|name| data_dir.join(name).exists()) {
        return Ok(None);
    }
    let folder = data_dir.join(FOLDER);
    let failed = |source| SetAsideError::Io { path: folder.clone(), source };
    std::fs::create_dir_all(&folder).map_err(failed)?;
    if numbers(&folder).map_err(failed)?.len() >= TIMES_MAX {
        return Err(SetAsideError::Full { path: folder });
    }
    std::fs::create_dir_all(folder.join(UNFINISHED)).map_err(failed)?;
    move_all(data_dir, names).map(Some).map_err(failed)
}

fn move_all(data_dir: &Path, names: &[&str]) -> io::Result<PathBuf> {
    let folder = &data_dir.join(FOLDER);
    let unfinished = folder.join(UNFINISHED);
    // The folder first: what lies in none would be lost.
    files::sync_folder(&unfinished)?;
    files::sync_folder(folder)?;
    for name in names {
        match std::fs::rename(data_dir.join(name), unfinished.join(name)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    files::sync_folder(&unfinished.join(DATA[0]))?;
    files::sync_folder(folder)?;
    let next = numbers(folder)?.into_iter().max().unwrap_or(0) + 1;
    let place = folder.join(next.to_string());
    std::fs::rename(&unfinished, &place)?;
    files::sync_folder(&place)?;
    Ok(place)
}

/// The folders that are there, by their numbers.
fn numbers(folder: &Path) -> io::Result<Vec<u64>> {
    let mut numbers = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        numbers.extend(entry?.file_name().to_str().and_then(|name| name.parse::<u64>().ok()));
    }
    Ok(numbers)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fill(data_dir: &Path) {
        std::fs::create_dir_all(data_dir.join("log")).unwrap();
        for name in ["node.json", "log/0.jnl", "secrets.toml", "engage.toml"] {
            std::fs::write(data_dir.join(name), name).unwrap();
        }
    }

    #[test]
    fn data_moves_as_a_whole_and_what_is_not_a_nodes_own_stays() {
        let folder = tempfile::tempdir().unwrap();
        let data_dir = folder.path();
        fill(data_dir);
        let place = set_aside(data_dir).unwrap().unwrap();
        assert_eq!(place, data_dir.join("set-aside/1"));
        assert!(place.join("node.json").exists() && place.join("log/0.jnl").exists());
        assert!(!data_dir.join("node.json").exists() && !data_dir.join("log").exists());
        assert!(data_dir.join("secrets.toml").exists() && data_dir.join("engage.toml").exists());
    }

    #[test]
    fn a_move_that_was_cut_short_is_finished_by_the_next_start() {
        let folder = tempfile::tempdir().unwrap();
        let data_dir = folder.path();
        fill(data_dir);
        let unfinished = data_dir.join("set-aside/unfinished");
        std::fs::create_dir_all(&unfinished).unwrap();
        std::fs::rename(data_dir.join("node.json"), unfinished.join("node.json")).unwrap();
        finish(data_dir).unwrap();
        assert!(data_dir.join("set-aside/1/node.json").exists() && data_dir.join("set-aside/1/log/0.jnl").exists());
        assert!(!data_dir.join("log").exists() && !unfinished.exists());
        fill(data_dir);
        finish(data_dir).unwrap();
        assert!(data_dir.join("node.json").exists(), "nothing was begun");
    }

    #[test]
    fn a_move_that_was_cut_short_when_all_had_moved_is_finished_before_anything_new_lies_there() {
        for set_aside in [set_aside, make_room] {
            let folder = tempfile::tempdir().unwrap();
            let unfinished = folder.path().join("set-aside/unfinished");
            std::fs::create_dir_all(&unfinished).unwrap();
            std::fs::write(unfinished.join("node.json"), "").unwrap();
            assert_eq!(set_aside(folder.path()).unwrap(), Some(folder.path().join("set-aside/1")));
            assert!(!unfinished.exists());
        }
    }

    #[test]
    fn nothing_is_deleted_to_make_room() {
        let folder = tempfile::tempdir().unwrap();
        for _ in 0..TIMES_MAX {
            fill(folder.path());
            set_aside(folder.path()).unwrap();
        }
        fill(folder.path());
        assert!(matches!(set_aside(folder.path()), Err(SetAsideError::Full { .. })));
        assert!(folder.path().join("node.json").exists());
        std::fs::remove_dir_all(folder.path().join("set-aside/2")).unwrap();
        assert_eq!(set_aside(folder.path()).unwrap(), Some(folder.path().join("set-aside/5")));
        assert_eq!(set_aside(folder.path()).unwrap(), None, "there is nothing left");
    }
}
