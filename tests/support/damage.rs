//! Damages a node's files.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

/// Flips a bit in place. `position` receives the file's length without trailing zeros, which may be preallocated.
pub fn flip_bit(path: &Path, position: impl FnOnce(usize) -> usize, bit: u8) {
    let bytes = std::fs::read(path).unwrap_or_else(|error| panic!("cannot read {}: {error}", path.display()));
    let position = position(bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1));
    File::options().write(true).open(path).unwrap().write_all_at(&[bytes[position] ^ (1 << bit)], position as u64).unwrap();
}

/// Returns the largest file in a folder or its subfolders.
pub fn largest_file(folder: &Path) -> PathBuf {
    fn largest(path: PathBuf) -> Option<(u64, PathBuf)> {
        match std::fs::read_dir(&path) {
            Ok(entries) => entries.filter_map(|entry| largest(entry.unwrap().path())).max(),
            Err(_) => Some((path.metadata().ok()?.len(), path)),
        }
    }
    largest(folder.to_owned()).unwrap_or_else(|| panic!("{} has no files", folder.display())).1
}

/// Makes reads of a file fail with EIO, as for a bad sector, until the file is replaced. No process has memory at
/// address 0.
pub fn make_unreadable(path: &Path) {
    let link = path.with_extension("link");
    std::os::unix::fs::symlink("/proc/self/mem", &link).unwrap();
    std::fs::rename(link, path).unwrap();
}
