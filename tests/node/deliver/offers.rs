//! The messages that follow a hello: their fields, their order, and the `max_in_flight` limit.

use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::{Api, engagement};
use crate::support::device::{Device, Event};
use crate::support::hello::Hello;
use crate::support::{fresh, keys, words};

fn ids(offers: &[Value]) -> Vec<&str> {
    offers.iter().filter_map(|offer| offer["id"].as_str()).collect()
}

#[tokio::test]
async fn welcome_has_the_documented_fields() {
    let user = fresh("user");
    let device = Device::connect_idle(common(), &user, "d1").await;
    let welcome = &device.welcome;
    assert_eq!(
        keys(welcome),
        words("type user device connection node window server_time heartbeat_ms max_in_flight features dismissals acks")
    );
    assert_eq!((&welcome["user"], &welcome["device"], &welcome["node"]), (&json!(user), &json!("d1"), &json!("n1")));
    assert_eq!((&welcome["heartbeat_ms"], &welcome["max_in_flight"], &welcome["acks"]), (&json!(25_000), &json!(16), &json!([])));
    assert!(welcome["connection"].as_str().is_some_and(|connection| !connection.is_empty()), "{welcome}");
    let window = &welcome["window"];
    assert_eq!(keys(window), words("id opened_at closes_at"));
    assert!(window["id"].is_string(), "{welcome}");
    let (opened_at, closes_at) = (window["opened_at"].as_u64().expect("milliseconds"), window["closes_at"].as_u64().expect("milliseconds"));
    assert_eq!(closes_at - opened_at, 24 * 3_600_000, "window.length");
    assert!(welcome["server_time"].as_u64().is_some_and(|now| now + 1_000 >= opened_at && now < closes_at), "{welcome}");
}

#[tokio::test]
async fn offer_has_the_documented_fields() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let queued = api.queue(&user, &json!({"id": "tour", "payload": {"v": 1}, "steps": 3, "priority": 9})).await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    assert_eq!(keys(&offer), words("type id window scope offer step steps settle_on data payload priority expires_in_ms at"));
    let expected = json!({
        "type": "offer", "id": "tour", "window": queued["window"], "scope": "user", "offer": 1, "step": 1, "steps": 3, "settle_on": "completed",
        "data": null, "payload": {"v": 1}, "priority": 9, "expires_in_ms": offer["expires_in_ms"], "at": offer["at"]
    });
    assert_eq!(offer, expected);
    let (at, expires_in) = (offer["at"].as_u64().expect("milliseconds"), offer["expires_in_ms"].as_u64().expect("milliseconds"));
    assert_eq!(at + expires_in, queued["closes_at"].as_u64().expect("milliseconds"), "the offer expires when its window closes: {offer}");
    device.expect("caught_up").await;
}

#[tokio::test]
async fn publish_and_hello_share_the_session_window() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let queued = api.queue_plain(&user, "x").await;
    let device = Device::connect(common(), &user, "d1").await;
    assert_eq!((&device.welcome["window"]["id"], &device.welcome["window"]["closes_at"]), (&queued["window"], &queued["closes_at"]));
}

#[tokio::test]
async fn connected_device_is_offered_new_publishes() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let mut device = Device::connect_idle(common(), &user, "d1").await;
    for id in ["a", "b"] {
        api.queue_plain(&user, id).await;
        assert_eq!(device.expect("offer").await["id"], id);
    }
    device.assert_silent().await;
}

#[tokio::test]
async fn offers_are_ordered_by_priority_then_publish_order() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    for (id, priority) in [("a", 0), ("b", 5), ("c", -100), ("d", 5), ("e", 0), ("f", 100)] {
        api.queue(&user, &json!({"id": id, "payload": 1, "priority": priority})).await;
    }
    let mut device = Device::connect(common(), &user, "d1").await;
    assert_eq!(ids(&device.offers_until_caught_up().await), ["f", "b", "d", "a", "e", "c"]);
}

#[tokio::test]
async fn withdraws_come_between_welcome_and_offers() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "shown before").await;
    let mut first = Device::connect(common(), &user, "d1").await;
    let stale = first.expect("offer").await;
    first.expect("caught_up").await;
    first.close().await;
    api.delete(&engagement(&user, "shown before")).await.ok(200);
    api.queue_plain(&user, "new").await;
    let mut second = Hello::new(&user, "d1").open(&[&stale]).connect(common()).await;
    let withdraw = second.expect("withdraw").await;
    assert_eq!((&withdraw["id"], &withdraw["window"], &withdraw["reason"]), (&stale["id"], &stale["window"], &json!("withdrawn")));
    assert_eq!(keys(&withdraw), words("type id window reason at"));
    assert_eq!(ids(&second.offers_until_caught_up().await), ["new"]);
}

#[tokio::test]
async fn max_in_flight_limits_open_offers() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    for id in ["a", "b", "c", "d"] {
        api.queue_plain(&user, id).await;
    }
    let mut device = Hello::new(&user, "d1").max_in_flight(2).connect(common()).await;
    assert_eq!(device.welcome["max_in_flight"], 2);
    let offers = device.offers_until_caught_up().await;
    assert_eq!(ids(&offers), ["a", "b"]);
    device.assert_silent().await;
    assert_eq!(device.ack(&offers[1], 0).await["state"], "completed");
    assert_eq!(device.expect("offer").await["id"], "c");
    device.assert_silent().await;
    device.dismiss(&offers[0]).await;
    assert_eq!(device.expect("offer").await["id"], "d");
    device.assert_silent().await;
}

#[tokio::test]
async fn partial_ack_frees_no_slot() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue(&user, &json!({"id": "tour", "payload": 1, "steps": 2})).await;
    api.queue_plain(&user, "next").await;
    let mut device = Hello::new(&user, "d1").max_in_flight(1).connect(common()).await;
    let offers = device.offers_until_caught_up().await;
    assert_eq!(ids(&offers), ["tour"]);
    assert_eq!(device.ack(&offers[0], 1).await["state"], "in_progress");
    device.assert_silent().await;
    device.ack(&offers[0], 2).await;
    assert_eq!(device.expect("offer").await["id"], "next");
}

#[tokio::test]
async fn max_in_flight_defaults_to_sixteen() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    for number in 0..20 {
        api.queue_plain(&user, &format!("e{number}")).await;
    }
    let mut device = Device::connect(common(), &user, "d1").await;
    assert_eq!(device.offers_until_caught_up().await.len(), 16);
    let mut high_limit = Hello::new(&user, "d1").max_in_flight(256).connect(common()).await;
    assert_eq!(high_limit.welcome["max_in_flight"], 256);
    assert_eq!(high_limit.offers_until_caught_up().await.len(), 20);
}

#[tokio::test]
async fn withdraw_frees_a_slot() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "a").await;
    api.queue_plain(&user, "b").await;
    let mut device = Hello::new(&user, "d1").max_in_flight(1).connect(common()).await;
    assert_eq!(ids(&device.offers_until_caught_up().await), ["a"]);
    api.delete(&engagement(&user, "a")).await.ok(200);
    let events = [device.next().await, device.next().await];
    let kinds: Vec<&str> =
        events.iter().map(|event| if let Event::Message(message) = event { message["type"].as_str().unwrap_or("") } else { "" }).collect();
    assert_eq!(kinds, ["withdraw", "offer"], "{events:?}");
}
