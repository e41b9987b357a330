//! Withdrawing (G10).

use serde_json::json;

use crate::nodes::common;
use crate::support::api::{Api, engagement};
use crate::support::device::Device;
use crate::support::{fresh, keys, words};

#[tokio::test]
async fn withdraw_returns_the_final_state_and_prevents_offers() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let ended = api.delete(&engagement(&user, "x")).await.ok(200);
    assert_eq!(keys(&ended), words("state reason step"));
    assert_eq!(ended, json!({"state": "withdrawn", "reason": "publisher", "step": 0}));
    Device::connect_idle(common(), &user, "d1").await;
    assert_eq!(api.publish(&user, &json!({"id": "x", "payload": {"name": "x"}})).await.ok(200)["state"], "withdrawn");
}

#[tokio::test]
async fn holder_receives_the_withdraw_and_cannot_complete() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "x", "payload": 1, "steps": 5})).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack(&offer, 2).await;
    let ended = api.delete(&engagement(&user, "x")).await.ok(200);
    assert_eq!(ended, json!({"state": "withdrawn", "reason": "publisher", "step": 2}));
    let withdraw = device.expect("withdraw").await;
    assert_eq!((&withdraw["id"], &withdraw["window"], &withdraw["reason"]), (&json!("x"), &offer["window"], &json!("withdrawn")));
    let late = device.ack(&offer, 5).await;
    assert_eq!((&late["state"], &late["step"], &late["yours"]), (&json!("withdrawn"), &json!(2), &json!(false)));
}

#[tokio::test]
async fn late_withdraw_returns_the_settled_state() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "x", "payload": 1, "steps": 2})).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack(&offer, 2).await;
    let ended = api.delete(&engagement(&user, "x")).await.ok(200);
    assert_eq!((&ended["state"], &ended["step"]), (&json!("completed"), &json!(2)));
    assert!(ended["reason"].is_null(), "{ended}");
    device.assert_silent().await;
}

#[tokio::test]
async fn withdraw_is_idempotent() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let first = api.delete(&engagement(&user, "x")).await.ok(200);
    assert_eq!(api.delete(&engagement(&user, "x")).await.ok(200), first);
}

#[tokio::test]
async fn withdraw_of_an_unknown_engagement_is_not_found() {
    let api = Api::publisher(common());
    api.delete(&engagement(&fresh("nobody"), "x")).await.problem(404, "not_found");
    let user = fresh("user");
    api.queue_plain(&user, "x").await;
    api.delete(&engagement(&user, "y")).await.problem(404, "not_found");
}

#[tokio::test]
async fn concurrent_withdraw_and_ack_agree_on_the_final_state() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let mut device = Device::connect_idle(common(), &user, "d1").await;
    for iteration in 0..20 {
        let id = format!("e{iteration}");
        api.queue_plain(&user, &id).await;
        let offer = device.expect("offer").await;
        let ack = json!({"type": "ack", "id": id, "window": offer["window"], "step": 0});
        let path = engagement(&user, &id);
        let (ended, ()) = tokio::join!(api.delete(&path), device.send(&ack));
        let mut message = device.expect_any_of(&["confirm", "withdraw"]).await;
        if message["type"] == "withdraw" {
            assert_eq!(message["reason"], "withdrawn");
            message = device.expect("confirm").await;
        }
        assert_eq!(message["state"], ended.ok(200)["state"], "iteration {iteration}");
        assert_eq!(message["yours"], message["state"] == "completed");
    }
    device.assert_silent().await;
}
