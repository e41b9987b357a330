//! The only module that reads the time, as enforced by Clippy.
//!
//! Wall time is used for command timestamps, and monotonic time for durations. Wall clocks can differ between nodes, so
//! [`Stamper`] derives ledger time from cluster time ([`cluster_ms`]), the median of those clocks.
//!
//! The simulation runs many nodes on one thread, each in a runtime with paused time and with its own [`Clocks`].

mod agreement;
#[cfg(test)]
pub(crate) mod testing;

use std::cell::Cell;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use jiff::civil::{self, DateTime};

pub(crate) use agreement::{Band, Reading};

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
    /// Start of the node's runtime, in that runtime's time.
    pub start: Instant,
    /// Wall time at `start`, in milliseconds since the Unix epoch.
    pub wall_at_start_ms: i64,
    pub agreement: &'static Agreement,
}

/// A node's view of its peers' wall clocks.
#[derive(Debug)]
pub struct Agreement {
    band: Mutex<Band>,
    /// Number of peers whose first clock query is in flight.
    queries_in_flight: AtomicUsize,
}

impl Agreement {
    const fn new() -> Agreement {
        Agreement { band: Mutex::new(Band::ALONE), queries_in_flight: AtomicUsize::new(0) }
    }
}

impl Default for Agreement {
    fn default() -> Agreement {
        Agreement::new()
    }
}

/// Used outside the simulation.
static AGREEMENT: Agreement = Agreement::new();

fn agreement() -> &'static Agreement {
    SIMULATED.get().map_or(&AGREEMENT, |clocks| clocks.agreement)
}

/// Sets the simulated clocks of this thread. `None` restores the real clocks.
pub fn simulate(clocks: Option<Clocks>) {
    SIMULATED.set(clocks);
}

/// Returns whether this thread runs a simulated node.
#[must_use]
pub(crate) fn is_simulated() -> bool {
    SIMULATED.get().is_some()
}

/// Returns local wall time in milliseconds since the Unix epoch. It may jump or be wrong, so use [`cluster_ms`] when
/// nodes must agree.
#[must_use]
pub fn wall_ms() -> u64 {
    if let Some(Clocks { start, wall_at_start_ms, .. }) = SIMULATED.get() {
        return u64::try_from(wall_at_start_ms).unwrap_or(0).saturating_add(ms_since(start));
    }
    u64::try_from(wall().as_millis()).unwrap_or(u64::MAX)
}

/// Returns the system time since the Unix epoch.
#[expect(clippy::disallowed_methods, reason = "this is the file that reads time")]
fn wall() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// Returns the current monotonic time.
#[must_use]
#[expect(clippy::disallowed_methods, reason = "this is the file that reads time")]
pub fn monotonic() -> Instant {
    // Tokio's clock respects paused time, and otherwise equals the system's monotonic clock.
    tokio::time::Instant::now().into_std()
}

/// Returns the monotonic milliseconds since the first call in this process.
#[must_use]
pub(crate) fn monotonic_ms() -> u64 {
    ms_since(start())
}

/// Returns the next instant at which [`monotonic_ms`] is a multiple of `period_ms`, which must not be 0. All callers
/// within a period get the same instant.
#[must_use]
pub(crate) fn next_multiple(period_ms: u64) -> Instant {
    start() + Duration::from_millis((monotonic_ms() + 1).next_multiple_of(period_ms))
}

fn start() -> Instant {
    static START: OnceLock<Instant> = OnceLock::new();
    SIMULATED.get().map_or_else(|| *START.get_or_init(monotonic), |clocks| clocks.start)
}

fn ms_since(start: Instant) -> u64 {
    u64::try_from(monotonic().saturating_duration_since(start).as_millis()).unwrap_or(u64::MAX)
}

/// Returns the offset of the local wall clock from monotonic time.
#[must_use]
pub(crate) fn reading() -> Reading {
    reading_of(wall_ms(), monotonic_ms())
}

/// Returns the offset of a clock that showed `wall_ms` at the local monotonic time `at_monotonic_ms`.
#[must_use]
pub(crate) fn reading_of(wall_ms: u64, at_monotonic_ms: u64) -> Reading {
    wall_ms.cast_signed().saturating_sub(at_monotonic_ms.cast_signed())
}

/// Returns cluster time, the lower median of the nodes' wall clocks, in milliseconds since the Unix epoch.
#[must_use]
pub fn cluster_ms() -> u64 {
    let band = *agreement().band.lock().unwrap_or_else(PoisonError::into_inner);
    let (wall_ms, monotonic_ms) = (wall_ms(), monotonic_ms());
    let agreed = band.middle(reading_of(wall_ms, monotonic_ms));
    u64::try_from(agreed.saturating_add(monotonic_ms.cast_signed())).unwrap_or(0)
}

/// Returns the date and time in UTC of a Unix time. A time after the year 9999 becomes the end of that year.
///
/// `format!("{:.3}Z", utc(ms))` is RFC 3339 with milliseconds.
#[must_use]
pub fn utc(unix_ms: u64) -> DateTime {
    civil::datetime(1970, 1, 1, 0, 0, 0, 0).saturating_add(Duration::from_millis(unix_ms))
}

/// Formats milliseconds since the epoch as RFC 3339, in whole seconds.
pub(crate) fn rfc3339(unix_ms: u64) -> String {
    // RFC 3339 cannot represent years after 9999.
    if unix_ms < 253_402_300_800_000 { format!("{:.0}Z", utc(unix_ms)) } else { format!("{unix_ms} ms") }
}

/// Converts a past instant to cluster time, with sub-millisecond precision so that events can be ordered.
#[must_use]
pub(crate) fn cluster_time(at: Instant) -> SystemTime {
    let band = *agreement().band.lock().unwrap_or_else(PoisonError::into_inner);
    let reading = reading();
    let now = if is_simulated() { Duration::from_millis(wall_ms()) } else { wall() };
    let ahead_ms = band.middle(reading).saturating_sub(reading);
    let off = Duration::from_millis(ahead_ms.unsigned_abs());
    let now = if ahead_ms < 0 { now.saturating_sub(off) } else { now.saturating_add(off) };
    UNIX_EPOCH + now.saturating_sub(monotonic().saturating_duration_since(at))
}

/// Updates the band derived from the peers' clocks.
pub(crate) fn agree_on(band: Band) {
    *agreement().band.lock().unwrap_or_else(PoisonError::into_inner) = band;
}

/// Guard that marks the first clock query to a peer as in flight until it is dropped.
#[derive(Debug)]
pub(crate) struct QueryGuard(&'static Agreement);

/// Creates an [`QueryGuard`] guard.
#[must_use]
pub(crate) fn begin_query() -> QueryGuard {
    let agreement = agreement();
    agreement.queries_in_flight.fetch_add(1, Ordering::AcqRel);
    QueryGuard(agreement)
}

impl Drop for QueryGuard {
    fn drop(&mut self) {
        self.0.queries_in_flight.fetch_sub(1, Ordering::AcqRel);
    }
}

/// Returns whether every reachable peer's clock has been queried. Until then, a wrong local clock goes undetected.
#[must_use]
pub(crate) fn is_agreed() -> bool {
    agreement().queries_in_flight.load(Ordering::Acquire) == 0
}

/// A wall clock that gains more than this on monotonic time between two stamps has jumped.
const JUMP_MS: u64 = 500;

/// While ledger time is ahead of cluster time, it loses one part in this many of the elapsed time.
const CATCH_UP_RATIO: u32 = 10;
/// Ledger time that is ahead of cluster time by this much is reported.
pub(crate) const AHEAD_REPORTED_MS: u64 = 1_000;

/// Returns how far ledger time advances within `real` time while it is ahead.
fn slowed(real: Duration) -> Duration {
    real - real / CATCH_UP_RATIO
}

/// Returns how far a ledger's time is ahead of cluster time, given its last timestamp and the monotonic time `known_ms`
/// at which this node learned it.
#[must_use]
pub(crate) fn ledger_ahead_ms((last, known_ms): (LedgerTime, u64)) -> u64 {
    let passed = Duration::from_millis(monotonic_ms().saturating_sub(known_ms));
    last.plus(slowed(passed).into()).0.saturating_sub(cluster_ms())
}

/// Describes ledger time that is ahead by `ahead_ms`, if that is enough to report.
#[must_use]
pub(crate) fn ledger_ahead_warning(ahead_ms: u64) -> Option<String> {
    let (ahead_s, catch_up_s) = (ahead_ms / 1_000, ahead_ms / 1_000 * u64::from(CATCH_UP_RATIO));
    (ahead_ms >= AHEAD_REPORTED_MS).then(|| {
        format!(
            "ledger time is {ahead_s} s ahead of the cluster's clock, so campaigns start and end early; hint: check NTP; if the clock is correct now, it catches up in {catch_up_s} s"
        )
    })
}

/// Generates ledger timestamps.
///
/// Timestamps follow cluster time. If cluster time falls behind, they advance from the last timestamp at 90% of the
/// monotonic clock's rate until it has caught up. Ledger time therefore never stops or runs backwards, and no lease or
/// other duration is cut short.
#[derive(Debug)]
pub(crate) struct Stamper {
    last: LedgerTime,
    last_at: Instant,
    /// Cluster time and monotonic time at the last stamp.
    read: (u64, Instant),
    /// Whether a forward jump has occurred since the last `take_jump`.
    has_jumped: bool,
}

impl Stamper {
    /// Creates a stamper that continues from the ledger's last timestamp.
    #[must_use]
    pub fn new(last: LedgerTime) -> Self {
        let now = monotonic();
        Stamper { last, last_at: now, read: (cluster_ms(), now), has_jumped: false }
    }

    /// Continues from `last`, a timestamp of another leader that this node learned at the monotonic time `known_ms`.
    ///
    /// Time without a leader therefore counts as elapsed. A clock jump since this node's own last stamp is still
    /// detected.
    pub fn go_on_from(&mut self, (last, known_ms): (LedgerTime, u64)) {
        let now = monotonic();
        let passed = Duration::from_millis(monotonic_ms().saturating_sub(known_ms));
        (self.last, self.last_at) = (last, now.checked_sub(passed).unwrap_or(now));
    }

    /// Returns whether the wall clock jumped forward since the last call. Intervals across a jump appear too long.
    pub fn take_jump(&mut self) -> bool {
        std::mem::take(&mut self.has_jumped)
    }

    /// Returns the next timestamp.
    pub fn stamp(&mut self) -> LedgerTime {
        self.stamp_with(cluster_ms(), monotonic())
    }

    /// Returns how far the last timestamp was ahead of cluster time.
    #[must_use]
    pub fn ahead_ms(&self) -> u64 {
        self.last.0.saturating_sub(self.read.0)
    }

    /// Returns the timestamp that will be current when cluster time reaches `time`. It differs from `time` only if
    /// `time` is in the future and ledger time will still be ahead then.
    #[must_use]
    pub fn ledger_time_at(&self, time: LedgerTime) -> LedgerTime {
        match time.0.saturating_sub(self.read.0) {
            0 => time,
            wait_ms => time.max(self.last.plus(slowed(Duration::from_millis(wait_ms)).into())),
        }
    }

    /// Returns how far ledger time has advanced during the last `real` milliseconds.
    #[must_use]
    pub fn ledger_span(&self, real: Millis) -> Millis {
        if self.ahead_ms() > 0 { slowed(Duration::from_millis(real.0)).into() } else { real }
    }

    fn stamp_with(&mut self, wall_ms: u64, now: Instant) -> LedgerTime {
        let passed_by_wall_ms = wall_ms.saturating_sub(self.read.0);
        let passed_ms = u64::try_from(now.saturating_duration_since(self.read.1).as_millis()).unwrap_or(u64::MAX);
        self.has_jumped |= passed_by_wall_ms > passed_ms.saturating_add(JUMP_MS);
        self.read = (wall_ms, now);
        let passed = slowed(now.saturating_duration_since(self.last_at));
        let whole_ms = u64::try_from(passed.as_millis()).unwrap_or(u64::MAX);
        let advanced = self.last.0.saturating_add(whole_ms);
        if wall_ms >= advanced {
            self.last = LedgerTime(wall_ms);
            self.last_at = now;
        } else {
            // Carry the sub-millisecond remainder over to the next stamp.
            self.last = LedgerTime(advanced);
            self.last_at += Duration::from_millis(whole_ms) * CATCH_UP_RATIO / (CATCH_UP_RATIO - 1);
        }
        self.last
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ledger_time_advances_when_wall_clock_is_behind() {
        let start = monotonic();
        let mut stamper = Stamper { last: LedgerTime(10_000), last_at: start, read: (1, start), has_jumped: false };
        assert_eq!(stamper.stamp_with(1, start), LedgerTime(10_000));
        assert_eq!(stamper.stamp_with(2, start + Duration::from_micros(700)), LedgerTime(10_000));
        assert_eq!(stamper.stamp_with(3, start + Duration::from_micros(1_400)), LedgerTime(10_001));
        assert_eq!(stamper.stamp_with(20_000, start + Duration::from_millis(5)), LedgerTime(20_000));
    }

    #[test]
    fn ledger_time_advances_without_leader() {
        let start = monotonic();
        let mut stamper = Stamper { last: LedgerTime(1), last_at: start, read: (1, start), has_jumped: false };
        let known_ms = monotonic_ms();
        std::thread::sleep(Duration::from_millis(20));
        stamper.go_on_from((LedgerTime(10_000), known_ms));
        assert!(stamper.stamp_with(2, monotonic()) >= LedgerTime(10_017));
    }

    #[test]
    fn cluster_time_catches_up_with_ledger_time() {
        let start = monotonic();
        let mut stamper = Stamper { last: LedgerTime(11_000), last_at: start, read: (10_000, start), has_jumped: false };
        let mut last = LedgerTime(11_000);
        for passed_ms in 0..=11_000 {
            let at = stamper.stamp_with(10_000 + passed_ms, start + Duration::from_millis(passed_ms));
            assert!((last.0..=last.0 + 1).contains(&at.0), "{at:?} follows {last:?}");
            assert!(stamper.ahead_ms().abs_diff(1_000_u64.saturating_sub(passed_ms / 10)) <= 1, "after {passed_ms} ms");
            last = at;
        }
        assert_eq!((last, stamper.ahead_ms()), (LedgerTime(21_000), 0));
    }

    #[test]
    fn future_time_is_converted_while_ledger_time_is_ahead() {
        let start = monotonic();
        let stamper = Stamper { last: LedgerTime(11_000), last_at: start, read: (10_000, start), has_jumped: false };
        for (time, expected) in [(0, 0), (10_000, 10_000), (10_500, 11_450), (15_000, 15_500), (20_000, 20_000), (30_000, 30_000)] {
            assert_eq!(stamper.ledger_time_at(LedgerTime(time)), LedgerTime(expected), "{time}");
        }
    }

    #[test]
    fn past_span_is_shorter_while_ledger_time_is_ahead() {
        let start = monotonic();
        for (last, expected) in [(10_000, 2_000), (11_000, 1_800)] {
            let stamper = Stamper { last: LedgerTime(last), last_at: start, read: (10_000, start), has_jumped: false };
            assert_eq!(stamper.ledger_span(Millis(2_000)), Millis(expected));
        }
    }

    #[test]
    fn forward_jump_is_reported_once() {
        let start = monotonic();
        let mut stamper = Stamper { last: LedgerTime(10_000), last_at: start, read: (10_000, start), has_jumped: false };
        let jumped = |stamper: &mut Stamper, wall_ms, passed_ms| {
            stamper.stamp_with(wall_ms, start + Duration::from_millis(passed_ms));
            stamper.take_jump()
        };
        assert!(!jumped(&mut stamper, 3_610_000, 3_600_000), "an hour passed");
        assert!(!jumped(&mut stamper, 10_000, 3_600_001), "a backward jump is not reported");
        stamper.go_on_from((LedgerTime(3_700_000), monotonic_ms()));
        assert!(jumped(&mut stamper, 20_000, 3_600_002), "a forward jump is reported even if ledger time is ahead");
        assert!(!jumped(&mut stamper, 20_001, 3_600_003));
    }
}
