//! File I/O. To replace a file atomically, write a temporary file, sync it, rename it and sync the folder.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

/// A temporary file next to the file that it will replace.
pub(crate) struct Unfinished<'p> {
    path: &'p Path,
}

impl<'p> Unfinished<'p> {
    /// Writes and syncs the temporary file, leaving `path` unchanged.
    pub fn write<T>(path: &'p Path, write: impl FnOnce(&mut BufWriter<File>) -> io::Result<T>) -> io::Result<(Unfinished<'p>, T)> {
        let mut out = BufWriter::with_capacity(256 * 1024, File::create(temporary_path(path))?);
        let value = write(&mut out)?;
        out.flush()?;
        out.get_ref().sync_all()?;
        Ok((Unfinished { path }, value))
    }

    /// Renames the temporary file to its final path.
    pub fn publish(self) -> io::Result<()> {
        std::fs::rename(temporary_path(self.path), self.path)?;
        sync_folder(self.path)
    }
}

/// Atomically replaces `path` with the output of `write`. A failure never leaves a partial file at `path`.
pub(crate) fn replace<T>(path: &Path, write: impl FnOnce(&mut BufWriter<File>) -> io::Result<T>) -> io::Result<T> {
    let (unfinished, value) = Unfinished::write(path, write)?;
    unfinished.publish()?;
    Ok(value)
}

/// Durably removes a file, if it exists.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match std::fs::remove_file(path) {
        Ok(()) => sync_folder(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

/// Removes a folder with its contents, if it exists.
pub(crate) fn remove_folder(path: &Path) -> io::Result<()> {
    match std::fs::remove_dir_all(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Removes the temporary file of an interrupted [`replace`].
pub(crate) fn remove_unfinished(path: &Path) -> io::Result<()> {
    match std::fs::remove_file(temporary_path(path)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Opens a file so that reads come from the disk and not from the page cache, where the platform allows it.
pub(crate) fn open_uncached(path: &Path) -> io::Result<File> {
    let file = File::open(path)?;
    #[cfg(target_os = "linux")]
    rustix::fs::fadvise(&file, 0, None, rustix::fs::Advice::DontNeed)?;
    Ok(file)
}

fn temporary_path(path: &Path) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_os_string();
    name.push(".unfinished");
    path.with_file_name(name)
}

/// Syncs the parent folder of `path`, so that creating, renaming or removing `path` survives a power loss.
pub(crate) fn sync_folder(path: &Path) -> io::Result<()> {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."));
    File::open(folder)?.sync_all()
}

/// Runs blocking I/O on the blocking thread pool.
pub(crate) async fn blocking<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
    crate::util::blocking::run(work).await.map_err(io::Error::other)?
}
