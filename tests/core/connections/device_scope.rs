//! Device scope: `scope: "device"` creates one delivery for each device that is connected while the window is open.

use crate::harness::*;
use engage::ledger::Command;
use engage::ledger::model::engagement::{Engagement, Scope};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{EndState, ExceededLimit, PublishReply, State};

fn per_device(id: &str) -> Engagement {
    Engagement { scope: Scope::Device, ..engagement(id) }
}

#[test]
fn every_device_gets_a_delivery_even_if_hidden_or_late() {
    let mut harness = Harness::new();
    harness.attach_hidden("phone");
    assert_eq!(harness.publish_with_effects(per_device("a")).1, ["phone: offer a #1 step 1/1"]);
    assert_eq!(confirmed(&harness.ack("phone", "a", 0).0), "Completed 0/1 yours");
    assert_eq!(harness.attach("laptop"), ["laptop: offer a #1 step 1/1", "laptop: caught up"]);
    assert!(harness.ack("laptop", "a", 0).1.is_empty());
    assert_eq!(harness.attach("phone"), ["phone/1: close replaced", "phone: caught up"]);
}

#[test]
fn device_cannot_ack_for_another() {
    let mut harness = Harness::new();
    harness.publish(per_device("a"));
    harness.attach("phone");
    assert_eq!(confirmed(&harness.ack("laptop", "a", 0).0), "unknown");
    harness.attach("laptop");
    assert_eq!(confirmed(&harness.ack("laptop", "a", 0).0), "Completed 0/1 yours");
    assert_eq!(confirmed(&harness.ack("phone", "a", 0).0), "Completed 0/1 yours");
}

#[test]
fn publish_without_devices_expires_once() {
    let mut harness = Harness::new();
    harness.publish(per_device("a"));
    harness.advance(24 * HOUR);
    assert_eq!(harness.outcomes(), ["expired a WindowClosed"]);
}

#[test]
fn each_devices_delivery_ends_independently() {
    let mut harness = Harness::new();
    harness.publish(per_device("a"));
    harness.attach("phone");
    harness.attach("laptop");
    harness.ack("phone", "a", 0);
    harness.advance(24 * HOUR);
    assert_eq!(harness.outcomes(), ["shown a on phone", "completed a on phone", "expired a on laptop WindowClosed"]);
}

#[test]
fn republish_is_a_duplicate_while_the_window_is_open() {
    let mut harness = Harness::new();
    harness.publish(per_device("a"));
    assert!(matches!(harness.publish(per_device("a")), PublishReply::Duplicate { state: State::Queued, .. }));
    harness.attach("phone");
    harness.ack("phone", "a", 0);
    assert!(matches!(harness.publish(per_device("a")), PublishReply::Duplicate { state: State::Completed, .. }));
    let other = Engagement { fingerprint: 2, ..per_device("a") };
    assert!(matches!(harness.publish(other), PublishReply::Different { .. }));
}

#[test]
fn carry_applies_only_to_the_device_that_settled() {
    let mut harness = Harness::new();
    harness.publish(per_device("a"));
    harness.attach("phone");
    harness.attach("laptop");
    harness.advance(23 * HOUR);
    harness.ack("phone", "a", 0);
    harness.advance(2 * HOUR);
    assert_eq!(harness.publish_with_effects(per_device("a")).1, ["laptop: offer a #1 step 1/1"]);
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Duplicate { state: State::Offered, .. }));
    // The carry ends while the new window is open, so the phone is now offered the delivery.
    assert_eq!(harness.advance(4 * HOUR), ["phone: offer a #1 step 1/1"]);
}

#[test]
fn withdrawal_applies_to_current_and_later_devices() {
    let mut harness = Harness::new();
    harness.publish(per_device("a"));
    harness.attach("phone");
    let (ended, effects) = harness.withdraw("a");
    assert_eq!(ended.map(|ended| ended.state), Some(State::Withdrawn));
    assert_eq!(effects, ["phone: withdraw a Withdrawn"]);
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(harness.outcomes(), ["withdrawn a on phone Publisher"]);
    assert!(matches!(harness.withdraw("a").0, Some(EndState { state: State::Withdrawn, .. })));
}

#[test]
fn ttl_applies_to_later_devices() {
    let mut harness = Harness::new();
    harness.publish(Engagement { ttl: Some(ms(1_000)), ..per_device("a") });
    harness.advance(1_000);
    assert_eq!(harness.outcomes(), ["expired a Ttl"]);
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
    assert!(matches!(
        harness.publish(Engagement { ttl: Some(ms(1_000)), ..per_device("a") }),
        PublishReply::Duplicate { state: State::Expired, .. }
    ));
}

#[test]
fn delivery_that_overflows_the_buffer_is_reported_as_dropped() {
    let mut harness = Harness::with_settings(Settings { buffer_deliveries_max: 1, ..Settings::default() });
    harness.publish(per_device("a"));
    assert_eq!(harness.publish(engagement("b")), PublishReply::Full(ExceededLimit::BufferDeliveries));
    assert_eq!(harness.attach("phone"), ["phone: offer a #1 step 1/1", "phone: caught up"]);
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(harness.outcomes(), ["dropped a on laptop BufferFull"]);
    harness.ack("phone", "a", 0);
    assert_eq!(harness.attach("tablet"), ["tablet: offer a #1 step 1/1", "tablet: caught up"]);
}

#[test]
fn device_on_the_previous_round_does_not_block_others() {
    let mut harness = Harness::new();
    let tip = || Engagement { scope: Scope::Device, ..tour("tip", 2) };
    harness.attach("phone");
    harness.publish(tip());
    harness.ack("phone", "tip", 1);
    harness.advance(24 * HOUR);
    assert!(matches!(harness.publish(tip()), PublishReply::Queued { .. }));
    assert!(harness.attach("laptop").contains(&"laptop: offer tip #1 step 1/2".to_owned()));
    // An edit of the new round does not affect the phone, which is still on the previous one.
    let effects = harness.publish_with_effects(Engagement { revision: 1, fingerprint: 2, ..tip() }).1;
    assert_eq!(effects.len(), 1, "{effects:?}");
    assert!(effects[0].starts_with("laptop: update tip"), "{effects:?}");
}

#[test]
fn reset_clears_a_publish_that_reached_no_device() {
    let mut harness = Harness::new();
    harness.publish(Engagement { ttl: Some(ms(HOUR)), ..per_device("a") });
    harness.advance(HOUR);
    harness.apply(Command::Reset { user: harness.user.clone(), id: engagement("a").id });
    assert_eq!(harness.outcomes(), ["expired a Ttl", "withdrawn a Reset"]);
}
