//! `PATCH /v1/attributes`.

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::{common, dedicated};
use crate::support::api::{Api, ApiResponse};
use crate::support::{fresh, wait};

async fn send(api: &Api, body: &Value) -> ApiResponse {
    api.send(api.request(Method::PATCH, "/v1/attributes").json(body)).await
}

/// Sets each user's plan, and returns the numbers of updated and unchanged items.
async fn set_plans(api: &Api, plans: &[(&str, &str)]) -> Value {
    let items: Vec<Value> = plans.iter().map(|(user, plan)| json!({"user": user, "attributes": {"plan": plan}})).collect();
    let result = send(api, &json!({"items": items})).await.ok(200);
    assert_eq!(result["rejected"], json!([]));
    json!([result["updated"], result["unchanged"]])
}

async fn attributes(api: &Api, user: &str) -> Value {
    api.get(&format!("/v1/users/{user}/attributes")).await.ok(200)["attributes"].clone()
}

async fn applied_indexes(api: &Api) -> Vec<Value> {
    let replicas = api.get("/v1/cluster/replicas").await.ok(200);
    replicas["replicas"].as_array().unwrap().iter().map(|replica| replica["applied_index"].clone()).collect()
}

#[tokio::test]
async fn unchanged_items_cause_no_log_entry() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    let users: Vec<String> = (0..600).map(|number| format!("user-{number}")).collect();
    let mut plans: Vec<(&str, &str)> = users.iter().map(|user| (user.as_str(), "pro")).collect();
    assert_eq!(set_plans(&api, &plans).await, json!([600, 0]));
    // A shard also commits entries of its own.
    wait::until("a repeat leaves the logs as they are", || async {
        let before = applied_indexes(&api).await;
        assert_eq!(set_plans(&api, &plans).await, json!([0, 600]));
        (applied_indexes(&api).await == before).then_some(())
    })
    .await;

    plans[599].1 = "free";
    assert_eq!(set_plans(&api, &plans).await, json!([1, 599]));
    assert_eq!(attributes(&api, "user-599").await, json!({"plan": "free"}));
}

#[tokio::test]
async fn last_item_of_a_user_wins_even_if_it_equals_the_stored_value() {
    let (api, ann) = (Api::publisher(common()), fresh("ann"));
    set_plans(&api, &[(&ann, "pro")]).await;
    assert_eq!(set_plans(&api, &[(&ann, "free"), (&ann, "pro")]).await, json!([2, 0]));
    assert_eq!(attributes(&api, &ann).await, json!({"plan": "pro"}));
}

#[tokio::test]
async fn items_follow_a_merge() {
    let (api, ann, visitor) = (Api::publisher(common()), fresh("ann"), fresh("visitor"));
    set_plans(&api, &[(&visitor, "pro")]).await;
    api.post(&format!("/v1/users/{ann}/merge"), &json!({"from": visitor})).await.ok(200);
    assert_eq!(set_plans(&api, &[(&visitor, "pro")]).await, json!([0, 1]));
    assert_eq!(set_plans(&api, &[(&visitor, "team")]).await, json!([1, 0]));
    assert_eq!(attributes(&api, &ann).await, json!({"plan": "team"}));
}

#[tokio::test]
async fn invalid_item_fails_alone() {
    let (api, ann, bob) = (Api::publisher(common()), fresh("ann"), fresh("bob"));
    let half = "x".repeat(3_000);
    let items = json!([
        {"user": ann, "attributes": {"first": half}},
        {"user": ann, "attributes": {"second": half}},
        {"user": "", "attributes": {}},
        {"user": bob, "attributes": {"address": {"city": "Oslo"}}},
        {"user": bob},
        {"user": bob, "attributes": {"plan": "pro"}},
    ]);
    let result = send(&api, &json!({"items": items})).await.ok(200);
    let rejected: Vec<Value> = result["rejected"].as_array().unwrap().iter().map(|item| json!([item["index"], item["code"]])).collect();
    assert_eq!(json!(rejected), json!([[1, "too_large"], [2, "bad_request"], [3, "bad_request"], [4, "bad_request"]]));
    assert_eq!(result["updated"], 2);
    assert_eq!(attributes(&api, &bob).await, json!({"plan": "pro"}));

    send(&api, &json!({})).await.problem(400, "bad_request");
    send(&api, &json!({"items": vec![0; 10_001]})).await.problem(413, "too_large");
}
