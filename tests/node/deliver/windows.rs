//! The close of a session window, on nodes with short windows.

use serde_json::{Value, json};

use crate::nodes::{MARGIN_MS, dedicated};
use crate::support::api::{Api, engagement, engagements};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::Node;
use crate::support::{fresh, wait};

fn node_with_window(length_ms: u64, carry_ms: u64) -> Node {
    dedicated(&[("window.length", &format!("{length_ms}ms")), ("window.carry", &format!("{carry_ms}ms"))])
}

/// Returns the next message other than `window`, which must be of type `kind`. A new window can open at any point.
async fn expect_ignoring_windows(device: &mut Device, kind: &str) -> Value {
    let next = async {
        loop {
            let message = device.expect_any_of(&[kind, "window"]).await;
            if message["type"] == kind {
                return message;
            }
        }
    };
    wait::within(kind, next).await
}

/// Acks `offer` and returns the confirm.
async fn ack_ignoring_windows(device: &mut Device, offer: &Value, step: u32) -> Value {
    device.send(&json!({"type": "ack", "id": offer["id"], "window": offer["window"], "step": step})).await;
    expect_ignoring_windows(device, "confirm").await
}

fn ms(value: &Value) -> u64 {
    value.as_u64().unwrap_or_else(|| panic!("expected milliseconds, got {value}"))
}

#[tokio::test]
async fn window_close_is_announced_and_open_delivery_gets_the_carry() {
    let (length_ms, carry_ms) = (MARGIN_MS + 500, MARGIN_MS);
    let node = node_with_window(length_ms, carry_ms);
    let (api, user) = (Api::admin(&node), fresh("user"));
    let mut device = Device::connect_idle(&node, &user, "d1").await;
    let first = device.welcome["window"].clone();
    let queued = api.queue(&user, &json!({"id": "tour", "payload": 1, "steps": 5})).await;
    let offer = device.expect("offer").await;
    assert_eq!(offer["window"], first["id"]);
    device.ack(&offer, 2).await;
    let next = device.expect("window").await["window"].clone();
    assert_ne!(next["id"], first["id"]);
    assert!(ms(&next["opened_at"]) >= ms(&first["closes_at"]), "{next}");
    assert_eq!(ms(&next["closes_at"]) - ms(&next["opened_at"]), length_ms);
    let withdraw = expect_ignoring_windows(&mut device, "withdraw").await;
    assert_eq!((&withdraw["id"], &withdraw["reason"]), (&json!("tour"), &json!("expired")));
    assert!(
        ms(&withdraw["at"]) >= ms(&queued["closes_at"]) + carry_ms,
        "an open delivery is not withdrawn before the carry ends: {withdraw}"
    );

    let late = ack_ignoring_windows(&mut device, &offer, 5).await;
    assert_eq!(
        (&late["state"], &late["step"], &late["yours"]),
        (&json!("expired"), &json!(2), &json!(false)),
        "a late ack returns the final state"
    );
    let expired = api.outcomes_of(&user).await.into_iter().find(|line| line["outcome"] == "expired").expect("the feed has the outcome");
    assert_eq!((&expired["reason"], &expired["window"], &expired["step"]), (&json!("window_closed"), &first["id"], &json!(2)));

    let same = json!({"id": "tour", "payload": 1, "steps": 5});
    let carried = api.publish(&user, &same).await.ok(200);
    assert_eq!(
        (&carried["state"], &carried["window"]),
        (&json!("expired"), &first["id"]),
        "a shown delivery is not repeated during the carry"
    );
    wait::until_wall_clock(ms(&withdraw["at"]) + carry_ms).await;
    api.queue(&user, &same).await;
    let again = expect_ignoring_windows(&mut device, "offer").await;
    assert_ne!(again["window"], first["id"]);
    assert_eq!((&again["step"], &again["offer"]), (&json!(1), &json!(1)), "a new delivery");
}

#[tokio::test]
async fn expired_delivery_is_withdrawn_from_a_reconnecting_device() {
    let node = node_with_window(MARGIN_MS, MARGIN_MS);
    let (api, user) = (Api::publisher(&node), fresh("user"));
    api.queue_plain(&user, "x").await;
    let mut device = Device::connect(&node, &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    let closes_at = ms(&device.welcome["window"]["closes_at"]);
    device.close().await;
    wait::until_wall_clock(closes_at).await;
    let mut again = Hello::new(&user, "d1").open(&[&offer]).connect(&node).await;
    assert_ne!(again.welcome["window"]["id"], offer["window"]);
    assert_eq!(again.expect("withdraw").await["reason"], "expired");
    again.expect("caught_up").await;
}

#[tokio::test]
async fn delivery_settled_early_can_repeat_in_the_next_window() {
    let carry_ms = 500;
    let node = node_with_window(MARGIN_MS + carry_ms, carry_ms);
    let (api, user) = (Api::publisher(&node), fresh("user"));
    let first = api.queue_plain(&user, "x").await;
    let mut device = Device::connect(&node, &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    let confirm = device.ack(&offer, 0).await;
    assert!(ms(&confirm["at"]) + carry_ms < ms(&first["closes_at"]), "the ack was committed too late for this test");
    device.expect("window").await;
    let again = api.queue_plain(&user, "x").await;
    assert_ne!(again["window"], first["window"]);
    assert_eq!(device.expect("offer").await["offer"], 1);
}

#[tokio::test]
async fn delivery_settled_late_is_a_duplicate_during_the_carry() {
    // One margin to settle before the close, and one to publish again after it.
    let carry_ms = 2 * MARGIN_MS;
    let node = node_with_window(MARGIN_MS, carry_ms);
    let (api, user) = (Api::publisher(&node), fresh("user"));
    let first = api.queue_plain(&user, "x").await;
    let mut device = Device::connect(&node, &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    let confirm = device.ack(&offer, 0).await;
    assert_eq!(confirm["state"], "completed");
    device.expect("window").await;
    let carried = api.publish(&user, &json!({"id": "x", "payload": {"name": "x"}})).await.ok(200);
    assert_eq!((&carried["status"], &carried["state"], &carried["window"]), (&json!("duplicate"), &json!("completed"), &first["window"]));
    wait::until_wall_clock(ms(&confirm["at"]) + carry_ms).await;
    let again = api.queue_plain(&user, "x").await;
    assert_ne!(again["window"], first["window"]);
    assert_eq!(expect_ignoring_windows(&mut device, "offer").await["window"], again["window"]);
}

/// The ledger drops a delivery with its window, but the outcomes are retained for longer and still have its data.
#[tokio::test]
async fn settled_delivery_stays_readable_until_republished() {
    let carry_ms = 500;
    let node = node_with_window(MARGIN_MS, carry_ms);
    let (api, user) = (Api::admin(&node), fresh("user"));
    let survey = json!({"id": "nps", "payload": 1, "steps": 2});
    let queued = api.queue(&user, &survey).await;
    let mut device = Device::connect(&node, &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.ack_with_data(&offer, 2, &json!({"q1": 9})).await;
    device.close().await;
    let from_ledger = api.get(&engagement(&user, "nps")).await.ok(200);
    wait::until_wall_clock(ms(&queued["closes_at"]) + carry_ms).await;
    assert_eq!(api.get(&engagements(&user)).await.ok(200)["deliveries"], json!([]));
    let from_outcomes = api.get(&engagement(&user, "nps")).await.ok(200);
    assert_eq!((&from_outcomes["data"], &from_outcomes["device"]), (&json!({"q1": 9}), &json!("d1")));
    for field in ["id", "window", "scope", "state", "step", "steps", "settled_at", "timeline"] {
        assert_eq!(from_outcomes[field], from_ledger[field], "{field}");
    }
    api.queue(&user, &survey).await;
    assert_eq!(api.get(&engagement(&user, "nps")).await.ok(200)["state"], "queued");
    api.post(&format!("{}/reset", engagement(&user, "nps")), &json!({})).await.ok(200);
    api.get(&engagement(&user, "nps")).await.problem(404, "not_found");
    assert_eq!(api.delete(&format!("/v1/users/{user}")).await.status, 204);
    api.get(&engagement(&user, "nps")).await.problem(404, "not_found");
}

#[tokio::test]
async fn next_publish_opens_a_window_if_no_device_is_connected() {
    let node = node_with_window(MARGIN_MS, 500);
    let (api, user) = (Api::admin(&node), fresh("user"));
    let first = api.queue_plain(&user, "x").await;
    wait::until_wall_clock(ms(&first["closes_at"]) + 400).await;
    let second = api.queue_plain(&user, "x").await;
    assert_ne!(second["window"], first["window"]);
    assert!(ms(&second["closes_at"]) >= ms(&first["closes_at"]) + 400 + MARGIN_MS, "the publish opened the window: {second}");
    let outcomes = api.outcomes_of(&user).await;
    let kinds: Vec<&str> = outcomes.iter().filter_map(|line| line["outcome"].as_str()).collect();
    assert_eq!(kinds, ["published", "expired", "published"]);
}

#[tokio::test]
async fn custom_window_outlives_the_session_window() {
    let node = node_with_window(1_000, 500);
    let (api, user) = (Api::publisher(&node), fresh("user"));
    let custom = api.queue(&user, &json!({"id": "long", "payload": 1, "steps": 2, "window": "1h"})).await;
    let mut device = Device::connect(&node, &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.expect("window").await;
    let confirm = ack_ignoring_windows(&mut device, &offer, 1).await;
    assert_eq!((&confirm["state"], &confirm["window"]), (&json!("in_progress"), &custom["window"]));
    assert_eq!(ack_ignoring_windows(&mut device, &offer, 2).await["state"], "completed");
    device.expect("window").await;
    assert_eq!(api.publish(&user, &json!({"id": "long", "payload": 1, "steps": 2, "window": "1h"})).await.ok(200)["state"], "completed");
}
