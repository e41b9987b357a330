//! A delivery stays with its user (S1), on WebSockets and on streams.

use engage::util::clock;
use serde_json::{Value, json};

use crate::nodes::{common, dedicated};
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::stream::Stream;
use crate::support::token::token;
use crate::support::{fresh, wait};

const GRACE_MS: u64 = 7_000;
const HOUR_MS: u64 = 3_600_000;

/// Connects a phone that is in use, and then a desktop that reconnects automatically.
async fn phone_and_desktop(user: &str) -> (Device, Device) {
    let mut phone = Hello::new(user, "phone").idle_ms(0).connect(common()).await;
    phone.expect("caught_up").await;
    (phone, idle_desktop(user).await)
}

async fn idle_desktop(user: &str) -> Device {
    let mut desktop = Hello::new(user, "desktop").idle_ms(HOUR_MS).connect(common()).await;
    desktop.expect("caught_up").await;
    desktop.expect("report_use").await;
    desktop
}

async fn publish_survey(user: &str) {
    Api::publisher(common()).queue(user, &json!({"id": "survey", "payload": 1, "steps": 3})).await;
}

async fn post(user: &str, device: &str, messages: Value) {
    let body = json!({"token": token(user), "device": device, "messages": messages});
    assert_eq!(Api::with_key(common(), None).post("/v1/messages", &body).await.ok(200), json!([]));
}

fn ledger_time(message: &Value) -> u64 {
    message["at"].as_u64().expect("milliseconds")
}

#[tokio::test]
async fn offers_and_notices_go_to_the_device_used_last() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let notice = json!({"id": "flash", "payload": 1, "mode": "fire_and_forget"});
    let (mut phone, mut desktop) = phone_and_desktop(&user).await;
    api.publish(&user, &notice).await.ok(202);
    phone.expect("notice").await;
    api.queue_plain(&user, "a").await;
    phone.expect("offer").await;
    phone.assert_silent().await;

    desktop.report_use().await;
    phone.expect("report_use").await;
    api.publish(&user, &notice).await.ok(202);
    desktop.expect("notice").await;
    api.queue_plain(&user, "b").await;
    assert_eq!(desktop.expect("offer").await["id"], "b");
    phone.assert_silent().await;
}

#[tokio::test]
async fn page_load_keeps_the_delivery() {
    let user = fresh("user");
    let (mut phone, mut desktop) = phone_and_desktop(&user).await;
    publish_survey(&user).await;
    phone.expect("offer").await;
    phone.hide().await;
    phone.close().await;
    let mut phone = Hello::new(&user, "phone").idle_ms(0).connect(common()).await;
    assert_eq!(phone.expect("offer").await["offer"], 2);
    desktop.assert_silent().await;
}

#[tokio::test]
#[ignore = "slow"]
async fn delivery_moves_after_the_grace_period_and_returns_with_the_user() {
    let user = fresh("user");
    let (mut phone, mut desktop) = phone_and_desktop(&user).await;
    publish_survey(&user).await;
    let first = phone.expect("offer").await;
    phone.hide().await;
    assert_eq!(phone.expect("withdraw").await["reason"], "moved");
    assert!(ledger_time(&desktop.expect("offer").await) >= ledger_time(&first) + GRACE_MS);
    desktop.assert_silent().await;
    phone.expect("report_use").await;
    phone.send(&json!([{"type": "visible", "visible": true}, {"type": "used"}])).await;
    assert_eq!(phone.expect("offer").await["offer"], 3);
    assert_eq!(desktop.expect("withdraw").await["reason"], "moved");
}

#[tokio::test]
async fn release_just_before_a_close_leaves_no_grace_period() {
    let user = fresh("user");
    let (mut phone, mut desktop) = phone_and_desktop(&user).await;
    publish_survey(&user).await;
    phone.expect("offer").await;
    let hidden_at = clock::wall_ms();
    // The release waits at the owner for the first change, and the last change must not undo it.
    let hidden = json!({"type": "visible", "visible": false});
    phone.send_and_close(&json!([hidden, {"type": "visible", "visible": false, "release": true}, hidden])).await;
    assert!(ledger_time(&desktop.expect("offer").await) < hidden_at + GRACE_MS);
}

#[tokio::test]
async fn stream_reports_use_and_releases() {
    let user = fresh("user");
    let mut phone = Hello::new(&user, "phone").idle_ms(0).connect(common()).await;
    phone.expect("caught_up").await;
    let mut stream = Stream::connect(common(), &Hello::new(&user, "stream").idle_ms(HOUR_MS)).await;
    for kind in ["welcome", "caught_up", "report_use"] {
        stream.expect(kind).await;
    }
    post(&user, "stream", json!([{"type": "used"}])).await;
    phone.expect("report_use").await;
    publish_survey(&user).await;
    stream.expect("offer").await;
    let hidden_at = clock::wall_ms();
    post(&user, "stream", json!([{"type": "visible", "visible": false, "release": true}])).await;
    assert!(ledger_time(&phone.expect("offer").await) < hidden_at + GRACE_MS);
}

#[tokio::test]
async fn ended_stream_keeps_its_turn() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let hello = Hello::new(&user, "stream").idle_ms(0);
    let mut stream = Stream::connect(common(), &hello).await;
    stream.expect("welcome").await;
    let mut desktop = idle_desktop(&user).await;
    drop(stream);
    wait::until("the stream is on a lease", || async {
        let status = api.get(&format!("/v1/users/{user}")).await.ok(200);
        status["devices"].as_array()?.iter().find_map(|device| device["lease_until"].as_u64())
    })
    .await;
    publish_survey(&user).await;
    desktop.assert_silent().await;
    let mut stream = Stream::connect(common(), &hello).await;
    stream.expect("welcome").await;
    stream.expect("offer").await;
}

#[tokio::test]
#[ignore = "slow"]
async fn offer_to_a_dead_device_moves_on_for_every_client_version() {
    // The heartbeat outlasts the test, so only a probe can start the lease.
    let node = dedicated(&[("cluster.lease", "4s"), ("limits.heartbeat", "5m")]);
    let api = Api::publisher(&node);
    for (user, reports_use) in [("older", false), ("newer", true)] {
        let mut laptop = Device::connect_idle(&node, user, "laptop").await;
        let hello = Hello::new(user, "phone");
        let _dead_phone = if reports_use { hello.idle_ms(0) } else { hello }.connect(&node).await;
        api.queue_plain(user, "approve").await;
        assert_eq!(laptop.expect("offer").await["offer"], 2);
    }
}

#[tokio::test]
async fn offer_reports_its_urgency_and_ttl() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let mut device = Hello::new(&user, "phone").idle_ms(0).connect(common()).await;
    device.expect("caught_up").await;
    api.queue(&user, &json!({"id": "approve", "payload": 1, "priority": 100, "ttl": "2m"})).await;
    let urgent = device.expect("offer").await;
    assert_eq!([&urgent["urgent"], &urgent["ttl_ms"], &urgent["fixed_lifetime"]], [&json!(true), &json!(120_000), &json!(true)]);
    api.queue_plain(&user, "plain").await;
    let plain = device.expect("offer").await;
    assert_eq!([plain.get("urgent"), plain.get("ttl_ms"), plain.get("fixed_lifetime")], [None, None, Some(&json!(true))]);
}
