//! TLS on the HTTP port: `https`, `wss`, and clients that do not use TLS.

use std::sync::OnceLock;

use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{self, Message};
use tokio_tungstenite::{Connector, MaybeTlsStream, WebSocketStream, client_async_tls_with_config};

use crate::certificates::{Authority, text};
use crate::expected::expected_result;
use crate::nodes::{dedicated, settings};
use crate::raw::Raw;
use crate::support::device::unbatch;
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::ADMIN_KEY;
use crate::support::token::{SECRET, token};
use crate::support::wait::{self, within};
use crate::support::{fresh, runner};

/// A node that serves TLS.
struct TlsNode {
    member: Member,
    authority: Authority,
    _dir: tempfile::TempDir,
}

async fn tls_node() -> &'static TlsNode {
    static NODE: OnceLock<TlsNode> = OnceLock::new();
    let node = NODE.get_or_init(|| {
        let (dir, authority) = (tempfile::tempdir().expect("a temporary directory"), Authority::new());
        let files = authority.issue(dir.path());
        let settings = settings().with("http.tls_cert", text(&files.cert)).with("http.tls_key", text(&files.key));
        let mut member = Member::new("n1", settings, Host::on_loopback());
        member.start(&["serve"]);
        TlsNode { member, authority, _dir: dir }
    });
    let client = https(&node.authority);
    let is_ready = || async {
        let response = client.get(format!("https://{}/readyz", node.member.address().0)).send().await;
        response.ok().filter(|response| response.status() == 200).map(drop)
    };
    wait::until("the node is ready", is_ready).await;
    node
}

fn https(authority: &Authority) -> reqwest::Client {
    let config = authority.client();
    reqwest::Client::builder().no_proxy().tls_backend_preconfigured((*config).clone()).build().expect("a client can be built")
}

type Socket = WebSocketStream<MaybeTlsStream<TcpStream>>;

async fn wss(node: &TlsNode, authority: &Authority) -> Result<Socket, tungstenite::Error> {
    let address = node.member.address().0;
    let stream = TcpStream::connect(&address).await.expect("the node accepts");
    let mut request = format!("wss://{address}/v1/connect").into_client_request().expect("a request");
    request.headers_mut().insert("sec-websocket-protocol", "engage.v1.json".parse().expect("a value"));
    let connector = Connector::Rustls(authority.client());
    within("the upgrade", client_async_tls_with_config(request, stream, None, Some(connector))).await.map(|(socket, _)| socket)
}

async fn next(socket: &mut Socket) -> Vec<Value> {
    loop {
        match within("a message", socket.next()).await {
            Some(Ok(Message::Text(text))) => return unbatch(text.as_str()),
            Some(Ok(Message::Ping(_))) => {}
            other => panic!("{other:?}"),
        }
    }
}

#[tokio::test]
async fn client_that_trusts_the_ca_can_use_https_and_wss() {
    let expected = expected_result("accepted");
    let node = tls_node().await;
    let (user, url) = (fresh("user"), format!("https://{}", node.member.address().0));
    let publish = https(&node.authority).post(format!("{url}/v1/users/{user}/engagements")).bearer_auth(ADMIN_KEY);
    let response = publish.json(&json!({"id": "x", "payload": {"over": "tls"}})).send().await.expect("the node responds");
    assert_eq!(response.status().as_u16(), 201, "{}", expected.text());
    let mut socket = wss(node, &node.authority).await.expect("the upgrade is accepted");
    let hello = json!({"type": "hello", "token": token(&user), "device": "d1"});
    socket.send(Message::text(hello.to_string())).await.expect("the hello is sent");
    let mut messages = Vec::new();
    while !messages.iter().any(|message: &Value| message["type"] == "caught_up") {
        messages.extend(next(&mut socket).await);
    }
    let offer = messages.iter().find(|message| message["type"] == "offer").expect("an offer");
    let ack = json!({"type": "ack", "id": "x", "window": offer["window"], "step": 1});
    socket.send(Message::text(ack.to_string())).await.expect("the ack is sent");
    assert_eq!(next(&mut socket).await[0]["state"], "completed");
    // The CLI uses the system's trusted certificates.
    let dir = tempfile::tempdir().expect("a temporary directory");
    let trusted = dir.path().join("ca.pem");
    std::fs::write(&trusted, node.authority.pem()).expect("a file can be written");
    runner::run(&["status", "--url", &url, "--key", ADMIN_KEY], &[("SSL_CERT_FILE", text(&trusted))]).succeeds();
}

#[tokio::test]
async fn clients_reject_an_untrusted_certificate() {
    let expected = expected_result("exit 1");
    let node = tls_node().await;
    let other_ca = Authority::new();
    let url = format!("https://{}", node.member.address().0);
    assert!(https(&other_ca).get(format!("{url}/healthz")).send().await.is_err());
    assert!(wss(node, &other_ca).await.is_err());
    let dir = tempfile::tempdir().expect("a temporary directory");
    let trusted = dir.path().join("ca.pem");
    std::fs::write(&trusted, other_ca.pem()).expect("a file can be written");
    let output = runner::run(&["status", "--url", &url, "--key", ADMIN_KEY], &[("SSL_CERT_FILE", text(&trusted))]);
    expected.assert_exit(&output, &["certificate"]);
    assert!(!output.stderr.contains(ADMIN_KEY), "{}", output.stderr);
}

#[tokio::test]
async fn plain_http_on_tls_port_gets_no_response() {
    let expected = expected_result("closed");
    let node = tls_node().await;
    for request in ["GET /healthz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"] {
        let mut raw = Raw::to(&node.member.address().0).await;
        raw.send(request).await;
        let rest = raw.read_to_string().await;
        assert!(!rest.contains("HTTP"), "{}: {rest:?}", expected.text());
    }
}

#[tokio::test]
async fn stalled_tls_handshake_is_closed() {
    let expected = expected_result("closed");
    let node = tls_node().await;
    let mut raw = Raw::to(&node.member.address().0).await;
    raw.send(b"\x16\x03\x01\x02\x00\x01").await;
    assert_eq!(raw.read_to_string().await, "", "{}", expected.text());
}

#[tokio::test]
async fn backup_connects_to_every_node_over_tls() {
    let expected = expected_result("exit 0");
    let (dir, authority) = (tempfile::tempdir().expect("a temporary directory"), Authority::new());
    let files = authority.issue(dir.path());
    let settings =
        settings().with("http.tls_cert", text(&files.cert)).with("http.tls_key", text(&files.key)).with("cluster.secret", SECRET);
    let client = https(&authority);
    let mut nodes = ["n1", "n2"].map(|name| Member::new(name, settings.clone(), Host::on_loopback()));
    let bootstrap_address = nodes[0].cluster_address();
    for (node, arguments) in nodes.iter_mut().zip([&["serve"][..], &["join", &bootstrap_address]]) {
        node.start(arguments);
        let url = format!("https://{}/readyz", node.address().0);
        let is_ready = || async { client.get(&url).send().await.ok().filter(|response| response.status() == 200).map(drop) };
        wait::until("the node is ready", is_ready).await;
    }
    // There is only one shard, so one of these backups has to contact the other node.
    for node in &nodes {
        let (file, url) = (dir.path().join(&node.name), format!("https://{}", node.address().0));
        let output = runner::run(&["backup", text(&file), "--url", &url, "--key", ADMIN_KEY], &[("SSL_CERT_FILE", text(&files.ca))]);
        expected.assert_exit(&output, &["verified"]);
    }
}

#[tokio::test]
async fn backup_explains_that_only_some_nodes_have_tls() {
    let expected = expected_result("exit 1");
    let (dir, authority) = (tempfile::tempdir().expect("a temporary directory"), Authority::new());
    let files = authority.issue(dir.path());
    let plain = settings().with("cluster.secret", SECRET).with("cluster.shards", "2");
    let secure = plain.clone().with("http.tls_cert", text(&files.cert)).with("http.tls_key", text(&files.key));
    let (mut n1, mut n2) = (Member::new("n1", plain, Host::on_loopback()), Member::new("n2", secure, Host::on_loopback()));
    n1.start(&["serve"]);
    wait::until("n1 is ready", || std::future::ready(n1.is_ready_now().then_some(()))).await;
    n2.start(&["join", &n1.cluster_address()]);
    let each_leads_one = |status: &Value| status["nodes"].as_array().is_some_and(|nodes| nodes.iter().all(|node| node["leaders"] == 1));
    wait::until("each node leads a shard", || async { Some(n1.admin().get("/v1/cluster").await.ok(200)).filter(each_leads_one) }).await;

    for url in [format!("http://{}", n1.address().0), format!("https://{}", n2.address().0)] {
        let file = dir.path().join("engage.backup");
        let output = runner::run(&["backup", text(&file), "--url", &url, "--key", ADMIN_KEY], &[("SSL_CERT_FILE", text(&files.ca))]);
        expected.assert_exit(&output, &["only some nodes have HTTP TLS"]);
    }
}

/// Runs the health check of the container image against a port.
fn passes_image_health_check(address: &str) -> bool {
    let (_, check) = include_str!("../../Dockerfile").split_once("HEALTHCHECK").expect("the image has a health check");
    let command = check.split_once("CMD ").and_then(|(_, rest)| rest.lines().next()).expect("the check has a command");
    let port = address.rsplit(':').next().expect("a port");
    let command: Vec<String> = serde_json::from_str(&command.replace("7400", port)).expect("the command is a JSON list");
    std::process::Command::new(&command[0]).args(&command[1..]).output().expect("the check runs").status.success()
}

#[tokio::test]
async fn image_health_check_passes_with_and_without_tls() {
    let expected = expected_result("exit 0");
    assert!(passes_image_health_check(&tls_node().await.member.address().0), "{}", expected.text());
    let mut plain = dedicated(&[]);
    assert!(passes_image_health_check(&plain.address()), "{}", expected.text());
    plain.kill();
    assert!(!passes_image_health_check(&plain.address()));
}
