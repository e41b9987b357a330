//! The fallback for clients without WebSockets: an event stream to receive, and POST requests to send.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};

use jsonwebtoken::Algorithm;
use reqwest::Method;
use serde_json::{Value, json};
use socket2::SockRef;

use crate::nodes::{common, dedicated};
use crate::support::api::{Api, ApiResponse};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::{Node, Settings};
use crate::support::stream::Stream;
use crate::support::token::{SECRET, seconds_from_now, signed, token, token_expiring_in, unsigned};
use crate::support::{fresh, wait};

fn messages(user: &str, device: &str, messages: &Value) -> Value {
    json!({"token": token(user), "device": device, "messages": messages})
}

async fn post(body: &Value) -> ApiResponse {
    Api::with_key(common(), None).post("/v1/messages", body).await
}

#[tokio::test]
async fn stream_and_posts_work_like_a_websocket() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    api.queue(&user, &json!({"id": "tour", "payload": {"v": 1}, "steps": 3})).await;
    let mut stream = Stream::connect(common(), &Hello::new(&user, "d1")).await;
    let welcome = stream.expect("welcome").await;
    assert_eq!((&welcome["user"], &welcome["device"]), (&json!(user), &json!("d1")));
    let offer = stream.expect("offer").await;
    assert_eq!((&offer["id"], &offer["step"], &offer["payload"]), (&json!("tour"), &json!(1), &json!({"v": 1})));
    stream.expect("caught_up").await;

    let acks = json!([
        {"type": "ack", "id": "tour", "window": offer["window"], "step": 2, "data": {"q": 1}, "ref": 7},
        {"type": "ack", "id": "unknown", "window": offer["window"], "step": 0, "ref": 8},
        {"type": "seen", "id": "nothing"},
        {"type": "ack", "id": "tour", "window": offer["window"], "step": 9},
    ]);
    let responses = post(&messages(&user, "d1", &acks)).await.ok(200);
    let responses = responses.as_array().expect("an array");
    assert_eq!(responses.len(), 3, "{responses:?}");
    assert_eq!((&responses[0]["type"], &responses[0]["ref"], &responses[0]["step"]), (&json!("confirm"), &json!(7), &json!(2)));
    assert_eq!(
        (&responses[1]["type"], &responses[1]["ref"], &responses[1]["code"]),
        (&json!("error"), &json!(8), &json!("unknown_delivery"))
    );
    assert_eq!(responses[2]["code"], "step_out_of_range");

    api.queue_plain(&user, "live").await;
    assert_eq!(stream.expect("offer").await["id"], "live");
    let done = json!([{"type": "ack", "id": "tour", "window": offer["window"], "step": 3}, {"type": "dismiss", "id": "live", "window": offer["window"]}]);
    let responses = post(&messages(&user, "d1", &done)).await.ok(200);
    assert_eq!(
        (&responses[0]["state"], &responses[0]["yours"], &responses[1]["state"]),
        (&json!("completed"), &json!(true), &json!("dismissed"))
    );
    Device::connect_idle(common(), &user, "d2").await;
}

#[tokio::test]
async fn posts_need_no_open_connection() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    device.close().await;
    let ack = json!([{"type": "ack", "id": "x", "window": offer["window"], "step": 0}]);
    let responses = post(&messages(&user, "d1", &ack)).await.ok(200);
    assert_eq!((&responses[0]["state"], &responses[0]["yours"]), (&json!("completed"), &json!(true)));
    Device::connect_idle(common(), &user, "d1").await;
}

#[tokio::test]
async fn beacon_with_text_content_type_is_accepted() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let queued = api.queue_plain(&user, "x").await;
    let ack = json!([{"type": "ack", "id": "x", "window": queued["window"], "step": 0}]);
    let beacon = Api::with_key(common(), None);
    let request = beacon.request(Method::POST, "/v1/messages").header("content-type", "text/plain;charset=UTF-8");
    let response = beacon.send(request.body(messages(&user, "d1", &ack).to_string())).await;
    assert_eq!(response.ok(200)[0]["state"], "completed");
}

#[tokio::test]
async fn stream_hidden_by_a_post_releases_its_delivery() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let mut stream = Stream::connect(common(), &Hello::new(&user, "d1")).await;
    stream.expect("welcome").await;
    let offer = stream.expect("offer").await;
    stream.expect("caught_up").await;
    let mut other = Device::connect_idle(common(), &user, "d2").await;
    post(&messages(&user, "d1", &json!([{"type": "visible", "visible": false}]))).await.ok(200);
    assert_eq!(stream.expect("withdraw").await["reason"], "moved");
    assert_eq!(other.expect("offer").await["id"], offer["id"]);
}

/// The tags and the issue time of a posted token must take effect, as well as its expiry.
#[tokio::test]
async fn posted_token_renews_the_stream() {
    let (api, user, plan) = (Api::publisher(common()), fresh("user"), fresh("plan"));
    let now = seconds_from_now(0);
    let token_for = |plan: &str, issued_at: i64| {
        signed(&json!({"sub": user, "exp": now + 3_600, "iat": issued_at, "tags": {"plan": plan}}), Algorithm::HS256, SECRET)
    };
    let mut stream = Stream::connect(common(), &Hello::new(&user, "d1").with("token", json!(token_for("free", now - 100)))).await;
    stream.expect("welcome").await;
    stream.expect("caught_up").await;
    let campaign = json!({"engagement": {"payload": 1}, "audience": {"tags": {"plan": [plan]}}});
    api.send(api.request(Method::PUT, &format!("/v1/campaigns/{plan}")).json(&campaign)).await.ok(201);
    post(&messages(&user, "d1", &json!([{"type": "token", "token": token_for(&plan, now - 10)}]))).await.ok(200);
    assert_eq!(stream.expect("offer").await["id"], plan);

    api.post(&format!("/v1/users/{user}/sign-out"), &json!({"before": (now - 50) * 1_000})).await.ok(200);
    api.queue_plain(&user, "live").await;
    assert_eq!(stream.expect("offer").await["id"], "live", "the renewed token is newer than the sign-out");
}

#[tokio::test]
async fn websocket_replaces_a_stream_of_the_same_device() {
    let user = fresh("user");
    let mut stream = Stream::connect(common(), &Hello::new(&user, "d1")).await;
    stream.expect("welcome").await;
    stream.expect("caught_up").await;
    let mut device = Device::connect_idle(common(), &user, "d1").await;
    assert_eq!(stream.expect("bye").await["code"], "replaced");
    assert_eq!(wait::within("the end of the stream", stream.next()).await, None);
    device.assert_silent().await;
}

/// A stalled node can read the hello of an abandoned stream after the hello of its successor. It must not close the
/// successor.
#[tokio::test]
async fn abandoned_hello_does_not_replace_a_newer_stream() {
    let user = fresh("user");
    let hello = Hello::new(&user, "d1");
    let body = hello.message().to_string();
    let mut abandoned = TcpStream::connect(common().address()).expect("the node accepts the connection");
    write!(abandoned, "POST /v1/stream HTTP/1.1\r\nhost: engage\r\ncontent-length: {}\r\n\r\n{}", body.len() + 1, body)
        .expect("the socket is writable");
    let mut stream = Stream::connect(common(), &hello).await;
    stream.expect("welcome").await;
    stream.expect("caught_up").await;
    // Corking sends the last byte in the same segment as the FIN.
    SockRef::from(&abandoned).set_tcp_cork(true).expect("a TCP socket");
    abandoned.write_all(b" ").expect("the socket is writable");
    abandoned.shutdown(Shutdown::Write).expect("the socket is open");
    abandoned.read_to_end(&mut Vec::new()).expect("the node responds and closes the connection");
    Api::publisher(common()).queue_plain(&user, "live").await;
    assert_eq!(stream.expect("offer").await["id"], "live");
}

/// Waiting for a missed heartbeat would take nearly a minute by default, and offers would go to the closed stream.
#[tokio::test]
async fn closed_stream_is_detected_immediately() {
    // No heartbeat is due during the test, so only the closed socket can reveal that the client has left.
    let node = dedicated(&[("limits.heartbeat", "10m")]);
    let user = fresh("user");
    let mut stream = Stream::connect(&node, &Hello::new(&user, "d1")).await;
    stream.expect("welcome").await;
    stream.expect("caught_up").await;
    let mut other = Device::connect_idle(&node, &user, "d2").await;
    drop(stream);
    let api = Api::admin(&node);
    wait::until("the lease of the stream's device starts", || async {
        let status = api.get(&format!("/v1/users/{user}")).await.ok(200);
        let device = status["devices"].as_array()?.iter().find(|device| device["device"] == "d1").cloned();
        device.is_none_or(|device| device["lease_until"].is_u64()).then_some(())
    })
    .await;
    other.assert_silent().await;
}

#[tokio::test]
async fn stream_hello_acks_are_applied_first() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let queued = api.queue_plain(&user, "x").await;
    let acks = [json!({"id": "x", "window": queued["window"], "step": 0})];
    let mut stream = Stream::connect(common(), &Hello::new(&user, "d1").acks(&acks)).await;
    assert_eq!(stream.expect("welcome").await["acks"][0]["state"], "completed");
    stream.expect("caught_up").await;
}

#[tokio::test]
async fn invalid_tokens_and_bodies_are_rejected() {
    let api = Api::with_key(common(), None);
    let user = fresh("user");
    for (token, code) in
        [(unsigned(&user), "unauthorized"), (token_expiring_in(&user, -60), "token_expired"), (String::new(), "unauthorized")]
    {
        let hello = Hello::new(&user, "d1").with("token", json!(token));
        api.post("/v1/stream", hello.message()).await.problem(401, code);
        post(&json!({"token": token, "device": "d1", "messages": []})).await.problem(401, code);
    }
    for body in ["", "{", "[]", "null", "{\"type\":\"hello\"}", "{\"messages\":7}"] {
        for path in ["/v1/stream", "/v1/messages"] {
            let response = api.post_text(path, body).await;
            assert!(matches!(response.status, 400 | 401), "{path} {body}: {response:?}");
            assert_eq!(response.header("content-type"), "application/problem+json", "{response:?}");
        }
    }
    let invalid = json!([{"type": "nonsense"}, {"type": "ack", "id": 7}, {"type": "ping", "ref": 3}]);
    let responses = post(&messages(&user, "d1", &invalid)).await.ok(200);
    let errors = responses.as_array().expect("an array").iter().filter(|response| response["code"] == "bad_message").count();
    assert_eq!(errors, 2, "{responses}");
    let large = json!([{"type": "ping", "note": "x".repeat(4 * 1024 * 1024)}]);
    post(&messages(&user, "d1", &large)).await.problem(413, "too_large");
}

#[tokio::test]
async fn posted_ack_of_another_users_key_is_unknown() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let queued = api.queue_plain(&user, "x").await;
    let ack = json!([{"type": "ack", "id": "x", "window": queued["window"], "step": 0}]);
    let responses = post(&messages(&fresh("stranger"), "d1", &ack)).await.ok(200);
    assert_eq!(responses[0]["code"], "unknown_delivery");
    assert_eq!(api.delivery(&user, "x").await["state"], "queued");
}

#[tokio::test]
async fn posted_acks_count_in_the_latency_metric() {
    let node = Node::start(Settings::new().with("node.storage", "memory"));
    let (api, user) = (Api::admin(&node), fresh("user"));
    let queued = api.queue(&user, &json!({"id": "x", "payload": 1})).await;
    assert_eq!(api.metric("engage_ack_seconds_count").await, 0.0);
    let ack = json!([{"type": "ack", "id": "x", "window": queued["window"], "step": 1}]);
    Api::with_key(&node, None).post("/v1/messages", &messages(&user, "d1", &ack)).await.ok(200);
    assert_eq!(api.metric("engage_ack_seconds_count").await, 1.0);
}
