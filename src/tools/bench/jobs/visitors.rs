//! The `visitors` job: measures deliveries to users before and while a crowd of visitors arrives.

use std::io;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use serde_json::json;
use tokio::task::JoinSet;

use super::{campaign, deliver};
use crate::client::Visitor;
use crate::telemetry::names;
use crate::tools::bench::BenchError;
use crate::tools::bench::generator::simulated_user::HELLO_TIMEOUT;
use crate::tools::bench::generator::socket::Socket;
use crate::tools::bench::generator::worker_context::WorkerContext;
use crate::tools::bench::generator::workers::{Shared, WorkerShare, Workers};
use crate::tools::bench::generator::{body, server_message};
use crate::tools::bench::options::{LoadTarget, Options};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage};
use crate::tools::bench::tally::Tally;
use crate::tools::bench::target_nodes::TargetNodes;
use crate::util::clock;

/// The whole crowd comes from one address.
const CONFIGURATION: &str = "[visitors]\nenabled = true\nper_address = 1000000000\n";
/// Visits in progress per thread. While that many are, further visitors arrive late.
const VISITS_MAX: usize = 1_024;
/// Each wait has a timeout, so the crowd is awaited in steps.
const STEP_COUNT: usize = 1_000;

/// The size of the crowd in [`run_visitors`], and its arrivals per second.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Crowd {
    pub count: usize,
    pub rate: f64,
}

impl Default for Crowd {
    fn default() -> Crowd {
        Crowd { count: 1_000_000, rate: 1_000.0 }
    }
}

/// Runs [`Job::Visitors`](crate::tools::bench::options::Job::Visitors) with this crowd.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub(crate) async fn run_visitors(options: &Options, crowd: Crowd, show: Show<'_>) -> Result<Report, BenchError> {
    let LoadTarget::Own(own) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    // The limit on open files must also cover the visitors' sockets, and their requests for tokens.
    let all_clients = Options { user_count: options.user_count + 2 * VISITS_MAX * options.thread_count, ..options.clone() };
    let nodes = TargetNodes::start(own, &all_clients, CONFIGURATION, &|progress| show(Stage::Nodes(progress))).await?;
    nodes.put_targeted_campaign(campaign::ID, json!({"audience": "everyone", "visitors": true}), options.payload_bytes).await?;

    let users = deliver::begin(&nodes, options, show).await?;
    let from = clock::monotonic() + options.warm_up;
    let delivered = || users.shared.exchange_count.load(Ordering::Relaxed) as f64;
    show(Stage::step("measuring deliveries before the visitors"));
    tokio::time::sleep(options.warm_up).await;
    let at_start = delivered();
    tokio::time::sleep(options.span).await;
    let (at_arrival, begun) = (delivered(), clock::monotonic());
    let visitors =
        Workers::start(Shared::new(&nodes, options), options.thread_count, move |context, share| arrive(context, share, crowd, begun))?;
    for count in (0..crowd.count).step_by(STEP_COUNT).chain([crowd.count]) {
        let progress = |_: Stage| show(Stage::Count { done: count as u64, all: crowd.count as u64, what: "visitors" });
        visitors.reach(count as u64, "visitors", |shared| &shared.exchange_count, &progress).await?;
    }
    let (at_end, ended) = (delivered(), clock::monotonic());
    let accepted_count = visitors.shared.reached_count.load(Ordering::Relaxed);
    let rejected_count = visitors.shared.skipped_count.load(Ordering::Relaxed);
    let visits = visitors.finish().await?;
    let metrics = nodes.metrics().await?;
    let unfinished = deliver::drain(&users).await;
    let skipped = users.shared.skipped_count.load(Ordering::Relaxed);
    let mut tally = users.finish().await?;

    let mut report = Report::new(format!("visitors, {} at {}/s beside {} users", crowd.count, crowd.rate, options.user_count));
    report.add("visitors_accepted", "visitors who completed the campaign", accepted_count as f64);
    report.add("visitors_rejected", "visitors rejected by the node", rejected_count as f64);
    report.add("visitors_failed", "visits that failed otherwise", visits.errors().values().sum::<u64>() as f64);
    report.add("visitors_per_second", "visitors/s", crowd.count as f64 / (ended - begun).as_secs_f64());
    if let Some(percent) = metrics.iter().filter_map(|node| fullest_ledger_percent(node)).reduce(f64::max) {
        report.add("ledger_percent", "fullest ledger, % of its limit", percent);
    }
    for (phase, count, period) in [("before", at_arrival - at_start, from..begun), ("during", at_end - at_arrival, begun..ended)] {
        let rate = count / (period.end - period.start).as_secs_f64();
        report.add(&format!("deliveries_per_second_{phase}"), &format!("deliveries/s to users, {phase}"), rate);
        for (name, part) in [("p50", 0.5), ("p99", 0.99)] {
            let latency_ms = tally.offered.quantile_during_ms(part, period.start - from..period.end - from);
            report.add(&format!("offer_{phase}_{name}_ms"), &format!("publish to offer, {phase}, {name}, ms"), latency_ms);
        }
    }
    let failed = tally.errors().values().sum::<u64>() + skipped + unfinished;
    report.add("user_failures", "errors and skipped or unfinished rounds of users", failed as f64);
    report.series.push(("publish to offer".to_owned(), tally.offered.points()));
    report.marks.push(((begun - from).as_secs_f64(), "visitors arrive".to_owned()));
    tally.merge(visits);
    report.add_guarantee_counts(&tally);
    if unfinished > 0 {
        report.broken.push(format!("{unfinished} rounds did not finish within 15 s of the end"));
    }
    Ok(report)
}

/// Reads the share of the limit that a node's largest ledger uses.
fn fullest_ledger_percent(metrics: &str) -> Option<f64> {
    let largest = |name: &str| {
        let series = metrics.lines().filter(|line| line.starts_with(name));
        series.filter_map(|line| line.rsplit_once(' ')?.1.parse::<f64>().ok()).reduce(f64::max)
    };
    Some(100.0 * largest(names::LEDGER_BYTES)? / largest(names::LEDGER_MAX_BYTES)?)
}

/// Runs one worker's share of the visits.
async fn arrive(context: Rc<WorkerContext>, share: WorkerShare, crowd: Crowd, begun: Instant) -> Tally {
    let mut visits = JoinSet::new();
    for number in share.of(crowd.count) {
        tokio::time::sleep_until((begun + Duration::from_secs_f64(number as f64 / crowd.rate)).into()).await;
        if visits.len() >= VISITS_MAX {
            visits.join_next().await;
        }
        let context = Rc::clone(&context);
        visits.spawn_local(async move {
            let result = tokio::time::timeout(HELLO_TIMEOUT, visit(&context, number)).await;
            match result.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
                Ok(true) => context.shared.reached_count.fetch_add(1, Ordering::Relaxed),
                Ok(false) => context.shared.skipped_count.fetch_add(1, Ordering::Relaxed),
                Err(error) => {
                    context.tally.borrow_mut().error(format!("visit: {error}"));
                    0
                }
            };
            context.shared.exchange_count.fetch_add(1, Ordering::Relaxed);
        });
    }
    while visits.join_next().await.is_some() {}
    context.take()
}

/// Gets a token, connects, completes the campaign and leaves. Returns false if the node rejects the visitor.
async fn visit(context: &WorkerContext, number: usize) -> io::Result<bool> {
    let response = context.publisher.post(number, "/v1/visitors", "").await?;
    match response.status {
        200 => {}
        429 => return Ok(false),
        status => return Err(io::Error::other(format!("status {status}"))),
    }
    let visitor: Visitor = serde_json::from_slice(&response.body)?;
    let mut socket = Socket::open(context.address_of(number), context.rank_of(number)).await?;
    socket.send(&body::hello(visitor.token.expose(), &[], &[])).await?;
    loop {
        let (mut ack, mut is_accepted) = (None, None);
        let read = socket.read(|text| {
            server_message::each(text, |message| match message {
                Some(offer) if offer.kind == "offer" => ack = offer.id.as_deref().map(|id| body::ack(id, offer.window())),
                Some(confirm) if confirm.kind == "confirm" => is_accepted = Some(true),
                Some(rejection) if rejection.kind == "error" || rejection.kind == "bye" => is_accepted = Some(false),
                _ => {}
            });
        });
        let read = read.await;
        if is_accepted == Some(false) {
            return Ok(false);
        }
        read?;
        match (is_accepted, ack) {
            (Some(_), _) => return socket.close().await.map(|()| true),
            (None, Some(ack)) => socket.send(&ack).await?,
            (None, None) => {}
        }
    }
}
