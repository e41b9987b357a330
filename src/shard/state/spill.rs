//! Copies packed outcomes to memory-mapped files, so that the OS can page out old outcomes.
//!
//! The files are unnamed and disappear when the process exits. Recovery uses only the log and snapshots.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use memmap2::Mmap;
use tracing::{info, warn};

use crate::ledger::Ledger;
use crate::ledger::outcomes::log::Spillable;

/// Minimum size worth spilling.
const BYTES_MIN: u64 = 256 * 1024;
/// Each file needs a mapping, and a process may have only 65,530. With higher retention, the files grow instead.
const FILES_MAX: u64 = 32_768;
/// How far a shard may exceed the spill threshold before it stops waiting for the periodic pass.
const BACKLOG_BYTES_MAX: u64 = 1024 * 1024;

/// Writes the outcome files of all shards in one folder.
pub(crate) struct OutcomeFiles {
    folder: PathBuf,
    /// Whether the last spill failed. Only the periodic pass retries then.
    has_failed: AtomicBool,
}

impl OutcomeFiles {
    pub(crate) fn in_folder(folder: PathBuf) -> Arc<OutcomeFiles> {
        Arc::new(OutcomeFiles { folder, has_failed: AtomicBool::new(false) })
    }

    /// Whether the ledger must spill before it takes more outcomes. A snapshot or a replayed log adds them much faster
    /// than the periodic pass removes them.
    pub(crate) fn is_overdue(&self, ledger: &Ledger) -> bool {
        ledger.outcomes().packed_bytes().0 >= threshold_bytes(ledger) + BACKLOG_BYTES_MAX && !self.has_failed.load(Ordering::Relaxed)
    }

    /// Like [`OutcomeFiles::copy`], but logs a failure and returns no copies, because the outcomes can stay on the heap.
    pub(crate) fn copy_or_warn(&self, segments: Vec<Spillable>) -> Vec<(Spillable, Bytes)> {
        if segments.is_empty() {
            return Vec::new();
        }
        let copies = self.copy(segments);
        let had_failed = self.has_failed.swap(copies.is_err(), Ordering::Relaxed);
        match &copies {
            Ok(_) if had_failed => info!("spilling outcomes to disk resumed"),
            // Log only the first failure, because every pass retries.
            Err(error) if !had_failed => {
                warn!(%error, "cannot spill outcomes to disk; keeping them in memory; hint: check the free space in data_dir");
            }
            Ok(_) | Err(_) => {}
        }
        copies.unwrap_or_default()
    }

    /// Writes the segments to a new file, and returns each with its mapped copy. Blocks.
    pub fn copy(&self, segments: Vec<Spillable>) -> io::Result<Vec<(Spillable, Bytes)>> {
        let mut file = BufWriter::new(tempfile::tempfile_in(&self.folder)?);
        segments.iter().try_for_each(|segment| file.write_all(&segment.packed))?;
        let mut mapped = Bytes::from_owner(map(&file.into_inner()?)?);
        let copies = segments.into_iter().map(|segment| {
            let copy = mapped.split_to(segment.packed.len());
            (segment, copy)
        });
        Ok(copies.collect())
    }
}

/// Returns the segments for the next file, or none if too few are on the heap.
pub(super) fn due_segments(ledger: &Ledger) -> Vec<Spillable> {
    /// A file stays on disk until its last segment expires.
    const FILE_BYTES: u64 = 16 * 1024 * 1024;
    let threshold = threshold_bytes(ledger);
    if ledger.outcomes().packed_bytes().0 < threshold { Vec::new() } else { ledger.outcomes().spillable(FILE_BYTES.max(threshold)) }
}

/// Returns the spill threshold. Assumes 16 shards per node, although there may be more.
fn threshold_bytes(ledger: &Ledger) -> u64 {
    const SHARDS: u64 = 16;
    BYTES_MIN.max(ledger.settings().outcomes_bytes_max / (FILES_MAX / SHARDS))
}

#[expect(unsafe_code, reason = "a file that changes while it is mapped would be undefined behaviour")]
fn map(file: &File) -> io::Result<Mmap> {
    // SAFETY: the file is unnamed, so no other process can open it, and this process no longer writes to it.
    unsafe { Mmap::map(file) }
}

#[cfg(test)]
pub(crate) mod testing {
    use std::cell::Cell;

    use crate::ledger::Ledger;

    thread_local! {
        /// The most bytes of packed outcomes that any ledger had on the heap, while this thread loaded or changed it.
        pub(crate) static HEAP_PEAK_BYTES: Cell<u64> = const { Cell::new(0) };
    }

    pub(crate) fn record_heap_peak(ledger: &Ledger) {
        HEAP_PEAK_BYTES.set(HEAP_PEAK_BYTES.get().max(ledger.outcomes().packed_bytes().0));
    }
}
