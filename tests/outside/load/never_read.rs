//! Clients that send a hello and never read, while the node keeps sending them messages. They reconnect as soon as they
//! are disconnected. The job checks that memory stays bounded (G7), that another client's acks are still confirmed
//! quickly, and that no queued engagement is lost.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use serde_json::json;
use tokio::net::TcpSocket;
use tokio::task::JoinSet;

use crate::server::{Server, Storage};
use crate::socket::Socket;
use crate::{Failures, Options, now, quantile_ms};

/// The default limit on the data queued for one connection.
const OUTBOX_BYTES: u64 = 2 * 1024 * 1024;
/// A generous allowance for a connection, its user and its device, plus 25% of the queue for allocator rounding.
const CONNECTION_BYTES: u64 = 64 * 1024 + OUTBOX_BYTES / 4;
/// An allowance for log entries that are not purged yet, and for memory that the allocator retains.
const NODE_BYTES: u64 = 96 * 1024 * 1024;
/// The payload size of a notice.
const PAYLOAD_BYTES: usize = 8 * 1024;
/// The interval between rounds of notices, per client. This gives 10,000 notices per second in total. With 1,000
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

/// Disables the publish rate limit. Keeps few outcomes, so that their memory does not mask that of connections.
const SETTINGS: [(&str, &str); 2] = [("ENGAGE_LIMITS__PUBLISHES_PER_SECOND", "0"), ("ENGAGE_LIMITS__OUTCOMES_PER_SHARD", "1024")];

pub async fn run(options: &Options) -> Failures {
    let server = Server::launch(Storage::Disk, &["serve"], &SETTINGS);
    server.wait_until_ready().await;
    let users: Vec<String> = (0..options.clients).map(|number| format!("rude-{number}")).collect();
    server.publish(&users, IMPORTANT, 2).await;
    let mut healthy = HealthyClient::new(&server).await;
    let mut before = healthy.measure(BASELINE_DURATION).await;
    let base = server.resident_bytes();

    let signals = Arc::new(Signals::default());
    let mut stalled = JoinSet::new();
    for user in &users {
        stalled.spawn(never_read(server.address, server.token(user), Arc::clone(&signals)));
    }
    let notices = tokio::spawn(send_notices(server.api.clone(), users.clone(), Arc::clone(&signals)));
    let mut under_load = Vec::new();
    // Memory should have reached its plateau by the middle of the run.
    let mut peaks = [0_u64; 2];
    let started = now();
    while started.elapsed() < options.duration {
        under_load.extend(healthy.measure(Duration::from_millis(200)).await);
        let half = usize::from(started.elapsed() > options.duration / 2);
        peaks[half] = peaks[half].max(server.resident_bytes());
    }
    signals.stop.store(true, Ordering::Relaxed);
    let sent = notices.await.expect("the publisher does not fail");
    while stalled.join_next().await.is_some() {}
    let offered = still_offered(&server, &users).await;

    let kib_per_client = |bytes: u64| bytes.saturating_sub(base) as f64 / options.clients as f64 / 1024.0;
    let (p99_before, p99) = (quantile_ms(&mut before, 0.99), quantile_ms(&mut under_load, 0.99));
    let disconnects = signals.disconnects.load(Ordering::Relaxed);
    println!(
        "never-read, {} clients, {sent} notices of {} KiB to each in {} s, {disconnects} disconnects: memory {:.0} MiB before, at most {:.0} MiB in the first half and {:.0} MiB in the second \
         ({:.0} KiB for each client; limit {:.0} KiB and {:.0} MiB); acks of another client p99 {p99_before:.1} ms before and {p99:.1} ms under load ({} acks; limit {} ms); \
         {offered} of {} sampled clients were offered their queued engagement",
        options.clients,
        PAYLOAD_BYTES / 1024,
        options.duration.as_secs(),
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
    let memory_limit = base + NODE_BYTES + options.clients as u64 * (OUTBOX_BYTES + CONNECTION_BYTES);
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
    check(disconnects >= options.clients, "not every stalled client was disconnected");
    check(offered == users.len().min(SAMPLE_SIZE), "a queued engagement was lost");
    failures
}

fn mib(bytes: u64) -> f64 {
    bytes as f64 / 1024.0 / 1024.0
}

#[derive(Default)]
struct Signals {
    stop: AtomicBool,
    /// The number of times that a client found its connection closed.
    disconnects: AtomicUsize,
}

/// Connects, sends a hello and never reads. Pings periodically, because a failed write reveals a closed connection.
async fn never_read(address: SocketAddr, token: String, signals: Arc<Signals>) {
    while !signals.stop.load(Ordering::Relaxed) {
        let opened = async {
            let socket = TcpSocket::new_v4()?;
            socket.set_recv_buffer_size(RECEIVE_BUFFER_BYTES)?;
            let mut socket = Socket::open(socket.connect(address).await?).await?;
            socket.send(&json!({"type": "hello", "token": token, "device": "phone"}).to_string()).await?;
            std::io::Result::Ok(socket)
        };
        let Ok(mut socket) = opened.await else { continue };
        while !signals.stop.load(Ordering::Relaxed) {
            tokio::time::sleep(Duration::from_millis(500)).await;
            if socket.send(r#"{"type":"ping"}"#).await.is_err() {
                signals.disconnects.fetch_add(1, Ordering::Relaxed);
                break;
            }
        }
    }
}

/// Sends a notice to all users at a fixed rate. Returns the number of notices sent to each.
async fn send_notices(api: crate::server::ApiClient, users: Vec<String>, signals: Arc<Signals>) -> usize {
    let engagement = json!({"id": "noise", "payload": "x".repeat(PAYLOAD_BYTES), "mode": "fire_and_forget", "targets": "all"});
    let body = json!({"users": users, "engagement": engagement});
    let mut ticks = tokio::time::interval(PACE * u32::try_from(users.len()).expect("the count fits in a u32"));
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut sent = 0;
    while !signals.stop.load(Ordering::Relaxed) {
        ticks.tick().await;
        let response = api.try_publish_body(&body).await.expect("the node responds");
        assert!(response["results"].is_array(), "{response}");
        sent += 1;
    }
    sent
}

/// Reconnects a sample of the users, and returns how many are offered their queued engagement.
async fn still_offered(server: &Server, users: &[String]) -> usize {
    let mut offered = 0;
    for user in users.iter().take(SAMPLE_SIZE) {
        let mut socket = Socket::connect(server.address, user, &server.token(user)).await;
        socket.wait_for(r#""type":"caught_up""#, 1).await;
        offered += usize::from(socket.received.contains(&format!(r#""id":"{IMPORTANT}""#)));
    }
    offered
}

/// A client that reads, and acks step by step.
struct HealthyClient<'a> {
    server: &'a Server,
    socket: Socket,
    window: String,
    round: usize,
    step: u32,
}

impl HealthyClient<'_> {
    async fn new(server: &Server) -> HealthyClient<'_> {
        let user = "polite".to_owned();
        let window = server.publish(std::slice::from_ref(&user), "e0", STEPS).await.remove(0);
        let mut socket = Socket::connect(server.address, &user, &server.token(&user)).await;
        socket.wait_for(r#""type":"caught_up""#, 1).await;
        HealthyClient { server, socket, window, round: 0, step: 0 }
    }

    /// Acks a step every 10 ms for `duration`. Returns the latency of each confirm.
    async fn measure(&mut self, duration: Duration) -> Vec<Duration> {
        let (started, mut latencies) = (now(), Vec::new());
        while started.elapsed() < duration {
            if self.step == STEPS {
                (self.round, self.step) = (self.round + 1, 0);
                self.window = self.server.publish(&["polite".to_owned()], &format!("e{}", self.round), STEPS).await.remove(0);
            }
            self.step += 1;
            let (id, window, step, sent_at) = (format!("e{}", self.round), &self.window, self.step, now());
            let ack = json!({"type": "ack", "id": id, "window": window, "step": step});
            self.socket.send(&ack.to_string()).await.expect("the healthy client stays connected");
            self.socket.wait_for(r#""type":"confirm""#, 1).await;
            latencies.push(sent_at.elapsed());
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        latencies
    }
}
