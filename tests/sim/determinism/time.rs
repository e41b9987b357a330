//! Virtual time, in microseconds since the start of the run.

use std::cell::Cell;
use std::time::Instant;

use engage::util::clock;

thread_local! {
    /// The start of the current tick, in virtual time and on the clock of the running host.
    static TICK: Cell<(u64, Option<Instant>)> = const { Cell::new((0, None)) };
}

/// Marks the start of a host's tick. Must be called inside the host's runtime.
pub fn begin_tick(at_us: u64) {
    TICK.set((at_us, Some(clock::monotonic())));
}

/// Sets the time while no host is running.
pub fn set_now(at_us: u64) {
    TICK.set((at_us, None));
}

/// Returns the virtual time. During a tick, it advances with the clock of the running host.
pub fn now_us() -> u64 {
    let (at_us, began) = TICK.get();
    let passed_us = began.map_or(0, |began| clock::monotonic().saturating_duration_since(began).as_micros());
    at_us + u64::try_from(passed_us).unwrap_or(0)
}
