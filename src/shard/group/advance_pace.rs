//! Decides when a shard proposes a due `Advance`. This paces campaign sweeps by the node's spare capacity.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use crate::ledger::model::time::Millis;
use crate::util::clock;
use crate::util::in_flight::{InProgress, InProgressGuard};

/// The pause after an `Advance` that was not applied.
const FAILURE_PAUSE: Duration = Duration::from_millis(100);
/// A due `Advance` waits while another shard's is in flight or the actors have a backlog of effects. These are the poll
/// interval and the longest wait.
const YIELD_INTERVAL: Duration = Duration::from_millis(1);
const YIELD_MAX: Duration = Duration::from_millis(100);
/// A publish waits behind the sweep steps in flight. A shard without a publish for this long therefore takes several
/// steps per entry, and other shards take one.
const UNDISTURBED_AFTER: Duration = Duration::from_secs(10);
const UNDISTURBED_SWEEP_STEPS: usize = 8;
/// The offers and acks of a sweep cost far more than its commits, mostly on other nodes. After a step with this many
/// effects on a shard that also has publishes, the node's sweeps therefore pause for a multiple of the step's commit time.
const LARGE_STEP_EFFECTS: usize = 12;
const SWEEP_PAUSE_FACTOR: u32 = 6;
/// The longest wait of a sweeping shard for such pauses. Its timers wait too.
const SWEEP_PAUSE_MAX: Duration = Duration::from_millis(500);

/// The state that the shards of a node share.
#[derive(Clone, Default)]
pub struct NodeAdvances {
    in_flight: InProgress,
    /// The monotonic time before which no shard takes a sweep step.
    sweeps_paused_until_ms: Arc<AtomicU64>,
}

/// The state of a shard and its node that the pace depends on.
#[derive(Clone, Copy)]
pub struct Workload {
    pub is_sweeping: bool,
    /// The shard's rule version allows several sweep steps in one entry.
    pub may_take_several: bool,
    /// The actors have effects left to send.
    pub has_backlog: bool,
}

/// The pace of one shard.
pub struct AdvancePace {
    node: NodeAdvances,
    in_flight: Option<InProgressGuard>,
    /// When the last `Advance` was proposed, if it was a single sweep step.
    sweep_step_at: Option<Instant>,
    /// Earliest time for the next `Advance`, unless a reader requests one.
    not_before: Instant,
    /// Since when a due `Advance` has been waiting for other work.
    yielding_since: Option<Instant>,
    last_publish_at: Option<Instant>,
}

impl AdvancePace {
    pub fn new(node: NodeAdvances) -> AdvancePace {
        AdvancePace {
            node,
            in_flight: None,
            sweep_step_at: None,
            not_before: clock::monotonic(),
            yielding_since: None,
            last_publish_at: None,
        }
    }

    pub fn is_in_flight(&self) -> bool {
        self.in_flight.is_some()
    }

    /// The time until [`AdvancePace::may_start`] should be called again.
    pub fn pause_left(&self) -> Duration {
        self.not_before.saturating_duration_since(clock::monotonic())
    }

    pub fn record_publish(&mut self) {
        self.last_publish_at = Some(clock::monotonic());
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
        let now = clock::monotonic();
        let takes_several = is_sweeping && may_take_several && self.last_publish_at.is_none_or(|at| at + UNDISTURBED_AFTER <= now);
        self.in_flight = Some(self.node.in_flight.enter());
        self.sweep_step_at = (is_sweeping && !takes_several).then_some(now);
        if takes_several { UNDISTURBED_SWEEP_STEPS } else { 1 }
    }

    /// Records that an `Advance` was applied.
    pub fn finish(&mut self, effect_count: usize) {
        self.in_flight = None;
        if let Some(proposed_at) = self.sweep_step_at.filter(|_| effect_count >= LARGE_STEP_EFFECTS) {
            let pause = ((clock::monotonic() - proposed_at) * SWEEP_PAUSE_FACTOR).min(SWEEP_PAUSE_MAX);
            self.node.sweeps_paused_until_ms.store(clock::monotonic_ms() + Millis::from(pause).0, Ordering::Relaxed);
        }
    }

    /// Backs off, because a leader without a quorum rejects writes immediately, possibly for a long time.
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

    /// Takes one large sweep step on a shard, and returns the pace of another shard of the same node.
    async fn after_large_step(has_publishes: bool) -> AdvancePace {
        let node = NodeAdvances::default();
        let mut pace = AdvancePace::new(node.clone());
        if has_publishes {
            pace.record_publish();
        }
        assert_eq!(pace.start(SWEEP), if has_publishes { 1 } else { UNDISTURBED_SWEEP_STEPS });
        sleep(COMMIT_TIME).await;
        pace.finish(LARGE_STEP_EFFECTS);
        AdvancePace::new(node)
    }

    #[tokio::test(start_paused = true)]
    async fn sweeps_pause_only_beside_publishes() {
        assert!(after_large_step(false).await.may_start(SWEEP));
        let mut other = after_large_step(true).await;
        sleep(COMMIT_TIME * (SWEEP_PAUSE_FACTOR - 1)).await;
        assert!(!other.may_start(SWEEP));
        sleep(COMMIT_TIME * 2).await;
        assert!(other.may_start(SWEEP));
    }

    #[tokio::test(start_paused = true)]
    async fn timers_without_a_sweep_ignore_the_pause() {
        assert!(after_large_step(true).await.may_start(TIMER));
    }

    #[tokio::test(start_paused = true)]
    async fn backlog_delays_an_advance_for_a_limited_time() {
        let mut pace = AdvancePace::new(NodeAdvances::default());
        assert!(!pace.may_start(Workload { has_backlog: true, ..TIMER }));
        sleep(YIELD_MAX).await;
        assert!(pace.may_start(Workload { has_backlog: true, ..TIMER }));
    }
}
