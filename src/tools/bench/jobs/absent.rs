//! The `absent` job: measures the memory used by disconnected users, and the memory left after they are erased.
//!
//! The nodes run in this process so that millions of commands take only seconds. The result is the resident memory of
//! the whole process, including logs, after every shard has taken a snapshot and purged its log. The outcome feeds are
//! filled first, because their limit is per shard and independent of the number of users.
//!
//! All IDs and payloads are unique, so real workloads with shared payloads need less memory. User and device IDs have
//! 36 bytes, and engagement IDs have 16.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::oneshot;

use crate::ledger::Command;
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::engagement::{Engagement, Payload};
use crate::ledger::model::ids::{DeviceId, EngagementId, UserId, WindowId};
use crate::ledger::model::reply::{AckReply, PublishReply, Reply};
use crate::ledger::outcomes::outcome::NoticeOutcome;
use crate::tools::bench::BenchError;
use crate::tools::bench::in_process::{InProcessCluster, propose};
use crate::tools::bench::options::{LoadTarget, Options};
use crate::tools::bench::report::Report;
use crate::tools::bench::resources;
use crate::tools::bench::run::{Show, Stage};

/// Frequent snapshots, so that logs are purged quickly.
const CONFIGURATION: &str = "snapshot_interval = \"5s\"\n[limits]\nledger_bytes_per_shard = \"64GiB\"\n";
/// The range of a feed's capacity. A small run gets a small feed, because filling it would take most of the time.
const OUTCOMES_PER_SHARD_MIN: usize = 1_024;
const OUTCOMES_PER_SHARD_MAX: usize = 50_000;
/// Concurrent commands. This is below the capacity of a shard's queue.
pub(crate) const CONCURRENCY: usize = 8_000;
/// The payload bytes of concurrent commands. This too is below the capacity of a shard's queue.
const CONCURRENT_BYTES: usize = 8 * 1024 * 1024;
/// Time for freed memory to be returned to the system.
const PAUSE: Duration = Duration::from_secs(2);

pub(crate) async fn run(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let LoadTarget::Own(own) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    show(Stage::step(format!("starting {} nodes in this process", own.node_count)));
    let delivery_count = options.user_count.saturating_mul(options.settled_count.saturating_add(options.waiting_count));
    let outcomes_per_shard = delivery_count.clamp(OUTCOMES_PER_SHARD_MIN, OUTCOMES_PER_SHARD_MAX);
    let in_process = InProcessCluster::start(own, &format!("{CONFIGURATION}outcomes_per_shard = {outcomes_per_shard}\n")).await?;
    let cluster = AbsentCluster { in_process: &in_process, options, show };
    let feed = outcomes_per_shard * usize::from(own.shard_count) * 11 / 10;
    cluster.fill_feeds(feed).await?;
    let storage = if own.is_durable { "synced to disk" } else { "in memory" };
    let title = format!("absent, {} users, {} nodes, {} shards, {storage}", options.user_count, own.node_count, own.shard_count);
    let mut report = Report::new(title);
    let empty = cluster.resident().await?;
    let mut before = empty;
    if options.settled_count > 0 {
        cluster.settle_for_all().await?;
        let after = cluster.resident().await?;
        let label = format!("resident KiB per absent user with {} settled deliveries", options.settled_count);
        report.add("settled_kib_per_user", &label, cluster.kib_per_user(before, after));
        before = after;
    }
    if options.waiting_count > 0 {
        cluster.publish_to_all().await?;
        let after = cluster.resident().await?;
        let label =
            format!("resident KiB per absent user with {} waiting deliveries of {} bytes", options.waiting_count, options.payload_bytes);
        report.add("waiting_kib_per_user", &label, cluster.kib_per_user(before, after));
        before = after;
    }
    let estimated = in_process.ledger_bytes();
    cluster.forget_all().await?;
    // The erase commands are themselves logged. A second snapshot releases what the first one retained.
    cluster.resident().await?;
    let left = cluster.resident().await?;
    report.add("empty_mib", "baseline resident MiB with full outcome feeds", mib(empty));
    report.add("full_mib", "resident MiB with all users", mib(before));
    report.add("ledger_mib", "ledger size estimate, MiB", mib(estimated));
    report.add("forgotten_mib", "resident MiB after erasing all users", mib(left));
    report.add("peak_mib", "peak resident MiB", mib(resources::peak_bytes(std::process::id()).unwrap_or(0)));
    in_process.stop().await;
    Ok(report)
}

pub(crate) fn mib(bytes: u64) -> f64 {
    bytes as f64 / 1_048_576.0
}

/// The group that a user belongs to.
#[derive(Clone, Copy)]
enum UserGroup {
    Settled,
    Waiting,
}

struct AbsentCluster<'a> {
    in_process: &'a InProcessCluster,
    options: &'a Options,
    show: Show<'a>,
}

pub(crate) type PendingReply = oneshot::Receiver<Option<Reply>>;

impl AbsentCluster<'_> {
    fn kib_per_user(&self, before: u64, after: u64) -> f64 {
        after.saturating_sub(before) as f64 / self.options.user_count as f64 / 1_024.0
    }

    fn users_per_batch(&self, deliveries_each: usize) -> usize {
        let command_count = CONCURRENCY.min(CONCURRENT_BYTES / self.options.payload_bytes.max(1));
        (command_count / deliveries_each).max(1)
    }

    async fn resident(&self) -> Result<u64, BenchError> {
        resident(self.in_process, self.show).await
    }

    fn send(&self, command: Command) -> PendingReply {
        let user = command.user().expect("invariant: every command of this job has a user");
        propose(self.in_process.owner_of(user), command)
    }

    /// Fills the feeds with notices, which leave an outcome but no user state.
    async fn fill_feeds(&self, count: usize) -> Result<(), BenchError> {
        for first in (0..count).step_by(CONCURRENCY) {
            let notice = |number: usize| Command::Notice {
                user: user(UserGroup::Settled, number),
                id: engagement_id(number),
                device: Some(device(number)),
                outcome: NoticeOutcome::Sent,
            };
            let replies: Vec<PendingReply> = (first..count.min(first + CONCURRENCY)).map(|number| self.send(notice(number))).collect();
            for reply in replies {
                await_reply(reply).await?;
            }
            (self.show)(Stage::Count { done: first as u64, all: count as u64, what: "outcomes" });
        }
        Ok(())
    }

    async fn settle_for_all(&self) -> Result<(), BenchError> {
        let (all, each) = (self.options.user_count, self.options.settled_count);
        let step = self.users_per_batch(each);
        for first in (0..all).step_by(step) {
            let chunk = first..all.min(first + step);
            let windows = self.publish(UserGroup::Settled, chunk.clone(), each).await?;
            let mut replies = Vec::with_capacity(CONCURRENCY);
            for (number, window) in chunk.zip(windows) {
                for offset in 0..each {
                    let ack = Ack::new(engagement_id(number * each + offset), window, 0, None);
                    replies.push(self.send(Command::Ack { user: user(UserGroup::Settled, number), by: By::posted(device(number)), ack }));
                }
            }
            for reply in replies {
                let Reply::Ack(AckReply::Confirm(_)) = await_reply(reply).await? else { return Err(setup_rejected()) };
            }
            (self.show)(Stage::Count { done: first as u64, all: all as u64, what: "users with settled deliveries" });
        }
        Ok(())
    }

    async fn publish_to_all(&self) -> Result<(), BenchError> {
        let (all, each) = (self.options.user_count, self.options.waiting_count);
        let step = self.users_per_batch(each);
        for first in (0..all).step_by(step) {
            self.publish(UserGroup::Waiting, first..all.min(first + step), each).await?;
            (self.show)(Stage::Count { done: first as u64, all: all as u64, what: "users with waiting deliveries" });
        }
        Ok(())
    }

    /// Publishes `each` engagements to every user in the range and returns each user's window.
    async fn publish(&self, group: UserGroup, chunk: std::ops::Range<usize>, each: usize) -> Result<Vec<WindowId>, BenchError> {
        let mut replies = Vec::with_capacity(CONCURRENCY);
        for number in chunk {
            for offset in 0..each {
                let engagement = engagement(number * each + offset, self.options.payload_bytes);
                replies.push(self.send(Command::Publish { user: user(group, number), engagement }));
            }
        }
        let mut windows = Vec::with_capacity(replies.len() / each);
        for (index, reply) in replies.into_iter().enumerate() {
            let Reply::Publish(PublishReply::Queued { window, .. }) = await_reply(reply).await? else { return Err(setup_rejected()) };
            if index % each == 0 {
                windows.push(window);
            }
        }
        Ok(windows)
    }

    async fn forget_all(&self) -> Result<(), BenchError> {
        for group in [UserGroup::Settled, UserGroup::Waiting] {
            for first in (0..self.options.user_count).step_by(CONCURRENCY) {
                let chunk = first..self.options.user_count.min(first + CONCURRENCY);
                let replies: Vec<PendingReply> = chunk.map(|number| self.send(Command::Forget { user: user(group, number) })).collect();
                for reply in replies {
                    await_reply(reply).await?;
                }
                (self.show)(Stage::Count { done: first as u64, all: self.options.user_count as u64, what: "users erased" });
            }
        }
        Ok(())
    }
}

/// Returns the resident memory after all shards have taken a snapshot and memory has stabilized.
pub(crate) async fn resident(in_process: &InProcessCluster, show: Show<'_>) -> Result<u64, BenchError> {
    show(Stage::step("waiting for the snapshots of all shards"));
    in_process.snapshots().await?;
    tokio::time::sleep(PAUSE).await;
    resources::resident_bytes(std::process::id()).ok_or(BenchError::NoMemoryFigures)
}

pub(crate) async fn await_reply(reply: PendingReply) -> Result<Reply, BenchError> {
    reply.await.ok().flatten().ok_or_else(setup_rejected)
}

pub(crate) fn setup_rejected() -> BenchError {
    BenchError::Refused { status: 503, body: "the ledger rejected a setup command".to_owned() }
}

fn user(group: UserGroup, number: usize) -> UserId {
    let group = match group {
        UserGroup::Settled => 0,
        UserGroup::Waiting => 1,
    };
    UserId::parse(&format!("{number:08x}-0000-4000-8000-{group:012x}")).expect("valid ID")
}

pub(crate) fn device(number: usize) -> DeviceId {
    DeviceId::parse(&format!("{number:08x}-0000-4000-8000-00000000000d")).expect("valid ID")
}

fn engagement_id(number: usize) -> EngagementId {
    EngagementId::parse(&format!("survey-{number:09}")).expect("valid ID")
}

fn engagement(number: usize, payload_bytes: usize) -> Arc<Engagement> {
    let width = payload_bytes.saturating_sub(2);
    Arc::new(Engagement {
        fingerprint: number as u64,
        ..Engagement::new(engagement_id(number), Payload(Bytes::from(format!("\"{number:0width$}\""))))
    })
}
