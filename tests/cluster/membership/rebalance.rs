//! `engage rebalance` moves clients to an empty node without disturbing them, and stops if they do not move.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

use reqwest::Method;
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::support::api::Api;
use crate::support::cluster::{Cluster, Plan};
use crate::support::device::{Device, Event, SUBPROTOCOL};
use crate::support::hello::Hello;
use crate::support::node::Address;
use crate::support::stream::Stream;
use crate::support::wait;

const CLIENTS: usize = 24;

/// A round-robin load balancer over the first `enabled` nodes.
struct Balancer {
    nodes: Vec<Address>,
    enabled: AtomicUsize,
    reconnects: AtomicUsize,
}

/// A client with an engagement on its screen.
struct Client {
    user: String,
    offer: Value,
    device: Device,
    node: usize,
}

impl Client {
    async fn connect(cluster: &Cluster, number: usize) -> Client {
        let user = format!("user-{number}");
        cluster.admin().queue_plain(&user, "survey").await;
        let mut device = Hello::new(&user, "phone").connect_to(&cluster.member(0).address()).await;
        let offer = device.offers_until_caught_up().await.pop().expect("the survey is offered");
        Client { user, offer, device, node: 0 }
    }

    /// Reconnects on request until `stop` changes, then completes the engagement and returns its node. An offer or a
    /// withdrawal fails the test.
    async fn run(mut self, balancer: Arc<Balancer>, mut stop: watch::Receiver<()>) -> usize {
        let mut is_caught_up = true;
        loop {
            let event = tokio::select! {
                event = self.device.next_without_deadline() => event,
                _ = stop.changed(), if is_caught_up => break,
            };
            match event {
                Event::Message(message) if message["type"] == "welcome" => {}
                Event::Message(message) if message["type"] == "caught_up" => is_caught_up = true,
                Event::Message(message) if message["type"] == "bye" && message["code"] == "draining" => {
                    is_caught_up = false;
                    self.reconnect(&balancer).await;
                }
                other => panic!("{} received {other:?}", self.user),
            }
        }
        self.device.ack(&self.offer, 1).await;
        self.node
    }

    async fn reconnect(&mut self, balancer: &Balancer) {
        self.device.expect_closed(1012).await;
        self.node = balancer.reconnects.fetch_add(1, SeqCst) % balancer.enabled.load(SeqCst);
        let opened = Device::try_open(&balancer.nodes[self.node], &[("Sec-WebSocket-Protocol", SUBPROTOCOL)]).await;
        self.device = opened.expect("the node accepts connections");
        self.device.send(Hello::new(&self.user, "phone").open(&[&self.offer]).message()).await;
    }
}

async fn open_stream(address: &Address) -> Stream {
    let request = Api::at(address, None).request(Method::POST, "/v1/stream").json(Hello::new("idle", "phone").message());
    let mut stream = Stream::of(request.send().await.expect("the node responds"));
    stream.expect("welcome").await;
    stream.expect("caught_up").await;
    stream
}

/// Runs the command against n2. Returns its exit code, its report and its messages.
async fn rebalance(cluster: &Cluster, options: &[&str]) -> (i32, Value, String) {
    let output = cluster.run_cli(0, &[&["rebalance", "--json"][..], options].concat()).await;
    let report = serde_json::from_str(&output.stdout).unwrap_or_else(|error| panic!("{error}: {}", output.stderr));
    (output.code, report, output.stderr)
}

async fn shed_total(cluster: &Cluster) -> usize {
    let name = "engage_connections_shed_total";
    (cluster.member(0).admin().metric(name).await + cluster.member(1).admin().metric(name).await) as usize
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn rebalance_moves_clients_once_the_balancer_includes_the_new_node() {
    let cluster = Cluster::start(Plan::of(2).in_memory().without_election_timeouts()).await;
    // A leader transfer during the rebalance could make a node briefly not ready.
    cluster.until_balanced().await;
    let nodes = vec![cluster.member(0).address(), cluster.member(1).address()];
    let balancer = Arc::new(Balancer { nodes, enabled: AtomicUsize::new(1), reconnects: AtomicUsize::new(0) });
    let (stop, stopped) = watch::channel(());
    let start = |client: Client| tokio::spawn(client.run(Arc::clone(&balancer), stopped.clone()));
    let mut clients = vec![start(Client::connect(&cluster, 0).await)];
    let mut stream = open_stream(&balancer.nodes[0]).await;
    for number in 1..CLIENTS {
        clients.push(start(Client::connect(&cluster, number).await));
    }

    // The idle stream is closed first, although one WebSocket is older.
    let api = cluster.member(0).admin();
    let shed = api.send(api.request(Method::POST, "/v1/cluster/nodes/n1/shed?count=1")).await;
    assert_eq!(shed.ok(200), json!({"name": "n1", "closed": 1}));
    assert_eq!(stream.expect("bye").await["code"], "draining");
    assert_eq!(stream.next().await, None);
    let is_counted = || async { (cluster.view_of(1).await?.node("n1")?["connections"] == CLIENTS).then_some(()) };
    wait::until("n2 reports the connections of n1", is_counted).await;

    let (code, report, _) = rebalance(&cluster, &["--dry-run"]).await;
    assert_eq!((code, report["result"].as_str()), (0, Some("unbalanced")), "{report}");
    assert_eq!(shed_total(&cluster).await, 1, "a dry run closes nothing");

    let (code, report, messages) = rebalance(&cluster, &[]).await;
    assert_eq!((code, report["result"].as_str()), (1, Some("stalled")), "{report} {messages}");
    assert!(messages.contains("clients keep returning to the same nodes") && messages.contains("includes n2"), "{messages}");

    balancer.enabled.store(2, SeqCst);
    let (code, report, messages) = rebalance(&cluster, &[]).await;
    assert_eq!((code, report["result"].as_str()), (0, Some("balanced")), "{report} {messages}");

    let have_returned = || async { (shed_total(&cluster).await == 1 + balancer.reconnects.load(SeqCst)).then_some(()) };
    wait::until("every closed WebSocket reconnects", have_returned).await;
    stop.send_replace(());
    let mut moved = 0;
    for client in clients {
        moved += usize::from(wait::within("the client completes its survey", client).await.expect("the client is undisturbed") == 1);
    }
    assert!(moved >= CLIENTS / 3, "only {moved} clients are on n2");
}
