//! The response store evicts nothing, whether the store itself or the outcome feed is full.

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::survey::{Survey, columns};
use crate::support::wait;

async fn until_blocked_by(survey: &Survey, cause: Value) {
    let has_cause = || async { (survey.get("").await.ok(200)["blocked_by"] == cause).then_some(()) };
    wait::until(&format!("blocked_by is {cause}"), has_cause).await;
}

#[tokio::test]
async fn full_store_blocks_only_new_respondents() {
    let node = dedicated(&[("responses.max_bytes", "1KiB")]);
    let api = Api::admin(&node);
    let (old, survey) = (Survey::start(node.address_of(), "old").await, Survey::start(node.address_of(), "nps").await);
    let banner = json!({"engagement": {"payload": {"kind": "banner", "title": "New"}}, "audience": {"tags": {"plan": ["free"]}}});
    api.send(api.request(Method::PUT, "/v1/campaigns/news").json(&banner)).await.ok(201);
    let (mut bob, open) = survey.offer_to(&survey.user("bob")).await;

    old.respond(&old.user("ann"), 2, &json!({"nps": 9, "why": "x".repeat(1_024)})).await;
    until_blocked_by(&survey, json!("storage")).await;
    let storage = api.get("/v1/campaigns").await.ok(200)["storage"].clone();
    assert!(storage["full"] == true && storage["max_bytes"] == 1_024 && storage["bytes"].as_u64() > Some(1_024), "{storage}");
    assert!(api.metric("engage_responses_bytes").await > 1_024.0);
    assert_eq!(api.get("/v1/campaigns/news").await.ok(200)["blocked_by"], Value::Null);

    let mut cid = survey.user("cid").with("plan", json!("free")).hello().connect(&node).await;
    let offers = cid.offers_until_caught_up().await;
    assert_eq!(columns(&offers, &["id"]), json!([["news"]]));
    cid.ack(&offers[0], 0).await;
    assert_eq!(bob.ack_with_data(&open, 2, &json!({"nps": 7})).await["state"], "completed");
    assert_eq!((old.responses().await.len(), survey.responses().await.len()), (1, 1));

    // A full store removes a deleted campaign without waiting for `outcomes.keep`.
    old.delete().await.ok(200);
    until_blocked_by(&survey, Value::Null).await;
    assert_eq!(cid.expect("offer").await["id"], "nps");
    assert_eq!(old.get("").await.status, 404);

    // Otherwise its responses stay readable, and still count.
    let bytes = async || api.get("/v1/campaigns").await.ok(200)["storage"]["bytes"].as_u64().unwrap();
    survey.delete().await.ok(200);
    assert!(survey.responses().await.len() == 1 && bytes().await > 0);
}

#[tokio::test]
async fn unrelated_traffic_evicts_no_response() {
    let node = dedicated(&[("limits.outcomes_per_shard", "1024")]);
    let (api, survey) = (Api::admin(&node), Survey::start(node.address_of(), "nps").await);
    survey.respond(&survey.user("ann"), 2, &json!({"nps": 9})).await;
    assert_eq!(api.metric("engage_outcomes_evicted_total").await, 0.0);

    let users: Vec<String> = (0..1_200).map(|number| format!("user-{number}")).collect();
    api.post("/v1/engagements", &json!({"users": users, "engagement": {"id": "news", "payload": 1}})).await.ok(200);
    wait::until("evictions are counted", || async { (api.metric("engage_outcomes_evicted_total").await > 0.0).then_some(()) }).await;
    wait::until("the answer leaves the feed", || async { api.get("/v1/outcomes?user=ann").await.lines().is_empty().then_some(()) }).await;

    let expected = json!([["ann", {"nps": 9}]]);
    assert_eq!(columns(&survey.responses().await, &["user", "data"]), expected);
    assert_eq!(columns(&survey.get("/answers").await.lines(), &["user", "data"]), expected);
}
