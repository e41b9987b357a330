//! Limits on concurrent connections, requests, bulk publishes and feeds, and timeouts for clients that hold an idle
//! slot.

use reqwest::Method;
use serde_json::json;

use crate::expected::expected_result;
use crate::nodes::{dedicated, low_limits};
use crate::raw::{Raw, head};
use crate::support::api::{Api, ApiResponse};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::{ADMIN_KEY, Node, PUBLISH_KEY};
use crate::support::stream::Stream;
use crate::support::{fresh, wait};

#[tokio::test]
async fn connection_over_the_user_limit_is_rejected() {
    let expected = expected_result("4429 too_many_connections");
    let user = fresh("user");
    let mut first = Device::connect_idle(low_limits(), &user, "d1").await;
    let _second = Device::connect_idle(low_limits(), &user, "d2").await;
    let mut third = Device::open(low_limits()).await;
    third.send(Hello::new(&user, "d3").message()).await;
    expected.assert_closes(&mut third).await;
    first.assert_silent().await;
    Device::connect_idle(low_limits(), &fresh("other"), "d1").await;
}

#[tokio::test]
async fn connection_over_the_node_limit_is_rejected() {
    let expected = expected_result("503 unavailable");
    let node = dedicated(&[("limits.connections", "2"), ("limits.hello_timeout", "5m")]);
    let _silent = Device::open(&node).await;
    let first = Hello::new(&fresh("user"), "d1").connect(&node).await;
    let mut second = wait::until("the silent socket is replaced", || async { Device::open_with(&node, &[]).await.ok() }).await;
    second.send(Hello::new(&fresh("user"), "d1").message()).await;
    second.expect("welcome").await;
    expected.assert_upgrade_rejected(Device::open_with(&node, &[]).await);
    let hello = Hello::new(&fresh("user"), "d1");
    expected.assert_problem(&Api::with_key(&node, None).post("/v1/stream", hello.message()).await);
    first.vanish();
    wait::until("the slot is free again", || async { Device::open_with(&node, &[]).await.ok() }).await;
}

#[tokio::test]
async fn connection_without_hello_is_closed() {
    let expected = expected_result("4408 hello_timeout");
    let node = dedicated(&[("limits.hello_timeout", "200ms")]);
    let mut device = Device::open(&node).await;
    expected.assert_closes(&mut device).await;
}

/// Starts a POST and never finishes its body.
async fn stalled_post(address: &str, call: &str, key: &str) -> Raw {
    let mut raw = Raw::to(address).await;
    raw.send(format!("{}Content-Length: 100\r\n\r\n{{", head(call, key))).await;
    raw
}

/// Occupies the only slot for `call`. Returns the connection that holds it, and the 429 response to `probe`.
async fn occupy_slot(node: &Node, call: &str, probe: impl AsyncFn() -> ApiResponse) -> (Raw, ApiResponse) {
    let occupy = async {
        let mut holder = stalled_post(&node.address(), call, PUBLISH_KEY).await;
        loop {
            let response = probe().await;
            if response.status == 429 {
                return (holder, response);
            }
            // The holder is rejected if it arrives while a probe has the slot.
            if holder.is_readable().await {
                holder = stalled_post(&node.address(), call, PUBLISH_KEY).await;
            }
        }
    };
    wait::within("the slot is occupied", occupy).await
}

#[tokio::test]
async fn request_over_the_concurrency_limit_is_rejected() {
    let expected = expected_result("429 rate_limited");
    let node = dedicated(&[("limits.requests", "1")]);
    let api = Api::admin(&node);
    assert_eq!(api.get("/v1/cluster").await.status, 200);
    let (holder, rejection) = occupy_slot(&node, "POST /v1/users/u/engagements", async || api.get("/v1/cluster").await).await;
    expected.assert_problem(&rejection);
    assert_eq!(rejection.header("retry-after"), "1", "{rejection:?}");
    assert_eq!(api.get("/healthz").await.status, 200, "health checks must be exempt from the limit");
    drop(holder);
    wait::until("the slot is free again", || async { (api.get("/v1/cluster").await.status == 200).then_some(()) }).await;
}

#[tokio::test]
async fn bulk_publish_over_the_concurrency_limit_is_rejected() {
    let expected = expected_result("429 rate_limited");
    let node = dedicated(&[("limits.bulk_requests", "1")]);
    let api = Api::publisher(&node);
    let body = json!({"items": []});
    api.post("/v1/engagements", &body).await.ok(200);
    let (_holder, rejection) = occupy_slot(&node, "POST /v1/engagements", async || api.post("/v1/engagements", &body).await).await;
    expected.assert_problem(&rejection);
}

#[tokio::test]
async fn feed_over_the_limit_is_rejected() {
    let expected = expected_result("429 rate_limited");
    let node = dedicated(&[("limits.feeds", "1")]);
    let api = Api::reader(&node);
    let feed = || api.request(Method::GET, "/v1/outcomes").header("accept", "text/event-stream");
    let open = Stream::of(feed().send().await.expect("the node responds"));
    expected.assert_problem(&api.send(feed()).await);
    expected.assert_problem(&api.get("/v1/outcomes?wait=1s").await);
    drop(open);
    // The node notices that the reader is gone only when it has an outcome to send.
    wait::until("the slot is free again", || async {
        Api::publisher(&node).publish(&fresh("user"), &json!({"id": "x", "payload": 1})).await;
        (api.get("/v1/outcomes").await.status == 200).then_some(())
    })
    .await;
}

#[tokio::test]
async fn incomplete_request_head_times_out() {
    let expected = expected_result("408");
    let mut raw = Raw::connect(low_limits()).await;
    raw.send("GET /healthz HTTP/1.1\r\nHost: x\r\n").await;
    expected.assert_status(raw.response().await.status);
}

/// The timeout must apply to every request on a connection, not only to the first.
#[tokio::test]
async fn incomplete_second_request_head_times_out() {
    let expected = expected_result("408");
    let mut raw = Raw::connect(low_limits()).await;
    raw.send("GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n").await;
    raw.keep_alive_response().await;
    raw.send("GET /healthz HTTP/1.1\r\nHost: x\r\n").await;
    expected.assert_status(raw.response().await.status);
}

#[tokio::test]
async fn incomplete_body_times_out() {
    let expected = expected_result("400 bad_request");
    let node = dedicated(&[("http.body_timeout", "500ms")]);
    for call in ["POST /v1/users/u/engagements", "POST /v1/engagements"] {
        expected.assert_problem(&stalled_post(&node.address(), call, ADMIN_KEY).await.response().await);
    }
    let mut raw = stalled_post(&node.address(), "POST /v1/messages", "x").await;
    assert_eq!(raw.response().await.status, 401, "a bad token must be rejected without waiting for the body");
}
