//! Summaries that count each account once, or that list the accounts with the lowest score first.

use engage::client::{SummaryOptions, SummaryQuery};
use serde_json::{Value, json};

use super::responses::start_survey;
use crate::nodes::common;
use crate::support::api::{Api, encode};
use crate::support::fresh;
use crate::support::node::READ_KEY;
use crate::support::survey::{Survey, columns};

/// Adds one response for each rating, each from a new user with these tags. Returns the last user's ID.
async fn rate(survey: &Survey, tags: &Value, ratings: &[u8]) -> String {
    let mut id = String::new();
    for rating in ratings {
        id = fresh("user");
        let user = tags.as_object().expect("an object").iter().fold(survey.user(&id), |user, (tag, value)| user.with(tag, value.clone()));
        survey.respond(&user, 2, &json!({"nps": rating})).await;
    }
    id
}

fn account(id: &str) -> Value {
    json!({"account.id": id})
}

async fn summary(survey: &Survey, query: &str) -> Value {
    survey.get(&format!("/summary?{query}")).await.ok(200)
}

/// Returns each group's value, responses, units and NPS.
async fn scores(survey: &Survey, query: &str) -> Value {
    let summary = summary(survey, query).await;
    let row = |group: &Value| json!([group["value"], group["responses"], group["units"], group["questions"]["nps"]["score"]]);
    summary["groups"].as_array().expect("a list").iter().map(row).collect()
}

#[tokio::test]
async fn unit_divides_one_weight_among_the_answers_of_an_account() {
    let survey = start_survey().await;
    assert_eq!(scores(&survey, "unit=account.id").await, json!([[null, 0, 0, null]]));
    rate(&survey, &account("big"), &[10, 10, 10, 0]).await;
    rate(&survey, &json!({}), &[10, 7]).await;
    let member = |id: &str| survey.user(&fresh("user")).with("account.id", json!(id));
    survey.respond(&member("small"), 2, &json!({"nps": 0, "why": "slow"})).await;
    survey.respond(&member("invalid"), 1, &json!({"nps": 11})).await;

    let (plain, weighted) = (summary(&survey, "").await, summary(&survey, "unit=account.id").await);
    let nps = json!({
        "count": 7, "invalid": 1, "counts": {"0": 2, "7": 1, "10": 4},
        "score": 12.5, "units": 4, "shares": {"0": 0.3125, "7": 0.25, "10": 0.4375},
    });
    let why = json!({"count": 1, "invalid": 0, "counts": {}, "score": null, "units": 1, "shares": {}});
    let group = json!({"period": null, "value": null, "responses": 8, "units": 5, "questions": {"nps": nps, "why": why}});
    assert_eq!(weighted, json!({"groups": [group], "attributes": plain["attributes"], "progress": plain["progress"]}));
    assert_eq!(scores(&survey, "").await, json!([[null, 8, null, 28.6]]));
}

#[tokio::test]
async fn weights_are_divided_within_each_group_and_filter() {
    let survey = start_survey().await;
    rate(&survey, &json!({"account.id": "big", "role": "admin"}), &[10, 10, 10]).await;
    rate(&survey, &json!({"account.id": "big", "role": "guest"}), &[0]).await;
    rate(&survey, &json!({"account.id": "small", "role": "admin"}), &[0]).await;

    let by_role = json!([["admin", 4, 2, 0.0], ["guest", 1, 1, -100.0]]);
    assert_eq!(scores(&survey, "unit=account.id&by=role").await, by_role);
    assert_eq!(scores(&survey, "unit=account.id&by=role&top=1").await, json!([by_role[0]]));
    let admins = format!("unit=account.id&match={}", encode(r#"{"role":"admin"}"#));
    assert_eq!(scores(&survey, &admins).await, json!([[null, 4, 2, 0.0]]));
    assert_eq!(scores(&survey, "unit=account.id&by=answer.nps").await, json!([["0", 2, 2, -100.0], ["10", 3, 1, 100.0]]));
    assert_eq!(scores(&survey, "unit=account.id&interval=quarter").await, json!([[null, 5, 2, -25.0]]));
    assert_eq!(scores(&survey, "unit=account.id&to=1500000000000").await, json!([[null, 0, 0, null]]));
}

#[tokio::test]
async fn list_counts_for_each_account_and_empty_text_for_none() {
    let survey = start_survey().await;
    rate(&survey, &json!({"account.id": ["a", "b"]}), &[0]).await;
    rate(&survey, &account("a"), &[10]).await;
    rate(&survey, &account(""), &[10, 10]).await;
    assert_eq!(scores(&survey, "unit=account.id").await, json!([[null, 4, 4, 25.0]]));
    let by_account = json!([["", 2, 2, 100.0], ["a", 2, 1, 0.0], ["b", 1, 1, -100.0]]);
    assert_eq!(scores(&survey, "unit=account.id&by=account.id").await, by_account);
    assert_eq!(scores(&survey, "by=account.id&sort=score").await, json!([["b", 1, null, -100.0], ["a", 2, null, 0.0]]));
}

#[tokio::test]
async fn unit_that_no_response_has_gets_a_warning() {
    let survey = start_survey().await;
    rate(&survey, &account("acme"), &[10]).await;
    assert!(summary(&survey, "unit=account").await["warnings"][0].as_str().expect("a warning").contains("`account`"));
}

#[tokio::test]
async fn sort_lists_the_lowest_scores_first() {
    let survey = start_survey().await;
    for (id, ratings) in [("happy", &[10, 9][..]), ("mixed", &[10, 0]), ("one-b", &[3]), ("one-a", &[0]), ("two", &[6, 6])] {
        rate(&survey, &account(id), ratings).await;
    }
    rate(&survey, &json!({}), &[0]).await;
    survey.respond(&survey.user(&fresh("user")).with("account.id", json!("invalid")), 2, &json!({"nps": 11})).await;

    let ranked = async |query: &str| {
        let summary = summary(&survey, &format!("by=account.id&sort=score{query}")).await;
        (columns(summary["groups"].as_array().expect("a list"), &["value"]), summary["omitted"].clone())
    };
    assert_eq!(ranked("").await, (json!([["two"], ["one-a"], ["one-b"], ["mixed"], ["happy"], ["invalid"]]), json!(1)));
    for query in ["&top=2", "&top=2&interval=quarter", "&top=2&unit=account.id"] {
        assert_eq!(ranked(query).await, (json!([["two"], ["one-a"]]), json!(7)), "{query}");
    }
    assert_eq!(scores(&survey, "by=account.id&sort=score&top=1").await, json!([["two", 2, null, -100.0]]));
}

#[tokio::test]
async fn sort_ranks_more_values_than_a_summary_returns() {
    let survey = start_survey().await;
    for values in [0..200, 200..400, 400..600] {
        rate(&survey, &json!({"k": Vec::from_iter(values)}), &[10]).await;
    }
    rate(&survey, &json!({"k": "599"}), &[0]).await;
    assert_eq!(scores(&survey, "by=k&sort=score&top=1").await, json!([["599", 2, null, 0.0]]));
    assert_eq!(survey.get("/summary?by=k&unit=account.id").await.problem(400, "bad_request")["field"], "by");
}

#[tokio::test]
async fn sort_uses_weighted_scores_with_a_unit() {
    let survey = start_survey().await;
    rate(&survey, &json!({"account.id": "big", "plan": "pro"}), &[10, 10, 10, 10]).await;
    rate(&survey, &json!({"account.id": "small", "plan": "pro"}), &[0]).await;
    rate(&survey, &json!({"account.id": "other", "plan": "free"}), &[10, 7]).await;
    assert_eq!(scores(&survey, "by=plan&sort=score&top=1").await, json!([["free", 2, null, 50.0]]));
    assert_eq!(scores(&survey, "by=plan&sort=score&top=1&unit=account.id").await, json!([["pro", 5, 2, 0.0]]));
}

#[tokio::test]
async fn sort_follows_the_current_order_of_the_questions() {
    let survey = start_survey().await;
    let nps = survey.spec(1)["engagement"]["payload"]["questions"][0].clone();
    let ease = json!({"id": "ease", "type": "rating", "score": "ces", "title": "Was it easy?"});
    let text = |id: &str| json!({"id": id, "type": "text", "title": id});
    survey.put_payload(&json!({"kind": "survey", "questions": [ease, nps]})).await;
    for (id, answers) in [("hard", json!({"ease": 1, "nps": 10})), ("easy", json!({"ease": 7, "nps": 0}))] {
        survey.respond(&survey.user(&fresh("user")).with("account.id", json!(id)), 2, &answers).await;
    }
    assert_eq!(scores(&survey, "by=account.id&sort=score&top=1").await, json!([["hard", 1, null, 100.0]]));

    survey.put_payload(&json!({"kind": "survey", "questions": [text("why"), text("how")]})).await;
    assert_eq!(survey.get("/summary?by=account.id&sort=score").await.problem(400, "bad_request")["field"], "sort");
}

#[tokio::test]
async fn repeated_summary_follows_deletions_and_erasures() {
    let survey = start_survey().await;
    rate(&survey, &account("big"), &[10]).await;
    let deleted = rate(&survey, &account("big"), &[0]).await;
    let erased = rate(&survey, &account("small"), &[0]).await;
    for _ in 0..2 {
        assert_eq!(scores(&survey, "unit=account.id").await, json!([[null, 3, 2, -50.0]]));
    }
    assert_eq!(survey.delete_response(&deleted).await, 204);
    assert_eq!(scores(&survey, "unit=account.id").await, json!([[null, 2, 2, 0.0]]));
    assert_eq!(Api::admin(common()).delete(&format!("/v1/users/{erased}")).await.status, 204);
    assert_eq!(scores(&survey, "unit=account.id").await, json!([[null, 1, 1, 100.0]]));
}

#[tokio::test]
async fn rust_client_weights_and_ranks() {
    let survey = start_survey().await;
    rate(&survey, &account("happy"), &[10]).await;
    rate(&survey, &account("mixed"), &[10, 0]).await;
    let api = engage::client::Api::new(&common().url(), Some(READ_KEY)).expect("the URL is valid");
    let name = Some("account.id".to_owned());
    let query = SummaryQuery { by: name.clone(), ..SummaryQuery::default() };
    let options = SummaryOptions { top: Some(1), sort: Some("score".to_owned()), unit: name, condition: None };
    let summary = api.summary_with(&survey.id, &query, &options).await.expect("a summary");
    let group = &summary.groups[0];
    assert_eq!((group.value.as_deref(), group.units, summary.omitted), (Some("mixed"), Some(1), Some(1)));
    assert_eq!(json!(group.questions["nps"].shares), json!({"0": 0.5, "10": 0.5}));
}
