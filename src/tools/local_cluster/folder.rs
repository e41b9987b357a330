//! Temporary directories that are cleaned up even after a crash.
//!
//! A directory is removed on drop. If its process was killed, the next run removes it. A file lock marks a directory as
//! in use, and the operating system releases the lock when the process exits.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::FleetError;

const LOCK: &str = "lock";

/// A temporary directory that is removed on drop.
pub(crate) struct Folder {
    directory: TempDir,
    /// Held as long as the folder is in use.
    _lock: File,
}

impl Folder {
    /// Creates a directory in the system's temporary directory and removes abandoned ones with the same prefix.
    pub(crate) fn create(prefix: &str) -> Result<Folder, FleetError> {
        Folder::create_in(&std::env::temp_dir(), prefix)
    }

    /// Like [`Folder::create`], but in `parent`.
    pub(crate) fn create_in(parent: &Path, prefix: &str) -> Result<Folder, FleetError> {
        let failed = |error| FleetError::Folder { place: parent.to_owned(), error };
        remove_abandoned(parent, prefix);
        let directory = tempfile::Builder::new().prefix(prefix).tempdir_in(parent).map_err(failed)?;
        let lock = File::create(directory.path().join(LOCK)).map_err(failed)?;
        lock.lock().map_err(failed)?;
        Ok(Folder { directory, _lock: lock })
    }

    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }
}

/// Removes unlocked directories that belong to the current user. Errors are ignored, since leftovers do no harm.
fn remove_abandoned(parent: &Path, prefix: &str) {
    let own_user = rustix::process::geteuid().as_raw();
    let Ok(entries) = fs::read_dir(parent) else { return };
    for entry in entries.flatten().filter(|entry| entry.file_name().to_string_lossy().starts_with(prefix)) {
        // `DirEntry::metadata` does not follow symlinks.
        let is_ours = entry.metadata().is_ok_and(|metadata| metadata.is_dir() && metadata.uid() == own_user);
        if is_ours && is_abandoned(&entry.path()) {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}

fn is_abandoned(folder: &Path) -> bool {
    // A directory without a lock file may have just been created.
    let lock: PathBuf = folder.join(LOCK);
    File::open(lock).is_ok_and(|lock| lock.try_lock().is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    const PREFIX: &str = "engage-fleet-test-";

    #[test]
    fn cleanup_removes_only_abandoned_folders() {
        let parent = tempfile::tempdir().expect("a temporary directory");
        let folder = |name: &str| {
            let folder = parent.path().join(format!("{PREFIX}{name}"));
            fs::create_dir(&folder).expect("creation succeeds");
            folder
        };
        let (left, used, young) = (folder("left"), folder("used"), folder("young"));
        fs::write(left.join(LOCK), "").expect("write succeeds");
        let lock = File::create(used.join(LOCK)).expect("creation succeeds");
        lock.lock().expect("the lock is free");
        let other = parent.path().join("other");
        fs::create_dir(&other).expect("creation succeeds");
        remove_abandoned(parent.path(), PREFIX);
        assert!(!left.exists() && used.exists() && young.exists() && other.exists());
    }

    #[test]
    fn folder_is_removed_on_drop() {
        let folder = Folder::create(PREFIX).expect("write succeeds");
        let path = folder.path().to_owned();
        assert!(path.is_dir() && !is_abandoned(&path));
        drop(folder);
        assert!(!path.exists());
    }
}
