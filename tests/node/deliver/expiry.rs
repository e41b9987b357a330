//! Limits on when and how often a delivery is offered: `ttl`, `not_before`, `snooze`, `max_offers` and custom windows.

use engage::util::clock;
use serde_json::{Value, json};

use crate::nodes::{MARGIN_MS, common};
use crate::support::api::{Api, engagement};
use crate::support::device::Device;
use crate::support::{fresh, wait};

async fn state_and_reason(user: &str, id: &str) -> (String, String) {
    let delivery = Api::admin(common()).delivery(user, id).await;
    (delivery["state"].as_str().unwrap_or_default().to_owned(), delivery["reason"].as_str().unwrap_or_default().to_owned())
}

async fn take_offer(device: &mut Device) -> Value {
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    offer
}

#[tokio::test]
async fn ttl_expires_a_held_delivery() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    // Connect first: the publish then makes the offer, and the ttl cannot pass before it.
    let mut device = Device::connect_idle(common(), &user, "d1").await;
    let before = clock::wall_ms();
    api.queue(&user, &json!({"id": "x", "payload": 1, "ttl": "700ms"})).await;
    let offer = device.expect("offer").await;
    assert!(offer["expires_in_ms"].as_u64().is_some_and(|left| left <= 700), "{offer}");
    let withdraw = device.expect("withdraw").await;
    assert_eq!((&withdraw["id"], &withdraw["window"], &withdraw["reason"]), (&json!("x"), &offer["window"], &json!("expired")));
    assert!(withdraw["at"].as_u64().is_some_and(|at| at >= before + 700), "{withdraw}");
    assert_eq!(state_and_reason(&user, "x").await, ("expired".to_owned(), "ttl".to_owned()));
    let late = device.ack(&offer, 0).await;
    assert_eq!((&late["state"], &late["yours"]), (&json!("expired"), &json!(false)));
    device.close().await;
    Device::connect_idle(common(), &user, "d1").await;
}

#[tokio::test]
async fn ttl_expires_a_queued_delivery() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "x", "payload": 1, "ttl": "300ms"})).await;
    wait::until_wall_clock(clock::wall_ms() + 300).await;
    Device::connect_idle(common(), &user, "d1").await;
    assert_eq!(state_and_reason(&user, "x").await, ("expired".to_owned(), "ttl".to_owned()));
    assert_eq!(api.publish(&user, &json!({"id": "x", "payload": 1, "ttl": "300ms"})).await.ok(200)["state"], "expired");
}

#[tokio::test]
async fn offer_waits_for_not_before() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let mut device = Device::connect_idle(common(), &user, "d1").await;
    let in_an_hour = device.server_time().await + 3_600_000;
    api.queue(&user, &json!({"id": "later", "payload": 1, "not_before": in_an_hour, "priority": 100})).await;
    api.queue_plain(&user, "now").await;
    assert_eq!(device.expect("offer").await["id"], "now");
    assert_eq!(state_and_reason(&user, "later").await.0, "queued");
    let not_before = device.server_time().await + 800;
    api.queue(&user, &json!({"id": "soon", "payload": 1, "not_before": not_before})).await;
    let offer = device.expect("offer").await;
    assert_eq!(offer["id"], "soon");
    assert!(offer["at"].as_u64().is_some_and(|at| at >= not_before), "{offer}");
}

#[tokio::test]
async fn snoozed_delivery_is_offered_again_later() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "x", "payload": 1, "steps": 3, "snooze": "800ms"})).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = take_offer(&mut device).await;
    device.ack_with_data(&offer, 1, &json!("half")).await;
    let confirm = device.dismiss(&offer).await;
    assert_eq!(
        (&confirm["state"], &confirm["step"], &confirm["yours"]),
        (&json!("in_progress"), &json!(1), &json!(false)),
        "a snooze keeps the state"
    );
    let again = device.expect("offer").await;
    assert_eq!((&again["offer"], &again["step"], &again["data"]), (&json!(2), &json!(2), &json!("half")));
    assert!(again["at"].as_u64() >= confirm["at"].as_u64().map(|at| at + 800), "{again} after {confirm}");
    assert_eq!(device.ack(&again, 3).await["state"], "completed");
}

#[tokio::test]
async fn reconnect_does_not_end_a_snooze() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "x", "payload": 1, "snooze": "4h"})).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = take_offer(&mut device).await;
    let confirm = device.dismiss(&offer).await;
    assert_eq!(confirm["state"], "offered");
    device.close().await;
    Device::connect_idle(common(), &user, "d1").await;
    assert_eq!(state_and_reason(&user, "x").await.0, "offered");
}

#[tokio::test]
async fn delivery_expires_after_max_offers() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "x", "payload": 1, "max_offers": 2})).await;
    for number in 1..=2 {
        let mut device = Device::connect(common(), &user, "d1").await;
        assert_eq!(take_offer(&mut device).await["offer"], number);
        device.close().await;
    }
    assert_eq!(state_and_reason(&user, "x").await.0, "offered", "the delivery expires only when another offer is due");
    Device::connect_idle(common(), &user, "d1").await;
    assert_eq!(state_and_reason(&user, "x").await, ("expired".to_owned(), "max_offers".to_owned()));
}

#[tokio::test]
async fn last_offer_can_still_be_acked() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "x", "payload": 1, "max_offers": 1})).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = take_offer(&mut device).await;
    device.assert_silent().await;
    assert_eq!(device.ack(&offer, 0).await["yours"], true);
}

#[tokio::test]
async fn custom_window_is_separate_from_the_session_window() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let session = api.queue_plain(&user, "session").await;
    let prompt = json!({"id": "prompt", "payload": 1, "window": format!("{MARGIN_MS}ms")});
    let before = clock::wall_ms();
    let custom = api.queue(&user, &prompt).await;
    assert_ne!(custom["window"], session["window"]);
    let closes_at = custom["closes_at"].as_u64().expect("milliseconds");
    assert!((before + MARGIN_MS..=clock::wall_ms() + MARGIN_MS).contains(&closes_at), "{custom}");
    assert_eq!(api.publish(&user, &prompt).await.ok(200)["window"], custom["window"]);

    let mut device = Device::connect(common(), &user, "d1").await;
    assert_eq!(device.welcome["window"]["id"], session["window"]);
    let offers = device.offers_until_caught_up().await;
    assert_eq!(offers[1]["window"], custom["window"]);
    let withdraw = device.expect("withdraw").await;
    assert_eq!((&withdraw["id"], &withdraw["reason"]), (&json!("prompt"), &json!("expired")));
    assert!(withdraw["at"].as_u64() >= Some(closes_at), "{withdraw}");

    let next = api.queue(&user, &prompt).await;
    assert_ne!(next["window"], custom["window"], "a publish after the window closes creates a new delivery");
    let offer = device.expect("offer").await;
    assert_eq!((&offer["window"], &offer["offer"]), (&next["window"], &json!(1)));
    let timeline = api_timeline(&user, "prompt").await;
    assert!(timeline.contains("window_closed"), "{timeline}");
}

async fn api_timeline(user: &str, id: &str) -> String {
    Api::admin(common()).get(&engagement(user, id)).await.ok(200).to_string()
}

#[tokio::test]
async fn settled_delivery_blocks_republish_until_its_window_closes() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let prompt = json!({"id": "prompt", "payload": 1, "window": format!("{MARGIN_MS}ms")});
    let custom = api.queue(&user, &prompt).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = take_offer(&mut device).await;
    device.ack(&offer, 0).await;
    assert_eq!(api.publish(&user, &prompt).await.ok(200)["state"], "completed");
    device.wait_for_server_time(custom["closes_at"].as_u64().expect("milliseconds")).await;
    api.queue(&user, &prompt).await;
    assert_eq!(device.expect("offer").await["offer"], 1);
}
