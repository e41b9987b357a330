//! Makes a running node's disk slow or broken. A preloaded library, compiled from `slow_disk.c`, intercepts its syncs.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::host::Host;

/// The state of a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disk {
    Good,
    /// Each sync is delayed.
    Slow {
        ms: u32,
    },
    /// Every sync fails.
    Broken,
}

/// The nodes' disks, each controlled by a file.
pub struct Disks {
    library: PathBuf,
    folder: PathBuf,
}

impl Disks {
    /// Compiles the library into `folder`. The error names what is missing.
    pub fn prepare(folder: &Path) -> Result<Disks, String> {
        let library = folder.join("slow_disk.so");
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/chaos/slow_disk.c");
        let compiled = Command::new("cc").args(["-shared", "-fPIC", "-O1", "-o"]).arg(&library).args([source, "-ldl"]).output();
        let compiled = compiled.map_err(|error| format!("cc can't be run: {error}"))?;
        if !compiled.status.success() {
            return Err(format!("cc: {}", String::from_utf8_lossy(&compiled.stderr)));
        }
        Ok(Disks { library, folder: folder.to_owned() })
    }

    /// Makes a host use the disk with this number.
    pub fn on(&self, host: Host, number: usize) -> Host {
        self.set(number, Disk::Good);
        let file = self.file(number);
        host.preload(self.library.to_str().expect("a UTF-8 path")).with("ENGAGE_TEST_DISK", file.to_str().expect("a UTF-8 path"))
    }

    /// Sets a disk's state, even while its node is running.
    pub fn set(&self, number: usize, disk: Disk) {
        let text = match disk {
            Disk::Good => "0".to_owned(),
            Disk::Slow { ms } => ms.to_string(),
            Disk::Broken => "fails".to_owned(),
        };
        let (file, new) = (self.file(number), self.folder.join("disk.new"));
        std::fs::write(&new, text).and_then(|()| std::fs::rename(&new, &file)).expect("a disk can be set");
    }

    fn file(&self, number: usize) -> PathBuf {
        self.folder.join(format!("disk-{number}"))
    }
}
