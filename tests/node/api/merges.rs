//! Merging an anonymous visitor into a signed-in user. The two IDs are usually on different shards.

use reqwest::Method;
use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::{Api, ApiResponse, engagement, engagements};
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::token::token;
use crate::support::wait::until;

async fn merge(api: &Api, user: &str, from: &str) -> ApiResponse {
    api.post(&format!("/v1/users/{user}/merge"), &json!({ "from": from })).await
}

fn tour(id: &str) -> Value {
    json!({"id": id, "payload": {"tour": id}, "steps": 3})
}

fn ack(delivery: &Value, step: u32) -> Value {
    json!({"type": "ack", "id": delivery["id"], "window": delivery["window"], "step": step})
}

/// Posts a client message without a connection, and returns its response.
async fn post(user: &str, message: &Value) -> Value {
    let (api, body) = (Api::with_key(common(), None), json!({"token": token(user), "device": "browser", "messages": [message]}));
    api.send(api.request(Method::POST, "/v1/messages").json(&body)).await.ok(200)[0].clone()
}

#[tokio::test]
async fn merge_resumes_open_deliveries_and_keeps_settled_ones() {
    let (api, ann, anon) = (Api::publisher(common()), fresh("ann"), fresh("anon"));
    let mut visitor = Device::connect_idle(common(), &anon, "browser").await;
    api.queue(&anon, &tour("done")).await;
    let done = visitor.expect("offer").await;
    visitor.ack(&done, 3).await;
    api.queue(&anon, &tour("open")).await;
    let open = visitor.expect("offer").await;
    visitor.ack_with_data(&open, 1, &json!({"name": "Ann"})).await;

    let merged = merge(&api, &ann, &anon).await.ok(200);
    assert_eq!(merged, json!({"user": ann, "from": anon, "status": "merged"}));
    let bye = visitor.expect("bye").await;
    assert_eq!((&bye["code"], &bye["reconnect"]), (&json!("merged"), &json!(false)));
    visitor.expect_closed(4409).await;

    let mut device = Device::connect(common(), &ann, "browser").await;
    let resumed = device.expect("offer").await;
    assert_eq!((&resumed["id"], &resumed["step"], &resumed["data"]), (&json!("open"), &json!(2), &json!({"name": "Ann"})));
    device.expect("caught_up").await;
    assert_eq!(api.publish(&ann, &tour("done")).await.ok(200)["state"], "completed");
    assert_eq!(merge(&api, &ann, &anon).await.ok(200), merged, "a merge is idempotent");
}

#[tokio::test]
async fn requests_for_the_old_id_apply_to_the_merged_user() {
    let (api, ann, anon) = (Api::publisher(common()), fresh("ann"), fresh("anon"));
    let (first, second) = (api.queue(&anon, &tour("first")).await, api.queue(&anon, &tour("second")).await);
    merge(&api, &ann, &anon).await.ok(200);
    let confirm = post(&anon, &ack(&first, 3)).await;
    assert_eq!((&confirm["type"], &confirm["state"], &confirm["yours"]), (&json!("confirm"), &json!("completed"), &json!(true)));
    // A client that was offline sends its acks in a hello, and then learns that its ID was merged.
    let mut late = Device::open(common()).await;
    late.send(Hello::new(&anon, "phone").acks(&[ack(&second, 2)]).message()).await;
    assert_eq!(late.expect("confirm").await["step"], 2);
    assert_eq!(late.expect("bye").await["code"], "merged");
    late.expect_closed(4409).await;
    for user in [&ann, &anon] {
        assert_eq!(api.delivery(user, "first").await["state"], "completed");
        assert_eq!(api.get(&engagements(user)).await.ok(200)["deliveries"].as_array().unwrap().len(), 2);
    }
    assert_eq!(api.publish(&anon, &tour("third")).await.ok(201)["state"], "queued");
    assert_eq!(api.delivery(&ann, "third").await["state"], "queued");
    assert_eq!(api.delete(&engagement(&anon, "third")).await.ok(200)["state"], "withdrawn");
    assert_eq!(api.get(&format!("/v1/users/{anon}")).await.ok(200)["merged_into"], json!(ann));
}

#[tokio::test]
async fn acks_in_flight_during_a_merge_are_applied() {
    let (api, ann, anon) = (Api::publisher(common()), fresh("ann"), fresh("anon"));
    let mut visitor = Device::connect_idle(common(), &anon, "browser").await;
    let mut offers = Vec::new();
    for number in 0..12 {
        api.queue(&anon, &tour(&format!("tour-{number}"))).await;
        offers.push(visitor.expect("offer").await);
    }
    let (before, after) = offers.split_at(6);
    for offer in before {
        visitor.send(&ack(offer, 3)).await;
    }
    merge(&api, &ann, &anon).await.ok(200);
    // The client has not read the `bye` yet.
    for offer in after {
        visitor.send(&ack(offer, 3)).await;
    }
    while visitor.expect_any_of(&["confirm", "bye"]).await["type"] == "confirm" {}
    visitor.expect_closed(4409).await;
    for offer in &offers {
        let id = offer["id"].as_str().expect("an id");
        until(id, || async { (api.delivery(&ann, id).await["state"] == "completed").then_some(()) }).await;
    }
}

/// The outcomes are stored under the old ID, so the lookup must follow the merge.
#[tokio::test]
async fn visitors_answer_is_readable_under_both_ids() {
    let (api, ann, anon) = (Api::admin(common()), fresh("ann"), fresh("anon"));
    let mut visitor = Device::connect_idle(common(), &anon, "browser").await;
    api.queue(&anon, &tour("done")).await;
    let done = visitor.expect("offer").await;
    visitor.ack_with_data(&done, 3, &json!({"name": "Ann"})).await;
    let before = api.get(&engagement(&anon, "done")).await.ok(200);
    merge(&api, &ann, &anon).await.ok(200);
    for user in [&ann, &anon] {
        let delivery = api.get(&engagement(user, "done")).await.ok(200);
        assert_eq!((&delivery["data"], &delivery["state"]), (&json!({"name": "Ann"}), &json!("completed")), "{user}");
        assert_eq!(delivery["timeline"], before["timeline"], "{user}");
    }
    api.post(&format!("{}/reset", engagement(&ann, "done")), &json!({})).await.ok(200);
    for user in [&ann, &anon] {
        api.get(&engagement(user, "done")).await.problem(404, "not_found");
    }
}

#[tokio::test]
async fn notice_to_the_old_id_reaches_the_merged_user() {
    let (api, ann, anon) = (Api::publisher(common()), fresh("ann"), fresh("anon"));
    api.queue(&anon, &tour("a")).await;
    merge(&api, &ann, &anon).await.ok(200);
    let mut device = Device::connect(common(), &ann, "browser").await;
    device.expect("offer").await;
    device.expect("caught_up").await;
    let notice = json!({"id": "flash", "payload": 1, "mode": "fire_and_forget"});
    let dry_run = api.post(&format!("{}?dry_run=true", engagements(&anon)), &notice).await.ok(202);
    assert_eq!(dry_run["devices"], 1, "{dry_run}");
    assert_eq!(api.publish(&anon, &notice).await.ok(202), json!({"status": "sent", "devices": 1}));
    assert_eq!(device.expect("notice").await["id"], "flash");
}

#[tokio::test]
async fn erasure_covers_every_merged_id() {
    let (api, ann, anon) = (Api::admin(common()), fresh("ann"), fresh("anon"));
    api.queue(&anon, &tour("a")).await;
    merge(&api, &ann, &anon).await.ok(200);
    assert_eq!(api.delete(&format!("/v1/users/{ann}")).await.status, 204);
    for user in [&ann, &anon] {
        api.get(&format!("/v1/users/{user}")).await.problem(404, "not_found");
        assert_eq!(api.outcomes_of(user).await, Vec::<Value>::new());
    }
}

#[tokio::test]
async fn invalid_merge_is_rejected_and_changes_nothing() {
    let (api, ann, bob, anon) = (Api::publisher(common()), fresh("ann"), fresh("bob"), fresh("anon"));
    let path = format!("/v1/users/{ann}/merge");
    assert_eq!(merge(&api, &ann, &ann).await.problem(400, "bad_request")["field"], "from");
    assert_eq!(api.post(&path, &json!({})).await.problem(400, "bad_request")["field"], "from");
    assert_eq!(api.post(&path, &json!({"from": ["a", "b"]})).await.problem(400, "bad_request")["field"], "from");
    assert_eq!(api.post(&path, &json!({"from": "a", "to": "b"})).await.problem(400, "unknown_field")["field"], "to");
    merge(&api, &ann, &anon).await.ok(200);
    let conflict = merge(&api, &bob, &anon).await.problem(409, "merged");
    assert!(conflict["detail"].as_str().unwrap().contains(&ann), "{conflict}");
    merge(&api, &anon, &ann).await.problem(409, "merged");
    // Merges are transitive.
    merge(&api, &bob, &ann).await.ok(200);
    assert_eq!(merge(&api, &ann, &fresh("anon")).await.ok(200)["user"], json!(bob));
    merge(&api, &bob, &anon).await.ok(200);
}
