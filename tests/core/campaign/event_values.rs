//! The properties of a triggering event that a response records or a placeholder shows.

use std::sync::Arc;

use engage::ledger::campaign::Change;
use engage::ledger::campaign::options::OnRequest;
use engage::ledger::campaign::revisions::{Edit, Precondition};
use engage::ledger::campaign::team::{Retention, TeamSettings};
use engage::ledger::model::effect::Action;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::TrackReply;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::ledger::responses::Response;
use engage::ledger::responses::deletion::Deletion;
use engage::ledger::targeting::attributes::Attributes;
use engage::ledger::targeting::recorded::RecordedValues;
use engage::ledger::{Applied, Command, Reply};
use serde_json::{Value, json};

use super::campaigns::{id, put};
use super::responses::{store_of, text};
use crate::audience::targeting::{DAY, event, patch, restart, send, triggered};
use crate::delivery::merges::{merge, user};
use crate::formats::snapshots::snapshot_chunks;
use crate::harness::*;

fn recording(count: u32, delay_ms: u64) -> Harness {
    let mut spec = triggered(count, delay_ms);
    spec.options.record = ["$event.notes", "$event.agent"].map(str::to_owned).into();
    spec.options.on_request = Some(OnRequest::Once);
    let mut harness = Harness::new();
    harness.user = user("ann");
    put(&mut harness, spec);
    harness
}

fn command(harness: &Harness, properties: &Value) -> Command {
    let reply = harness.ledger.query_targeting(&TargetingQuery::TriggersWithProperties { known: 0 }, LedgerTime(harness.now));
    let TargetingReply::TriggersWithProperties(_, recorded) = reply else { panic!("{reply:?}") };
    let values = RecordedValues::select(&recorded, &Attributes::from_properties(properties.as_object().unwrap()));
    Command::TrackWithValues { user: harness.user.clone(), track: event(harness.now), values }
}

fn close_ticket(harness: &mut Harness, agent: &str) {
    harness.advance(1);
    assert_eq!(harness.apply(command(harness, &json!({"agent": agent, "other": "unrecorded"}))).reply, Reply::Track(TrackReply::Done));
}

/// Answers, and returns the attributes of the newest response.
fn answer(harness: &mut Harness, step: u32) -> Value {
    harness.ack_with("phone", harness.build_ack("nps", step, Some("[3]")));
    serde_json::from_str(&text(store_of(harness).values().next_back().unwrap().attributes.as_ref())).unwrap()
}

fn is_stored(harness: &Harness, text: &str) -> bool {
    String::from_utf8_lossy(&snapshot_chunks(&harness.ledger).concat()).contains(text)
}

#[test]
fn firing_event_decides_through_later_events_and_a_merge() {
    for merges_delivery in [false, true] {
        let mut harness = recording(2, 1_000);
        harness.user = user("anon");
        ["early", "firing", "delayed"].iter().for_each(|agent| close_ticket(&mut harness, agent));
        restart(&mut harness);
        harness.advance(1_000);
        if merges_delivery {
            harness.attach("laptop");
        }
        close_ticket(&mut harness, "late");
        assert!(is_stored(&harness, "firing") && !is_stored(&harness, "unrecorded"));
        merge(&mut harness);
        restart(&mut harness);
        harness.user = user("ann");
        harness.attach("phone");
        assert_eq!(answer(&mut harness, 3), json!({"$event.agent": "firing"}));
        assert!(!is_stored(&harness, "firing"));
    }
}

#[test]
fn trigger_that_fires_again_takes_new_values_for_a_late_answer() {
    let mut harness = recording(1, 0);
    close_ticket(&mut harness, "expired");
    harness.advance(2 * HOUR);
    assert!(!is_stored(&harness, "expired"));
    harness.attach("phone");
    for agent in ["first", "second"] {
        close_ticket(&mut harness, agent);
        harness.advance(2 * HOUR);
    }
    assert_eq!(answer(&mut harness, 3), json!({"$event.agent": "second"}));
}

#[test]
fn request_keeps_the_values_during_the_delay_and_after_a_dismissal() {
    let mut harness = recording(1, HOUR);
    harness.attach("phone");
    close_ticket(&mut harness, "firing");
    harness.request("phone", "nps");
    harness.dismiss("phone", "nps");
    harness.request("phone", "nps");
    assert_eq!(answer(&mut harness, 3), json!({"$event.agent": "firing"}));
}

#[test]
fn value_beyond_the_limit_is_omitted() {
    for (notes_bytes, kept) in [(1_022, "$event.notes"), (1_023, "$event.agent")] {
        let mut harness = recording(1, 0);
        harness.attach("phone");
        harness.apply(command(&harness, &json!({"notes": "x".repeat(notes_bytes), "agent": 7})));
        assert_eq!(Vec::from_iter(answer(&mut harness, 3).as_object().unwrap().keys()), [kept]);
    }
}

#[test]
fn sender_must_know_the_recorded_names() {
    let mut harness = recording(1, 0);
    assert_eq!(send(&mut harness, event(1)).reply, Reply::Track(TrackReply::Stale));
}

#[test]
fn deletion_retention_erasure_and_archiving_free_the_values() {
    let dismissed = || {
        let mut harness = recording(1, 0);
        harness.attach("phone");
        close_ticket(&mut harness, "firing");
        answer(&mut harness, 1);
        harness.dismiss("phone", "nps");
        harness.close("phone");
        harness.advance(5 * DAY);
        harness
    };
    let (key, record) = store_of(&dismissed()).pop_first().unwrap();
    let retention = TeamSettings { revision: 1, retention: Some(Retention::new(ms(7 * DAY))), ..TeamSettings::default() };
    for command in [
        Command::DeleteResponses { deletions: vec![Deletion::from(&Response { key, record })], expiry: None },
        Command::CopyTeamSettings(Arc::new(retention)),
        Command::Forget { user: user("ann") },
        Command::ChangeCampaign { id: id(), change: Change::Archive { if_unchanged: None } },
    ] {
        let mut harness = dismissed();
        assert!(is_stored(&harness, "firing"));
        harness.apply(command.clone());
        harness.advance(DAY);
        harness.advance(DAY);
        assert!(!is_stored(&harness, "firing"), "{command:?}");
    }
}

/// Returns a user whose phone holds the survey, with event values.
fn asked(version: Version) -> Harness {
    let mut spec = triggered(1, 0);
    spec.options.record = vec!["$event.agent".to_owned()];
    let mut harness = Harness::with_version(version, Settings::default());
    put(&mut harness, spec);
    harness.attach("phone");
    close_ticket(&mut harness, "firing");
    harness
}

fn stored_attributes(harness: &Harness) -> Vec<String> {
    store_of(harness).values().map(|record| text(record.attributes.as_ref())).collect()
}

#[test]
fn store_gets_the_values_only_with_the_first_answer() {
    for is_late in [false, true] {
        let mut harness = asked(Version::NEWEST);
        harness.ack_with("phone", harness.build_ack("nps", 1, None));
        if is_late {
            harness.dismiss("phone", "nps");
        }
        assert_eq!(stored_attributes(&harness), [r#"{"$event.agent":null}"#]);
        restart(&mut harness);
        assert_eq!(answer(&mut harness, 2), json!({"$event.agent": "firing"}));
    }
}

#[test]
fn rule_version_12_stores_the_values_without_an_answer() {
    let mut harness = asked(Version(12));
    harness.dismiss("phone", "nps");
    assert_eq!(stored_attributes(&harness), [r#"{"$event.agent":"firing"}"#]);
}

/// Returns a user of a survey that shows the amount and the note, and records the agent.
fn showing(version: Version) -> Harness {
    let mut spec = triggered(1, 0);
    spec.options.record = vec!["$event.agent".to_owned()];
    spec.options.personalize = ["$event.amount", "$event.note"].map(str::to_owned).into();
    let mut harness = Harness::with_version(version, Settings::default());
    harness.user = user("ann");
    put(&mut harness, spec);
    harness
}

fn pay(harness: &mut Harness, amount: &str) -> Applied {
    harness.advance(1);
    harness.apply(command(harness, &json!({"amount": amount, "agent": "recorded", "other": "unlisted"})))
}

/// Returns the values for the placeholders of the first offer.
fn shown_values(applied: Applied) -> Value {
    let offer = applied.effects.into_iter().find_map(|effect| if let Action::Offer(offer) = effect.action { Some(offer) } else { None });
    offer.unwrap().values.unwrap().0.into_iter().map(|(_, value)| json!(value.map(|value| value.to_json()))).collect()
}

#[test]
fn placeholder_has_the_value_of_the_firing_event_and_of_no_attribute() {
    let mut harness = showing(Version::NEWEST);
    harness.user = user("anon");
    patch(&mut harness, &json!({"$event.note": "attribute", "note": "attribute"}));
    pay(&mut harness, "80 EUR");
    pay(&mut harness, "5 EUR");
    merge(&mut harness);
    restart(&mut harness);
    let attach = Command::Attach { user: user("ann"), attach: harness.hello("phone") };
    assert_eq!(shown_values(harness.apply(attach)), json!(["80 EUR", null]));
    let test = Command::Test { user: user("ann"), campaign: id() };
    assert_eq!(shown_values(harness.apply(test)), json!([null, null]));
    assert!(!is_stored(&harness, "unlisted"));
}

#[test]
fn shown_value_is_not_recorded_and_leaves_with_its_delivery() {
    let mut harness = showing(Version::NEWEST);
    harness.attach("phone");
    pay(&mut harness, "80 EUR");
    assert_eq!(answer(&mut harness, 1), json!({"$event.agent": "recorded"}));
    assert!(is_stored(&harness, "80 EUR"));
    harness.dismiss("phone", "nps");
    assert_eq!((is_stored(&harness, "80 EUR"), is_stored(&harness, "recorded")), (false, true));
}

#[test]
fn erasure_and_expiry_free_a_shown_value() {
    for is_offered in [false, true] {
        for is_erased in [false, true] {
            let mut harness = showing(Version::NEWEST);
            if is_offered {
                harness.attach("phone");
            }
            pay(&mut harness, "80 EUR");
            assert!(is_stored(&harness, "80 EUR"));
            if is_erased {
                harness.apply(Command::Forget { user: user("ann") });
            } else {
                harness.advance(2 * HOUR);
            }
            assert!(!is_stored(&harness, "80 EUR"), "offered {is_offered}, erased {is_erased}");
        }
    }
}

#[test]
fn shown_value_shares_the_limit_of_the_recorded_ones() {
    let mut harness = showing(Version::NEWEST);
    harness.attach("phone");
    let event = command(&harness, &json!({"agent": "x".repeat(1_020), "amount": "80 EUR", "note": 7}));
    assert_eq!(shown_values(harness.apply(event)), json!([null, 7]));
}

#[test]
fn rule_version_13_keeps_no_shown_value_and_takes_no_such_edit() {
    let mut harness = showing(Version(13));
    harness.attach("phone");
    assert_eq!(shown_values(pay(&mut harness, "80 EUR")), json!([null, null]));
    assert!(!is_stored(&harness, "80 EUR"));

    for (name, rules) in [("amount", Version(13)), ("$event.amount", Version(14))] {
        let mut spec = triggered(1, 0);
        spec.options.personalize = vec![name.to_owned()];
        let edit =
            Edit { id: 1, spec, author: String::new(), precondition: Precondition::None, is_replacement: false, is_from_file: false };
        let command = Command::ChangeCampaign { id: id(), change: Change::Edit(Box::new(edit)) };
        assert_eq!((command.version(), command.required_rules()), (Version(13), rules));
    }
}
