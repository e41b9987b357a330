//! G16: neither an edit nor a device that was offline changes the stored answers of a built-in survey.

use engage::ledger::campaign::{CampaignSpec, Change};
use engage::ledger::model::command::{Ack, Attach};
use engage::ledger::model::engagement::{Engagement, Payload};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AckReply, AttachReply};
use engage::ledger::model::version::Version;
use serde_json::{Value, json};

use crate::campaign::campaigns::{nps, put};
use crate::campaign::responses::{change, reload, store_of, text};
use crate::harness::*;

fn payload(questions: &Value) -> Payload {
    Payload(json!({"kind": "survey", "questions": questions}).to_string().into())
}

fn survey(questions: &Value, fingerprint: u64) -> CampaignSpec {
    CampaignSpec { engagement: Engagement { payload: payload(questions), fingerprint, ..nps().engagement }, ..nps() }
}

fn comment(id: &str) -> Value {
    json!({"id": id, "type": "text", "title": id})
}

fn linear() -> Value {
    json!([{"id": "score", "type": "rating", "score": "nps"}, comment("why"), comment("more")])
}

/// Detractors are asked only `why`, and the others only `more`.
fn branched() -> Value {
    let mut questions = linear();
    questions[0]["next"] = json!([{"min": 7, "to": "more"}]);
    questions[1]["next"] = json!([{"to": "end"}]);
    questions
}

/// Returns a user whose phone went offline with the survey, and whose laptop has then given the score 3.
fn continued_on_laptop(version: Version, start: impl FnOnce(&mut Harness)) -> Harness {
    let mut harness = Harness::with_version(version, Settings::default());
    harness.attach("phone");
    start(&mut harness);
    harness.lose("phone");
    harness.attach("laptop");
    harness.advance(harness.ledger.settings().lease.0);
    answer(&mut harness, "laptop", 1, &json!({"score": 3}));
    reload(&mut harness);
    harness
}

fn campaign(questions: Value) -> impl FnOnce(&mut Harness) {
    move |harness| drop(put(harness, survey(&questions, 1)))
}

fn ack(harness: &Harness, step: u32, data: &Value) -> Ack {
    harness.build_ack("nps", step, Some(&data.to_string()))
}

fn describe(reply: &AckReply) -> String {
    let AckReply::Confirm(confirm) = reply else { panic!("{reply:?}") };
    format!("{:?} {} {:?}", confirm.state, confirm.step, confirm.stored)
}

fn answer(harness: &mut Harness, device: &str, step: u32, data: &Value) -> String {
    describe(&harness.ack_with(device, ack(harness, step, data)).0)
}

/// Reconnects the phone with an ack in its hello. Returns the confirm and the effects.
fn reconnect(harness: &mut Harness, ack: Ack) -> (String, Vec<String>) {
    let (reply, effects) = harness.attach_with(Attach { acks: vec![ack], ..harness.hello("phone") });
    let AttachReply::Attached { acks, .. } = reply else { panic!("{reply:?}") };
    (describe(&acks[0]), effects)
}

fn response(harness: &Harness) -> Value {
    serde_json::from_str(&text(store_of(harness).into_values().next().unwrap().data.as_ref())).unwrap()
}

#[test]
fn offline_device_only_fills_open_questions() {
    for (version, score) in [(Version(13), 9), (Version::NEWEST, 3)] {
        let mut harness = continued_on_laptop(version, campaign(linear()));
        let offline = ack(&harness, 2, &json!({"score": 9, "why": "fast"}));
        let (confirm, effects) = reconnect(&mut harness, offline.clone());
        assert_eq!(confirm, format!("InProgress 2 Some({})", score == 9));
        assert!(effects.contains(&format!(r#"laptop: progress nps 2 {{"score":{score},"why":"fast"}}"#)), "{effects:?}");
        // The confirm is lost, and the phone repeats its hello after a failover.
        reload(&mut harness);
        harness.take_over();
        reconnect(&mut harness, offline);
        assert_eq!(response(&harness), json!({"score": score, "why": "fast"}));
    }
}

#[test]
fn offline_completion_counts_only_if_the_stored_branch_is_answered() {
    let mut harness = continued_on_laptop(Version::NEWEST, campaign(linear()));
    let offline = ack(&harness, 3, &json!({"score": 9, "why": "fast", "more": "no"}));
    assert_eq!(reconnect(&mut harness, offline).0, "Completed 3 Some(false)");
    assert_eq!(response(&harness), json!({"score": 3, "why": "fast", "more": "no"}));

    let mut harness = continued_on_laptop(Version::NEWEST, campaign(branched()));
    let offline = ack(&harness, 3, &json!({"score": 9, "more": "love it"}));
    assert_eq!(reconnect(&mut harness, offline).0, "InProgress 1 Some(false)");
    assert_eq!(response(&harness), json!({"score": 3}));
}

#[test]
fn device_whose_completion_did_not_settle_is_offered_the_rest() {
    let mut harness = continued_on_laptop(Version::NEWEST, campaign(branched()));
    harness.close("laptop");
    let acks = vec![ack(&harness, 3, &json!({"score": 9, "more": "love it"}))];
    let (_, effects) = harness.attach_with(Attach { acks, open: vec![harness.key("nps")], ..harness.hello("phone") });
    assert!(effects.contains(&r#"phone: offer nps #3 step 2/3 {"score":3}"#.to_owned()), "{effects:?}");
}

#[test]
fn offline_dismissal_leaves_the_survey_on_the_other_device() {
    let mut harness = continued_on_laptop(Version::NEWEST, campaign(linear()));
    let dismissal = Ack { is_dismiss: true, ..harness.build_ack("nps", 0, None) };
    let (confirm, effects) = reconnect(&mut harness, dismissal);
    assert_eq!(confirm, "InProgress 1 None");
    assert!(effects.iter().all(|line| !line.contains("withdraw")), "{effects:?}");
    assert_eq!(confirmed(&harness.dismiss("laptop", "nps").0), "Dismissed 1/3 yours");
}

#[test]
fn device_that_has_seen_an_answer_can_change_it() {
    let mut harness = continued_on_laptop(Version::NEWEST, campaign(linear()));
    harness.close("laptop");
    harness.attach("phone");
    harness.lose("phone");
    harness.advance(HOUR);
    let offline = ack(&harness, 2, &json!({"score": 9, "why": "fast"}));
    assert_eq!(reconnect(&mut harness, offline).0, "InProgress 2 Some(true)");
}

#[test]
fn direct_publish_is_protected_unless_the_app_renders_it() {
    for (payload, expected) in [(payload(&linear()), "InProgress 2 Some(false)"), (Payload("{}".into()), "InProgress 2 Some(true)")] {
        let mut harness = continued_on_laptop(Version::NEWEST, |harness| _ = harness.publish(Engagement { payload, ..tour("nps", 3) }));
        let offline = ack(&harness, 2, &json!({"score": 9, "why": "fast"}));
        assert_eq!(reconnect(&mut harness, offline).0, expected);
    }
}

#[test]
fn late_answer_only_fills_open_questions() {
    let mut harness = continued_on_laptop(Version::NEWEST, campaign(linear()));
    change(&mut harness, "nps", Change::End);
    harness.advance(HOUR);
    reload(&mut harness);
    assert_eq!(answer(&mut harness, "phone", 3, &json!({"score": 9, "why": "fast", "more": "no"})), "Withdrawn 1 Some(false)");
    assert_eq!(response(&harness), json!({"score": 3, "why": "fast", "more": "no"}));
}

/// Returns a user who gave five stars, after which the question became an NPS.
fn stars_before_an_edit() -> Harness {
    let mut harness = Harness::new();
    harness.attach("phone");
    put(&mut harness, survey(&json!([{"id": "score", "type": "rating"}, comment("why"), comment("more")]), 1));
    answer(&mut harness, "phone", 1, &json!({"score": 5}));
    put(&mut harness, survey(&linear(), 2));
    harness
}

#[test]
fn answer_keeps_its_scale_when_the_user_finishes_after_an_edit() {
    let mut harness = stars_before_an_edit();
    assert_eq!(answer(&mut harness, "phone", 2, &json!({"score": 5, "why": "fast"})), "InProgress 2 Some(true)");
    harness.close("phone");
    reload(&mut harness);
    assert!(harness.attach("laptop").contains(&r#"laptop: offer nps #2 step 3/3 {"score":5,"why":"fast"} of 2"#.to_owned()));
    answer(&mut harness, "laptop", 3, &json!({"score": 5, "why": "fast", "more": "no"}));
    assert_eq!(response(&harness), json!({"score@1": 5, "why": "fast", "more": "no"}));
}

#[test]
fn answer_that_the_user_changes_after_an_edit_has_the_new_scale() {
    let mut harness = stars_before_an_edit();
    answer(&mut harness, "phone", 3, &json!({"score": 9, "why": "fast", "more": "no"}));
    assert_eq!(response(&harness), json!({"score": 9, "why": "fast", "more": "no"}));
}

#[test]
fn late_comment_to_an_added_question_is_stored() {
    let mut harness = Harness::new();
    harness.attach("phone");
    put(&mut harness, survey(&linear(), 1));
    put(&mut harness, survey(&json!([linear()[0], comment("why"), comment("added"), comment("more")]), 2));
    answer(&mut harness, "phone", 2, &json!({"score": 9, "why": "fast"}));
    change(&mut harness, "nps", Change::End);
    harness.advance(HOUR);
    // The third question shares the second step.
    let data = json!({"score": 9, "why": "fast", "added": "typed offline"});
    assert_eq!(answer(&mut harness, "phone", 2, &data), "Withdrawn 2 Some(true)");
    assert_eq!(response(&harness), data);
}

/// The device of the first campaign's links.
const LINK: &str = "engage.link:1";

/// Returns a user who has answered two questions in the app, and the effects of then opening a link.
fn opened_by_link(version: Version) -> (Harness, String) {
    let mut harness = Harness::with_version(version, Settings::default());
    put(&mut harness, survey(&linear(), 1));
    harness.attach("phone");
    answer(&mut harness, "phone", 2, &json!({"score": 3, "why": "secret", "$lang": "en", "$page": "/secret"}));
    harness.attach(LINK);
    let effects = harness.request(LINK, "nps").1.join("\n");
    (harness, effects)
}

#[test]
fn link_gets_masks_for_typed_text() {
    let (mut harness, offer) = opened_by_link(Version::NEWEST);
    for field in [r#""score":3"#, r#""why":"••""#, r#""$lang":"en""#, r#""$page":"•••""#] {
        assert!(offer.contains(field), "{offer}");
    }
    let newer = ack(&harness, 2, &json!({"score": 3, "why": "secret", "more": "secret"}));
    let progress = harness.ack_with("phone", newer).1.join("\n");
    assert!(progress.contains(r#""more":"••""#) && !progress.contains("secret"), "{progress}");
    assert!(opened_by_link(Version(13)).1.contains("secret"), "released rules do not change");
}

#[test]
fn link_keeps_masked_text_and_replaces_retyped_text() {
    for (sent, stored) in [("••", "secret"), ("retyped", "retyped")] {
        let (mut harness, _) = opened_by_link(Version::NEWEST);
        reload(&mut harness);
        let data = json!({"score": 4, "why": sent, "more": "no", "$page": "•••"});
        assert_eq!(answer(&mut harness, LINK, 3, &data), "Completed 3 Some(true)");
        assert_eq!(response(&harness), json!({"score": 4, "why": stored, "more": "no", "$page": "/secret"}));
    }
}

#[test]
fn late_answer_of_a_link_keeps_masked_text() {
    let (mut harness, _) = opened_by_link(Version::NEWEST);
    let late = ack(&harness, 3, &json!({"score": 3, "why": "••", "more": "no"}));
    harness.dismiss("phone", "nps");
    harness.ack_with(LINK, late);
    let stored = response(&harness);
    assert_eq!((&stored["why"], &stored["more"]), (&json!("secret"), &json!("no")));
}

#[test]
fn masks_cannot_grow_a_response_beyond_its_limit() {
    let (mut harness, _) = opened_by_link(Version::NEWEST);
    let long = "x".repeat(3_000);
    answer(&mut harness, LINK, 2, &json!({"score": 3, "why": long}));
    let confirm = answer(&mut harness, LINK, 3, &json!({"score": 3, "why": "•", "more": long}));
    assert!(!confirm.ends_with("Some(true)"), "{confirm}");
    assert_eq!(response(&harness), json!({"score": 3, "why": long}));
}
