//! The `commit` job: measures ledger commits without client sockets. The nodes run in this process, with real logs and
//! loopback links.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use bytes::Bytes;

use crate::interfaces::Propose;
use crate::ledger::Command;
use crate::ledger::model::command::{Ack, By};
use crate::ledger::model::engagement::{Engagement, Payload, SettleOn};
use crate::ledger::model::ids::{DeviceId, EngagementId, UserId};
use crate::ledger::model::reply::{AckReply, PublishReply, Reply};
use crate::shard::Shards;
use crate::tools::bench::BenchError;
use crate::tools::bench::in_process::{InProcessCluster, propose};
use crate::tools::bench::options::{LoadTarget, Options, Own};
use crate::tools::bench::report::Report;
use crate::tools::bench::resources;
use crate::tools::bench::run::{Show, Stage, user_name};
use crate::tools::bench::waits::Waits;
use crate::util::clock;

/// Steps of the survey that every user acks.
const STEPS: u8 = 100;
/// Concurrent publishes during setup.
const CONCURRENCY: usize = 1_000;
const TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(crate) async fn run(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let LoadTarget::Own(own) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    show(Stage::step(format!("starting {} nodes in this process", own.node_count)));
    let in_process = InProcessCluster::start(own, "").await?;
    let load = Arc::new(Load::prepare(&in_process, options, show).await?);
    let report = load.measure(own, options, show).await;
    in_process.stop().await;
    Ok(report)
}

/// One user's survey, on the node that owns the user.
struct UserSlot {
    user: UserId,
    window: crate::ledger::model::ids::WindowId,
    owner: Arc<Shards>,
    step: AtomicU64,
}

/// State shared by the writers.
struct Load {
    slots: Vec<UserSlot>,
    device: DeviceId,
    id: EngagementId,
    next: AtomicU64,
    committed: AtomicU64,
    failed: AtomicU64,
    running: AtomicU64,
    is_over: AtomicBool,
    measured_from: Mutex<Option<Instant>>,
    /// Several histograms, to reduce lock contention between writers.
    waits: Vec<Mutex<Waits>>,
}

const HISTOGRAMS: u64 = 8;

impl Load {
    async fn prepare(in_process: &InProcessCluster, options: &Options, show: Show<'_>) -> Result<Load, BenchError> {
        let survey = survey(options.payload_bytes);
        let mut slots = Vec::with_capacity(options.user_count);
        let users: Vec<UserId> = (0..options.user_count).map(|number| UserId::parse(&user_name(number)).expect("valid ID")).collect();
        for chunk in users.chunks(CONCURRENCY) {
            let mut replies = Vec::new();
            for user in chunk {
                let owner = Arc::clone(in_process.owner_of(user));
                let command = Command::Publish { user: user.clone(), engagement: Arc::clone(&survey) };
                replies.push((user, Arc::clone(&owner), propose(&owner, command)));
            }
            for (user, owner, reply) in replies {
                let reply = reply.await.map_err(|_| BenchError::ThreadEnded)?;
                let Some(Reply::Publish(PublishReply::Queued { window, .. })) = reply else {
                    return Err(BenchError::Refused { status: 503, body: "the ledger rejected a setup publish".to_owned() });
                };
                slots.push(UserSlot { user: user.clone(), window, owner, step: AtomicU64::new(0) });
            }
            show(Stage::Count { done: slots.len() as u64, all: users.len() as u64, what: "users prepared" });
        }
        let zero = || AtomicU64::new(0);
        Ok(Load {
            slots,
            device: DeviceId::parse("phone").expect("valid ID"),
            id: survey.id.clone(),
            next: zero(),
            committed: zero(),
            failed: zero(),
            running: zero(),
            is_over: AtomicBool::new(false),
            measured_from: Mutex::new(None),
            waits: (0..HISTOGRAMS).map(|_| Mutex::new(Waits::new())).collect(),
        })
    }

    async fn measure(self: Arc<Self>, own: Own, options: &Options, show: Show<'_>) -> Report {
        self.running.store(options.writer_count as u64, Ordering::Release);
        for writer in 0..options.writer_count as u64 {
            Arc::clone(&self).write(writer);
        }
        tokio::time::sleep(options.warm_up).await;
        let (pid, from) = (std::process::id(), clock::monotonic());
        let (cpu_before, before) = (resources::cpu_seconds(pid), self.committed.load(Ordering::Relaxed));
        *self.measured_from.lock().unwrap_or_else(PoisonError::into_inner) = Some(from);
        while clock::monotonic() < from + options.span {
            show(Stage::Count { done: (clock::monotonic() - from).as_secs(), all: options.span.as_secs(), what: "seconds" });
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let (count, took) = (self.committed.load(Ordering::Relaxed) - before, clock::monotonic() - from);
        let cpu = resources::cpu_seconds(pid).zip(cpu_before).map(|(after, before)| after - before);
        self.is_over.store(true, Ordering::Release);
        while self.running.load(Ordering::Acquire) > 0 && clock::monotonic() < from + options.span + TIMEOUT {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        let mut waits = Waits::new();
        self.waits.iter().for_each(|chunk| waits.merge(&chunk.lock().unwrap_or_else(PoisonError::into_inner)));

        let storage = if own.is_durable { "synced to disk" } else { "in memory" };
        let (nodes, shards, writers) = (own.node_count, own.shard_count, options.writer_count);
        let mut report = Report::new(format!("commit, {nodes} nodes, {shards} shards, {storage}, {writers} writers"));
        report.add("commits_per_second", "commits/s", count as f64 / took.as_secs_f64());
        if let Some(cpu) = cpu {
            report.add("cpu_s_per_1000", "CPU s per 1,000 commits, nodes and writers", cpu / count.max(1) as f64 * 1_000.0);
        }
        report.add_waits("commit", "command to reply", &waits);
        report.add("failed", "failed commands", self.failed.load(Ordering::Relaxed) as f64);
        report.series.push(("command to reply".to_owned(), waits.points()));
        report
    }

    /// Sends acks one after another until the run ends.
    fn write(self: Arc<Self>, writer: u64) {
        if self.is_over.load(Ordering::Acquire) {
            self.running.fetch_sub(1, Ordering::AcqRel);
            return;
        }
        let index = self.next.fetch_add(1, Ordering::Relaxed) % self.slots.len() as u64;
        let slot = &self.slots[usize::try_from(index).expect("index fits in usize")];
        // Skip the last step, which would settle the delivery.
        let step = 1 + slot.step.fetch_add(1, Ordering::Relaxed) % u64::from(STEPS - 1);
        let data = Some(Payload(Bytes::from_static(b"{\"q1\":9}")));
        let ack = Ack::new(self.id.clone(), slot.window, u32::try_from(step).expect("step fits in u32"), data);
        let command = Command::Ack { user: slot.user.clone(), by: By::posted(self.device.clone()), ack };
        let (owner, sent) = (Arc::clone(&slot.owner), clock::monotonic());
        let load = Arc::clone(&self);
        owner.propose(
            command,
            Box::new(move |result| {
                match result.map(|applied| applied.reply) {
                    Ok(Reply::Ack(AckReply::Confirm(_))) => load.record_commit(writer, sent),
                    _ => drop(load.failed.fetch_add(1, Ordering::Relaxed)),
                }
                // Spawn a task, because the callback may run before `propose` returns and recursion would overflow the
                // stack.
                tokio::spawn(async move { load.write(writer) });
            }),
        );
    }

    fn record_commit(&self, writer: u64, sent: Instant) {
        self.committed.fetch_add(1, Ordering::Relaxed);
        let from = *self.measured_from.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(from) = from.filter(|from| *from <= sent) {
            let now = clock::monotonic();
            let index = usize::try_from(writer % HISTOGRAMS).expect("index fits in usize");
            self.waits[index].lock().unwrap_or_else(PoisonError::into_inner).note(now - from, now - sent);
        }
    }
}

fn survey(payload_bytes: usize) -> Arc<Engagement> {
    Arc::new(Engagement {
        fingerprint: 1,
        steps: STEPS,
        settle_on: SettleOn::Completed,
        ..Engagement::new(
            EngagementId::parse("survey").expect("valid ID"),
            Payload(Bytes::from(format!("\"{}\"", "x".repeat(payload_bytes)))),
        )
    })
}
