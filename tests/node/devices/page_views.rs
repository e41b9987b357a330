//! A page view with nothing to deliver is welcomed before its commit, and other requests still see its connection.

use serde_json::json;

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::node::Node;

/// Opens the user's session window, and returns the connection of a second page view.
async fn second_view(node: &Node, user: &str) -> Device {
    Device::connect_idle(node, user, "laptop").await.close().await;
    Api::admin(node).until_disconnected(user).await;
    Device::connect_idle(node, user, "laptop").await
}

#[tokio::test]
async fn page_views_share_log_entries() {
    const VIEWS: u32 = 100;
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    let first = second_view(&node, "user").await;
    let window = first.welcome["window"].clone();
    first.close().await;
    let (before, start) = (api.metric("engage_shard_applied_index").await, engage::util::clock::monotonic());
    for _ in 0..VIEWS {
        let device = Device::connect_idle(&node, "user", "laptop").await;
        assert_eq!(device.welcome["window"], window);
        device.close().await;
    }
    api.until_disconnected("user").await;
    let entries = api.metric("engage_shard_applied_index").await - before;
    // Waiting commands are committed once a second, however long the views take.
    let timed_entries = (engage::util::clock::monotonic() - start).as_secs_f64();
    assert!(entries - timed_entries < f64::from(VIEWS / 2), "{entries} entries for {VIEWS} attaches and as many detaches");
}

#[tokio::test]
async fn requests_see_an_early_welcomed_device() {
    let node = dedicated(&[]);
    let api = Api::admin(&node);
    let _listed = second_view(&node, "listed").await;
    assert_eq!(api.get("/v1/users/listed").await.ok(200)["devices"][0]["device"], "laptop");

    let mut offered = second_view(&node, "offered").await;
    assert_eq!(api.queue_plain("offered", "tip").await["state"], "offered");
    offered.expect("offer").await;

    let mut signed_out = second_view(&node, "signed-out").await;
    api.post("/v1/users/signed-out/sign-out", &json!({})).await.ok(200);
    assert_eq!(signed_out.expect("bye").await["code"], "unauthorized");
}
