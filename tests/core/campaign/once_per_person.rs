//! One example of each rule of G15. `random::people` combines them.

use engage::ledger::Command;
use engage::ledger::campaign::options::OnRequest;
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::merge::MergeStep;
use engage::ledger::model::command::{Ack, Attach};
use engage::ledger::model::effect::Action;
use engage::ledger::model::engagement::Payload;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::RequestReply::{Completed, Offered, Unavailable};
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::reads::explain::Cause;
use serde_json::json;

use super::archives::{named, save};
use super::campaigns::{nps, put};
use super::responses::{change, store_of, text};
use crate::audience::targeting::{DAY, explain, patch, restart};
use crate::delivery::merges::{merge, step, user};
use crate::harness::*;

const MINUTE: u64 = 60_000;

fn requestable(mode: OnRequest, is_manual: bool) -> CampaignSpec {
    let mut spec = nps();
    (spec.options.on_request, spec.options.is_manual) = (Some(mode), is_manual);
    spec
}

fn connected(version: Version, spec: CampaignSpec) -> Harness {
    let mut harness = Harness::with_version(version, Settings::default());
    put(&mut harness, spec);
    harness.attach("phone");
    harness
}

/// Returns whether a device that connected now would get an offer, and whether that is marked as requested.
fn visit(harness: &Harness, device: &str) -> Option<bool> {
    let applied = harness
        .ledger
        .clone()
        .apply(Command::Attach { user: harness.user.clone(), attach: harness.hello(device) }, LedgerTime(harness.now));
    applied.effects.into_iter().find_map(|effect| if let Action::Offer(offer) = effect.action { Some(offer.is_requested) } else { None })
}

fn answer(harness: &mut Harness, step: u32, data: &str) -> Vec<String> {
    harness.ack_with("phone", harness.build_ack("nps", step, Some(data))).1
}

/// Returns the data of the responses that count.
fn counted(harness: &Harness) -> Vec<String> {
    let store = store_of(harness);
    store.values().filter(|record| record.data.is_some() && !record.is_superseded).map(|record| text(record.data.as_ref())).collect()
}

fn upgrade(harness: &mut Harness) -> Vec<String> {
    harness.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    harness.advance(0)
}

#[test]
fn closed_replay_leaves_the_completion_in_force() {
    let mut spec = requestable(OnRequest::Repeat, false);
    spec.engagement.snooze = Some(ms(HOUR));
    let mut harness = connected(Version::NEWEST, spec);
    harness.ack("phone", "nps", 3);
    harness.request("phone", "nps");
    assert_eq!(confirmed(&harness.dismiss("phone", "nps").0), "Dismissed 0/3 yours", "a replay is never snoozed");
    harness.advance(3 * DAY);
    assert_eq!(
        explain(&harness),
        (Cause::Settled, "the user completed it 3 days ago; it is not shown again, except on request".to_owned())
    );
}

#[test]
fn request_is_for_its_device_until_that_has_been_away_for_10_minutes() {
    for (is_manual, unasked) in [(true, None), (false, Some(false))] {
        let mut harness = connected(Version::NEWEST, requestable(OnRequest::Once, is_manual));
        harness.request("phone", "nps");
        answer(&mut harness, 1, "[4]");
        harness.advance(HOUR);
        harness.close("phone");
        restart(&mut harness);
        harness.advance(10 * MINUTE - 1);
        assert_eq!([visit(&harness, "phone"), visit(&harness, "laptop")], [Some(true), unasked]);
        harness.advance(1);
        assert_eq!(visit(&harness, "phone"), unasked);

        let with_open_view = Attach { open: vec![harness.key("nps")], revisions: vec![1], ..harness.hello("phone") };
        assert_eq!(harness.attach_with(with_open_view).1, ["phone: caught up"], "no open view is withdrawn");
        harness.attach("laptop");
        assert_eq!(harness.request("laptop", "nps").1, ["phone: withdraw nps Moved", "laptop: offer nps #2 step 2/3 [4]"]);
    }
}

#[test]
fn abandoned_request_becomes_ordinary_once_the_campaign_selects_the_user() {
    let mut harness = connected(Version::NEWEST, requestable(OnRequest::Once, true));
    harness.request("phone", "nps");
    answer(&mut harness, 1, "[4]");
    harness.close("phone");
    assert!(explain(&harness).1.contains("on device phone within 10 minutes"), "{:?}", explain(&harness));
    harness.advance(HOUR);
    assert_eq!(explain(&harness).0, Cause::OnRequest);
    harness.attach("phone");
    assert_eq!(put(&mut harness, requestable(OnRequest::Once, false)), ["phone: offer nps #2 step 2/3 [4]"]);
}

#[test]
fn request_of_rules_9_lapses_once_no_device_holds_it() {
    // After a day, rules 9 have forgotten the completion.
    for wait_ms in [0, 2 * DAY] {
        let mut harness = connected(Version::NINTH, requestable(OnRequest::Repeat, false));
        harness.ack("phone", "nps", 3);
        harness.request("phone", "nps");
        harness.advance(wait_ms);
        assert!(upgrade(&mut harness).is_empty());
        harness.close("phone");
        assert_eq!(visit(&harness, "phone"), None);
        harness.advance(21 * DAY);
        assert_eq!(explain(&harness).0, if wait_ms == 0 { Cause::Settled } else { Cause::OnRequest });
    }
    let mut harness = connected(Version::NINTH, requestable(OnRequest::Repeat, false));
    harness.request("phone", "nps");
    harness.close("phone");
    upgrade(&mut harness);
    harness.advance(21 * DAY);
    assert_eq!(visit(&harness, "phone"), Some(false), "the user would have had it anyway");
}

#[test]
fn one_requested_delivery_exceeds_max_in_flight() {
    let mut harness = Harness::new();
    for name in ["nps", "feedback"] {
        save(&mut harness, CampaignSpec { options: requestable(OnRequest::Once, true).options, ..named(name, Audience::Everyone) });
    }
    harness.publish(tour("first", 2));
    harness.publish(tour("second", 2));
    harness.attach_with(Attach { max_in_flight: 1, ..harness.hello("phone") });
    assert_eq!(harness.request("phone", "nps"), (Offered, vec!["phone: offer nps #1 step 1/3".to_owned()]));
    assert_eq!(harness.request("phone", "feedback"), (Unavailable, Vec::new()));
    assert!(harness.ack("phone", "nps", 3).1.is_empty());
}

#[test]
fn hidden_requester_gets_the_delivery_once_visible() {
    let mut harness = connected(Version::NEWEST, requestable(OnRequest::Once, false));
    harness.attach_hidden("laptop");
    assert_eq!(harness.request("laptop", "nps"), (Offered, Vec::new()));
    assert_eq!(harness.show("laptop"), ["phone: withdraw nps Moved", "laptop: offer nps #2 step 1/3"]);
}

#[test]
fn later_answer_makes_the_unfinished_one_a_duplicate() {
    for (mode, expected) in [(OnRequest::Once, vec!["[9]"]), (OnRequest::Repeat, vec!["[2]", "[9]"])] {
        let mut harness = connected(Version::NINTH, requestable(mode, false));
        answer(&mut harness, 1, "[2]");
        harness.dismiss("phone", "nps");
        upgrade(&mut harness);
        // The first record is superseded, and expires.
        harness.request("phone", "nps");
        harness.dismiss("phone", "nps");
        harness.advance(21 * DAY);
        restart(&mut harness);
        harness.request("phone", "nps");
        assert_eq!(counted(&harness), ["[2]"]);
        answer(&mut harness, 1, "[9]");
        assert_eq!(counted(&harness), expected);
    }
}

#[test]
fn late_answer_counts_only_until_a_later_delivery_has_data() {
    for is_late_first in [true, false] {
        let mut harness = connected(Version::NEWEST, requestable(OnRequest::Once, false));
        let late = harness.build_ack("nps", 1, Some("[2]"));
        harness.dismiss("phone", "nps");
        harness.request("phone", "nps");
        if is_late_first {
            harness.ack_with("laptop", late.clone());
            assert_eq!(counted(&harness), ["[2]"]);
        }
        answer(&mut harness, 3, "[9]");
        harness.ack_with("laptop", late.clone());
        harness.ack_with("laptop", Ack { step: 2, ..late });
        assert_eq!((counted(&harness), store_of(&harness).len()), (vec!["[9]".to_owned()], 2));
    }
}

#[test]
fn merged_ids_response_is_queued_as_a_duplicate_until_it_is_marked_or_erased() {
    for is_erased in [false, true] {
        let mut harness = Harness::new();
        harness.user = user("anon");
        put(&mut harness, requestable(OnRequest::Once, false));
        harness.attach("phone");
        answer(&mut harness, 1, "[2]");
        harness.dismiss("phone", "nps");
        let window = harness.key("nps").window;
        merge(&mut harness);
        harness.attach("phone");
        harness.request("phone", "nps");
        answer(&mut harness, 1, "[9]");
        restart(&mut harness);
        assert_eq!(harness.ledger.pending_duplicates().len(), 1);
        if is_erased {
            step(&mut harness, ("ann", "anon"), MergeStep::Unlink);
            harness.apply(Command::Forget { user: user("anon") });
        } else {
            step(&mut harness, ("anon", "ann"), MergeStep::MarkDuplicate { campaign: 1, window });
            step(&mut harness, ("ann", "anon"), MergeStep::DuplicateMarked { campaign: 1, window });
        }
        assert_eq!((counted(&harness), harness.ledger.pending_duplicates()), (vec!["[9]".to_owned()], Vec::new()));
    }
}

/// Returns a user who has seen a checklist, whose last item requests the campaign `tour`.
fn with_checklist() -> Harness {
    let mut spec = requestable(OnRequest::Once, false);
    let items = json!([{"id": "a"}, {"id": "b"}, {"id": "c", "request": "tour"}]);
    spec.engagement.payload = Payload(json!({"kind": "engage.checklist", "items": items}).to_string().into());
    let mut harness = connected(Version::NEWEST, spec);
    save(&mut harness, CampaignSpec { options: requestable(OnRequest::Repeat, true).options, ..named("tour", Audience::Everyone) });
    harness.ack("phone", "nps", 0);
    harness
}

#[test]
fn checklist_keeps_its_ticks_through_a_stale_ack_and_a_dismissal() {
    let mut harness = with_checklist();
    answer(&mut harness, 0, r#"{"a":true}"#);
    let stale = harness.build_ack("nps", 0, Some(r#"{"b":true}"#));
    harness.ack_with("laptop", Ack { is_dismiss: true, ..stale });
    restart(&mut harness);
    assert_eq!(harness.ledger.user_state(&harness.user).unwrap().campaigns[0].answers.len(), 2, "an export has the ticks");
    assert_eq!(harness.request("phone", "nps").1, [r#"phone: offer nps #1 step 1/3 {"a":true,"b":true}"#]);
    harness.ack("phone", "nps", 0);
    assert_eq!(counted(&harness), [r#"{"a":true,"b":true}"#]);
}

#[test]
fn completed_campaign_ticks_its_item_and_stays_completed_until_archived() {
    let mut harness = with_checklist();
    harness.request("phone", "tour");
    assert_eq!(harness.ack("phone", "tour", 3).1, [r#"phone: progress nps 0 {"c":true}"#]);
    change(&mut harness, "tour", Change::End);
    harness.advance(HOUR);
    assert_eq!(harness.request("phone", "tour").0, Completed);
    change(&mut harness, "tour", Change::Archive { if_unchanged: None });
    assert_eq!(harness.request("phone", "tour").0, Unavailable);
}

#[test]
fn checklist_omits_an_item_whose_campaign_has_ended_unless_it_is_ticked() {
    for is_ticked in [false, true] {
        let mut harness = with_checklist();
        if is_ticked {
            harness.request("phone", "tour");
            harness.ack("phone", "tour", 3);
        }
        change(&mut harness, "tour", Change::End);
        harness.advance(HOUR);
        harness.close("phone");
        let effects = harness.apply(Command::Attach { user: harness.user.clone(), attach: harness.hello("phone") }).effects;
        let offer = effects.into_iter().find_map(|effect| if let Action::Offer(offer) = effect.action { Some(offer) } else { None });
        assert_eq!(text(Some(&offer.unwrap().payload)).contains("tour"), is_ticked);
    }
}

#[test]
fn attribute_ticks_its_item_from_rule_version_11() {
    for (version, expected) in [(Version::TENTH, &[][..]), (Version::NEWEST, &[r#"{"a":true}"#])] {
        let mut spec = nps();
        let items = json!([{"id": "a", "done": "{{has_team}}"}, {"id": "b", "done": "{{unlisted}}"}]);
        spec.engagement.payload = Payload(json!({"kind": "engage.checklist", "items": items}).to_string().into());
        spec.options.personalize = vec!["has_team".to_owned()];
        let mut harness = connected(version, spec);
        harness.ack("phone", "nps", 0);
        restart(&mut harness);
        patch(&mut harness, &json!({"has_team": true, "unlisted": true}));
        assert_eq!(counted(&harness), expected);
    }
}

#[test]
fn direct_publish_adds_no_response_to_an_archived_campaign() {
    let mut harness = Harness::new();
    put(&mut harness, nps());
    change(&mut harness, "nps", Change::Archive { if_unchanged: None });
    harness.attach("phone");
    harness.publish(tour("nps", 3));
    answer(&mut harness, 1, "[2]");
    harness.dismiss("phone", "nps");
    answer(&mut harness, 2, "[3]");
    assert!(store_of(&harness).is_empty());
}
