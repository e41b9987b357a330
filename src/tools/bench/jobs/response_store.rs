//! The first part of the `answers` job: measures the memory, summary time and snapshot writes of a large response store.
//!
//! The store is isolated from the other costs of a response. A few users answer many rounds, so the ledger does not
//! grow, and the outcome feed has its smallest size. The ledger's cost per user is reported separately.
//!
//! Memory is the growth in anonymous resident memory of the whole process. It therefore also includes the caches of the
//! Raft log and whatever the allocator retains. It excludes the page cache, which the kernel can reclaim.

use std::time::Duration;

use serde_json::{Value, json};

use super::absent::mib;
use super::survey::Survey;
use crate::client::{ResponseSearch, SummaryQuery};
use crate::tools::bench::BenchError;
use crate::tools::bench::in_process::InProcessCluster;
use crate::tools::bench::options::{Options, Own};
use crate::tools::bench::report::Report;
use crate::tools::bench::resources;
use crate::tools::bench::run::{Show, Stage};

const LIMITS: &str = "[limits]\noutcomes_per_shard = 1024\n[responses]\nmax_bytes = \"1024GiB\"\nmax_bytes_in_memory = \"1024GiB\"\n";
/// Each respondent has at most one command in flight. This is below the capacity of a shard's queue.
const RESPONDENTS_MAX: usize = 4_000;
/// Each snapshot flushes the store. Five flushes are enough to include a compaction.
const QUIET_SNAPSHOTS: usize = 5;

/// Loads `response_count` responses into new nodes and adds the figures to `report`.
pub(crate) async fn measure(
    report: &mut Report,
    own: Own,
    options: &Options,
    response_count: usize,
    show: Show<'_>,
) -> Result<(), BenchError> {
    let interval = snapshot_interval(options.snapshot_interval);
    show(Stage::step(format!("starting {} nodes in this process for the response store", own.node_count)));
    let cluster = InProcessCluster::start(own, &format!("snapshot_interval = \"{}ms\"\n{LIMITS}", interval.as_millis())).await?;
    let respondent_count = response_count.div_ceil(2).min(RESPONDENTS_MAX);
    let survey = Survey::start(&cluster, respondent_count, options.payload_bytes).await?;
    let mut run = StoreRun { cluster: &cluster, survey, respondent_count, response_count, pause: interval / 5, peak_bytes: 0, show };
    run.measure_load(report).await?;
    run.measure_workbook(report).await?;
    run.measure_changes(report).await?;
    if own.is_durable {
        run.measure_quiet_snapshots(report).await?;
    }
    cluster.stop().await;
    Ok(())
}

/// Limits a snapshot interval to what the configuration allows and [`InProcessCluster::snapshots`] waits for.
pub(crate) fn snapshot_interval(requested: Duration) -> Duration {
    requested.clamp(Duration::from_secs(1), Duration::from_secs(30))
}

struct StoreRun<'a> {
    cluster: &'a InProcessCluster,
    survey: Survey<'a>,
    respondent_count: usize,
    response_count: usize,
    /// Time for compactions to finish and for freed memory to be returned to the system.
    pause: Duration,
    /// The most anonymous memory seen after any batch of answers.
    peak_bytes: u64,
    show: Show<'a>,
}

impl StoreRun<'_> {
    async fn measure_load(&mut self, report: &mut Report) -> Result<(), BenchError> {
        let (all, half) = (self.response_count, self.response_count / 2);
        let empty = self.settled_memory().await?;
        self.load(0..half).await?;
        let half_full = self.settled_memory().await?;
        self.load(half..all).await?;
        let full = self.settled_memory().await?;

        (self.show)(Stage::step("computing summaries"));
        let (count, first) = self.survey.summarize(&SummaryQuery::default()).await?;
        let (_, repeated) = self.survey.summarize(&SummaryQuery::default()).await?;
        let by_plan = SummaryQuery { interval: Some("day".to_owned()), by: Some("plan".to_owned()), ..SummaryQuery::default() };
        let (grouped_count, grouped) = self.survey.summarize(&by_plan).await?;
        if [count, grouped_count] != [all as u64; 2] {
            report.broken.push(format!("{all} responses were confirmed, but the summaries count {count} and {grouped_count}"));
        }
        let page = |condition: Value| ResponseSearch { condition: Some(condition), limit: Some(100), ..ResponseSearch::default() };
        let (_, filtered) = self.survey.read(&page(json!({"answer.score": {"$lte": 6}, "plan": "pro"}))).await?;
        let (_, searched) = self.survey.read(&page(json!({"answer.why": {"$contains": "no such text"}}))).await?;
        let summarized = anonymous_bytes()?;

        let replicas = self.cluster.replica_count() as f64;
        let each = |before: u64, after: u64, count: usize| (after as f64 - before as f64) / count as f64 / replicas;
        report.add("responses", "responses in the store", count as f64);
        report.add("store_empty_mib", "anonymous MiB before the first response", mib(empty));
        report.add("store_peak_mib", "anonymous MiB, peak while loading", mib(self.peak_bytes));
        report.add("store_full_mib", "anonymous MiB after loading and summaries", mib(summarized));
        report.add("memory_bytes_per_response", "memory growth per response and replica, bytes", each(empty, summarized, all));
        report.add("marginal_bytes_per_response", "the same for the second half of the load, bytes", each(half_full, full, all - half));
        let ledger = each(0, self.cluster.ledger_bytes(), self.respondent_count);
        report.add("ledger_bytes_per_respondent", "not included: ledger estimate per connected respondent, bytes", ledger);
        report.add("summary_first_s", "first summary, s", first.as_secs_f64());
        report.add("summary_repeated_s", "repeated summary, s", repeated.as_secs_f64());
        report.add("summary_grouped_s", "first summary by day and attribute, s", grouped.as_secs_f64());
        report.add("page_filtered_s", "page of 100 filtered by score and attribute, s", filtered.as_secs_f64());
        report.add("page_searched_s", "search for a text that no response has, s", searched.as_secs_f64());
        Ok(())
    }

    async fn measure_workbook(&self, report: &mut Report) -> Result<(), BenchError> {
        (self.show)(Stage::step("exporting a workbook"));
        let before = anonymous_bytes()?;
        let (took, peak) = self.survey.export_workbook().await?;
        report.add("workbook_s", "export as a workbook, s", took.as_secs_f64());
        report.add("workbook_growth_mib", "memory growth during that export, MiB", mib(peak.saturating_sub(before)));
        Ok(())
    }

    /// Reads every response from the feed of changes, and then one new response of each shard.
    async fn measure_changes(&mut self, report: &mut Report) -> Result<(), BenchError> {
        (self.show)(Stage::step("reading the feed of changes"));
        let mut cursor = None;
        let (all_count, all) = self.survey.read_changes(&mut cursor).await?;
        let respondents = self.survey.one_per_shard();
        self.survey.answer(&respondents).await?;
        let (new_count, new) = self.survey.read_changes(&mut cursor).await?;
        let expected = [self.response_count, respondents.len()];
        if [all_count, new_count] != expected {
            report.broken.push(format!("the feed of changes returned {all_count} and {new_count} responses instead of {expected:?}"));
        }
        report.add("changes_all_s", "all responses from the feed of changes, s", all.as_secs_f64());
        report.add("changes_new_s", "one new response of each shard from that feed, s", new.as_secs_f64());
        Ok(())
    }

    /// Measures all writes of the process while each shard receives one response and takes a snapshot.
    async fn measure_quiet_snapshots(&mut self, report: &mut Report) -> Result<(), BenchError> {
        let written = || resources::written_bytes(std::process::id()).ok_or(BenchError::NoMemoryFigures);
        let respondents = self.survey.one_per_shard();
        let (mut total, mut most, mut before) = (0, 0, written()?);
        for done in 0..QUIET_SNAPSHOTS {
            (self.show)(Stage::Count { done: done as u64, all: QUIET_SNAPSHOTS as u64, what: "snapshots of a quiet node" });
            self.survey.answer(&respondents).await?;
            self.settle().await?;
            let after = written()?;
            (total, most, before) = (total + after - before, most.max(after - before), after);
        }
        report.add("store_disk_mib", "response store on disk, MiB", mib(self.cluster.response_store_bytes()));
        report.add("quiet_snapshot_mib", "MiB written per quiet snapshot of all shards, mean", mib(total) / QUIET_SNAPSHOTS as f64);
        report.add("quiet_snapshot_max_mib", "MiB written per quiet snapshot of all shards, max", mib(most));
        Ok(())
    }

    async fn load(&mut self, responses: std::ops::Range<usize>) -> Result<(), BenchError> {
        for first in responses.clone().step_by(self.respondent_count) {
            let end = responses.end.min(first + self.respondent_count);
            let numbers: Vec<usize> = (first..end).map(|response| response % self.respondent_count).collect();
            self.survey.answer(&numbers).await?;
            self.peak_bytes = self.peak_bytes.max(anonymous_bytes()?);
            (self.show)(Stage::Count { done: end as u64, all: self.response_count as u64, what: "responses" });
        }
        Ok(())
    }

    async fn settled_memory(&self) -> Result<u64, BenchError> {
        (self.show)(Stage::step("waiting for the snapshots of all shards"));
        self.settle().await?;
        anonymous_bytes()
    }

    async fn settle(&self) -> Result<(), BenchError> {
        self.cluster.snapshots().await?;
        tokio::time::sleep(self.pause).await;
        Ok(())
    }
}

pub(crate) fn anonymous_bytes() -> Result<u64, BenchError> {
    resources::anonymous_bytes(std::process::id()).ok_or(BenchError::NoMemoryFigures)
}
