//! Checks the lease of a lost connection while ledger time steps forward without a clock jump.

use super::samples::Sample;
use crate::tools::history::record::{Clocks, Fault, Leave};

const NONE: [&str; 0] = [];
const LEASE_MS: u64 = 6_000;

/// The phone holds the delivery, and the laptop is connected.
fn held(clocks: Clocks) -> Sample {
    Sample::held().with(|run| (run.lease_ms, run.clocks) = (LEASE_MS, clocks)).hello(2)
}

/// Offers the delivery to the laptop `early_ms` before a lease from the last entry is over in real time. Ledger time
/// has gained `step_ms` by then.
fn offer_early(sample: Sample, early_ms: u64, step_ms: u64) -> Sample {
    let waited = sample.wait((LEASE_MS - early_ms) / 10 - 1);
    let at = waited.at() + step_ms;
    waited.offer_at(2, 1, at)
}

#[test]
fn small_step_shortens_the_lease_of_a_lost_connection() {
    let lost = || held(Clocks::Apart).end(1, Leave::Lost);
    assert_eq!(offer_early(lost(), 10, 60).broken(), NONE);
    assert_eq!(offer_early(lost(), 500, 500).broken(), NONE);

    assert_eq!(offer_early(lost(), 510, 510).broken(), ["G5"], "a larger step restarts the lease");
    assert_eq!(offer_early(held(Clocks::Agree).end(1, Leave::Lost), 10, 0).broken(), ["G5"]);
}

#[test]
fn lease_is_complete_in_ledger_time() {
    let lost = || held(Clocks::Apart).end(1, Leave::Lost);
    assert_eq!(offer_early(lost(), 10, 0).broken(), ["G5"]);
    assert_eq!(offer_early(lost(), 70, 60).broken(), ["G5"]);

    // During an idle second before the loss, ledger time may have lost 100 ms.
    let idle = || held(Clocks::Apart).wait(97);
    assert_eq!(offer_early(idle().end(1, Leave::Lost), 100, 0).broken(), NONE);
    assert_eq!(offer_early(idle().end(1, Leave::Lost), 110, 0).broken(), ["G5"]);
    let confirmed = idle().ack(1, 0).confirm(1, 0, "shown");
    assert_eq!(offer_early(confirmed.end(1, Leave::Lost), 100, 0).broken(), ["G5"]);
}

#[test]
fn step_does_not_shorten_the_lease_of_a_live_connection() {
    assert_eq!(offer_early(held(Clocks::Apart).fault("n1", Fault::Cut), 10, 60).broken(), ["G5"]);
}
