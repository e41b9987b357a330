//! `targets: "active"`: a delivery has one holder at a time, the connected device that most recently became visible
//! (G5).

use serde_json::{Value, json};

use crate::nodes::{common, dedicated};
use crate::support::api::{Api, engagement};
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;

async fn connect_hidden(user: &str, device: &str) -> Device {
    let mut device = Hello::new(user, device).hidden().connect(common()).await;
    device.expect("caught_up").await;
    device
}

fn assert_moved(withdraw: &Value, offer: &Value) {
    assert_eq!((&withdraw["id"], &withdraw["window"], &withdraw["reason"]), (&offer["id"], &offer["window"], &json!("moved")));
}

#[tokio::test]
async fn most_recently_visible_device_gets_the_offer() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let mut older = Device::connect_idle(common(), &user, "d1").await;
    let mut newer = Device::connect_idle(common(), &user, "d2").await;
    api.queue_plain(&user, "a").await;
    let offer = newer.expect("offer").await;
    older.assert_silent().await;
    newer.ack(&offer, 0).await;
    older.hide().await;
    older.show().await;
    older.assert_silent().await;
    api.queue_plain(&user, "b").await;
    assert_eq!(older.expect("offer").await["id"], "b");
    newer.assert_silent().await;
}

#[tokio::test]
async fn visible_holder_keeps_its_delivery() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let mut holder = Device::connect(common(), &user, "d1").await;
    let offer = holder.expect("offer").await;
    holder.expect("caught_up").await;
    let mut newer = Device::connect_idle(common(), &user, "d2").await;
    newer.hide().await;
    newer.show().await;
    newer.assert_silent().await;
    holder.assert_silent().await;
    assert_eq!(holder.ack(&offer, 0).await["yours"], true);
}

#[tokio::test]
async fn delivery_moves_from_a_hidden_holder_with_its_progress() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "tour", "payload": {"v": 1}, "steps": 5})).await;
    let mut phone = Device::connect(common(), &user, "phone").await;
    let first = phone.expect("offer").await;
    phone.expect("caught_up").await;
    phone.ack_with_data(&first, 2, &json!({"q": 2})).await;
    let mut laptop = Device::connect_idle(common(), &user, "laptop").await;
    phone.hide().await;
    assert_moved(&phone.expect("withdraw").await, &first);
    let second = laptop.expect("offer").await;
    assert_eq!((&second["offer"], &second["step"], &second["data"]), (&json!(2), &json!(3), &json!({"q": 2})));
    phone.show().await;
    phone.assert_silent().await;
    assert_eq!(laptop.ack(&second, 5).await["state"], "completed");
    phone.assert_silent().await;
}

#[tokio::test]
async fn hidden_holder_keeps_its_delivery_until_another_is_visible() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let mut phone = Device::connect(common(), &user, "phone").await;
    let offer = phone.expect("offer").await;
    phone.expect("caught_up").await;
    phone.hide().await;
    phone.assert_silent().await;
    let mut laptop = connect_hidden(&user, "laptop").await;
    phone.assert_silent().await;
    laptop.assert_silent().await;
    laptop.show().await;
    assert_eq!(laptop.expect("offer").await["id"], "x");
    assert_moved(&phone.expect("withdraw").await, &offer);
}

#[tokio::test]
async fn holder_continues_after_becoming_visible_again() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let mut phone = Device::connect(common(), &user, "phone").await;
    let offer = phone.expect("offer").await;
    phone.expect("caught_up").await;
    phone.hide().await;
    phone.show().await;
    phone.assert_silent().await;
    assert_eq!(phone.ack(&offer, 0).await["yours"], true);
}

#[tokio::test]
async fn nothing_is_offered_while_no_device_is_visible() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "before").await;
    let mut device = connect_hidden(&user, "d1").await;
    api.queue_plain(&user, "after").await;
    device.assert_silent().await;
    device.show().await;
    assert_eq!(device.expect("offer").await["id"], "before");
    assert_eq!(device.expect("offer").await["id"], "after");
    device.assert_silent().await;
}

#[tokio::test]
async fn clean_close_releases_the_delivery_immediately() {
    // The lease outlasts the test, so only the Close frame can release the delivery.
    let node = dedicated(&[("cluster.lease", "10m")]);
    let (api, user) = (Api::publisher(&node), fresh("user"));
    api.queue_plain(&user, "x").await;
    let mut holder = Device::connect(&node, &user, "d1").await;
    holder.expect("offer").await;
    holder.expect("caught_up").await;
    let mut other = Device::connect_idle(&node, &user, "d2").await;
    holder.close().await;
    let offer = other.expect("offer").await;
    assert_eq!(offer["offer"], 2);
}

#[tokio::test]
async fn old_holder_gets_a_withdraw_before_the_new_offer() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let mut old = Device::connect(common(), &user, "d1").await;
    old.expect("offer").await;
    old.expect("caught_up").await;
    let mut new = Device::connect_idle(common(), &user, "d2").await;
    old.hide().await;
    let (withdraw, offer) = (old.expect("withdraw").await, new.expect("offer").await);
    assert!(withdraw["at"].as_u64() <= offer["at"].as_u64(), "{withdraw} then {offer}");
}

/// Returns the number of offers minus withdraws received so far. The error for an unknown ack serves as a barrier.
async fn offers_minus_withdraws(device: &mut Device) -> i32 {
    let window = device.welcome["window"]["id"].clone();
    device.send(&json!({"type": "ack", "id": "never published", "window": window, "step": 0})).await;
    let mut balance = 0;
    loop {
        match device.expect_any_of(&["caught_up", "offer", "withdraw", "error"]).await["type"].as_str() {
            Some("offer") => balance += 1,
            Some("withdraw") => balance -= 1,
            Some("error") => return balance,
            _ => {}
        }
    }
}

#[tokio::test]
async fn rapid_visibility_changes_leave_one_holder() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let mut devices = [Device::connect(common(), &user, "d1").await, Device::connect(common(), &user, "d2").await];
    for iteration in 0..10 {
        devices[iteration % 2].hide().await;
        devices[(iteration + 1) % 2].show().await;
    }
    // The first pass waits until each device's messages are processed. The second collects their effects on the other
    // device.
    let mut held = [0_i32, 0];
    for _ in 0..2 {
        for (device, held) in devices.iter_mut().zip(&mut held) {
            *held += offers_minus_withdraws(device).await;
        }
    }
    assert_eq!(held.iter().sum::<i32>(), 1, "{held:?}");
    assert!(held.iter().all(|count| (0..=1).contains(count)), "{held:?}");
    let timeline = api.get(&engagement(&user, "x")).await.ok(200);
    assert!(timeline.to_string().contains("offered"), "{timeline}");
}

#[tokio::test]
async fn new_device_gets_the_delivery_that_exceeds_max_in_flight() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let mut device = Hello::new(&user, "d1").max_in_flight(1).connect(common()).await;
    device.expect("caught_up").await;
    api.queue_plain(&user, "a").await;
    api.queue_plain(&user, "b").await;
    assert_eq!(device.expect("offer").await["id"], "a");
    device.assert_silent().await;
    let mut newer = Device::connect(common(), &user, "d2").await;
    assert_eq!(newer.offers_until_caught_up().await[0]["id"], "b", "the newer device is active and has a free slot");
    device.assert_silent().await;
}
