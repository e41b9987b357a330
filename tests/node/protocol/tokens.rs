//! Tokens: forged, expired, renewed or bound to a device, and where a client may send them.

use jsonwebtoken::Algorithm;
use serde_json::{Value, json};

use crate::nodes::{MARGIN_MS, common};
use crate::support::device::{Device, Event, SUBPROTOCOL};
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::token::{
    self, SECRET, device_token, relabelled, seconds_from_now, signed, token_expiring_in, unsigned, with_swapped_claims,
};

/// The lifetime of a token that expires during a test. `exp` is rounded down to a whole second.
const SHORT_TTL_SECONDS: i64 = 1 + MARGIN_MS.cast_signed() / 1_000;

async fn send_hello_with(token: &str) -> Device {
    let mut device = Device::open(common()).await;
    device.send(Hello::new("u", "d1").with("token", json!(token)).message()).await;
    device
}

#[tokio::test]
async fn invalid_token_is_rejected() {
    let in_an_hour = seconds_from_now(3600);
    let good = token::token("u");
    let tampered = format!("{}x", &good[..good.len() - 1]);
    let tokens = [
        String::new(),
        "nonsense".to_owned(),
        "a.b.c".to_owned(),
        good[..good.rfind('.').expect("a dot") + 1].to_owned(),
        good[..good.rfind('.').expect("a dot")].to_owned(),
        if tampered == good { format!("{}y", &good[..good.len() - 1]) } else { tampered },
        unsigned("u"),
        relabelled("u", "none"),
        relabelled("u", "None"),
        relabelled("u", "RS256"),
        relabelled("u", "ES256"),
        relabelled("u", "EdDSA"),
        relabelled("u", "HS512"),
        with_swapped_claims("u", "victim"),
        signed(&json!({"sub": "u", "exp": in_an_hour}), Algorithm::HS512, SECRET),
        signed(&json!({"sub": "u", "exp": in_an_hour}), Algorithm::HS384, SECRET),
        signed(&json!({"sub": "u", "exp": in_an_hour}), Algorithm::HS256, "another-secret-0123456789-0123456789-0123"),
        // HMAC pads its key with zeros, so this signs with the empty secret, which the library rejects.
        signed(&json!({"sub": "u", "exp": in_an_hour}), Algorithm::HS256, "\0"),
        signed(&json!({"sub": "u"}), Algorithm::HS256, SECRET),
        signed(&json!({"exp": in_an_hour}), Algorithm::HS256, SECRET),
        signed(&json!({"sub": "", "exp": in_an_hour}), Algorithm::HS256, SECRET),
        signed(&json!({"sub": "u".repeat(129), "exp": in_an_hour}), Algorithm::HS256, SECRET),
        signed(&json!({"sub": "a\nb", "exp": in_an_hour}), Algorithm::HS256, SECRET),
        signed(&json!({"sub": 7, "exp": in_an_hour}), Algorithm::HS256, SECRET),
        signed(&json!({"sub": "u", "exp": "never"}), Algorithm::HS256, SECRET),
    ];
    for token in tokens {
        println!("token: {token}");
        let mut device = send_hello_with(&token).await;
        device.expect_error("unauthorized").await;
        device.expect_closed(4401).await;
    }
}

#[tokio::test]
async fn numeric_sub_is_rejected_with_its_cause() {
    let mut device = send_hello_with(&signed(&json!({"sub": 1, "exp": seconds_from_now(3600)}), Algorithm::HS256, SECRET)).await;
    assert_eq!(device.expect_error("unauthorized").await["message"], "the token's sub is a number; hint: it must be a string");
}

#[tokio::test]
async fn hello_without_a_token_is_rejected() {
    let mut device = Device::open(common()).await;
    device.send(&json!({"type": "hello", "device": "d1"})).await;
    device.expect_error("unauthorized").await;
    device.expect_closed(4401).await;
}

#[tokio::test]
async fn expired_token_is_rejected_as_expired() {
    for seconds in [-60, -3600] {
        let mut device = send_hello_with(&token_expiring_in("u", seconds)).await;
        device.expect_error("token_expired").await;
        device.expect_closed(4401).await;
    }
}

#[tokio::test]
async fn device_token_is_valid_only_for_its_device() {
    let user = fresh("user");
    let bound = device_token(&user, "mine");
    let good = Hello::new(&user, "mine").with("token", json!(bound));
    good.connect(common()).await.expect("caught_up").await;
    let mut other = Device::open(common()).await;
    other.send(Hello::new(&user, "yours").with("token", json!(bound)).message()).await;
    let error = other.expect("error").await;
    assert!(error["code"] == "forbidden" || error["code"] == "unauthorized", "{error}");
    let Event::Closed(code) = other.next().await else { panic!("the connection is closed with a code") };
    assert!(code == 4401 || code == 4403, "{code}");
}

#[tokio::test]
async fn token_is_read_from_the_upgrade_header_but_not_the_url() {
    let user = fresh("user");
    let bearer = format!("Bearer {}", token::token(&user));
    let headers = [("Sec-WebSocket-Protocol", SUBPROTOCOL), ("Authorization", bearer.as_str())];
    let mut device = Device::open_with(common(), &headers).await.expect("the upgrade is accepted");
    device.send(&json!({"type": "hello", "device": "d1"})).await;
    assert_eq!(device.expect("welcome").await["user"], user);
    device.expect("caught_up").await;

    let query = format!("token={0}&access_token={0}", token::token(&user));
    if let Ok(mut device) = Device::open_at(common(), &format!("/v1/connect?{query}")).await {
        device.send(&json!({"type": "hello", "device": "d1"})).await;
        device.expect_error("unauthorized").await;
        device.expect_closed(4401).await;
    }
}

#[tokio::test]
async fn forged_token_in_the_upgrade_is_rejected() {
    let bearer = format!("Bearer {}", unsigned("u"));
    let headers = [("Sec-WebSocket-Protocol", SUBPROTOCOL), ("Authorization", bearer.as_str())];
    match Device::open_with(common(), &headers).await {
        Err(status) => assert_eq!(status, 401),
        Ok(mut device) => {
            device.send(&json!({"type": "hello", "device": "d1"})).await;
            device.expect_error("unauthorized").await;
            device.expect_closed(4401).await;
        }
    }
}

#[tokio::test]
async fn connection_closes_when_its_token_expires() {
    let user = fresh("user");
    let mut device = Hello::new(&user, "d1").with("token", json!(token_expiring_in(&user, SHORT_TTL_SECONDS))).connect(common()).await;
    device.expect("caught_up").await;
    let message = device.expect_any_of(&["error", "bye"]).await;
    assert_eq!(message["code"], "token_expired", "{message}");
    device.expect_closed(4401).await;
}

#[tokio::test]
async fn renewed_token_keeps_the_connection() {
    let user = fresh("user");
    let first = token_expiring_in(&user, SHORT_TTL_SECONDS);
    let ends_at = u64::try_from(seconds_from_now(SHORT_TTL_SECONDS)).expect("a time after the epoch") * 1000;
    let mut device = Hello::new(&user, "d1").with("token", json!(first)).connect(common()).await;
    device.expect("caught_up").await;
    device.send(&json!({"type": "token", "token": token::token(&user)})).await;
    device.wait_for_server_time(ends_at + 500).await;
    device.assert_silent().await;
}

#[tokio::test]
async fn renewal_with_an_invalid_or_foreign_token_is_rejected() {
    let user = fresh("user");
    let invalid: [Value; 4] =
        [json!(token::token(&fresh("other"))), json!(unsigned(&user)), json!(token_expiring_in(&user, -60)), json!("x")];
    for token in invalid {
        let mut device = Device::connect_idle(common(), &user, "d1").await;
        device.send(&json!({"type": "token", "token": token})).await;
        let message = device.expect("error").await;
        assert!(["unauthorized", "forbidden", "token_expired"].iter().any(|code| message["code"] == *code), "{message}");
    }
}
