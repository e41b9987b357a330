//! Leader takeover: every lease restarts on the new leader's clock (G6), and devices keep their deliveries.

use crate::harness::*;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::{Command, Ledger};

#[test]
fn leader_with_a_fast_clock_expires_no_lease() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.lose("phone");
    harness.now += 3 * HOUR;
    assert!(harness.take_over().is_empty());
    assert_eq!(harness.devices(), ["laptop/1 until 10000", "phone/2 until 10000"]);
    assert!(harness.attach_with(harness.reattach("laptop")).1.is_empty());
    assert!(harness.advance(9_999).is_empty());
    assert!(harness.attach_with(harness.reattach_with("phone", &[("a", 0)])).1.is_empty());
    assert_eq!(confirmed(&harness.ack("phone", "a", 0).0), "Completed 0/1 yours");
}

#[test]
fn clock_jump_expires_no_lease() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.lose("phone");
    harness.now += 3 * HOUR;
    harness.apply(engage::ledger::Command::RenewLeases);
    assert_eq!(harness.devices(), ["laptop/1", "phone/2 until 10000"], "attached devices stay attached");
    assert!(harness.advance(9_999).is_empty());
    assert_eq!(harness.advance(1).len(), 1, "the laptop is offered the delivery after the lease");
}

#[test]
fn leader_with_a_slow_clock_grants_full_leases() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.lose("phone");
    harness.now += 9_000;
    harness.publish(engagement("b"));
    harness.now -= 5_000;
    harness.take_over();
    harness.now += 5_000;
    assert_eq!(harness.devices(), ["phone/1 until 10000"]);
}

#[test]
fn lease_length_comes_from_the_new_leader() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(engagement("a"));
    let settings = Settings { lease: ms(500), ..Settings::default() };
    harness.apply(engage::ledger::Command::take_over(settings));
    assert_eq!(harness.devices(), ["phone/1 until 500"]);
}

#[test]
fn every_connection_gets_a_full_lease() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.lose("phone");
    harness.now += 5_000;
    harness.apply(engage::ledger::Command::take_over(Settings::default()));
    assert_eq!(harness.devices(), ["laptop/1 until 10000", "phone/2 until 10000"]);
}

#[test]
fn devices_that_do_not_reattach_are_removed_after_the_lease() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.take_over();
    assert!(harness.advance(9_999).is_empty());
    assert_eq!(harness.devices().len(), 2);
    harness.advance(1);
    assert!(harness.devices().is_empty());
}

#[test]
fn lost_idle_device_does_not_block_the_device_limit() {
    let mut harness = Harness::with_settings(Settings { devices_max: 1, ..Settings::default() });
    harness.attach("a");
    harness.lose("a");
    assert_eq!(harness.devices(), ["a/1 until 10000"]);
    for device in ["b", "c", "d"] {
        harness.attach(device);
        harness.lose(device);
    }
    assert_eq!(harness.devices(), ["a/1 until 10000"]);
}

#[test]
fn new_ledger_numbers_outcomes_from_the_configured_offset() {
    let mut ledger = Ledger::default();
    let take_over = |ledger: &mut Ledger, outcomes_behind| {
        let settings = Settings { version: Version::NEWEST, outcomes_behind, ..Settings::default() };
        ledger.apply(Command::take_over(settings), LedgerTime(1));
    };
    take_over(&mut ledger, 70);
    assert_eq!((ledger.outcomes().before_oldest(), ledger.outcomes().last()), (70, 70));
    // Only the first offset applies.
    take_over(&mut ledger, 90);
    assert_eq!(ledger.outcomes().last(), 70);
}
