//! The WebSocket upgrade and CORS: allowed origins and subprotocol negotiation.

use reqwest::Method;
use serde_json::json;

use crate::nodes::{common, strict};
use crate::support::api::Api;
use crate::support::device::{Device, SUBPROTOCOL};
use crate::support::fresh;
use crate::support::hello::Hello;
use crate::support::node::{Node, Settings};
use crate::support::token::token;

#[tokio::test]
async fn only_listed_origins_may_connect() {
    let protocol = ("Sec-WebSocket-Protocol", SUBPROTOCOL);
    for origin in ["https://app.example", "https://shop.example:8443"] {
        let mut device = Device::open_with(strict(), &[protocol, ("Origin", origin)]).await.expect("a listed origin");
        device.send(Hello::new(&fresh("user"), "d1").message()).await;
        device.expect("welcome").await;
    }
    let others = [
        "https://evil.example",
        "https://app.example.evil.example",
        "https://evil-app.example",
        "http://app.example",
        "https://app.example:444",
        "https://shop.example",
        "https://app.example/",
        "https://app.example@evil.example",
        "null",
    ];
    for origin in others {
        let rejected = Device::open_with(strict(), &[protocol, ("Origin", origin)]).await;
        assert_eq!(rejected.err(), Some(403), "{origin}");
    }
    Device::open_with(strict(), &[protocol]).await.expect("a client that is not a browser needs no origin");
}

/// Returns whether the node accepts a POST from `origin` with these extra headers.
async fn may_post(node: &Node, origin: &str, headers: &[(&str, &str)]) -> bool {
    let api = Api::with_key(node, None);
    let post = json!({"token": token(&fresh("user")), "device": "d1", "messages": [{"type": "ping"}]});
    let request = api.request(Method::POST, "/v1/messages").header("origin", origin).json(&post);
    let response = api.send(headers.iter().fold(request, |request, (name, value)| request.header(*name, *value))).await;
    assert!(matches!(response.status, 200 | 403), "{response:?}");
    assert_eq!(response.header("access-control-allow-origin"), if response.status == 200 { origin } else { "" });
    response.status == 200
}

#[tokio::test]
async fn listed_app_and_extension_origins_may_connect() {
    let apps = ["capacitor://localhost", "ionic://localhost", "tauri://localhost", "chrome-extension://abcdefghijklmnopabcdefghijklmnop"];
    let listed = [&apps[..], &["https://app.example:443"]].concat();
    let protocol = ("Sec-WebSocket-Protocol", SUBPROTOCOL);
    let node = Node::start(Settings::new().with("cluster.shards", "1").with("http.allowed_origins", &listed.join(",")));
    for origin in [&apps[..], &["https://app.example", "https://app.example:443"]].concat() {
        let mut device = Device::open_with(&node, &[protocol, ("Origin", origin)]).await.expect("a listed origin");
        device.send(Hello::new(&fresh("user"), "d1").message()).await;
        device.expect("welcome").await;
        assert!(may_post(&node, origin, &[]).await, "{origin}");
    }
    for origin in ["capacitor://elsewhere", "ionic://localhost:1", "tauri://", "file://", "null"] {
        assert!(!may_post(&node, origin, &[]).await, "{origin}");
    }
    // The log shows the operator which value to configure.
    let log = node.log();
    assert!(log.contains("http.allowed_origins") && log.contains("capacitor://elsewhere") && log.contains("set=\"file://\""), "{log}");
}

#[tokio::test]
async fn file_origin_also_allows_the_null_origin() {
    let node = Node::start(Settings::new().with("cluster.shards", "1").with("http.allowed_origins", "file://"));
    assert!(may_post(&node, "file://", &[]).await && may_post(&node, "null", &[]).await);
    assert!(!may_post(common(), "file://", &[]).await && !may_post(common(), "null", &[]).await);
}

#[tokio::test]
async fn same_origin_is_recognized_behind_a_trusted_proxy() {
    let trusting = Node::start(Settings::new().with("cluster.shards", "1").with("http.trusted_proxies", "127.0.0.1"));
    let same_origin = "https://engage.example";
    for (headers, is_allowed) in [
        (&[("host", "engage.example")][..], true),
        (&[("host", "engage.example:443")], true),
        (&[("host", "n1.internal"), ("x-forwarded-host", "engage.example")], true),
        (&[("host", "n1.internal"), ("forwarded", "for=203.0.113.9;host=engage.example;proto=https")], true),
        (&[("host", "n1.internal"), ("x-forwarded-host", "other.example")], false),
        (&[("host", "n1.internal")], false),
    ] {
        assert_eq!(may_post(&trusting, same_origin, headers).await, is_allowed, "{headers:?}");
    }
    assert!(
        !may_post(common(), same_origin, &[("host", "n1.internal"), ("x-forwarded-host", "engage.example")]).await,
        "this node trusts no proxy"
    );
}

#[tokio::test]
async fn loopback_origin_may_connect_to_a_loopback_host() {
    for origin in ["http://localhost:3000", "http://127.0.0.1:5173", "http://[::1]:8080", "https://localhost"] {
        assert!(may_post(common(), origin, &[]).await, "{origin}");
        assert!(!may_post(common(), origin, &[("host", "engage.example")]).await, "{origin}: the host is not a loopback name");
    }
    for origin in ["http://localhost.example", "http://10.0.0.1:3000", "capacitor://localhost"] {
        assert!(!may_post(common(), origin, &[]).await, "{origin}");
    }
}

#[tokio::test]
async fn subprotocol_is_chosen_from_the_clients_list() {
    for offered in [SUBPROTOCOL, "other.v9, engage.v1.json", "engage.v1.json, other.v9"] {
        let mut device = Device::open_with(common(), &[("Sec-WebSocket-Protocol", offered)]).await.expect("the upgrade is accepted");
        assert_eq!(device.subprotocol, SUBPROTOCOL, "{offered}");
        device.send(Hello::new(&fresh("user"), "d1").message()).await;
        device.expect("welcome").await;
    }
}

#[tokio::test]
async fn wrong_websocket_version_gets_the_supported_one() {
    let api = Api::with_key(common(), None);
    let upgrade = api.request(Method::GET, "/v1/connect").header("connection", "Upgrade").header("upgrade", "websocket");
    let response = api.send(upgrade.header("sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ==").header("sec-websocket-version", "25")).await;
    response.problem(400, "bad_request");
    assert_eq!(response.header("sec-websocket-version"), "13");
}
