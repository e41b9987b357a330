//! Scores, invalid answers, periods and groups.

use serde_json::json;

use super::*;
use crate::ledger::model::{Payload, UserId, WindowId};
use crate::ledger::responses::questions::Question;
use crate::ledger::responses::rows::RowWriter;
use crate::ledger::responses::weights::{GroupCounts, QuestionWeights, UNIT_WEIGHT};
use crate::ledger::responses::{ResponseKey, ResponseRecord};

fn payload(value: &Value) -> Payload {
    Payload(value.to_string().into())
}

fn spec(questions: &Value) -> SummarySpec {
    let questions = Question::all_of(&payload(&json!({"kind": "survey", "questions": questions})));
    SummarySpec { map: QuestionMap::unedited(questions), ..SummarySpec::default() }
}

fn response(at: u64, data: &Value) -> Response {
    let at = LedgerTime(at);
    let record = ResponseRecord {
        state: State::Completed,
        step: 1,
        data: Some(payload(data)),
        attributes: None,
        revision: 1,
        started_at: at,
        at,
        changed_at: at,
        is_superseded: false,
        is_late: false,
        variant: None,
        sequence: 0,
    };
    Response { key: ResponseKey { campaign: 1, user: UserId::checked("ann"), window: WindowId(at.0) }, record }
}

fn tally(spec: &SummarySpec, responses: &[Response]) -> Tally {
    let mut counter = Counter::new(spec);
    responses.iter().for_each(|response| counter.count(response));
    counter.tally
}

/// Counts the answers to one question. Returns its tally and score.
fn answered(mut question: Value, answers: &Value) -> (QuestionTally, Option<f64>) {
    question["id"] = json!("q");
    let spec = spec(&json!([question]));
    let responses: Vec<Response> = answers.as_array().unwrap().iter().map(|answer| response(1, &json!({"q": answer}))).collect();
    let counted = tally(&spec, &responses).groups[&GroupKey::default()].questions[0].clone();
    let score = spec.map.questions[0].question.score(&counted.counts);
    (counted, score)
}

#[test]
fn ratings_are_scored() {
    let score = |score: &str, answers: Value| answered(json!({"type": "rating", "score": score}), &answers).1;
    assert_eq!(score("nps", json!([10, 9, 9, 8, 7, 6, 0])), Some(14.3));
    assert_eq!(score("csat", json!([5, 4, 3])), Some(66.7));
    assert_eq!(score("ces", json!([1, 7, 2.0])), Some(3.33));
    assert_eq!(score("ces", json!(["n/a"])), None);
}

#[test]
fn invalid_answers_affect_no_count_or_score() {
    let answers = json!([3, 9999, 0, -1, 2.5, "3", "n/a", [3], {"a": 3}, true, null]);
    let (counted, score) = answered(json!({"type": "rating", "score": "ces"}), &answers);
    assert_eq!((counted, score), (QuestionTally { count: 1, invalid: 9, counts: vec![0, 0, 1] }, Some(3.0)));
    let choices = json!([{"id": "a"}, {"id": "b"}]);
    let (one, _) = answered(json!({"type": "one", "choices": choices}), &json!(["b", "other", ["a"], 1]));
    assert_eq!(one, QuestionTally { count: 1, invalid: 3, counts: vec![0, 1] });
    let (some, _) =
        answered(json!({"type": "some", "choices": choices, "other": true}), &json!([["a", "a", "other"], ["b", "x"], "a", []]));
    assert_eq!(some, QuestionTally { count: 1, invalid: 2, counts: vec![1, 0, 1] });
    assert_eq!(answered(json!({"type": "text"}), &json!(["fine", 5, {}])).0, QuestionTally { count: 1, invalid: 2, counts: vec![] });
}

#[test]
fn periods_use_utc_and_iso_weeks() {
    // 2027-01-01 is a Friday in the last week of 2026.
    let new_year = 1_798_761_600_000;
    let label = |interval: Interval, at: u64| interval.label(interval.start_of(LedgerTime(at)));
    assert_eq!([label(Interval::Day, new_year - 1), label(Interval::Day, new_year)], ["2026-12-31", "2027-01-01"]);
    assert_eq!([label(Interval::Month, new_year - 1), label(Interval::Month, new_year + 30 * DAY_MS)], ["2026-12", "2027-01"]);
    assert_eq!([label(Interval::Week, new_year + 3 * DAY_MS - 1), label(Interval::Week, new_year + 3 * DAY_MS)], ["2026-W53", "2027-W01"]);
    let quarters = [new_year - 1, new_year, new_year + 90 * DAY_MS - 1, new_year + 90 * DAY_MS].map(|at| label(Interval::Quarter, at));
    assert_eq!(quarters, ["2026-Q4", "2027-Q1", "2027-Q1", "2027-Q2"]);
    assert_eq!(Interval::Quarter.start_of(LedgerTime(new_year + 90 * DAY_MS - 1)), new_year / DAY_MS);
}

#[test]
fn list_attribute_counts_in_each_value() {
    let spec = SummarySpec { by: Some("role".to_owned()), ..SummarySpec::default() };
    let responses = [json!({"role": ["a", "b", "a"]}), json!({"role": "a"}), json!({"plan": "pro"})].map(|attributes| {
        let mut response = response(1, &json!({}));
        response.record.attributes = Some(payload(&attributes));
        response
    });
    let tally = tally(&spec, &responses);
    let groups: Vec<_> = tally.groups.iter().map(|(key, group)| (key.value.as_deref(), group.responses)).collect();
    assert_eq!(groups, [(None, 1), (Some("a"), 2), (Some("b"), 1)]);
    assert_eq!(Vec::from_iter(tally.attributes), ["plan", "role"]);
}

#[test]
fn progress_follows_branches() {
    let rating = json!({"id": "nps", "type": "rating", "score": "nps", "next": [{"min": 9, "to": "why"}]});
    let spec = spec(&json!([rating, {"id": "fix", "type": "text"}, {"id": "why", "type": "text"}]));
    let stopped = |state: State, data: Value| {
        let mut response = response(1, &data);
        response.record.state = state;
        response
    };
    let responses = [
        stopped(State::Dismissed, json!({"nps": 10})),
        stopped(State::InProgress, json!({"nps": 3})),
        stopped(State::Expired, json!({"nps": 3, "fix": null})),
    ];
    let progress: Vec<_> =
        tally(&spec, &responses).progress.iter().map(|progress| (progress.skipped, progress.left, progress.open)).collect();
    assert_eq!(progress, [(0, 0, 0), (1, 0, 1), (0, 2, 0)]);
}

#[test]
fn added_parts_equal_the_whole() {
    let range = TimeRange { from: Some(LedgerTime(DAY_MS)), to: Some(LedgerTime(10 * DAY_MS)) };
    let spec = SummarySpec { range, interval: Some(Interval::Week), ..spec(&json!([{"id": "q", "type": "rating"}])) };
    let responses: Vec<Response> = (0..12).map(|day| response(day * 5 % 12 * DAY_MS, &json!({"q": day % 7}))).collect();
    let add = |spec: &SummarySpec| {
        let mut added = tally(spec, &responses[..5]);
        added.add(spec, &tally(spec, &responses[5..]));
        assert_eq!(added, tally(spec, &responses));
        added
    };
    assert_eq!(add(&spec).groups.values().map(|group| group.responses).sum::<u64>(), 9);
    assert_eq!(
        add(&SummarySpec { newest: 3, ..spec }).newest.iter().map(|response| response.record.at.0 / DAY_MS).collect::<Vec<_>>(),
        [9, 8, 7]
    );
}

fn responses_by_value(tally: &Tally) -> Value {
    tally.groups.iter().map(|(key, group)| json!([key.value, group.responses])).collect()
}

#[test]
fn invalid_language_or_answer_counts_as_missing() {
    let questions = json!([{"id": "nps", "type": "rating", "score": "nps"}, {"id": "why", "type": "text"}]);
    let invalid = [json!(["en", "de"]), json!({"a": 1}), json!(11)].map(|value| json!({"$lang": value, "nps": value, "why": value}));
    let valid = json!({"$lang": "pt-BR", "nps": 9, "why": "Fast"});
    let responses: Vec<Response> = invalid.iter().chain([&valid, &json!({"$lang": "buy watches"})]).map(|data| response(1, data)).collect();
    for (by, value) in [("$lang", "pt-BR"), ("answer.nps", "9"), ("answer.why", "Fast")] {
        let spec = SummarySpec { by: Some(by.to_owned()), ..spec(&questions) };
        assert_eq!(responses_by_value(&tally(&spec, &responses)), json!([[null, 4], [value, 1]]), "{by}");
    }
    let custom = SummarySpec { by: Some("$lang".to_owned()), ..SummarySpec::default() };
    assert_eq!(responses_by_value(&tally(&custom, &responses[..1])), json!([["de", 1], ["en", 1]]));
}

#[test]
fn rarest_values_count_as_missing_beyond_the_limits() {
    let spec = SummarySpec { by: Some("$lang".to_owned()), ..spec(&json!([{"id": "why", "type": "text"}])) };
    let responses = ["aa-x1", "aa-x2", "de", "zh-Hans", "zh-Hans"].map(|tag| response(1, &json!({"$lang": tag})));
    for (values_max, groups_max) in [(2, 100), (100, 3)] {
        let mut tally = tally(&spec, &responses);
        tally.keep_frequent_values(values_max, groups_max);
        assert_eq!(responses_by_value(&tally), json!([[null, 2], ["de", 1], ["zh-Hans", 2]]));
    }
}

/// Counts the rows of responses that all belong to one account.
fn count_account(spec: &SummarySpec, responses: &mut [Response]) -> GroupCounts {
    let mut writer = RowWriter::new(spec, Some("account.id"));
    for response in responses {
        response.record.attributes = Some(payload(&json!({"account.id": 7})));
        writer.add(response);
    }
    let mut counts = GroupCounts::default();
    for row in writer.finish().0 {
        counts.add(&row);
    }
    counts
}

#[test]
fn weight_is_divided_among_valid_answers_without_duplicates() {
    let spec = spec(&json!([{"id": "q", "type": "some", "choices": [{"id": "a"}, {"id": "b"}, {"id": "c"}]}]));
    let answers = [json!(["a", "b"]), json!(["a"]), json!(["a"]), json!(["x"]), json!(null), json!(["c"])];
    let mut responses = answers.map(|answer| response(1, &json!({"q": answer})));
    responses[5].record.is_superseded = true;
    let counts = count_account(&spec, &mut responses);
    assert_eq!(counts.weights().questions, [QuestionWeights { units: 1, labels: vec![UNIT_WEIGHT, UNIT_WEIGHT / 3] }]);
    assert_eq!(counts.tally(), tally(&spec, &responses).groups[&GroupKey::default()]);
}

#[test]
fn rows_keep_the_stops_of_a_tour() {
    let spec = SummarySpec::default();
    let mut responses = [json!(["seen", "missing"]), json!(["seen"])].map(|stops| response(1, &json!({"$stops": stops})));
    let counts = count_account(&spec, &mut responses);
    assert_eq!((counts.weights().units, counts.tally().questions.len()), (1, 3));
    assert_eq!(counts.tally(), tally(&spec, &responses).groups[&GroupKey::default()]);
}
