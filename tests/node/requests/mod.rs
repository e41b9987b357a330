//! Campaigns that are opened on request, through links and by visitors. Their audience is everyone, so each test has
//! its own node.

mod in_app;
mod links;
mod previews;
mod visitor_limits;
mod visitors;

use serde_json::{Value, json};

use crate::nodes::dedicated;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::Node;

/// Starts a node that issues tokens. It has several shards, so that merges cross them.
fn start_node() -> Node {
    dedicated(&[("cluster.shards", "3"), ("cluster.secret", "the-cluster-secret-of-the-request-tests"), ("visitors.enabled", "true")])
}

/// Connects and asserts that there are no offers.
async fn connect_idle(node: &Node, hello: &Hello) -> Device {
    let mut device = hello.connect(node).await;
    device.expect("caught_up").await;
    device
}

/// Sends a hello that must be rejected, and returns the code of the `error` or `bye`.
async fn rejection_of(node: &Node, hello: &Hello) -> Value {
    let mut device = Device::open(node).await;
    device.send(hello.message()).await;
    device.expect_any_of(&["error", "bye"]).await["code"].clone()
}

/// Posts one message as the device `page`, and returns its response.
async fn post(node: &Node, token: &Value, message: Value) -> Value {
    let body = json!({"token": token, "device": "page", "messages": [message]});
    Api::with_key(node, None).post("/v1/messages", &body).await.ok(200)[0].clone()
}

fn ack(offer: &Value, step: u32) -> Value {
    json!({"type": "ack", "id": offer["id"], "window": offer["window"], "step": step})
}
