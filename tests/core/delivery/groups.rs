//! Frequency control (groups, spacing and deferral), `unseen` outcomes, and revisions of direct publishes.

use crate::campaign::campaigns::{id, nps, put};
use crate::harness::*;
use bytes::Bytes;
use engage::ledger::Command;
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::model::command::Attach;
use engage::ledger::model::engagement::{Engagement, Payload, Scope, Targets};
use engage::ledger::model::ids::GroupName;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::PublishReply;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::model::view::Waits;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};

/// Returns a survey that must be shown at least a week after the previous one.
fn survey(id: &str) -> Engagement {
    let week = Millis(7 * 24 * HOUR);
    let group = Some(GroupName::parse("survey").unwrap());
    Engagement { group, spacing: Some(week), window: Some(Millis(30 * 24 * HOUR)), ..tour(id, 2) }
}

fn waits(harness: &Harness, id: &str) -> Option<Waits> {
    harness.ledger.deliveries(&harness.user, 0, 99).into_iter().find(|view| view.id.as_str() == id).unwrap().waits
}

fn offers(effects: Vec<String>) -> Vec<String> {
    effects.into_iter().filter(|line| line.contains("offer")).collect()
}

#[test]
fn group_shows_one_delivery_at_a_time_with_spacing() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(survey("a"));
    assert!(harness.publish_with_effects(survey("b")).1.is_empty());
    assert_eq!(waits(&harness, "b"), Some(Waits::Group));
    assert_eq!(
        harness.publish_with_effects(engagement("other")).1,
        ["phone: offer other #1 step 1/1"],
        "deliveries outside the group do not wait"
    );
    harness.ack("phone", "a", 1);
    assert!(harness.ack("phone", "a", 2).1.is_empty());
    let shown_at = harness.now;
    assert!(matches!(waits(&harness, "b"), Some(Waits::Spacing(until)) if until.0 == shown_at + 7 * 24 * HOUR));
    assert!(offers(harness.advance(7 * 24 * HOUR - 1)).is_empty());
    assert_eq!(offers(harness.advance(1)), ["phone: offer b #1 step 1/2"]);
}

#[test]
fn spacing_starts_when_the_first_device_shows_the_delivery() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(Engagement { scope: Scope::Device, ..survey("a") });
    harness.ack("phone", "a", 2);
    let shown_at = harness.now;
    harness.publish(survey("b"));
    harness.advance(6 * 24 * HOUR);
    harness.attach("laptop");
    harness.ack("laptop", "a", 2);
    assert!(matches!(waits(&harness, "b"), Some(Waits::Spacing(until)) if until.0 == shown_at + 7 * 24 * HOUR));
}

#[test]
fn longest_waiting_delivery_is_offered_first() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(survey("often"));
    harness.ack("phone", "often", 2);
    harness.publish(survey("rare"));
    for week in 0..3 {
        harness.advance(HOUR);
        harness.publish(survey(&format!("again{week}")));
    }
    assert_eq!(offers(harness.advance(7 * 24 * HOUR)), ["phone: offer rare #1 step 1/2"]);
}

#[test]
fn shown_delivery_skips_spacing_and_a_blocked_one_expires() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(Engagement { snooze: Some(Millis(HOUR)), ..survey("a") });
    harness.ack("phone", "a", 0);
    harness.dismiss("phone", "a");
    harness.publish(Engagement { window: Some(Millis(24 * HOUR)), ..survey("short") });
    assert_eq!(offers(harness.advance(HOUR)), ["phone: offer a #2 step 1/2"]);
    harness.ack("phone", "a", 2);
    harness.advance(24 * HOUR);
    assert_eq!(harness.outcomes().last().unwrap(), "expired short Spacing");
}

#[test]
fn delivery_blocked_by_its_group_expires_as_spacing() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(survey("long"));
    harness.ack("phone", "long", 1);
    harness.publish(Engagement { window: Some(Millis(HOUR)), spacing: None, ..survey("short") });
    harness.advance(HOUR);
    assert_eq!(harness.outcomes().last().unwrap(), "expired short Spacing");
}

#[test]
fn snoozed_delivery_counts_as_shown_without_an_ack() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(Engagement { snooze: Some(Millis(HOUR)), ..survey("a") });
    harness.dismiss("phone", "a");
    assert_eq!(harness.publish_with_effects(Engagement { spacing: None, ..survey("b") }).1, ["phone: offer b #1 step 1/2"]);
    harness.ack("phone", "b", 2);
    assert_eq!(offers(harness.advance(HOUR)), ["phone: offer a #2 step 1/2"]);
}

#[test]
fn delivery_returning_from_a_snooze_does_not_restart_spacing() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(Engagement { snooze: Some(Millis(HOUR)), ..survey("a") });
    harness.dismiss("phone", "a");
    let shown_at = harness.now;
    harness.publish(survey("b"));
    assert_eq!(offers(harness.advance(HOUR)), ["phone: offer a #2 step 1/2"]);
    harness.ack("phone", "a", 2);
    assert_eq!(waits(&harness, "b"), Some(Waits::Spacing(LedgerTime(shown_at + 7 * 24 * HOUR))));
    assert_eq!(offers(harness.advance(7 * 24 * HOUR - HOUR)), ["phone: offer b #1 step 1/2"]);
}

/// Returns a user whose phone has deferred `page` and was then offered `other`.
fn with_deferred(page: Engagement) -> Harness {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(page);
    harness.publish(survey("other"));
    assert_eq!(harness.defer("phone", "page", 1), ["phone: grant page 1", "phone: offer other #1 step 1/2"]);
    harness
}

#[test]
fn deferred_delivery_frees_its_group_and_resumes_after_the_spacing() {
    let mut harness = with_deferred(survey("page"));
    let view = harness.ledger.deliveries(&harness.user, 0, 99).remove(0);
    assert_eq!((view.waits, view.open.unwrap().holders), (Some(Waits::App), Vec::new()));
    assert!(harness.resume("phone", "page", 2).is_empty());
    assert_eq!(waits(&harness, "page"), Some(Waits::Group));
    assert!(harness.ack("phone", "other", 2).1.is_empty());
    assert_eq!(waits(&harness, "page"), Some(Waits::Spacing(LedgerTime(harness.now + 7 * 24 * HOUR))));
    let grant = "phone: grant page 2".to_owned();
    assert!(!harness.advance(7 * 24 * HOUR - 1).contains(&grant));
    assert!(harness.advance(1).contains(&grant));
    assert_eq!(waits(&harness, "page"), None);
}

#[test]
fn grants_and_offers_share_one_priority_order() {
    for (priority, first) in [(1, "phone: offer new #1 step 1/2"), (-1, "phone: grant page 2")] {
        let mut harness = with_deferred(Engagement { spacing: None, ..survey("page") });
        harness.resume("phone", "page", 2);
        harness.publish(Engagement { spacing: None, priority, ..survey("new") });
        assert_eq!(harness.ack("phone", "other", 2).1, [first]);
    }
}

#[test]
fn repeated_request_keeps_the_turn() {
    let mut harness = with_deferred(survey("page"));
    harness.defer("phone", "other", 2);
    assert_eq!(harness.resume("phone", "page", 3), ["phone: grant page 3"]);
    harness.publish(Engagement { priority: 9, ..survey("urgent") });
    assert_eq!(harness.resume("phone", "page", 3), ["phone: grant page 3"]);
}

#[test]
fn deferring_again_cancels_the_request_to_resume() {
    let mut harness = with_deferred(Engagement { spacing: None, ..survey("page") });
    harness.resume("phone", "page", 2);
    harness.defer("phone", "page", 3);
    assert!(harness.ack("phone", "other", 2).1.is_empty());
}

#[test]
fn ack_ends_a_deferral() {
    let mut harness = with_deferred(survey("page"));
    harness.ack("phone", "page", 0);
    assert_eq!(waits(&harness, "page"), None);
}

#[test]
fn group_is_free_only_when_every_holder_has_deferred() {
    let mut harness = Harness::new();
    harness.attach("laptop");
    harness.attach("phone");
    harness.publish(Engagement { targets: Targets::All, ..survey("page") });
    harness.publish(survey("other"));
    assert!(offers(harness.defer("phone", "page", 1)).is_empty());
    assert_eq!(offers(harness.defer("laptop", "page", 1)), ["phone: offer other #1 step 1/2"]);
}

#[test]
fn reconnecting_does_not_bypass_the_spacing() {
    let mut harness = with_deferred(survey("page"));
    harness.ack("phone", "other", 2);
    harness.close("phone");
    harness.attach_with(Attach { open: vec![harness.key("page")], ..harness.hello("phone") });
    assert!(harness.resume("phone", "page", 2).is_empty());
    assert!(matches!(waits(&harness, "page"), Some(Waits::Spacing(_))));
}

#[test]
fn reattach_does_not_resend_a_deferred_offer() {
    let mut harness = with_deferred(survey("page"));
    harness.take_over();
    assert!(harness.attach_with(harness.reattach_with("phone", &[("other", 0)])).1.is_empty());
    assert_eq!(waits(&harness, "page"), Some(Waits::Group));
}

#[test]
fn revision_that_adds_a_group_sends_an_update_and_delays_the_grant() {
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(Engagement { group: None, spacing: None, ..survey("page") });
    harness.defer("phone", "page", 1);
    harness.publish(survey("other"));
    let (_, sent) = harness.publish_with_effects(Engagement { revision: 1, fingerprint: 99, spacing: None, ..survey("page") });
    assert!(matches!(&sent[..], [update] if update.starts_with("phone: update page to 1")), "{sent:?}");
    assert!(harness.resume("phone", "page", 2).is_empty());
    assert_eq!(harness.ack("phone", "other", 2).1, ["phone: grant page 2"]);
}

/// Returns a user whose phone has deferred the campaign `nps` without showing it.
fn with_deferred_campaign() -> Harness {
    let mut harness = Harness::new();
    harness.attach("phone");
    put(&mut harness, nps());
    harness.defer("phone", "nps", 1);
    harness
}

fn set_paused(harness: &mut Harness, is_paused: bool) -> Vec<String> {
    harness.apply(Command::ChangeCampaign { id: id(), change: Change::Pause(is_paused) });
    harness.advance(0)
}

#[test]
fn paused_campaign_delays_the_grant_only_while_unseen() {
    let mut harness = with_deferred_campaign();
    set_paused(&mut harness, true);
    assert!(harness.resume("phone", "nps", 2).is_empty());
    assert_eq!(set_paused(&mut harness, false), ["phone: grant nps 2"]);
    harness.ack("phone", "nps", 1);
    harness.defer("phone", "nps", 3);
    set_paused(&mut harness, true);
    assert_eq!(harness.resume("phone", "nps", 4), ["phone: grant nps 4"]);
}

#[test]
fn excluded_user_gets_a_new_offer_instead_of_a_grant() {
    let mut harness = with_deferred_campaign();
    let audience = Audience::Tags([("plan".to_owned(), ["pro".to_owned()].into())].into());
    put(&mut harness, CampaignSpec { audience, ..nps() });
    assert!(harness.resume("phone", "nps", 2).is_empty());
    let effects = put(&mut harness, nps());
    assert!(matches!(&effects[..], [offer] if offer.starts_with("phone: offer nps #2")), "{effects:?}");
}

#[test]
fn request_without_a_grant_expires_as_spacing() {
    let mut harness = with_deferred(Engagement { window: Some(Millis(HOUR)), ..survey("page") });
    harness.resume("phone", "page", 2);
    harness.advance(HOUR);
    assert_eq!(harness.outcomes().last().unwrap(), "expired page Spacing");
}

#[test]
fn unseen_is_reported_once() {
    let mut harness = Harness::new();
    let urgent = |id: &str| Engagement { unseen_after: Some(Millis(300_000)), ..engagement(id) };
    harness.publish(urgent("absent"));
    harness.advance(299_999);
    assert!(harness.outcomes().is_empty());
    harness.advance(HOUR);
    assert_eq!(harness.outcomes(), ["unseen absent"]);
    harness.attach("phone");
    assert_eq!(confirmed(&harness.ack("phone", "absent", 0).0), "Completed 0/1 yours", "an ack still counts after an unseen outcome");
    harness.publish(urgent("seen"));
    harness.ack("phone", "seen", 0);
    harness.advance(HOUR);
    assert!(!harness.outcomes().contains(&"unseen seen".to_owned()));
}

#[test]
fn snoozed_delivery_is_not_unseen() {
    for steps in [1, 2] {
        let mut harness = Harness::new();
        let (snooze, unseen_after) = (Some(Millis(HOUR)), Some(Millis(HOUR / 2)));
        harness.attach("phone");
        harness.publish(Engagement { snooze, unseen_after, ..tour("nps", steps) });
        harness.dismiss("phone", "nps");
        assert_eq!(harness.advance(2 * HOUR), [format!("phone: offer nps #2 step 1/{steps}")]);
        assert_eq!(harness.outcomes(), Vec::<String>::new());
    }
}

#[test]
fn delivery_waiting_for_its_group_is_not_unseen() {
    let mut harness = Harness::new();
    let urgent = |id: &str| Engagement { unseen_after: Some(Millis(300_000)), ..survey(id) };
    harness.publish(survey("first"));
    harness.attach("phone");
    harness.publish(urgent("turn"));
    harness.advance(HOUR);
    harness.ack("phone", "first", 1);
    harness.close("phone");
    let Some(Waits::Spacing(until)) = waits(&harness, "turn") else { panic!("the delivery is not waiting for its spacing") };
    harness.advance(until.0 - harness.now + 299_999);
    assert!(!harness.outcomes().contains(&"unseen turn".to_owned()), "{:?}", harness.outcomes());
    harness.advance(1);
    assert!(harness.outcomes().contains(&"unseen turn".to_owned()), "{:?}", harness.outcomes());
}

#[test]
fn record_identifies_the_last_revision_from_version_13() {
    for (version, is_recorded) in [(Version(12), false), (Version(13), true)] {
        let mut harness = Harness::with_version(version, Settings::default());
        harness.attach("phone");
        harness.publish(Engagement { revision: 2, fingerprint: 20, ..engagement("toast") });
        harness.ack("phone", "toast", 0);
        for (fingerprint, is_same) in [(20, true), (30, false)] {
            let query = TargetingQuery::HasSettledContent { user: harness.user.clone(), id: engagement("toast").id, fingerprint };
            let reply = harness.ledger.query_targeting(&query, LedgerTime(harness.now));
            assert_eq!(reply, TargetingReply::HasSettledContent(is_recorded.then_some(is_same)));
        }
        let unrevised = Engagement { fingerprint: 10, ..engagement("toast") };
        assert!(matches!(harness.publish(unrevised), PublishReply::Duplicate { .. }), "an older revision is no conflict");
    }
}

#[test]
fn higher_revision_replaces_the_payload_of_an_open_delivery() {
    let with = |revision, text: &'static str| {
        let payload = Payload(Bytes::from_static(text.as_bytes()));
        Engagement { payload, revision, fingerprint: revision + 10, ..tour("tour", 3) }
    };
    let mut harness = Harness::new();
    harness.attach("phone");
    harness.publish(with(0, "1"));
    harness.ack("phone", "tour", 1);
    let (reply, effects) = harness.publish_with_effects(with(2, "2"));
    assert!(matches!(reply, PublishReply::Updated { step: 1, .. }), "{reply:?}");
    assert_eq!(effects, ["phone: update tour to 2: 2"]);
    for older in [with(0, "1"), with(1, "x")] {
        assert!(matches!(harness.publish(older), PublishReply::Duplicate { .. }));
    }
    assert!(matches!(harness.publish(Engagement { fingerprint: 99, ..with(2, "y") }), PublishReply::Different { .. }));
    assert!(matches!(harness.publish(Engagement { steps: 4, ..with(3, "z") }), PublishReply::Different { .. }));
    harness.ack("phone", "tour", 3);
    for settled in [with(4, "late"), with(0, "1")] {
        assert!(matches!(harness.publish(settled), PublishReply::Duplicate { .. }), "a settled delivery cannot be revised");
    }
}
