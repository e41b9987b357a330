//! Attributes, rollouts, triggers, drafts, tests and explanations, in one ledger.

use std::collections::BTreeSet;

use engage::ledger::campaign::explain::Cause;
use engage::ledger::campaign::options::CampaignOptions;
use engage::ledger::campaign::registry::{CampaignFilter, TARGETING_MAX_BYTES};
use engage::ledger::campaign::totals::Totals;
use engage::ledger::campaign::{Audience, CampaignReply, CampaignSpec, Change, Fixed, Reached};
use engage::ledger::model::engagement::Engagement;
use engage::ledger::model::ids::{EngagementId, EventName, GroupName};
use engage::ledger::model::reply::{AttributesReply, State, TestReply, TrackReply};
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::targeting::attributes::AttributePatch;
use engage::ledger::targeting::condition::Condition;
use engage::ledger::targeting::query::{TargetingQuery, TargetingReply};
use engage::ledger::targeting::trigger::{Evaluation, Track, Trigger};
use engage::ledger::{Applied, Command, Reply};
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::campaigns::{id, nps, put};
use crate::merges::{merge, user, visitor};
use crate::person::*;
use crate::seeded::seeded;
use crate::snapshots::{bytes_of, restored};

const OFFER: [&str; 1] = ["phone: offer nps #1 step 1/3"];
const NOTHING: [&str; 0] = [];
pub const DAY: u64 = 24 * HOUR;

type Step = fn(&mut Person);

fn trigger(count: u32, delay_ms: u64) -> Trigger {
    Trigger { event: EventName::parse("checkout").unwrap(), condition: None, count, delay: Millis(delay_ms), expires: Millis(HOUR) }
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

fn matching(condition: &Value) -> CampaignSpec {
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
    }
}

pub fn send(person: &mut Person, track: Track) -> Applied {
    person.apply(Command::Track { user: person.user.clone(), track })
}

fn track(person: &mut Person, key: u64) -> Vec<String> {
    let applied = send(person, event(key));
    assert_eq!(applied.reply, Reply::Track(TrackReply::Done));
    person.lines(&applied.effects)
}

pub fn patch(person: &mut Person, changes: &Value) -> Applied {
    let patch = AttributePatch::from_json(changes.as_object().unwrap()).unwrap();
    person.apply(Command::SetAttributes { user: person.user.clone(), patch })
}

pub fn attributes(person: &Person) -> Value {
    match person.ledger.query_targeting(&TargetingQuery::Attributes(person.user.clone()), LedgerTime(person.now)) {
        TargetingReply::Attributes(attributes) => attributes.to_json().into(),
        other => panic!("{other:?}"),
    }
}

pub fn explain(person: &Person) -> (Cause, String) {
    match person.ledger.query_targeting(&TargetingQuery::Explain(person.user.clone()), LedgerTime(person.now)) {
        TargetingReply::Explanations(mut all) => all.pop().map(|oldest| (oldest.cause, oldest.detail)).unwrap(),
        other => panic!("{other:?}"),
    }
}

fn start_test(person: &mut Person) -> (Reply, Vec<String>) {
    let applied = person.apply(Command::Test { user: person.user.clone(), campaign: id() });
    (applied.reply, person.lines(&applied.effects))
}

pub fn change(person: &mut Person, change: Change) -> Reply {
    person.apply(Command::ChangeCampaign { id: id(), change }).reply
}

fn totals(person: &Person) -> Totals {
    person.ledger.campaigns(&CampaignFilter::Brief(id())).remove(0).totals
}

pub fn restart(person: &mut Person) {
    let bytes = bytes_of(&person.ledger);
    person.ledger = restored(&bytes).unwrap();
    assert_eq!(bytes_of(&person.ledger), bytes);
}

#[test]
fn new_attributes_reach_a_connected_user() {
    let mut person = Person::new();
    person.attach("phone");
    assert_eq!(put(&mut person, matching(&json!({"seats": {"$gt": 5}}))), NOTHING);
    patch(&mut person, &json!({"seats": 3}));
    assert_eq!(explain(&person), (Cause::Audience, "seats is 3; the campaign requires more than 5".to_owned()));
    let applied = patch(&mut person, &json!({"seats": 6}));
    assert_eq!(person.lines(&applied.effects), OFFER);
}

#[test]
fn attributes_are_limited_and_expire() {
    let mut person = Person::new();
    let full: Value = (0..64).map(|index| (format!("key{index}"), json!(index))).collect::<serde_json::Map<_, _>>().into();
    patch(&mut person, &full);
    assert_eq!(patch(&mut person, &json!({"more": 1})).reply, Reply::Attributes(AttributesReply::TooLarge));
    person.pass(399 * DAY);
    restart(&mut person);
    assert_eq!(attributes(&person), full);
    patch(&mut person, &json!({"key0": null, "more": [1.5, "x", true]}));
    person.pass(399 * DAY);
    assert_eq!((&attributes(&person)["more"], &attributes(&person)["key0"]), (&json!([1.5, "x", true]), &Value::Null));
    person.pass(DAY);
    assert_eq!(person.ledger.counts().users, 0);
}

#[test]
fn raising_the_rollout_keeps_selected_users() {
    let mut person = Person::new();
    let mut selected_at = |share| {
        put(&mut person, with(CampaignOptions { rollout: Some(share), ..CampaignOptions::default() }));
        let is_selected = |number: &u32| {
            person.user = user(&format!("user-{number}"));
            explain(&person).0 != Cause::Percent
        };
        (0..2_000).filter(is_selected).collect::<BTreeSet<u32>>()
    };
    let [none, tenth, half, all] = [0, 1_000, 5_000, 10_000].map(&mut selected_at);
    assert!((160..240).contains(&tenth.len()) && (920..1_080).contains(&half.len()), "{} {}", tenth.len(), half.len());
    assert!(none.is_empty() && tenth.is_subset(&half) && all.len() == 2_000);
}

#[test]
fn repeated_event_counts_once() {
    let mut person = Person::new();
    person.attach("phone");
    put(&mut person, triggered(3, 0));
    for key in [1, 1, 2] {
        assert_eq!(track(&mut person, key), NOTHING);
    }
    restart(&mut person);
    person.pass(DAY - 1);
    assert_eq!(track(&mut person, 2), NOTHING);
    assert_eq!(explain(&person), (Cause::Trigger, "the user has sent 2 of 3 matching checkout events".to_owned()));
    person.pass(1);
    assert_eq!(track(&mut person, 2), OFFER, "the ID is forgotten after a day");
}

#[test]
fn trigger_waits_for_its_delay_and_a_device() {
    let mut person = Person::new();
    put(&mut person, triggered(1, 10_000));
    track(&mut person, 1);
    person.pass(9_000);
    assert_eq!(person.attach("phone"), ["phone: caught up"]);
    assert_eq!(person.pass(999), NOTHING);
    assert_eq!(person.pass(1), OFFER);

    person.user = user("late");
    track(&mut person, 1);
    person.pass(HOUR);
    assert_eq!(person.attach("laptop")[0], "laptop: offer nps #1 step 1/3");
}

#[test]
fn unseen_trigger_expires_and_waits_for_the_next_event() {
    let mut person = Person::new();
    person.attach("phone");
    put(&mut person, triggered(2, 0));
    track(&mut person, 1);
    assert_eq!(track(&mut person, 2), OFFER);
    track(&mut person, 3);
    assert_eq!(person.pass(HOUR), ["phone: withdraw nps Expired"]);
    assert_eq!((track(&mut person, 3), explain(&person).0), (Vec::new(), Cause::Trigger));
    assert_eq!(track(&mut person, 4), OFFER);
    person.ack("phone", "nps", 0);
    assert_eq!(person.pass(2 * HOUR), NOTHING, "a delivery that was shown does not expire");
    person.ack("phone", "nps", 3);
    assert!((5..9).all(|key| track(&mut person, key).is_empty()));
    assert_eq!(totals(&person), Totals { offered: 1, shown: 1, completed: 1, steps: vec![1; 3], ..Totals::default() });
}

#[test]
fn next_round_needs_the_full_count() {
    let mut person = Person::new();
    person.attach("phone");
    let engagement = Engagement { window: Some(Millis(HOUR)), is_forever: false, ..nps().engagement };
    put(&mut person, CampaignSpec { engagement, ..triggered(2, 0) });
    track(&mut person, 1);
    track(&mut person, 2);
    person.ack("phone", "nps", 3);
    track(&mut person, 3);
    assert_eq!(person.pass(HOUR), NOTHING);
    assert_eq!(track(&mut person, 4), NOTHING);
    assert_eq!(track(&mut person, 5), OFFER);
}

#[test]
fn event_must_be_tested_against_the_current_trigger() {
    let mut person = Person::new();
    put(&mut person, triggered(2, 0));
    track(&mut person, 1);
    let stricter = Trigger { condition: Some(Condition::parse(r#"{"total":1}"#).unwrap()), ..trigger(2, 0) };
    put(&mut person, with(CampaignOptions { trigger: Some(stricter.clone()), ..CampaignOptions::default() }));
    assert_eq!(send(&mut person, event(2)).reply, Reply::Track(TrackReply::Stale));
    for (key, is_match) in [(2, true), (3, false)] {
        send(&mut person, Track { evaluations: vec![Evaluation { trigger: stricter.fingerprint(), is_match }], ..event(key) });
    }
    assert_eq!(explain(&person).1, "the user has sent 1 of 2 matching checkout events", "the edit restarted the count");
}

#[test]
fn signed_out_token_cannot_track() {
    let mut person = Person::new();
    put(&mut person, triggered(1, 0));
    person.apply(Command::SignOut { user: person.user.clone(), before: 100 });
    assert_eq!(send(&mut person, Track { issued_at: 99, ..event(1) }).reply, Reply::Track(TrackReply::SignedOut));
    person.apply(Command::Forget { user: person.user.clone() });
    assert_eq!(send(&mut person, Track { issued_at: 99, ..event(1) }).reply, Reply::Track(TrackReply::SignedOut));
    assert_eq!(person.ledger.counts().users, 0);
}

#[test]
fn attributes_and_counts_follow_a_merge() {
    let mut person = visitor();
    put(&mut person, triggered(3, 0));
    patch(&mut person, &json!({"plan": "free", "source": "ad"}));
    track(&mut person, 1);
    person.user = user("ann");
    patch(&mut person, &json!({"plan": "pro"}));
    track(&mut person, 2);
    merge(&mut person);
    assert_eq!(attributes(&person), json!({"plan": "pro", "source": "ad"}));
    person.attach("phone");
    assert_eq!(track(&mut person, 1), NOTHING, "the event was counted under the old ID");
    assert_eq!(track(&mut person, 3), OFFER);
}

#[test]
fn test_leaves_no_trace() {
    let mut person = Person::new();
    person.attach("phone");
    let engagement =
        Engagement { group: GroupName::parse("surveys").ok(), spacing: Some(Millis(DAY)), fingerprint: 99, ..nps().engagement };
    put(&mut person, CampaignSpec { engagement: engagement.clone(), ..draft() });
    assert_eq!(start_test(&mut person), (Reply::Test(TestReply::Started(State::Offered)), vec![OFFER[0].to_owned()]));
    assert_eq!(start_test(&mut person).1, ["phone: withdraw nps Withdrawn", OFFER[0]]);
    restart(&mut person);
    for _ in 0..2 {
        let answer = person.ack_of("nps", 3, Some(r#"{"score":0}"#));
        assert_eq!(confirmed(&person.ack_with("phone", answer).0), "Completed 3/3 yours");
    }
    start_test(&mut person);
    assert_eq!((totals(&person), person.outcomes(), person.response_changes.len()), (Totals::of_steps(3), Vec::new(), 0));
    assert_eq!(person.ledger.deliveries(&person.user, 0, 9), []);
    let other = Engagement { id: EngagementId::parse("other").unwrap(), ..engagement };
    assert_eq!(person.publish_told(other).1, ["phone: offer other #1 step 1/3"], "the test started no spacing");
    assert_eq!(put(&mut person, nps()), ["phone: offer nps #1 step 1/3 of 2"], "the open test does not block the campaign");
}

#[test]
fn offer_that_races_with_a_replacement_starts_again() {
    let mut person = Person::new();
    person.attach("phone");
    assert_eq!((put(&mut person, draft()), explain(&person).0), (Vec::new(), Cause::Draft));
    assert_eq!(put(&mut person, nps()), OFFER);
    assert_eq!(change(&mut person, Change::Put(Box::new(draft()))), Reply::Campaign(CampaignReply::Fixed(Fixed::Draft)));
    person.ack("phone", "nps", 2);
    let shorter = CampaignSpec { engagement: Engagement { steps: 1, fingerprint: 2, ..nps().engagement }, ..nps() };
    change(&mut person, Change::Replace(Box::new(shorter)));
    assert_eq!(person.pass(0), ["phone: withdraw nps Withdrawn", "phone: offer nps #1 step 1/1 of 3"]);
}

#[test]
fn explanation_follows_a_delivery() {
    let mut person = Person::new();
    let starts_at = Some(LedgerTime(person.now + 3 * HOUR));
    let engagement = Engagement { group: GroupName::parse("surveys").ok(), spacing: Some(Millis(HOUR)), ..nps().engagement };
    put(&mut person, CampaignSpec { starts_at, engagement: engagement.clone(), ..nps() });
    assert_eq!(explain(&person), (Cause::Scheduled, "the campaign starts in 3 hours".to_owned()));
    person.publish(Engagement { id: EngagementId::parse("other").unwrap(), priority: 1, ..engagement });
    person.pass(3 * HOUR);
    let steps: [(Step, Cause); 10] = [
        (|_| (), Cause::Offline),
        (|person| drop(person.apply(Command::ResponseStore { is_full: true })), Cause::Storage),
        (|person| drop((person.apply(Command::ResponseStore { is_full: false }), person.attach("phone"))), Cause::Group),
        (|person| drop(person.ack("phone", "other", 3)), Cause::Spacing),
        (|person| drop(person.pass(HOUR)), Cause::Open),
        (|person| drop(person.defer("phone", "nps", 1)), Cause::Page),
        (|person| drop(person.ack("phone", "nps", 3)), Cause::Settled),
        (|person| drop(change(person, Change::Pause(true))), Cause::Paused),
        (|person| drop(change(person, Change::Pause(false))), Cause::Settled),
        (|person| drop(change(person, Change::End)), Cause::Ended),
    ];
    for (step, expected) in steps {
        step(&mut person);
        assert_eq!(explain(&person).0, expected, "{}", explain(&person).1);
    }
}

#[test]
fn spec_without_options_keeps_its_released_encoding() {
    for again in [false, true] {
        let spec = CampaignSpec { again, ..nps() };
        let released = (&spec.engagement, &spec.audience, spec.starts_at, spec.ends_at, Vec::<(Reached, u64)>::new(), again);
        assert_eq!(postcard::to_allocvec(&spec).unwrap(), postcard::to_allocvec(&released).unwrap());
        assert_eq!(spec.version(), Version::SECOND);
    }
    for spec in [CampaignSpec { again: true, ..triggered(2, 5) }, matching(&json!({"a": 1}))] {
        assert_eq!(postcard::from_bytes::<CampaignSpec>(&postcard::to_allocvec(&spec).unwrap()).unwrap(), spec);
        assert_eq!(Command::ChangeCampaign { id: id(), change: Change::Put(Box::new(spec)) }.version(), Version::SEVENTH);
    }
}

#[test]
fn conditions_of_all_campaigns_have_a_size_limit() {
    let mut person = Person::new();
    let spec = matching(&json!({"a": "x".repeat(16_000)}));
    let is_accepted = |number: &usize| {
        let id = EngagementId::parse(&format!("c{number}")).unwrap();
        let spec = CampaignSpec { engagement: Engagement { id: id.clone(), ..nps().engagement }, ..spec.clone() };
        person.apply(Command::ChangeCampaign { id, change: Change::Put(Box::new(spec)) }).reply != Reply::Campaign(CampaignReply::TooLarge)
    };
    assert_eq!((0..100).take_while(is_accepted).count(), TARGETING_MAX_BYTES / spec.targeting_bytes());
}

proptest! {
    #![proptest_config(seeded())]

    /// `Person` checks the ledger's invariants after every command.
    #[test]
    fn triggered_campaign_needs_its_events_and_is_shown_once(steps in prop::collection::vec((0..12_u8, 0..6_u64), 1..80)) {
        let mut person = visitor();
        put(&mut person, triggered(3, 1_000));
        person.attach("phone");
        let (mut keys, mut is_connected) = (BTreeSet::new(), true);
        for (step, number) in steps {
            let real = person.ledger.deliveries(&person.user, 0, 9).into_iter().find(|view| view.open.is_some());
            match (step, real) {
                (0..=3, _) => drop((keys.insert(number), track(&mut person, number))),
                (4, _) => drop(person.pass([500, 500, 1_000, 1_000, 60_000, 15 * 60_000][number as usize])),
                (5, Some(view)) => {
                    let ack = engage::ledger::model::command::Ack::new(id(), view.window, number as u32 % 4, None);
                    person.ack_with("phone", ack);
                }
                (6, _) => drop(start_test(&mut person)),
                (7, _) => drop(patch(&mut person, &json!({"seats": number}))),
                (8, _) => restart(&mut person),
                (9, _) if number == 0 && person.user == user("anon") => {
                    merge(&mut person);
                    is_connected = false;
                }
                (10, _) if is_connected => {
                    drop(if number % 2 == 0 { person.lose("phone") } else { person.close("phone") });
                    is_connected = false;
                }
                (10 | 11, _) => {
                    person.attach("phone");
                    is_connected = true;
                }
                _ => {}
            }
            let totals = totals(&person);
            let reached = totals.waiting + totals.open + totals.completed + totals.expired;
            prop_assert!(reached <= i64::from(keys.len() >= 3) && totals.shown <= 1, "{totals:?} after {keys:?}");
        }
        person.take_over();
        person.pass(401 * DAY);
        prop_assert_eq!(attributes(&person), json!({}));
    }
}

#[test]
fn import_leaves_no_users_to_pack() {
    let mut person = Person::new();
    person.bulk(|person| {
        for number in 0..2_000 {
            person.user = user(&format!("imported-{number}"));
            patch(person, &json!({"seats": number}));
        }
    });
    assert!(person.ledger.next_due() > Some(LedgerTime(person.now)), "{:?}", person.ledger.next_due());
    assert_eq!(attributes(&person), json!({"seats": 1_999}));
}
