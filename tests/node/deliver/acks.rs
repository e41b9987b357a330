//! Acks and their confirms: states, steps, data, and which device settled the delivery.

use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::{Api, engagement};
use crate::support::device::Device;
use crate::support::{fresh, keys, words};

/// Publishes `engagement` to a new user and connects a device. Returns the user, the device and the offer.
async fn device_with_offer(engagement: &Value) -> (String, Device, Value) {
    let user = fresh("user");
    Api::publisher(common()).queue(&user, engagement).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    (user, device, offer)
}

/// Returns a confirm's `step`, `state` and `yours` fields.
fn progress(confirm: &Value) -> (u64, &str, bool) {
    (confirm["step"].as_u64().expect("a step"), confirm["state"].as_str().expect("a state"), confirm["yours"].as_bool().expect("yours"))
}

#[tokio::test]
async fn confirm_has_the_documented_fields() {
    let (_, mut device, offer) = device_with_offer(&json!({"id": "tour", "payload": 1, "steps": 5})).await;
    let confirm = device.ack(&offer, 2).await;
    assert_eq!(keys(&confirm), words("type id window step steps state yours settled at ref"));
    let expected = json!({
        "type": "confirm", "id": "tour", "window": offer["window"], "step": 2, "steps": 5, "state": "in_progress", "yours": false,
        "settled": false, "at": confirm["at"], "ref": confirm["ref"]
    });
    assert_eq!(confirm, expected);
    assert!(confirm["at"].as_u64() >= offer["at"].as_u64(), "ledger time never decreases: {confirm}");
}

#[tokio::test]
async fn ack_without_a_ref_is_confirmed() {
    let (_, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1})).await;
    device.send(&json!({"type": "ack", "id": "x", "window": offer["window"], "step": 0})).await;
    let confirm = device.expect("confirm").await;
    assert!(confirm["ref"].is_null() && confirm["state"] == "completed", "{confirm}");
    device.send(&json!({"type": "dismiss", "id": "x", "window": offer["window"]})).await;
    assert!(device.expect("confirm").await["ref"].is_null());
}

#[tokio::test]
async fn any_integer_ref_is_echoed() {
    let (_, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1})).await;
    for reference in [0_i64, -1, 7, 1 << 40, i64::from(i32::MIN)] {
        device.send(&json!({"type": "ack", "id": "x", "window": offer["window"], "step": 0, "ref": reference})).await;
        assert_eq!(device.expect("confirm").await["ref"], reference);
        device.send(&json!({"type": "ping", "ref": reference})).await;
        assert_eq!(device.expect("pong").await["ref"], reference);
    }
}

#[tokio::test]
async fn single_step_completes_when_shown() {
    let (_, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1})).await;
    assert_eq!(offer["settle_on"], "shown");
    let confirm = device.ack(&offer, 0).await;
    assert_eq!((&confirm["state"], &confirm["yours"]), (&json!("completed"), &json!(true)));
}

#[tokio::test]
async fn single_step_completes_when_acked() {
    let (_, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1})).await;
    assert_eq!(progress(&device.ack(&offer, 1).await), (1, "completed", true));
}

#[tokio::test]
async fn settle_on_completed_stays_open_when_shown() {
    let (_, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1, "settle_on": "completed"})).await;
    assert_eq!(progress(&device.ack(&offer, 0).await), (0, "shown", false));
    assert_eq!(progress(&device.ack(&offer, 1).await), (1, "completed", true));
}

#[tokio::test]
async fn settle_on_shown_completes_multiple_steps_when_shown() {
    let (_, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1, "steps": 3, "settle_on": "shown"})).await;
    let confirm = device.ack(&offer, 0).await;
    assert_eq!((&confirm["state"], &confirm["yours"]), (&json!("completed"), &json!(true)));
}

#[tokio::test]
async fn step_never_decreases() {
    let (user, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1, "steps": 5})).await;
    assert_eq!(progress(&device.ack(&offer, 0).await), (0, "shown", false));
    assert_eq!(progress(&device.ack(&offer, 3).await), (3, "in_progress", false));
    assert_eq!(progress(&device.ack(&offer, 1).await), (3, "in_progress", false));
    assert_eq!(progress(&device.ack(&offer, 0).await), (3, "in_progress", false));
    assert_eq!(progress(&device.ack(&offer, 5).await), (5, "completed", true));
    assert_eq!(progress(&device.ack(&offer, 2).await), (5, "completed", true), "a settled delivery does not change");
    assert_eq!(progress(&device.dismiss(&offer).await), (5, "completed", true));
    let delivery = Api::admin(common()).get(&engagement(&user, "x")).await.ok(200);
    assert!(delivery.to_string().contains("completed"), "{delivery}");
}

#[tokio::test]
async fn out_of_range_step_is_rejected() {
    let (_, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1, "steps": 5})).await;
    for step in [6_i64, 100, 101, 255, 256, 65_536, 4_294_967_295, i64::MAX, -1, i64::MIN] {
        let ack = json!({"type": "ack", "id": "x", "window": offer["window"], "step": step});
        let error = device.request(ack, "error").await;
        assert_eq!((&error["code"], &error["retry"]), (&json!("step_out_of_range"), &json!(false)), "step {step}: {error}");
        assert_eq!((&error["id"], &error["window"]), (&offer["id"], &offer["window"]));
    }
    assert_eq!(progress(&device.ack(&offer, 1).await), (1, "in_progress", false));
}

#[tokio::test]
async fn ack_of_an_unknown_key_is_rejected() {
    let (_, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1})).await;
    let unknown =
        [json!(["y", offer["window"]]), json!(["x", "w1"]), json!(["x", "nonsense"]), json!(["x", "w".repeat(60)]), json!(["x", "ẅ"])];
    for key in unknown {
        for kind in ["ack", "dismiss"] {
            let mut message = json!({"type": kind, "id": key[0], "window": key[1]});
            if kind == "ack" {
                message["step"] = json!(0);
            }
            let error = device.request(message, "error").await;
            assert_eq!((&error["code"], &error["retry"]), (&json!("unknown_delivery"), &json!(false)), "{key}: {error}");
            assert_eq!((&error["id"], &error["window"]), (&key[0], &key[1]), "the error names the key");
        }
    }
    assert_eq!(device.ack(&offer, 0).await["state"], "completed");
}

#[tokio::test]
async fn ack_replaces_data_unless_its_step_is_lower() {
    let (user, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1, "steps": 5})).await;
    device.ack_with_data(&offer, 2, &json!({"q1": 9})).await;
    device.ack_with_data(&offer, 2, &json!({"q1": 9, "q2": [1, "ü"]})).await;
    device.ack_with_data(&offer, 1, &json!({"late": true})).await;
    device.ack(&offer, 3).await;
    device.close().await;
    Api::reader(common()).until_disconnected(&user).await;
    let mut again = Device::connect(common(), &user, "d2").await;
    let offer = again.expect("offer").await;
    assert_eq!((&offer["step"], &offer["data"]), (&json!(4), &json!({"q1": 9, "q2": [1, "ü"]})));
}

#[tokio::test]
async fn ack_data_size_is_limited() {
    let (user, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1, "steps": 5})).await;
    let largest = json!("d".repeat(4 * 1024 - 2));
    device.ack_with_data(&offer, 1, &largest).await;
    let too_large = json!({"type": "ack", "id": "x", "window": offer["window"], "step": 2, "data": "d".repeat(4 * 1024 - 1)});
    let error = device.request(too_large, "error").await;
    assert!(error["code"] == "too_large" || error["code"] == "bad_message", "{error}");
    device.close().await;
    let offer = Device::connect(common(), &user, "d1").await.expect("offer").await;
    assert_eq!((&offer["step"], &offer["data"]), (&json!(2), &largest));
}

#[tokio::test]
async fn dismiss_settles_the_delivery() {
    let (user, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1, "steps": 5})).await;
    device.ack(&offer, 2).await;
    assert_eq!(progress(&device.dismiss(&offer).await), (2, "dismissed", true));
    assert_eq!(progress(&device.ack(&offer, 5).await), (2, "dismissed", true), "a later ack changes neither state nor step");
    device.close().await;
    Device::connect_idle(common(), &user, "d1").await;
}

#[tokio::test]
async fn yours_marks_the_device_that_settled() {
    let (user, mut first, offer) = device_with_offer(&json!({"id": "x", "payload": 1})).await;
    let mut second = Device::connect_idle(common(), &user, "d2").await;
    assert!(second.ack(&offer, 0).await["yours"] == true, "an ack counts from any connection of the user");
    first.expect("withdraw").await;
    let late = first.ack(&offer, 0).await;
    assert_eq!((&late["state"], &late["yours"]), (&json!("completed"), &json!(false)));
    assert_eq!(second.ack(&offer, 0).await["yours"], true);
}

#[tokio::test]
async fn ack_cannot_change_another_users_delivery() {
    let (owner, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1})).await;
    let other_user = fresh("stranger");
    let mut other = Device::connect_idle(common(), &other_user, "d1").await;
    let error = other.request(json!({"type": "ack", "id": "x", "window": offer["window"], "step": 0}), "error").await;
    assert_eq!(error["code"], "unknown_delivery");
    assert_eq!(Api::admin(common()).delivery(&owner, "x").await["state"], "offered");
    assert_eq!(device.ack(&offer, 0).await["yours"], true);
}

#[tokio::test]
async fn batched_acks_are_confirmed_in_order() {
    let (_, mut device, offer) = device_with_offer(&json!({"id": "x", "payload": 1, "steps": 50})).await;
    let acks: Vec<Value> =
        (1..=20).map(|step| json!({"type": "ack", "id": "x", "window": offer["window"], "step": step, "ref": step})).collect();
    device.send(&json!(acks)).await;
    for step in 1..=20 {
        let confirm = device.expect("confirm").await;
        assert_eq!((&confirm["ref"], &confirm["step"]), (&json!(step), &json!(step)));
    }
}
