//! Offsets or speeds up each node's wall clock with libfaketime (Debian: `faketime`), even while the node runs.
//! Monotonic time is not changed.

use std::path::{Path, PathBuf};

use crate::support::faketime;
use crate::support::host::Host;

/// The state of a wall clock.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Clock {
    Right,
    /// Ahead by this many seconds, or behind if negative.
    Off(i64),
    /// Runs at this multiple of the real rate.
    Drifts(f64),
}

/// The nodes' clocks, each controlled by a file.
pub struct Clocks {
    folder: PathBuf,
}

impl Clocks {
    /// Uses `folder` for the control files.
    pub fn new(folder: &Path) -> Clocks {
        Clocks { folder: folder.to_owned() }
    }

    /// Makes a host use the clock with this number.
    pub fn on(&self, host: Host, number: usize) -> Host {
        self.set(number, Clock::Right);
        let file = self.file(number);
        faketime::preload(host)
            .with("FAKETIME_TIMESTAMP_FILE", file.to_str().expect("a UTF-8 path"))
            // The node sees a jump within a second.
            .with("FAKETIME_CACHE_DURATION", "1")
    }

    /// Sets a clock, even while its node is running.
    pub fn set(&self, number: usize, clock: Clock) {
        let text = match clock {
            Clock::Right => "+0s".to_owned(),
            Clock::Off(seconds) => format!("{seconds:+}s"),
            Clock::Drifts(rate) => format!("+0s x{rate}"),
        };
        // Replace the file atomically, because the node may be reading it.
        let (file, new) = (self.file(number), self.folder.join("clock.new"));
        std::fs::write(&new, text).and_then(|()| std::fs::rename(&new, &file)).expect("a clock can be set");
    }

    fn file(&self, number: usize) -> PathBuf {
        self.folder.join(format!("clock-{number}"))
    }
}
