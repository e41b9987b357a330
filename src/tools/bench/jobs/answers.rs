//! The `answers` job: measures the cost of storing and reading survey results. It has three parts, each with new nodes.
//!
//! 1. `response_store` measures a large response store.
//! 2. This file publishes a survey directly to many users, some of whom answer, and measures the cost of storing and
//!    reading the outcomes. It also reads a small campaign's responses before and after that unrelated traffic.
//! 3. `retention` measures other deliveries while the same number of responses expires.
//!
//! As in `absent`, the nodes run in this process and receive commands directly. Each user has unique IDs and answers.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use rand::SeedableRng;
use rand::rngs::StdRng;

use super::absent::{CONCURRENCY, PendingReply, await_reply, device, mib, resident, setup_rejected};
use super::response_store::{self, snapshot_interval};
use super::retention;
use super::survey::{self, SEED, Survey};
use crate::client::ResponseSearch;
use crate::interfaces::Read;
use crate::ledger::Command;
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::engagement::{Engagement, Payload, SettleOn};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId, WindowId};
use crate::ledger::model::reply::{AckReply, PublishReply, Reply};
use crate::tools::bench::BenchError;
use crate::tools::bench::in_process::{InProcessCluster, propose};
use crate::tools::bench::options::{LoadTarget, Options, Own};
use crate::tools::bench::report::Report;
use crate::tools::bench::resources::cpu_seconds;
use crate::tools::bench::run::{Show, Stage};
use crate::util::clock;

const LIMITS: &str = "[limits]\nledger_bytes_per_shard = \"64GiB\"\n";
/// One in this many users answers.
const ANSWERS_EACH: usize = 5;
/// The run is measured in this many parts, to show whether later commands cost more.
const PARTS: usize = 10;
/// The API's default page size.
const PAGE: usize = 1_000;
/// The number of responses to the small campaign.
const SMALL_RESPONSES: usize = 200;
/// The small campaign's read time is the median of this many reads.
const READS: usize = 9;

pub(crate) async fn run(options: &Options, response_count: usize, show: Show<'_>) -> Result<Report, BenchError> {
    let LoadTarget::Own(own) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    let storage = if own.is_durable { "synced to disk" } else { "in memory" };
    let mut report = Report::new(format!(
        "answers, {response_count} responses, {} users, one in {ANSWERS_EACH} answers with {} bytes, {} nodes, {storage}",
        options.user_count, options.payload_bytes, own.node_count
    ));
    // The store comes first, because reusing memory that the other part has freed would hide its growth.
    response_store::measure(&mut report, own, options, response_count, show).await?;
    measure_outcomes(&mut report, own, options, show).await?;
    retention::measure(&mut report, own, options, response_count, show).await?;
    Ok(report)
}

async fn measure_outcomes(report: &mut Report, own: Own, options: &Options, show: Show<'_>) -> Result<(), BenchError> {
    show(Stage::step(format!("starting {} nodes in this process for the outcomes", own.node_count)));
    // Memory is measured after every shard has taken a snapshot. These snapshots are larger than the first part's.
    let interval_ms = snapshot_interval(options.snapshot_interval.saturating_mul(3)).as_millis();
    let in_process = InProcessCluster::start(own, &format!("snapshot_interval = \"{interval_ms}ms\"\n{LIMITS}")).await?;
    let mut small = Survey::start(&in_process, SMALL_RESPONSES, options.payload_bytes).await?;
    small.answer(&(0..SMALL_RESPONSES).collect::<Vec<_>>()).await?;
    let empty = resident(&in_process, show).await?;
    let before_ms = median_read_ms(report, &small).await?;
    let mut campaign = Campaign { in_process: &in_process, answer_bytes: options.payload_bytes, rng: StdRng::seed_from_u64(SEED) };
    let mut costs = Vec::with_capacity(PARTS);
    let all = options.user_count;
    for part in 0..PARTS {
        let (first, end) = (all * part / PARTS, all * (part + 1) / PARTS);
        let before = cpu_seconds(std::process::id()).unwrap_or(0.0);
        let count = campaign.reach(first..end, &|done| show(Stage::Count { done: done as u64, all: all as u64, what: "users" })).await?;
        costs.push((cpu_seconds(std::process::id()).unwrap_or(0.0) - before) * 1e6 / count.max(1) as f64);
    }
    let full = resident(&in_process, show).await?;
    let after_ms = median_read_ms(report, &small).await?;
    let read = read_all(&in_process, own.shard_count).await?;
    report.add("small_read_before_ms", &format!("ms to read {SMALL_RESPONSES} responses"), before_ms);
    report.add("small_read_after_ms", &format!("ms to read them after {all} unrelated publishes"), after_ms);
    report.add("outcomes", "outcomes retained", read.count as f64);
    report.add("lost", "outcomes evicted", read.lost_count as f64);
    report.add("outcomes_mib", "packed outcomes, MiB", mib(read.packed_bytes));
    report.add("bytes_per_outcome", "bytes per outcome, including answers", read.packed_bytes as f64 / read.count.max(1) as f64);
    report.add("resident_mib", "resident MiB with all users", mib(full));
    report.add("empty_mib", "resident MiB before the run", mib(empty));
    report.add("disk_mib", "MiB in the data directories", mib(in_process.disk_bytes()));
    report.add("first_cpu_us", "CPU µs per command, first tenth", costs[0]);
    report.add("last_cpu_us", "CPU µs per command, last tenth", costs[PARTS - 1]);
    report.add("read_s", "seconds to read all outcomes", read.seconds);
    in_process.stop().await;
    Ok(())
}

/// Times reads of the small campaign, and reports a violation if any of them is incomplete.
async fn median_read_ms(report: &mut Report, small: &Survey<'_>) -> Result<f64, BenchError> {
    let mut reads = Vec::with_capacity(READS);
    for _ in 0..READS {
        reads.push(small.read(&ResponseSearch::default()).await?);
    }
    if let Some((count, _)) = reads.iter().find(|(count, _)| *count != SMALL_RESPONSES) {
        report.broken.push(format!("{SMALL_RESPONSES} responses were confirmed, but a read returned {count}"));
    }
    reads.sort_by_key(|(_, took)| *took);
    Ok(reads[READS / 2].1.as_secs_f64() * 1_000.0)
}

struct Campaign<'a> {
    in_process: &'a InProcessCluster,
    answer_bytes: usize,
    rng: StdRng,
}

impl Campaign<'_> {
    /// Publishes to a range of users and answers for some of them. Returns the number of commands sent.
    async fn reach(&mut self, users: std::ops::Range<usize>, show: &dyn Fn(usize)) -> Result<usize, BenchError> {
        let mut count = 0;
        for first in users.clone().step_by(CONCURRENCY) {
            let chunk = first..users.end.min(first + CONCURRENCY);
            let published: Vec<PendingReply> =
                chunk.clone().map(|number| self.send(Command::Publish { user: user(number), engagement: survey() })).collect();
            count += published.len();
            let mut answering = Vec::new();
            for (number, pending) in chunk.zip(published) {
                let Reply::Publish(PublishReply::Queued { window, .. }) = await_reply(pending).await? else { return Err(setup_rejected()) };
                if number % ANSWERS_EACH == 0 {
                    answering.push((number, window));
                }
            }
            // Shown, then answered.
            for step in [0, 1] {
                let acks: Vec<PendingReply> = answering.iter().map(|(number, window)| self.ack(*number, *window, step)).collect();
                count += acks.len();
                for ack in acks {
                    let Reply::Ack(AckReply::Confirm(_)) = await_reply(ack).await? else { return Err(setup_rejected()) };
                }
            }
            show(first);
        }
        Ok(count)
    }

    fn ack(&mut self, number: usize, window: WindowId, step: u32) -> PendingReply {
        let data = (step > 0).then(|| survey::answer(&mut self.rng, self.answer_bytes));
        let ack = Ack::new(survey_id(), window, step, data);
        self.send(Command::Ack { user: user(number), by: By::posted(device(number)), ack })
    }

    fn send(&self, command: Command) -> PendingReply {
        let user = command.user().expect("invariant: every command of this job has a user");
        propose(self.in_process.owner_of(user), command)
    }
}

/// The result of reading the whole outcome feed.
struct ReadAll {
    count: u64,
    lost_count: u64,
    packed_bytes: u64,
    seconds: f64,
}

async fn read_all(in_process: &InProcessCluster, shard_count: u16) -> Result<ReadAll, BenchError> {
    let mut read = ReadAll { count: 0, lost_count: 0, packed_bytes: 0, seconds: 0.0 };
    let started = clock::monotonic();
    for shard in (0..shard_count).map(ShardId) {
        let owner = in_process.owner(shard);
        let state = owner.feed_state(shard).await.map_err(|_| setup_rejected())?;
        read.lost_count += state.ever - (state.last - state.before_oldest);
        read.packed_bytes += state.bytes;
        let mut after = state.before_oldest;
        while after < state.last {
            let page = owner.outcomes(shard, after, PAGE).await.ok().and_then(Result::ok).ok_or_else(setup_rejected)?;
            read.count += page.len() as u64;
            after = page.last().map_or(state.last, |(number, _)| *number);
        }
    }
    read.seconds = clock::monotonic().saturating_duration_since(started).as_secs_f64();
    Ok(read)
}

/// Returns the approximate size of a directory tree.
pub(crate) fn folder_bytes(folder: &Path) -> u64 {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    // Files that are deleted concurrently are skipped.
    let sizes = entries.filter_map(|entry| Some((entry.path(), entry.metadata().ok()?)));
    sizes.map(|(path, metadata)| if metadata.is_dir() { folder_bytes(&path) } else { metadata.len() }).sum()
}

fn user(number: usize) -> UserId {
    UserId::parse(&format!("{number:08x}-0000-4000-8000-00000000000a")).expect("valid ID")
}

fn survey_id() -> EngagementId {
    EngagementId::parse("nps-2026").expect("valid ID")
}

fn survey() -> Arc<Engagement> {
    let payload = Payload(Bytes::from_static(br#"{"question":"How likely are you to recommend us?"}"#));
    Arc::new(Engagement { steps: 1, settle_on: SettleOn::Completed, ..Engagement::new(survey_id(), payload) })
}
