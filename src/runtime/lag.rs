//! Measures a lane's *lag*: the time for which a task that is ready has to wait for a thread.
//!
//! A probe task sleeps for a fixed interval, and records how late it wakes. A long delay is a *stall*: the process was
//! stopped or throttled, or a task kept the thread. A node receives nothing during its own stall, so failure detection
//! measures a peer's silence in [`RunningTime`], which leaves stalls out.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use metrics::histogram;

use crate::telemetry::names;
use crate::util::clock;

const PROBE_INTERVAL: Duration = Duration::from_millis(100);
/// The part of a delay that counts as running time. A lane that stalls again and again thus still detects failures.
const ORDINARY_LAG_MAX: Duration = Duration::from_millis(50);

/// The lag of one lane, or of one thread of the connection lane. Clones share it.
#[derive(Clone, Debug)]
pub(crate) struct LagMeter {
    lane: &'static str,
    state: Arc<Mutex<State>>,
}

#[derive(Debug)]
struct State {
    probe_due_at: Instant,
    last_lag: Duration,
    /// The total length of the stalls that have ended.
    stalled: Duration,
}

/// A moment on a lane's clock, which stops while the lane is stalled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RunningTime {
    at: Instant,
    stalled: Duration,
}

impl RunningTime {
    /// Returns for how long the lane has run since `earlier`.
    pub(crate) fn since(self, earlier: RunningTime) -> Duration {
        self.at.saturating_duration_since(earlier.at).saturating_sub(self.stalled.saturating_sub(earlier.stalled))
    }

    pub(crate) fn has_stalled_since(self, earlier: RunningTime) -> bool {
        self.stalled > earlier.stalled
    }
}

impl LagMeter {
    pub(super) fn new(lane: &'static str) -> LagMeter {
        let state = State { probe_due_at: clock::monotonic() + PROBE_INTERVAL, last_lag: Duration::ZERO, stalled: Duration::ZERO };
        LagMeter { lane, state: Arc::new(Mutex::new(state)) }
    }

    /// The probe task. It runs as long as its lane.
    pub(super) async fn run(self) {
        loop {
            let due_at = self.state().probe_due_at;
            tokio::time::sleep_until(due_at.into()).await;
            histogram!(names::LANE_LAG_SECONDS, "lane" => self.lane).record(self.record_probe());
        }
    }

    fn record_probe(&self) -> Duration {
        let mut state = self.state();
        let now = clock::monotonic();
        let lag = now.saturating_duration_since(state.probe_due_at);
        state.last_lag = lag;
        state.stalled += lag.saturating_sub(ORDINARY_LAG_MAX);
        state.probe_due_at = now + PROBE_INTERVAL;
        lag
    }

    pub(crate) fn lane(&self) -> &'static str {
        self.lane
    }

    /// Returns the delay of the last probe, or that of the next one if it is already longer.
    pub(crate) fn current(&self) -> Duration {
        let state = self.state();
        state.last_lag.max(clock::monotonic().saturating_duration_since(state.probe_due_at))
    }

    /// Reads the lane's clock. This includes a stall that has only just ended, before the probe has run.
    pub(crate) fn running_time(&self) -> RunningTime {
        let state = self.state();
        let at = clock::monotonic();
        let unrecorded = at.saturating_duration_since(state.probe_due_at).saturating_sub(ORDINARY_LAG_MAX);
        RunningTime { at, stalled: state.stalled + unrecorded }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::runtime::Runtime;

    const STALL: Duration = Duration::from_secs(3);

    #[tokio::test(start_paused = true)]
    async fn running_time_follows_the_clock_without_stalls() {
        let meter = Runtime::current().consensus.lag().clone();
        let start = meter.running_time();
        tokio::time::sleep(STALL).await;
        assert_eq!(meter.running_time().since(start), STALL);
        assert!(!meter.running_time().has_stalled_since(start));
        assert_eq!(meter.current(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn stall_counts_before_and_after_the_probe_has_run() {
        let meter = LagMeter::new("test");
        let start = meter.running_time();
        tokio::time::advance(STALL).await;
        for _ in 0..2 {
            assert_eq!(meter.running_time().since(start), PROBE_INTERVAL + ORDINARY_LAG_MAX);
            assert!(meter.running_time().has_stalled_since(start));
            assert_eq!(meter.current(), STALL - PROBE_INTERVAL);
            meter.record_probe();
        }
    }

    #[tokio::test(start_paused = true)]
    async fn running_time_advances_between_stalls() {
        let meter = LagMeter::new("test");
        let start = meter.running_time();
        for _ in 0..10 {
            tokio::time::advance(STALL).await;
            meter.record_probe();
        }
        assert_eq!(meter.running_time().since(start), 10 * (PROBE_INTERVAL + ORDINARY_LAG_MAX));
    }
}
