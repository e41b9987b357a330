//! Attributes, event counts and lists cannot fill a ledger, and are freed when they serve nothing.

use engage::ledger::campaign::explain::Cause;
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::capacity::Capacity;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AttributesReply, PublishReply, TrackReply};
use engage::ledger::model::version::Version;
use engage::ledger::targeting::attributes::AttributePatch;
use engage::ledger::targeting::trigger::Track;
use engage::ledger::{Command, Reply};
use serde_json::json;

use crate::campaigns::{id, nps, put};
use crate::merges::{merge, user, visitor};
use crate::person::*;
use crate::snapshots::bytes_of;
use crate::targeting::{DAY, attributes, change, event, explain, patch, restart, send, triggered};

const LIMIT_BYTES: u64 = 100_000;
const ATTRIBUTES_REJECTED: Reply = Reply::Attributes(AttributesReply::Full);
const EVENT_REJECTED: Reply = Reply::Track(TrackReply::Full);
const EVENT_COUNTED: Reply = Reply::Track(TrackReply::Done);

fn small_ledger(version: Version) -> Person {
    Person::under(version, Settings { ledger_bytes_max: LIMIT_BYTES, ..Settings::default() })
}

/// Gives one visitor after another a note, until that is rejected. Returns the percentage of the limit that is used.
fn fill_with_notes(person: &mut Person, note_bytes: usize) -> u64 {
    let is_rejected = |number: &u32| {
        person.user = user(&format!("visitor-{number}"));
        patch(person, &json!({"note": "x".repeat(note_bytes)})).reply == ATTRIBUTES_REJECTED
    };
    (0..1_000).find(is_rejected).expect("a note is rejected");
    person.ledger.counts().ledger_bytes * 100 / LIMIT_BYTES
}

fn anonymous_attributes(person: &Person) -> Command {
    let patch = AttributePatch::from_json(json!({"source": "ad"}).as_object().unwrap()).unwrap();
    Command::SetAnonymousAttributes { user: person.user.clone(), patch }
}

#[test]
fn targeting_data_leaves_capacity_for_deliveries() {
    let mut person = small_ledger(Version::NEWEST);
    put(&mut person, triggered(9, 0));
    assert_eq!(fill_with_notes(&mut person, 100), 75);
    assert_eq!(send(&mut person, event(1)).reply, EVENT_REJECTED);
    assert_eq!(explain(&person).0, Cause::Storage);
    person.user = user("visitor-0");
    assert_eq!(send(&mut person, event(1)).reply, EVENT_COUNTED);
    assert_eq!(explain(&person).0, Cause::Trigger);

    assert_eq!(fill_with_notes(&mut person, 500), 90);
    person.user = user("visitor-0");
    assert_eq!([1, 2].map(|key| send(&mut person, event(key)).reply), [EVENT_COUNTED, EVENT_REJECTED]);
    assert_eq!(explain(&person).0, Cause::Storage);
    assert_ne!(patch(&mut person, &json!({"note": "y".repeat(500)})).reply, ATTRIBUTES_REJECTED);

    person.user = user("ann");
    person.attach("phone");
    assert!(matches!(person.publish(engagement("receipt")), PublishReply::Queued { .. }));
    assert_eq!(put(&mut person, nps()), ["phone: offer nps #1 step 1/3"]);
}

#[test]
fn full_ledger_is_explained() {
    // Under rule version 7, attributes can still use the whole limit.
    let mut person = small_ledger(Version::SEVENTH);
    person.attach("phone");
    assert!(fill_with_notes(&mut person, 1) >= 99);
    person.user = user("u1");
    assert!(put(&mut person, nps()).is_empty());
    assert_eq!((person.ledger.capacity(), explain(&person).0), (Capacity::Full, Cause::Storage));
}

/// Adds a count, or a place on the campaign's list, for each of 300 users.
fn populate(person: &mut Person, is_listed: bool) {
    put(person, if is_listed { CampaignSpec { audience: Audience::Listed, ..nps() } } else { triggered(9, 0) });
    person.bulk(|person| {
        for number in 0..300 {
            let user = user(&format!("visitor-{number}"));
            person.apply(if is_listed { Command::List { user, campaign: id() } } else { Command::Track { user, track: event(1) } });
        }
    });
    person.pass(2 * DAY);
    assert_eq!(person.ledger.counts().users, 300);
}

#[test]
fn withdrawn_campaign_frees_counts_and_lists() {
    for (is_listed, ending) in [(false, Change::TakeBack), (false, Change::End), (true, Change::TakeBack), (true, Change::End)] {
        let (mut person, mut restarted) = (Person::new(), Person::new());
        for person in [&mut person, &mut restarted] {
            populate(person, is_listed);
            change(person, ending.clone());
            person.pass(60_000);
            assert!((1..300).contains(&person.ledger.counts().users), "the scan takes several steps");
        }
        restart(&mut restarted);
        person.pass(HOUR);
        restarted.pass(HOUR);
        assert_eq!(person.ledger.counts().ledger_bytes, 0, "listed: {is_listed}, {ending:?}");
        assert_eq!(bytes_of(&restarted.ledger), bytes_of(&person.ledger));
    }
}

#[test]
fn upgrade_frees_the_counts_of_campaigns_deleted_earlier() {
    let mut person = Person::under(Version::SEVENTH, Settings::default());
    populate(&mut person, false);
    change(&mut person, Change::TakeBack);
    person.pass(DAY);
    assert_eq!(person.ledger.counts().users, 300);
    person.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
    person.pass(HOUR);
    assert_eq!(person.ledger.counts().users, 0);
}

#[test]
fn cleanup_keeps_the_counts_of_other_campaigns() {
    let mut person = Person::new();
    put(&mut person, triggered(9, 0));
    send(&mut person, event(1));
    change(&mut person, Change::TakeBack);
    put(&mut person, triggered(9, 0));
    send(&mut person, event(2));
    person.pass(2 * DAY);
    assert_eq!(explain(&person).1, "the user has sent 1 of 9 matching checkout events");
}

#[test]
fn anonymous_visitor_expires_after_30_days() {
    let mut person = visitor();
    put(&mut person, triggered(9, 0));
    for key in 0..2 {
        person.apply(anonymous_attributes(&person));
        send(&mut person, Track { is_anonymous: true, ..event(key) });
        restart(&mut person);
        person.pass(30 * DAY - 1);
        assert_eq!(attributes(&person), json!({"source": "ad"}));
    }
    person.pass(1);
    assert_eq!(person.ledger.counts().users, 0);
}

#[test]
fn identified_visitor_keeps_attributes() {
    let identifications: [fn(&mut Person); 3] = [
        |person| drop((person.attach("phone"), person.close("phone"))),
        |person| drop(patch(person, &json!({"source": "ad"}))),
        |person| {
            merge(person);
            person.user = user("ann");
        },
    ];
    for identify in identifications {
        let mut person = visitor();
        person.apply(anonymous_attributes(&person));
        identify(&mut person);
        person.pass(10 * DAY);
        person.apply(anonymous_attributes(&person));
        person.pass(399 * DAY);
        assert_eq!(attributes(&person), json!({"source": "ad"}));
    }
}

#[test]
fn anonymous_commands_have_a_form_for_rule_version_7() {
    let person = visitor();
    let track = Command::Track { user: user("anon"), track: Track { is_anonymous: true, ..event(1) } };
    for command in [anonymous_attributes(&person), track] {
        assert_eq!(command.version(), Version::EIGHTH);
        assert_eq!(command.clone().for_version(Version::SEVENTH).map(|older| older.version()), Some(Version::SEVENTH));
        assert_eq!(command.for_version(Version::SIXTH), None);
    }
}
