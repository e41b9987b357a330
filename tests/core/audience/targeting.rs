//! Attributes, rollouts, triggers, drafts, tests and explanations, in one ledger.

use std::collections::BTreeSet;

use engage::ledger::campaign::options::CampaignOptions;
use engage::ledger::campaign::registry::{CampaignFilter, TARGETING_MAX_BYTES};
use engage::ledger::campaign::totals::Totals;
use engage::ledger::campaign::{Audience, CampaignReply, CampaignSpec, Change, Fixed, Reached};
use engage::ledger::model::command::Key;
use engage::ledger::model::engagement::Engagement;
use engage::ledger::model::ids::{EngagementId, EventName, GroupName};
use engage::ledger::model::reply::{AttributesReply, State, TestReply, TrackReply};
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::reads::explain::Cause;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::ledger::targeting::attributes::AttributePatch;
use engage::ledger::targeting::condition::Condition;
use engage::ledger::targeting::trigger::{Evaluation, Track, Trigger};
use engage::ledger::{Applied, Command, Reply};
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::campaign::campaigns::{id, nps, put};
use crate::delivery::merges::{merge, user, visitor};
use crate::formats::snapshots::{restored, snapshot_chunks};
use crate::harness::*;
use crate::seeded::seeded;

const OFFER: [&str; 1] = ["phone: offer nps #1 step 1/3"];
const NOTHING: [&str; 0] = [];
pub const DAY: u64 = 24 * HOUR;

type Step = fn(&mut Harness);

pub fn trigger(count: u32, delay_ms: u64) -> Trigger {
    Trigger {
        event: EventName::parse("checkout").unwrap(),
        condition: None,
        count,
        delay: Millis(delay_ms),
        expires: Millis(HOUR),
        waits_for_visit: false,
    }
}

pub fn triggered(count: u32, delay_ms: u64) -> CampaignSpec {
    with(CampaignOptions { trigger: Some(trigger(count, delay_ms)), ..CampaignOptions::default() })
}

fn with(options: CampaignOptions) -> CampaignSpec {
    CampaignSpec { options, ..nps() }
}

fn draft() -> CampaignSpec {
    with(CampaignOptions { is_draft: true, ..CampaignOptions::default() })
}

pub fn matching(condition: &Value) -> CampaignSpec {
    CampaignSpec { audience: Audience::Match(Condition::parse(&condition.to_string()).unwrap()), ..nps() }
}

pub fn event(key: u64) -> Track {
    let Trigger { event, .. } = trigger(1, 0);
    Track {
        event,
        key,
        evaluations: vec![Evaluation { trigger: trigger(1, 0).fingerprint(), is_match: true }],
        issued_at: 0,
        is_anonymous: false,
        occurred_at: None,
        is_visitor: false,
    }
}

pub fn send(harness: &mut Harness, track: Track) -> Applied {
    harness.apply(Command::Track { user: harness.user.clone(), track })
}

fn track(harness: &mut Harness, key: u64) -> Vec<String> {
    let applied = send(harness, event(key));
    assert_eq!(applied.reply, Reply::Track(TrackReply::Done));
    harness.lines(&applied.effects)
}

pub fn patch(harness: &mut Harness, changes: &Value) -> Applied {
    let patch = AttributePatch::from_json(changes.as_object().unwrap()).unwrap();
    harness.apply(Command::SetAttributes { user: harness.user.clone(), patch })
}

pub fn attributes(harness: &Harness) -> Value {
    match harness.ledger.query_targeting(&TargetingQuery::Attributes(harness.user.clone()), LedgerTime(harness.now)) {
        TargetingReply::Attributes(attributes) => attributes.to_json().into(),
        other => panic!("{other:?}"),
    }
}

pub fn explain(harness: &Harness) -> (Cause, String) {
    match harness.ledger.query_targeting(&TargetingQuery::Explain(harness.user.clone()), LedgerTime(harness.now)) {
        TargetingReply::Explanations(mut all) => all.pop().map(|oldest| (oldest.cause, oldest.detail)).unwrap(),
        other => panic!("{other:?}"),
    }
}

pub fn start_test(harness: &mut Harness) -> (Reply, Vec<String>) {
    let applied = harness.apply(Command::Test { user: harness.user.clone(), campaign: id() });
    (applied.reply, harness.lines(&applied.effects))
}

pub fn change(harness: &mut Harness, change: Change) -> Reply {
    harness.apply(Command::ChangeCampaign { id: id(), change }).reply
}

pub fn totals(harness: &Harness) -> Totals {
    harness.ledger.campaigns(&CampaignFilter::Brief(id())).remove(0).totals
}

pub fn restart(harness: &mut Harness) {
    let bytes = snapshot_chunks(&harness.ledger);
    harness.ledger = restored(&bytes).unwrap();
    assert_eq!(snapshot_chunks(&harness.ledger), bytes);
}

#[test]
fn new_attributes_reach_a_connected_user() {
    let mut harness = Harness::new();
    harness.attach("phone");
    assert_eq!(put(&mut harness, matching(&json!({"seats": {"$gt": 5}}))), NOTHING);
    patch(&mut harness, &json!({"seats": 3}));
    assert_eq!(explain(&harness), (Cause::Audience, "seats is 3; the campaign requires more than 5".to_owned()));
    let applied = patch(&mut harness, &json!({"seats": 6}));
    assert_eq!(harness.lines(&applied.effects), OFFER);
}

#[test]
fn attributes_are_limited_and_expire() {
    let mut harness = Harness::new();
    let full: Value = (0..64).map(|index| (format!("key{index}"), json!(index))).collect::<serde_json::Map<_, _>>().into();
    patch(&mut harness, &full);
    assert_eq!(patch(&mut harness, &json!({"more": 1})).reply, Reply::Attributes(AttributesReply::TooLarge));
    harness.advance(399 * DAY);
    restart(&mut harness);
    assert_eq!(attributes(&harness), full);
    patch(&mut harness, &json!({"key0": null, "more": [1.5, "x", true]}));
    harness.advance(399 * DAY);
    assert_eq!((&attributes(&harness)["more"], &attributes(&harness)["key0"]), (&json!([1.5, "x", true]), &Value::Null));
    harness.advance(DAY);
    assert_eq!(harness.ledger.counts().users, 0);
}

#[test]
fn raising_the_rollout_keeps_selected_users() {
    let mut harness = Harness::new();
    let mut selected_at = |share| {
        put(&mut harness, with(CampaignOptions { rollout: Some(share), ..CampaignOptions::default() }));
        let is_selected = |number: &u32| {
            harness.user = user(&format!("user-{number}"));
            explain(&harness).0 != Cause::Percent
        };
        (0..2_000).filter(is_selected).collect::<BTreeSet<u32>>()
    };
    let [none, tenth, half, all] = [0, 1_000, 5_000, 10_000].map(&mut selected_at);
    assert!((160..240).contains(&tenth.len()) && (920..1_080).contains(&half.len()), "{} {}", tenth.len(), half.len());
    assert!(none.is_empty() && tenth.is_subset(&half) && all.len() == 2_000);
}

#[test]
fn repeated_event_counts_once() {
    let mut harness = Harness::new();
    harness.attach("phone");
    put(&mut harness, triggered(3, 0));
    for key in [1, 1, 2] {
        assert_eq!(track(&mut harness, key), NOTHING);
    }
    restart(&mut harness);
    harness.advance(DAY - 1);
    assert_eq!(track(&mut harness, 2), NOTHING);
    assert_eq!(explain(&harness), (Cause::Trigger, "the user has sent 2 of 3 matching checkout events".to_owned()));
    harness.advance(1);
    assert_eq!(track(&mut harness, 2), OFFER, "the ID is forgotten after a day");
}

#[test]
fn trigger_waits_for_its_delay_and_a_device() {
    let mut harness = Harness::new();
    put(&mut harness, triggered(1, 10_000));
    track(&mut harness, 1);
    harness.advance(9_000);
    assert_eq!(harness.attach("phone"), ["phone: caught up"]);
    assert_eq!(harness.advance(999), NOTHING);
    assert_eq!(harness.advance(1), OFFER);

    harness.user = user("late");
    track(&mut harness, 1);
    harness.advance(HOUR);
    assert_eq!(harness.attach("laptop")[0], "laptop: offer nps #1 step 1/3");
}

#[test]
fn unseen_trigger_expires_and_waits_for_the_next_event() {
    let mut harness = Harness::new();
    harness.attach("phone");
    put(&mut harness, triggered(2, 0));
    track(&mut harness, 1);
    assert_eq!(track(&mut harness, 2), OFFER);
    track(&mut harness, 3);
    assert_eq!(harness.advance(HOUR), ["phone: withdraw nps Expired"]);
    assert_eq!((track(&mut harness, 3), explain(&harness).0), (Vec::new(), Cause::Trigger));
    assert_eq!(track(&mut harness, 4), OFFER);
    harness.ack("phone", "nps", 0);
    assert_eq!(harness.advance(2 * HOUR), NOTHING, "a delivery that was shown does not expire");
    harness.ack("phone", "nps", 3);
    assert!((5..9).all(|key| track(&mut harness, key).is_empty()));
    assert_eq!(totals(&harness), Totals { offered: 1, shown: 1, completed: 1, steps: vec![1; 3], ..Totals::default() });
}

#[test]
fn next_round_needs_the_full_count() {
    let mut harness = Harness::new();
    harness.attach("phone");
    let engagement = Engagement { window: Some(Millis(HOUR)), is_forever: false, ..nps().engagement };
    put(&mut harness, CampaignSpec { engagement, ..triggered(2, 0) });
    track(&mut harness, 1);
    track(&mut harness, 2);
    harness.ack("phone", "nps", 3);
    track(&mut harness, 3);
    assert_eq!(harness.advance(HOUR), NOTHING);
    assert_eq!(track(&mut harness, 4), NOTHING);
    assert_eq!(track(&mut harness, 5), OFFER);
}

#[test]
fn event_must_be_tested_against_the_current_trigger() {
    let mut harness = Harness::new();
    put(&mut harness, triggered(2, 0));
    track(&mut harness, 1);
    let stricter = Trigger { condition: Some(Condition::parse(r#"{"total":1}"#).unwrap()), ..trigger(2, 0) };
    put(&mut harness, with(CampaignOptions { trigger: Some(stricter.clone()), ..CampaignOptions::default() }));
    assert_eq!(send(&mut harness, event(2)).reply, Reply::Track(TrackReply::Stale));
    for (key, is_match) in [(2, true), (3, false)] {
        send(&mut harness, Track { evaluations: vec![Evaluation { trigger: stricter.fingerprint(), is_match }], ..event(key) });
    }
    assert_eq!(explain(&harness).1, "the user has sent 1 of 2 matching checkout events", "the edit restarted the count");
}

#[test]
fn signed_out_token_cannot_track() {
    let mut harness = Harness::new();
    put(&mut harness, triggered(1, 0));
    harness.apply(Command::SignOut { user: harness.user.clone(), before: 100 });
    assert_eq!(send(&mut harness, Track { issued_at: 99, ..event(1) }).reply, Reply::Track(TrackReply::SignedOut));
    harness.apply(Command::Forget { user: harness.user.clone() });
    assert_eq!(send(&mut harness, Track { issued_at: 99, ..event(1) }).reply, Reply::Track(TrackReply::SignedOut));
    assert_eq!(harness.ledger.counts().users, 0);
}

#[test]
fn attributes_and_counts_follow_a_merge() {
    let mut harness = visitor();
    put(&mut harness, triggered(3, 0));
    patch(&mut harness, &json!({"plan": "free", "source": "ad"}));
    track(&mut harness, 1);
    harness.user = user("ann");
    patch(&mut harness, &json!({"plan": "pro"}));
    track(&mut harness, 2);
    merge(&mut harness);
    assert_eq!(attributes(&harness), json!({"plan": "pro", "source": "ad"}));
    harness.attach("phone");
    assert_eq!(track(&mut harness, 1), NOTHING, "the event was counted under the old ID");
    assert_eq!(track(&mut harness, 3), OFFER);
}

#[test]
fn test_leaves_no_trace() {
    let mut harness = Harness::new();
    harness.attach("phone");
    let engagement =
        Engagement { group: GroupName::parse("surveys").ok(), spacing: Some(Millis(DAY)), fingerprint: 99, ..nps().engagement };
    put(&mut harness, CampaignSpec { engagement: engagement.clone(), ..draft() });
    assert_eq!(start_test(&mut harness), (Reply::Test(TestReply::Started(State::Offered)), vec![OFFER[0].to_owned()]));
    assert_eq!(start_test(&mut harness).1, ["phone: withdraw nps Withdrawn", OFFER[0]]);
    restart(&mut harness);
    for _ in 0..2 {
        let answer = harness.build_ack("nps", 3, Some(r#"{"score":0}"#));
        assert_eq!(confirmed(&harness.ack_with("phone", answer).0), "Completed 3/3 yours");
    }
    start_test(&mut harness);
    assert_eq!((totals(&harness), harness.outcomes(), harness.response_changes.len()), (Totals::of_steps(3), Vec::new(), 0));
    assert_eq!(harness.ledger.deliveries(&harness.user, 0, 9), []);
    let other = Engagement { id: EngagementId::parse("other").unwrap(), ..engagement };
    assert_eq!(harness.publish_with_effects(other).1, ["phone: offer other #1 step 1/3"], "the test started no spacing");
    assert_eq!(put(&mut harness, nps()), ["phone: offer nps #1 step 1/3 of 2"], "the open test does not block the campaign");
}

#[test]
fn offer_that_races_with_a_replacement_starts_again() {
    let mut harness = Harness::new();
    harness.attach("phone");
    assert_eq!((put(&mut harness, draft()), explain(&harness).0), (Vec::new(), Cause::Draft));
    assert_eq!(put(&mut harness, nps()), OFFER);
    assert_eq!(change(&mut harness, Change::Put(Box::new(draft()))), Reply::Campaign(CampaignReply::Fixed(Fixed::Draft)));
    harness.ack("phone", "nps", 2);
    let shorter = CampaignSpec { engagement: Engagement { steps: 1, fingerprint: 2, ..nps().engagement }, ..nps() };
    change(&mut harness, Change::Replace(Box::new(shorter)));
    assert_eq!(harness.advance(0), ["phone: withdraw nps Withdrawn", "phone: offer nps #1 step 1/1 of 3"]);
}

#[test]
fn explanation_follows_a_delivery() {
    let mut harness = Harness::new();
    let starts_at = Some(LedgerTime(harness.now + 3 * HOUR));
    let engagement = Engagement { group: GroupName::parse("surveys").ok(), spacing: Some(Millis(HOUR)), ..nps().engagement };
    put(&mut harness, CampaignSpec { starts_at, engagement: engagement.clone(), ..nps() });
    assert_eq!(explain(&harness), (Cause::Scheduled, "the campaign starts in 3 hours".to_owned()));
    harness.publish(Engagement { id: EngagementId::parse("other").unwrap(), priority: 1, ..engagement });
    harness.advance(3 * HOUR);
    let steps: [(Step, Cause); 10] = [
        (|_| (), Cause::Offline),
        (|harness| drop(harness.apply(Command::ResponseStore { is_full: true })), Cause::Storage),
        (|harness| drop((harness.apply(Command::ResponseStore { is_full: false }), harness.attach("phone"))), Cause::Group),
        (|harness| drop(harness.ack("phone", "other", 3)), Cause::Spacing),
        (|harness| drop(harness.advance(HOUR)), Cause::Open),
        (|harness| drop(harness.defer("phone", "nps", 1)), Cause::Page),
        (|harness| drop(harness.ack("phone", "nps", 3)), Cause::Settled),
        (|harness| drop(change(harness, Change::Pause(true))), Cause::Paused),
        (|harness| drop(change(harness, Change::Pause(false))), Cause::Settled),
        (|harness| drop(change(harness, Change::End)), Cause::Ended),
    ];
    for (step, expected) in steps {
        step(&mut harness);
        assert_eq!(explain(&harness).0, expected, "{}", explain(&harness).1);
    }
}

#[test]
fn spec_without_options_keeps_its_released_encoding() {
    for again in [false, true] {
        let spec = CampaignSpec { again, ..nps() };
        let released = (&spec.engagement, &spec.audience, spec.starts_at, spec.ends_at, Vec::<(Reached, u64)>::new(), again);
        assert_eq!(postcard::to_vec(&spec).unwrap(), postcard::to_vec(&released).unwrap());
        assert_eq!(spec.version(), Version::SIXTH);
    }
    for spec in [CampaignSpec { again: true, ..triggered(2, 5) }, matching(&json!({"a": 1}))] {
        assert_eq!(postcard::from_bytes::<CampaignSpec>(&postcard::to_vec(&spec).unwrap()).unwrap(), spec);
        assert_eq!(spec.version(), Version::SEVENTH);
    }
}

#[test]
fn conditions_of_all_campaigns_have_a_size_limit() {
    let mut harness = Harness::new();
    let spec = matching(&json!({"a": "x".repeat(16_000)}));
    let is_accepted = |number: &usize| {
        let id = EngagementId::parse(&format!("c{number}")).unwrap();
        let spec = CampaignSpec { engagement: Engagement { id: id.clone(), ..nps().engagement }, ..spec.clone() };
        harness.apply(Command::ChangeCampaign { id, change: Change::Put(Box::new(spec)) }).reply != Reply::Campaign(CampaignReply::TooLarge)
    };
    assert_eq!((0..100).take_while(is_accepted).count(), TARGETING_MAX_BYTES / spec.targeting_bytes());
}

proptest! {
    #![proptest_config(seeded())]

    /// `Harness` checks the ledger's invariants after every command.
    #[test]
    #[ignore = "slow"]
    fn triggered_campaign_needs_its_events_and_is_shown_once(steps in prop::collection::vec((0..15_u8, 0..6_u64), 1..80)) {
        let mut harness = visitor();
        put(&mut harness, triggered(3, 1_000));
        harness.attach("phone");
        let (mut keys, mut is_connected) = (BTreeSet::new(), true);
        for (step, number) in steps {
            let real = harness.ledger.deliveries(&harness.user, 0, 9).into_iter().find(|view| view.open.is_some());
            match (step, real) {
                (0..=3, _) => drop((keys.insert(number), track(&mut harness, number))),
                (4, _) => drop(harness.advance([500, 500, 1_000, 1_000, 60_000, 15 * 60_000][number as usize])),
                (5, Some(view)) => {
                    let ack = engage::ledger::model::command::Ack::new(id(), view.window, number as u32 % 4, None);
                    harness.ack_with("phone", ack);
                }
                (6, _) => drop(start_test(&mut harness)),
                (7, _) => drop(patch(&mut harness, &json!({"seats": number}))),
                (8, _) => restart(&mut harness),
                (9, _) if number == 0 && harness.user == user("anon") => {
                    merge(&mut harness);
                    is_connected = false;
                }
                (10, _) if is_connected => {
                    drop(if number % 2 == 0 { harness.lose("phone") } else { harness.close("phone") });
                    is_connected = false;
                }
                (10 | 11, _) => {
                    harness.attach("phone");
                    is_connected = true;
                }
                (12, _) if number < 4 => drop(harness.apply(Command::StartPicker { user: harness.user.clone() })),
                (12, _) => drop(harness.apply(Command::WithdrawPicker { user: harness.user.clone() })),
                (13 | 14, Some(view)) => drop(harness.report_missing("phone", Key { id: id(), window: view.window }, number as u8 % 3 + 1)),
                _ => {}
            }
            let totals = totals(&harness);
            let stopped = [totals.offered - totals.shown, totals.steps[0] - totals.steps[1], totals.steps[1] - totals.steps[2]];
            prop_assert!(totals.missing.iter().zip(stopped).all(|(missing, stopped)| (0..=stopped).contains(missing)), "{totals:?}");
            let reached = totals.waiting + totals.open + totals.completed + totals.expired;
            prop_assert!(reached <= i64::from(keys.len() >= 3) && totals.shown <= 1, "{totals:?} after {keys:?}");
        }
        harness.take_over();
        harness.advance(401 * DAY);
        prop_assert_eq!(attributes(&harness), json!({}));
    }
}

#[test]
#[ignore = "slow"]
fn import_leaves_no_users_to_pack() {
    let mut harness = Harness::new();
    harness.bulk(|harness| {
        for number in 0..2_000 {
            harness.user = user(&format!("imported-{number}"));
            patch(harness, &json!({"seats": number}));
        }
    });
    assert!(harness.ledger.next_due() > Some(LedgerTime(harness.now)), "{:?}", harness.ledger.next_due());
    assert_eq!(attributes(&harness), json!({"seats": 1_999}));
}

#[test]
fn attributes_of_an_active_user_do_not_expire() {
    let mut harness = Harness::new();
    patch(&mut harness, &json!({"plan": "pro"}));
    harness.advance(300 * DAY);
    harness.attach("phone");
    harness.close("phone");
    restart(&mut harness);
    harness.advance(399 * DAY);
    assert_eq!(attributes(&harness), json!({"plan": "pro"}));
    harness.advance(2 * DAY);
    assert_eq!(attributes(&harness), json!({}));
}

#[test]
fn default_trigger_waits_for_an_absent_user_after_a_publishers_event() {
    // A client's event has the time at which its token was issued.
    for (waits_for_visit, issued_at, days, is_offered) in
        [(true, 0, 6, true), (true, 0, 8, false), (true, 1, 1, false), (false, 0, 1, false)]
    {
        let mut harness = Harness::new();
        let trigger = Trigger { waits_for_visit, ..trigger(1, 0) };
        let evaluations = vec![Evaluation { trigger: trigger.fingerprint(), is_match: true }];
        put(&mut harness, with(CampaignOptions { trigger: Some(trigger), ..CampaignOptions::default() }));
        send(&mut harness, Track { issued_at, evaluations, ..event(1) });
        restart(&mut harness);
        harness.advance(days * DAY);
        assert_eq!(harness.attach("phone").contains(&OFFER[0].to_owned()), is_offered, "{waits_for_visit} {issued_at} {days}");
    }
}
