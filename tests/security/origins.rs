//! Origin checks for requests from browsers.

use reqwest::Method;
use serde_json::json;

use crate::expected::expected_result;
use crate::nodes::{ORIGIN, ORIGIN_WITH_PORT, common};
use crate::support::api::Api;
use crate::support::device::{Device, SUBPROTOCOL};
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::token::token;

/// Requests a WebSocket upgrade with these `Origin` headers.
async fn open(origins: &[&str]) -> Result<Device, u16> {
    let mut headers = vec![("Sec-WebSocket-Protocol", SUBPROTOCOL)];
    headers.extend(origins.iter().map(|origin| ("Origin", *origin)));
    Device::open_with(common(), &headers).await
}

async fn assert_accepted(origin: &str) {
    let mut device = open(&[origin]).await.unwrap_or_else(|status| panic!("{origin} was rejected with {status}"));
    device.send(Hello::new(&fresh("user"), "d1").message()).await;
    device.expect("welcome").await;
}

#[tokio::test]
async fn unlisted_origin_is_rejected() {
    let expected = expected_result("403 forbidden");
    assert_accepted(ORIGIN).await;
    assert_accepted(ORIGIN_WITH_PORT).await;
    assert_accepted(&format!("http://{}", common().address())).await;
    for origin in ["https://evil.example", "https://localhost.example", "file://", "chrome-extension://abcdef", "garbage", ""] {
        expected.assert_upgrade_rejected(open(&[origin]).await);
    }
}

#[tokio::test]
async fn origin_that_resembles_a_listed_one_is_rejected() {
    let expected = expected_result("403 forbidden");
    let address = common().address();
    let own = format!("http://{address}");
    let lookalikes = [
        "https://app.example.evil.example".to_owned(),
        "https://evil-app.example".to_owned(),
        "https://evil.app.example".to_owned(),
        "https://app.example/".to_owned(),
        "https://app.example.".to_owned(),
        "https://app.exampl".to_owned(),
        "https://app.example@evil.example".to_owned(),
        "https://evil.example#https://app.example".to_owned(),
        "https://app.example,https://evil.example".to_owned(),
        format!("{own}.evil.example"),
        format!("http://evil.example/{address}"),
        format!("{own}@evil.example"),
        format!("ftp://{address}"),
    ];
    for origin in &lookalikes {
        expected.assert_upgrade_rejected(open(&[origin]).await);
    }
}

#[tokio::test]
async fn null_origin_is_rejected() {
    let expected = expected_result("403 forbidden");
    expected.assert_upgrade_rejected(open(&["null"]).await);
    assert_accepted(ORIGIN).await;
}

#[tokio::test]
async fn listed_origin_in_different_case_is_rejected() {
    let expected = expected_result("403 forbidden");
    for origin in ["https://APP.example", "HTTPS://app.example", "https://app.Example"] {
        expected.assert_upgrade_rejected(open(&[origin]).await);
    }
}

#[tokio::test]
async fn listed_origin_with_another_port_or_scheme_is_rejected() {
    let expected = expected_result("403 forbidden");
    let others =
        ["https://app.example:80", "https://app.example:8443", "http://app.example", "https://shop.example", "https://shop.example:84430"];
    for origin in others {
        expected.assert_upgrade_rejected(open(&[origin]).await);
    }
}

#[tokio::test]
async fn request_with_two_origins_is_rejected() {
    let expected = expected_result("403 forbidden");
    let api = Api::with_key(common(), None);
    for second in ["https://evil.example", ORIGIN] {
        let request = api.request(Method::POST, "/v1/messages").header("origin", ORIGIN).header("origin", second);
        expected.assert_problem(&api.send(request.json(&post())).await);
    }
}

fn post() -> serde_json::Value {
    json!({"token": token("u"), "device": "d1", "messages": [{"type": "ping"}]})
}

#[tokio::test]
async fn unlisted_origin_cannot_stream_post_or_read_responses() {
    let expected = expected_result("403 forbidden");
    let api = Api::with_key(common(), None);
    for path in ["/v1/stream", "/v1/messages"] {
        for method in [Method::POST, Method::OPTIONS] {
            let request = api.request(method, path).header("origin", "https://evil.example").json(&post());
            let response = api.send(request).await;
            expected.assert_problem(&response);
            assert_eq!(response.header("access-control-allow-origin"), "", "{response:?}");
        }
    }
    let good = api.send(api.request(Method::POST, "/v1/messages").header("origin", ORIGIN).json(&post())).await;
    assert_eq!((good.status, good.header("access-control-allow-origin")), (200, ORIGIN), "{good:?}");
    // The publisher and admin API allows no cross-origin reads.
    let api = Api::admin(common());
    let response = api.send(api.request(Method::GET, "/v1/cluster").header("origin", ORIGIN)).await;
    assert_eq!((response.status, response.header("access-control-allow-origin")), (200, ""), "{response:?}");
}
