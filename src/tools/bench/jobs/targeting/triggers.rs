//! The `triggers` job: compares the latency from a triggering event to the offer with that of a publish.
//!
//! Connected users take turns at a fixed rate. Every other user gets an event and the rest get a publish, so both kinds
//! see the same conditions. Each user has only one turn, because a campaign reaches a user once.
//!
//! Unlike in other jobs, latency is measured from the start of the request. The timer is up to a millisecond late, and
//! adding that to both latencies would move their ratio towards 1. No request waits for an earlier one.

use std::io;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use super::{TRIGGERED_ID, TRIGGERING_EVENT, put_triggered_campaign};
use crate::tools::bench::BenchError;
use crate::tools::bench::generator::simulated_user::HELLO_TIMEOUT;
use crate::tools::bench::generator::socket::Socket;
use crate::tools::bench::generator::worker_context::WorkerContext;
use crate::tools::bench::generator::workers::{Directive, Shared, WorkerShare, Workers};
use crate::tools::bench::generator::{body, server_message};
use crate::tools::bench::options::{Options, TRIGGER_RATE};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage, user_name};
use crate::tools::bench::tally::Tally;
use crate::tools::bench::target_nodes::TargetNodes;
use crate::util::clock;

/// Maximum concurrent connection attempts per thread.
const OPENING_MAX: usize = 64;
/// Time limit from the request to the confirm.
const TURN_TIMEOUT: Duration = Duration::from_secs(30);
/// Progress is awaited in parts of this many seconds, because each wait has a timeout.
const PART_S: f64 = 60.0;
const PUBLISHED_ID: &str = "published";

/// The schedule of the turns.
#[derive(Clone, Copy)]
struct Plan {
    /// The number of users, including those of the warm-up.
    user_count: usize,
    /// The first users' turns are not measured.
    warm_up_count: usize,
    rate: f64,
}

pub(crate) async fn run(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let (measured_count, rate) = (options.user_count, options.rate.unwrap_or(TRIGGER_RATE));
    let warm_up_count = (options.warm_up.as_secs_f64() * rate) as usize;
    let user_count = measured_count.saturating_add(warm_up_count);
    let options = &Options { user_count, ..options.clone() };
    let nodes = TargetNodes::prepare(options, &|progress| show(Stage::Nodes(progress))).await?;
    put_triggered_campaign(&nodes, options.payload_bytes).await?;
    let plan = Plan { user_count, warm_up_count, rate };
    let workers = Workers::start(Shared::new(&nodes, options), options.thread_count, move |context, share| work(context, share, plan))?;
    workers.reach(user_count as u64, "users connected", |shared| &shared.connected_count, show).await?;
    let begun = clock::monotonic();
    workers.shared.directive.send_replace(Directive { begun: Some(begun), from: Some(begun), ..Directive::default() });
    let part = (rate * PART_S).ceil() as usize;
    for first in (0..user_count).step_by(part) {
        workers.reach(user_count.min(first + part) as u64, "events and publishes", |shared| &shared.exchange_count, show).await?;
    }
    let tally = workers.finish().await?;

    let mut report = Report::new(format!("triggers, {measured_count} users, {} nodes, target {rate}/s", nodes.addresses.len()));
    report.add("events", "triggering events", tally.triggered.count() as f64);
    report.add("publishes", "publishes", tally.offered.count() as f64);
    report.add_waits("event_to_offer", "event to offer", &tally.triggered);
    report.add_waits("publish_to_offer", "publish to offer", &tally.offered);
    if tally.offered.count() > 0 {
        for (word, part) in [("p50", 0.5), ("p99", 0.99)] {
            let ratio = tally.triggered.quantile_ms(part) / tally.offered.quantile_ms(part);
            report.add(&format!("ratio_{word}"), &format!("event / publish, {word}"), ratio);
        }
    }
    report.add_guarantee_counts(&tally);
    report.series.push(("event to offer".to_owned(), tally.triggered.points()));
    report.series.push(("publish to offer".to_owned(), tally.offered.points()));
    let failed: u64 = tally.errors().values().sum();
    if failed > 0 {
        report.broken.push(format!("{failed} of {user_count} users had an error"));
    }
    Ok(report)
}

async fn work(context: Rc<WorkerContext>, share: WorkerShare, plan: Plan) -> Tally {
    let opening = Rc::new(Semaphore::new(OPENING_MAX));
    let mut users = JoinSet::new();
    for number in share.of(plan.user_count) {
        let (user, opening) = (User { context: Rc::clone(&context), number, plan }, Rc::clone(&opening));
        users.spawn_local(async move {
            let mut over = user.context.over.clone();
            tokio::select! {
                error = user.run(&opening) => user.context.tally.borrow_mut().error(error.to_string()),
                _ = over.wait_for(|is_over| *is_over) => {}
            }
        });
    }
    while users.join_next().await.is_some() {}
    context.take()
}

struct User {
    context: Rc<WorkerContext>,
    number: usize,
    plan: Plan,
}

impl User {
    /// Takes the user's turn and then stays connected, because a disconnect would cause a commit during other turns.
    /// Returns only after an error.
    async fn run(&self, opening: &Semaphore) -> io::Error {
        let shared = &self.context.shared;
        let connected = self.connect(opening).await;
        shared.connected_count.fetch_add(1, Ordering::Relaxed);
        let finished = async { self.take_turn(connected?).await }.await;
        shared.exchange_count.fetch_add(1, Ordering::Relaxed);
        let mut socket = match finished {
            Ok(socket) => socket,
            Err(error) => return error,
        };
        loop {
            match receive(&mut socket, "offer").await {
                Ok(_) => self.context.tally.borrow_mut().again_after_confirm += 1,
                Err(error) => return error,
            }
        }
    }

    async fn connect(&self, opening: &Semaphore) -> io::Result<Socket> {
        let _permit = opening.acquire().await.map_err(io::Error::other)?;
        let attempt = async {
            let mut socket = Socket::open(self.context.address_of(self.number), self.context.rank_of(self.number)).await?;
            socket.send(&body::hello(&self.context.token(&user_name(self.number)), &[], &[])).await?;
            receive(&mut socket, "caught_up").await?;
            Ok::<Socket, io::Error>(socket)
        };
        tokio::time::timeout(HELLO_TIMEOUT, attempt).await?
    }

    async fn take_turn(&self, mut socket: Socket) -> io::Result<Socket> {
        // Reading while waiting also responds to pings.
        tokio::select! {
            due = self.wait_for_turn() => due?,
            early = receive(&mut socket, "offer") => return Err(early.err().unwrap_or_else(|| io::Error::other("offer before the request"))),
        }
        let started = clock::monotonic();
        let turn = async { tokio::try_join!(self.request(), self.settle_offer(&mut socket, started)) };
        tokio::time::timeout(TURN_TIMEOUT, turn).await??;
        Ok(socket)
    }

    async fn wait_for_turn(&self) -> io::Result<()> {
        let mut directive = self.context.shared.directive.subscribe();
        let begun = directive.wait_for(|directive| directive.begun.is_some()).await.map_err(io::Error::other)?.begun;
        let due = begun.unwrap_or_else(clock::monotonic) + Duration::from_secs_f64(self.number as f64 / self.plan.rate);
        tokio::time::sleep_until(due.into()).await;
        Ok(())
    }

    fn gets_event(&self) -> bool {
        self.number.is_multiple_of(2)
    }

    async fn request(&self) -> io::Result<()> {
        let (resource, request) = if self.gets_event() {
            ("events", TRIGGERING_EVENT.to_owned())
        } else {
            ("engagements", body::engagement(PUBLISHED_ID, self.context.shared.payload_bytes))
        };
        // The node is the same for each pair of users, and independent of the node that they are connected to.
        let response =
            self.context.publisher.post(self.number / 2, &format!("/v1/users/{}/{resource}", user_name(self.number)), &request).await?;
        match response.status {
            200 | 201 => Ok(()),
            status => Err(io::Error::other(format!("status {status} from {resource}"))),
        }
    }

    /// Waits for the offer, records its latency, acks it and waits for the confirm.
    async fn settle_offer(&self, socket: &mut Socket, started: Instant) -> io::Result<()> {
        let window = receive(socket, "offer").await?;
        if self.number >= self.plan.warm_up_count {
            let gets_event = self.gets_event();
            self.context.record_latency(started, |tally| if gets_event { &mut tally.triggered } else { &mut tally.offered });
        }
        socket.send(&body::ack(if self.gets_event() { TRIGGERED_ID } else { PUBLISHED_ID }, &window)).await?;
        receive(socket, "confirm").await.map(drop)
    }
}

/// Waits for a message of the given type and returns its window ID, if it has one. Fails on an `error` message.
async fn receive(socket: &mut Socket, kind: &str) -> io::Result<String> {
    let mut result: Option<io::Result<String>> = None;
    loop {
        let read = socket.read(|text| {
            server_message::each(text, |message| match message {
                Some(message) if message.kind == kind => result = Some(Ok(message.window().to_owned())),
                Some(message) if message.kind == "error" => {
                    result = Some(Err(io::Error::other(format!("error {}", message.code.as_deref().unwrap_or("without a code")))));
                }
                Some(_) => {}
                None => result = Some(Err(io::Error::other("invalid JSON from the node"))),
            });
        });
        read.await?;
        if let Some(result) = result.take() {
            return result;
        }
    }
}
