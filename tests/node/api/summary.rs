//! The counts and scores that the server computes from a campaign's responses.

use serde_json::{Value, json};
use time::OffsetDateTime;

use super::responses::start_survey;
use crate::support::fresh;
use crate::support::survey::{Survey, columns};

async fn groups(survey: &Survey, query: &str) -> Vec<Value> {
    let summary = survey.get(&format!("/summary?{query}")).await.ok(200);
    summary["groups"].as_array().expect("a list").clone()
}

#[tokio::test]
async fn summary_scores_valid_answers_only() {
    let survey = start_survey().await;
    assert_eq!(columns(&groups(&survey, "").await, &["period", "value", "responses"]), json!([[null, null, 0]]));
    let user = || survey.user(&fresh("user"));
    survey.respond(&user().with("plan", json!("pro")), 2, &json!({"nps": 10, "why": "fast"})).await;
    survey.respond(&user().with("plan", json!(["pro", "team"])), 2, &json!({"nps": 9, "why": null})).await;
    survey.respond(&user().with("plan", json!("team")), 2, &json!({"nps": 9999, "why": ["a list"]})).await;
    survey.respond(&user(), 1, &json!({"nps": 0})).await;
    let (mut device, offer) = survey.offer_to(&user()).await;
    device.dismiss(&offer).await;

    let questions = json!({
        "nps": {"count": 3, "invalid": 1, "counts": {"0": 1, "9": 1, "10": 1}, "score": 33.3},
        "why": {"count": 1, "invalid": 1, "counts": {}, "score": null},
    });
    let expected = json!({
        "groups": [{"period": null, "value": null, "responses": 4, "questions": questions}],
        "attributes": ["plan", "survey"],
        "progress": {"nps": {"skipped": 0, "left": 1, "open": 0}, "why": {"skipped": 1, "left": 0, "open": 1}},
    });
    assert_eq!(survey.get("/summary").await.ok(200), expected);
    assert!(survey.responses().await.iter().any(|response| response["data"]["nps"] == 9999), "an invalid answer is kept");

    let by_plan = groups(&survey, "by=plan").await;
    assert_eq!(columns(&by_plan, &["value", "responses"]), json!([[null, 1], ["pro", 2], ["team", 2]]));
    let scores: Vec<Option<f64>> = by_plan.iter().map(|group| group["questions"]["nps"]["score"].as_f64()).collect();
    assert_eq!(scores, [Some(-100.0), Some(100.0), Some(100.0)]);
}

#[tokio::test]
async fn interval_groups_by_utc_period() {
    let survey = start_survey().await;
    assert!(groups(&survey, "interval=day").await.is_empty());
    let confirm = survey.respond(&survey.user(&fresh("ann")), 2, &json!({"nps": 9})).await;

    let date = OffsetDateTime::from_unix_timestamp(confirm["at"].as_i64().expect("a time") / 1_000).unwrap().date();
    let (day, (year, week, _)) = (date.to_string(), date.to_iso_week_date());
    let periods = [("day", day.clone()), ("week", format!("{year}-W{week:02}")), ("month", day[..7].to_owned())];
    for (interval, period) in periods {
        let found = groups(&survey, &format!("interval={interval}&by=survey")).await;
        assert_eq!(columns(&found, &["period", "value", "responses"]), json!([[period, survey.id, 1]]));
    }
}

#[tokio::test]
async fn attribute_with_too_many_values_is_rejected() {
    let survey = start_survey().await;
    let respond = async |values: std::ops::Range<u32>| {
        survey.respond(&survey.user(&fresh("user")).with("k", values.collect()), 2, &json!({"nps": 9})).await;
    };
    for values in [0..200, 200..400, 400..500] {
        respond(values).await;
    }
    assert_eq!(groups(&survey, "by=k").await.len(), 500);
    respond(500..501).await;
    assert_eq!(survey.get("/summary?by=k").await.problem(400, "bad_request")["field"], "by");
}

#[tokio::test]
async fn top_keeps_the_largest_values_with_exact_counts() {
    let survey = start_survey().await;
    let respond = async |values: Value| survey.respond(&survey.user(&fresh("user")).with("k", values), 2, &json!({"nps": 9})).await;
    let assert_largest = async |expected: Value, omitted: u32| {
        let summary = survey.get("/summary?by=k&top=2").await.ok(200);
        let groups = summary["groups"].as_array().unwrap();
        assert_eq!((columns(groups, &["value", "responses"]), &summary["omitted"]), (expected, &json!(omitted)));
        assert!(groups.iter().all(|group| group["questions"]["nps"]["count"] == group["responses"]), "{summary}");
        assert_eq!(survey.get("/summary?by=k&top=2&interval=quarter").await.ok(200)["omitted"], omitted);
    };
    survey.respond(&survey.user(&fresh("user")), 2, &json!({"nps": 9})).await;
    respond(json!(["z", "b", "aa"])).await;
    respond(json!("z")).await;
    assert_largest(json!([[null, 1], ["aa", 1], ["z", 2]]), 1).await;
    for values in [0..200, 200..400, 399..599] {
        respond(values.collect()).await;
    }
    assert_largest(json!([[null, 1], ["399", 2], ["z", 2]]), 600).await;
    for (query, field) in [("by=k", "by"), ("top=2", "top"), ("by=k&top=501", "top")] {
        assert_eq!(survey.get(&format!("/summary?{query}")).await.problem(400, "bad_request")["field"], field);
    }
}
