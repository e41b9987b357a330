//! Lets the log's disk be slower than it is, to see what that does to a cluster: for the node of `engage bench deliver --slow-disk`, and no other.

use std::sync::OnceLock;
use std::time::Duration;

/// How much longer each sync of this process takes.
static DELAY: OnceLock<Duration> = OnceLock::new();

/// From now on, each sync takes so much longer. Only the first call counts.
pub fn slow_down(delay: Duration) {
    DELAY.get_or_init(|| delay);
}

/// Takes that time. For the thread that writes the log.
pub(crate) fn linger() {
    if let Some(delay) = DELAY.get() {
        std::thread::sleep(*delay);
    }
}
