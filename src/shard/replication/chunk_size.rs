//! Sizes the chunks of a transfer that waits for each response.
//!
//! Large chunks hide the round trip of a distant link. Small ones keep the queue of a narrow link short, so that no
//! request times out there. A chunk's duration includes that queue, so transfers that share a link shrink together.

use std::time::Duration;

/// The time that a chunk should take, until its response.
pub(crate) const CHUNK_DURATION: Duration = Duration::from_secs(1);
const BYTES_MIN: u64 = 64 * 1024;
/// Every release accepts messages of 16 MiB.
const BYTES_MAX: u64 = 4 * 1024 * 1024;
const GROWTH_MAX: f64 = 4.0;

#[derive(Clone, Copy, Debug)]
pub(crate) struct ChunkSize {
    pub bytes: u64,
}

impl Default for ChunkSize {
    fn default() -> ChunkSize {
        ChunkSize { bytes: BYTES_MIN }
    }
}

impl ChunkSize {
    /// Adapts the size to a chunk that should have taken `target`.
    pub fn record(&mut self, sent_bytes: u64, took: Duration, target: Duration) {
        let estimate = (sent_bytes as f64 * target.div_duration_f64(took).min(GROWTH_MAX)) as u64;
        let bytes = if took <= target { estimate.max(self.bytes) } else { estimate };
        self.bytes = bytes.clamp(BYTES_MIN, BYTES_MAX);
    }
}
