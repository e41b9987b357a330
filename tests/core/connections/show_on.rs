//! Device conditions: `show_on` selects devices by the context in their hello.

use bytes::Bytes;
use engage::ledger::Command;
use engage::ledger::campaign::{Audience, CampaignSpec};
use engage::ledger::model::command::Attach;
use engage::ledger::model::engagement::{Engagement, Payload, Scope, Targets};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::reads::explain::Cause;
use engage::ledger::targeting::condition::Condition;
use engage::ledger::targeting::device::DeviceContext;
use serde_json::json;

use crate::audience::targeting::explain;
use crate::campaign::campaigns::{id, nps, put};
use crate::campaign::responses::reload;
use crate::delivery::merges::{merge, user, visitor};
use crate::harness::*;

pub fn context(platform: &str) -> DeviceContext {
    DeviceContext::from_json(json!({"platform": platform, "app_version": "2.1.0"}).as_object().unwrap())
}

pub fn mobile_only(engagement: Engagement) -> Engagement {
    Engagement { show_on: Condition::parse(r#"{"platform":{"$in":["ios","android"]}}"#).ok(), fingerprint: 2, ..engagement }
}

fn mobile_campaign() -> CampaignSpec {
    CampaignSpec { engagement: mobile_only(nps().engagement), ..nps() }
}

/// Connects a device that is named after its platform.
fn connect(harness: &mut Harness, platform: &str) -> Vec<String> {
    harness.attach_with(Attach { context: context(platform), ..harness.hello(platform) }).1
}

#[test]
fn active_device_is_chosen_per_delivery() {
    let mut harness = Harness::new();
    connect(&mut harness, "ios");
    harness.attach("laptop");
    reload(&mut harness);
    assert_eq!(harness.publish_with_effects(mobile_only(tour("rate", 2))).1, ["ios: offer rate #1 step 1/2"]);
    assert_eq!(harness.publish_with_effects(tour("any", 2)).1, ["laptop: offer any #1 step 1/2"]);
    assert_eq!(harness.hide("ios"), [""; 0], "the laptop cannot take it");
    reload(&mut harness);
    assert_eq!(connect(&mut harness, "android"), ["ios: withdraw rate Moved", "android: offer rate #2 step 1/2", "android: caught up"]);
}

#[test]
fn other_devices_get_no_copy_and_cannot_claim_one() {
    for engagement in [Engagement { targets: Targets::All, ..tour("rate", 2) }, Engagement { scope: Scope::Device, ..tour("rate", 2) }] {
        let mut harness = Harness::new();
        harness.attach("laptop");
        connect(&mut harness, "ios");
        assert_eq!(harness.publish_with_effects(mobile_only(engagement)).1, ["ios: offer rate #1 step 1/2"]);
        assert_eq!(harness.ledger.deliveries(&harness.user, 0, 10).len(), 1);
        let effects = harness.attach_with(Attach { open: vec![harness.key("rate")], ..harness.hello("tablet") }).1;
        assert!(effects[0].starts_with("tablet: withdraw rate"), "{effects:?}");
    }
}

#[test]
fn campaign_waits_for_a_matching_device() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    assert_eq!(put(&mut harness, mobile_campaign()), [""; 0]);
    let (cause, detail) = explain(&harness);
    assert!(cause == Cause::Device && detail.contains("On device laptop, platform is"), "{cause:?}: {detail}");
    let is_quiet = |harness: &Harness, context| {
        let hello = Command::Attach { user: harness.user.clone(), attach: Attach { context, ..harness.hello("laptop") } };
        harness.ledger.quiet_window(&hello, LedgerTime(harness.now)).is_some()
    };
    assert!(is_quiet(&harness, DeviceContext::default()) && !is_quiet(&harness, context("ios")));
    assert_eq!(connect(&mut harness, "ios"), ["ios: offer nps #1 step 1/3", "ios: caught up"]);
    assert_eq!(harness.close("ios"), [""; 0]);
    assert_eq!(explain(&harness).0, Cause::Device);
    assert_eq!(put(&mut harness, nps()), ["laptop: offer nps #2 step 1/3 of 2"], "an edit removes the condition");
}

#[test]
fn listed_delivery_keeps_its_condition_through_a_merge() {
    let mut harness = visitor();
    put(&mut harness, CampaignSpec { audience: Audience::Listed, ..mobile_campaign() });
    harness.apply(Command::List { user: user("anon"), campaign: id() });
    harness.publish(mobile_only(tour("rate", 2)));
    merge(&mut harness);
    assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
    assert_eq!(connect(&mut harness, "ios"), ["ios: offer nps #1 step 1/3", "ios: offer rate #1 step 1/2", "ios: caught up"]);
}

#[test]
fn tour_campaign_defaults_to_the_web() {
    let tour = Engagement { payload: Payload(Bytes::from_static(br#"{"kind":"tour"}"#)), ..nps().engagement };
    let mut harness = Harness::with_version(Version::SEVENTH, Settings::default());
    put(&mut harness, CampaignSpec { engagement: tour.clone(), ..nps() });
    harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    assert_eq!(connect(&mut harness, "ios"), ["ios: caught up"]);
    let tested = harness.apply(Command::Test { user: harness.user.clone(), campaign: id() });
    assert_eq!(tested.effects, []);
    let anywhere = Engagement { show_on: Condition::parse("{}").ok(), fingerprint: 2, ..tour };
    assert_eq!(put(&mut harness, CampaignSpec { engagement: anywhere, ..nps() }), ["ios: offer nps #1 step 1/3 of 2"]);
}

#[test]
fn checklist_defaults_to_the_web_from_rule_version_9() {
    for (version, line_count) in [(Version::EIGHTH, 2), (Version::NEWEST, 1)] {
        let checklist = Engagement { payload: Payload(Bytes::from_static(br#"{"kind":"engage.checklist"}"#)), ..nps().engagement };
        let mut harness = Harness::with_version(version, Settings::default());
        put(&mut harness, CampaignSpec { engagement: checklist, ..nps() });
        assert_eq!(connect(&mut harness, "ios").len(), line_count, "{version:?}");
    }
}

#[test]
fn reconnecting_device_receives_ticks_made_elsewhere() {
    let payload = Payload(Bytes::from_static(br#"{"kind":"engage.checklist"}"#));
    let mut harness = Harness::new();
    put(&mut harness, CampaignSpec { engagement: Engagement { payload, targets: Targets::All, ..nps().engagement }, ..nps() });
    harness.attach("laptop");
    harness.attach("desktop");
    harness.lose("laptop");
    let tick = harness.build_ack("nps", 0, Some(r#"{"team":true}"#));
    harness.ack_with("desktop", tick);
    let hello = Attach { open: vec![harness.key("nps")], ..harness.hello("laptop") };
    let lines = harness.attach_with(hello).1;
    assert!(lines[0].starts_with("laptop: progress nps 0"), "{lines:?}");
}
