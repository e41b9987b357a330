//! The only file that reads time (clippy forbids it elsewhere). Wall time stamps commands; monotonic time measures waits.
//!
//! In the simulation, many nodes live on one thread, each in a runtime whose time is paused; then a node reads the clocks that were set up for it ([`Clocks`]).
//!
//! Where the wall clocks of a cluster differ, ledger time goes by what they agree on ([`cluster_ms`]).

mod agreement;
#[cfg(test)]
pub(crate) mod testing;

use std::cell::Cell;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

pub use agreement::{Band, Reading};

use crate::ledger::model::time::{LedgerTime, Millis};

impl From<Duration> for Millis {
    fn from(span: Duration) -> Millis {
        Millis(u64::try_from(span.as_millis()).unwrap_or(u64::MAX))
    }
}

thread_local! {
    static SIMULATED: Cell<Option<Clocks>> = const { Cell::new(None) };
}

/// The clocks of a simulated node.
#[derive(Clone, Copy, Debug)]
pub struct Clocks {
    /// When its runtime began, by the runtime's own time.
    pub start: Instant,
    /// What its wall clock showed then, ms since the epoch.
    pub wall_at_start_ms: i64,
    /// What it knows of the other nodes' clocks.
    pub agreement: &'static Agreement,
}

/// What a node knows of the other nodes' wall clocks.
#[derive(Debug)]
pub struct Agreement {
    band: Mutex<Band>,
    /// Nodes that are being asked for the first time.
    asked: AtomicUsize,
}

impl Agreement {
    const fn new() -> Agreement {
        Agreement { band: Mutex::new(Band::ALONE), asked: AtomicUsize::new(0) }
    }
}

impl Default for Agreement {
    fn default() -> Agreement {
        Agreement::new()
    }
}

/// That of this process.
static AGREEMENT: Agreement = Agreement::new();

fn agreement() -> &'static Agreement {
    SIMULATED.get().map_or(&AGREEMENT, |clocks| clocks.agreement)
}

/// From now on this thread runs that simulated node, or none.
pub fn simulate(clocks: Option<Clocks>) {
    SIMULATED.set(clocks);
}

/// Whether this thread runs a simulated node.
#[must_use]
pub fn is_simulated() -> bool {
    SIMULATED.get().is_some()
}

/// The node's wall clock, ms since the epoch. May jump, and may be wrong: what others must agree with goes by [`cluster_ms`].
#[must_use]
pub fn wall_ms() -> u64 {
    if let Some(Clocks { start, wall_at_start_ms, .. }) = SIMULATED.get() {
        return u64::try_from(wall_at_start_ms).unwrap_or(0).saturating_add(ms_since(start));
    }
    u64::try_from(wall().as_millis()).unwrap_or(u64::MAX)
}

/// What the system's clock shows, since the epoch.
#[expect(clippy::disallowed_methods, reason = "this is the file that reads time")]
fn wall() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// A point of monotonic time.
#[must_use]
#[expect(clippy::disallowed_methods, reason = "this is the file that reads time")]
pub fn monotonic() -> Instant {
    // The runtime's, so that it stands still where the runtime's does; elsewhere it is the system's.
    tokio::time::Instant::now().into_std()
}

/// Ms of monotonic time since the first call in this process.
#[must_use]
pub fn monotonic_ms() -> u64 {
    ms_since(start())
}

/// The next moment at which [`monotonic_ms`] becomes a multiple of `period_ms`, which is not 0: all who ask meanwhile are told the same one.
#[must_use]
pub fn next_multiple(period_ms: u64) -> Instant {
    start() + Duration::from_millis((monotonic_ms() + 1).next_multiple_of(period_ms))
}

fn start() -> Instant {
    static START: OnceLock<Instant> = OnceLock::new();
    SIMULATED.get().map_or_else(|| *START.get_or_init(monotonic), |clocks| clocks.start)
}

fn ms_since(start: Instant) -> u64 {
    u64::try_from(monotonic().saturating_duration_since(start).as_millis()).unwrap_or(u64::MAX)
}

/// By how many ms this node's wall clock is ahead of its monotonic time.
#[must_use]
pub fn reading() -> Reading {
    reading_of(wall_ms(), monotonic_ms())
}

/// The same of another clock, which showed `wall_ms` at a moment of this node's monotonic time.
#[must_use]
pub fn reading_of(wall_ms: u64, at_monotonic_ms: u64) -> Reading {
    wall_ms.cast_signed().saturating_sub(at_monotonic_ms.cast_signed())
}

/// The wall clock that the nodes of the cluster agree on, ms since the epoch: this node's own, where it is within those of the others.
#[must_use]
pub fn cluster_ms() -> u64 {
    let band = *agreement().band.lock().unwrap_or_else(PoisonError::into_inner);
    let (wall_ms, monotonic_ms) = (wall_ms(), monotonic_ms());
    let agreed = band.middle(reading_of(wall_ms, monotonic_ms));
    u64::try_from(agreed.saturating_add(monotonic_ms.cast_signed())).unwrap_or(0)
}

/// What that clock showed at a moment that has passed, more precisely than in ms: for who is to see what came first.
#[must_use]
pub fn cluster_time(at: Instant) -> SystemTime {
    let band = *agreement().band.lock().unwrap_or_else(PoisonError::into_inner);
    let reading = reading();
    let now = if is_simulated() { Duration::from_millis(wall_ms()) } else { wall() };
    let ahead_ms = band.middle(reading).saturating_sub(reading);
    let off = Duration::from_millis(ahead_ms.unsigned_abs());
    let now = if ahead_ms < 0 { now.saturating_sub(off) } else { now.saturating_add(off) };
    UNIX_EPOCH + now.saturating_sub(monotonic().saturating_duration_since(at))
}

/// From now on, the others' clocks are known to lie so.
pub fn agree_on(band: Band) {
    *agreement().band.lock().unwrap_or_else(PoisonError::into_inner) = band;
}

/// A node is asked for its time, for the first time, until this is dropped.
#[derive(Debug)]
pub struct Asking(&'static Agreement);

/// See [`Asking`].
#[must_use]
pub fn asking() -> Asking {
    let agreement = agreement();
    agreement.asked.fetch_add(1, Ordering::AcqRel);
    Asking(agreement)
}

impl Drop for Asking {
    fn drop(&mut self) {
        self.0.asked.fetch_sub(1, Ordering::AcqRel);
    }
}

/// Whether all nodes that can be reached were asked for their time: before that, this node's own may be wrong, and nobody would know.
#[must_use]
pub fn is_agreed() -> bool {
    agreement().asked.load(Ordering::Acquire) == 0
}

/// A wall clock that gets so much further ahead of monotonic time at once has jumped.
const JUMP_MS: u64 = 500;

/// Makes ledger time: the wall clock that the cluster agrees on while it leads; where it is behind the last stamp, time goes on from there by the monotonic clock, so that it neither
/// runs back nor stands still.
#[derive(Debug)]
pub struct Stamper {
    last: LedgerTime,
    last_at: Instant,
    /// What both clocks showed at the last stamp.
    read: (u64, Instant),
    /// The wall clock has jumped ahead, and nobody has been told.
    has_jumped: bool,
}

impl Stamper {
    /// Goes on from the ledger's last time.
    #[must_use]
    pub fn new(last: LedgerTime) -> Self {
        let now = monotonic();
        Stamper { last, last_at: now, read: (cluster_ms(), now), has_jumped: false }
    }

    /// Goes on from the ledger's last time, which others have stamped and this node has known since a moment of its monotonic time: so time passes too while nobody leads. A jump
    /// since its own last stamp is seen all the same.
    pub fn go_on_from(&mut self, (last, known_ms): (LedgerTime, u64)) {
        let now = monotonic();
        let passed = Duration::from_millis(monotonic_ms().saturating_sub(known_ms));
        (self.last, self.last_at) = (last, now.checked_sub(passed).unwrap_or(now));
    }

    /// Whether the wall clock has jumped ahead since this was asked before. Spans that began at earlier stamps look longer, by later ones, than they were.
    pub fn take_jump(&mut self) -> bool {
        std::mem::take(&mut self.has_jumped)
    }

    /// The next stamp.
    pub fn stamp(&mut self) -> LedgerTime {
        self.stamp_with(cluster_ms(), monotonic())
    }

    fn stamp_with(&mut self, wall_ms: u64, now: Instant) -> LedgerTime {
        let passed_by_wall_ms = wall_ms.saturating_sub(self.read.0);
        let passed_ms = u64::try_from(now.saturating_duration_since(self.read.1).as_millis()).unwrap_or(u64::MAX);
        self.has_jumped |= passed_by_wall_ms > passed_ms.saturating_add(JUMP_MS);
        self.read = (wall_ms, now);
        let passed = now.saturating_duration_since(self.last_at);
        let whole_ms = u64::try_from(passed.as_millis()).unwrap_or(u64::MAX);
        let went_on = self.last.0.saturating_add(whole_ms);
        if wall_ms >= went_on {
            self.last = LedgerTime(wall_ms);
            self.last_at = now;
        } else {
            // Keep the part of a ms that has not been stamped yet.
            self.last = LedgerTime(went_on);
            self.last_at += Duration::from_millis(whole_ms);
        }
        self.last
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_neither_runs_back_nor_stands_still_when_the_wall_clock_is_behind() {
        let start = monotonic();
        let mut stamper = Stamper { last: LedgerTime(10_000), last_at: start, read: (1, start), has_jumped: false };
        assert_eq!(stamper.stamp_with(1, start), LedgerTime(10_000));
        assert_eq!(stamper.stamp_with(2, start + Duration::from_micros(700)), LedgerTime(10_000));
        assert_eq!(stamper.stamp_with(3, start + Duration::from_micros(1_400)), LedgerTime(10_001));
        assert_eq!(stamper.stamp_with(20_000, start + Duration::from_millis(5)), LedgerTime(20_000));
    }

    #[test]
    fn time_passes_while_nobody_leads_also_where_it_is_ahead_of_the_wall_clock() {
        let start = monotonic();
        let mut stamper = Stamper { last: LedgerTime(1), last_at: start, read: (1, start), has_jumped: false };
        let known_ms = monotonic_ms();
        std::thread::sleep(Duration::from_millis(20));
        stamper.go_on_from((LedgerTime(10_000), known_ms));
        assert!(stamper.stamp_with(2, monotonic()) >= LedgerTime(10_019));
    }

    #[test]
    fn a_jump_ahead_is_told_once_and_neither_a_long_wait_nor_a_jump_back_is_one() {
        let start = monotonic();
        let mut stamper = Stamper { last: LedgerTime(10_000), last_at: start, read: (10_000, start), has_jumped: false };
        let told = |stamper: &mut Stamper, wall_ms, passed_ms| {
            stamper.stamp_with(wall_ms, start + Duration::from_millis(passed_ms));
            stamper.take_jump()
        };
        assert!(!told(&mut stamper, 3_610_000, 3_600_000), "an hour passed");
        assert!(!told(&mut stamper, 10_000, 3_600_001), "back");
        stamper.go_on_from((LedgerTime(3_700_000), monotonic_ms()));
        assert!(told(&mut stamper, 20_000, 3_600_002), "ahead, though ledger time is further");
        assert!(!told(&mut stamper, 20_001, 3_600_003));
    }
}
