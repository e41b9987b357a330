//! Process and disk statistics from the kernel.

use std::fs;
use std::path::Path;

/// Size and free space of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DiskSpace {
    /// Space available to unprivileged processes.
    pub free_bytes: u64,
    pub size_bytes: u64,
}

/// Returns the size and free space of the volume that contains `path`.
#[must_use]
pub(crate) fn disk_space(path: &Path) -> Option<DiskSpace> {
    let space = rustix::fs::statvfs(path).ok()?;
    let bytes = |blocks: u64| blocks.saturating_mul(space.f_frsize);
    Some(DiskSpace { free_bytes: bytes(space.f_bavail), size_bytes: bytes(space.f_blocks) })
}

/// Returns the resident memory of this process.
#[must_use]
pub fn resident_bytes() -> Option<u64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let kib = status.lines().find_map(|line| line.strip_prefix("VmRSS:")?.trim().strip_suffix(" kB")?.parse::<u64>().ok())?;
    Some(kib * 1024)
}

/// Returns the number of open file descriptors.
#[must_use]
pub(crate) fn open_files() -> Option<u64> {
    fs::read_dir("/proc/self/fd").ok().map(|entries| entries.count() as u64)
}
