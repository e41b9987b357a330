//! Coverage counters. A run without a failover proves nothing about failovers, so [`gates`] requires each interesting
//! path to occur across many seeds.
//!
//! The counters have four sources, in order of preference: the [`history`], the product's [`metrics`](self::metrics),
//! its [`logs`], and calls to [`count`] in the simulation. A counter whose name ends in `_max_ms` holds a maximum. All
//! others are sums.

pub mod gates;
pub mod history;
pub mod logs;
pub mod metrics;

use std::collections::BTreeMap;
use std::sync::Mutex;

/// Counters by name.
pub type Counts = BTreeMap<String, u64>;

static COUNTS: Mutex<Counts> = Mutex::new(Counts::new());

/// Increments a counter.
pub fn count(name: &str) {
    add(name, 1);
}

/// Adds `value` to a counter, or updates the maximum of a `_max_ms` counter.
pub fn add(name: &str, value: u64) {
    accumulate(&mut COUNTS.lock().expect("lock poisoned"), name, value);
}

/// Returns the current value of a counter.
pub fn get(name: &str) -> u64 {
    COUNTS.lock().expect("lock poisoned").get(name).copied().unwrap_or(0)
}

/// Returns the counters of this process and resets them.
pub fn take() -> Counts {
    std::mem::take(&mut COUNTS.lock().expect("lock poisoned"))
}

/// Merges `counts` into `into`.
pub fn sum(into: &mut Counts, counts: &Counts) {
    counts.iter().for_each(|(name, value)| accumulate(into, name, *value));
}

fn accumulate(counts: &mut Counts, name: &str, value: u64) {
    let counter = counts.entry(name.to_owned()).or_default();
    // A value of 0 still creates the counter, so that it appears in the summary.
    *counter = if name.ends_with("_max_ms") { value.max(*counter) } else { *counter + value };
}
