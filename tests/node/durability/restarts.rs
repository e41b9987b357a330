//! The state of a node after a clean stop or a crash.

use reqwest::Method;
use serde_json::json;

use crate::support::api::{Api, engagement, engagements};
use crate::support::device::{Device, Event};
use crate::support::hello::Hello;
use crate::support::node::{Node, Settings};
use crate::support::{fresh, wait};

#[tokio::test]
async fn crash_keeps_accepted_publishes_and_confirmed_acks() {
    // The second device gets its offers when the lease of the first one ends.
    let mut node = Node::start(Settings::new().with("cluster.lease", "2s"));
    let (api, user) = (Api::admin(&node), fresh("user"));
    api.queue_plain(&user, "done").await;
    api.queue(&user, &json!({"id": "half", "payload": {"v": 1}, "steps": 5})).await;
    let mut device = Device::connect(&node, &user, "d1").await;
    let offers = device.offers_until_caught_up().await;
    device.ack(&offers[0], 0).await;
    let half = device.ack_with_data(&offers[1], 3, &json!({"q": 3})).await;
    let waiting = api.queue(&user, &json!({"id": "waiting", "payload": 2, "not_before": 1_000_000_000_000_u64})).await;
    device.expect("offer").await;
    node.kill();
    assert!(matches!(device.next().await, Event::Broken | Event::Closed(_)));

    node.start_again();
    let api = Api::admin(&node);
    assert_eq!(api.publish(&user, &json!({"id": "done", "payload": {"name": "done"}})).await.ok(200)["state"], "completed");
    let mut device = Device::connect(&node, &user, "d2").await;
    assert_eq!(device.welcome["window"]["id"], half["window"], "the window survives the restart");
    let after_restart = wait::within("the offers", async {
        let mut offers = device.offers_until_caught_up().await;
        while offers.len() < 2 {
            offers.push(device.expect("offer").await);
        }
        offers
    })
    .await;
    assert_eq!(
        (&after_restart[0]["id"], &after_restart[0]["step"], &after_restart[0]["data"]),
        (&json!("half"), &json!(4), &json!({"q": 3}))
    );
    assert!(after_restart[0]["at"].as_u64() > half["at"].as_u64(), "ledger time never decreases");
    assert_eq!((&after_restart[1]["id"], &after_restart[1]["window"]), (&json!("waiting"), &waiting["window"]));
    assert_eq!(device.ack(&after_restart[0], 5).await["state"], "completed");
    assert_eq!(api.metric("engage_redelivery_after_ack_total").await, 0.0);
}

#[tokio::test]
async fn open_delivery_is_not_offered_again_after_a_crash() {
    let mut node = Node::start(Settings::new());
    let (api, user) = (Api::admin(&node), fresh("user"));
    api.queue(&user, &json!({"id": "tour", "payload": 1, "steps": 3})).await;
    let mut device = Device::connect(&node, &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    node.kill();
    node.start_again();
    let mut after_restart = Hello::new(&user, "d1").open(&[&offer]).connect(&node).await;
    after_restart.expect("caught_up").await;
    after_restart.assert_silent().await;
    assert_eq!(after_restart.ack(&offer, 3).await["yours"], true);
}

#[tokio::test]
async fn clean_restart_keeps_deliveries_and_feed() {
    let mut node = Node::start(Settings::new());
    let (api, user) = (Api::admin(&node), fresh("user"));
    for id in ["withdrawn", "dismissed", "open"] {
        api.queue(&user, &json!({"id": id, "payload": id, "steps": 2})).await;
    }
    let mut device = Device::connect(&node, &user, "d1").await;
    let offers = device.offers_until_caught_up().await;
    api.delete(&engagement(&user, "withdrawn")).await.ok(200);
    device.expect("withdraw").await;
    device.dismiss(&offers[1]).await;
    device.ack(&offers[2], 1).await;
    let before = api.outcomes_of(&user).await;

    node.stop_and_start_again();
    let api = Api::admin(&node);
    assert_eq!(api.delivery(&user, "withdrawn").await["state"], "withdrawn");
    assert_eq!(api.delivery(&user, "dismissed").await["state"], "dismissed");
    let after = api.outcomes_of(&user).await;
    assert_eq!(after[..before.len()], before[..], "the feed keeps its cursors");
    let mut device = Device::connect(&node, &user, "d1").await;
    let offer = device.expect("offer").await;
    assert_eq!((&offer["id"], &offer["step"]), (&json!("open"), &json!(2)));
    device.expect("caught_up").await;
}

#[tokio::test]
async fn lease_still_expires_after_a_crash() {
    let mut node = Node::start(Settings::new().with("cluster.lease", "1s"));
    let (api, user) = (Api::publisher(&node), fresh("user"));
    api.queue_plain(&user, "x").await;
    let mut holder = Device::connect(&node, &user, "phone").await;
    holder.expect("offer").await;
    holder.expect("caught_up").await;
    node.kill();
    node.start_again();
    let mut other = Device::connect(&node, &user, "laptop").await;
    loop {
        let message = other.expect_any_of(&["offer", "caught_up"]).await;
        if message["type"] == "offer" {
            assert_eq!((&message["id"], &message["offer"]), (&json!("x"), &json!(2)));
            return;
        }
    }
}

#[tokio::test]
async fn window_that_closed_during_downtime_expires_on_restart() {
    let mut node = Node::start(Settings::new());
    let (api, user) = (Api::admin(&node), fresh("user"));
    let queued = api.queue(&user, &json!({"id": "x", "payload": 1, "window": "1s"})).await;
    node.kill();
    wait::until_wall_clock(queued["closes_at"].as_u64().expect("milliseconds")).await;
    node.start_again();
    let mut device = Device::connect_idle(&node, &user, "d1").await;
    device.assert_silent().await;
    let outcomes = Api::admin(&node).outcomes_of(&user).await;
    let kinds: Vec<&str> = outcomes.iter().filter_map(|line| line["outcome"].as_str()).collect();
    assert_eq!(kinds, ["published", "expired"]);
}

#[tokio::test]
async fn memory_storage_logs_its_limit_and_restarts_empty() {
    let mut node = Node::start(Settings::new().with("node.storage", "memory"));
    let (api, user) = (Api::admin(&node), fresh("user"));
    let limit = format!("max_bytes={}", 128 * 1024 * 1024);
    assert!(node.log().contains(&limit), "the node logs its size limit for outcomes: {}", node.log());
    let first = api.queue_plain(&user, "x").await;
    assert_eq!(api.delivery(&user, "x").await["state"], "queued");
    node.stop_and_start_again();
    let api = Api::admin(&node);
    api.get(&format!("/v1/users/{user}")).await.problem(404, "not_found");
    Device::connect_idle(&node, &user, "d1").await;
    let after_restart = api.queue_plain(&user, "x").await;
    assert_ne!(after_restart["window"], first["window"], "a user's window IDs are never reused");
}

#[tokio::test]
async fn node_stops_when_its_log_is_deleted() {
    let mut node = Node::start(Settings::new().with("cluster.shards", "1"));
    let api = Api::admin(&node);
    std::fs::remove_dir_all(node.data_dir().join("log")).unwrap();
    wait::until("a publish fails", || async {
        let request = api.request(Method::POST, &engagements(&fresh("user"))).json(&json!({"id": "hello", "payload": 1}));
        (!api.try_send(request).await.is_ok_and(|response| response.status < 300)).then_some(())
    })
    .await;
    assert!(!node.wait_for_exit().0.success());
    assert!(node.log().contains("deleted or replaced"), "{}", node.log());
}
