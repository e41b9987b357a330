//! A connection lost without a Close frame, on a node with a short lease.

use engage::util::clock;
use serde_json::{Value, json};

use crate::nodes::{MARGIN_MS, strict};
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::{fresh, wait};

const LEASE_MS: u64 = MARGIN_MS;

/// Connects two devices. The first holds a five-step delivery.
async fn holder_and_other() -> (String, Device, Device, Value) {
    let user = fresh("user");
    Api::publisher(strict()).queue(&user, &json!({"id": "tour", "payload": 1, "steps": 5})).await;
    let mut holder = Device::connect(strict(), &user, "phone").await;
    let offer = holder.expect("offer").await;
    holder.expect("caught_up").await;
    let mut other = Device::connect(strict(), &user, "laptop").await;
    other.expect("caught_up").await;
    (user, holder, other, offer)
}

#[tokio::test]
async fn lost_holder_keeps_its_delivery_during_the_lease() {
    let (user, mut holder, mut other, offer) = holder_and_other().await;
    holder.ack(&offer, 2).await;
    let lost_at = clock::wall_ms();
    holder.vanish();
    let api = Api::reader(strict());
    let lease_until = wait::until("the lease starts", || async {
        let status = api.get(&format!("/v1/users/{user}")).await.ok(200);
        status["devices"].as_array()?.iter().find_map(|device| device["lease_until"].as_u64())
    })
    .await;
    assert!((lost_at..=clock::wall_ms()).contains(&(lease_until - LEASE_MS)), "lost at {lost_at}, lease until {lease_until}");
    let moved = other.expect("offer").await;
    assert_eq!((&moved["offer"], &moved["step"]), (&json!(2), &json!(3)));
    let at = moved["at"].as_u64().expect("milliseconds");
    assert!(at >= lease_until, "the lease had {} ms to go", lease_until - at);
}

#[tokio::test]
async fn holder_that_reconnects_within_the_lease_continues() {
    let (user, holder, mut other, offer) = holder_and_other().await;
    holder.vanish();
    let mut reconnected = Hello::new(&user, "phone").open(&[&offer]).connect(strict()).await;
    reconnected.expect("caught_up").await;
    let now = clock::wall_ms();
    other.wait_for_server_time(now + LEASE_MS + 300).await;
    other.assert_silent().await;
    assert_eq!(reconnected.ack(&offer, 5).await["yours"], true);
}

#[tokio::test]
async fn holder_that_reconnects_after_the_lease_gets_a_withdraw() {
    let (user, holder, mut other, offer) = holder_and_other().await;
    holder.vanish();
    other.expect("offer").await;
    let mut reconnected = Hello::new(&user, "phone").open(&[&offer]).connect(strict()).await;
    assert_eq!(reconnected.expect("withdraw").await["reason"], "moved");
    reconnected.expect("caught_up").await;
    other.assert_silent().await;
}

#[tokio::test]
async fn only_device_is_offered_again_after_a_lost_connection() {
    let user = fresh("user");
    Api::publisher(strict()).queue_plain(&user, "x").await;
    let mut device = Device::connect(strict(), &user, "d1").await;
    device.expect("offer").await;
    device.expect("caught_up").await;
    device.vanish();
    let mut again = Device::connect(strict(), &user, "d1").await;
    assert_eq!(again.expect("offer").await["offer"], 2);
    again.expect("caught_up").await;
}
