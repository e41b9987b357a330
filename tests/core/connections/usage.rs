//! A delivery stays with its user (S1): the order of devices, grace periods and unattended deliveries.

use engage::ledger::Command;
use engage::ledger::campaign::Change;
use engage::ledger::campaign::options::OnRequest;
use engage::ledger::model::command::{Attach, Departure, Visibility};
use engage::ledger::model::engagement::{Engagement, Targets};
use engage::ledger::model::ids::GroupName;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;

use super::show_on::{context, mobile_only};
use crate::audience::targeting::explain;
use crate::campaign::campaigns::{edited, nps, put};
use crate::campaign::responses::{change, reload};
use crate::delivery::merges::{merge, visitor};
use crate::harness::*;

const GRACE_MS: u64 = 7_000;
const NOTHING: [&str; 0] = [];
const LINK: &str = "engage.link:1";

/// Opens a page, which is a use.
fn open(harness: &mut Harness, device: &str) -> Vec<String> {
    harness.advance(1);
    harness.attach_idle(harness.hello(device), 0)
}

/// Connects a desktop that was used a minute ago, and then a phone that is in use.
fn connect_both(harness: &mut Harness) {
    open(harness, "desktop");
    harness.advance(60_000);
    let phone = Attach { context: context("ios"), ..harness.hello("phone") };
    harness.attach_idle(phone, 0);
}

fn on_phone() -> Harness {
    let mut harness = Harness::new();
    connect_both(&mut harness);
    harness
}

/// Like `on_phone`, and the phone holds a survey.
fn answering_on_phone() -> Harness {
    let mut harness = on_phone();
    assert_eq!(publish(&mut harness, "survey"), ["phone: offer survey #1 step 1/3"]);
    harness
}

/// The survey has moved to the desktop, while the phone is hidden.
fn moved_to_desktop() -> Harness {
    let mut harness = answering_on_phone();
    harness.hide("phone");
    assert_eq!(harness.advance(GRACE_MS), ["phone: withdraw survey Moved", "desktop: offer survey #2 step 1/3", "phone: report use"]);
    harness
}

fn publish(harness: &mut Harness, id: &str) -> Vec<String> {
    harness.publish_with_effects(tour(id, 3)).1
}

#[test]
fn offers_go_to_the_device_used_last() {
    let mut harness = Harness::new();
    assert_eq!(open(&mut harness, "desktop"), ["desktop: caught up"]);
    assert_eq!(open(&mut harness, "phone"), ["phone: caught up", "desktop: report use"]);
    assert_eq!(publish(&mut harness, "a"), ["phone: offer a #1 step 1/3"]);
    assert_eq!(harness.use_device("desktop"), ["phone: report use"], "a visible holder keeps its delivery");
    assert_eq!(publish(&mut harness, "b"), ["desktop: offer b #1 step 1/3"]);
    assert_eq!(harness.use_device("desktop"), NOTHING, "the phone is asked only once");
}

#[test]
fn reconnect_and_visibility_are_no_use() {
    let mut harness = on_phone();
    harness.hide("desktop");
    harness.show("desktop");
    assert_eq!(publish(&mut harness, "a"), ["phone: offer a #1 step 1/3"]);
    // The ledger forgets the desktop.
    harness.close("desktop");
    harness.advance(1_000);
    assert_eq!(harness.attach_idle(harness.hello("desktop"), 61_000), ["desktop: caught up", "desktop: report use"]);
    assert_eq!(publish(&mut harness, "b"), ["phone: offer b #1 step 1/3"]);
}

#[test]
fn hello_never_lowers_the_last_use() {
    let mut harness = on_phone();
    assert_eq!(harness.attach_idle(harness.hello("phone"), 24 * HOUR), ["phone/2: close replaced", "phone: caught up"]);
    assert_eq!(publish(&mut harness, "a"), ["phone: offer a #1 step 1/3"]);
}

#[test]
fn only_device_is_never_asked_and_has_no_grace_period() {
    let mut harness = Harness::new();
    open(&mut harness, "phone");
    let command = Command::AttachWithUse { user: harness.user.clone(), attach: harness.hello("phone"), idle: Millis(0) };
    assert!(harness.ledger.quiet_window(&command, LedgerTime(harness.now)).is_some());
    publish(&mut harness, "survey");
    let due = harness.ledger.next_due();
    harness.hide("phone");
    harness.close("phone");
    assert!(harness.devices().is_empty());
    assert_eq!(harness.ledger.next_due(), due, "a page view sets no timer");
    assert_eq!(harness.attach_idle(harness.hello("phone"), HOUR), ["phone: offer survey #2 step 1/3", "phone: caught up"]);
}

#[test]
fn hello_beside_another_device_is_not_quiet() {
    let mut harness = on_phone();
    harness.close("phone");
    let command = Command::AttachWithUse { user: harness.user.clone(), attach: harness.hello("desktop"), idle: Millis(0) };
    assert_eq!(harness.ledger.quiet_window(&command, LedgerTime(harness.now)), None);
}

#[test]
fn page_load_keeps_deliveries_and_the_turn() {
    let mut harness = answering_on_phone();
    assert_eq!(harness.hide("phone"), NOTHING);
    assert_eq!(harness.close("phone"), NOTHING);
    assert_eq!(publish(&mut harness, "toast"), NOTHING);
    reload(&mut harness);
    assert_eq!(harness.advance(GRACE_MS - 1), NOTHING);
    let effects = harness.attach_idle(harness.hello("phone"), HOUR);
    assert_eq!(effects, ["phone: offer survey #2 step 1/3", "phone: offer toast #1 step 1/3", "phone: caught up"]);
    assert_eq!(harness.use_device("desktop"), ["phone: report use"], "a page load is no move");
}

#[test]
fn app_switch_keeps_deliveries_and_the_turn() {
    let mut harness = answering_on_phone();
    harness.hide("phone");
    assert_eq!(publish(&mut harness, "toast"), NOTHING);
    let desktop = Attach { open: vec![harness.key("survey")], ..harness.hello("desktop") };
    assert!(harness.attach_idle(desktop, HOUR).contains(&"desktop: withdraw survey Moved".to_owned()), "a stale view takes nothing");
    assert_eq!(harness.advance(5_000), NOTHING);
    assert_eq!(harness.show("phone"), ["phone: offer toast #1 step 1/3"]);
    assert_eq!(harness.advance(GRACE_MS), NOTHING);
}

#[test]
fn close_after_hiding_does_not_restart_the_grace_period() {
    let mut harness = answering_on_phone();
    harness.hide("phone");
    harness.advance(GRACE_MS - 1);
    harness.close("phone");
    assert_eq!(harness.advance(1), ["desktop: offer survey #2 step 1/3"]);
    assert_eq!(harness.devices(), ["desktop/1"]);
}

#[test]
fn hidden_hello_continues_the_grace_period() {
    let mut harness = answering_on_phone();
    harness.close("phone");
    harness.advance(1_000);
    assert_eq!(harness.attach_idle(Attach { visibility: Visibility::Hidden, ..harness.hello("phone") }, 1_000), ["phone: caught up"]);
    assert_eq!(harness.advance(GRACE_MS - 1_001), NOTHING);
    assert_eq!(harness.advance(1), ["desktop: offer survey #2 step 1/3", "phone: report use"]);
}

#[test]
fn use_of_another_device_ends_the_grace_period() {
    let mut harness = answering_on_phone();
    harness.hide("phone");
    let effects = harness.use_device("desktop");
    assert_eq!(effects, ["phone: withdraw survey Moved", "desktop: offer survey #2 step 1/3", "phone: report use"]);
    harness.show("phone");
    assert_eq!(harness.use_device("phone"), ["desktop: report use"], "the use that caused the move counts");

    let mut harness = answering_on_phone();
    harness.close("phone");
    assert_eq!(open(&mut harness, "tablet"), ["tablet: offer survey #2 step 1/3", "tablet: caught up"]);
    assert_eq!(harness.use_device("desktop"), ["tablet: report use"]);
}

#[test]
fn release_ends_the_grace_period() {
    for is_hidden_first in [false, true] {
        let mut harness = answering_on_phone();
        if is_hidden_first {
            harness.hide("phone");
        }
        let effects = harness.set_visibility("phone", Visibility::Released);
        assert_eq!(effects, ["phone: withdraw survey Moved", "desktop: offer survey #2 step 1/3", "phone: report use"]);
        harness.close("phone");
        assert_eq!(publish(&mut harness, "toast"), ["desktop: offer toast #1 step 1/3"]);
    }
}

#[test]
fn only_the_device_used_last_has_a_grace_period() {
    let mut harness = answering_on_phone();
    harness.use_device("desktop");
    assert_eq!(harness.close("phone"), ["desktop: offer survey #2 step 1/3", "desktop: report use"]);
}

#[test]
fn lost_device_keeps_its_turn_and_its_lease() {
    let mut harness = answering_on_phone();
    let lease_ms = harness.ledger.settings().lease.0;
    harness.lose("phone");
    assert_eq!(publish(&mut harness, "toast"), NOTHING);
    assert_eq!(harness.use_device("desktop"), ["desktop: offer toast #1 step 1/3"]);
    assert_eq!(harness.advance(lease_ms - 1), NOTHING);
    assert_eq!(harness.advance(1), ["desktop: offer survey #2 step 1/3", "desktop: report use"]);
}

#[test]
fn missed_probe_ends_the_turn_but_not_the_lease() {
    for is_hidden in [false, true] {
        let mut harness = answering_on_phone();
        if is_hidden {
            harness.hide("phone");
        }
        assert_eq!(harness.detach("phone", Departure::Unresponsive), NOTHING);
        assert_eq!(publish(&mut harness, "toast"), ["desktop: offer toast #1 step 1/3"]);
    }
}

#[test]
fn failover_keeps_the_turn_and_asks_again() {
    let mut harness = on_phone();
    harness.take_over();
    publish(&mut harness, "survey");
    assert_eq!(harness.attach_idle(harness.reattach("desktop"), 60_000), ["desktop: report use"]);
    assert_eq!(harness.attach_idle(harness.reattach("phone"), 0), ["phone: offer survey #1 step 1/3"]);
}

#[test]
fn reattach_repeats_a_lost_use_and_a_lost_release() {
    let mut harness = answering_on_phone();
    harness.advance(20_000);
    assert_eq!(harness.attach_idle(harness.reattach("desktop"), 15_000), ["phone: report use"]);
    assert_eq!(publish(&mut harness, "toast"), ["desktop: offer toast #1 step 1/3"]);

    let mut harness = answering_on_phone();
    let phone = Attach { visibility: Visibility::Released, ..harness.reattach_with("phone", &[("survey", 0)]) };
    assert!(harness.attach_idle(phone, 0).contains(&"desktop: offer survey #2 step 1/3".to_owned()));
}

#[test]
fn deploy_keeps_the_turn_if_the_idle_device_returns_first() {
    let mut harness = on_phone();
    harness.lose("desktop");
    harness.lose("phone");
    publish(&mut harness, "survey");
    harness.advance(1_000);
    assert_eq!(harness.attach_idle(harness.hello("desktop"), 61_000), ["desktop: caught up", "desktop: report use"]);
    assert_eq!(harness.attach_idle(harness.hello("phone"), 1_000), ["phone: offer survey #1 step 1/3", "phone: caught up"]);
}

#[test]
fn unattended_delivery_moves_to_the_next_device_used() {
    let mut harness = moved_to_desktop();
    reload(&mut harness);
    harness.ack("desktop", "survey", 0);
    assert_eq!(harness.show("phone"), NOTHING);
    assert_eq!(harness.use_device("phone"), ["desktop: withdraw survey Moved", "phone: offer survey #3 step 1/3"]);
    assert_eq!(harness.use_device("desktop"), ["phone: report use"]);
}

#[test]
fn use_of_the_holder_keeps_a_moved_delivery() {
    let mut harness = moved_to_desktop();
    harness.use_device("desktop");
    harness.show("phone");
    assert_eq!(harness.use_device("phone"), ["desktop: report use"]);
}

#[test]
fn delivery_stays_unattended_through_a_reload() {
    let mut harness = moved_to_desktop();
    harness.close("desktop");
    let effects = harness.attach_idle(harness.hello("desktop"), HOUR);
    assert_eq!(effects, ["desktop: offer survey #3 step 1/3", "desktop: caught up", "desktop: report use"]);
    harness.show("phone");
    assert_eq!(harness.use_device("phone")[0], "desktop: withdraw survey Moved");
}

#[test]
fn hello_takes_an_unattended_delivery_only_after_a_recent_use() {
    let returning = |idle_ms: u64| {
        let mut harness = moved_to_desktop();
        harness.close("phone");
        harness.advance(60_000);
        harness.attach_idle(Attach { open: vec![harness.key("survey")], ..harness.hello("phone") }, idle_ms)
    };
    assert_eq!(returning(10_000), ["desktop: withdraw survey Moved", "phone: caught up"], "the view stays open");
    assert_eq!(returning(10_001), ["phone: withdraw survey Moved", "phone: caught up", "phone: report use"]);
}

#[test]
fn unattended_delivery_waits_for_a_holder_on_a_lease() {
    let mut harness = moved_to_desktop();
    harness.lose("desktop");
    harness.show("phone");
    assert_eq!(harness.use_device("phone"), NOTHING);
    let effects = harness.attach_idle(harness.reattach_with("desktop", &[("survey", 0)]), HOUR);
    assert_eq!(effects, ["desktop: report use", "phone: report use"]);
}

#[test]
fn unattended_delivery_stays_if_it_could_not_be_offered_again() {
    let after_return = |engagement: Engagement, wait_ms: u64| {
        let mut harness = on_phone();
        harness.publish(engagement);
        harness.ack("phone", "survey", 0);
        assert_eq!(harness.set_visibility("phone", Visibility::Released)[1], "desktop: offer survey #2 step 1/3");
        harness.advance(wait_ms);
        harness.show("phone");
        harness.use_device("phone")
    };
    assert_eq!(after_return(Engagement { max_offers: 2, ..tour("survey", 3) }, 0), NOTHING);
    assert_eq!(after_return(Engagement { window: Some(Millis(60_000)), ..tour("survey", 3) }, 61_000), NOTHING);
}

#[test]
fn show_on_limits_the_turn_and_the_move() {
    let mut harness = on_phone();
    harness.use_device("desktop");
    harness.hide("desktop");
    assert_eq!(harness.publish_with_effects(mobile_only(tour("rate", 2))).1, ["phone: offer rate #1 step 1/2"]);
    harness.attach_idle(Attach { context: context("android"), ..harness.hello("tablet") }, HOUR);
    assert_eq!(harness.close("phone"), ["tablet: offer rate #2 step 1/2"]);
    harness.show("desktop");
    assert_eq!(harness.use_device("desktop"), NOTHING, "the desktop cannot take it, so it is not asked again");
}

#[test]
fn grace_period_holds_the_group_and_no_delivery_for_all() {
    let grouped = |id: &str| Engagement { group: GroupName::parse("g").ok(), ..tour(id, 2) };
    let mut harness = on_phone();
    harness.publish(grouped("first"));
    harness.publish(grouped("second"));
    harness.close("phone");
    assert_eq!(harness.publish_with_effects(Engagement { targets: Targets::All, ..tour("all", 2) }).1, ["desktop: offer all #1 step 1/2"]);
    assert_eq!(harness.advance(GRACE_MS), ["desktop: offer first #2 step 1/2"]);
}

#[test]
fn edit_reaches_the_returning_device_and_pause_prevents_a_move() {
    let mut harness = on_phone();
    put(&mut harness, nps());
    harness.close("phone");
    assert_eq!(put(&mut harness, edited("\"new\"", 9)), NOTHING);
    assert_eq!(open(&mut harness, "phone"), ["phone: offer nps #2 step 1/3 of 2", "phone: caught up"]);
    harness.set_visibility("phone", Visibility::Released);
    change(&mut harness, "nps", Change::Pause(true));
    harness.show("phone");
    assert_eq!(harness.use_device("phone"), NOTHING, "a paused campaign could not be offered again");
}

#[test]
fn explanation_names_the_grace_period() {
    let mut harness = on_phone();
    harness.hide("phone");
    assert_eq!(put(&mut harness, nps()), NOTHING);
    assert_eq!(explain(&harness).1, "it waits a few seconds for the device that the user used last");
}

#[test]
fn request_is_a_use_and_is_attended() {
    let mut spec = nps();
    spec.options.on_request = Some(OnRequest::Once);
    let mut harness = on_phone();
    put(&mut harness, spec);
    publish(&mut harness, "toast");
    harness.close("phone");
    assert_eq!(harness.request("desktop", "nps").1, ["desktop: offer nps #2 step 1/3", "desktop: offer toast #2 step 1/3"]);
    assert_eq!(open(&mut harness, "phone"), ["desktop: withdraw toast Moved", "phone: offer toast #3 step 1/3", "phone: caught up"]);
}

#[test]
fn link_keeps_its_survey_through_an_app_switch() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    open(&mut harness, "desktop");
    open(&mut harness, LINK);
    harness.request(LINK, "nps");
    assert_eq!(harness.hide(LINK), NOTHING);
    assert_eq!(publish(&mut harness, "toast"), ["desktop: offer toast #1 step 1/3"], "a link has no turn for anything else");
    assert_eq!(harness.advance(GRACE_MS)[1], "desktop: offer nps #3 step 1/3");
}

#[test]
fn older_client_is_never_asked_and_becoming_visible_is_its_use() {
    let mut harness = moved_to_desktop();
    assert_eq!(harness.attach("old"), ["desktop: withdraw survey Moved", "old: offer survey #3 step 1/3", "old: caught up"]);
    assert_eq!(harness.use_device("desktop"), NOTHING);
    assert_eq!(harness.use_device("old"), NOTHING);
    assert_eq!(publish(&mut harness, "toast"), ["desktop: offer toast #1 step 1/3"]);
    harness.hide("old");
    assert_eq!(harness.show("old"), ["desktop: withdraw survey Moved", "old: offer survey #5 step 1/3"]);
    assert_eq!(harness.close("old"), ["desktop: offer survey #6 step 1/3"], "it has no grace period");
}

#[test]
fn merge_forgets_the_last_holder() {
    let mut harness = visitor();
    connect_both(&mut harness);
    publish(&mut harness, "survey");
    harness.set_visibility("phone", Visibility::Released);
    merge(&mut harness);
    assert_eq!(harness.attach_idle(harness.hello("tablet"), HOUR), ["tablet: offer survey #3 step 1/3", "tablet: caught up"]);
}

#[test]
fn erasure_and_sign_out_remove_a_device_in_its_grace_period() {
    let mut harness = answering_on_phone();
    harness.close("phone");
    harness.apply(Command::Forget { user: harness.user.clone() });
    assert!(harness.devices().is_empty());
    assert_eq!(harness.advance(GRACE_MS), NOTHING);

    let mut harness = answering_on_phone();
    harness.close("phone");
    harness.apply(Command::SignOut { user: harness.user.clone(), before: 1 });
    assert!(harness.devices().is_empty());
}

#[test]
fn full_ledger_still_follows_use() {
    let mut harness = moved_to_desktop();
    harness.fill_ledger();
    harness.show("phone");
    assert_eq!(harness.use_device("phone"), ["desktop: withdraw survey Moved", "phone: offer survey #3 step 1/3"]);
}

#[test]
fn upgrade_keeps_the_order_of_devices() {
    let mut harness = Harness::with_version(Version(12), Settings::default());
    harness.attach("phone");
    harness.attach("desktop");
    let settings = Settings { version: Version::NEWEST, ..harness.ledger.settings().clone() };
    harness.apply(Command::Upgrade { settings });
    assert_eq!(publish(&mut harness, "a"), ["desktop: offer a #1 step 1/3"]);
}
