//! API keys and their roles, on every route in `/openapi.json`.

use std::io::ErrorKind;

use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::expected::expected_result;
use crate::nodes::{common, dedicated};
use crate::raw::{Raw, head};
use crate::support::api::{Api, ApiResponse};
use crate::support::fresh;
use crate::support::node::{ADMIN_KEY, PUBLISH_KEY, READ_KEY};
use crate::support::token::token;
use crate::support::wait::within;

/// The roles that may call each route, besides admin. An editor also has the read role. Every route must be listed.
const ROUTE_ROLES: &[(&str, &str, &[&str])] = &[
    ("post", "/v1/users/{user}/engagements", &["publish"]),
    ("get", "/v1/users/{user}/engagements", &["publish", "read"]),
    ("get", "/v1/users/{user}/engagements/{id}", &["publish", "read"]),
    ("delete", "/v1/users/{user}/engagements/{id}", &["publish"]),
    ("get", "/v1/users", &["read"]),
    ("get", "/v1/users/{user}", &["publish", "read"]),
    ("delete", "/v1/users/{user}", &[]),
    ("get", "/v1/users/{user}/export", &[]),
    ("post", "/v1/engagements", &["publish"]),
    ("post", "/v1/users/{user}/engagements/{id}/reset", &["publish", "editor"]),
    ("post", "/v1/users/{user}/sign-out", &["publish"]),
    ("post", "/v1/users/{user}/merge", &["publish"]),
    ("get", "/v1/users/{user}/attributes", &["publish", "read"]),
    ("patch", "/v1/users/{user}/attributes", &["publish"]),
    ("post", "/v1/users/{user}/events", &["publish"]),
    ("get", "/v1/users/{user}/campaigns", &["publish", "read"]),
    ("get", "/v1/users/{user}/responses", &["read"]),
    ("get", "/v1/connections", &["read"]),
    ("get", "/v1/attributes", &["read"]),
    ("patch", "/v1/attributes", &["publish"]),
    ("post", "/v1/audiences/estimate", &["publish", "read"]),
    ("post", "/v1/batch", &["publish"]),
    ("get", "/v1/key", &["publish", "read"]),
    ("get", "/v1/audit", &[]),
    ("get", "/v1/campaigns", &["publish", "read"]),
    ("get", "/v1/campaigns/{id}", &["publish", "read"]),
    ("get", "/v1/campaigns/{id}/definition", &["publish", "read"]),
    ("get", "/v1/campaigns/{id}/revisions", &["publish", "read"]),
    ("get", "/v1/campaigns/{id}/applied", &["publish", "read"]),
    ("put", "/v1/campaigns/{id}", &["publish", "editor"]),
    ("patch", "/v1/campaigns/{id}", &["publish", "editor"]),
    ("delete", "/v1/campaigns/{id}", &["publish", "editor"]),
    ("post", "/v1/campaigns/{id}/users", &["publish", "editor"]),
    ("get", "/v1/campaigns/{id}/users", &["publish", "read"]),
    ("post", "/v1/campaigns/{id}/finished", &["publish", "editor"]),
    ("post", "/v1/lists/read", &["publish", "editor"]),
    ("post", "/v1/lists/known", &["publish", "editor"]),
    ("post", "/v1/campaigns/{id}/links", &["publish"]),
    ("post", "/v1/campaigns/{id}/launch", &["publish", "editor"]),
    ("post", "/v1/campaigns/{id}/test", &["publish", "editor"]),
    ("post", "/v1/users/{user}/picker", &["publish", "editor"]),
    ("get", "/v1/users/{user}/picker", &["publish", "editor"]),
    ("delete", "/v1/users/{user}/picker", &["publish", "editor"]),
    ("get", "/v1/campaigns/{id}/answers", &["read"]),
    ("get", "/v1/campaigns/{id}/responses", &["read"]),
    ("get", "/v1/campaigns/{id}/summary", &["read"]),
    ("get", "/v1/campaigns/{id}/experiment", &["read"]),
    ("get", "/v1/campaigns/{id}/assignments", &["read"]),
    ("get", "/v1/responses/changes", &["read"]),
    ("get", "/v1/outcomes", &["read"]),
    ("get", "/v1/outcomes/readers", &["read"]),
    ("post", "/v1/outcomes/readers/{name}", &["read"]),
    ("delete", "/v1/outcomes/readers/{name}", &["read"]),
    ("post", "/v1/audiences/users", &["read"]),
    ("post", "/v1/audiences/lookup", &["read"]),
    ("get", "/v1/events", &["read"]),
    ("get", "/v1/topics", &["publish", "read"]),
    ("put", "/v1/topics", &["publish", "editor"]),
    ("get", "/v1/settings", &["editor"]),
    ("put", "/v1/settings", &["editor"]),
    ("get", "/v1/settings/expiring", &[]),
    ("delete", "/v1/campaigns/{id}/responses/{user}", &["editor"]),
    ("get", "/v1/webhooks", &["editor"]),
    ("get", "/v1/webhooks/{name}", &["editor"]),
    ("put", "/v1/webhooks/{name}", &["editor"]),
    ("delete", "/v1/webhooks/{name}", &["editor"]),
    ("post", "/v1/webhooks/{name}/test", &["editor"]),
    ("post", "/v1/webhooks/{name}/replay", &["editor"]),
    ("post", "/v1/webhooks/{name}/rotate", &[]),
    ("post", "/v1/sso/sign-out", &[]),
    ("post", "/v1/sample-token", &[]),
    ("get", "/v1/cluster", &[]),
    ("get", "/v1/cluster/backup", &[]),
    ("get", "/v1/cluster/figures", &[]),
    ("get", "/v1/cluster/formats", &[]),
    ("get", "/v1/cluster/replicas", &[]),
    ("post", "/v1/cluster/nodes/{name}/drain", &[]),
    ("post", "/v1/cluster/nodes/{name}/shed", &[]),
    ("delete", "/v1/cluster/nodes/{name}", &[]),
];

/// Routes that take no API key. They are either public or take a client token.
const KEYLESS_ROUTES: &[&str] = &[
    "/v1/connect",
    "/v1/stream",
    "/v1/messages",
    "/v1/visitors",
    "/s",
    "/s/{id}",
    "/s/api/preview",
    "/healthz",
    "/readyz",
    "/metrics",
    "/openapi.json",
    "/asyncapi.json",
    "/console",
    "/session",
    "/sso",
    "/sso-callback",
    "/engage-ui.js",
    "/engage-picker.js",
    "/schemas/engagement.json",
];

/// Returns the routes in the OpenAPI document that take an API key.
pub async fn routes() -> Vec<(Method, String)> {
    let document = Api::with_key(common(), None).get("/openapi.json").await.ok(200);
    let paths = document["paths"].as_object().expect("paths");
    let mut routes = Vec::new();
    for (path, methods) in paths.iter().filter(|(path, _)| !KEYLESS_ROUTES.contains(&path.as_str())) {
        let names = methods.as_object().expect("methods").keys();
        routes.extend(names.map(|name| (name.to_uppercase().parse::<Method>().expect("a method"), path.clone())));
    }
    assert_eq!(routes.len(), ROUTE_ROLES.len(), "every route must be listed in ROUTE_ROLES: {routes:?}");
    routes
}

pub async fn call(api: &Api, method: &Method, path: &str) -> ApiResponse {
    let filled = path.replace("{user}", &fresh("user")).replace("{id}", "x").replace("{name}", "no-such-node");
    let filled = if filled.ends_with("/backup") { format!("{filled}?shard=0") } else { filled };
    let body: Value = if path == "/v1/engagements" { json!({"items": []}) } else { json!({"id": "x", "payload": 1}) };
    let request = api.request(method.clone(), &filled);
    api.send(if *method == Method::POST && !filled.starts_with("/v1/cluster/") { request.json(&body) } else { request }).await
}

#[tokio::test]
async fn missing_key_is_rejected_on_every_route() {
    let expected = expected_result("401 unauthorized");
    let api = Api::with_key(common(), None);
    for (method, path) in routes().await {
        expected.assert_problem(&call(&api, &method, &path).await);
    }
}

#[tokio::test]
async fn wrong_key_is_rejected_on_every_route() {
    let expected = expected_result("401 unauthorized");
    let client = token("u");
    let shorter = &ADMIN_KEY[..ADMIN_KEY.len() - 1];
    let (longer, uppercase) = (format!("{ADMIN_KEY}0"), ADMIN_KEY.to_uppercase());
    let several = format!("{ADMIN_KEY},{READ_KEY}");
    for key in ["wrong", shorter, &longer, &uppercase, &several, &client] {
        let api = Api::with_key(common(), Some(key));
        for (method, path) in routes().await {
            expected.assert_problem(&call(&api, &method, &path).await);
        }
    }
}

#[tokio::test]
async fn key_is_accepted_only_as_a_single_bearer_header() {
    let expected = expected_result("401 unauthorized");
    let api = Api::with_key(common(), None);
    for value in
        [ADMIN_KEY.to_owned(), format!("Basic {ADMIN_KEY}"), "Bearer".to_owned(), "Bearer ".to_owned(), format!("Bearer: {ADMIN_KEY}")]
    {
        let request = api.request(Method::GET, "/v1/cluster").header("authorization", value);
        expected.assert_problem(&api.send(request).await);
    }
    let twice = api.request(Method::GET, "/v1/cluster").bearer_auth(ADMIN_KEY).bearer_auth(ADMIN_KEY);
    expected.assert_problem(&api.send(twice).await);
    expected.assert_problem(&api.get(&format!("/v1/cluster?key={ADMIN_KEY}&api_key={ADMIN_KEY}&access_token={ADMIN_KEY}")).await);
    expected.assert_problem(&api.send(api.request(Method::GET, "/v1/cluster").header("cookie", format!("key={ADMIN_KEY}"))).await);
    assert_eq!(Api::admin(common()).get("/v1/cluster").await.status, 200);
}

#[tokio::test]
async fn key_with_insufficient_role_is_rejected_on_every_route() {
    let expected = expected_result("403 forbidden");
    let keys = [("publish", PUBLISH_KEY), ("read", READ_KEY), ("editor", "key-of-the-editor-0123456789abcdef012"), ("admin", ADMIN_KEY)];
    let node = dedicated(&[("auth.api_keys", &keys.map(|(role, key)| format!("{role}:{key}:{role}")).join(","))]);
    for (role, key) in keys {
        let api = Api::with_key(&node, Some(key));
        for (method, path) in routes().await {
            let line = ROUTE_ROLES.iter().find(|(name, known, _)| *known == path && method.as_str().eq_ignore_ascii_case(name));
            let (_, _, allowed) = line.unwrap_or_else(|| panic!("{method} {path} is not listed in ROUTE_ROLES"));
            let response = call(&api, &method, &path).await;
            if role == "admin" || allowed.contains(&role) || (role == "editor" && allowed.contains(&"read")) {
                assert!(![401, 403].contains(&response.status), "{role} may call {method} {path}: {response:?}");
            } else {
                expected.assert_problem(&response);
            }
        }
    }
}

#[tokio::test]
async fn api_key_is_not_accepted_as_client_token() {
    let expected = expected_result("401 unauthorized");
    let api = Api::admin(common());
    expected.assert_problem(&api.post("/v1/messages", &json!({"device": "d1", "messages": []})).await);
    let body = json!({"token": ADMIN_KEY, "device": "d1", "messages": []});
    expected.assert_problem(&Api::with_key(common(), None).post("/v1/messages", &body).await);
}

#[tokio::test]
async fn revoked_key_loses_its_open_streams_and_long_polls() {
    let (unknown, forbidden, reset) =
        (expected_result("401 unauthorized"), expected_result("403 forbidden"), expected_result("connection reset"));
    let secret = |name: &str| format!("0123456789abcdef-{name}");
    let line = |name: &str, role: &str| format!("{name}:{}:{role}\n", secret(name));
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("keys");
    let before = ["removed", "rotated", "demoted", "kept"].map(|name| line(name, "read"));
    std::fs::write(&file, before.concat()).expect("the keys are written");
    let node = dedicated(&[("auth.api_keys_file", file.to_str().expect("UTF-8"))]);

    // The node has one worker, so these polls are waiting by the time that the streams below have opened.
    let mut polls = Vec::new();
    for (name, expected, detail) in [("removed", &unknown, "removed"), ("rotated", &unknown, "replaced"), ("demoted", &forbidden, "role")] {
        let mut poll = Raw::connect(&node).await;
        poll.send(head("GET /v1/outcomes?wait=60s", &secret(name)) + "\r\n").await;
        polls.push((poll, expected, detail));
    }
    let open = async |name: &str| {
        let request = Api::with_key(&node, Some(&secret(name))).request(Method::GET, "/v1/outcomes").header("accept", "text/event-stream");
        let stream = request.send().await.expect("the stream opens");
        assert_eq!(stream.status(), 200, "{name}");
        stream
    };
    let revoked = [open("removed").await, open("rotated").await, open("demoted").await];
    let mut kept = open("kept").await;
    let mut unchunked = TcpStream::connect(node.address()).await.expect("a connection");
    let request = format!("GET /v1/outcomes HTTP/1.0\r\nAuthorization: Bearer {}\r\nAccept: text/event-stream\r\n\r\n", secret("removed"));
    unchunked.write_all(request.as_bytes()).await.expect("the request is sent");
    let mut status = [0; 12];
    within("the HTTP/1.0 stream opens", unchunked.read_exact(&mut status)).await.expect("a status line");
    assert_eq!(&status, b"HTTP/1.0 200");

    let after = [line("kept", "admin"), format!("rotated:{}:read\n", secret("new")), line("demoted", "publish")];
    std::fs::write(&file, after.concat()).expect("the keys are written");
    node.send_sighup();

    // No outcome exists yet, so all of these requests are idle when they end.
    for (mut poll, expected, detail) in polls {
        let response = poll.response().await;
        expected.assert_problem(&response);
        assert!(response.text.contains(detail), "{response:?}");
    }
    for stream in revoked {
        within("the stream ends", stream.bytes()).await.expect_err("an aborted stream does not look complete");
    }
    let ended = within("the HTTP/1.0 stream ends", unchunked.read_to_end(&mut Vec::new())).await;
    assert_eq!(ended.expect_err(reset.text()).kind(), ErrorKind::ConnectionReset);

    Api::publisher(&node).queue_plain("ann", "after-reload").await;
    let mut events = String::new();
    while !events.contains("after-reload") {
        let chunk = within("an event", kept.chunk()).await.expect("the stream is intact").expect("the stream is open");
        events.push_str(&String::from_utf8_lossy(&chunk));
    }
}
