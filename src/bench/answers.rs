//! The `answers` job: sends a survey to many users, some of whom answer, and measures the cost of storing and reading
//! the outcomes.
//!
//! As in `absent`, the nodes run in this process and receive commands directly. Each user has unique IDs and answers.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use rand::distr::{Alphanumeric, SampleString};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::BenchError;
use super::absent::{Answer, CONCURRENCY, device, mib, not_taken, resident, taken};
use super::in_process::{InProcessCluster, ask};
use super::options::{LoadTarget, Options};
use super::report::Report;
use super::resources::cpu_seconds;
use super::run::{Show, Stage};
use crate::clock;
use crate::ledger::Command;
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::engagement::{Engagement, Payload, SettleOn};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId, WindowId};
use crate::ledger::model::reply::{AckReply, PublishReply, Reply};
use crate::ports::Read;

/// Default outcome retention, but frequent snapshots, because memory is measured after every shard has taken one.
const CONFIGURATION: &str = "snapshot_interval = \"30s\"\n[limits]\nledger_bytes_per_shard = \"64GiB\"\n";
/// One in this many users answers.
const ANSWERS_EACH: usize = 5;
/// The run is measured in this many parts, to show whether later commands cost more.
const PARTS: usize = 10;
/// The API's default page size.
const PAGE: usize = 1_000;
const SEED: u64 = 20_261_219;

pub(super) async fn run(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let LoadTarget::Own(own) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    show(Stage::Say(format!("starting {} nodes in this process", own.node_count)));
    let inside = InProcessCluster::start(own, CONFIGURATION).await?;
    let empty = resident(&inside, show).await?;
    let mut campaign = Campaign { inside: &inside, answer_bytes: options.payload_bytes, rng: StdRng::seed_from_u64(SEED) };
    let mut costs = Vec::with_capacity(PARTS);
    let all = options.user_count;
    for part in 0..PARTS {
        let (first, end) = (all * part / PARTS, all * (part + 1) / PARTS);
        let before = cpu_seconds(std::process::id()).unwrap_or(0.0);
        let count = campaign.reach(first..end, &|done| show(Stage::Count { done: done as u64, all: all as u64, what: "users" })).await?;
        costs.push((cpu_seconds(std::process::id()).unwrap_or(0.0) - before) * 1e6 / count.max(1) as f64);
    }
    let full = resident(&inside, show).await?;
    let read = read_all(&inside, own.shard_count).await?;
    let storage = if own.is_durable { "synced to disk" } else { "in memory" };
    let title = format!(
        "answers, {all} users, one in {ANSWERS_EACH} answers with {} bytes, {} nodes, {storage}",
        options.payload_bytes, own.node_count
    );
    let mut report = Report::new(title);
    report.add("outcomes", "outcomes retained", read.count as f64);
    report.add("lost", "outcomes evicted", read.lost_count as f64);
    report.add("outcomes_mib", "packed outcomes, MiB", mib(read.packed_bytes));
    report.add("bytes_per_outcome", "bytes per outcome, including answers", read.packed_bytes as f64 / read.count.max(1) as f64);
    report.add("resident_mib", "resident MiB with all users", mib(full));
    report.add("empty_mib", "resident MiB before the run", mib(empty));
    report.add("disk_mib", "MiB in the data directories", mib(inside.disk_bytes()));
    report.add("first_cpu_us", "CPU µs per command, first tenth", costs[0]);
    report.add("last_cpu_us", "CPU µs per command, last tenth", costs[PARTS - 1]);
    report.add("read_s", "seconds to read all outcomes", read.seconds);
    inside.stop().await;
    Ok(report)
}

struct Campaign<'a> {
    inside: &'a InProcessCluster,
    answer_bytes: usize,
    rng: StdRng,
}

impl Campaign<'_> {
    /// Publishes to a range of users and answers for some of them. Returns the number of commands sent.
    async fn reach(&mut self, people: std::ops::Range<usize>, show: &dyn Fn(usize)) -> Result<usize, BenchError> {
        let mut count = 0;
        for first in people.clone().step_by(CONCURRENCY) {
            let some = first..people.end.min(first + CONCURRENCY);
            let published: Vec<Answer> =
                some.clone().map(|number| self.send(Command::Publish { user: user(number), engagement: survey() })).collect();
            count += published.len();
            let mut answering = Vec::new();
            for (number, answer) in some.zip(published) {
                let Reply::Publish(PublishReply::Queued { window, .. }) = taken(answer).await? else { return Err(not_taken()) };
                if number % ANSWERS_EACH == 0 {
                    answering.push((number, window));
                }
            }
            // Shown, then answered.
            for step in [0, 1] {
                let acks: Vec<Answer> = answering.iter().map(|(number, window)| self.ack(*number, *window, step)).collect();
                count += acks.len();
                for ack in acks {
                    let Reply::Ack(AckReply::Confirm(_)) = taken(ack).await? else { return Err(not_taken()) };
                }
            }
            show(first);
        }
        Ok(count)
    }

    fn ack(&mut self, number: usize, window: WindowId, step: u32) -> Answer {
        let data = (step > 0).then(|| self.answer());
        let ack = Ack { id: survey_id(), window, step, data };
        self.send(Command::Ack { user: user(number), by: By::posted(device(number)), ack })
    }

    /// Generates a survey answer with a score and random text.
    fn answer(&mut self) -> Payload {
        let start = format!("{{\"score\":{},\"why\":\"", self.rng.random_range(0..=10));
        let text = Alphanumeric.sample_string(&mut self.rng, self.answer_bytes.saturating_sub(start.len() + 2));
        Payload(Bytes::from(format!("{start}{text}\"}}")))
    }

    fn send(&self, command: Command) -> Answer {
        let user = command.user().expect("invariant: every command of this job has a user");
        ask(self.inside.owner_of(user), command)
    }
}

/// The result of reading the whole outcome feed.
struct ReadAll {
    count: u64,
    lost_count: u64,
    packed_bytes: u64,
    seconds: f64,
}

async fn read_all(inside: &InProcessCluster, shard_count: u16) -> Result<ReadAll, BenchError> {
    let mut read = ReadAll { count: 0, lost_count: 0, packed_bytes: 0, seconds: 0.0 };
    let started = clock::monotonic();
    for shard in (0..shard_count).map(ShardId) {
        let owner = inside.owner(shard);
        let state = owner.feed_state(shard).await.map_err(|_| not_taken())?;
        read.lost_count += state.ever - (state.last - state.before_oldest);
        read.packed_bytes += state.bytes;
        let mut after = state.before_oldest;
        while after < state.last {
            let page = owner.outcomes(shard, after, PAGE).await.ok().and_then(Result::ok).ok_or_else(not_taken)?;
            read.count += page.len() as u64;
            after = page.last().map_or(state.last, |(number, _)| *number);
        }
    }
    read.seconds = clock::monotonic().saturating_duration_since(started).as_secs_f64();
    Ok(read)
}

/// Returns the approximate size of a directory tree.
pub(super) fn folder_bytes(folder: &Path) -> u64 {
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
