//! The hello's `open` field, which lists the deliveries that a device is displaying when it connects.

use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::{Api, engagement};
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;

async fn connect_as_holder(user: &str, device: &str) -> (Device, Value) {
    let mut device = Device::connect(common(), user, device).await;
    let mut offers = device.offers_until_caught_up().await;
    // The previous holder may be detached slightly after its connection closes.
    let offer = if offers.is_empty() { device.expect("offer").await } else { offers.remove(0) };
    (device, offer)
}

#[tokio::test]
async fn delivery_settled_elsewhere_is_withdrawn() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let (phone, offer) = connect_as_holder(&user, "phone").await;
    phone.close().await;
    let (mut laptop, _) = connect_as_holder(&user, "laptop").await;
    laptop.ack(&offer, 0).await;
    let mut phone = Hello::new(&user, "phone").open(&[&offer]).connect(common()).await;
    let withdraw = phone.expect("withdraw").await;
    assert_eq!((&withdraw["id"], &withdraw["window"], &withdraw["reason"]), (&offer["id"], &offer["window"], &json!("done_elsewhere")));
    phone.expect("caught_up").await;
}

#[tokio::test]
async fn delivery_held_by_another_device_is_withdrawn() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let (phone, offer) = connect_as_holder(&user, "phone").await;
    phone.close().await;
    let (mut laptop, _) = connect_as_holder(&user, "laptop").await;
    let mut phone = Hello::new(&user, "phone").open(&[&offer]).connect(common()).await;
    assert_eq!(phone.expect("withdraw").await["reason"], "moved");
    phone.expect("caught_up").await;
    laptop.assert_silent().await;
    assert_eq!(laptop.ack(&offer, 0).await["yours"], true);
}

#[tokio::test]
async fn ended_delivery_is_withdrawn_with_its_reason() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let mut device = Device::connect_idle(common(), &user, "d1").await;
    api.queue_plain(&user, "a").await;
    api.queue(&user, &json!({"id": "b", "payload": 1, "ttl": "300ms"})).await;
    let offers = [device.expect("offer").await, device.expect("offer").await];
    device.expect("withdraw").await;
    api.delete(&engagement(&user, "a")).await.ok(200);
    device.expect("withdraw").await;
    device.close().await;
    let mut reconnected = Hello::new(&user, "d1").open(&[&offers[0], &offers[1]]).connect(common()).await;
    let mut withdraws = [reconnected.expect("withdraw").await, reconnected.expect("withdraw").await];
    withdraws.sort_by_key(|withdraw| withdraw["id"].to_string());
    assert_eq!((&withdraws[0]["id"], &withdraws[0]["reason"]), (&json!("a"), &json!("withdrawn")));
    assert_eq!((&withdraws[1]["id"], &withdraws[1]["reason"]), (&json!("b"), &json!("expired")));
    reconnected.expect("caught_up").await;
}

#[tokio::test]
async fn hello_ack_settles_an_open_delivery_first() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "tour", "payload": 1, "steps": 2})).await;
    api.queue_plain(&user, "next").await;
    let mut device = Hello::new(&user, "d1").max_in_flight(1).connect(common()).await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.vanish();
    let acks = [json!({"id": "tour", "window": offer["window"], "step": 2})];
    let mut reconnected = Hello::new(&user, "d1").max_in_flight(1).acks(&acks).open(&[&offer]).connect(common()).await;
    assert_eq!(reconnected.welcome["acks"][0]["state"], "completed");
    let mut message = reconnected.expect_any_of(&["withdraw", "offer"]).await;
    if message["type"] == "withdraw" {
        assert_eq!(message["id"], "tour", "only the settled key in `open` is withdrawn");
        message = reconnected.expect("offer").await;
    }
    assert_eq!(message["id"], "next");
    reconnected.expect("caught_up").await;
}

#[tokio::test]
async fn device_reclaims_an_open_delivery_without_a_holder() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "x", "payload": 1, "steps": 3})).await;
    let (device, offer) = connect_as_holder(&user, "d1").await;
    device.close().await;
    let mut reconnected = Hello::new(&user, "d1").open(&[&offer]).connect(common()).await;
    reconnected.expect("caught_up").await;
    let mut other = Device::connect_idle(common(), &user, "d2").await;
    other.assert_silent().await;
    reconnected.hide().await;
    assert_eq!(reconnected.expect("withdraw").await["reason"], "moved");
    assert_eq!(other.expect("offer").await["id"], "x");
}
