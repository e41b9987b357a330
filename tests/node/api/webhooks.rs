//! Webhooks: a receiver gets everything, in order, also what it refused at first.

use reqwest::Method;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::nodes::common;
use crate::support::api::{Api, engagement};
use crate::support::member::Member;
use crate::support::node::{Node, Settings};
use crate::support::received::Received;
use crate::support::seat::Seat;
use crate::support::{fresh, wait};

/// A program that gets messages, and answers one after the other with the next status; when there is none left, with 204.
struct Receiver {
    listener: TcpListener,
    statuses: Vec<u16>,
}

impl Receiver {
    async fn answering(statuses: &[u16]) -> Receiver {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        Receiver { listener, statuses: statuses.iter().rev().copied().collect() }
    }

    fn url(&self) -> String {
        format!("http://{}/engage", self.listener.local_addr().expect("it listens"))
    }

    /// What became of deliveries, by the next message.
    async fn next(&mut self) -> Vec<String> {
        let (socket, _) = wait::within("a webhook request", self.listener.accept()).await.expect("a message comes");
        let mut received = Received::read(socket).await;
        received.answer(self.statuses.pop().unwrap_or(204)).await;
        let message: Value = serde_json::from_slice(&received.body).expect("it is JSON");
        let outcomes = message["data"].as_array().expect("outcomes").iter();
        outcomes.map(|outcome| outcome["outcome"].as_str().expect("a word").to_owned()).collect()
    }
}

#[tokio::test]
async fn what_a_receiver_refuses_comes_again_before_what_follows() {
    let (api, user, survey) = (Api::admin(common()), fresh("user"), fresh("survey"));
    let mut receiver = Receiver::answering(&[500]).await;
    let path = format!("/v1/webhooks/{}", fresh("hook"));
    let hook = json!({"url": receiver.url(), "campaigns": [survey], "batch": 1});
    let put = || api.send(api.request(Method::PUT, &path).json(&hook));
    put().await.ok(200);
    api.queue_plain(&user, &survey).await;
    api.delete(&engagement(&user, &survey)).await.ok(200);
    assert_eq!(receiver.next().await, ["published"]);
    let failing = || async { Some(api.get(&path).await.ok(200)).filter(|hook| hook["state"] == "failing") };
    let failing = wait::until("the hook says that it fails", failing).await;
    assert_eq!((&failing["tries"], &failing["error"]), (&json!(1), &json!("receiver responded with 500")));
    // It would wait for some seconds. Made again, it tries at once.
    put().await.ok(200);
    assert_eq!([receiver.next().await, receiver.next().await].concat(), ["published", "withdrawn"]);
    let done = || async { Some(api.get(&path).await.ok(200)).filter(|hook| hook["state"] == "active" && hook["sent"] == 2) };
    wait::until("the hook says that all has arrived", done).await;
    assert_eq!(api.delete(&path).await.status, 204);
}

#[tokio::test]
async fn a_webhook_that_has_ended_keeps_its_secret_when_that_of_the_cluster_changes() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let file = folder.path().join("secret");
    let (old, new) = ("the-old-secret-of-the-nodes-0123456789abcdef", "the-new-secret-of-the-nodes-fedcba9876543210");
    std::fs::write(&file, old).expect("it can be written");
    let node = Node::start(Settings::new().with("cluster.secret_file", file.to_str().expect("a path of UTF-8")));
    let api = Api::admin(&node);
    let mut receiver = Receiver::answering(&[410]).await;
    api.send(api.request(Method::PUT, "/v1/webhooks/crm").json(&json!({"url": receiver.url(), "batch": 1}))).await.ok(200);
    api.queue_plain(&fresh("user"), "survey").await;
    receiver.next().await;
    let ended = || async { Some(api.get("/v1/webhooks/crm").await.ok(200)).filter(|hook| hook["state"] == "ended") };
    wait::until("the hook has ended", ended).await;

    // Both hold for a while, then the new one alone.
    let told = |part: &'static str, times: usize| {
        let node = &node;
        move || std::future::ready((node.log().matches(part).count() >= times).then_some(()))
    };
    std::fs::write(&file, format!("{new}\n{old}")).expect("it can be written");
    node.hang_up();
    wait::until("its secret is encrypted anew", told("re-encrypted with the current cluster secrets", 1)).await;
    std::fs::write(&file, new).expect("it can be written");
    node.hang_up();
    wait::until("the old one is gone", told("files reloaded", 2)).await;
    let nothing = json!({});
    let (tried, _) = tokio::join!(api.post("/v1/webhooks/crm/test", &nothing), receiver.next());
    assert_eq!(tried.ok(200)["delivered"], true);
}

#[tokio::test]
async fn state_gauge_follows_the_webhook() {
    let (api, name, survey) = (Api::admin(common()), fresh("hook"), fresh("survey"));
    let mut receiver = Receiver::answering(&[410]).await;
    let (path, hook) = (format!("/v1/webhooks/{name}"), json!({"url": receiver.url(), "campaigns": [survey]}));
    let put = || api.send(api.request(Method::PUT, &path).json(&hook));
    put().await.ok(200);
    until_gauge_shows(&api, &name, &["active"]).await;

    api.queue_plain(&fresh("user"), &survey).await;
    let (socket, _) = wait::within("a webhook request", receiver.listener.accept()).await.expect("a connection");
    Received::read(socket).await.answer_with(429, "retry-after: 7200\r\n", &[]).await;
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

/// As in a small container. Without TLS they are of no use.
#[tokio::test]
async fn a_machine_without_certificates_sends_without_tls_and_with_it_once_some_are_installed() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let trusted = folder.path().join("trusted.pem");
    std::fs::write(&trusted, "").expect("it can be written");
    let seat = Seat::on_loopback().with("SSL_CERT_FILE", trusted.to_str().expect("a path of UTF-8"));
    let mut member = Member::new("n1", Settings::new(), seat);
    member.start(&["serve"]);
    wait::until("the node is ready", || std::future::ready(member.is_ready_now().then_some(()))).await;

    let api = member.admin();
    let mut receiver = Receiver::answering(&[]).await;
    let hangs_up = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let secure = format!("https://{}/engage", hangs_up.local_addr().expect("it listens"));
    tokio::spawn(async move { while hangs_up.accept().await.is_ok() {} });
    for (name, url) in [("plain", receiver.url()), ("secure", secure)] {
        api.send(api.request(Method::PUT, &format!("/v1/webhooks/{name}")).json(&json!({"url": url}))).await.ok(200);
    }
    let nothing = json!({});
    let error = async || api.post("/v1/webhooks/secure/test", &nothing).await.ok(200)["error"].to_string();
    let before = error().await;
    assert!(before.contains("No CA certificates"), "{before}");
    let (tried, _) = tokio::join!(api.post("/v1/webhooks/plain/test", &nothing), receiver.next());
    assert_eq!(tried.ok(200)["delivered"], true);
    std::fs::copy(concat!(env!("CARGO_MANIFEST_DIR"), "/src/http/test_tls/cert.pem"), &trusted).expect("it can be copied");
    let after = error().await;
    assert!(after.contains("error sending request"), "it connects now: {after}");
}
