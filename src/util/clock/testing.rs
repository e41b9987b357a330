//! Clocks that keep unit tests independent of the machine's load.

use std::time::Duration;

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::task::JoinHandle;

use super::Clocks;

/// Simulates this thread's clocks until it is dropped. Blocking work then runs inline and takes no paused time.
pub(crate) struct SimulatedClocks(());

impl SimulatedClocks {
    /// Call this from a test with `start_paused = true`.
    pub fn start() -> SimulatedClocks {
        assert_eq!(Handle::current().runtime_flavor(), RuntimeFlavor::CurrentThread, "hint: use #[tokio::test(start_paused = true)]");
        let agreement = Box::leak(Box::default());
        super::simulate(Some(Clocks { start: super::monotonic(), wall_at_start_ms: 1_900_000_000_000, agreement }));
        SimulatedClocks(())
    }
}

impl Drop for SimulatedClocks {
    fn drop(&mut self) {
        super::simulate(None);
    }
}

/// Advances the runtime's time only while the test's thread runs, so a stall cannot trigger a timeout.
///
/// Use it with real sockets, where plain paused time would skip ahead while bytes are still in flight.
pub(crate) struct SteppedTime(JoinHandle<()>);

impl SteppedTime {
    /// Each millisecond of the runtime's time takes at least `slowdown` real milliseconds, until this is dropped.
    pub fn start(slowdown: u64) -> SteppedTime {
        tokio::time::pause();
        SteppedTime(tokio::spawn(async move {
            loop {
                // An async sleep would let the idle runtime skip ahead.
                std::thread::sleep(Duration::from_millis(slowdown));
                tokio::time::advance(Duration::from_millis(1)).await;
            }
        }))
    }
}

impl Drop for SteppedTime {
    fn drop(&mut self) {
        self.0.abort();
        tokio::time::resume();
    }
}
