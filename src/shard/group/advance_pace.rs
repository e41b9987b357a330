//! Decides when a shard proposes a due `Advance`. This paces campaign sweeps by the node's spare capacity.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use super::in_flight::Timing;
use crate::ledger::model::time::Millis;
use crate::runtime::admission::fastest::Fastest;
use crate::runtime::admission::overload::Overload;
use crate::runtime::admission::sweep_rate::{ADDED_DELAY_MAX, SweepRate};
use crate::util::clock;
use crate::util::in_flight::{InProgress, InProgressGuard};

/// The pause after an `Advance` that was not applied.
const FAILURE_PAUSE: Duration = Duration::from_millis(100);
/// A due `Advance` waits while another shard's is in flight or the actors have a backlog of effects. These are the poll
/// interval and the longest wait.
const YIELD_INTERVAL: Duration = Duration::from_millis(1);
const YIELD_MAX: Duration = Duration::from_millis(100);
/// A step with fewer effects causes too little work to pause for.
const LARGE_STEP_EFFECTS: usize = 12;
/// The longest wait of a sweeping shard for the pauses of the node's sweeps. Its timers wait too.
const SWEEP_PAUSE_MAX: Duration = Duration::from_millis(500);

/// The state that the shards of a node share.
#[derive(Clone, Default)]
pub struct NodeAdvances {
    in_flight: InProgress,
    /// The monotonic time before which no shard takes a sweep step.
    sweeps_paused_until_ms: Arc<AtomicU64>,
    sweep_rate: Arc<Mutex<SweepRate>>,
    /// Follows the same delays as `sweep_rate`.
    pub(crate) overload: Arc<Overload>,
}

impl NodeAdvances {
    fn sweep_rate(&self) -> MutexGuard<'_, SweepRate> {
        self.sweep_rate.lock().expect("lock poisoned")
    }
}

/// The state of a shard and its node that the pace depends on.
#[derive(Clone, Copy)]
pub(crate) struct Workload {
    pub is_sweeping: bool,
    /// The shard's rule version allows several sweep steps in one entry, and no urgent command would wait for them.
    pub may_take_several: bool,
    /// The actors have effects left to send.
    pub has_backlog: bool,
}

/// The pace of one shard.
pub(crate) struct AdvancePace {
    node: NodeAdvances,
    in_flight: Option<InProgressGuard>,
    /// When the last `Advance` was proposed, if it was a single sweep step.
    sweep_step_at: Option<Instant>,
    /// Earliest time for the next `Advance`, unless a reader requests one.
    not_before: Instant,
    /// Since when a due `Advance` has been waiting for other work.
    yielding_since: Option<Instant>,
    fastest_commit: Fastest,
}

impl AdvancePace {
    pub fn new(node: NodeAdvances) -> AdvancePace {
        AdvancePace {
            node,
            in_flight: None,
            sweep_step_at: None,
            not_before: clock::monotonic(),
            yielding_since: None,
            fastest_commit: Fastest::default(),
        }
    }

    pub fn is_in_flight(&self) -> bool {
        self.in_flight.is_some()
    }

    /// The time until [`AdvancePace::may_start`] should be called again.
    pub fn pause_left(&self) -> Duration {
        self.not_before.saturating_duration_since(clock::monotonic())
    }

    /// Records an applied entry. Returns the delay that load has added to its commit.
    pub fn record_commit(&mut self, Timing { proposed_at, waiting_since }: Timing) -> Duration {
        let took = clock::monotonic().saturating_duration_since(proposed_at);
        let explained = self.fastest_commit.record(took);
        if let Some(since) = waiting_since {
            let delay_max = explained + ADDED_DELAY_MAX;
            self.node.sweep_rate().record_command(since, delay_max);
            self.node.overload.record(clock::monotonic().saturating_duration_since(since + delay_max));
        }
        took.saturating_sub(explained)
    }

    /// Returns whether a due `Advance` may be proposed now, or should wait for the node's other work.
    pub fn may_start(&mut self, Workload { is_sweeping, has_backlog, .. }: Workload) -> bool {
        let now = clock::monotonic();
        if now < self.not_before {
            return false;
        }
        let is_busy = self.node.in_flight.is_busy() || has_backlog;
        let (now_ms, paused_until_ms) = (clock::monotonic_ms(), self.node.sweeps_paused_until_ms.load(Ordering::Relaxed));
        // The longer limit also covers the other shards' steps between two pauses.
        let is_paced = is_sweeping && paused_until_ms > now_ms.saturating_sub(Millis::from(YIELD_MAX).0);
        let (must_wait, limit) = if is_paced { (is_busy || now_ms < paused_until_ms, SWEEP_PAUSE_MAX) } else { (is_busy, YIELD_MAX) };
        self.yielding_since = self.yielding_since.or(Some(now)).filter(|since| must_wait && now < *since + limit);
        if self.yielding_since.is_some() {
            self.not_before = now + YIELD_INTERVAL;
        }
        self.yielding_since.is_none()
    }

    /// Records an entry in flight, and returns how many `Advance` commands it should have.
    pub fn start(&mut self, Workload { is_sweeping, may_take_several, .. }: Workload) -> usize {
        let step_count = if is_sweeping && may_take_several { self.node.sweep_rate().start_entry() } else { 1 };
        self.in_flight = Some(self.node.in_flight.enter());
        self.sweep_step_at = (is_sweeping && step_count == 1).then(clock::monotonic);
        step_count
    }

    /// Records that an `Advance` was applied.
    pub fn finish(&mut self, effect_count: usize) {
        self.in_flight = None;
        if let Some(proposed_at) = self.sweep_step_at.filter(|_| effect_count >= LARGE_STEP_EFFECTS) {
            let pause = self.node.sweep_rate().pause_after(clock::monotonic() - proposed_at).min(SWEEP_PAUSE_MAX);
            if !pause.is_zero() {
                self.node.sweeps_paused_until_ms.store(clock::monotonic_ms() + Millis::from(pause).0, Ordering::Relaxed);
            }
        }
    }

    /// Backs off, because a leader that has long been without a quorum rejects writes immediately.
    pub fn fail(&mut self) {
        self.in_flight = None;
        self.not_before = clock::monotonic() + FAILURE_PAUSE;
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    const COMMIT_TIME: Duration = Duration::from_millis(10);
    const SWEEP: Workload = Workload { is_sweeping: true, may_take_several: true, has_backlog: false };
    const TIMER: Workload = Workload { is_sweeping: false, ..SWEEP };

    /// Commits commands that each wait for `delay` in the queue, and then takes one large sweep step. Returns the pace of
    /// another shard of the same node.
    async fn after_large_step(delay: Duration) -> AdvancePace {
        let node = NodeAdvances::default();
        let mut pace = AdvancePace::new(node.clone());
        for _ in 0..10 {
            let waiting_since = Some(clock::monotonic());
            sleep(delay).await;
            let proposed_at = clock::monotonic();
            sleep(COMMIT_TIME).await;
            pace.record_commit(Timing { proposed_at, waiting_since });
        }
        assert_eq!(pace.start(Workload { may_take_several: false, ..SWEEP }), 1);
        sleep(COMMIT_TIME).await;
        pace.finish(LARGE_STEP_EFFECTS);
        AdvancePace::new(node)
    }

    #[tokio::test(start_paused = true)]
    async fn sweeps_pause_only_beside_late_commands() {
        assert!(after_large_step(COMMIT_TIME).await.may_start(SWEEP));
        let mut other = after_large_step(COMMIT_TIME * 3).await;
        sleep(COMMIT_TIME * 3).await;
        assert!(!other.may_start(SWEEP));
        sleep(COMMIT_TIME * 2).await;
        assert!(other.may_start(SWEEP));
    }

    #[tokio::test(start_paused = true)]
    async fn timers_without_a_sweep_ignore_the_pause() {
        assert!(after_large_step(COMMIT_TIME * 3).await.may_start(TIMER));
    }

    #[tokio::test(start_paused = true)]
    async fn backlog_delays_an_advance_for_a_limited_time() {
        let mut pace = AdvancePace::new(NodeAdvances::default());
        assert!(!pace.may_start(Workload { has_backlog: true, ..TIMER }));
        sleep(YIELD_MAX).await;
        assert!(pace.may_start(Workload { has_backlog: true, ..TIMER }));
    }
}
