//! Measures the latency of deliveries before and while the nodes work through a large campaign.
//!
//! The nodes run in this process, so that the campaign's users need no sockets. The other deliveries do use sockets.

use std::time::Duration;

use serde_json::json;

use super::absent::device;
use super::survey::{VISITS_MAX, Visit, visit};
use super::{campaign, deliver};
use crate::ledger::model::command::Attach;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{ConnectionId, EdgeId, EngagementId, UserId};
use crate::tools::bench::BenchError;
use crate::tools::bench::in_process::InProcessCluster;
use crate::tools::bench::options::{Options, Own};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage, user_name};
use crate::tools::bench::target_nodes::TargetNodes;
use crate::util::clock;

/// Limits under which the nodes store any number of users and responses.
pub(super) const CONFIGURATION: &str =
    "[limits]\nledger_bytes_per_shard = \"64GiB\"\n[responses]\nmax_bytes = \"1024GiB\"\nmax_bytes_in_memory = \"1024GiB\"\n";
/// The connected users who receive the other deliveries.
const CONNECTED_COUNT: usize = 200;
/// The default number of other deliveries per second.
pub(super) const DELIVERY_RATE: f64 = 400.0;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const TIMEOUT: Duration = Duration::from_secs(1_800);

/// Nodes with the campaign [`campaign::ID`].
pub(super) struct Background<'a> {
    pub cluster: InProcessCluster,
    pub nodes: TargetNodes,
    deliveries: Options,
    show: Show<'a>,
}

impl<'a> Background<'a> {
    pub(super) async fn start(own: Own, options: &Options, show: Show<'a>) -> Result<Background<'a>, BenchError> {
        let cluster = InProcessCluster::start(own, CONFIGURATION).await?;
        let rate = options.rate.or(Some(DELIVERY_RATE));
        let deliveries = Options { place: cluster.target(), user_count: CONNECTED_COUNT, rate, ..options.clone() };
        let nodes = TargetNodes::prepare(&deliveries, &|_| ()).await?;
        nodes.put_campaign(campaign::ID, json!("everyone"), options.payload_bytes).await?;
        Ok(Background { cluster, nodes, deliveries, show })
    }

    /// Lets each user connect, complete the campaign and leave.
    pub(super) async fn complete_campaign(&self, user_count: usize, mut data: impl FnMut() -> Option<Payload>) -> Result<(), BenchError> {
        let id = EngagementId::parse(campaign::ID).expect("valid ID");
        for done in (0..user_count).step_by(VISITS_MAX) {
            (self.show)(Stage::Count { done: done as u64, all: user_count as u64, what: "users" });
            let numbers = CONNECTED_COUNT + done..CONNECTED_COUNT + user_count.min(done + VISITS_MAX);
            let visits = numbers.map(|number| Visit {
                user: UserId::parse(&user_name(number)).expect("generated user IDs are valid"),
                attach: Attach::new(device(number), ConnectionId { edge: EdgeId(1), number: number as u64 }),
                data: data(),
            });
            visit(&self.cluster, &id, 1, visits.collect()).await?;
        }
        // A new cluster runs one scan, which must not overlap the measurement.
        self.wait_for_scans().await
    }

    /// Waits until no shard has a scan that is scheduled or running.
    pub(super) async fn wait_for_scans(&self) -> Result<(), BenchError> {
        wait_until("the records to be freed", async || Ok(!self.cluster.may_be_cleaning_up())).await
    }

    /// Adds the latencies before and during `work` to the report. Returns the work's duration without its first `delay`.
    pub(super) async fn compare(
        &self,
        report: &mut Report,
        activity: &str,
        delay: Duration,
        work: impl Future<Output = Result<(), BenchError>>,
    ) -> Result<Duration, BenchError> {
        let Options { warm_up, span, .. } = self.deliveries;
        let workers = deliver::begin(&self.nodes, &self.deliveries, self.show).await?;
        let from = clock::monotonic() + warm_up;
        (self.show)(Stage::step(format!("measuring deliveries before {activity}")));
        tokio::time::sleep(warm_up + span).await;
        let started = clock::monotonic() - from + delay;
        (self.show)(Stage::step(format!("measuring deliveries while {activity}")));
        work.await?;
        let finished = clock::monotonic() - from;
        let unfinished = deliver::drain(&workers).await;
        let tally = workers.finish().await?;

        for (name, part) in [("p50", 0.5), ("p99", 0.99)] {
            let before = tally.offered.quantile_during_ms(part, Duration::ZERO..span);
            let during = tally.offered.quantile_during_ms(part, started..finished);
            report.add(&format!("baseline_offer_{name}_ms"), &format!("publish to offer before, {name}, ms"), before);
            report.add(&format!("offer_{name}_ms"), &format!("publish to offer while {activity}, {name}, ms"), during);
            report.add(&format!("ratio_{name}"), &format!("while {activity} / before, {name}"), during / before);
        }
        report.series.push(("publish to offer".to_owned(), tally.offered.points()));
        report.marks.push((started.as_secs_f64(), format!("{activity} starts")));
        report.add_guarantee_counts(&tally);
        if unfinished > 0 {
            report.broken.push(format!("{unfinished} rounds did not finish within 15 s of the end"));
        }
        Ok(finished.saturating_sub(started))
    }
}

pub(super) async fn wait_until(what: &'static str, is_done: impl AsyncFn() -> Result<bool, BenchError>) -> Result<(), BenchError> {
    let give_up = clock::monotonic() + TIMEOUT;
    while !is_done().await? {
        if clock::monotonic() >= give_up {
            return Err(BenchError::TooSlow { what, seconds: TIMEOUT.as_secs() });
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
