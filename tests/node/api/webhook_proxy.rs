//! Webhooks through a forward proxy. Every URL here points to a loopback port of the test.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};

use super::self_signed;
use crate::support::api::Api;
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::Settings;
use crate::support::received::Received;
use crate::support::wait;

/// A proxy with Basic authentication. It connects only to one receiver, whatever the request names.
struct Proxy {
    port: u16,
    request_lines: Arc<Mutex<Vec<String>>>,
}

impl Proxy {
    async fn start(receiver: SocketAddr) -> Proxy {
        let (listener, address) = listen().await;
        let request_lines = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&request_lines);
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(forward(client, receiver, Arc::clone(&seen)));
            }
        });
        Proxy { port: address.port(), request_lines }
    }

    fn url(&self, password: &str) -> String {
        format!("http://ann:{password}@127.0.0.1:{}", self.port)
    }

    fn request_lines(&self) -> Vec<String> {
        self.request_lines.lock().expect("no holder panics").clone()
    }
}

async fn forward(client: TcpStream, receiver: SocketAddr, seen: Arc<Mutex<Vec<String>>>) -> std::io::Result<()> {
    let (mut client, mut head) = (BufReader::new(client), String::new());
    while !head.ends_with("\r\n\r\n") && client.read_line(&mut head).await? > 0 {}
    seen.lock().expect("no holder panics").extend(head.lines().next().map(str::to_owned));
    if !head.contains(&format!("Basic {}", STANDARD.encode("ann:hunter2@work"))) {
        return client.write_all(b"HTTP/1.1 407 Proxy Authentication Required\r\ncontent-length: 0\r\n\r\n").await;
    }
    let mut upstream = TcpStream::connect(receiver).await?;
    if head.starts_with("CONNECT ") {
        client.write_all(b"HTTP/1.1 200 Connection established\r\n\r\n").await?;
    } else {
        upstream.write_all(head.as_bytes()).await?;
    }
    tokio::io::copy_bidirectional(&mut client, &mut upstream).await.map(drop)
}

async fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("a bound address");
    (listener, address)
}

async fn accept(listener: &TcpListener) -> TcpStream {
    wait::within("a webhook request", listener.accept()).await.expect("a connection").0
}

async fn start(settings: Settings, host: Host) -> Member {
    let mut member = Member::new("n1", settings.with("node.storage", "memory").with("log.level", "debug"), host);
    member.start(&["serve"]);
    wait::until("the node is ready", || std::future::ready(member.is_ready_now().then_some(()))).await;
    member
}

/// Points a webhook to `url` and returns the result of a test message.
async fn send_test(api: &Api, url: &str) -> Value {
    api.send(api.request(Method::PUT, "/v1/webhooks/crm").json(&json!({"url": url}))).await.ok(200);
    api.post("/v1/webhooks/crm/test", &json!({})).await.ok(200)
}

#[tokio::test]
async fn webhooks_use_the_configured_proxy() {
    let (receiver, address) = listen().await;
    let proxy = Proxy::start(address).await;
    let (tls, certificate) = self_signed::acceptor();
    let trusted = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(trusted.path(), certificate).expect("a writable file");
    let host = Host::on_loopback().with("SSL_CERT_FILE", trusted.path().to_str().expect("a UTF-8 path")).with("NO_PROXY", "127.0.0.1");
    let member = start(Settings::new().with("webhooks.proxy", &proxy.url("hunter2%40work")), host).await;
    let (api, secure, plain) = (member.admin(), format!("https://{address}/engage"), format!("http://{address}/engage"));

    let (result, ()) = tokio::join!(send_test(&api, &secure), async {
        let mut received = Received::read(tls.accept(accept(&receiver).await).await.expect("a TLS handshake")).await;
        assert!(received.head.contains("webhook-signature") && !received.head.contains("Basic"), "{}", received.head);
        received.respond(204).await;
    });
    assert_eq!(result["delivered"], true, "{result}");
    let (result, ()) = tokio::join!(send_test(&api, &plain), async { Received::read(accept(&receiver).await).await.respond(204).await });
    assert_eq!(result["delivered"], true, "{result}");

    assert_eq!(proxy.request_lines(), [format!("CONNECT {address} HTTP/1.1"), format!("POST {plain} HTTP/1.1")]);
    let log = member.log();
    assert!(log.contains("webhooks ignore NO_PROXY") && !log.contains("hunter2"), "{log}");
}

#[tokio::test]
async fn proxy_failure_is_reported_without_credentials() {
    let (_receiver, address) = listen().await;
    let proxy = Proxy::start(address).await;
    let host = Host::on_loopback().with("SSL_CERT_FILE", concat!(env!("CARGO_MANIFEST_DIR"), "/src/http/test_tls/cert.pem"));
    let member = start(Settings::new().with("webhooks.proxy", &proxy.url("hunter2-expired")), host).await;
    let error = send_test(&member.admin(), &format!("https://{address}/engage")).await["error"].to_string();
    assert!(error.contains(&format!("proxy http://127.0.0.1:{}", proxy.port)) && error.contains("authorization required"), "{error}");
    assert!(!error.contains("hunter2") && !member.log().contains("hunter2"), "{error}");
}

#[tokio::test]
async fn proxy_variables_only_log_a_hint() {
    let (receiver, address) = listen().await;
    let proxy = Proxy::start(address).await;
    let proxy_url = proxy.url("hunter2%40work");
    let member = start(Settings::new(), Host::on_loopback().with("HTTPS_PROXY", &proxy_url).with("HTTP_PROXY", &proxy_url)).await;
    let (api, url) = (member.admin(), format!("http://{address}/engage"));
    let (result, ()) = tokio::join!(send_test(&api, &url), async { Received::read(accept(&receiver).await).await.respond(204).await });
    assert_eq!(result["delivered"], true, "{result}");
    assert_eq!(proxy.request_lines(), Vec::<String>::new());
    let log = member.log();
    assert!(log.contains("webhooks ignore HTTPS_PROXY; set webhooks.proxy") && !log.contains("hunter2"), "{log}");
}
