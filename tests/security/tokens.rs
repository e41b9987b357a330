//! Client tokens that are verified with a shared secret.

use jsonwebtoken::Algorithm;
use reqwest::Method;
use serde_json::{Value, json};

use crate::expected::{Expected, expected_result};
use crate::issuer::{claims, forged};
use crate::nodes::common;
use crate::support::api::Api;
use crate::support::device::{Device, SUBPROTOCOL};
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::token::{
    self, SECRET, device_token, relabelled, seconds_from_now, signed, token_expiring_in, unsigned, with_swapped_claims,
};

/// Asserts that a hello with any of these tokens is rejected with the expected result.
async fn assert_rejected(expected: &Expected, tokens: &[String]) {
    for token in tokens {
        println!("token: {token}");
        let mut device = Device::open(common()).await;
        device.send(Hello::new("u", "d1").with("token", json!(token)).message()).await;
        expected.assert_closes(&mut device).await;
    }
}

fn sign(claims: &Value) -> String {
    signed(claims, Algorithm::HS256, SECRET)
}

async fn assert_accepted(token: &str) {
    let hello = Hello::new("u", &fresh("device")).with("token", json!(token));
    assert_eq!(hello.connect(common()).await.welcome["user"], "u");
}

#[tokio::test]
async fn forged_token_is_rejected() {
    let expected = expected_result("4401 unauthorized");
    let good = token::token("u");
    let (head, _) = good.rsplit_once('.').expect("three parts");
    let tokens = [
        String::new(),
        "a.b.c".to_owned(),
        head.to_owned(),
        format!("{head}."),
        format!("{good}.x"),
        format!(" {good}"),
        with_swapped_claims("u", "victim"),
        signed(&claims("u"), Algorithm::HS256, "another-secret-0123456789-0123456789-0123"),
        // HMAC pads its key with zeros, so this signs with the empty secret, which the library rejects.
        signed(&claims("u"), Algorithm::HS256, "\0"),
    ];
    assert_rejected(&expected, &tokens).await;
    assert_accepted(&good).await;
}

#[tokio::test]
async fn token_with_algorithm_none_is_rejected() {
    let expected = expected_result("4401 unauthorized");
    let mut tokens: Vec<String> = ["none", "None", "NONE", "nOnE", ""].iter().map(|name| relabelled("u", name)).collect();
    tokens.push(unsigned("u"));
    assert_rejected(&expected, &tokens).await;
}

#[tokio::test]
async fn token_with_another_algorithm_is_rejected() {
    let expected = expected_result("4401 unauthorized");
    let mut tokens: Vec<String> = ["HS384", "HS512", "RS256", "PS256", "ES256", "EdDSA"].iter().map(|name| relabelled("u", name)).collect();
    tokens.extend([Algorithm::HS384, Algorithm::HS512].map(|algorithm| signed(&claims("u"), algorithm, SECRET)));
    assert_rejected(&expected, &tokens).await;
}

#[tokio::test]
async fn token_with_critical_header_is_rejected() {
    let expected = expected_result("4401 unauthorized");
    let header = |more: Value| {
        let mut header = json!({"alg": "HS256", "typ": "JWT"});
        header.as_object_mut().expect("an object").extend(more.as_object().expect("an object").clone());
        forged(&header, &claims("u"), SECRET.as_bytes())
    };
    assert_rejected(&expected, &[header(json!({"crit": ["exp"]})), header(json!({"crit": ["b64"], "b64": false}))]).await;
    assert_accepted(&header(json!({"kid": "whatever", "x5u": "https://evil.example/key"}))).await;
}

#[tokio::test]
async fn expired_token_is_rejected_as_expired() {
    let expected = expected_result("4401 token_expired");
    let tokens = [-60, -3600].map(|seconds| token_expiring_in("u", seconds));
    assert_rejected(&expected, &tokens).await;
    assert_rejected(&expected, &[sign(&json!({"sub": "u", "exp": 0})), sign(&json!({"sub": "u", "exp": 0.5}))]).await;
}

#[tokio::test]
async fn token_without_expiry_is_rejected() {
    let expected = expected_result("4401 unauthorized");
    let invalid_expiries =
        [json!({"sub": "u"}), json!({"sub": "u", "exp": null}), json!({"sub": "u", "exp": "never"}), json!({"sub": "u", "exp": -1})];
    assert_rejected(&expected, &invalid_expiries.map(|claims| sign(&claims))).await;
}

#[tokio::test]
async fn token_without_user_is_rejected() {
    let expected = expected_result("4401 unauthorized");
    let hour = seconds_from_now(3600);
    let mut wrong = vec![json!({"exp": hour})];
    wrong.extend(
        [json!(""), json!(7), json!(null), json!(["u"]), json!("a\nb"), json!("u".repeat(129))].map(|sub| json!({"sub": sub, "exp": hour})),
    );
    assert_rejected(&expected, &wrong.iter().map(sign).collect::<Vec<_>>()).await;
}

#[tokio::test]
async fn token_that_is_not_yet_valid_is_rejected() {
    let expected = expected_result("4401 unauthorized");
    let hour = seconds_from_now(3600);
    let with = |nbf: Value| sign(&json!({"sub": "u", "exp": hour, "nbf": nbf}));
    assert_rejected(&expected, &[with(json!(seconds_from_now(1800))), with(json!("later")), with(json!(-1))]).await;
    assert_accepted(&with(json!(seconds_from_now(-1)))).await;
    // The issue time does not affect validity (RFC 7519, 4.1.6).
    for issued in [json!(seconds_from_now(1800)), json!("yesterday")] {
        assert_accepted(&sign(&json!({"sub": "u", "exp": hour, "iat": issued}))).await;
    }
}

#[tokio::test]
async fn device_token_is_rejected_on_another_device() {
    let expected = expected_result("4403 forbidden");
    let token_for_mine = device_token("u", "mine");
    let mut device = Device::open(common()).await;
    device.send(Hello::new("u", "yours").with("token", json!(token_for_mine)).message()).await;
    expected.assert_closes(&mut device).await;
    Hello::new("u", "mine").with("token", json!(token_for_mine)).connect(common()).await;
}

#[tokio::test]
async fn renewal_with_token_of_another_user_or_device_is_rejected() {
    let expected = expected_result("4403 forbidden");
    let user = fresh("user");
    for token in [token::token(&fresh("other")), device_token(&user, "another device")] {
        let mut device = Device::connect_idle(common(), &user, "d1").await;
        device.send(&json!({"type": "token", "token": token})).await;
        expected.assert_closes(&mut device).await;
    }
}

#[tokio::test]
async fn connection_closes_when_its_token_expires() {
    let expected = expected_result("4401 token_expired");
    let user = fresh("user");
    // The hello must arrive before the token expires, even on a busy machine. A later one would get `auth.leeway` too.
    let mut device = Hello::new(&user, "d1").with("token", json!(token_expiring_in(&user, 5))).connect(common()).await;
    device.expect("caught_up").await;
    expected.assert_closes_eventually(&mut device).await;
}

#[tokio::test]
async fn token_in_url_is_ignored() {
    let expected = expected_result("4401 unauthorized");
    let good = token::token("u");
    for name in ["token", "access_token", "authorization", "bearer"] {
        let mut device = Device::open_at(common(), &format!("/v1/connect?{name}={good}")).await.expect("the upgrade is accepted");
        device.send(&json!({"type": "hello", "device": "d1"})).await;
        expected.assert_closes(&mut device).await;
    }
}

#[tokio::test]
async fn forged_token_in_upgrade_is_rejected() {
    let expected = expected_result("401 unauthorized");
    let good = format!("Bearer {}", token::token("u"));
    let bearer = |text: String| format!("Bearer {text}");
    let wrong = [bearer(unsigned("u")), bearer(with_swapped_claims("u", "victim")), token::token("u"), "Basic dTp4".to_owned()];
    for value in &wrong {
        let headers = [("Sec-WebSocket-Protocol", SUBPROTOCOL), ("Authorization", value.as_str())];
        expected.assert_upgrade_rejected(Device::open_with(common(), &headers).await);
    }
    let headers = [("Sec-WebSocket-Protocol", SUBPROTOCOL), ("Authorization", good.as_str())];
    assert!(Device::open_with(common(), &headers).await.is_ok());
}

#[tokio::test]
async fn forged_token_cannot_stream_or_post() {
    let expected = expected_result("401 unauthorized");
    let api = Api::with_key(common(), None);
    let rejected_before = Api::admin(common()).metric("engage_refused_credentials_total").await;
    for token in [json!(unsigned("u")), json!(with_swapped_claims("u", "victim")), json!("")] {
        let hello = json!({"type": "hello", "token": token, "device": "d1"});
        expected.assert_problem(&api.post("/v1/stream", &hello).await);
        expected.assert_problem(&api.post("/v1/messages", &json!({"token": token, "device": "d1", "messages": []})).await);
    }
    expected.assert_problem(&api.post("/v1/messages", &json!({"device": "d1", "messages": []})).await);
    let good = json!({"token": token::token("u"), "device": "d1", "messages": []});
    assert_eq!(api.post("/v1/messages", &good).await.status, 200);
    // Two bearer tokens are ambiguous.
    let twice = api.request(Method::POST, "/v1/messages").bearer_auth(token::token("u")).bearer_auth(token::token("victim"));
    expected.assert_problem(&api.send(twice.json(&json!({"device": "d1", "messages": []}))).await);
    let rejected_after = Api::admin(common()).metric("engage_refused_credentials_total").await;
    assert!(rejected_after >= rejected_before + 8.0, "every rejection must be counted: {rejected_before} before, {rejected_after} after");
}

#[tokio::test]
async fn device_token_cannot_post_for_another_device() {
    let expected = expected_result("403 forbidden");
    let api = Api::with_key(common(), None);
    let post = |device: &str| json!({"token": device_token("u", "mine"), "device": device, "messages": [{"type": "ping"}]});
    expected.assert_problem(&api.post("/v1/messages", &post("yours")).await);
    assert_eq!(api.post("/v1/messages", &post("mine")).await.status, 200);
    let hello = json!({"type": "hello", "token": device_token("u", "mine"), "device": "yours"});
    expected.assert_problem(&api.post("/v1/stream", &hello).await);
}
