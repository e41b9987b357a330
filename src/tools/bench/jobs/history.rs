//! The `history` job: measures how a cluster's costs grow with the number of archived campaigns.
//!
//! The same users complete every campaign. The job measures after campaign 50 and after the last campaign.
//!
//! Years pass in minutes here, so the job shortens two periods. Otherwise it would measure their length, not history:
//!
//! - `outcomes.keep` is [`Options::outcomes_keep`], and at least a minute. The default would keep every outcome.
//! - Snapshots are frequent, so that both restarts replay a log of similar length.
//!
//! The log's journal and write buffers still fill and empty in cycles, so restart time and memory vary between runs.

use std::ops::Range;
use std::time::Duration;

use serde_json::json;

use super::absent::mib;
use super::{deliver, page_views};
use crate::client::Api;
use crate::telemetry::names;
use crate::tools::bench::BenchError;
use crate::tools::bench::generator::body;
use crate::tools::bench::options::{LoadTarget, Options};
use crate::tools::bench::report::Report;
use crate::tools::bench::resources;
use crate::tools::bench::run::{Show, Stage};
use crate::tools::bench::tally::Tally;
use crate::tools::bench::target_nodes::TargetNodes;
use crate::util::clock;

/// The number of campaigns before the first measurement.
const EARLY_COUNT: usize = 50;
/// The number of campaigns that run concurrently.
const BATCH_COUNT: usize = 10;
/// The list of campaigns is timed this often, and the median is reported.
const LIST_COUNT: usize = 21;
/// Likewise for restarts.
const RESTART_COUNT: usize = 3;
/// The smallest valid `outcomes.keep`.
const KEEP_MIN: Duration = Duration::from_secs(60);
/// Each batch takes at least this long, which keeps a user's acks below `limits.messages_per_second`.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Longer than the pause between two scans that free records.
const QUIET_PERIOD: Duration = Duration::from_secs(15);
const TIMEOUT: Duration = Duration::from_secs(300);

/// A JSON key, a label and a value.
type Figure = (&'static str, &'static str, f64);

/// Runs the `history` job with this many campaigns.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub(crate) async fn run_history(options: &Options, campaign_count: usize, show: Show<'_>) -> Result<Report, BenchError> {
    let LoadTarget::Own(own) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    let more = format!("snapshot_interval = \"5s\"\n[outcomes]\nkeep = \"{}s\"\n", options.outcomes_keep.max(KEEP_MIN).as_secs());
    let nodes = TargetNodes::start(own, options, &more, &|progress| show(Stage::Nodes(progress))).await?;
    let mut run = HistoryRun { nodes, options, show, tally: Tally::new(), broken: Vec::new() };
    let early_count = EARLY_COUNT.min(campaign_count / 2);
    let early = run.measure_after(0..early_count).await?;
    let late = run.measure_after(early_count..campaign_count).await?;

    let mut report = Report::new(format!("history, {campaign_count} campaigns for {} users, {} nodes", options.user_count, own.node_count));
    for ((key, label, early), (_, _, late)) in early.into_iter().zip(late) {
        report.add(&format!("early_{key}"), &format!("{label}, after {early_count} campaigns"), early);
        report.add(&format!("late_{key}"), &format!("{label}, after {campaign_count} campaigns"), late);
        if early > 0.0 {
            report.add(&format!("ratio_{key}"), &format!("{label}, ratio"), late / early);
        }
    }
    report.add_guarantee_counts(&run.tally);
    report.broken.extend(run.broken);
    Ok(report)
}

struct HistoryRun<'a> {
    nodes: TargetNodes,
    options: &'a Options,
    show: Show<'a>,
    tally: Tally,
    broken: Vec<String>,
}

impl HistoryRun<'_> {
    /// Runs and archives these campaigns, waits until their records are freed, and measures.
    async fn measure_after(&mut self, campaigns: Range<usize>) -> Result<Vec<Figure>, BenchError> {
        let (nodes, show, api) = (&self.nodes, self.show, self.nodes.api(0)?);
        let workers = deliver::begin(nodes, &Options { rate: None, ..self.options.clone() }, show).await?;
        let initial_bytes = self.gauge(names::LEDGER_BYTES).await?;
        for first in campaigns.clone().step_by(BATCH_COUNT) {
            show(Stage::Count { done: first as u64, all: campaigns.end as u64, what: "campaigns" });
            self.run_batch(&api, first..campaigns.end.min(first + BATCH_COUNT)).await?;
        }
        show(Stage::step("waiting until the records are freed"));
        let ledger_bytes = self.wait_until_freed(initial_bytes).await?;
        self.tally.merge(workers.finish().await?);

        let views = page_views::measure(nodes, self.options, 1, show).await?;
        let memory = |read: fn(u32) -> Option<u64>| nodes.sum(read).map(mib).ok_or(BenchError::NoMemoryFigures);
        let mut figures = vec![
            ("ledger_mib", "ledger size estimate, MiB", mib(ledger_bytes)),
            ("resident_mib", "resident MiB", memory(resources::resident_bytes)?),
            ("anonymous_mib", "resident MiB without mapped files", memory(resources::anonymous_bytes)?),
            ("outcome_files_mib", "outcome files, MiB", memory(resources::unlinked_bytes)?),
            ("log_mib", "Raft logs, MiB", mib(self.gauge(names::SHARD_LOG_BYTES).await?)),
            ("view_cpu_ms", "CPU ms per page view", views.cpu_ms_per_view.ok_or(BenchError::NoMemoryFigures)?),
            ("list_ms", "time to list campaigns, ms", list_ms(&api).await?),
        ];
        show(Stage::step("restarting n1"));
        figures.push(("restart_s", "restart time, s", restart_s(nodes).await?));
        self.broken.extend(views.failure());
        self.tally.merge(views.tally);
        Ok(figures)
    }

    /// Starts the campaigns together. Ends and archives each once every user has completed it.
    async fn run_batch(&self, api: &Api, numbers: Range<usize>) -> Result<(), BenchError> {
        // Simulated users ack the engagements that have these IDs.
        let ids: Vec<String> = numbers.map(|number| body::id(number as u64)).collect();
        for id in &ids {
            self.nodes.put_campaign(id, json!("everyone"), self.options.payload_bytes).await?;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        let give_up = clock::monotonic() + TIMEOUT;
        for id in &ids {
            while api.campaign(id).await?.totals.completed < self.options.user_count as i64 {
                if clock::monotonic() >= give_up {
                    return Err(BenchError::TooSlow { what: "all users to complete a campaign", seconds: TIMEOUT.as_secs() });
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            api.stop_campaign(id).await?;
            api.archive_campaign(id).await?;
        }
        Ok(())
    }

    /// Returns the ledgers' size once it is back at `initial_bytes` or has stopped shrinking.
    async fn wait_until_freed(&self, initial_bytes: u64) -> Result<u64, BenchError> {
        let (mut least, mut shrunk_at) = (u64::MAX, clock::monotonic());
        loop {
            let bytes = self.gauge(names::LEDGER_BYTES).await?;
            if bytes < least {
                (least, shrunk_at) = (bytes, clock::monotonic());
            }
            if bytes <= initial_bytes || clock::monotonic() >= shrunk_at + QUIET_PERIOD {
                return Ok(bytes);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Sums a gauge over all shards and nodes.
    async fn gauge(&self, name: &str) -> Result<u64, BenchError> {
        let mut sum = 0.0;
        for node_index in 0..self.nodes.addresses.len() {
            sum += deliver::metric_sum(&self.nodes.api(node_index)?.text("/metrics").await?, name).unwrap_or_default();
        }
        Ok(sum as u64)
    }
}

/// Returns the median time that the first node takes to restart after a kill.
async fn restart_s(nodes: &TargetNodes) -> Result<f64, BenchError> {
    let mut times = Vec::new();
    for _ in 0..RESTART_COUNT {
        nodes.kill(0);
        let killed = clock::monotonic();
        nodes.restart(0).await?;
        times.push(clock::monotonic() - killed);
    }
    times.sort_unstable();
    Ok(times[RESTART_COUNT / 2].as_secs_f64())
}

/// Returns the median time of the request that the console's list of campaigns sends.
async fn list_ms(api: &Api) -> Result<f64, BenchError> {
    let mut times = Vec::new();
    for _ in 0..LIST_COUNT {
        let sent = clock::monotonic();
        api.text("/v1/campaigns?archived=false").await?;
        times.push(clock::monotonic() - sent);
    }
    times.sort_unstable();
    Ok(times[LIST_COUNT / 2].as_secs_f64() * 1_000.0)
}
