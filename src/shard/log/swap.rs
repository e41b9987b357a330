//! Replaces the log's folder with a rewritten copy, so that a crash leaves either the old or the new database.

use std::io;
use std::path::{Path, PathBuf};

use crate::shard::error::ShardError;
use crate::shard::files;

/// The folders involved in replacing a log.
pub(crate) struct Swap {
    log: PathBuf,
    new: PathBuf,
    old: PathBuf,
}

impl Swap {
    pub fn of(log: &Path) -> Swap {
        Swap { log: log.to_owned(), new: log.with_extension("new"), old: log.with_extension("old") }
    }

    /// The folder in which to build the copy.
    pub fn new_path(&self) -> &Path {
        &self.new
    }

    /// Moves the complete copy into place. Neither database may be open. Call [`Swap::recover`] afterwards.
    pub fn swap(&self) -> Result<(), ShardError> {
        self.rename(&self.log, &self.old)?;
        self.rename(&self.new, &self.log)
    }

    /// The folder that holds the database, even after an interrupted swap.
    pub fn current_path(&self) -> &Path {
        // The new folder still exists only if nothing was written since the old one was moved.
        if !self.log.exists() && self.old.exists() && self.new.exists() { &self.old } else { &self.log }
    }

    /// Undoes an interrupted swap, and removes the folders that are not needed.
    pub fn recover(&self) -> Result<(), ShardError> {
        if self.current_path() == self.old {
            self.rename(&self.old, &self.log)?;
        }
        [&self.old, &self.new].into_iter().try_for_each(|folder| files::remove_folder(folder).map_err(failed("removing", folder)))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), ShardError> {
        std::fs::rename(from, to).and_then(|()| files::sync_folder(&self.log)).map_err(failed("renaming", from))
    }
}

fn failed(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> ShardError {
    move |source| ShardError::Io { what, path: path.to_owned(), source }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recovery_keeps_one_whole_database_after_any_step() {
        for (folders, kept) in [(["log", "log.new"], "log"), (["log.old", "log.new"], "log.old"), (["log.old", "log"], "log")] {
            let data_dir = tempfile::tempdir().unwrap();
            for folder in folders {
                std::fs::create_dir(data_dir.path().join(folder)).unwrap();
                std::fs::write(data_dir.path().join(folder).join("origin"), folder).unwrap();
            }
            Swap::of(&data_dir.path().join("log")).recover().unwrap();
            assert_eq!(std::fs::read_to_string(data_dir.path().join("log/origin")).unwrap(), kept);
            assert_eq!(std::fs::read_dir(data_dir.path()).unwrap().count(), 1);
        }
    }
}
