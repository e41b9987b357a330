//! The first message of a connection: invalid, missing, and unusual but valid hellos.

use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;

use crate::nodes::{common, dedicated};
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;

async fn assert_rejected(first: Message, code: &str, close: u16) {
    let mut device = Device::open(common()).await;
    println!("first message: {first:?}");
    device.send_raw(first).await;
    device.expect_error(code).await;
    device.expect_closed(close).await;
}

#[tokio::test]
async fn first_message_must_be_a_hello() {
    for text in
        ["", "{", "nope", "null", "7", "[]]", "{\"type\":7}", "{}", "[[]]", "\u{0}", "{\"type\":\"ping\"}", "{\"type\":\"nonsense\"}"]
    {
        assert_rejected(Message::text(text), "bad_message", 4400).await;
    }
    let ack = json!({"type": "ack", "id": "x", "window": "w1", "step": 0});
    assert_rejected(Message::text(ack.to_string()), "bad_message", 4400).await;
    assert_rejected(Message::binary(Hello::new("u", "d").message().to_string()), "bad_message", 4400).await;
}

#[tokio::test]
async fn hello_with_an_invalid_field_is_rejected() {
    let invalid = [
        ("device", vec![json!(""), json!("d".repeat(65)), json!("ä".repeat(33)), json!("a\nb"), json!(7), json!(null)]),
        ("visible", vec![json!("yes"), json!(1)]),
        ("max_in_flight", vec![json!("16"), json!(-1), json!(1.5)]),
        ("acks", vec![json!({}), json!("x"), json!(7)]),
        ("open", vec![json!({}), json!(["x"]), json!([{"id": "x"}])]),
        ("token", vec![json!(7), json!({})]),
    ];
    for (field, values) in invalid {
        for value in values {
            let hello = Hello::new(&fresh("user"), "d1").with(field, value);
            assert_rejected(Message::text(hello.message().to_string()), "bad_message", 4400).await;
        }
    }
}

#[tokio::test]
async fn missing_hello_times_out() {
    let node = dedicated(&[("limits.hello_timeout", "200ms")]);
    let mut device = Device::open(&node).await;
    device.expect_error("hello_timeout").await;
    device.expect_closed(4408).await;
}

#[tokio::test]
async fn hello_with_unknown_fields_is_accepted() {
    let hello = Hello::new(&fresh("user"), "d1").with("client", json!("test/1.0")).with("colour", json!({"deep": [1, 2]}));
    hello.connect(common()).await.expect("caught_up").await;
}

#[tokio::test]
async fn longest_device_id_is_accepted() {
    let longest = "ä".repeat(32);
    let device = Hello::new(&fresh("user"), &longest).connect(common()).await;
    assert_eq!(device.welcome["device"], longest);
}

#[tokio::test]
async fn hello_may_share_an_array_with_later_messages() {
    let mut device = Device::open(common()).await;
    let hello = Hello::new(&fresh("user"), "d1");
    device.send(&json!([hello.message(), {"type": "ping", "ref": 1}])).await;
    device.expect("welcome").await;
    let mut kinds: Vec<Value> = Vec::new();
    for _ in 0..2 {
        kinds.push(device.expect_any_of(&["caught_up", "pong"]).await["type"].clone());
    }
    assert!(kinds.contains(&json!("caught_up")) && kinds.contains(&json!("pong")), "{kinds:?}");
}

#[tokio::test]
async fn second_hello_is_an_error() {
    let user = fresh("user");
    let mut device = Device::connect_idle(common(), &user, "d1").await;
    device.send(Hello::new(&user, "d2").message()).await;
    device.expect_error("bad_message").await;
    let api = Api::reader(common());
    let response = api.get(&format!("/v1/users/{user}")).await;
    // Match the quotes too, because a window ID could contain `d2`.
    assert!(!response.text.contains("\"d2\""), "{response:?}");
}

#[tokio::test]
async fn connection_limit_defaults_to_sixteen() {
    let user = fresh("user");
    let mut devices = Vec::new();
    for number in 0..16 {
        devices.push(Device::connect_idle(common(), &user, &format!("d{number}")).await);
    }
    let mut one_more = Device::open(common()).await;
    one_more.send(Hello::new(&user, "d16").message()).await;
    one_more.expect_error("too_many_connections").await;
    one_more.expect_closed(4429).await;
    for device in &mut devices {
        device.assert_silent().await;
    }
}
