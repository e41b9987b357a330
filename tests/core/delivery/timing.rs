//! The timing that follows an offer: urgency, the rest of the `ttl`, and whether an edit can extend the lifetime.

use engage::ledger::Command;
use engage::ledger::campaign::CampaignSpec;
use engage::ledger::model::effect::{Action, OfferTiming};
use engage::ledger::model::engagement::Engagement;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;

use crate::campaign::campaigns::{nps, put};
use crate::harness::*;

const FIVE_MINUTES: Millis = Millis(300_000);

/// Connects a device, and returns the timing of its only offer.
fn timing_of_offer(harness: &mut Harness) -> Option<OfferTiming> {
    let attach = Command::AttachWithUse { user: harness.user.clone(), attach: harness.hello("phone"), idle: Millis(0) };
    timing_after(harness, attach)
}

fn timing_after(harness: &mut Harness, attach: Command) -> Option<OfferTiming> {
    let effects = harness.apply(attach).effects;
    assert!(matches!(effects[0].action, Action::Offer(_)), "{effects:?}");
    if let Action::OfferTiming(timing) = effects[1].action { Some(timing) } else { None }
}

#[test]
fn urgency_needs_top_priority_and_a_short_lifetime() {
    let longer = Some(Millis(FIVE_MINUTES.0 + 1));
    for (priority, window, ttl, is_urgent) in [
        (100, Some(FIVE_MINUTES), None, true),
        (100, longer, Some(FIVE_MINUTES), true),
        (100, longer, longer, false),
        (100, None, None, false),
        (99, Some(FIVE_MINUTES), None, false),
    ] {
        // A short session window makes nothing urgent.
        let mut harness = Harness::with_settings(Settings { window_length: Millis(60_000), ..Settings::default() });
        harness.publish(Engagement { priority, window, ttl, ..engagement("a") });
        assert_eq!(timing_of_offer(&mut harness), Some(OfferTiming { is_urgent, ttl_left: ttl, has_fixed_lifetime: true }));
    }
}

#[test]
fn ttl_counts_from_the_publish_and_may_outlast_the_window() {
    let mut harness = Harness::new();
    harness.publish(Engagement { window: Some(Millis(10_000)), ttl: Some(Millis(30_000)), ..engagement("a") });
    harness.advance(4_000);
    assert_eq!(timing_of_offer(&mut harness).unwrap().ttl_left, Some(Millis(26_000)));
}

#[test]
fn expires_at_counts_as_a_ttl_from_the_publish() {
    for (left_ms, is_urgent) in [(FIVE_MINUTES.0, true), (FIVE_MINUTES.0 + 1, false)] {
        let mut harness = Harness::new();
        harness.publish(Engagement { priority: 100, expires_at: Some(LedgerTime(harness.now + left_ms)), ..engagement("a") });
        harness.advance(4_000);
        let ttl_left = Some(Millis(left_ms - 4_000));
        assert_eq!(timing_of_offer(&mut harness), Some(OfferTiming { is_urgent, ttl_left, has_fixed_lifetime: true }));
    }
}

#[test]
fn campaign_may_be_urgent_but_has_no_fixed_lifetime() {
    let mut harness = Harness::new();
    put(&mut harness, CampaignSpec { engagement: Engagement { priority: 100, ttl: Some(FIVE_MINUTES), ..nps().engagement }, ..nps() });
    assert_eq!(
        timing_of_offer(&mut harness),
        Some(OfferTiming { is_urgent: true, ttl_left: Some(FIVE_MINUTES), has_fixed_lifetime: false })
    );

    let mut harness = Harness::new();
    put(&mut harness, nps());
    assert_eq!(timing_of_offer(&mut harness), None);
}

#[test]
fn older_client_gets_no_fixed_lifetime_and_older_rules_no_timing() {
    let ttl = Some(FIVE_MINUTES);
    let only_ttl = OfferTiming { ttl_left: ttl, ..OfferTiming::default() };
    for (version, expected) in [(Version::NEWEST, Some(only_ttl)), (Version(12), None)] {
        let mut harness = Harness::with_version(version, Settings::default());
        harness.publish(Engagement { ttl, ..engagement("a") });
        let attach = Command::Attach { user: harness.user.clone(), attach: harness.hello("phone") };
        assert_eq!(timing_after(&mut harness, attach), expected);
    }
}
