//! `history --freeing`: measures the latency of deliveries while the records of a large archived campaign are freed.
//!
//! The nodes run in this process, so that the campaign's users need no sockets. The other deliveries do use sockets.

use std::ops::Range;
use std::time::Duration;

use serde_json::json;

use super::absent::{CONCURRENCY, await_reply, device, mib, setup_rejected};
use super::survey::propose_for_offer;
use super::{campaign, deliver};
use crate::ledger::Command;
use crate::ledger::model::command::{Ack, Attach, By, Departure};
use crate::ledger::model::ids::{ConnectionId, EdgeId, EngagementId, UserId};
use crate::tools::bench::BenchError;
use crate::tools::bench::in_process::{InProcessCluster, propose};
use crate::tools::bench::options::{LoadTarget, Options};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage, user_name};
use crate::tools::bench::target_nodes::TargetNodes;
use crate::util::clock;

const CONFIGURATION: &str = "[limits]\nledger_bytes_per_shard = \"64GiB\"\n";
/// The connected users who receive the other deliveries.
const CONNECTED_COUNT: usize = 200;
/// The default number of other deliveries per second.
const DELIVERY_RATE: f64 = 400.0;
/// The ledger starts to free records this long after a campaign is archived.
const START_DELAY: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const TIMEOUT: Duration = Duration::from_secs(1_800);

/// Compares the latency of deliveries before and while a campaign's records are freed.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub async fn run_freeing(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let LoadTarget::Own(own) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    let cluster = InProcessCluster::start(own, CONFIGURATION).await?;
    let rate = options.rate.unwrap_or(DELIVERY_RATE);
    let deliveries = Options { place: cluster.target(), user_count: CONNECTED_COUNT, rate: Some(rate), ..options.clone() };
    let nodes = TargetNodes::prepare(&deliveries, &|_| ()).await?;
    nodes.put_campaign(campaign::ID, json!("everyone"), options.payload_bytes).await?;
    complete_campaign(&cluster, CONNECTED_COUNT..CONNECTED_COUNT + options.user_count, show).await?;
    // A new cluster runs one scan, which must not overlap the measurement.
    wait_for_scans(&cluster).await?;

    let workers = deliver::begin(&nodes, &deliveries, show).await?;
    let from = clock::monotonic() + options.warm_up;
    show(Stage::step("measuring deliveries before archiving"));
    tokio::time::sleep(options.warm_up + options.span).await;
    let full_bytes = cluster.ledger_bytes();
    let started = clock::monotonic() - from + START_DELAY;
    let archived = nodes.api(0)?.archive_campaign(campaign::ID).await?;
    show(Stage::step("measuring deliveries while the records are freed"));
    wait_for_scans(&cluster).await?;
    let finished = clock::monotonic() - from;
    let freed_bytes = full_bytes.saturating_sub(cluster.ledger_bytes());
    let unfinished = deliver::drain(&workers).await;
    let tally = workers.finish().await?;
    cluster.stop().await;

    let mut report = Report::new(format!("history, freeing {} users beside {rate} deliveries/s", options.user_count));
    report.add("users_completed", "users who completed the campaign", archived.campaign.totals.completed as f64);
    report.add("freed_mib", "decrease of the ledger size estimate, MiB", mib(freed_bytes));
    report.add("freeing_s", "time to free the records, after the delay of 10 s, s", finished.saturating_sub(started).as_secs_f64());
    for (name, part) in [("p50", 0.5), ("p99", 0.99)] {
        let before = tally.offered.quantile_during_ms(part, Duration::ZERO..options.span);
        let during = tally.offered.quantile_during_ms(part, started..finished);
        report.add(&format!("baseline_offer_{name}_ms"), &format!("publish to offer before, {name}, ms"), before);
        report.add(&format!("offer_{name}_ms"), &format!("publish to offer while freeing, {name}, ms"), during);
        report.add(&format!("ratio_{name}"), &format!("while freeing / before, {name}"), during / before);
    }
    report.series.push(("publish to offer".to_owned(), tally.offered.points()));
    report.marks.push((started.as_secs_f64(), "freeing starts".to_owned()));
    report.add_guarantee_counts(&tally);
    if unfinished > 0 {
        report.broken.push(format!("{unfinished} rounds did not finish within 15 s of the end"));
    }
    Ok(report)
}

/// Lets each user connect, complete the campaign and leave.
async fn complete_campaign(cluster: &InProcessCluster, users: Range<usize>, show: Show<'_>) -> Result<(), BenchError> {
    let id = EngagementId::parse(campaign::ID).expect("valid ID");
    let step = CONCURRENCY / 2;
    for first in users.clone().step_by(step) {
        show(Stage::Count { done: (first - users.start) as u64, all: users.len() as u64, what: "users" });
        let mut visits = Vec::with_capacity(step);
        for number in first..users.end.min(first + step) {
            let user = UserId::parse(&user_name(number)).expect("generated user IDs are valid");
            let connection = ConnectionId { edge: EdgeId(1), number: number as u64 };
            let attach = Command::Attach { user: user.clone(), attach: Attach::new(device(number), connection) };
            visits.push((propose_for_offer(cluster.owner_of(&user), attach), user, device(number), connection));
        }
        let mut replies = Vec::with_capacity(CONCURRENCY);
        for (offer, user, device, connection) in visits {
            let ack = Ack::new(id.clone(), offer.await.ok().flatten().ok_or_else(setup_rejected)?, 1, None);
            let owner = cluster.owner_of(&user);
            replies.push(propose(owner, Command::Ack { user: user.clone(), by: By::posted(device.clone()), ack }));
            replies.push(propose(owner, Command::Detach { user, device, connection, departure: Departure::Closed }));
        }
        for reply in replies {
            await_reply(reply).await?;
        }
    }
    Ok(())
}

/// Waits until no shard has a scan that is scheduled or running.
async fn wait_for_scans(cluster: &InProcessCluster) -> Result<(), BenchError> {
    let give_up = clock::monotonic() + TIMEOUT;
    while cluster.may_be_cleaning_up() {
        if clock::monotonic() >= give_up {
            return Err(BenchError::TooSlow { what: "the records to be freed", seconds: TIMEOUT.as_secs() });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
