//! Adds artificial latency to log syncs. Used only by `engage bench deliver --slow-disk`.

use std::sync::OnceLock;
use std::time::Duration;

static DELAY: OnceLock<Duration> = OnceLock::new();

/// Adds `delay` to every later sync in this process. Only the first call has an effect.
pub(crate) fn slow_down(delay: Duration) {
    DELAY.get_or_init(|| delay);
}

/// Blocks the committer thread for the configured delay.
pub(crate) fn delay_sync() {
    if let Some(delay) = DELAY.get() {
        std::thread::sleep(*delay);
    }
}
