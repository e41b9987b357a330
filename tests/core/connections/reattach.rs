//! Reattaching: an edge reports an existing connection to the owner again. The ledger sends only the messages that the
//! connection missed, and none twice (G8).

use crate::harness::*;
use engage::ledger::Command;
use engage::ledger::model::command::{Attach, Departure, Greeting, Visibility};
use engage::ledger::model::engagement::{Engagement, Scope, Targets};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::AttachReply;
use engage::ledger::model::time::Millis;
use engage::ledger::outcomes::outcome::OutcomeKind;

fn to_all(id: &str) -> Engagement {
    Engagement { targets: Targets::All, ..tour(id, 3) }
}

fn attached(reply: &AttachReply) -> bool {
    matches!(reply, AttachReply::Attached { .. })
}

#[test]
fn up_to_date_connection_is_sent_nothing() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(tour("a", 3));
    harness.ack("phone", "a", 2);
    assert!(harness.take_over().is_empty());
    let (reply, effects) = harness.attach_with(harness.reattach_with("phone", &[("a", 2)]));
    assert!(attached(&reply) && effects.is_empty(), "{effects:?}");
    assert_eq!(harness.devices(), ["phone/1"]);
    assert!(harness.advance(60_000).is_empty());
}

#[test]
fn lost_offer_is_resent_with_its_number_and_not_counted() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(Engagement { max_offers: 1, ..tour("a", 3) });
    let ack = harness.build_ack("a", 1, Some("7"));
    harness.ack_with("laptop", ack);
    for _ in 0..3 {
        harness.take_over();
        assert_eq!(harness.attach_with(harness.reattach("phone")).1, ["phone: offer a #1 step 2/3 7"]);
    }
    assert_eq!(harness.ledger.outcomes().total(OutcomeKind::Offered), 1);
    // After a hello the offer does count, because the client had a chance to show it.
    harness.take_over();
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
    assert_eq!(harness.outcomes().last().unwrap(), "expired a MaxOffers");
}

#[test]
fn lost_offer_to_all_devices_is_resent_with_each_devices_number() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.attach("laptop");
    harness.publish(to_all("a"));
    harness.publish(Engagement { scope: Scope::Device, ..engagement("b") });
    harness.take_over();
    let effects = harness.attach_with(Attach { visibility: Visibility::Hidden, ..harness.reattach("phone") }).1;
    assert_eq!(effects, ["phone: offer a #1 step 1/3", "phone: offer b #1 step 1/1"]);
    assert_eq!(harness.attach_with(harness.reattach_with("laptop", &[("b", 0)])).1, ["laptop: offer a #2 step 1/3"]);
}

#[test]
fn key_settled_during_the_outage_is_withdrawn_with_its_reason() {
    let mut harness = Harness::new();
    harness.attach("phone");
    for id in ["a", "b", "c"] {
        harness.publish(engagement(id));
    }
    harness.publish(Engagement { ttl: Some(ms(5_000)), ..engagement("d") });
    harness.take_over();
    harness.ack("laptop", "a", 0);
    harness.withdraw("b");
    harness.advance(5_000);
    let effects = harness.attach_with(harness.reattach_with("phone", &[("a", 0), ("b", 0), ("c", 0), ("d", 0)])).1;
    assert_eq!(effects, ["phone: withdraw a DoneElsewhere", "phone: withdraw b Withdrawn", "phone: withdraw d Expired"]);
}

#[test]
fn key_held_by_another_device_is_withdrawn_as_moved() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.lose("phone");
    harness.advance(10_000);
    assert_eq!(harness.attach_with(harness.reattach_with("phone", &[("a", 0)])).1, ["phone: withdraw a Moved"]);
}

#[test]
fn key_without_a_holder_stays_on_screen() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(tour("a", 3));
    harness.lose("phone");
    harness.advance(60_000);
    harness.ack("laptop", "a", 1);
    assert!(harness.devices().is_empty());
    assert_eq!(harness.attach_with(harness.reattach_with("phone", &[("a", 0)])).1, ["phone: progress a 1"]);
    assert_eq!(confirmed(&harness.ack("phone", "a", 3).0), "Completed 3/3 yours");
}

#[test]
fn progress_is_sent_if_the_connection_is_behind() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(tour("a", 3));
    harness.publish(to_all("b"));
    harness.take_over();
    harness.ack("laptop", "a", 2);
    harness.ack("laptop", "b", 1);
    let mut reattach = harness.reattach_with("phone", &[("b", 1), ("a", 1)]);
    assert_eq!(harness.attach_with(reattach.clone()).1, ["phone: progress a 2"]);
    // A key without a step is treated as if no progress had been sent.
    reattach.greeting = match reattach.greeting {
        Greeting::Again { window, is_caught_up, .. } => Greeting::Again { window, steps: vec![1], is_caught_up },
        Greeting::Hello => unreachable!("a reattach has no hello greeting"),
    };
    assert_eq!(harness.attach_with(reattach).1, ["phone: progress a 2"]);
}

#[test]
fn changed_window_is_sent_once() {
    let mut harness = Harness::new();
    harness.attach("phone");
    let before = harness.reattach("phone");
    harness.take_over();
    harness.now += 24 * HOUR;
    assert_eq!(harness.attach_with(before.clone()).1, ["phone: window"]);
    assert!(harness.attach_with(harness.reattach("phone")).1.is_empty());
    // Here the connection stays attached, and the window closes during the reattach command itself.
    let before = harness.reattach("phone");
    harness.publish(engagement("a"));
    harness.now += 24 * HOUR;
    let open = vec![harness.key("a")];
    assert_eq!(harness.attach_with(Attach { open, ..before }).1, ["phone: window", "phone: withdraw a Expired"]);
}

#[test]
fn missing_caught_up_is_sent() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.take_over();
    let window = harness.ledger.user(&harness.user).unwrap().window.map(|window| window.id);
    let greeting = Greeting::Again { window, steps: Vec::new(), is_caught_up: false };
    let effects = harness.attach_with(Attach { greeting, ..harness.reattach("phone") }).1;
    assert_eq!(effects, ["phone: offer a #1 step 1/1", "phone: caught up"]);
}

#[test]
fn reattach_applies_acks_first() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.take_over();
    let acks = vec![harness.build_ack("a", 0, None)];
    let (reply, effects) = harness.attach_with(Attach { acks, ..harness.reattach("phone") });
    let AttachReply::Attached { acks, .. } = reply else { panic!("not attached: {reply:?}") };
    assert_eq!(acks.iter().map(confirmed).collect::<Vec<_>>(), ["Completed 0/1 yours"]);
    assert!(effects.is_empty(), "{effects:?}");
}

#[test]
fn older_connection_never_replaces_a_newer_one() {
    let mut harness = Harness::new();
    harness.attach("phone");
    let earlier = harness.reattach("phone");
    harness.attach("phone");
    harness.publish(engagement("a"));
    let reattach = Command::Attach { user: harness.user.clone(), attach: earlier };
    let replaced = engage::ledger::Reply::Attach(AttachReply::Replaced);
    for _ in 0..2 {
        let applied = harness.apply(reattach.clone());
        assert_eq!((applied.reply, applied.effects.len()), (replaced.clone(), 0));
        // The second iteration runs while the newer connection is on a lease.
        harness.take_over();
    }
    assert_eq!(harness.devices(), ["phone/2 until 10000"]);
    assert!(harness.attach_with(harness.reattach_with("phone", &[("a", 0)])).1.is_empty());
}

#[test]
fn delayed_hello_does_not_replace_a_newer_connection() {
    let mut harness = Harness::new();
    harness.attach("phone");
    let earlier = harness.hello("phone");
    harness.advance(100);
    let late = |waited| Attach { waited: Millis(waited), ..earlier.clone() };
    assert_eq!(harness.attach_with(late(101)), (AttachReply::Late, Vec::new()));
    assert_eq!(harness.devices(), ["phone/1"]);
    // A hello that arrived after the current connection replaces it, however long it was delayed.
    assert!(matches!(harness.attach_with(late(100)).0, AttachReply::Attached { .. }));
    assert_eq!(harness.devices(), ["phone/2"]);
}

#[test]
fn reattach_after_the_lease_keeps_the_connections_age() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.take_over();
    harness.advance(20_000);
    assert!(harness.devices().is_empty(), "the lease has expired");
    let reattach = Attach { waited: Millis(20_000), ..harness.reattach("phone") };
    assert!(matches!(harness.attach_with(reattach).0, AttachReply::Attached { .. }));
    // The client reconnected 300 ms ago, while the edge of its old connection was partitioned.
    let new_hello = Attach { waited: Millis(300), ..harness.hello("phone") };
    assert!(matches!(harness.attach_with(new_hello).0, AttachReply::Attached { .. }));
    assert_eq!(harness.devices(), ["phone/2"]);
}

#[test]
fn reattach_keeps_the_visibility_order() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.advance(1_000);
    harness.attach("phone");
    harness.take_over();
    assert!(harness.attach_with(harness.reattach("phone")).1.is_empty());
    assert!(harness.attach_with(harness.reattach("laptop")).1.is_empty());
    assert_eq!(harness.publish_with_effects(engagement("a")).1, ["phone: offer a #1 step 1/1"]);
    let connected_at: Vec<u64> = harness.ledger.user(&harness.user).unwrap().devices.iter().map(|device| device.connected_at.0).collect();
    assert_eq!(connected_at, [1_000_000, 1_001_000]);
    // A broken link is not a change of visibility, even for a device that held nothing.
    harness.lose("laptop");
    assert!(harness.attach_with(harness.reattach("laptop")).1.is_empty());
    assert_eq!(harness.publish_with_effects(engagement("b")).1, ["phone: offer b #1 step 1/1"]);
}

#[test]
fn reattach_after_the_lease_ranks_behind_other_devices() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.attach("laptop");
    harness.lose("laptop");
    harness.advance(10_000);
    assert!(harness.attach_with(harness.reattach("laptop")).1.is_empty());
    assert_eq!(harness.publish_with_effects(engagement("a")).1, ["phone: offer a #1 step 1/1"]);
    assert_eq!(harness.hide("phone"), ["phone: withdraw a Moved", "laptop: offer a #2 step 1/1"]);
    harness.hide("laptop");
    harness.show("phone");
    assert!(harness.show("laptop").is_empty());
    assert_eq!(harness.publish_with_effects(engagement("b")).1, ["laptop: offer b #1 step 1/1"]);
}

#[test]
fn reattach_applies_a_changed_visibility() {
    let mut harness = Harness::new();
    harness.attach_hidden("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.take_over();
    assert!(harness.attach_with(harness.reattach("laptop")).1.is_empty());
    assert!(harness.attach_with(harness.reattach_with("phone", &[("a", 0)])).1.is_empty());
    assert_eq!(harness.publish_with_effects(engagement("b")).1, ["laptop: offer b #1 step 1/1"]);
    harness.take_over();
    let hidden = Attach { visibility: Visibility::Hidden, ..harness.reattach_with("phone", &[("a", 0)]) };
    assert!(harness.attach_with(hidden).1.is_empty());
    let effects = harness.attach_with(harness.reattach_with("laptop", &[("b", 0)])).1;
    assert_eq!(effects, ["phone: withdraw a Moved", "laptop: offer a #2 step 1/1"]);
}

#[test]
fn lost_offer_to_a_hidden_device_waits_and_is_not_counted() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(Engagement { max_offers: 1, ..engagement("a") });
    harness.take_over();
    assert!(harness.attach_with(Attach { visibility: Visibility::Hidden, ..harness.reattach("phone") }).1.is_empty());
    assert_eq!(harness.show("phone"), ["phone: offer a #1 step 1/1"]);
}

#[test]
fn delivery_moves_only_after_a_possibly_lost_withdraw_arrives() {
    let moved = || {
        let mut harness = Harness::new();
        harness.attach("phone");
        harness.publish(engagement("a"));
        harness.attach("laptop");
        assert_eq!(harness.hide("phone"), ["phone: withdraw a Moved", "laptop: offer a #2 step 1/1"]);
        harness.take_over();
        // The owner may have crashed before sending these messages, so the phone may still show the delivery (G5).
        assert!(harness.attach_with(harness.reattach("laptop")).1.is_empty());
        harness
    };
    let mut harness = moved();
    let hidden = Attach { visibility: Visibility::Hidden, ..harness.reattach_with("phone", &[("a", 0)]) };
    assert_eq!(harness.attach_with(hidden).1, ["phone: withdraw a Moved", "laptop: offer a #2 step 1/1"]);
    let mut harness = moved();
    assert_eq!(harness.close("phone"), ["laptop: offer a #2 step 1/1"]);
    let mut harness = moved();
    assert!(harness.advance(9_999).is_empty());
    assert_eq!(harness.advance(1), ["laptop: offer a #2 step 1/1"]);
}

#[test]
fn snoozed_delivery_waits_for_a_lost_holders_lease() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(Engagement { snooze: Some(ms(2_000)), ..engagement("a") });
    harness.lose("phone");
    harness.dismiss("laptop", "a");
    assert!(harness.advance(9_999).is_empty());
    assert_eq!(harness.advance(1), ["laptop: offer a #2 step 1/1"]);
}

#[test]
fn repeated_hello_is_idempotent() {
    let mut harness = Harness::new();
    harness.publish(Engagement { max_offers: 1, ..tour("a", 3) });
    harness.publish(tour("b", 3));
    harness.attach("laptop");
    harness.lose("laptop");
    harness.advance(60_000);
    let hello = Attach { open: vec![harness.key("b")], acks: vec![harness.build_ack("b", 1, None)], ..harness.hello("phone") };
    harness.publish(engagement("c"));
    let first = harness.attach_with(hello.clone());
    assert_eq!(first.1, ["phone: offer c #1 step 1/1", "phone: caught up"]);
    harness.take_over();
    let reattach = harness.attach_with(hello);
    assert_eq!(reattach.0, first.0);
    // The first reply may have been lost, along with progress from other devices, so the step is sent.
    assert_eq!(reattach.1, ["phone: progress b 1", "phone: offer c #1 step 1/1", "phone: caught up"]);
}

#[test]
fn repeated_hello_keeps_the_visibility_order() {
    let mut harness = Harness::new();
    let hello = harness.hello("phone");
    harness.attach_with(hello.clone());
    harness.attach("laptop");
    assert_eq!(harness.attach_with(hello).1, ["phone: caught up"]);
    assert_eq!(harness.publish_with_effects(engagement("a")).1, ["laptop: offer a #1 step 1/1"]);
}

#[test]
fn reattach_respects_the_in_flight_and_device_limits() {
    let mut harness = Harness::with_settings(Settings { devices_max: 1, ..Settings::default() });
    harness.attach_with(Attach { max_in_flight: 1, ..harness.hello("phone") });
    harness.publish(engagement("a"));
    harness.publish(engagement("b"));
    harness.take_over();
    let reattach = Attach { max_in_flight: 1, ..harness.reattach("phone") };
    assert_eq!(harness.attach_with(reattach.clone()).1, ["phone: offer a #1 step 1/1"]);
    harness.lose("phone");
    harness.attach("laptop");
    assert_eq!(harness.attach_with(reattach).0, AttachReply::TooManyDevices { acks: vec![] });
}

#[test]
fn reattach_of_an_erased_user_succeeds() {
    let mut harness = Harness::new();
    harness.attach("phone");
    let reattach = harness.reattach("phone");
    harness.apply(Command::Forget { user: harness.user.clone() });
    let (reply, effects) = harness.attach_with(reattach);
    assert!(attached(&reply));
    assert_eq!(effects, ["phone: window"]);
}

#[test]
fn close_ends_a_lease_immediately() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.take_over();
    harness.attach_with(harness.reattach("laptop"));
    // Losing the connection does not extend a running lease.
    harness.now += 1_000;
    harness.lose("phone");
    assert_eq!(harness.devices(), ["laptop/1", "phone/2 until 9000"]);
    assert_eq!(harness.close("phone"), ["laptop: offer a #2 step 1/1"]);
    let (user, device) = (harness.user.clone(), harness.hello("laptop").device);
    let stale = harness.reattach("phone").connection;
    harness.apply(Command::Detach { user, device, connection: stale, departure: Departure::Closed });
    assert_eq!(harness.devices(), ["laptop/1"]);
}

#[test]
fn lost_withdraw_after_a_hello_blocks_the_next_offer() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.lose("phone");
    harness.advance(10_000);
    let hello = Attach { open: vec![harness.key("a")], ..harness.hello("phone") };
    assert_eq!(harness.attach_with(hello).1, ["phone: withdraw a Moved", "phone: caught up"]);
    harness.take_over();
    assert!(harness.attach_with(harness.reattach_with("laptop", &[("a", 0)])).1.is_empty());
    assert_eq!(harness.attach("tablet"), ["tablet: caught up"]);
    assert!(harness.close("laptop").is_empty(), "the phone may still show the delivery");
    let hidden = Attach { visibility: Visibility::Hidden, ..harness.reattach_with("phone", &[("a", 0)]) };
    assert_eq!(harness.attach_with(hidden).1, ["phone: withdraw a Moved", "tablet: offer a #3 step 1/1"]);
}

#[test]
fn lost_withdraw_to_a_hidden_holder_blocks_the_next_offer() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.lose("phone");
    harness.advance(60_000);
    harness.attach("laptop");
    harness.hide("laptop");
    let hello = Attach { open: vec![harness.key("a")], ..harness.hello("phone") };
    assert_eq!(harness.attach_with(hello).1, ["laptop: withdraw a Moved", "phone: caught up"]);
    harness.take_over();
    assert!(harness.attach_with(harness.reattach_with("phone", &[("a", 0)])).1.is_empty());
    assert_eq!(harness.attach("tablet"), ["tablet: caught up"]);
    assert!(harness.close("phone").is_empty(), "the laptop may still show the delivery");
    let hidden = Attach { visibility: Visibility::Hidden, ..harness.reattach_with("laptop", &[("a", 0)]) };
    assert_eq!(harness.attach_with(hidden).1, ["laptop: withdraw a Moved", "tablet: offer a #3 step 1/1"]);
}

#[test]
fn key_held_without_an_offer_is_offered_once_off_screen() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.lose("phone");
    harness.advance(60_000);
    assert!(harness.attach_with(harness.reattach_with("phone", &[("a", 0)])).1.is_empty());
    // No offer was sent, so none was lost. The edge must have withdrawn the key.
    harness.take_over();
    assert_eq!(harness.attach_with(harness.reattach("phone")).1, ["phone: offer a #2 step 1/1"]);
    assert_eq!(harness.ledger.outcomes().total(OutcomeKind::Offered), 2);
}
