//! Rate limits for messages, acks, pings and publishes.

use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;

use crate::expected::expected_result;
use crate::nodes::{dedicated, low_limits};
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::token::token;
use crate::support::{fresh, wait};

/// Enough messages to exceed both the burst allowance and the rejections tolerated in one second.
const FLOOD: usize = 600;

fn ack(reference: usize) -> Value {
    json!({"type": "ack", "id": "x", "window": "w1", "step": 0, "ref": reference})
}

#[tokio::test]
async fn message_over_the_rate_limit_is_rejected() {
    let expected = expected_result("error rate_limited");
    let mut device = Device::connect_idle(low_limits(), &fresh("user"), "d1").await;
    // The burst allowance always covers one full frame.
    let frame: Vec<Value> = (0..256).map(|reference| json!({"type": "ping", "ref": reference})).collect();
    device.send(&json!(frame)).await;
    for reference in 0..256 {
        assert_eq!(device.expect("pong").await["ref"], reference);
    }
    // The allowance has grown by one message for each second that has passed since.
    let (reference, rejection) = wait::within("a message is rejected", async {
        let mut reference = 256;
        loop {
            device.send(&json!({"type": "ping", "ref": reference})).await;
            let response = device.expect_any_of(&["pong", "error"]).await;
            if response["type"] == "error" {
                return (reference, response);
            }
            reference += 1;
        }
    })
    .await;
    expected.assert_error_message(&rejection);
    assert_eq!((&rejection["ref"], &rejection["retry"]), (&json!(reference), &json!(true)), "{rejection}");
}

#[tokio::test]
async fn ack_flood_closes_the_connection() {
    let expected = expected_result("4429 rate_limited");
    let user = fresh("user");
    let mut device = Device::connect_idle(low_limits(), &user, "d1").await;
    let mut other = Device::connect_idle(low_limits(), &user, "d2").await;
    for start in (0..FLOOD).step_by(200) {
        let frame: Vec<Value> = (start..start + 200).map(ack).collect();
        if device.try_send(&json!(frame)).await.is_err() {
            break;
        }
    }
    expected.assert_closes_eventually(&mut device).await;
    other.assert_silent().await;
}

#[tokio::test]
async fn ping_flood_closes_the_connection() {
    let expected = expected_result("4429 rate_limited");
    let mut device = Device::connect_idle(low_limits(), &fresh("user"), "d1").await;
    for _ in 0..FLOOD {
        if device.try_send_raw(Message::Ping(vec![7; 100].into())).await.is_err() {
            break;
        }
    }
    expected.assert_closes_eventually(&mut device).await;
}

#[tokio::test]
async fn posted_message_over_the_rate_limit_is_rejected() {
    let expected = expected_result("error rate_limited");
    let api = Api::with_key(low_limits(), None);
    let user = fresh("user");
    let pings: Vec<Value> = (0..200).map(|reference| json!({"type": "ping", "ref": reference})).collect();
    let body = json!({"token": token(&user), "device": "d1", "messages": pings});
    let mut responses = Vec::new();
    for _ in 0..3 {
        responses.extend(api.post("/v1/messages", &body).await.ok(200).as_array().expect("a list").clone());
    }
    assert_eq!(responses[0]["type"], "pong");
    let rejection = responses.iter().find(|response| response["type"] != "pong").expect("a message is rejected");
    expected.assert_error_message(rejection);
}

#[tokio::test]
async fn publish_over_the_rate_limit_is_rejected() {
    let expected = expected_result("429 rate_limited");
    let node = dedicated(&[("limits.publishes_per_second", "1")]);
    let (api, user) = (Api::publisher(&node), fresh("user"));
    let notice = |id: String| json!({"id": id, "payload": 1, "mode": "fire_and_forget"});
    let bodies: Vec<Value> = (0..60).map(|number| notice(number.to_string())).collect();
    let responses = futures_util::future::join_all(bodies.iter().map(|body| api.publish(&user, body))).await;
    assert!(responses.iter().any(|response| response.status == 202), "some publishes must be accepted");
    let rejection = responses.iter().find(|response| response.status != 202).expect("a publish is rejected");
    expected.assert_problem(rejection);
    assert!(rejection.header("retry-after").parse::<u64>().is_ok_and(|seconds| seconds >= 1), "{rejection:?}");
    // Each item of a bulk publish counts against the limit.
    let items: Vec<Value> = (0..60).map(|number| json!({"user": user, "id": number.to_string(), "payload": 1})).collect();
    let results = api.post("/v1/engagements", &json!({"items": items})).await.ok(200)["results"].clone();
    let codes: Vec<&Value> = results.as_array().expect("a list").iter().map(|result| &result["code"]).collect();
    assert!(codes.contains(&&json!("rate_limited")), "{results}");
}
