//! Multiple devices: choosing the holder, leases, and the keys and acks in a hello (G5, G9).

use crate::harness::*;
use engage::ledger::Command;
use engage::ledger::model::command::{Attach, Visibility};
use engage::ledger::model::engagement::{Engagement, Targets};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::AttachReply;

fn to_all(id: &str) -> Engagement {
    Engagement { targets: Targets::All, ..tour(id, 3) }
}

#[test]
fn offer_goes_to_the_most_recently_visible_device() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.attach("laptop");
    assert_eq!(harness.publish_with_effects(engagement("a")).1, ["laptop: offer a #1 step 1/1"]);
    harness.hide("phone");
    harness.show("phone");
    assert_eq!(harness.publish_with_effects(engagement("b")).1, ["phone: offer b #1 step 1/1"]);
    // A device that is already visible does not move to the front.
    harness.show("laptop");
    assert_eq!(harness.publish_with_effects(engagement("c")).1, ["phone: offer c #1 step 1/1"]);
}

#[test]
fn visible_holder_keeps_the_delivery() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(engagement("a"));
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
}

#[test]
fn hidden_holder_keeps_the_delivery_until_another_device_is_visible() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(tour("a", 3));
    harness.ack("phone", "a", 1);
    assert!(harness.hide("phone").is_empty());
    assert_eq!(harness.attach("laptop"), ["phone: withdraw a Moved", "laptop: offer a #2 step 2/3", "laptop: caught up"]);
    assert!(harness.show("phone").is_empty());
}

#[test]
fn hiding_moves_the_delivery_to_a_visible_device() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.attach("laptop");
    assert_eq!(harness.hide("phone"), ["phone: withdraw a Moved", "laptop: offer a #2 step 1/1"]);
}

#[test]
fn late_ack_from_a_replaced_connection_updates_its_successor() {
    let mut harness = Harness::new();
    harness.attach("phone");
    let earlier = harness.by("phone");
    harness.publish(tour("a", 3));
    harness.publish(Engagement { snooze: Some(ms(60_000)), ..engagement("b") });
    harness.publish(engagement("c"));
    harness.attach("phone");
    assert_eq!(harness.ack_by(earlier.clone(), harness.build_ack("a", 1, None)).1, ["phone: progress a 1"]);
    assert_eq!(harness.ack_by(earlier.clone(), harness.build_ack("a", 3, None)).1, ["phone: withdraw a DoneElsewhere"]);
    assert_eq!(harness.dismiss_by(earlier.clone(), "b").1, ["phone: withdraw b Moved"]);
    assert_eq!(harness.dismiss_by(earlier, "c").1, ["phone: withdraw c DoneElsewhere"]);
}

#[test]
fn offer_waits_for_a_visible_device() {
    let mut harness = Harness::new();
    harness.publish(engagement("a"));
    assert_eq!(harness.attach_hidden("phone"), ["phone: caught up"]);
    assert_eq!(harness.show("phone"), ["phone: offer a #1 step 1/1"]);
}

#[test]
fn close_releases_deliveries_immediately() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    assert_eq!(harness.close("phone"), ["laptop: offer a #2 step 1/1"]);
}

#[test]
fn lost_connection_keeps_its_deliveries_for_the_lease() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    assert!(harness.lose("phone").is_empty());
    assert!(harness.advance(9_999).is_empty());
    assert_eq!(harness.advance(1), ["laptop: offer a #2 step 1/1"]);
}

#[test]
fn reconnect_within_the_lease_keeps_an_open_key() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.lose("phone");
    harness.advance(5_000);
    let open = vec![harness.key("a")];
    assert_eq!(harness.attach_with(Attach { open, ..harness.hello("phone") }).1, ["phone: caught up"]);
    assert!(harness.advance(60_000).is_empty());
    assert_eq!(confirmed(&harness.ack("phone", "a", 0).0), "Completed 0/1 yours");
}

#[test]
fn reconnect_within_the_lease_is_offered_a_missing_key() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.lose("phone");
    assert_eq!(harness.attach("phone"), ["phone: offer a #2 step 1/1", "phone: caught up"]);
}

#[test]
fn reconnect_after_the_lease_loses_a_key_held_elsewhere() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.lose("phone");
    harness.advance(10_000);
    let open = vec![harness.key("a")];
    let effects = harness.attach_with(Attach { open, ..harness.hello("phone") }).1;
    assert_eq!(effects, ["phone: withdraw a Moved", "phone: caught up"]);
}

#[test]
fn reconnect_after_the_lease_keeps_a_key_without_a_holder() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(tour("a", 3));
    harness.ack("phone", "a", 1);
    harness.lose("phone");
    harness.advance(60_000);
    let open = vec![harness.key("a")];
    assert_eq!(harness.attach_with(Attach { open: open.clone(), ..harness.hello("phone") }).1, ["phone: caught up"]);
    harness.lose("phone");
    harness.advance(60_000);
    let hidden = Attach { open, visibility: Visibility::Hidden, ..harness.hello("phone") };
    assert_eq!(harness.attach_with(hidden).1, ["phone: caught up"]);
}

#[test]
fn visible_device_claims_an_open_key_from_a_hidden_holder() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(tour("a", 3));
    harness.lose("phone");
    harness.advance(60_000);
    harness.attach("laptop");
    harness.ack("laptop", "a", 1);
    harness.hide("laptop");
    let open = vec![harness.key("a")];
    let effects = harness.attach_with(Attach { open, ..harness.hello("phone") }).1;
    assert_eq!(effects, ["laptop: withdraw a Moved", "phone: progress a 1", "phone: caught up"]);
}

#[test]
fn settled_and_unknown_keys_in_a_hello_are_withdrawn() {
    let mut harness = Harness::new();
    for id in ["done", "gone", "old"] {
        harness.publish(engagement(id));
    }
    harness.attach("phone");
    harness.ack("laptop", "done", 0);
    harness.withdraw("gone");
    let mut open = vec![harness.key("gone"), harness.key("done"), harness.key("old")];
    open[2].id = engagement("unheard").id;
    let effects = harness.attach_with(Attach { open, ..harness.hello("phone") }).1;
    let order = ["phone: withdraw gone Withdrawn", "phone: withdraw done DoneElsewhere", "phone: withdraw unheard Expired"];
    assert_eq!(effects[0], "phone/1: close replaced");
    assert_eq!(effects[1..4], order);
    assert_eq!(effects[4..], ["phone: offer old #2 step 1/1", "phone: caught up"]);
}

#[test]
fn acks_in_a_hello_are_applied_before_offers() {
    let mut harness = Harness::new();
    harness.publish(engagement("a"));
    harness.publish(tour("b", 3));
    harness.attach("phone");
    harness.close("phone");
    let acks = vec![harness.build_ack("a", 0, None), harness.build_ack("b", 2, Some("2"))];
    let (reply, effects) = harness.attach_with(Attach { acks, ..harness.hello("phone") });
    let AttachReply::Attached { acks, .. } = reply else { panic!("not attached") };
    let acks: Vec<String> = acks.iter().map(confirmed).collect();
    assert_eq!(acks, ["Completed 0/1 yours", "InProgress 2/3"]);
    assert_eq!(effects, ["phone: offer b #2 step 3/3 2", "phone: caught up"]);
}

#[test]
fn first_settling_ack_wins_when_targeting_all_devices() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.attach_hidden("laptop");
    let effects = harness.publish_with_effects(to_all("a")).1;
    assert_eq!(effects, ["phone: offer a #1 step 1/3", "laptop: offer a #2 step 1/3"]);
    let ack = harness.build_ack("a", 1, Some("1"));
    assert_eq!(harness.ack_with("laptop", ack).1, ["phone: progress a 1 1"]);
    assert_eq!(harness.attach("tablet"), ["tablet: offer a #3 step 2/3 1", "tablet: caught up"]);
    let (reply, effects) = harness.ack("phone", "a", 3);
    assert_eq!(confirmed(&reply), "Completed 3/3 yours");
    assert_eq!(effects, ["laptop: withdraw a DoneElsewhere", "tablet: withdraw a DoneElsewhere"]);
    assert_eq!(confirmed(&harness.ack("laptop", "a", 3).0), "Completed 3/3");
}

#[test]
fn ack_from_another_device_counts_and_updates_the_holder() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(tour("a", 3));
    assert_eq!(harness.ack("laptop", "a", 1).1, ["phone: progress a 1"]);
    assert_eq!(harness.ack("laptop", "a", 3).1, ["phone: withdraw a DoneElsewhere"]);
}

#[test]
fn second_connection_replaces_the_first_and_ignores_its_close() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(engagement("a"));
    let first = harness.hello("phone").connection.number - 1;
    let open = vec![harness.key("a")];
    let effects = harness.attach_with(Attach { open, ..harness.hello("phone") }).1;
    assert_eq!(effects, [format!("phone/{first}: close replaced"), "phone: caught up".to_string()]);
    let stale = engage::ledger::model::ids::ConnectionId { edge: EDGE, number: first };
    let device = harness.hello("phone").device;
    let departure = engage::ledger::model::command::Departure::Closed;
    harness.apply(Command::Detach { user: harness.user.clone(), device, connection: stale, departure });
    assert_eq!(harness.ledger.user(&harness.user).unwrap().devices.len(), 1);
    assert_eq!(harness.publish_with_effects(engagement("b")).1, ["phone: offer b #1 step 1/1"]);
}

#[test]
fn connection_holds_at_most_max_in_flight() {
    let mut harness = Harness::new();
    for id in ["a", "b", "c"] {
        harness.publish(engagement(id));
    }
    let one = Attach { max_in_flight: 1, ..harness.hello("phone") };
    assert_eq!(harness.attach_with(one).1, ["phone: offer a #1 step 1/1", "phone: caught up"]);
    assert_eq!(harness.ack("phone", "a", 0).1, ["phone: offer b #1 step 1/1"]);
    assert_eq!(harness.dismiss("phone", "b").1, ["phone: offer c #1 step 1/1"]);
}

#[test]
fn new_leader_gives_every_connection_a_lease() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(engagement("a"));
    harness.apply(Command::take_over(Settings::default()));
    assert_eq!(harness.devices(), ["laptop/1 until 10000", "phone/2 until 10000"]);
    assert!(harness.publish_with_effects(engagement("b")).1.is_empty());
    assert!(harness.advance(10_000).is_empty());
    assert!(harness.ledger.user(&harness.user).unwrap().devices.is_empty());
}

#[test]
fn reconnecting_device_receives_progress_made_elsewhere() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(tour("tour", 4));
    harness.ack("phone", "tour", 1);
    harness.lose("phone");
    harness.advance(HOUR);
    assert_eq!(harness.attach("laptop"), ["laptop: offer tour #2 step 2/4", "laptop: caught up"]);
    harness.ack("laptop", "tour", 3);
    harness.close("laptop");
    let open = |harness: &Harness| Attach { open: vec![harness.key("tour")], ..harness.hello("phone") };
    let hello = open(&harness);
    assert_eq!(harness.attach_with(hello).1, ["phone: progress tour 3", "phone: caught up"]);
}
