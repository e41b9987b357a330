//! Behavior common to all requests: HEAD, unknown parameters, request IDs, HTTP/1.0 and the access log.

use std::io::{Read, Write};
use std::net::TcpStream;

use reqwest::Method;
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;

use crate::nodes::common;
use crate::support::api::{Api, engagement, engagements};
use crate::support::device::Device;
use crate::support::hello::Hello;
use crate::support::node::{ADMIN_KEY, Node, Settings};
use crate::support::token::token;
use crate::support::{DEADLINE, fresh, wait};

#[tokio::test]
async fn head_matches_get_without_a_body() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    api.queue_plain(&user, "x").await;
    let paths = [
        "/healthz",
        "/readyz",
        "/metrics",
        "/openapi.json",
        "/asyncapi.json",
        "/console",
        "/console/licenses.txt",
        "/v1/cluster",
        "/v1/outcomes",
    ];
    let paths = paths.map(str::to_owned).into_iter().chain([engagements(&user), engagement(&user, "x"), format!("/v1/users/{user}")]);
    for path in paths.chain(["/nowhere".to_owned(), format!("/v1/users/{}", fresh("nobody"))]) {
        let (get, head) = (api.get(&path).await, api.send(api.request(Method::HEAD, &path)).await);
        assert_eq!((head.status, head.text.as_str()), (get.status, ""), "{path}");
        assert_eq!(head.header("content-type"), get.header("content-type"), "{path}");
        assert!(!head.header("content-length").is_empty(), "{path}: {head:?}");
    }
    let events = api.request(Method::HEAD, "/v1/outcomes").header("accept", "text/event-stream");
    let events = wait::within("a HEAD request for the endless feed completes", api.send(events)).await;
    assert_eq!((events.status, events.header("content-type")), (200, "text/event-stream"));
    let post_only = api.send(api.request(Method::HEAD, "/v1/engagements")).await;
    assert_eq!((post_only.status, post_only.header("allow")), (405, "POST"), "a route without GET has no HEAD");
}

#[tokio::test]
async fn unknown_parameter_is_ignored_with_a_warning() {
    let (api, user) = (Api::admin(common()), fresh("user"));
    let path = engagements(&user);
    let response = api.post(&format!("{path}?_=17&fast=yes&dry_run=false"), &json!({"id": "x", "payload": 1})).await;
    assert_eq!(response.ok(201)["warnings"], json!(["unknown parameter `_`", "unknown parameter `fast`"]));
    assert_eq!(response.header("engage-warning"), "unknown parameter `_`, unknown parameter `fast`");
    // Parameter warnings are combined with warnings about payloads that the built-in views cannot render.
    let toast = json!({"id": "toast", "payload": {"kind": "toast"}});
    let both = api.post(&format!("{path}?_=17"), &toast).await;
    assert_eq!(both.ok(201)["warnings"], json!(["unknown parameter `_`", "`payload.title` or `text` is required"]));
    let bulk = api.post("/v1/engagements", &json!({"users": [fresh("user")], "engagement": toast})).await.ok(200);
    assert_eq!(bulk["warnings"], json!(["`engagement.payload.title` or `text` is required"]));
    for late in
        [json!({"id": "late", "payload": 1, "ttl": "1m", "unseen_after": "2m"}), json!({"id": "later", "payload": 1, "unseen_after": "2d"})]
    {
        let warnings = api.post(&path, &late).await.ok(201)["warnings"].to_string();
        assert!(warnings.contains("`unseen_after` would never fire"), "{warnings}");
    }
    let plain = api.get(&engagement(&user, "x")).await;
    assert!(plain.ok(200).get("warnings").is_none() && plain.header("engage-warning").is_empty(), "{plain:?}");
    let health = api.get("/healthz?probe=1").await;
    assert_eq!((health.ok(200), health.header("engage-warning")), (json!({"status": "ok"}), "unknown parameter `probe`"));
    let document = api.get("/openapi.json?v=2").await;
    assert!(document.ok(200).get("warnings").is_none(), "warnings are not added to a document");
    // The feed rejects unknown parameters, because a misspelled one would return different outcomes.
    let problem = api.get("/v1/outcomes?afer=1").await.problem(400, "unknown_field");
    assert_eq!(problem["field"], "afer");
}

#[tokio::test]
async fn every_response_has_a_request_id() {
    let api = Api::admin(common());
    for path in ["/healthz", "/nowhere", "/v1/outcomes?limit=0", "/v1/connect"] {
        let given = api.send(api.request(Method::GET, path).header("x-request-id", "7c9e6679-7425")).await;
        assert_eq!(given.header("x-request-id"), "7c9e6679-7425", "{path}");
        let (one, other) = (api.get(path).await, api.get(path).await);
        assert!(one.header("x-request-id").len() >= 16 && one.header("x-request-id") != other.header("x-request-id"), "{one:?}");
        let oversized = api.send(api.request(Method::GET, path).header("x-request-id", "x".repeat(1_000))).await;
        assert!(oversized.header("x-request-id").len() < 100, "{oversized:?}");
    }
}

#[tokio::test]
async fn byte_order_mark_before_json_is_ignored() {
    let (api, user) = (Api::publisher(common()), fresh("user"));
    let with_bom = |body: &Value| format!("\u{feff}{body}");
    api.post_text(&engagements(&user), with_bom(&json!({"id": "x", "payload": 1}))).await.ok(201);
    api.post_text("/v1/engagements", with_bom(&json!({"users": [user], "engagement": {"id": "y", "payload": 1}}))).await.ok(200);
    let posted = with_bom(&json!({"token": token(&user), "device": "d1", "messages": [{"type": "ping"}]}));
    assert_eq!(Api::with_key(common(), None).post_text("/v1/messages", posted).await.ok(200)[0]["type"], "pong");
    let mut device = Device::open(common()).await;
    device.send_raw(Message::text(with_bom(Hello::new(&user, "d1").message()))).await;
    device.expect("welcome").await;
    let utf16: Vec<u8> = "\u{feff}{}".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let problem = api.post_text(&engagements(&user), utf16).await.problem(400, "bad_request");
    assert!(problem["detail"].as_str().is_some_and(|detail| detail.contains("UTF-16")), "{problem}");
}

/// Sends an HTTP/1.0 GET. Reads the response until it contains `stop_at`, or to its end if `stop_at` is empty.
fn get_http_1_0(node: &Node, path: &str, headers: &str, stop_at: &str) -> String {
    let mut socket = TcpStream::connect(node.address()).expect("the node accepts the connection");
    socket.set_read_timeout(Some(DEADLINE)).expect("a timeout can be set");
    let request = format!("GET {path} HTTP/1.0\r\nAuthorization: Bearer {ADMIN_KEY}\r\n{headers}\r\n");
    socket.write_all(request.as_bytes()).expect("the request can be sent");
    let (mut response, mut chunk) = (String::new(), [0_u8; 4096]);
    while stop_at.is_empty() || !response.contains(stop_at) {
        match socket.read(&mut chunk).expect("the response can be read") {
            0 => break,
            count => response.push_str(std::str::from_utf8(&chunk[..count]).expect("text")),
        }
    }
    response
}

#[test]
fn http_1_0_response_is_not_chunked() {
    for keep_alive in ["", "Connection: keep-alive\r\n"] {
        let events = get_http_1_0(common(), "/v1/outcomes", &format!("Accept: text/event-stream\r\n{keep_alive}"), "\n\n");
        let (head, body) = events.split_once("\r\n\r\n").expect("a head and a body");
        assert!(head.starts_with("HTTP/1.0 200") && !head.to_lowercase().contains("transfer-encoding"), "{head}");
        assert!(!head.to_lowercase().contains("keep-alive"), "closing the connection ends the response: {head}");
        assert!(body.starts_with("retry: 1000\n\n"), "{body}");
    }
    let health = get_http_1_0(common(), "/healthz", "", "");
    assert!(health.ends_with("{\"status\":\"ok\"}"), "{health}");
}

#[tokio::test]
async fn access_log_records_requests_when_enabled() {
    let settings = Settings::new().with("cluster.shards", "1").with("node.storage", "memory");
    let node = Node::start(settings.with("http.access_log", "all").with("http.trusted_proxies", "127.0.0.0/8"));
    let api = Api::admin(&node);
    let request = api.request(Method::GET, "/v1/users/a%0Ab?token=planted").header("x-request-id", "the-first");
    let request = request.header("x-forwarded-for", "192.0.2.1, 203.0.113.9").header("user-agent", "shop/1.0");
    api.send(request).await.problem(400, "bad_request");
    api.send(api.request(Method::GET, "/0123456789abcdef0123").header("x-request-id", "the-second")).await.problem(404, "not_found");
    let line = |id: &'static str| {
        let node = &node;
        wait::until("the request is logged", move || {
            std::future::ready(node.log().lines().find(|line| line.contains(id)).map(str::to_owned))
        })
    };
    let first = line("the-first").await;
    for part in ["203.0.113.9", "GET", "/v1/users/a%0Ab", "status=400", "shop/1.0"] {
        assert!(first.contains(part), "{part} is not in {first}");
    }
    assert!(!first.contains("planted") && !first.contains("192.0.2.1"), "{first}");
    let second = line("the-second").await;
    assert!(second.contains("127.0.0.1") && !second.contains("0123456789abcdef"), "{second}");
    assert!(!common().log().contains("engage::access"), "the access log is off by default");
}

#[tokio::test]
async fn error_access_log_omits_successful_requests() {
    let node = Node::start(Settings::new().with("cluster.shards", "1").with("node.storage", "memory").with("http.access_log", "errors"));
    let api = Api::admin(&node);
    api.send(api.request(Method::GET, "/healthz").header("x-request-id", "went-well")).await.ok(200);
    api.send(api.request(Method::GET, "/nowhere").header("x-request-id", "went-wrong")).await.problem(404, "not_found");
    wait::until("the error is logged", || std::future::ready(node.log().contains("went-wrong").then_some(()))).await;
    let log = node.log();
    let lines: Vec<&str> = log.lines().filter(|line| line.contains("engage::access")).collect();
    assert!(!lines.is_empty() && !lines.iter().any(|line| line.contains("status=2") || line.contains("went-well")), "{lines:?}");
}
