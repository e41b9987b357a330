//! A definition means what it says, or is rejected: repeated keys, operands that compare as text, and formatting.

use reqwest::Method;
use serde_json::{Value, json};

use super::targeting::Campaign;
use crate::nodes::common;
use crate::support::api::{Api, ApiResponse, encode, engagements};
use crate::support::fresh;

async fn send(method: Method, path: &str, body: String) -> ApiResponse {
    let api = Api::admin(common());
    api.send(api.request(method, path).header("content-type", "application/json").body(body)).await
}

async fn put(campaign: &Campaign, body: impl Into<String>) -> ApiResponse {
    send(Method::PUT, &campaign.path(""), body.into()).await
}

/// Sends a condition to every place that takes one. Returns the field that holds it, and the response.
async fn send_everywhere(condition: &str) -> Vec<(&'static str, ApiResponse)> {
    let campaign = Campaign::start(json!({"draft": true})).await;
    let dry_run = campaign.path("?dry_run=true");
    let requests = [
        ("audience.match", Method::PUT, dry_run.clone(), r#"{"audience":{"match":@},"engagement":{"payload":1}}"#),
        ("engagement.show_on", Method::PUT, dry_run.clone(), r#"{"audience":"listed","engagement":{"payload":1,"show_on":@}}"#),
        (
            "trigger.match",
            Method::PUT,
            dry_run.clone(),
            r#"{"audience":"listed","engagement":{"payload":1},"trigger":{"event":"e","match":@}}"#,
        ),
        ("goal.match", Method::PUT, dry_run, r#"{"audience":"listed","engagement":{"payload":1},"goal":{"event":"e","match":@}}"#),
        ("audience.match", Method::POST, "/v1/audiences/estimate".to_owned(), r#"{"audience":{"match":@}}"#),
        ("audience.match", Method::POST, "/v1/audiences/users".to_owned(), r#"{"audience":{"match":@}}"#),
        ("show_on", Method::POST, engagements(&fresh("user")), r#"{"id":"x","payload":1,"show_on":@}"#),
        ("match", Method::GET, campaign.path(&format!("/responses?match={}", encode(condition))), ""),
    ];
    let mut responses = Vec::new();
    for (field, method, path, body) in requests {
        responses.push((field, send(method, &path, body.replace('@', condition)).await));
    }
    responses
}

#[track_caller]
fn assert_rejected(response: &ApiResponse, field: &str, hint: &str) {
    let problem = response.problem(400, "bad_request");
    assert_eq!(problem["field"], field, "{problem}");
    assert!(problem["detail"].as_str().is_some_and(|detail| detail.contains(hint)), "{problem}");
}

#[tokio::test]
async fn misleading_condition_is_rejected_everywhere() {
    for (condition, path, hint) in [
        (r#"{"answer.n":{"$gt":5},"answer.n":{"$lt":50}}"#, "answer.n", "$and"),
        (r#"{"$or":[{"answer.n":1}],"$or":[{"answer.m":2}]}"#, "$or", "$and"),
        (r#"{"$or":[{"answer.n":1},{"answer.at":{"$gte":"07/17/2025"}}]}"#, "$or[1].answer.at.$gte", r#""2025-07-17""#),
        (r#"{"answer.n":{"$not":{"$lt":"1,000"}}}"#, "answer.n.$not.$lt", "write 1000,"),
    ] {
        for (field, response) in send_everywhere(condition).await {
            assert_rejected(&response, &format!("{field}.{path}"), hint);
        }
        let webhook = format!(r#"{{"url":"{}","match":{condition}}}"#, common().url());
        assert_rejected(&send(Method::PUT, &format!("/v1/webhooks/{}", fresh("hook")), webhook).await, &format!("match.{path}"), hint);
    }
}

#[tokio::test]
async fn text_ranges_versions_and_equality_are_accepted() {
    let condition =
        r#"{"name":{"$gte":"A","$lt":"N"},"app":{"$vgte":"1.10.2025","$gt":"1.9.0"},"day":"07/17/2025","at":{"$gt":"2025-07"}}"#;
    for (field, response) in send_everywhere(condition).await {
        assert!(matches!(response.status, 200..300), "{field}: {}", response.text);
    }
}

#[tokio::test]
async fn repeated_key_is_rejected_except_in_a_custom_payload() {
    let campaign = Campaign::new(common());
    let view = r#"{"kind":"modal","title":{"en":"Hello","de":"Hallo","de":"Bonjour"}}"#;
    let variants = format!(r#"[{{"id":"a","weight":1}},{{"id":"b","weight":1,"payload":{view}}}]"#);
    for (audience, rest, field) in [
        (r#""listed""#, format!(r#"{{"payload":{view}}}"#), "engagement.payload.title.de"),
        (r#""listed""#, format!(r#"{{"payload":{{"kind":"modal","title":"Hi"}}}},"variants":{variants}"#), "variants[1].payload.title.de"),
        (r#"{"tags":{"plan":"pro","plan":"team"}}"#, r#"{"payload":1}"#.to_owned(), "audience.tags.plan"),
        (r#"{"match":{"a":1},"match":{"b":1}}"#, r#"{"payload":1}"#.to_owned(), "audience.match"),
    ] {
        assert_rejected(&put(&campaign, format!(r#"{{"audience":{audience},"engagement":{rest}}}"#)).await, field, "more than once");
    }
    let settings = r##"{"theme":{"accent":"#000000","accent":"#0a7d55"}}"##;
    assert_rejected(&send(Method::PUT, "/v1/settings", settings.to_owned()).await, "theme.accent", "more than once");

    let saved = put(&campaign, r#"{"audience":"listed","engagement":{"payload":{"a":1,"a":2}}}"#).await;
    assert!(saved.status == 201 && saved.text.contains(r#"{"a":1,"a":2}"#), "{}", saved.text);
}

#[tokio::test]
async fn formatting_counts_against_no_limit() {
    let campaign = Campaign::new(common());
    let (payload, codes) = (json!({"rows": vec![[1]; 3_000]}), Vec::from_iter(0..2_000));
    let variants = json!([{"id": "a", "weight": 1}, {"id": "b", "weight": 1, "payload": payload}]);
    let audience = json!({"match": {"code": {"$in": codes}}});
    campaign.put(json!({"draft": true, "audience": audience, "engagement": {"payload": payload}, "variants": variants})).await.ok(201);
    let definition: Value = campaign.api.get(&campaign.path("/definition")).await.ok(200);
    let file = format!("{definition:#}");
    assert!(file.len() > 64 * 1024);
    assert_eq!(put(&campaign, &file).await.ok(200)["revision"], 1);
    send(Method::POST, "/v1/audiences/estimate", format!("{:#}", json!({"audience": audience}))).await.ok(200);

    let problem = put(&campaign, "{\n  \"draft\": tr ue\n}").await.problem(400, "bad_request");
    assert!(problem["detail"].as_str().is_some_and(|detail| detail.contains("line 2")), "{problem}");
    put(&campaign, json!({"name": "x".repeat(64 * 1024)}).to_string()).await.problem(413, "too_large");
    put(&campaign, file + &" ".repeat(1024 * 1024)).await.problem(413, "too_large");
}
