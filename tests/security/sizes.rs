//! Limits on size, nesting depth and message count, and requests with ambiguous lengths.

use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;

use crate::expected::expected_result;
use crate::nodes::{common, dedicated, low_limits};
use crate::raw::{Raw, head};
use crate::support::api::{Api, engagements};
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::node::ADMIN_KEY;
use crate::support::token::token;

/// `limits.max_frame` and `limits.max_body`.
const MAX_BYTES: usize = 64 * 1024;

/// Returns a ping that is padded to `bytes` bytes.
fn padded_ping(bytes: usize) -> String {
    let ping = r#"{"type":"ping","ref":5}"#;
    format!("{ping}{}", " ".repeat(bytes - ping.len()))
}

#[tokio::test]
async fn oversized_frame_closes_the_connection() {
    let expected = expected_result("4413 too_large");
    let mut device = Device::connect_idle(common(), &fresh("user"), "d1").await;
    device.send_raw(Message::text(padded_ping(MAX_BYTES))).await;
    device.expect("pong").await;
    let _ = device.try_send_raw(Message::text(padded_ping(MAX_BYTES + 1))).await;
    expected.assert_closes(&mut device).await;
    // The limit also applies before the hello.
    let mut unauthenticated = Device::open(common()).await;
    let _ = unauthenticated.try_send_raw(Message::text(padded_ping(MAX_BYTES + 1))).await;
    expected.assert_closes(&mut unauthenticated).await;
}

#[tokio::test]
async fn oversized_fragmented_message_closes_the_connection() {
    use tokio_tungstenite::tungstenite::protocol::frame::Frame;
    use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
    let expected = expected_result("4413 too_large");
    let mut device = Device::connect_idle(common(), &fresh("user"), "d1").await;
    for number in 0..8 {
        let kind = if number == 0 { Data::Text } else { Data::Continue };
        let fragment = Frame::message(vec![b' '; 10_000], OpCode::Data(kind), false);
        if device.try_send_raw(Message::Frame(fragment)).await.is_err() {
            break;
        }
    }
    expected.assert_closes(&mut device).await;
}

#[tokio::test]
async fn frame_with_too_many_messages_closes_the_connection() {
    let expected = expected_result("4413 too_large");
    let mut device = Device::connect_idle(common(), &fresh("user"), "d1").await;
    device.send(&json!(vec![json!({"type": "ping"}); 257])).await;
    expected.assert_closes(&mut device).await;
}

#[tokio::test]
async fn oversized_body_is_rejected() {
    let expected = expected_result("413 too_large");
    let api = Api::admin(common());
    let publish = format!(r#"{{"id":"x","payload":1{}}}"#, " ".repeat(MAX_BYTES));
    expected.assert_problem(&api.post_text(&engagements("u"), &publish).await);
    let client = Api::with_key(common(), None);
    let post = format!(r#"{{"token":"{}","device":"d1","messages":[]{}}}"#, token("u"), " ".repeat(MAX_BYTES));
    expected.assert_problem(&client.post_text("/v1/messages", &post).await);
    expected.assert_problem(&client.post_text("/v1/stream", &post).await);
    // The limit also applies to a chunked body, and to a length that is only declared.
    let mut raw = Raw::connect(common()).await;
    raw.send(format!("{}Transfer-Encoding: chunked\r\n\r\n", head("POST /v1/users/u/engagements", ADMIN_KEY))).await;
    for _ in 0..5 {
        raw.send(format!("4000\r\n{}\r\n", " ".repeat(0x4000))).await;
    }
    expected.assert_problem(&raw.response().await);
    let mut raw = Raw::connect(common()).await;
    raw.send(format!("{}Content-Length: 9999999999999\r\n\r\n{{", head("POST /v1/users/u/engagements", ADMIN_KEY))).await;
    expected.assert_problem(&raw.response().await);
}

#[tokio::test]
async fn endless_body_is_cut_off() {
    let expected = expected_result("closed");
    let node = dedicated(&[("http.body_timeout", "1s")]);
    let mut device = Device::connect_idle(&node, &fresh("user"), "d1").await;
    let connected_at = device.server_time().await;
    // Try several routes, with and without a key, and with and without WebSocket upgrade headers.
    let upgrade = "Connection: upgrade\r\nUpgrade: websocket\r\n";
    let (none, admin) = ("", format!("Authorization: Bearer {ADMIN_KEY}\r\n"));
    let calls = [
        ("POST /v1/users/u/engagements", none),
        ("POST /v1/users/u/engagements", &admin),
        ("GET /v1/cluster", &admin),
        ("GET /healthz", none),
        ("GET /v1/connect", none),
        ("POST /v1/messages", none),
        ("POST /no/such/route", none),
        ("OPTIONS /v1/messages", none),
    ];
    let heads = calls.iter().flat_map(|(call, key)| ["", upgrade].map(|more| format!("{call} HTTP/1.1\r\nHost: x\r\n{key}{more}")));
    let endless = heads.map(async |head| {
        let mut raw = Raw::connect(&node).await;
        raw.send(format!("{head}Transfer-Encoding: chunked\r\n\r\n")).await;
        println!("{head}");
        raw.send_until_closed(b"1\r\n \r\n").await;
    });
    futures_util::future::join_all(endless).await;
    // The one-second body timeout must not apply to a real WebSocket.
    device.wait_for_server_time(connected_at + 1_500).await;
    device.assert_silent().await;
    assert_eq!(Api::admin(&node).get("/v1/cluster").await.status, 200, "{}", expected.text());
}

#[tokio::test]
async fn oversized_bulk_publish_is_rejected() {
    let expected = expected_result("413 too_large");
    let mut raw = Raw::connect(low_limits()).await;
    raw.send(format!("{}Content-Length: 65537\r\n\r\n{{", head("POST /v1/engagements", ADMIN_KEY))).await;
    expected.assert_problem(&raw.response().await);
}

#[tokio::test]
async fn oversized_request_head_is_rejected() {
    let expected = expected_result("431");
    let many: String = (0..200).map(|number| format!("X-{number}: y\r\n")).collect();
    let long = format!("X-Long: {}\r\n", "y".repeat(200_000));
    for more in [many, long] {
        let mut raw = Raw::connect(common()).await;
        raw.send(format!("GET /healthz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n{more}\r\n")).await;
        expected.assert_status(raw.response().await.status);
    }
}

#[tokio::test]
async fn request_with_ambiguous_length_is_rejected() {
    let expected = expected_result("400");
    let both = "Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\nGET /healthz HTTP/1.1\r\nHost: x\r\n\r\n";
    let twice = "Content-Length: 5\r\nContent-Length: 6\r\n\r\n{\"a\":";
    for lengths in [
        both,
        twice,
        "Content-Length: -1\r\n\r\n",
        "Content-Length: +5\r\n\r\n{\"a\":",
        "Transfer-Encoding: chunked, identity\r\n\r\n0\r\n\r\n",
    ] {
        let mut raw = Raw::connect(common()).await;
        raw.send(format!("{}{lengths}", head("POST /v1/engagements", ADMIN_KEY))).await;
        let text = raw.read_to_string().await;
        println!("{lengths:?}: {text}");
        expected.assert_status(text.split(' ').nth(1).and_then(|status| status.parse().ok()).expect("a status line"));
        assert_eq!(text.matches("HTTP/1.1 ").count(), 1, "the remaining bytes must not be parsed as a second request");
    }
}

/// Returns JSON arrays nested `levels` deep.
fn nested_json(levels: usize) -> String {
    format!("{}1{}", "[".repeat(levels), "]".repeat(levels))
}

#[tokio::test]
async fn deeply_nested_payload_is_rejected() {
    let expected = expected_result("400 bad_request");
    let (api, user) = (Api::publisher(common()), fresh("user"));
    for levels in [101, 129, 7_000] {
        let body = format!(r#"{{"id":"deep","payload":{}}}"#, nested_json(levels));
        expected.assert_problem(&api.post_text(&engagements(&user), &body).await);
    }
    let body = format!(r#"{{"id":"deep","payload":{}}}"#, nested_json(100));
    assert_eq!(api.post_text(&engagements(&user), &body).await.status, 201);
}

#[tokio::test]
async fn deeply_nested_ack_data_is_rejected() {
    let expected = expected_result("error bad_message");
    let user = fresh("user");
    Api::publisher(common()).queue_plain(&user, "x").await;
    let mut device = Device::connect(common(), &user, "d1").await;
    let offer = device.expect("offer").await;
    device.expect("caught_up").await;
    for levels in [101, 129, 2_000] {
        let ack = format!(r#"{{"type":"ack","id":"x","window":{},"step":1,"ref":7,"data":{}}}"#, offer["window"], nested_json(levels));
        device.send_raw(Message::text(ack)).await;
        let response: Value = device.expect("error").await;
        expected.assert_error_message(&response);
        assert_eq!(response["ref"], 7, "{response}");
    }
    assert_eq!(device.ack(&offer, 1).await["yours"], true);
}

#[tokio::test]
async fn deeply_nested_frame_closes_the_connection() {
    let expected = expected_result("4400 bad_message");
    let mut device = Device::connect_idle(common(), &fresh("user"), "d1").await;
    device.send_raw(Message::text("[".repeat(60_000))).await;
    expected.assert_closes(&mut device).await;
}
