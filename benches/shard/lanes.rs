//! Heartbeat latency on a loopback link, while a snapshot saturates the link and while the link is idle.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use engage::cluster::known_disks::KnownDisks;
use engage::cluster::links::{LinkConfig, LinkSecret, LinkTuning, Links};
use engage::interfaces::network::Network as _;
use engage::interfaces::peers::{Lane, NodeId, PeerResponder, Peers as _, Serve, Service};
use engage::ledger::model::ids::EdgeId;
use engage::runtime::Runtime;
use engage::util::clock;
use tokio::runtime::Builder;

const CHUNK_BYTES: usize = 1024 * 1024;
const HEARTBEATS: usize = 1_000;

/// Discards messages and echoes requests.
struct Echo;

impl Serve for Echo {
    fn told(&self, _: NodeId, _: Bytes) {}

    fn asked(&self, _: NodeId, body: Bytes, reply: PeerResponder) {
        reply.send(body);
    }
}

/// Prints both latencies.
pub fn run() {
    let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime starts");
    runtime.block_on(measure());
}

async fn measure() {
    let [(one, one_address), (two, two_address)] = [1, 2].map(start);
    one.know(NodeId(2), two_address);
    two.know(NodeId(1), one_address);
    while one.up().is_empty() || two.up().is_empty() {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    let idle = heartbeat_p99(&one).await;
    let sender = Arc::clone(&one);
    let snapshot = tokio::spawn(async move {
        let chunk = Bytes::from(vec![7; CHUNK_BYTES]);
        loop {
            if sender.tell(NodeId(2), Lane::Snapshot, Service::Raft, chunk.clone()).is_err() {
                tokio::time::sleep(Duration::from_micros(200)).await;
            }
        }
    });
    let saturated = heartbeat_p99(&one).await;
    snapshot.abort();
    println!("heartbeat p99: {saturated:?} during a snapshot (target: under 50 ms), {idle:?} on an idle link");
}

/// Starts a node's links and returns their address.
fn start(node: u64) -> (Arc<Links>, String) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = listener.local_addr().expect("the listener has an address").to_string();
    let config = LinkConfig {
        cluster_id: "bench".to_owned(),
        me: NodeId(node),
        node_uuid: format!("uuid-{node}"),
        run: EdgeId(node),
        name: format!("n{node}"),
        address: address.clone(),
        disks: Arc::new(KnownDisks::new(EdgeId(node), BTreeMap::new())),
        secret: LinkSecret::new("bench"),
        tls: None,
        tuning: LinkTuning::default(),
    };
    let links = Links::new(config, Runtime::current());
    links.serve(Service::Raft, Arc::new(Echo));
    links.listen(listener);
    (links, address)
}

async fn heartbeat_p99(links: &Links) -> Duration {
    let mut latencies = Vec::with_capacity(HEARTBEATS);
    for _ in 0..HEARTBEATS {
        let started = clock::monotonic();
        let heartbeat = links.ask(NodeId(2), Lane::Raft, Service::Raft, Bytes::from_static(b"heartbeat"), Duration::from_secs(10));
        heartbeat.await.expect("the peer responds");
        latencies.push(clock::monotonic() - started);
    }
    latencies.sort_unstable();
    latencies[HEARTBEATS * 99 / 100]
}
