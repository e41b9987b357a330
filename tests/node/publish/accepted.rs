//! Accepted publishes, duplicates, and conflicting content under the same key (G3).

use engage::util::clock;
use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::{fresh, keys, words};

const DAY_MS: u64 = 24 * 3_600_000;

#[tokio::test]
async fn publish_returns_201_with_window_and_state() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let before = clock::wall_ms();
    let queued = api.publish(&user, &json!({"id": "nps", "payload": {"q": "How likely?"}})).await.ok(201);
    assert_eq!(keys(&queued), words("status user id window state closes_at"));
    assert_eq!(queued["status"], "queued");
    assert_eq!(queued["user"], user);
    assert_eq!(queued["id"], "nps");
    assert_eq!(queued["state"], "queued");
    assert!(queued["window"].as_str().is_some_and(|window| !window.is_empty()), "{queued}");
    let closes_at = queued["closes_at"].as_u64().expect("ms since the epoch");
    assert!((before + DAY_MS..=clock::wall_ms() + DAY_MS + 1_000).contains(&closes_at), "the window is a day long: {queued}");
}

#[tokio::test]
async fn publishes_of_a_session_share_a_window() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let first = api.queue_plain(&user, "first").await;
    let second = api.queue_plain(&user, "second").await;
    assert_eq!(first["window"], second["window"]);
    assert!(first["closes_at"].as_u64() <= second["closes_at"].as_u64(), "each delivery's lifetime starts when it is published");
}

#[tokio::test]
async fn repeated_publish_is_a_duplicate_with_the_current_state() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let engagement = json!({"id": "tour", "payload": [1, 2], "steps": 5});
    let first = api.queue(&user, &engagement).await;
    let again = api.publish(&user, &engagement).await.ok(200);
    assert_eq!(keys(&again), words("status user id window state closes_at step"));
    assert_eq!((&again["status"], &again["state"], &again["step"]), (&json!("duplicate"), &json!("queued"), &json!(0)));
    assert_eq!((&again["window"], &again["closes_at"]), (&first["window"], &first["closes_at"]));

    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    assert_eq!(api.publish(&user, &engagement).await.ok(200)["state"], "offered");
    device.expect("caught_up").await;
    device.ack(&offer, 0).await;
    assert_eq!(api.publish(&user, &engagement).await.ok(200)["state"], "shown");
    device.ack(&offer, 2).await;
    let duplicate = api.publish(&user, &engagement).await.ok(200);
    assert_eq!((&duplicate["state"], &duplicate["step"]), (&json!("in_progress"), &json!(2)));
    device.ack(&offer, 5).await;
    let duplicate = api.publish(&user, &engagement).await.ok(200);
    assert_eq!((&duplicate["state"], &duplicate["step"]), (&json!("completed"), &json!(5)));
    device.assert_silent().await;
}

#[tokio::test]
async fn different_content_conflicts_and_keeps_the_original() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let first = json!({"id": "x", "payload": {"v": 1}, "steps": 2});
    api.queue(&user, &first).await;
    let changes = [
        json!({"payload": {"v": 2}}),
        json!({"steps": 3}),
        json!({"settle_on": "shown"}),
        json!({"scope": "device"}),
        json!({"targets": "all"}),
        json!({"ttl": "1h"}),
        json!({"not_before": 1_000_000_000_000_u64}),
        json!({"priority": 1}),
        json!({"max_offers": 1}),
        json!({"snooze": "1h"}),
    ];
    for change in &changes {
        let mut engagement = first.clone();
        let (field, value) = change.as_object().expect("an object").iter().next().expect("one field");
        engagement[field] = value.clone();
        let response = api.publish(&user, &engagement).await;
        assert_eq!(response.status, 409, "{change}: {response:?}");
        response.problem(409, "different_engagement");
    }
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    assert_eq!((&offer["payload"], &offer["steps"]), (&json!({"v": 1}), &json!(2)));
    device.expect("caught_up").await;
}

#[tokio::test]
async fn explicit_defaults_are_a_duplicate() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let explicit = json!({
        "id": "x", "payload": {"name": "x"}, "steps": 1, "settle_on": "shown", "scope": "user", "targets": "active",
        "mode": "standard", "priority": 0, "max_offers": 0
    });
    assert_eq!(api.publish(&user, &explicit).await.ok(200)["status"], "duplicate");
}

#[tokio::test]
async fn zero_and_null_not_before_are_equivalent() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    for (id, first, second) in [("said", json!(0), json!(null)), ("unsaid", json!(null), json!(0))] {
        let with = |not_before: &Value, payload: u32| json!({"id": id, "payload": payload, "not_before": not_before});
        api.queue(&user, &with(&first, 1)).await;
        assert_eq!(api.publish(&user, &with(&second, 1)).await.ok(200)["status"], "duplicate", "{id}");
        api.publish(&user, &with(&second, 2)).await.problem(409, "different_engagement");
    }
}

#[tokio::test]
async fn published_fields_reach_the_device() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let payload = json!({"title": "grüß dich 👋", "list": [1, -2.5, true, null], "nested": {"a": {"b": []}}});
    let engagement = json!({
        "id": "full", "payload": payload, "steps": 100, "settle_on": "completed", "scope": "user", "targets": "all", "mode": "standard",
        "window": "2m", "ttl": "90s", "not_before": 0, "priority": -100, "max_offers": 7, "snooze": "4h"
    });
    let queued = api.queue(&user, &engagement).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    assert_eq!(offer["payload"], payload);
    assert_eq!((&offer["steps"], &offer["settle_on"], &offer["priority"]), (&json!(100), &json!("completed"), &json!(-100)));
    assert_eq!(offer["window"], queued["window"]);
    let expires_in = offer["expires_in_ms"].as_u64().expect("milliseconds");
    assert!((60_000..=90_000).contains(&expires_in), "the TTL ends before the window closes: {offer}");
}

#[tokio::test]
async fn payload_may_be_any_json_up_to_the_limit() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let largest = Value::String("x".repeat(16 * 1024 - 2));
    for (index, payload) in [json!(null), json!(0), json!(""), json!([]), json!({}), largest].into_iter().enumerate() {
        api.queue(&user, &json!({"id": format!("e{index}"), "payload": payload})).await;
    }
    let too_large = Value::String("x".repeat(16 * 1024 - 1));
    api.publish(&user, &json!({"id": "over", "payload": too_large})).await.problem(413, "too_large");
}

#[tokio::test]
async fn concurrent_publishes_of_one_key_create_one_delivery() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    for iteration in 0..5 {
        let body = json!({"id": format!("e{iteration}"), "payload": {"v": iteration}});
        let responses = futures_util::future::join_all((0..40).map(|_| api.publish(&user, &body))).await;
        let first: Vec<Value> = responses.iter().filter(|response| response.status == 201).map(|response| response.json()).collect();
        assert_eq!(first.len(), 1, "iteration {iteration}");
        for response in responses.iter().filter(|response| response.status != 201) {
            let duplicate = response.ok(200);
            assert_eq!((&duplicate["status"], &duplicate["window"]), (&json!("duplicate"), &first[0]["window"]));
        }
    }
    assert_eq!(Device::connect(common(), &user, "d1").await.offers_until_caught_up().await.len(), 5);
}
