//! Detects that the log's files were deleted or replaced. Writes to a deleted file succeed, and are lost at the next
//! start.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tracing::warn;

use super::journal::newest_journal;
use crate::shard::error::ShardError;
use crate::util::clock;

const CHECK_EVERY: Duration = Duration::from_secs(1);
/// The entries that fjall needs in its folder, besides the journals.
const REQUIRED: [&str; 2] = ["version", "keyspaces"];

/// The folder of an open database, as it was last seen.
pub(crate) struct Presence {
    /// Kept open, so that no other folder gets its inode number.
    folder: File,
    /// The number of the newest journal, which never decreases.
    journal: Option<u64>,
    checked_at: Instant,
}

impl Presence {
    pub fn of(path: &Path) -> io::Result<Presence> {
        Ok(Presence { folder: File::open(path)?, journal: newest_journal(path)?, checked_at: clock::monotonic() })
    }

    /// Fails if `path` no longer holds the database. Looks at most once per second. Blocks.
    pub fn check(&mut self, path: &Path) -> Result<(), ShardError> {
        let now = clock::monotonic();
        if now.saturating_duration_since(self.checked_at) < CHECK_EVERY {
            return Ok(());
        }
        self.checked_at = now;
        match self.look(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                Err(ShardError::Log { path: path.to_owned(), reason: "its files were deleted or replaced while it was open".to_owned() })
            }
            // A lack of file descriptors, for example, is no reason to stop.
            Err(error) => {
                warn!(path = %path.display(), %error, "cannot check that the log still exists");
                Ok(())
            }
            Ok(()) => Ok(()),
        }
    }

    fn look(&mut self, path: &Path) -> io::Result<()> {
        REQUIRED.iter().try_for_each(|name| path.join(name).metadata().map(drop))?;
        let (opened, found) = (self.folder.metadata()?, path.metadata()?);
        let journal = newest_journal(path)?;
        if (opened.dev(), opened.ino()) != (found.dev(), found.ino()) || journal < self.journal {
            return Err(io::ErrorKind::NotFound.into());
        }
        self.journal = journal;
        Ok(())
    }
}

/// Fails if a database that was once complete lacks a file that marks it as such. fjall would take that for an
/// interrupted creation, and delete the tables.
pub(super) fn check_complete(path: &Path) -> Result<(), ShardError> {
    let failed = |source| ShardError::LogIo { path: path.to_owned(), source };
    let require = |file: PathBuf| match file.try_exists().map_err(failed)? {
        true => Ok(()),
        false => Err(ShardError::Log { path: path.to_owned(), reason: format!("{} is missing", file.display()) }),
    };
    REQUIRED.iter().try_for_each(|name| require(path.join(name)))?;
    for keyspace in std::fs::read_dir(path.join("keyspaces")).map_err(failed)? {
        let folder = keyspace.map_err(failed)?.path();
        if folder.is_dir() {
            require(folder.join("current"))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::shard::log::disk::Disk;

    #[test]
    fn deleted_or_replaced_files_are_detected() {
        let changes: [fn(&Path); 4] = [
            |log| fs::remove_dir_all(log).unwrap(),
            |log| fs::remove_file(log.join("0.jnl")).unwrap(),
            |log| fs::remove_file(log.join("version")).unwrap(),
            |log| {
                fs::rename(log, log.with_extension("moved")).unwrap();
                Disk::open(log).unwrap();
            },
        ];
        for change in changes {
            let folder = tempfile::tempdir().unwrap();
            let log = folder.path().join("log");
            Disk::open(&log).unwrap();
            let mut presence = Presence::of(&log).unwrap();
            presence.look(&log).unwrap();
            change(&log);
            assert_eq!(presence.look(&log).unwrap_err().kind(), io::ErrorKind::NotFound);
        }
    }
}
