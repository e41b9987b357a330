//! Webhooks deliver every outcome in order, and retry the requests that the receiver rejects.

use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::nodes::common;
use crate::support::api::{Api, engagement};
use crate::support::host::Host;
use crate::support::member::Member;
use crate::support::node::{ADMIN_KEY, Node, Settings};
use crate::support::received::Received;
use crate::support::runner::run;
use crate::support::{fresh, wait};

/// A mock webhook receiver. It responds with each of `statuses` in turn, and then with 204.
struct Receiver {
    listener: TcpListener,
    statuses: Vec<u16>,
}

impl Receiver {
    async fn with_statuses(statuses: &[u16]) -> Receiver {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        Receiver { listener, statuses: statuses.iter().rev().copied().collect() }
    }

    fn url(&self) -> String {
        format!("http://{}/engage", self.listener.local_addr().expect("a bound address"))
    }

    /// Responds to the next request, and returns the kinds of its outcomes.
    async fn next(&mut self) -> Vec<String> {
        let (socket, _) = wait::within("a webhook request", self.listener.accept()).await.expect("a connection");
        let mut received = Received::read(socket).await;
        received.respond(self.statuses.pop().unwrap_or(204)).await;
        let message: Value = serde_json::from_slice(&received.body).expect("valid JSON");
        let outcomes = message["data"].as_array().expect("outcomes").iter();
        outcomes.map(|outcome| outcome["outcome"].as_str().expect("an outcome kind").to_owned()).collect()
    }
}

#[tokio::test]
async fn rejected_request_is_retried_before_later_outcomes() {
    let (api, user, survey) = (Api::admin(common()), fresh("user"), fresh("survey"));
    let mut receiver = Receiver::with_statuses(&[500]).await;
    let path = format!("/v1/webhooks/{}", fresh("hook"));
    let hook = json!({"url": receiver.url(), "campaigns": [survey], "batch": 1});
    let put = || api.send(api.request(Method::PUT, &path).json(&hook));
    put().await.ok(200);
    api.queue_plain(&user, &survey).await;
    api.delete(&engagement(&user, &survey)).await.ok(200);
    assert_eq!(receiver.next().await, ["published"]);
    let failing = || async { Some(api.get(&path).await.ok(200)).filter(|hook| hook["state"] == "failing") };
    let failing = wait::until("the webhook is failing", failing).await;
    assert_eq!((&failing["tries"], &failing["error"]), (&json!(1), &json!("receiver responded with 500")));
    // The retry would wait several seconds. Another PUT triggers it immediately.
    put().await.ok(200);
    assert_eq!([receiver.next().await, receiver.next().await].concat(), ["published", "withdrawn"]);
    let done = || async { Some(api.get(&path).await.ok(200)).filter(|hook| hook["state"] == "active" && hook["sent"] == 2) };
    wait::until("the webhook has sent both outcomes", done).await;
    assert_eq!(api.delete(&path).await.status, 204);
}

#[tokio::test]
async fn ended_webhook_keeps_its_secret_across_cluster_secret_rotation() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("secret");
    let (old, new) = ("the-old-secret-of-the-nodes-0123456789abcdef", "the-new-secret-of-the-nodes-fedcba9876543210");
    std::fs::write(&file, old).expect("the file can be written");
    let node = Node::start(Settings::new().with("cluster.secret_file", file.to_str().expect("a UTF-8 path")));
    let api = Api::admin(&node);
    let mut receiver = Receiver::with_statuses(&[410]).await;
    api.send(api.request(Method::PUT, "/v1/webhooks/crm").json(&json!({"url": receiver.url(), "batch": 1}))).await.ok(200);
    api.queue_plain(&fresh("user"), "survey").await;
    receiver.next().await;
    let ended = || async { Some(api.get("/v1/webhooks/crm").await.ok(200)).filter(|hook| hook["state"] == "ended") };
    wait::until("the webhook has ended", ended).await;

    // Rotate the cluster secret: first both secrets are valid, then only the new one.
    let is_logged = |part: &'static str, times: usize| {
        let node = &node;
        move || std::future::ready((node.log().matches(part).count() >= times).then_some(()))
    };
    std::fs::write(&file, format!("{new}\n{old}")).expect("the file can be written");
    node.send_sighup();
    wait::until("the webhook's secret is re-encrypted", is_logged("re-encrypted with the current cluster secrets", 1)).await;
    std::fs::write(&file, new).expect("the file can be written");
    node.send_sighup();
    wait::until("the old cluster secret is removed", is_logged("files reloaded", 2)).await;
    let empty = json!({});
    let (result, _) = tokio::join!(api.post("/v1/webhooks/crm/test", &empty), receiver.next());
    assert_eq!(result.ok(200)["delivered"], true);
}

#[tokio::test]
async fn url_is_hidden_and_survives_a_round_trip() {
    const CREDENTIAL: &str = "Zq7xW2mKv9Lr4TbN";
    let node = Node::start(Settings::new());
    let (api, path) = (Api::admin(&node), "/v1/webhooks/crm");
    let receiver = Receiver::with_statuses(&[]).await;
    let put = async |url: &str| api.send(api.request(Method::PUT, path).json(&json!({"url": url}))).await;
    let masked = receiver.url().replace("/engage", "/…");
    assert_eq!(put(&format!("{}/{CREDENTIAL}?key={CREDENTIAL}", receiver.url())).await.ok(200)["url"], masked);
    assert_eq!(api.get(path).await.ok(200)["url"], masked);
    put(&masked).await.ok(200);
    put(&format!("{masked}/v2")).await.problem(400, "bad_request");

    let receive = async {
        let (socket, _) = wait::within("a webhook request", receiver.listener.accept()).await.expect("a connection");
        let mut received = Received::read(socket).await;
        received.respond(204).await;
        received.head
    };
    let empty = json!({});
    let (_, head) = tokio::join!(api.post("/v1/webhooks/crm/test", &empty), receive);
    assert!(head.starts_with(&format!("POST /engage/{CREDENTIAL}?key={CREDENTIAL} ")) && head.contains("webhook-signature"), "{head}");

    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("backup.engage");
    run(&["backup", file.to_str().expect("a UTF-8 path"), "--url", &node.url(), "--key", ADMIN_KEY], &[]).succeeds();
    let backup = String::from_utf8_lossy(&std::fs::read(&file).expect("the backup can be read")).into_owned();
    for text in [backup, api.get("/v1/webhooks").await.text, api.get("/v1/audit").await.text, node.log()] {
        assert!(!text.contains(CREDENTIAL));
    }
}

#[tokio::test]
async fn state_gauge_follows_the_webhook() {
    let (api, name, survey) = (Api::admin(common()), fresh("hook"), fresh("survey"));
    let mut receiver = Receiver::with_statuses(&[410]).await;
    let (path, hook) = (format!("/v1/webhooks/{name}"), json!({"url": receiver.url(), "campaigns": [survey]}));
    let put = || api.send(api.request(Method::PUT, &path).json(&hook));
    put().await.ok(200);
    until_gauge_shows(&api, &name, &["active"]).await;

    api.queue_plain(&fresh("user"), &survey).await;
    let (socket, _) = wait::within("a webhook request", receiver.listener.accept()).await.expect("a connection");
    Received::read(socket).await.respond_with(429, "retry-after: 7200\r\n", &[]).await;
    until_gauge_shows(&api, &name, &["throttled"]).await;

    put().await.ok(200);
    receiver.next().await;
    until_gauge_shows(&api, &name, &["ended"]).await;

    assert_eq!(api.delete(&path).await.status, 204);
    until_gauge_shows(&api, &name, &[]).await;
}

/// Waits until exactly the `expected` states of a webhook have the value 1.
async fn until_gauge_shows(api: &Api, name: &str, expected: &[&str]) {
    let prefix = &format!("engage_webhook_state{{webhook=\"{name}\",state=\"");
    let is_shown = || async move {
        let metrics = api.get("/metrics").await.text;
        let states: Vec<&str> = metrics.lines().filter_map(|line| line.strip_prefix(prefix.as_str())?.strip_suffix("\"} 1")).collect();
        (states == expected).then_some(())
    };
    wait::until(&format!("the gauge shows {expected:?}"), is_shown).await;
}

/// Minimal containers have no CA certificates, and plain HTTP does not need any.
#[tokio::test]
async fn only_https_webhooks_need_ca_certificates() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let trusted = folder.path().join("trusted.pem");
    std::fs::write(&trusted, "").expect("the file can be written");
    let host = Host::on_loopback().with("SSL_CERT_FILE", trusted.to_str().expect("a UTF-8 path"));
    let mut member = Member::new("n1", Settings::new(), host);
    member.start(&["serve"]);
    wait::until("the node is ready", || std::future::ready(member.is_ready_now().then_some(()))).await;

    let api = member.admin();
    let mut receiver = Receiver::with_statuses(&[]).await;
    let closing_listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let secure = format!("https://{}/engage", closing_listener.local_addr().expect("a bound address"));
    tokio::spawn(async move { while closing_listener.accept().await.is_ok() {} });
    for (name, url) in [("plain", receiver.url()), ("secure", secure)] {
        api.send(api.request(Method::PUT, &format!("/v1/webhooks/{name}")).json(&json!({"url": url}))).await.ok(200);
    }
    let empty = json!({});
    let error = async || api.post("/v1/webhooks/secure/test", &empty).await.ok(200)["error"].to_string();
    let before = error().await;
    assert!(before.contains("No CA certificates"), "{before}");
    let (result, _) = tokio::join!(api.post("/v1/webhooks/plain/test", &empty), receiver.next());
    assert_eq!(result.ok(200)["delivered"], true);
    std::fs::copy(concat!(env!("CARGO_MANIFEST_DIR"), "/src/http/test_tls/cert.pem"), &trusted).expect("the certificate can be copied");
    let after = error().await;
    assert!(after.contains("error sending request"), "with a CA certificate installed, the node tries to connect: {after}");
}
