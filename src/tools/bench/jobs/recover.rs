//! The `recover` job: all users connect simultaneously and confirm their waiting deliveries. They are then disconnected
//! and reconnect simultaneously, and must receive no offers.

use std::collections::BTreeSet;
use std::io;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use crate::tools::bench::BenchError;
use crate::tools::bench::generator::body;
use crate::tools::bench::generator::server_message;
use crate::tools::bench::generator::socket::Socket;
use crate::tools::bench::generator::worker_context::WorkerContext;
use crate::tools::bench::generator::workers::{Directive, Shared, WorkerShare, Workers};
use crate::tools::bench::options::Options;
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage, user_name};
use crate::tools::bench::tally::Tally;
use crate::tools::bench::target_nodes::TargetNodes;
use crate::util::backoff::Backoff;
use crate::util::clock;

/// The reconnect backoff that the client protocol specifies.
pub(crate) const FIRST_WAIT: Duration = Duration::from_millis(250);
pub(crate) const LONGEST_WAIT: Duration = Duration::from_secs(30);

/// Users per publish request.
const USERS_PER_REQUEST: usize = 1_000;
/// How long a user keeps trying to connect.
const TIMEOUT: Duration = Duration::from_secs(120);
/// Time for the nodes to notice the closed connections between the two storms.
const PAUSE: Duration = Duration::from_secs(2);

pub(crate) async fn run(nodes: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    publish(nodes, options, show).await?;
    let (first, first_peak) = storm(nodes, options, options.waiting_count, "users caught up", show).await?;
    tokio::time::sleep(PAUSE).await;
    let (second, _) = storm(nodes, options, 0, "users reconnected", show).await?;
    tokio::time::sleep(PAUSE).await;

    let users = options.user_count;
    let mut report = Report::new(format!("recover, {users} users, {} waiting per user", options.waiting_count));
    report.add("all_offered_s", "time until all offered, s", first.offered.max_ms() / 1_000.0);
    report.add("all_confirmed_s", "time until all confirmed, s", first.confirmed.max_ms() / 1_000.0);
    report.add("offers", "offers", first.offered.count() as f64);
    report.add("second_all_back_s", "second storm: time until all reconnected, s", second.published.max_ms() / 1_000.0);
    report.add("second_offers", "second storm: offers", second.offered.count() as f64);
    if let Some(peak) = first_peak {
        report.add("peak_mib", "peak resident MiB, largest node", peak as f64 / 1_048_576.0);
    }
    if let Some(after) = nodes.resident_bytes() {
        report.add("after_mib", "final resident MiB, all nodes", after as f64 / 1_048_576.0);
    }
    let expected = (users * options.waiting_count) as u64;
    if first.offered.count() != expected {
        report.broken.push(format!("received {} offers, expected {expected}", first.offered.count()));
    }
    if second.offered.count() > 0 {
        report.broken.push(format!("{} offers of deliveries that were already confirmed", second.offered.count()));
    }
    report.series.push(("connect to confirm".to_owned(), first.confirmed.points()));
    let mut both = first;
    both.merge(second);
    report.add_guarantee_counts(&both);
    Ok(report)
}

/// Publishes the waiting deliveries before any user connects.
async fn publish(nodes: &TargetNodes, options: &Options, show: Show<'_>) -> Result<(), BenchError> {
    let publisher = crate::tools::bench::generator::publisher::Publisher::new(&nodes.addresses, nodes.key.expose());
    let users: Vec<String> = (0..options.user_count).map(user_name).collect();
    let all = (users.len() * options.waiting_count) as u64;
    let mut done = 0;
    for number in 0..options.waiting_count {
        let engagement = body::engagement(&body::id(number as u64), options.payload_bytes);
        for (node_index, chunk) in users.chunks(USERS_PER_REQUEST).enumerate() {
            let failed = |error| BenchError::Connect { address: nodes.addresses[node_index % nodes.addresses.len()].to_string(), error };
            let response = publisher.post(node_index, "/v1/engagements", &body::many(chunk, &engagement)).await.map_err(failed)?;
            let text = String::from_utf8_lossy(&response.body);
            let accepted = text.matches(r#""status":"queued""#).count();
            if response.status != 200 || accepted != chunk.len() {
                return Err(BenchError::Refused { status: response.status, body: text.chars().take(300).collect() });
            }
            done += chunk.len() as u64;
            show(Stage::Count { done, all, what: "published" });
        }
    }
    Ok(())
}

/// Connects all users simultaneously. Returns the results and the peak memory usage.
async fn storm(
    nodes: &TargetNodes,
    options: &Options,
    waiting: usize,
    what: &'static str,
    show: Show<'_>,
) -> Result<(Tally, Option<u64>), BenchError> {
    let count = options.user_count;
    let workers = Workers::start(Shared::new(nodes, options), options.thread_count, move |context, share| {
        connect_all(context, share, count, waiting)
    })?;
    let begun = clock::monotonic();
    workers.shared.directive.send_replace(Directive { begun: Some(begun), from: Some(begun), ..Directive::default() });
    workers.reach(count as u64, what, |shared| &shared.connected_count, show).await?;
    let peak = nodes.peak_bytes();
    Ok((workers.finish().await?, peak))
}

async fn connect_all(context: Rc<WorkerContext>, share: WorkerShare, count: usize, waiting: usize) -> Tally {
    let mut directive = context.shared.directive.subscribe();
    let begun = directive
        .wait_for(|directive| directive.begun.is_some())
        .await
        .ok()
        .and_then(|directive| directive.begun)
        .unwrap_or_else(clock::monotonic);
    let mut users = JoinSet::new();
    for number in share.of(count) {
        let context = Rc::clone(&context);
        users.spawn_local(async move {
            let mut user = ReconnectingUser { context, number, begun, seen: BTreeSet::new(), confirmed: BTreeSet::new(), waiting };
            user.reconnect().await
        });
    }
    // Keep the sockets open until all users have connected.
    let mut open = Vec::new();
    while let Some(socket) = users.join_next().await {
        open.extend(socket.ok().flatten());
    }
    let mut over = context.over.clone();
    // An error also means that the run has ended.
    let _ = over.wait_for(|is_over| *is_over).await;
    context.take()
}

/// A user who reconnects during a storm.
struct ReconnectingUser {
    context: Rc<WorkerContext>,
    number: usize,
    begun: Instant,
    seen: BTreeSet<u64>,
    confirmed: BTreeSet<u64>,
    waiting: usize,
}

impl ReconnectingUser {
    async fn reconnect(&mut self) -> Option<Socket> {
        let mut backoff = Backoff::new(FIRST_WAIT, LONGEST_WAIT);
        while clock::monotonic() < self.begun + TIMEOUT {
            match self.connect_once().await {
                Ok(socket) => {
                    self.context.record_latency(self.begun, |tally| &mut tally.published);
                    self.context.shared.connected_count.fetch_add(1, Ordering::Relaxed);
                    return Some(socket);
                }
                Err(error) => self.context.tally.borrow_mut().error(format!("connection: {}", error.kind())),
            }
            self.context.tally.borrow_mut().reconnects += 1;
            tokio::time::sleep(backoff.next_wait()).await;
        }
        None
    }

    async fn connect_once(&mut self) -> io::Result<Socket> {
        let mut socket = Socket::open(self.context.address_of(self.number), self.context.rank_of(self.number)).await?;
        let user = user_name(self.number);
        socket.send(&body::hello(&self.context.token(&user), &[], &[])).await?;
        let mut is_caught_up = false;
        while !is_caught_up || self.confirmed.len() < self.waiting {
            let mut acks = String::new();
            socket
                .read(|text| {
                    server_message::each(text, |message| match message {
                        Some(message) if message.kind == "caught_up" => is_caught_up = true,
                        Some(message) => self.take(&message, &mut acks),
                        None => self.context.tally.borrow_mut().error("a message that can't be read"),
                    });
                })
                .await?;
            if !acks.is_empty() {
                // Ack everything from one read in a single frame.
                socket.send(&format!("[{acks}]")).await?;
            }
        }
        Ok(socket)
    }

    fn take(&mut self, message: &server_message::ServerMessage<'_>, acks: &mut String) {
        let Some(number) = message.id.as_deref().and_then(body::number) else { return };
        match message.kind.as_ref() {
            "offer" => {
                self.context.record_latency(self.begun, |tally| &mut tally.offered);
                let mut tally = self.context.tally.borrow_mut();
                tally.again_after_confirm += u64::from(self.confirmed.contains(&number));
                tally.again_before_confirm += u64::from(!self.seen.insert(number));
                if !acks.is_empty() {
                    acks.push(',');
                }
                acks.push_str(&body::ack(&body::id(number), message.window()));
            }
            "confirm" if self.confirmed.insert(number) => self.context.record_latency(self.begun, |tally| &mut tally.confirmed),
            "error" => self.context.tally.borrow_mut().error(format!("error {}", message.code.as_deref().unwrap_or("without a code"))),
            _ => {}
        }
    }
}
