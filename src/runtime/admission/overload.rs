//! Detects that a node cannot keep up, and decides which work gives way.
//!
//! The delay of users is estimated from the shards' late commands and from the queues of the HTTP threads. After one
//! late interval, imports and reports slow down. After several in a row, a crowd of visitors is admitted at a limited
//! rate, which falls quickly while intervals are late and otherwise rises slowly. The limit ends when it has turned
//! nobody away for a while.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::runtime;
use crate::util::clock;

const INTERVAL: Duration = Duration::from_millis(40);
/// An interval is late if its mean delay exceeds this, or the lower value while visitors are limited.
const DELAY_MAX: Duration = Duration::from_millis(14);
const LIMITED_DELAY_MAX: Duration = Duration::from_millis(10);
/// A publish waits for an HTTP thread this often: for its request, its actor, its result and its client's socket.
const THREAD_WAITS: u32 = 4;
/// A delay that falls by more than this per interval comes from a backlog that is already shrinking.
const SHRINKING: Duration = Duration::from_millis(4);
/// The number of late intervals in a row after which visitors are limited. If tasks do not wait for the HTTP threads,
/// the cause is probably a passing stall of a disk, and the larger number applies.
const LATE_INTERVALS_MAX: u32 = 3;
const STALLED_INTERVALS_MAX: u32 = 12;
const THREAD_WAIT_MIN: Duration = Duration::from_millis(1);
/// How long a measure stays in force after the last sign that it is needed.
const CALM_AFTER: Duration = Duration::from_secs(1);
/// Visitors are a crowd once they are [`CROWD_MIN`] ahead of this rate per second. Fewer are not the cause of an
/// overload, so turning them away would not help.
const RATE_MIN: f64 = 20.0;
const CROWD_MIN: f64 = 200.0;
/// The factor for the rate after a late interval.
const SLOW_DOWN: f64 = 0.7;
/// The rate's growth after an interval without any delay. It grows less as the delay approaches its limit.
const GROWTH_MAX: f64 = 0.02;
/// The weight of the latest interval in the average rate of hellos.
const SMOOTHING: f64 = 0.3;
/// The bursts, in seconds of the rate. The hellos have the larger one, so that a new token is rarely turned away.
const TOKEN_BURST_SECONDS: f64 = 0.01;
const HELLO_BURST_SECONDS: f64 = 0.03;
const BURST_MIN: f64 = 5.0;
/// A step of an import or a report is followed by a pause of this multiple of its duration, up to the limit.
const PAUSE_FACTOR: u32 = 3;
const PAUSE_MAX: Duration = Duration::from_millis(250);

/// The work that gives way. Each level includes the one before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Level {
    None,
    ImportsAndReports,
    Visitors,
}

/// The state of one node.
pub(crate) struct Overload(Mutex<State>);

struct State {
    interval: Interval,
    /// The number of late intervals in a row.
    late_count: u32,
    /// The end and the mean delay of the last late interval.
    last_late: Option<(Instant, Duration)>,
    /// The average number of visitors' hellos that were admitted per second.
    hello_rate: f64,
    /// By how many the admitted hellos are ahead of [`RATE_MIN`].
    crowd: f64,
    limit: Option<Limit>,
}

/// The measurements since `started`.
struct Interval {
    started: Instant,
    lateness: Mean,
    thread_wait: Mean,
    hello_count: u32,
}

#[derive(Default)]
struct Mean {
    sum: Duration,
    count: u32,
}

/// The limit on new visitors.
struct Limit {
    rate: f64,
    tokens: Allowance,
    hellos: Allowance,
    /// When an interval was last late, or a visitor was last turned away.
    needed_at: Instant,
}

/// A token bucket whose rate changes.
struct Allowance {
    burst_seconds: f64,
    used: f64,
    updated_at: Instant,
}

impl Default for Overload {
    fn default() -> Overload {
        let interval = Interval::new(clock::monotonic());
        Overload(Mutex::new(State { interval, late_count: 0, last_late: None, hello_rate: 0.0, crowd: 0.0, limit: None }))
    }
}

impl Overload {
    /// Records by how much a command exceeded the delay that its shard's disks and network explain.
    pub fn record(&self, lateness: Duration) {
        self.state().interval.lateness.add(lateness);
    }

    /// Measures how long a task waits for the calling HTTP thread. When these threads cannot keep up, the shards still do.
    pub(crate) fn measure_thread(self: &Arc<Self>) {
        let (overload, spawned_at) = (Arc::clone(self), clock::monotonic());
        runtime::spawn_local(
            async move { overload.state().interval.thread_wait.add(clock::monotonic().saturating_duration_since(spawned_at)) },
        );
    }

    pub fn level(&self) -> Level {
        match *self.state() {
            State { limit: Some(_), .. } => Level::Visitors,
            State { last_late: Some(_), .. } => Level::ImportsAndReports,
            _ => Level::None,
        }
    }

    /// Returns whether a new visitor may get a token.
    pub(crate) fn admits_visitor_token(&self) -> bool {
        self.state().limit.as_mut().is_none_or(|limit| limit.admits(|limit| &mut limit.tokens))
    }

    /// Returns whether a visitor may connect.
    pub(crate) fn admits_visitor_hello(&self) -> bool {
        let mut state = self.state();
        let is_admitted = state.limit.as_mut().is_none_or(|limit| limit.admits(|limit| &mut limit.hellos));
        state.interval.hello_count += u32::from(is_admitted);
        is_admitted
    }

    /// Pauses during an overload, after a step of an import or a report that began at `started`.
    pub async fn slow_down(&self, started: Instant) {
        if self.level() != Level::None {
            tokio::time::sleep((clock::monotonic().saturating_duration_since(started) * PAUSE_FACTOR).min(PAUSE_MAX)).await;
        }
    }

    /// Returns the state, after ending the interval if it is over.
    fn state(&self) -> MutexGuard<'_, State> {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = clock::monotonic();
        if now >= state.interval.started + INTERVAL {
            state.end_interval(now);
        }
        state
    }
}

impl State {
    fn end_interval(&mut self, now: Instant) {
        let Interval { started, lateness, thread_wait, hello_count } = std::mem::replace(&mut self.interval, Interval::new(now));
        let (hello_count, seconds) = (f64::from(hello_count), (now - started).as_secs_f64());
        self.hello_rate += SMOOTHING * (hello_count / seconds - self.hello_rate);
        self.crowd = (self.crowd + hello_count - RATE_MIN * seconds).clamp(0.0, 2.0 * CROWD_MIN);
        let delay = lateness.get() + thread_wait.get() * THREAD_WAITS;
        let delay_max = if self.limit.is_some() { LIMITED_DELAY_MAX } else { DELAY_MAX };
        if delay > delay_max {
            let late_count_max = if thread_wait.get() >= THREAD_WAIT_MIN { LATE_INTERVALS_MAX } else { STALLED_INTERVALS_MAX };
            self.record_late(started + INTERVAL, delay, late_count_max);
        } else {
            self.late_count = 0;
            let growth = GROWTH_MAX * (1.0 - delay.div_duration_f64(delay_max));
            self.limit.iter_mut().for_each(|limit| limit.rate += limit.rate * growth + 1.0);
        }
        if self.last_late.take_if(|(at, _)| now >= *at + CALM_AFTER).is_some() {
            self.late_count = 0;
        }
        self.limit.take_if(|limit| now >= limit.needed_at + CALM_AFTER || self.crowd < CROWD_MIN / 2.0);
    }

    fn record_late(&mut self, at: Instant, delay: Duration, late_count_max: u32) {
        let is_shrinking = self.late_count > 0 && self.last_late.is_some_and(|(_, before)| delay + SHRINKING < before);
        self.late_count += 1;
        self.last_late = Some((at, delay));
        if self.limit.is_none() && (self.late_count < late_count_max || is_shrinking || self.crowd < CROWD_MIN) {
            return;
        }
        let allowance = |burst_seconds| Allowance { burst_seconds, used: 0.0, updated_at: at };
        let (tokens, hellos) = (allowance(TOKEN_BURST_SECONDS), allowance(HELLO_BURST_SECONDS));
        let limit = self.limit.get_or_insert(Limit { rate: f64::MAX, tokens, hellos, needed_at: at });
        limit.needed_at = limit.needed_at.max(at);
        if !is_shrinking {
            limit.rate = (limit.rate.min(self.hello_rate) * SLOW_DOWN).max(RATE_MIN);
        }
    }
}

impl Interval {
    fn new(started: Instant) -> Interval {
        Interval { started, lateness: Mean::default(), thread_wait: Mean::default(), hello_count: 0 }
    }
}

impl Mean {
    fn add(&mut self, sample: Duration) {
        self.sum += sample;
        self.count += 1;
    }

    fn get(&self) -> Duration {
        self.sum.checked_div(self.count).unwrap_or_default()
    }
}

impl Limit {
    fn admits(&mut self, select: fn(&mut Limit) -> &mut Allowance) -> bool {
        let (now, rate) = (clock::monotonic(), self.rate);
        let allowance = select(self);
        allowance.used = (allowance.used - rate * now.saturating_duration_since(allowance.updated_at).as_secs_f64()).max(0.0);
        allowance.updated_at = now;
        let is_admitted = allowance.used + 1.0 <= (rate * allowance.burst_seconds).max(BURST_MIN);
        match is_admitted {
            true => allowance.used += 1.0,
            false => self.needed_at = now,
        }
        is_admitted
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::{advance, sleep};

    use super::*;

    /// A node that serves one visitor per millisecond, in order.
    #[derive(Default)]
    struct Node {
        overload: Overload,
        backlog_ms: u64,
    }

    impl Node {
        /// Returns the share of the visitors that was admitted, and the longest delay.
        async fn run(&mut self, seconds: u64, arrivals_per_second: u64) -> (f64, u64) {
            let (mut admitted_count, mut delay_max_ms) = (0, 0);
            for now_ms in 0..seconds * 1_000 {
                let arrivals = now_ms * arrivals_per_second / 1_000..(now_ms + 1) * arrivals_per_second / 1_000;
                let count =
                    arrivals.filter(|_| self.overload.admits_visitor_token() && self.overload.admits_visitor_hello()).count() as u64;
                admitted_count += count;
                self.backlog_ms = (self.backlog_ms + count).saturating_sub(1);
                delay_max_ms = delay_max_ms.max(self.backlog_ms);
                self.overload.record(Duration::from_millis(self.backlog_ms));
                advance(Duration::from_millis(1)).await;
            }
            (admitted_count as f64 / (seconds * arrivals_per_second) as f64, delay_max_ms)
        }
    }

    #[tokio::test(start_paused = true)]
    async fn visitors_get_most_of_the_capacity_without_a_backlog() {
        let mut node = Node::default();
        node.run(5, 3_000).await;
        let (share, delay_max_ms) = node.run(10, 3_000).await;
        assert!((0.25..0.34).contains(&share) && delay_max_ms < 40, "{share} {delay_max_ms}");
        assert_eq!(node.overload.level(), Level::Visitors);
        node.run(3, 900).await;
        assert_eq!((node.run(5, 900).await.0, node.overload.level()), (1.0, Level::None));
    }

    #[tokio::test(start_paused = true)]
    async fn stall_below_the_capacity_turns_nobody_away() {
        let mut node = Node::default();
        node.run(1, 500).await;
        node.backlog_ms = 400;
        assert_eq!(node.run(2, 500).await.0, 1.0);
    }

    #[tokio::test(start_paused = true)]
    async fn few_visitors_are_admitted_during_an_overload() {
        let overload = Overload::default();
        for number in 0..150 {
            overload.record(Duration::from_millis(20 + number));
            assert!(overload.admits_visitor_token() && overload.admits_visitor_hello());
            advance(Duration::from_millis(5)).await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn imports_and_reports_give_way_first() {
        let overload = Overload::default();
        let step_duration = async || {
            let started = clock::monotonic();
            sleep(INTERVAL).await;
            overload.slow_down(started).await;
            clock::monotonic() - started
        };
        assert_eq!(step_duration().await, INTERVAL);
        overload.record(2 * DELAY_MAX);
        assert_eq!((step_duration().await, overload.level()), (4 * INTERVAL, Level::ImportsAndReports));
        sleep(CALM_AFTER).await;
        assert_eq!(step_duration().await, INTERVAL);
    }
}
