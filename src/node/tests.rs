//! Tests of a whole node: first start, persistence, joining and graceful shutdown.

use rustix::process::{Signal, getpid, kill_process};
use serde_json::{Value, json};
use std::path::Path;
use std::time::Duration;

use super::joining::JoinTransport as _;
use super::seeds::Seeds;
use super::wiring::LinkKeys;
use super::*;
use crate::cluster::links::NodeInfo;
use crate::config::{Span, Storage};
use crate::interfaces::peers::NodeId;
use crate::shard::Home;
use crate::util::clock;
use crate::util::clock::testing::SteppedTime;

fn config(dir: &Path, storage: Storage) -> Config {
    let mut config = Config::default();
    config.node.data_dir = dir.join("data");
    config.node.storage = storage;
    config.http.listen.set_port(0);
    config.http.workers = 2;
    config.cluster.shards = 2;
    config.check().unwrap();
    config
}

/// Probes the seeds until `count` members respond. A single probe gives up after 500 ms.
async fn wait_for_hosts(seeds: &Seeds, count: usize) -> Vec<NodeInfo> {
    let probing = async {
        loop {
            let hosts = seeds.hosts().await;
            if hosts.len() == count {
                return hosts;
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(60), probing).await.expect("the members respond")
}

/// An API client that uses the node's own key.
struct Caller {
    http: reqwest::Client,
    url: String,
    key: String,
}

impl Caller {
    fn new(node: &Node) -> Caller {
        // reqwest needs a crypto provider even without TLS. Another test may have installed it already.
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let key = node.config().auth.api_keys[0].key.expose().to_owned();
        Caller { http: reqwest::Client::new(), url: node.url(), key }
    }

    async fn publish(&self, user: &str, id: &str) -> (u16, Value) {
        let body = json!({ "id": id, "payload": { "text": "hello" } });
        let request = self.http.post(format!("{}/v1/users/{user}/engagements", self.url)).json(&body);
        self.send(request).await
    }

    async fn get(&self, path: &str) -> (u16, Value) {
        self.send(self.http.get(format!("{}{path}", self.url))).await
    }

    async fn send(&self, request: reqwest::RequestBuilder) -> (u16, Value) {
        let response = request.bearer_auth(&self.key).send().await.unwrap();
        (response.status().as_u16(), serde_json::from_str(&response.text().await.unwrap()).unwrap_or_default())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn fresh_node_starts_and_serves() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(config(dir.path(), Storage::Memory)).await.unwrap();
    assert!(matches!(node.secrets(), secrets::Origin::Created(_)));
    let caller = Caller::new(&node);
    assert_eq!(caller.get("/readyz").await, (200, json!({ "status": "ready" })));
    let (status, published) = caller.publish("u1", "tour").await;
    assert_eq!((status, &published["status"]), (201, &json!("queued")));
    assert_eq!(caller.publish("u1", "tour").await.0, 200);
    assert_eq!(caller.get("/v1/users/u1").await.1["owner"], "n1");
    assert_eq!(caller.get("/v1/nothing").await.1["code"], "not_found");
    let (status, cluster) = caller.get("/v1/cluster").await;
    assert_eq!((status, &cluster["nodes"][0]["name"], &cluster["nodes"][0]["state"]), (200, &json!("n1"), &json!("ready")));
    assert_eq!((&cluster["nodes"][0]["leaders"], &cluster["shards"][1]["leader"]), (&json!(2), &json!("n1")));
    let unauthorized = Caller { key: "not-the-key-of-this-node".to_owned(), ..caller };
    assert_eq!(unauthorized.get("/v1/users/u1").await.1["code"], "unauthorized");
    node.stop().await;
    assert!(!dir.path().join("data/log").exists(), "in-memory storage writes only the secrets");
}

#[tokio::test(flavor = "multi_thread")]
async fn restart_keeps_identity_secrets_and_deliveries() {
    let dir = tempfile::tempdir().unwrap();
    let first = Node::start(config(dir.path(), Storage::Disk)).await.unwrap();
    let (cluster_id, caller) = (first.cluster_id().to_owned(), Caller::new(&first));
    for user in ["u1", "u2", "u3", "u4"] {
        assert_eq!(caller.publish(user, "tour").await.0, 201);
    }
    first.stop().await;

    let second = Node::start(config(dir.path(), Storage::Disk)).await.unwrap();
    assert!(matches!(second.secrets(), secrets::Origin::Kept(_)));
    assert_eq!(second.cluster_id(), cluster_id);
    let caller = Caller { key: caller.key, ..Caller::new(&second) };
    for user in ["u1", "u2", "u3", "u4"] {
        let (status, deliveries) = caller.get(&format!("/v1/users/{user}/engagements")).await;
        assert_eq!((status, &deliveries["deliveries"][0]["state"]), (200, &json!("queued")));
    }
    second.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_cannot_share_data_dir_or_address() {
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(config(dir.path(), Storage::Disk)).await.unwrap();
    let error = Node::start(config(dir.path(), Storage::Disk)).await.err().unwrap().to_string();
    assert!(error.contains("in use by another process"), "{error}");
    let other = tempfile::tempdir().unwrap();
    let mut same_address = config(other.path(), Storage::Memory);
    same_address.http.listen = node.address();
    let error = Node::start(same_address).await.err().unwrap().to_string();
    assert!(error.contains(&node.address().to_string()), "{error}");
    node.stop().await;
}

#[tokio::test]
async fn restored_data_does_not_yield_to_old_cluster() {
    let [old, restored] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let member = Node::start(config(old.path(), Storage::Memory)).await.unwrap();
    let mut config = config(restored.path(), Storage::Disk);
    config.cluster.secret = member.config().cluster.secret.clone();
    // Create the state that a restore leaves behind.
    drop(Home::open(Some(&config.node.data_dir)).unwrap().found(2).unwrap());
    // The join probes the member once, for 500 ms. The member runs on other threads, which may stall.
    let time = SteppedTime::start(10);
    let error = Node::join(config, &[member.cluster_address().to_string()], |_| {}).await.err().unwrap();
    drop(time);
    assert!(matches!(error, NodeError::NeverServed { .. }) && !error.is_about_its_data(), "{error}");
    member.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn stray_cluster_does_not_block_a_member() {
    let [own, stray] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let own_node = Node::start(config(own.path(), Storage::Memory)).await.unwrap();
    let mut stray_config = config(stray.path(), Storage::Memory);
    stray_config.cluster.secret = own_node.config().cluster.secret.clone();
    let stray_node = Node::start(stray_config).await.unwrap();
    let seeds = |nodes: &[&Node]| {
        let names = nodes.iter().map(|node| node.cluster_address().to_string()).collect();
        Seeds::new(names, own_node.config(), LinkKeys::read(own_node.config()).unwrap(), "127.0.0.1:1".parse().unwrap())
    };
    let home = Home::open(None).unwrap();
    home.prepare_join().unwrap();
    home.joined(own_node.cluster_id(), NodeId(2), 2).unwrap();

    let mut both = seeds(&[&stray_node, &own_node]);
    let hosts = wait_for_hosts(&both, 2).await;
    // This must succeed, or `--set-aside` would move the node's data away.
    both.check_hosts(hosts.clone(), &home, own.path()).unwrap();
    let newcomer = both.check_hosts(hosts, &Home::open(None).unwrap(), own.path()).unwrap_err();
    assert!(matches!(newcomer, NodeError::SeedsDiffer { .. }), "{newcomer}");
    let mut one = seeds(&[&stray_node]);
    let hosts = wait_for_hosts(&one, 1).await;
    let elsewhere = one.check_hosts(hosts, &home, own.path()).unwrap_err();
    assert!(matches!(elsewhere, NodeError::OtherCluster { .. }) && elsewhere.is_about_its_data(), "{elsewhere}");
    for node in [own_node, stray_node] {
        node.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn join_tries_responsive_member_first() {
    let folder = tempfile::tempdir().unwrap();
    let member = Node::start(config(folder.path(), Storage::Memory)).await.unwrap();
    // This port is bound but does not respond, like that of a node that is about to join.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let names = [silent.local_addr().unwrap(), member.cluster_address()].map(|address| address.to_string());
    let keys = LinkKeys::read(member.config()).unwrap();
    let mut seeds = Seeds::new(names.to_vec(), member.config(), keys, "127.0.0.1:1".parse().unwrap());
    let hosts = wait_for_hosts(&seeds, 1).await;
    seeds.check_hosts(hosts, &Home::open(None).unwrap(), folder.path()).unwrap();
    silent.set_nonblocking(true).unwrap();
    // Discard the connections of the probes.
    while silent.accept().is_ok() {}
    seeds.ask("newcomer", bytes::Bytes::new()).await.unwrap();
    assert!(silent.accept().is_err(), "the silent seed was contacted first");
    member.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn signal_during_startup_stops_the_node() {
    let mut signals = Signals::listen().unwrap();
    kill_process(getpid(), Signal::TERM).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let node = Node::start(config(dir.path(), Storage::Memory)).await.unwrap();
    let ended = tokio::time::timeout(Duration::from_secs(60), node.run_until_signal(&mut signals)).await;
    assert_eq!(ended, Ok(RunEnd::Stopped));
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_token_key_is_reported() {
    let dir = tempfile::tempdir().unwrap();
    let mut config = config(dir.path(), Storage::Memory);
    let path = dir.path().join("key.pem");
    std::fs::write(&path, "no key").unwrap();
    config.auth.jwt_public_key_file = Some(path);
    config.auth.issuer = vec!["idp".to_owned()];
    config.auth.audience = vec!["app".to_owned()];
    let error = Node::start(config).await.err().unwrap().to_string();
    assert!(error.starts_with("auth.jwt_public_key_file: "), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn shutdown_sends_bye_to_every_client() {
    use futures_util::StreamExt as _;
    let dir = tempfile::tempdir().unwrap();
    let mut config = config(dir.path(), Storage::Disk);
    // Both exceed the deadline below, so the stop succeeds only if it waits for neither.
    (config.limits.close_timeout, config.limits.drain_timeout) = (Span::from_secs(60), Span::from_secs(60));
    let node = Node::start(config).await.unwrap();
    let url = format!("ws://{}/v1/connect", node.address());
    let mut clients = Vec::new();
    for number in 0..20 {
        let secret = node.config().auth.jwt_secret.clone().unwrap();
        clients.push(hello(&url, &token(secret.expose(), &format!("u{number}"))).await);
    }
    assert_eq!(node.connection_count(), 20);
    let closes = tokio::spawn(async move {
        let mut close_count = 0;
        for client in clients {
            let seen: Vec<String> = client.map(|message| format!("{:?}", message.unwrap())).collect().await;
            let seen = seen.join("\n");
            assert!(seen.contains("draining") && seen.contains("bye") && seen.contains("Close"), "{seen}");
            close_count += 1;
        }
        close_count
    });
    tokio::time::timeout(Duration::from_secs(30), node.stop()).await.expect("the node stops once its clients have left");
    assert_eq!(closes.await.unwrap(), 20);
}

type Client = tokio_tungstenite::WebSocketStream<tokio_tungstenite::MaybeTlsStream<tokio::net::TcpStream>>;

/// Connects a client and waits for its welcome.
async fn hello(url: &str, token: &str) -> Client {
    use futures_util::{SinkExt as _, StreamExt as _};
    use tokio_tungstenite::tungstenite::Message;
    let (mut client, _) = tokio_tungstenite::connect_async(url).await.unwrap();
    client.send(Message::text(json!({ "type": "hello", "device": "d1", "token": token }).to_string())).await.unwrap();
    let welcome = client.next().await.unwrap().unwrap();
    assert!(welcome.to_string().contains("welcome"), "{welcome}");
    client
}

fn token(secret: &str, user: &str) -> String {
    use jsonwebtoken::{EncodingKey, Header, encode};
    let claims = json!({ "sub": user, "exp": clock::wall_ms() / 1_000 + 3_600 });
    encode(&Header::default(), &claims, &EncodingKey::from_secret(secret.as_bytes()).unwrap()).unwrap()
}
