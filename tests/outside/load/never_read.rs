//! Clients that send a hello and never read, while the node keeps sending them messages. They reconnect as soon as they
//! are disconnected. The job checks that memory stays bounded (G7), that another client's acks are still confirmed
//! quickly, and that no queued engagement is lost.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use engage::tools::bench::resources;
use engage::util::clock;
use serde_json::{Value, json};
use tokio::net::TcpSocket;
use tokio::task::JoinSet;

use crate::support::api::Api;
use crate::support::device::{Device, Event, SUBPROTOCOL};
use crate::support::hello::Hello;
use crate::support::node::{Node, Settings};
use crate::{Failures, quantile_ms};

/// The default limit on the data queued for one connection.
const OUTBOX_BYTES: u64 = 2 * 1024 * 1024;
/// A generous allowance for a connection, its user and its device, plus 25% of the queue for allocator rounding.
const CONNECTION_BYTES: u64 = 64 * 1024 + OUTBOX_BYTES / 4;
/// An allowance for log entries that are not purged yet, and for memory that the allocator retains.
const NODE_BYTES: u64 = 96 * 1024 * 1024;
/// The payload size of a notice.
const PAYLOAD_BYTES: usize = 8 * 1024;
/// The interval between batches of notices, per client. This gives 10,000 notices per second in total. With 1,000
/// clients, the kernel closes connections after `limits.write_timeout`. With 100 clients, each gets ten times as much
/// data, and its queue overflows first.
const PACE: Duration = Duration::from_micros(100);
/// The size of each client's socket receive buffer.
const RECEIVE_BUFFER_BYTES: u32 = 16 * 1024;
/// How long latency is measured before the stalled clients connect.
const BASELINE_DURATION: Duration = Duration::from_secs(5);
/// The maximum ratio of peak memory in the second half of the run to peak memory in the first.
const GROWTH_MAX: f64 = 1.15;
/// The maximum p99 confirm latency for the healthy client.
const CONFIRM_P99_MAX: Duration = Duration::from_millis(250);
const STEPS: u32 = 100;
const IMPORTANT: &str = "important";
/// The number of stalled clients that reconnect and read at the end.
const SAMPLE_SIZE: usize = 100;

/// Disables the rate limits. Keeps few outcomes, so that their memory does not mask that of connections.
fn settings() -> Settings {
    Settings::new()
        .without("cluster.shards")
        .with("log.level", "warn")
        .with("limits.messages_per_second", "1000000")
        .with("limits.publishes_per_second", "0")
        .with("limits.outcomes_per_shard", "1024")
}

pub async fn run(clients: usize, duration: Duration) -> Failures {
    let node = Arc::new(Node::start(settings()));
    let resident_bytes = || resources::resident_bytes(node.process_id()).expect("the node is running");
    let api = Api::publisher(&node);
    let users: Vec<String> = (0..clients).map(|number| format!("rude-{number}")).collect();
    let queued = publish(&api, &json!({"users": users, "engagement": engagement(IMPORTANT, 2)})).await;
    assert!(queued.iter().all(|result| result["status"] == "queued"), "{queued:?}");
    let mut healthy = HealthyClient::new(&node).await;
    let mut before = healthy.measure(BASELINE_DURATION).await;
    let base = resident_bytes();

    let signals = Arc::new(Signals::default());
    let stalled: JoinSet<()> =
        users.iter().map(|user| never_read(Arc::clone(&node), Hello::new(user, "phone"), Arc::clone(&signals))).collect();
    let notices = tokio::spawn(send_notices(api, users.clone(), Arc::clone(&signals)));
    let mut under_load = Vec::new();
    // Memory should have reached its plateau by the middle of the run.
    let mut peaks = [0_u64; 2];
    let started = clock::monotonic();
    while started.elapsed() < duration {
        under_load.extend(healthy.measure(Duration::from_millis(200)).await);
        let half = usize::from(started.elapsed() > duration / 2);
        peaks[half] = peaks[half].max(resident_bytes());
    }
    signals.stop.store(true, Ordering::Relaxed);
    let sent = notices.await.expect("the publisher does not fail");
    stalled.join_all().await;
    let offered = still_offered(&node, &users).await;

    let kib_per_client = |bytes: u64| bytes.saturating_sub(base) as f64 / clients as f64 / 1024.0;
    let (p99_before, p99) = (quantile_ms(&mut before, 0.99), quantile_ms(&mut under_load, 0.99));
    let disconnects = signals.disconnects.load(Ordering::Relaxed);
    println!(
        "never-read, {clients} clients, {sent} notices of {} KiB to each in {} s, {disconnects} disconnects: memory {:.0} MiB before, at most {:.0} MiB in the first half and {:.0} MiB in the second \
         ({:.0} KiB for each client; limit {:.0} KiB and {:.0} MiB); acks of another client p99 {p99_before:.1} ms before and {p99:.1} ms under load ({} acks; limit {} ms); \
         {offered} of {} sampled clients were offered their queued engagement",
        PAYLOAD_BYTES / 1024,
        duration.as_secs(),
        mib(base),
        mib(peaks[0]),
        mib(peaks[1]),
        kib_per_client(peaks[0].max(peaks[1])),
        (OUTBOX_BYTES + CONNECTION_BYTES) as f64 / 1024.0,
        mib(NODE_BYTES),
        under_load.len(),
        CONFIRM_P99_MAX.as_millis(),
        users.len().min(SAMPLE_SIZE),
    );
    let memory_limit = base + NODE_BYTES + clients as u64 * (OUTBOX_BYTES + CONNECTION_BYTES);
    let mut failures = Failures::new();
    let mut check = |holds: bool, text: &str| {
        if !holds {
            failures.push(text.to_owned())
        }
    };
    check(peaks[0].max(peaks[1]) <= memory_limit, "memory exceeded the sum of the connection limits");
    check(peaks[1] as f64 <= peaks[0] as f64 * GROWTH_MAX, "memory kept growing");
    check(p99 <= CONFIRM_P99_MAX.as_secs_f64() * 1_000.0, "confirms for the healthy client were too slow");
    check(under_load.len() > 100, "too few acks of the healthy client were measured");
    check(disconnects >= clients, "not every stalled client was disconnected");
    check(offered == users.len().min(SAMPLE_SIZE), "a queued engagement was lost");
    failures
}

fn mib(bytes: u64) -> f64 {
    bytes as f64 / 1024.0 / 1024.0
}

fn engagement(id: &str, steps: u32) -> Value {
    json!({"id": id, "payload": {"text": "x".repeat(200)}, "steps": steps})
}

/// Sends a bulk publish, and returns the result for each user.
async fn publish(api: &Api, body: &Value) -> Vec<Value> {
    let response = api.post("/v1/engagements", body).await.json();
    response["results"].as_array().unwrap_or_else(|| panic!("{response}")).clone()
}

/// Returns the messages before the next one of type `kind`. Panics on an error or a disconnect.
async fn read_until(device: &mut Device, kind: &str) -> Vec<Value> {
    let mut earlier = Vec::new();
    loop {
        match device.next().await {
            Event::Message(message) if message["type"] == kind => return earlier,
            Event::Message(message) if message["type"] != "error" && message["type"] != "bye" => earlier.push(message),
            other => panic!("expected {kind}, got {other:?}"),
        }
    }
}

#[derive(Default)]
struct Signals {
    stop: AtomicBool,
    /// The number of times that a client found its connection closed.
    disconnects: AtomicUsize,
}

/// Connects, sends a hello and never reads. Pings periodically, because a failed write reveals a closed connection.
async fn never_read(node: Arc<Node>, hello: Hello, signals: Arc<Signals>) {
    while !signals.stop.load(Ordering::Relaxed) {
        let socket = TcpSocket::new_v4().expect("a socket");
        socket.set_recv_buffer_size(RECEIVE_BUFFER_BYTES).expect("set a socket option");
        let Ok(mut device) = Device::open_on(socket, &node, &[("Sec-WebSocket-Protocol", SUBPROTOCOL)]).await else { continue };
        if device.try_send(hello.message()).await.is_err() {
            continue;
        }
        while !signals.stop.load(Ordering::Relaxed) {
            tokio::time::sleep(Duration::from_millis(500)).await;
            if device.try_send(&json!({"type": "ping"})).await.is_err() {
                signals.disconnects.fetch_add(1, Ordering::Relaxed);
                break;
            }
        }
    }
}

/// Sends a notice to all users at a fixed rate. Returns the number of notices sent to each.
async fn send_notices(api: Api, users: Vec<String>, signals: Arc<Signals>) -> usize {
    let engagement = json!({"id": "noise", "payload": "x".repeat(PAYLOAD_BYTES), "mode": "fire_and_forget", "targets": "all"});
    let body = json!({"users": users, "engagement": engagement});
    let mut ticks = tokio::time::interval(PACE * u32::try_from(users.len()).expect("the count fits in a u32"));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut sent = 0;
    while !signals.stop.load(Ordering::Relaxed) {
        ticks.tick().await;
        publish(&api, &body).await;
        sent += 1;
    }
    sent
}

/// Reconnects a sample of the users, and returns how many are offered their queued engagement.
async fn still_offered(node: &Node, users: &[String]) -> usize {
    let mut offered = 0;
    for user in users.iter().take(SAMPLE_SIZE) {
        let mut device = Hello::new(user, "phone").max_in_flight(16).connect(node).await;
        offered += usize::from(read_until(&mut device, "caught_up").await.iter().any(|offer| offer["id"] == IMPORTANT));
    }
    offered
}

/// A client that reads, and acks step by step.
struct HealthyClient {
    api: Api,
    device: Device,
    ack_count: u32,
    /// The delivery that the client is acking.
    delivery: Value,
}

impl HealthyClient {
    const USER: &str = "polite";

    async fn new(node: &Node) -> HealthyClient {
        let device = Device::connect_idle(node, Self::USER, "phone").await;
        HealthyClient { api: Api::publisher(node), device, ack_count: 0, delivery: Value::Null }
    }

    /// Acks a step every 10 ms for `duration`. Returns the latency of each confirm.
    async fn measure(&mut self, duration: Duration) -> Vec<Duration> {
        let (started, mut latencies) = (clock::monotonic(), Vec::new());
        while started.elapsed() < duration {
            let step = self.ack_count % STEPS + 1;
            if step == 1 {
                self.delivery = self.api.queue(Self::USER, &engagement(&format!("e{}", self.ack_count), STEPS)).await;
            }
            self.ack_count += 1;
            let sent_at = clock::monotonic();
            self.device.send(&json!({"type": "ack", "id": self.delivery["id"], "window": self.delivery["window"], "step": step})).await;
            read_until(&mut self.device, "confirm").await;
            latencies.push(sent_at.elapsed());
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        latencies
    }
}
