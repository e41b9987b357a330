//! Audiences that test a user's history with another campaign.

use engage::ledger::campaign::{Audience, CampaignReply, CampaignSpec, Change};
use engage::ledger::model::engagement::Payload;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::reads::query::{TargetingQuery, TargetingReply};
use engage::ledger::reads::sample::{SampleQuery, SampleTopic};
use engage::ledger::targeting::condition::Condition;
use engage::ledger::{Command, Reply};
use serde_json::{Value, json};

use crate::audience::targeting::{change, restart};
use crate::campaign::campaigns::{id, nps, put};
use crate::campaign::experiments::experiment;
use crate::delivery::merges::{merge, user, visitor};
use crate::harness::*;

const OFFER: [&str; 1] = ["phone: offer help #1 step 1/1"];

fn audience(history: &Value) -> Audience {
    Audience::Match(Condition::parse_audience(&json!({"$campaign": {"id": "nps", "match": history}}).to_string()).unwrap())
}

fn follow(harness: &mut Harness, history: &Value) -> Vec<String> {
    let spec = CampaignSpec::new(engagement("help"), audience(history));
    harness.apply(Command::ChangeCampaign { id: spec.engagement.id.clone(), change: Change::Put(Box::new(spec)) });
    harness.advance(0)
}

fn estimate(harness: &Harness, history: &Value) -> u64 {
    let query = SampleQuery { size: 100, topic: SampleTopic::Audience(audience(history)) };
    harness.ledger.population(LedgerTime(harness.now)).sample(&query).audience.matching_count
}

/// Returns a survey that remembers `score` and `why`.
fn survey() -> CampaignSpec {
    let questions = json!([
        {"id": "score", "type": "rating", "score": "nps"},
        {"id": "why", "type": "one", "choices": [{"id": "price"}]},
        {"id": "ease", "type": "rating"},
    ]);
    let mut spec = nps();
    spec.engagement.payload = Payload(json!({"kind": "survey", "questions": questions}).to_string().into());
    spec.options.remember = vec!["score".to_owned(), "why".to_owned()];
    spec
}

/// Returns a visitor who was offered the survey.
fn surveyed() -> Harness {
    let mut harness = visitor();
    put(&mut harness, survey());
    harness.attach("phone");
    harness
}

fn answer(harness: &mut Harness, data: &Value) -> Vec<String> {
    harness.ack_with("phone", harness.build_ack("nps", 3, Some(&data.to_string()))).1
}

#[test]
fn settling_offers_the_follow_up_to_detractors() {
    for (score, detail) in [(3, "it was offered"), (9, "history with nps, answer.score is 9;"), (-1, "answer.score is missing;")] {
        let mut harness = surveyed();
        follow(&mut harness, &json!({"answer.score": {"$lte": 6}}));
        assert_eq!(answer(&mut harness, &json!({"score": score})) == OFFER, score == 3);
        let reply = harness.ledger.query_targeting(&TargetingQuery::Explain(harness.user.clone()), LedgerTime(harness.now));
        assert!(matches!(&reply, TargetingReply::Explanations(all) if all[0].detail.contains(detail)), "{reply:?}");
    }
}

#[test]
fn remembered_button_follows_its_move_on_a_shard_that_gets_copies() {
    for version in [Version::EIGHTH, Version::NEWEST] {
        let (mut home, mut shard) = (Harness::new(), Harness::with_version(version, Settings::default()));
        let mut save = |shard: &mut Harness, texts: [&str; 2], fingerprint: u64| {
            let (mut spec, buttons) = (nps(), texts.map(|text| json!({"text": text})));
            spec.engagement.payload = Payload(json!({"kind": "modal", "buttons": buttons}).to_string().into());
            (spec.engagement.fingerprint, spec.options.remember) = (fingerprint, vec!["button".to_owned()]);
            let reply = change(&mut home, Change::Put(Box::new(spec)));
            let Reply::Campaign(CampaignReply::Created(campaign) | CampaignReply::Changed(campaign)) = reply else { panic!("{reply:?}") };
            shard.apply(Command::CopyCampaign(campaign));
        };
        save(&mut shard, ["Yes", "No"], 1);
        shard.attach("phone");
        answer(&mut shard, &json!({"button": 2}));
        shard.apply(Command::Upgrade { settings: Settings { version: Version::NEWEST, ..Settings::default() } });
        assert_eq!(estimate(&shard, &json!({"answer.button": 2})), 1);
        save(&mut shard, ["No", "Yes"], 2);
        assert_eq!(estimate(&shard, &json!({"answer.button": 1})), 1);
        restart(&mut shard);
        assert_eq!([1, 2].map(|button| estimate(&shard, &json!({"answer.button": button}))), [1, 0]);
    }
}

#[test]
fn delayed_follow_up_reaches_a_connected_user() {
    let mut harness = surveyed();
    follow(&mut harness, &json!({"state": "completed", "at": {"$olderThan": "2h"}}));
    assert!(answer(&mut harness, &json!({})).is_empty() && harness.advance(2 * HOUR).is_empty());
    restart(&mut harness);
    assert_eq!(harness.advance(1), OFFER);
}

#[test]
fn late_answers_follow_a_merge_until_they_are_removed() {
    let deletion = Command::ChangeCampaign { id: id(), change: Change::TakeBack };
    for removal in [Command::Reset { user: user("ann"), id: id() }, Command::Forget { user: user("ann") }, deletion] {
        let (mut harness, history) = (surveyed(), json!({"state": "dismissed", "answer.why": {"$in": ["price"]}, "answer.ease": null}));
        let remembered = |harness: &Harness| harness.ledger.user_state(&user("ann")).unwrap_or_default().campaigns;
        harness.dismiss("phone", "nps");
        answer(&mut harness, &json!({"score": 3, "why": "price", "ease": 2}));
        merge(&mut harness);
        restart(&mut harness);
        assert_eq!((estimate(&harness, &history), remembered(&harness)[0].answers.len()), (1, 2));
        harness.apply(removal);
        assert_eq!(estimate(&harness, &history), 0);
        harness.advance(HOUR);
        assert_eq!(remembered(&harness), []);
    }
}

#[test]
fn exclusion_outlives_the_settled_record() {
    let (mut harness, mut spec) = (Harness::new(), nps());
    (spec.engagement.is_forever, spec.engagement.window) = (false, Some(Millis(HOUR)));
    harness.attach("phone");
    assert_eq!(follow(&mut harness, &json!({"state": {"$exists": false}})), OFFER);
    assert_eq!(put(&mut harness, spec), ["phone: offer nps #1 step 1/3", "phone: withdraw help Moved"]);
    answer(&mut harness, &json!({}));
    change(&mut harness, Change::End);
    harness.close("phone");
    harness.advance(1_000 * HOUR);
    assert_eq!(harness.ledger.user_state(&harness.user).unwrap().deliveries, []);
    assert_eq!(estimate(&harness, &json!({"state": "completed"})), 1);
}

#[test]
fn control_user_has_only_a_variant() {
    let mut harness = Harness::new();
    harness.attach("phone");
    follow(&mut harness, &json!({"variant": "none", "state": null}));
    assert_eq!(put(&mut harness, experiment([0, 0, 1])), OFFER);
}

#[test]
fn excluded_experiment_assigns_no_variant() {
    let mut harness = Harness::new();
    let spec = CampaignSpec { engagement: engagement("help"), audience: audience(&json!({"variant": null})), ..experiment([1, 0, 0]) };
    harness.apply(Command::ChangeCampaign { id: spec.engagement.id.clone(), change: Change::Put(Box::new(spec)) });
    put(&mut harness, experiment([1, 0, 0]));
    harness.attach("phone");
    assert_eq!(harness.ledger.user_state(&harness.user).unwrap().campaigns.len(), 1);
}

#[test]
fn merge_keeps_the_answers_of_the_surviving_record() {
    let mut harness = surveyed();
    let ack = harness.build_ack("nps", 3, Some(r#"{"score":9}"#));
    harness.user = user("ann");
    harness.attach("phone");
    answer(&mut harness, &json!({"score": 3}));
    harness.advance(1);
    harness.user = user("anon");
    harness.ack_with("phone", ack);
    merge(&mut harness);
    assert_eq!(estimate(&harness, &json!({"answer.score": 3})), 1);
}

#[test]
fn completion_outranks_the_dismissal_of_a_merged_id() {
    for (completes, dismisses) in [("anon", "ann"), ("ann", "anon")] {
        // With a window, the later dismissal blocks for longer. After a long wait, only the results are left.
        for (window, wait) in [(None, 0), (Some(Millis(HOUR)), 0), (Some(Millis(HOUR)), 1_000 * HOUR)] {
            let (mut harness, mut spec) = (Harness::new(), survey());
            (spec.engagement.is_forever, spec.engagement.window) = (window.is_none(), window);
            put(&mut harness, spec);
            harness.user = user(completes);
            harness.attach("phone");
            answer(&mut harness, &json!({"score": 3}));
            harness.close("phone");
            harness.advance(1_000);
            harness.user = user(dismisses);
            harness.attach("laptop");
            harness.dismiss("laptop", "nps");
            harness.close("laptop");
            harness.advance(wait);
            merge(&mut harness);
            assert_eq!(estimate(&harness, &json!({"state": "completed", "answer.score": 3})), 1, "{completes} {window:?} {wait}");
        }
    }
}

#[test]
fn invalid_history_condition_names_its_path() {
    let valid = json!({"$campaign": {"id": "nps", "match": {"state": "completed"}}});
    assert!(Condition::parse(&valid.to_string()).is_err() && Condition::parse_audience(r#"{"$variant":"a"}"#).is_err());
    for (operand, path) in [
        (json!("nps"), ""),
        (json!({"match": {}}), ".id"),
        (json!({"id": "nps"}), ".match"),
        (json!({"id": "nps", "match": {"score": 1}}), ".match.score"),
        (json!({"id": "nps", "match": valid}), ".match.$campaign"),
    ] {
        assert_eq!(Condition::parse_audience(&json!({"$campaign": operand}).to_string()).unwrap_err().path, format!(".$campaign{path}"));
    }
}

#[test]
fn user_who_saw_a_campaign_still_has_after_its_end() {
    let has_seen = json!({"state": {"$in": ["shown", "in_progress", "completed", "dismissed"]}});
    for (step, expected_count) in [(None, 0), (Some(0), 1), (Some(1), 1)] {
        let mut harness = surveyed();
        step.inspect(|step| drop(harness.ack("phone", "nps", *step)));
        change(&mut harness, Change::End);
        harness.advance(HOUR);
        merge(&mut harness);
        restart(&mut harness);
        assert_eq!(estimate(&harness, &has_seen), expected_count, "{step:?}");
        assert_eq!(estimate(&harness, &json!({"state": {"$eq": "withdrawn"}})), 1);
        assert_eq!(estimate(&harness, &json!({"state": {"$ne": "withdrawn"}})), 0);
    }
}

#[test]
fn campaign_that_an_unfinished_one_names_cannot_be_deleted() {
    let mut harness = surveyed();
    follow(&mut harness, &json!({"state": "completed"}));
    assert_eq!(change(&mut harness, Change::TakeBack), Reply::Campaign(CampaignReply::InUse));
    harness.apply(Command::ChangeCampaign { id: engagement("help").id, change: Change::End });
    assert!(matches!(change(&mut harness, Change::TakeBack), Reply::Campaign(CampaignReply::Changed(_))));
}
