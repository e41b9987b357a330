//! Isolation between users. A client that refers to another user's delivery can neither read nor change it.

use serde_json::{Value, json};

use crate::expected::expected_result;
use crate::nodes::common;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::token::token;

/// Connects a new user and offers them a two-step engagement. Returns the user, the device and the offer.
async fn victim() -> (String, Device, Value) {
    let user = fresh("victim");
    Api::publisher(common()).queue(&user, &json!({"id": "mine", "payload": "private", "steps": 2})).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    (user, device, offer)
}

/// Asserts that the victim's delivery is unchanged and can still be completed.
async fn assert_unchanged(user: &str, mut device: Device, offer: &Value) {
    assert_eq!(Api::reader(common()).delivery(user, "mine").await["state"], "offered");
    device.assert_silent().await;
    assert_eq!(device.ack(offer, 2).await["yours"], true);
}

#[tokio::test]
async fn ack_of_another_users_delivery_is_rejected() {
    let expected = expected_result("error unknown_delivery");
    let (user, device, offer) = victim().await;
    let mut attacker = Device::connect_idle(common(), &fresh("thief"), "d1").await;
    for step in [0, 1, 2] {
        let ack = json!({"type": "ack", "id": offer["id"], "window": offer["window"], "step": step, "data": {"stolen": true}});
        let response = attacker.request(ack, "error").await;
        expected.assert_error_message(&response);
        assert!(!response.to_string().contains("private"), "{response}");
    }
    // The token determines the user. Fields in the message cannot override it.
    let ack = json!({"type": "ack", "user": user, "sub": user, "id": offer["id"], "window": offer["window"], "step": 2});
    expected.assert_error_message(&attacker.request(ack, "error").await);
    assert_unchanged(&user, device, &offer).await;
}

#[tokio::test]
async fn dismiss_of_another_users_delivery_is_rejected() {
    let expected = expected_result("error unknown_delivery");
    let (user, device, offer) = victim().await;
    let mut attacker = Device::connect_idle(common(), &fresh("thief"), "d1").await;
    let dismiss = json!({"type": "dismiss", "id": offer["id"], "window": offer["window"]});
    expected.assert_error_message(&attacker.request(dismiss, "error").await);
    assert_unchanged(&user, device, &offer).await;
}

#[tokio::test]
async fn posted_ack_of_another_users_delivery_is_rejected() {
    let expected = expected_result("error unknown_delivery");
    let (user, device, offer) = victim().await;
    let ack = json!({"type": "ack", "id": offer["id"], "window": offer["window"], "step": 2, "ref": 1});
    let body = json!({"token": token(&fresh("thief")), "device": "d1", "user": user, "messages": [ack]});
    let responses = Api::with_key(common(), None).post("/v1/messages", &body).await.ok(200);
    expected.assert_error_message(&responses[0]);
    assert_unchanged(&user, device, &offer).await;
}

#[tokio::test]
async fn hello_ack_of_another_users_delivery_is_rejected() {
    let expected = expected_result("error unknown_delivery");
    let (user, device, offer) = victim().await;
    let ack = json!({"id": offer["id"], "window": offer["window"], "step": 2});
    let attacker = crate::support::hello::Hello::new(&fresh("thief"), "d1").acks(&[ack]).open(&[&offer]).connect(common()).await;
    expected.assert_error_message(&attacker.welcome["acks"][0]);
    assert_unchanged(&user, device, &offer).await;
}

#[tokio::test]
async fn ack_of_another_devices_delivery_is_rejected() {
    let expected = expected_result("error unknown_delivery");
    let user = fresh("user");
    let mut phone = Device::connect_idle(common(), &user, "phone").await;
    Api::publisher(common()).queue(&user, &json!({"id": "own", "payload": 1, "scope": "device", "window": "1m"})).await;
    let offer = phone.expect("offer").await;
    // A device that never connected has no delivery, and cannot ack the phone's.
    let ack = json!({"type": "ack", "id": offer["id"], "window": offer["window"], "step": 0});
    let body = json!({"token": token(&user), "device": "laptop", "messages": [ack]});
    let responses = Api::with_key(common(), None).post("/v1/messages", &body).await.ok(200);
    expected.assert_error_message(&responses[0]);
    assert_eq!(phone.ack(&offer, 0).await["yours"], true);
}
