//! Valid and invalid histories for G11, G12 and G16.

use serde_json::{Value, json};

use super::samples::{Sample, key, payload};
use crate::tools::history::check_history;
use crate::tools::history::record::{Event, Key, Targets};

type Line = (Key, &'static str, u64, Value);

/// A campaign that was offered in session 1. Session 2 is the user's other device.
fn offered() -> Sample {
    Sample::new(Targets::Active).campaign(payload()).hello(1).hello(2).offer(1, 1)
}

/// An ack whose data and reference are both `number`. Without a step, it is a dismiss.
fn ack(session: u64, step: Option<u64>, number: i64) -> Event {
    Event::Ack { session, key: key(), step, data: json!(number), reference: Some(number), data_step: 0 }
}

trait Answers {
    fn confirmed(self, session: u64, number: i64, step: u64, state: &str, yours: bool) -> Sample;
    /// Records an ack in session 1 and its confirm. Step 3 completes the delivery.
    fn answer(self, step: u64, number: i64) -> Sample;
    fn erase(self, user: &str) -> Sample;
    fn erased(self, user: &str) -> Sample;
}

impl Answers for Sample {
    fn confirmed(self, session: u64, number: i64, step: u64, state: &str, yours: bool) -> Sample {
        let at = self.at();
        self.then(Event::Confirm { session, key: key(), step, state: state.to_owned(), yours, at, reference: Some(number), stored: None })
    }

    fn answer(self, step: u64, number: i64) -> Sample {
        let state = if step == 3 { "completed" } else { "in_progress" };
        self.then(ack(1, Some(step), number)).confirmed(1, number, step, state, step == 3)
    }

    fn erase(self, user: &str) -> Sample {
        self.then(Event::Erase { user: user.to_owned() })
    }

    fn erased(self, user: &str) -> Sample {
        self.erase(user).then(Event::Erased { user: user.to_owned() })
    }
}

fn open(step: u64, number: i64) -> Line {
    (key(), "in_progress", step, json!(number))
}

fn completed(number: i64) -> Line {
    (key(), "completed", 3, json!(number))
}

fn moved(user: &str, window: &str, (_, state, step, data): Line) -> Line {
    (Key::new(user, "x", window), state, step, data)
}

/// Step 1 was answered under the ID `anon`, which was then merged into the default user.
fn merged() -> Sample {
    offered().answer(1, 1).recorded_for("anon").merge("anon")
}

fn dismissed() -> Sample {
    offered().answer(1, 1).then(ack(1, None, 2)).confirmed(1, 2, 1, "dismissed", true)
}

/// Two devices sent step 1 concurrently.
fn concurrent() -> Sample {
    let sent = offered().then(ack(1, Some(1), 1)).then(ack(2, Some(1), 2));
    sent.confirmed(1, 1, 1, "in_progress", false).confirmed(2, 2, 1, "in_progress", false)
}

fn lower_step() -> Sample {
    offered().answer(2, 1).then(ack(1, Some(1), 2)).confirmed(1, 2, 2, "in_progress", false)
}

/// The other device sent the last step after the delivery had settled.
fn too_late() -> Sample {
    offered().answer(3, 1).then(ack(2, Some(3), 2)).confirmed(2, 2, 3, "completed", false)
}

/// Session 1 has answered `a`. Then session 2, which was never offered the survey, has answered `a` and `b`.
pub(super) fn two_devices(exported: &Value) -> Sample {
    let mut sample = offered().then(Event::Survey { campaign: key().id });
    for (session, data) in [(1, json!({"a": 1})), (2, json!({"a": 2, "b": 2}))] {
        let (step, state, reference, stored) = (session, "in_progress".to_owned(), Some(1), Some(session == 1));
        sample = sample.then(Event::Ack { session, key: key(), step: Some(step), data, reference, data_step: 0 });
        let at = sample.at();
        sample = sample.then(Event::Confirm { session, key: key(), step, state, yours: false, at, reference, stored });
    }
    sample.export(&[(key(), "in_progress", 2, exported.clone())])
}

#[test]
fn survey_may_combine_the_answers_that_were_sent() {
    let rules = |exported: Value| {
        let violations = check_history(&two_devices(&exported).entries).violations;
        violations.iter().map(|violation| violation.rule).collect::<Vec<_>>()
    };
    assert_eq!(rules(json!({"a@1": 1, "b": 2})), [""; 0]);
    assert_eq!(rules(json!({"b": 2})), ["G16"]);
    assert_eq!(rules(json!({"a": 1, "b": 3})), ["G11"]);
}

#[test]
fn planted_response_violations_are_detected() {
    let one = || offered().answer(1, 1);
    let cases = [
        ("missing", "has no response", one().export(&[])),
        ("missing after a merge", "has no response", merged().export(&[])),
        ("erased only after the export", "has no response", one().export(&[]).erased("u")),
        ("another user was erased", "has no response", one().erased("v").export(&[])),
        ("data of an earlier step", "but 2 was confirmed", one().answer(2, 2).export(&[open(2, 1)])),
        ("correction lost", "but 2 was confirmed", one().answer(1, 2).export(&[open(1, 1)])),
        ("last step lost", "but 2 was confirmed", one().answer(3, 2).export(&[completed(1)])),
        ("data of a dismiss lost", "but 2 was confirmed", dismissed().export(&[(key(), "dismissed", 1, json!(1))])),
        ("lower step applied", "but 1 was confirmed", lower_step().export(&[open(2, 2)])),
        ("ack applied after settling", "but 1 was confirmed", too_late().export(&[completed(2)])),
        ("state not updated", "confirmed as completed", offered().answer(3, 1).export(&[open(3, 1)])),
        ("step not updated", "at step 2", offered().answer(2, 1).export(&[open(1, 1)])),
        ("data that was never sent", "no client sent", offered().export(&[open(1, 1)])),
        ("data sent after the export", "no client sent", offered().export(&[open(1, 1)]).answer(1, 1)),
        ("data of another user", "no client sent", one().export(&[open(1, 1), moved("v", "w", open(1, 1))])),
        ("duplicate", "two responses", one().export(&[open(1, 1), open(1, 1)])),
        ("kept under both IDs", "two responses", merged().export(&[open(1, 1), moved("anon", "w", open(1, 1))])),
        ("erased user", "was erased", one().erased("u").export(&[open(1, 1)])),
        ("merged ID of an erased user", "was erased", merged().erased("u").export(&[moved("anon", "w", open(1, 1))])),
    ];
    for (name, text, sample) in cases {
        let violations = check_history(&sample.entries).violations;
        assert!(violations.iter().any(|found| found.rule == "G11" && found.text.contains(text)), "{name}: {violations:#?}");
    }
}

/// Sends data from the other device after the delivery was dismissed at step 1.
fn late(sample: Sample, step: u64, number: i64, stored: bool) -> Sample {
    let (at, state) = (sample.at(), "dismissed".to_owned());
    let confirm =
        Event::Confirm { session: 2, key: key(), step: 1, state, yours: false, at, reference: Some(number), stored: Some(stored) };
    sample.then(ack(2, Some(step), number)).then(confirm)
}

pub(crate) fn dropped_late_answer() -> Sample {
    late(dismissed(), 3, 3, false).export(&[(key(), "dismissed", 1, json!(2))])
}

#[test]
fn late_answer_must_be_kept() {
    let exported = |sample: Sample, step, number: i64| sample.export(&[(key(), "dismissed", step, json!(number))]).broken();
    let deleted = || dismissed().then(Event::DeleteCampaign { id: "x".to_owned() });
    assert_eq!(exported(late(dismissed(), 3, 3, true), 3, 3), [""; 0]);
    assert_eq!(exported(late(dismissed(), 3, 3, true), 1, 2), ["G11", "G12"], "stored and then lost");
    assert_eq!(exported(late(deleted(), 3, 3, false), 1, 2), [""; 0], "the campaign was deleted");
    assert_eq!(exported(late(dismissed(), 1, 3, false), 1, 2), [""; 0], "the step is not higher");
    assert_eq!(exported(late(late(dismissed(), 2, 3, true), 3, 4, true), 3, 4), [""; 0], "replaced by a higher step");
    assert_eq!(exported(late(late(dismissed(), 3, 3, true), 3, 4, true), 3, 4), ["G11"], "replaced by the same step");
}

#[test]
fn deleted_response_may_go_and_must_not_return() {
    let deleting = |sample: Sample| sample.then(Event::DeleteResponse { key: key() });
    let deleted = |sample: Sample| deleting(sample).then(Event::ResponseDeleted { key: key() });
    let one = || offered().answer(1, 1);
    for lines in [&[][..], &[open(1, 1)]] {
        assert_eq!(deleting(one()).export(lines).broken(), [""; 0], "the result is unknown");
    }
    assert_eq!(deleted(one()).export(&[]).broken(), [""; 0]);
    assert_eq!(deleted(one()).export(&[open(1, 1)]).broken(), ["G11"]);
    assert_eq!(deleted(merged()).export(&[moved("anon", "w", open(1, 1))]).broken(), ["G11"], "kept under the merged ID");
    assert_eq!(deleted(one().export(&[])).broken(), ["G11"], "lost before the deletion");
}

#[test]
fn archiving_keeps_responses_and_takes_no_late_answers() {
    let exported = |sample: Sample, step, number: i64| sample.export(&[(key(), "dismissed", step, json!(number))]).broken();
    let archiving = |sample: Sample| sample.then(Event::Archive { id: "x".to_owned() });
    let archived = |sample: Sample| archiving(sample).then(Event::Archived { id: "x".to_owned() });
    assert_eq!(exported(late(archiving(dismissed()), 3, 3, true), 3, 3), [""; 0], "taken during the request");
    assert_eq!(exported(late(archiving(dismissed()), 3, 3, false), 1, 2), [""; 0], "not taken during the request");
    assert_eq!(exported(late(archived(dismissed()), 3, 3, true), 3, 3), ["G11"], "taken afterwards");
    assert_eq!(exported(archived(late(dismissed(), 3, 3, false)), 1, 2), ["G12"], "dropped before the request");
    assert_eq!(archived(dismissed()).export(&[]).broken(), ["G11"], "the response is lost");
}

#[test]
fn campaign_delivery_is_unknown_only_after_a_deletion_or_archiving() {
    let unknown = Event::Error { session: 1, code: "unknown_delivery".to_owned(), retry: false, reference: Some(1) };
    let rejected = |sample: Sample| sample.then(ack(1, Some(1), 1)).then(unknown.clone());
    let archive = |id: &str| Event::Archive { id: id.to_owned() };
    assert_eq!(rejected(offered().then(archive("x"))).broken(), [""; 0]);
    assert_eq!(rejected(offered().then(Event::DeleteCampaign { id: "x".to_owned() })).broken(), [""; 0]);
    assert_eq!(rejected(offered().then(archive("y"))).broken(), ["campaign"]);
    assert_eq!(rejected(offered()).then(archive("x")).broken(), ["campaign"]);
}

#[test]
fn valid_exports_pass() {
    let one = || offered().answer(1, 1);
    let unconfirmed = || one().then(ack(2, Some(1), 2));
    let (export, exported) = (|| Event::Export { id: "x".to_owned() }, || Event::Exported { id: "x".to_owned() });
    let without_data = Event::Ack { session: 1, key: key(), step: Some(3), data: Value::Null, reference: Some(2), data_step: 0 };
    let unnumbered =
        |step, number| Event::Ack { session: 1, key: key(), step: Some(step), data: json!(number), reference: None, data_step: 0 };
    let returned = Event::Ack { session: 1, key: Key::new("u", "x", "w2"), step: Some(1), data: json!(2), reference: None, data_step: 0 };
    let cases = [
        ("corrected and completed", one().answer(1, 2).answer(3, 3).export(&[completed(3)])),
        ("dismissed with data", dismissed().export(&[(key(), "dismissed", 1, json!(2))])),
        ("last step without data", one().then(without_data).confirmed(1, 2, 3, "completed", true).export(&[completed(1)])),
        ("unconfirmed ack was applied", unconfirmed().export(&[open(1, 2)])),
        ("unconfirmed ack was not applied", unconfirmed().export(&[open(1, 1)])),
        ("unconfirmed ack was applied late", unconfirmed().answer(1, 3).export(&[open(1, 2)])),
        ("only an unconfirmed ack", offered().then(ack(1, Some(1), 1)).export(&[])),
        ("first of two concurrent acks", concurrent().export(&[open(1, 1)])),
        ("second of two concurrent acks", concurrent().export(&[open(1, 2)])),
        ("lower step ignored", lower_step().export(&[open(2, 1)])),
        ("ack after settling ignored", too_late().export(&[completed(1)])),
        ("device repeats the last step", offered().answer(3, 1).answer(3, 2).export(&[completed(1)])),
        (
            "confirm for either of two acks",
            offered().then(unnumbered(1, 1)).then(unnumbered(1, 2)).confirm_of_hello(1, 1, "in_progress").export(&[open(1, 1)]),
        ),
        ("withdrawn before the ack", offered().then(ack(1, Some(1), 1)).confirmed(1, 1, 0, "withdrawn", false).export(&[])),
        ("confirmed during the export", offered().then(export()).answer(1, 1).then(exported())),
        ("incomplete export", one().then(export())),
        ("moved by a merge", merged().export(&[open(1, 1)])),
        ("left under the merged ID", merged().export(&[moved("anon", "w", open(1, 1))])),
        ("ack applied to the remaining copy", one().merge("anon").export(&[moved("u", "w2", open(1, 1))])),
        ("erased", one().erased("u").export(&[])),
        ("erasure with an unknown result was applied", one().erase("u").export(&[])),
        ("erasure with an unknown result was not applied", one().erase("u").export(&[open(1, 1)])),
        ("only the merged ID was erased", merged().erased("anon").export(&[open(1, 1)])),
        ("user returns after the erasure", one().erased("u").then(returned).export(&[moved("u", "w2", open(1, 2))])),
    ];
    for (name, sample) in cases {
        assert_eq!(check_history(&sample.entries).violations, [], "{name}");
    }
}

#[test]
fn response_outside_an_export_is_malformed() {
    let response = Event::Response { key: key(), state: "in_progress".to_owned(), step: 1, data: json!(1), late: false, attributes: None };
    assert_eq!(offered().answer(1, 1).then(response).broken(), ["history"]);
}

#[test]
fn erased_user_is_exempt_from_other_rules() {
    let other = Key::new("v", "x", "w");
    let history = |sample: Sample| {
        let closed = sample.then(Event::Ended { session: 1, code: Some(4403) });
        closed.feed(other.clone(), "published", None).feed(other.clone(), "expired", None).counted("completed", 1).broken()
    };
    assert_eq!(history(offered().answer(3, 1)), ["G2", "G8", "campaign"]);
    assert_eq!(history(offered().answer(3, 1).erased("u")), [""; 0]);
}

#[test]
fn snoozed_delivery_resumes_with_the_data_of_its_dismiss() {
    let snoozed = offered().answer(1, 1).then(ack(1, None, 2)).confirmed(1, 2, 1, "in_progress", false);
    let resumed = |data| {
        let offer = Event::Offer { session: 1, key: key(), offer: 2, step: 2, at: snoozed.at(), data, payload: payload() };
        snoozed.clone().then(offer).broken()
    };
    assert_eq!(resumed(json!(2)), [""; 0]);
    assert_eq!(resumed(json!(3)), ["G4"]);
}
