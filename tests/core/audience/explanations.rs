//! Explanations for an offline user, and for a campaign that has ended.

use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::model::command::Attach;
use engage::ledger::model::engagement::Engagement;
use engage::ledger::model::time::Millis;
use engage::ledger::reads::explain::Cause;
use engage::ledger::targeting::tags::Tags;
use serde_json::json;

use super::targeting::{DAY, change, explain, matching, patch, triggered};
use crate::campaign::campaigns::{nps, put};
use crate::harness::*;

const TAGS_UNKNOWN: &str = "Token tags cannot be checked while the user is offline";

type Step = fn(&mut Harness);

#[test]
fn offline_user_is_outside_the_audience_only_if_stored_values_decide() {
    let undecided = format!("the audience tests plan, which is not a stored attribute. {TAGS_UNKNOWN}");
    let undecided = (Cause::Offline, undecided.as_str());
    for (condition, expected) in [
        (json!({"plan": "pro"}), undecided),
        (json!({"plan": {"$ne": "pro"}}), undecided),
        (json!({"plan": "pro", "seats": 3}), undecided),
        (json!({"$or": [{"plan": "pro"}, {"seats": 4}]}), undecided),
        (json!({"$or": [{"plan": "pro"}, {"seats": 3}]}), (Cause::Offline, "the user is not connected")),
        (json!({"plan": true, "seats": 4}), (Cause::Audience, "seats is 3; the campaign requires 4")),
    ] {
        let mut harness = Harness::new();
        patch(&mut harness, &json!({"seats": 3}));
        put(&mut harness, matching(&condition));
        let (cause, detail) = explain(&harness);
        assert_eq!((cause, detail.as_str()), expected, "{condition}");
    }
}

#[test]
fn token_tag_is_checked_only_while_connected() {
    let mut harness = Harness::new();
    let audience = Audience::Tags([("plan".to_owned(), ["pro".to_owned()].into())].into());
    put(&mut harness, CampaignSpec { audience: audience.clone(), ..nps() });
    harness.attach("phone");
    assert_eq!(explain(&harness).0, Cause::Audience);
    harness.close("phone");
    harness.advance(3 * HOUR);
    let detail = format!("the audience tests the token tag plan. {TAGS_UNKNOWN}. The user was last connected at most 3 hours ago");
    assert_eq!(explain(&harness), (Cause::Offline, detail));
    put(&mut harness, CampaignSpec { audience, ..triggered(1, 0) });
    assert_eq!(explain(&harness).0, Cause::Trigger, "a certain cause comes first");
}

#[test]
fn last_token_does_not_decide_for_an_offline_user() {
    let mut harness = Harness::new();
    put(&mut harness, matching(&json!({"role": {"$ne": "admin"}})));
    harness.attach_with(Attach { tags: Tags::new([("role", "admin")]).unwrap(), ..harness.hello("phone") });
    assert_eq!(explain(&harness).0, Cause::Audience);
    harness.close("phone");
    harness.advance(120_000);
    let (cause, detail) = explain(&harness);
    assert!(cause == Cause::Offline && detail.contains(TAGS_UNKNOWN), "{detail}");
}

#[test]
fn publish_is_no_evidence_of_a_connection() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    harness.publish(engagement("other"));
    assert_eq!(explain(&harness).1, "the user is not connected");
}

#[test]
fn user_with_attributes_keeps_the_day_of_the_last_visit() {
    let mut harness = Harness::new();
    patch(&mut harness, &json!({"seats": 3}));
    harness.advance(2 * DAY);
    harness.attach("phone");
    harness.close("phone");
    harness.advance(30 * DAY);
    put(&mut harness, nps());
    assert_eq!(explain(&harness).1, "the user is not connected. The user last connected or caused an event at most 30 days ago");
}

#[test]
fn ended_campaign_reports_how_far_the_user_got() {
    let cases: [(Step, &str); 4] = [
        (|_| (), "It was offered to the user, but no device showed it"),
        (|harness| drop(harness.ack("phone", "nps", 1)), "The user saw it, but did not finish it"),
        (|harness| drop(harness.dismiss("phone", "nps")), "The user dismissed it 3 hours ago"),
        (|harness| drop(harness.ack("phone", "nps", 3)), "The user completed it 3 hours ago"),
    ];
    for (step, past) in cases {
        let mut harness = Harness::new();
        put(&mut harness, nps());
        harness.attach("phone");
        step(&mut harness);
        change(&mut harness, Change::End);
        harness.advance(3 * HOUR);
        assert_eq!(explain(&harness), (Cause::Ended, format!("the campaign has ended. {past}")));
    }
}

#[test]
fn missing_record_proves_something_only_if_records_are_kept() {
    let repeating = Engagement { window: Some(Millis(HOUR)), is_forever: false, ..nps().engagement };
    for (engagement, past) in [(nps().engagement, "The user did not see it"), (repeating, "No record shows")] {
        let mut harness = Harness::new();
        put(&mut harness, CampaignSpec { engagement, ..nps() });
        change(&mut harness, Change::End);
        assert!(explain(&harness).1.contains(past), "{:?}", explain(&harness));
        change(&mut harness, Change::Archive { if_unchanged: None });
        assert!(explain(&harness).1.contains("no longer stored"), "{:?}", explain(&harness));
    }
}
