//! The words by which clients recognise a sign-out and an erasure. Released clients delete the user's drafts if the
//! reason for a closed connection contains one of them.

use serde_json::{Value, json};

use crate::nodes::common;
use crate::support::api::Api;
use crate::support::device::Device;
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::stream::Stream;
use crate::support::token::seconds_from_now;

const SIGNED_OUT: &str = "signed out";
const FORGOTTEN: &str = "forgotten";

/// Returns the protocol's words that the text contains.
fn words_in(text: &Value) -> Vec<&'static str> {
    let text = text.as_str().expect("a text");
    [SIGNED_OUT, FORGOTTEN].into_iter().filter(|word| text.contains(word)).collect()
}

/// Connects a WebSocket and an event stream of the user, awaits `action`, and returns the `bye` of each connection.
async fn byes_after(user: &str, action: impl Future<Output = ()>) -> [Value; 2] {
    let mut device = Device::connect_idle(common(), user, "phone").await;
    let mut stream = Stream::connect(common(), &Hello::new(user, "laptop")).await;
    stream.expect("welcome").await;
    stream.expect("caught_up").await;
    action.await;
    [device.expect("bye").await, stream.expect("bye").await]
}

async fn sign_out(user: &str) {
    // Without `before`, a token that was issued in the same second would stay valid.
    let body = json!({"before": seconds_from_now(30)});
    Api::admin(common()).post(&format!("/v1/users/{user}/sign-out"), &body).await.ok(200);
}

#[tokio::test]
async fn bye_after_a_sign_out_contains_signed_out() {
    let user = fresh("user");
    for bye in byes_after(&user, sign_out(&user)).await {
        assert_eq!(bye["code"], "unauthorized");
        assert_eq!(words_in(&bye["reason"]), [SIGNED_OUT], "{bye}");
    }
}

#[tokio::test]
async fn rejected_hello_after_a_sign_out_contains_signed_out() {
    let user = fresh("user");
    let hello = Hello::new(&user, "phone");
    sign_out(&user).await;
    let mut device = Device::open(common()).await;
    device.send(hello.message()).await;
    let error = device.expect_error("unauthorized").await;
    assert_eq!(words_in(&error["message"]), [SIGNED_OUT], "{error}");
}

#[tokio::test]
async fn bye_after_an_erasure_contains_forgotten() {
    let user = fresh("user");
    let erase = async { assert_eq!(Api::admin(common()).delete(&format!("/v1/users/{user}")).await.status, 204) };
    for bye in byes_after(&user, erase).await {
        assert_eq!(bye["code"], "forbidden");
        assert_eq!(words_in(&bye["reason"]), [FORGOTTEN], "{bye}");
    }
}

#[tokio::test]
async fn bye_after_a_merge_contains_neither_word() {
    let (guest, user) = (fresh("guest"), fresh("user"));
    let merge = async {
        Api::admin(common()).post(&format!("/v1/users/{user}/merge"), &json!({"from": guest})).await.ok(200);
    };
    for bye in byes_after(&guest, merge).await {
        assert_eq!(bye["code"], "merged");
        assert!(words_in(&bye["reason"]).is_empty(), "{bye}");
    }
}

#[tokio::test]
async fn bye_of_a_replaced_connection_contains_neither_word() {
    let user = fresh("user");
    let mut first = Device::connect_idle(common(), &user, "phone").await;
    let _second = Device::connect_idle(common(), &user, "phone").await;
    let bye = first.expect("bye").await;
    assert_eq!(bye["code"], "replaced");
    assert!(words_in(&bye["reason"]).is_empty(), "{bye}");
}
