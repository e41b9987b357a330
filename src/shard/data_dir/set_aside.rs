//! Moves a node's unusable data into a subfolder, so that a new node can start in the same data directory. Nothing is
//! deleted: only an operator knows whether the data is still needed.

use std::io;
use std::path::{Path, PathBuf};

use super::identity::FolderLock;
use crate::shard::error::ShardError;
use crate::shard::files;

/// Folder in the data directory that gets one numbered subfolder per move.
pub(crate) const FOLDER: &str = "set-aside";
/// Subfolder for a move in progress. The next start finishes an interrupted move.
const UNFINISHED: &str = "unfinished";
/// Maximum number of numbered subfolders, so that a node that repeatedly sets its data aside cannot fill the disk
/// unnoticed.
const TIMES_MAX: usize = 4;
/// The files and folders that make up a node's data. Secrets and unrelated files are excluded.
pub(crate) const DATA: [&str; 11] = [
    "node.json",
    "members.json",
    "disks.json",
    "runs.json",
    "rejected.json",
    "log",
    "log.new",
    "log.old",
    "log.witness",
    "snapshots",
    "left",
];
/// Staging folder of a restore. If it exists without `node.json`, a restore is unfinished. Otherwise it is ignored.
pub(crate) const RESTORING: &str = "snapshots.unfinished";

/// An error while setting data aside.
#[derive(Debug, thiserror::Error)]
pub enum SetAsideError {
    #[error("{} already contains the data of {TIMES_MAX} nodes; hint: delete the subfolders that you no longer need", path.display())]
    Full { path: PathBuf },
    #[error("moving the data to {} failed: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Directory(#[from] ShardError),
}

/// Moves the node's data into a new subfolder and returns its path, or `None` if there is no data. Secrets stay in
/// place. No node may be running in the directory. Blocks briefly.
///
/// # Errors
/// Returns [`SetAsideError`]. [`finish`] completes a partial move.
pub(crate) fn set_aside(data_dir: &Path) -> Result<Option<PathBuf>, SetAsideError> {
    let _lock = FolderLock::take(data_dir)?;
    let finished = resume(data_dir)?;
    // Move an old staging folder first. Left alone in the directory, it would indicate an interrupted restore.
    let names: Vec<&str> = [RESTORING].into_iter().chain(DATA).collect();
    Ok(begin(data_dir, &names)?.or(finished))
}

/// Sets data aside before a restore. It first creates [`RESTORING`], so that after an interrupted restore the directory
/// does not look new and no empty cluster is bootstrapped in it.
///
/// # Errors
/// As [`set_aside`].
pub(crate) fn make_room(data_dir: &Path) -> Result<Option<PathBuf>, SetAsideError> {
    let _lock = FolderLock::take(data_dir)?;
    let restoring = data_dir.join(RESTORING);
    let made = std::fs::create_dir_all(&restoring).and_then(|()| files::sync_folder(&restoring));
    made.map_err(|source| SetAsideError::Io { path: restoring, source })?;
    let finished = resume(data_dir)?;
    Ok(begin(data_dir, &DATA)?.or(finished))
}

/// Completes an interrupted [`set_aside`], so that a node never starts with half of its data. Call before reading the
/// directory.
///
/// # Errors
/// [`SetAsideError`].
pub(crate) fn finish(data_dir: &Path) -> Result<(), SetAsideError> {
    if !data_dir.join(FOLDER).join(UNFINISHED).exists() {
        return Ok(());
    }
    let _lock = FolderLock::take(data_dir)?;
    resume(data_dir).map(drop)
}

/// Completes an interrupted move. Must run before new data is written, which would be moved too. Leaves [`RESTORING`]
/// in place.
fn resume(data_dir: &Path) -> Result<Option<PathBuf>, SetAsideError> {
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
    // Make the target folder durable first, or a power loss could lose the moved files.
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
    let destination = folder.join(next.to_string());
    std::fs::rename(&unfinished, &destination)?;
    files::sync_folder(&destination)?;
    Ok(destination)
}

/// Returns the folders of the data that was set aside in a data directory, oldest first.
pub(crate) fn folders(data_dir: &Path) -> io::Result<Vec<PathBuf>> {
    let folder = data_dir.join(FOLDER);
    let mut numbers = if folder.exists() { numbers(&folder)? } else { Vec::new() };
    numbers.sort_unstable();
    Ok(numbers.iter().map(|number| folder.join(number.to_string())).collect())
}

/// Returns the numbers of the existing subfolders.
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
    fn set_aside_moves_only_node_data() {
        let folder = tempfile::tempdir().unwrap();
        let data_dir = folder.path();
        fill(data_dir);
        let destination = set_aside(data_dir).unwrap().unwrap();
        assert_eq!(destination, data_dir.join("set-aside/1"));
        assert!(destination.join("node.json").exists() && destination.join("log/0.jnl").exists());
        assert!(!data_dir.join("node.json").exists() && !data_dir.join("log").exists());
        assert!(data_dir.join("secrets.toml").exists() && data_dir.join("engage.toml").exists());
    }

    #[test]
    fn interrupted_move_finishes_on_start() {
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
        assert!(data_dir.join("node.json").exists(), "no move was in progress");
    }

    #[test]
    fn interrupted_move_finishes_before_a_new_one() {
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
    fn folder_limit_deletes_nothing() {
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
        assert_eq!(set_aside(folder.path()).unwrap(), None, "no data is left to move");
    }
}
