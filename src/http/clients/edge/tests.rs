//! Tests of the client routes over real sockets, with a fake ledger that accepts every command.

use actix_rt::Arbiter;
use actix_web::dev::ServerHandle;
use futures_util::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use tokio_tungstenite::tungstenite::{Error as WsError, Message};
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async};

use super::*;
use crate::edge::connections::Connections;
use crate::edge::token_keys::TokenKeys;
use crate::http::server;
use crate::http::server::socket::on_connect;
use crate::interfaces::testing::LoneLedger;
use crate::ledger::Command;
use crate::ledger::model::command::Departure;
use crate::ledger::model::effect::Action;
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::{DeviceId, EdgeId};
use crate::protocol::token::{Verifier, mint_hs256};
use crate::services::merges::Merges;
use crate::services::tracking::Events;
use crate::session::limits::Limits;
use crate::session::owner::registry::Registry;
use crate::session::testing::fakes::{FakeLedger, effect, offer, success, success_with, until, user};
use crate::session::testing::harness::{FakeOwners, TestNode};

const SECRET: &[u8] = b"0123456789abcdef0123456789abcdef";

type Socket = WebSocketStream<MaybeTlsStream<TcpStream>>;

struct Node {
    address: SocketAddr,
    ledger: Arc<FakeLedger>,
    connections: Arc<Connections>,
    registry: Arc<Registry>,
    owners: Arc<FakeOwners>,
    server: ServerHandle,
}

impl Drop for Node {
    fn drop(&mut self) {
        drop(self.server.stop(false));
    }
}

fn node(ledger: Arc<FakeLedger>, limits: Limits) -> Node {
    let TestNode { registry, sessions, owners, .. } = TestNode::with(ledger.clone(), limits);
    let limits = registry.limits();
    let connections = Connections::new(EdgeId(1), Arc::clone(&limits));
    let keys = TokenKeys::new(Verifier::from_secret(SECRET).unwrap());
    let events = Events::new(registry.clone(), Arc::new(LoneLedger::default()), Duration::from_secs(5));
    let merges = Merges::new(registry.clone(), Arc::new(LoneLedger::default()));
    let edge = Edge { sessions, connections: Arc::clone(&connections), keys, limits: Arc::clone(&limits), events, merges };
    let origins = vec!["https://app.example.com".to_owned()];
    let data = web::Data::new(ClientEdge::new(Arc::new(edge), Arc::clone(&registry) as Arc<dyn Users>, origins));
    let registry_slot = Arc::clone(&registry);
    let routes = move |app: &mut web::ServiceConfig| {
        registry_slot.place(Arbiter::current());
        app.app_data(data.clone()).configure(routes);
    };
    let listener = server::bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let address = listener.local_addr().unwrap();
    let settings = server::Settings { sockets_max: 1_000, ..server::Settings::patient() };
    let server = server::build(listener, settings, server::Site::new(routes, on_connect(&limits))).unwrap();
    let handle = server.handle();
    actix_rt::spawn(server);
    actix_rt::spawn(Connections::sweep(Arc::downgrade(&connections)));
    Node { address, ledger, connections, registry, owners, server: handle }
}

fn accepting_node() -> Node {
    node(FakeLedger::accepting_all(), Limits::default())
}

fn token(for_s: u64) -> String {
    mint_hs256(SECRET, &user("u1"), None, clock::wall_ms() / 1000 + for_s)
}

impl Node {
    async fn open(&self) -> Socket {
        let mut request = format!("ws://{}/v1/connect", self.address).into_client_request().unwrap();
        request.headers_mut().insert("Sec-WebSocket-Protocol", "other, engage.v1.json".parse().unwrap());
        let (socket, response) = connect_async(request).await.unwrap();
        assert_eq!(response.headers()["Sec-WebSocket-Protocol"], "engage.v1.json");
        socket
    }

    async fn hello(&self, device: &str) -> Socket {
        let mut socket = self.open().await;
        send(&mut socket, &json!({"type": "hello", "token": token(60), "device": device})).await;
        assert_eq!(receive(&mut socket).await["type"], "welcome");
        socket
    }

    /// Attempts an upgrade with this header and returns the status.
    async fn rejection_status(&self, name: &'static str, value: &str) -> u16 {
        let mut request = format!("ws://{}/v1/connect", self.address).into_client_request().unwrap();
        request.headers_mut().insert(name, value.parse().unwrap());
        match connect_async(request).await {
            Err(WsError::Http(response)) => {
                assert_eq!(response.headers()["content-type"], "application/problem+json");
                response.status().as_u16()
            }
            Ok(_) => 101,
            Err(other) => panic!("{other}"),
        }
    }

    async fn post(&self, path: &str, body: &Value) -> reqwest::Response {
        let url = format!("http://{}{path}", self.address);
        reqwest::Client::new().post(url).body(body.to_string()).send().await.unwrap()
    }

    fn departures(&self) -> Vec<Departure> {
        let departure = |command: &Command| if let Command::Detach { departure, .. } = command { Some(*departure) } else { None };
        self.ledger.commands().iter().filter_map(departure).collect()
    }
}

async fn send(socket: &mut Socket, message: &Value) {
    socket.send(Message::text(message.to_string())).await.unwrap();
}

async fn next(socket: &mut Socket) -> Message {
    tokio::time::timeout(Duration::from_secs(30), socket.next())
        .await
        .expect("a message arrives in time")
        .expect("the connection is open")
        .unwrap()
}

/// Returns the next frame that is not a ping.
async fn receive(socket: &mut Socket) -> Value {
    loop {
        match next(socket).await {
            Message::Text(text) => return serde_json::from_str(&text).unwrap(),
            Message::Ping(_) => {}
            other => panic!("{other:?}"),
        }
    }
}

/// Reads until the connection closes, and returns the last message and the close code.
async fn end(socket: &mut Socket) -> (Value, u16) {
    let mut last = Value::Null;
    loop {
        match next(socket).await {
            Message::Text(text) => match serde_json::from_str(&text).unwrap() {
                Value::Array(mut list) => last = list.pop().unwrap(),
                one => last = one,
            },
            Message::Close(Some(close)) => return (last, close.code.into()),
            _ => {}
        }
    }
}

/// Sends `messages` after a hello, and returns the resulting error code and close code.
async fn close_after(node: &Node, messages: Vec<Message>) -> (String, u16) {
    let mut socket = node.hello("d1").await;
    for message in messages {
        socket.send(message).await.unwrap();
    }
    let (last, code) = end(&mut socket).await;
    (last["code"].as_str().unwrap_or_default().to_owned(), code)
}

#[actix_web::test]
async fn websocket_handles_hello_ack_ping_and_close() {
    let node = accepting_node();
    let mut socket = node.hello("d1").await;
    let messages =
        json!([{"type": "ack", "id": "a", "window": "w1", "step": 1, "ref": 7}, {"type": "dance", "ref": 8}, {"type": "ping", "ref": 9}]);
    send(&mut socket, &messages).await;
    let mut responses: Vec<Value> = Vec::new();
    while responses.len() < 3 {
        // The responses can be batched into frames in any way.
        match receive(&mut socket).await {
            Value::Array(list) => responses.extend(list),
            one => responses.push(one),
        }
    }
    responses.sort_by_key(|response| response["ref"].as_i64());
    assert_eq!((&responses[0]["type"], &responses[0]["state"]), (&json!("confirm"), &json!("in_progress")));
    assert_eq!((&responses[1]["code"], &responses[2]["type"]), (&json!("bad_message"), &json!("pong")));
    socket.close(None).await.unwrap();
    until("the ledger records the detach", || node.departures() == [Departure::Closed]).await;
    until("the connection is removed", || node.connections.count() == 0).await;
}

#[actix_web::test]
async fn broken_connection_counts_as_lost() {
    let node = accepting_node();
    drop(node.hello("d1").await);
    until("the ledger records the detach", || node.departures() == [Departure::Lost]).await;
}

#[actix_web::test]
async fn protocol_violation_closes_connection() {
    // The node must not cut the socket while the test is still sending.
    let node = node(FakeLedger::accepting_all(), Limits { close_timeout_ms: 60_000, ..Limits::default() });
    let text = |text: &str| vec![Message::text(text)];
    assert_eq!(close_after(&node, text("{")).await, ("bad_message".to_owned(), 4400));
    assert_eq!(close_after(&node, vec![Message::binary(vec![1, 2])]).await, ("bad_message".to_owned(), 4400));
    assert_eq!(close_after(&node, text(&format!("\"{}\"", "x".repeat(70_000)))).await, ("too_large".to_owned(), 4413));
    assert_eq!(close_after(&node, text(&format!("[{}]", vec!["1"; 300].join(",")))).await, ("too_large".to_owned(), 4413));
    let invalid = Frame::message(vec![0xff], OpCode::Data(Data::Text), true);
    assert_eq!(close_after(&node, vec![Message::Frame(invalid)]).await, (String::new(), 1007));
    let stray = Frame::message("x", OpCode::Data(Data::Continue), true);
    assert_eq!(close_after(&node, vec![Message::Frame(stray)]).await, (String::new(), 1002));
    let flood = vec![Message::text(r#"{"type":"ping"}"#); 1_000];
    assert_eq!(close_after(&node, flood).await, ("rate_limited".to_owned(), 4429));
    // The node still accepts connections.
    node.hello("d1").await;
}

#[actix_web::test]
async fn fragmented_message_is_reassembled() {
    let node = accepting_node();
    let mut socket = node.hello("d1").await;
    let part = |text: &str, kind, is_final| Message::Frame(Frame::message(text.to_owned(), OpCode::Data(kind), is_final));
    socket.send(part(r#"{"type":"pi"#, Data::Text, false)).await.unwrap();
    socket.send(Message::Ping("p".into())).await.unwrap();
    socket.send(part(r#"ng","ref":1}"#, Data::Continue, true)).await.unwrap();
    assert_eq!(next(&mut socket).await, Message::Pong("p".into()));
    assert_eq!(receive(&mut socket).await["type"], "pong");
}

#[actix_web::test]
async fn first_message_must_be_valid_hello() {
    let impatient = node(FakeLedger::accepting_all(), Limits { hello_timeout_ms: 300, ..Limits::default() });
    let node = accepting_node();
    let other_device = mint_hs256(SECRET, &user("u1"), Some(&DeviceId::parse("d2").unwrap()), clock::wall_ms() / 1000 + 60);
    let other_key = mint_hs256(b"another secret of the same length", &user("u1"), None, clock::wall_ms() / 1000 + 60);
    let expired = mint_hs256(SECRET, &user("u1"), None, 1_000);
    let cases = [
        (json!({"type": "ping"}), "bad_message", 4400),
        (json!({"type": "dance"}), "bad_message", 4400),
        (json!({"type": "hello", "token": token(60), "device": ""}), "bad_message", 4400),
        (json!({"type": "hello", "device": "d1"}), "unauthorized", 4401),
        (json!({"type": "hello", "token": other_key, "device": "d1"}), "unauthorized", 4401),
        (json!({"type": "hello", "token": expired, "device": "d1"}), "token_expired", 4401),
        (json!({"type": "hello", "token": other_device, "device": "d1"}), "forbidden", 4403),
    ];
    for (message, code, close) in cases {
        let mut socket = node.open().await;
        send(&mut socket, &message).await;
        let (last, closed) = end(&mut socket).await;
        assert_eq!((last["code"].as_str().unwrap(), closed), (code, close), "{message}");
    }
    let mut silent = impatient.open().await;
    let (last, closed) = end(&mut silent).await;
    assert_eq!((last["code"].as_str().unwrap(), closed), ("hello_timeout", 4408));
    assert!(node.ledger.commands().is_empty() && impatient.ledger.commands().is_empty());
}

/// Regression test: these clients used to get an error about an unknown delivery or step.
#[actix_web::test]
async fn missing_hello_is_reported_before_other_errors() {
    let node = accepting_node();
    let ack = |window: &str, step: i32| json!({"type": "ack", "id": "x", "window": window, "step": step});
    let missing = "the first message must be a hello";
    let cases = [
        (ack("w1", 0), missing),
        (ack("w", 0), missing),
        (ack("w1", -1), missing),
        (json!([ack("w", 0)]), missing),
        (json!({"type": "dance"}), "unknown message type"),
        (json!({"type": "hello", "token": 7, "device": "d1"}), "token must be a string"),
    ];
    for (message, text) in cases {
        let mut socket = node.open().await;
        send(&mut socket, &message).await;
        let (last, closed) = end(&mut socket).await;
        assert_eq!((last["code"].as_str(), last["message"].as_str(), closed), (Some("bad_message"), Some(text), 4400), "{message}");
    }
    let problem: Value = serde_json::from_str(&node.post("/v1/stream", &ack("w", 0)).await.text().await.unwrap()).unwrap();
    assert_eq!((&problem["code"], &problem["detail"]), (&json!("bad_message"), &json!("the body must be a hello")));
}

#[actix_web::test]
#[ignore = "slow"]
async fn connection_closes_unless_token_is_renewed() {
    let node = accepting_node();
    let (mut renewed, mut expiring) = (node.open().await, node.open().await);
    // Token expiry follows the wall clock. This leaves at least 5 s for both hellos and the renewal.
    let short_lived = token(6);
    for (socket, device) in [(&mut renewed, "d1"), (&mut expiring, "d2")] {
        send(socket, &json!({"type": "hello", "token": short_lived, "device": device})).await;
        assert_eq!(receive(socket).await["type"], "welcome");
    }
    send(&mut renewed, &json!({"type": "token", "token": token(60)})).await;
    let (last, closed) = end(&mut expiring).await;
    assert_eq!((last["code"].as_str().unwrap(), closed), ("token_expired", 4401));
    send(&mut renewed, &json!({"type": "ping"})).await;
    assert_eq!(receive(&mut renewed).await["type"], "pong");
    let foreign = mint_hs256(SECRET, &user("u2"), None, clock::wall_ms() / 1000 + 60);
    send(&mut renewed, &json!({"type": "token", "token": foreign})).await;
    assert_eq!(end(&mut renewed).await.1, 4403);
}

#[actix_web::test]
async fn upgrade_is_validated() {
    let node = node(FakeLedger::accepting_all(), Limits { connections_max: 3, ..Limits::default() });
    assert_eq!(node.rejection_status("Origin", "https://evil.example.com").await, 403);
    assert_eq!(node.rejection_status("Origin", "https://app.example.com.evil.com").await, 403);
    assert_eq!(node.rejection_status("Origin", "null").await, 403);
    assert_eq!(node.rejection_status("Sec-WebSocket-Protocol", "mqtt").await, 400);
    assert_eq!(node.rejection_status("Authorization", "Bearer x.y.z").await, 401);
    assert_eq!(node.rejection_status("Authorization", &format!("Basic {}", token(60))).await, 401);
    assert_eq!(node.rejection_status("Origin", "https://app.example.com").await, 101);
    assert_eq!(node.rejection_status("Origin", &format!("http://{}", node.address)).await, 101);
    let mut request = format!("ws://{}/v1/connect", node.address).into_client_request().unwrap();
    request.headers_mut().insert("Authorization", format!("Bearer {}", token(60)).parse().unwrap());
    until("a connection slot is free", || node.connections.count() == 0).await;
    let (mut socket, _) = connect_async(request).await.unwrap();
    send(&mut socket, &json!({"type": "hello", "device": "d1"})).await;
    assert_eq!(receive(&mut socket).await["user"], "u1");
    let _others = (node.hello("d2").await, node.hello("d3").await);
    assert_eq!(node.rejection_status("X-Any", "x").await, 503);
    assert_eq!(reqwest::get(format!("http://{}/v1/connect", node.address)).await.unwrap().status(), 503);
}

#[actix_web::test]
async fn stream_serves_connection_over_sse() {
    let node = node(FakeLedger::accepting_all(), Limits { heartbeat_ms: 100, ..Limits::default() });
    let mut response = node.post("/v1/stream", &json!({"type": "hello", "token": token(60), "device": "d1"})).await;
    assert_eq!((response.status().as_u16(), response.headers()["content-type"].to_str().unwrap()), (200, "text/event-stream"));
    // A heartbeat may precede the welcome or share its chunk.
    let mut text = String::new();
    while !(text.contains("data: ") && text.ends_with("\n\n:\n\n")) {
        text.push_str(std::str::from_utf8(&response.chunk().await.unwrap().unwrap()).unwrap());
    }
    let events: Vec<&str> = text.split_terminator("\n\n").filter(|event| *event != ":").collect();
    let [welcome] = events[..] else { panic!("{text:?}") };
    let welcome: Value = serde_json::from_str(welcome.strip_prefix("data: ").unwrap()).unwrap();
    assert_eq!(welcome["type"], "welcome");
    drop(response);
    until("the ledger records the detach", || node.departures() == [Departure::Lost]).await;
    for (body, status) in [(json!({"type": "ping"}), 400), (json!({"type": "hello", "device": "d"}), 401), (json!("x".repeat(70_000)), 413)]
    {
        assert_eq!(node.post("/v1/stream", &body).await.status().as_u16(), status);
    }
}

#[actix_web::test]
async fn wrong_method_returns_405_with_allow() {
    let node = accepting_node();
    for (path, allow) in [("/v1/connect", "GET, HEAD"), ("/v1/stream", "POST, OPTIONS"), ("/v1/messages", "POST, OPTIONS")] {
        let response = reqwest::Client::new().put(format!("http://{}{path}", node.address)).send().await.unwrap();
        assert_eq!((response.status().as_u16(), response.headers()["allow"].to_str().unwrap()), (405, allow));
        let problem: Value = serde_json::from_str(&response.text().await.unwrap()).unwrap();
        assert_eq!(problem["code"], "method_not_allowed");
    }
}

/// Regression test: the dry run used to be executed.
#[actix_web::test]
async fn client_routes_reject_dry_run() {
    let node = accepting_node();
    let ack = json!({"id": "a", "window": "w1", "step": 1});
    let hello = json!({"type": "hello", "token": token(60), "device": "d1", "acks": [ack]});
    let messages = json!({"token": token(60), "device": "d1", "messages": [{"type": "ack", "id": "a", "window": "w1", "step": 1}]});
    for (path, body) in [("/v1/stream", hello), ("/v1/messages", messages)] {
        let response = node.post(&format!("{path}?dry_run=true"), &body).await;
        assert_eq!(response.status().as_u16(), 400, "{path}");
        let problem: Value = serde_json::from_str(&response.text().await.unwrap()).unwrap();
        assert_eq!(problem["code"], "unknown_field");
    }
    assert!(node.ledger.commands().is_empty());
}

#[actix_web::test]
async fn posted_messages_get_responses_in_order() {
    let node = accepting_node();
    let messages = json!([
        {"type": "ack", "id": "a", "window": "w1", "step": 1, "ref": 1},
        {"type": "ack", "id": "b", "window": "?", "step": 1, "ref": 2},
        {"type": "hello", "device": "d1"},
        {"type": "seen", "id": "flash"},
        {"type": "dismiss", "id": "c", "window": "w1", "ref": 3},
    ]);
    let response = node.post("/v1/messages", &json!({"token": token(60), "device": "d1", "messages": messages})).await;
    assert_eq!(response.status().as_u16(), 200);
    let responses: Vec<Value> = serde_json::from_str(&response.text().await.unwrap()).unwrap();
    let summary: Vec<_> = responses
        .iter()
        .map(|response| (response["type"].as_str().unwrap(), response["code"].as_str(), response["ref"].as_i64()))
        .collect();
    assert_eq!(
        summary,
        [
            ("confirm", None, Some(1)),
            ("error", Some("unknown_delivery"), Some(2)),
            ("error", Some("bad_message"), None),
            ("confirm", None, Some(3))
        ]
    );
    for (body, status) in
        [(json!({"device": "d1", "messages": []}), 401), (json!([]), 400), (json!({"token": "x", "device": "d1", "messages": []}), 401)]
    {
        assert_eq!(node.post("/v1/messages", &body).await.status().as_u16(), status);
    }
}

#[actix_web::test]
async fn posted_ack_does_not_overtake_a_rejected_one() {
    let ledger = FakeLedger::new(|command| match command {
        Command::Ack { ack, .. } if ack.step == 1 => Some(Err(crate::interfaces::ProposeError::Unavailable)),
        _ => Some(Ok(success(command))),
    });
    let node = node(ledger, Limits::default());
    let messages = [1, 2].map(|step| json!({"type": "ack", "id": "a", "window": "w1", "step": step}));
    let response = node.post("/v1/messages", &json!({"token": token(60), "device": "d1", "messages": messages})).await;
    let responses: Vec<Value> = serde_json::from_str(&response.text().await.unwrap()).unwrap();
    assert_eq!(responses.iter().map(|response| &response["code"]).collect::<Vec<_>>(), ["unavailable", "unavailable"]);
    assert_eq!(node.ledger.commands().len(), 1);
}

/// Regression test: these messages used to be reported as successful.
#[actix_web::test]
async fn posts_without_owner_get_retryable_error() {
    let node = accepting_node();
    node.owners.set(None);
    let messages = json!([{"type": "visible", "visible": false}, {"type": "token", "token": token(90)}, {"type": "ping", "ref": 1}]);
    let response = node.post("/v1/messages", &json!({"token": token(60), "device": "d1", "messages": messages})).await;
    let responses: Vec<Value> = serde_json::from_str(&response.text().await.unwrap()).unwrap();
    let summary: Vec<_> = responses
        .iter()
        .map(|response| (response["type"].as_str().unwrap(), response["code"].as_str(), response["retry"].as_bool()))
        .collect();
    assert_eq!(summary, [("error", Some("unavailable"), Some(true)), ("error", Some("unavailable"), Some(true)), ("pong", None, None)]);
}

#[actix_web::test]
async fn allowed_origin_gets_cors_headers() {
    let node = accepting_node();
    let preflight = |origin: &'static str| {
        let request = reqwest::Client::new().request(reqwest::Method::OPTIONS, format!("http://{}/v1/messages", node.address));
        request.header("Origin", origin).send()
    };
    let allowed = preflight("https://app.example.com").await.unwrap();
    assert_eq!(
        (allowed.status().as_u16(), &allowed.headers()["access-control-allow-origin"]),
        (204, &"https://app.example.com".parse().unwrap())
    );
    assert_eq!(preflight("https://evil.example.com").await.unwrap().status(), 403);
    let url = format!("http://{}/v1/messages", node.address);
    let refused = reqwest::Client::new().post(url).header("Origin", "https://app.example.com").body("{}").send().await.unwrap();
    assert_eq!((refused.status().as_u16(), refused.headers().contains_key("access-control-allow-origin")), (400, true));
}

#[actix_web::test]
async fn non_reading_client_is_disconnected() {
    let mut offers_count = 0;
    let ledger = FakeLedger::new(move |command| match command {
        // Each ack triggers a large offer. The offers pile up because the client does not read.
        Command::Ack { .. } => {
            let mut action = offer("big", Scope::User, 15_000);
            offers_count += 1;
            if let Action::Offer(offer) = &mut action {
                offer.offer = offers_count;
            }
            Some(Ok(success_with(command, vec![effect(crate::session::testing::fakes::connection(1), action)])))
        }
        _ => Some(Ok(success(command))),
    });
    let limits = Limits {
        outbox_bytes_max: 200_000,
        close_timeout_ms: 300,
        write_timeout_ms: 60_000,
        messages_per_second: 100_000,
        ..Limits::default()
    };
    let node = node(ledger, limits);
    let mut stuck = TcpStream::connect(node.address).await.unwrap();
    socket2::SockRef::from(&stuck).set_recv_buffer_size(4_096).unwrap();
    let upgrade = "GET /v1/connect HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";
    stuck.write_all(upgrade.as_bytes()).await.unwrap();
    let mut head = [0; 12];
    stuck.read_exact(&mut head).await.unwrap();
    assert_eq!(&head, b"HTTP/1.1 101");
    stuck.write_all(&frame(&json!({"type": "hello", "token": token(60), "device": "d1"}).to_string())).await.unwrap();
    let acks = frame(&json!({"type": "ack", "id": "a", "window": "w1", "step": 1}).to_string());
    for _ in 0..200 {
        if stuck.write_all(&acks).await.is_err() {
            break;
        }
    }
    until("the client is disconnected", || node.departures() == [Departure::Lost]).await;
    until("the socket is freed", || node.connections.count() == 0).await;
    until("the user actor stops", || node.registry.actor_count() <= 1).await;
}

/// A text frame, masked with zeros.
fn frame(text: &str) -> Vec<u8> {
    let length = u16::try_from(text.len()).unwrap();
    let head: Vec<u8> = if length < 126 { vec![0x81, 0x80 | length as u8] } else { [&[0x81, 0xfe][..], &length.to_be_bytes()].concat() };
    [&head[..], &[0; 4], text.as_bytes()].concat()
}

#[actix_web::test]
async fn drain_sends_bye_to_all_clients() {
    let node = accepting_node();
    let mut sockets = Vec::new();
    for at in 0..50 {
        sockets.push(node.hello(&format!("d{at}")).await);
    }
    let stream = node.post("/v1/stream", &json!({"type": "hello", "token": token(60), "device": "s"})).await;
    let clients: Vec<_> = sockets
        .into_iter()
        .map(|mut socket| {
            actix_rt::spawn(async move {
                let (last, code) = end(&mut socket).await;
                // The next read sends the reply to the Close frame.
                let _ = socket.next().await;
                (last, code)
            })
        })
        .collect();
    let connections = Arc::clone(&node.connections);
    let cut_count = actix_rt::spawn(async move { connections.drain(Duration::from_secs(3), Duration::from_secs(60)).await });
    for client in clients {
        let (bye, code) = client.await.unwrap();
        assert_eq!(
            (bye["type"].as_str(), bye["code"].as_str(), bye["reconnect"].as_bool(), code),
            (Some("bye"), Some("draining"), Some(true), 1012)
        );
        assert_eq!(bye["after_ms"], 0, "a small number of clients can reconnect immediately");
    }
    assert!(stream.text().await.unwrap().contains("\"draining\""));
    assert_eq!(cut_count.await.unwrap(), 0);
    assert_eq!(node.rejection_status("X-Any", "x").await, 503);
    until("the ledger records all detaches", || node.departures().len() == 51).await;
    assert!(node.departures().iter().all(|departure| *departure == Departure::Lost));
}

#[actix_web::test]
#[ignore = "slow"]
async fn heartbeat_closes_only_silent_clients() {
    // A client has one heartbeat interval to respond. The second ping is sent only if it responded to the first.
    let node = node(FakeLedger::accepting_all(), Limits { heartbeat_ms: 3_000, close_timeout_ms: 200, ..Limits::default() });
    let mut responsive = node.hello("d1").await;
    // This client never reads, so it never responds to a ping.
    let _silent = node.hello("d2").await;
    let reading = actix_rt::spawn(async move {
        let mut pings = 0;
        while pings < 2 {
            if let Message::Ping(_) = next(&mut responsive).await {
                pings += 1;
            }
        }
        responsive
    });
    until("the silent client is disconnected", || node.departures() == [Departure::Lost]).await;
    let mut responsive = reading.await.unwrap();
    send(&mut responsive, &json!({"type": "ping"})).await;
    assert_eq!(receive(&mut responsive).await["type"], "pong");
}
