//! Shard benchmarks. The default measures commit throughput: acks in a closed loop through [`Shards`], in memory and on
//! disk, at several levels of concurrency and without sockets. An argument selects another benchmark:
//!
//! - `snapshot`: command latency while a shard with a million users takes a snapshot and moves to another node.
//! - `idle`: the CPU use of idle nodes.
//! - `lanes`: heartbeat latency on a link that a snapshot saturates.

mod idle;
mod lanes;
mod nodes;
mod snapshot;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use criterion::{BenchmarkId, Criterion, Throughput, criterion_group};
use engage::interfaces::{EffectSink, Propose};
use engage::ledger::Command;
use engage::ledger::model::command::{Ack, By};
use engage::ledger::model::effect::Effect;
use engage::ledger::model::engagement::{Engagement, Payload, SettleOn};
use engage::ledger::model::ids::{DeviceId, EngagementId, ShardId, UserId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{AckReply, PublishReply, Reply};
use engage::shard::shards::ShardPorts;
use engage::shard::{Home, Shards, ShardsConfig};
use engage::util::clock;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::oneshot;

const USERS: u64 = 10_000;

pub struct DiscardEffects;

impl EffectSink for DiscardEffects {
    fn dispatch_effects(&self, _effects: Vec<Effect>) {}
    fn owned(&self, _shard: ShardId, _term: u64) {}
    fn disowned(&self, _shard: ShardId) {}
}

/// Users with one survey each, and an ack for each user that never completes it.
struct Load {
    shards: Arc<Shards>,
    acks: Vec<Command>,
    next: AtomicU64,
    remaining: AtomicU64,
    running: AtomicU64,
}

pub fn user(number: u64) -> UserId {
    UserId::parse(&format!("user-{number}")).expect("a valid id")
}

pub fn survey() -> Arc<Engagement> {
    Arc::new(Engagement {
        fingerprint: 1,
        steps: 100,
        settle_on: SettleOn::Completed,
        ..Engagement::new(EngagementId::parse("survey").expect("a valid id"), Payload(Bytes::from(vec![b'x'; 512])))
    })
}

impl Load {
    async fn new(data_dir: Option<&Path>, shard_count: u16, runtime: &Runtime) -> Arc<Load> {
        let mut config = ShardsConfig::new(data_dir.map(Path::to_owned), "bench", Settings::default());
        config.shard_count = shard_count;
        let home = Home::open(data_dir).expect("the data directory opens");
        home.found(shard_count).expect("the cluster is created");
        let lanes = runtime.spawn(async { engage::runtime::Runtime::current() }).await.expect("the runtime is running");
        let shards = Shards::start(config, home, ShardPorts::alone(Arc::new(DiscardEffects)), lanes).await.expect("the shards start");
        shards.wait_until_led(Duration::from_secs(30)).await.expect("a single node becomes leader");
        let (device, survey) = (DeviceId::parse("d1").expect("a valid id"), survey());
        let mut acks = Vec::new();
        for number in 0..USERS {
            let (sender, receiver) = oneshot::channel();
            let command = Command::Publish { user: user(number), engagement: survey.clone() };
            let done = move |result| {
                sender.send(result).ok();
            };
            shards.propose(command, Box::new(done));
            let applied = receiver.await.expect("the shard responds").expect("the publish is applied");
            let Reply::Publish(PublishReply::Queued { window, .. }) = applied.reply else { panic!("the publish was not queued") };
            let ack = Ack::new(survey.id.clone(), window, 1, Some(Payload(Bytes::from_static(b"{\"q1\":9}"))));
            acks.push(Command::Ack { user: user(number), by: By::posted(device.clone()), ack });
        }
        let zero = || AtomicU64::new(0);
        Arc::new(Load { shards, acks, next: zero(), remaining: zero(), running: zero() })
    }

    /// Sends acks one after another, each when the previous one is confirmed, until none remain.
    fn send(self: Arc<Self>, finished: Arc<dyn Fn() + Send + Sync>) {
        let took_one = self.remaining.try_update(Ordering::Relaxed, Ordering::Relaxed, |remaining| remaining.checked_sub(1)).is_ok();
        if !took_one {
            if self.running.fetch_sub(1, Ordering::AcqRel) == 1 {
                finished();
            }
            return;
        }
        let index = self.next.fetch_add(1, Ordering::Relaxed) % USERS;
        let command = self.acks[usize::try_from(index).expect("the index fits in a usize")].clone();
        let load = self.clone();
        let done = move |result: Result<engage::ledger::Applied, _>| {
            let applied = result.expect("the ack is applied");
            assert!(matches!(applied.reply, Reply::Ack(AckReply::Confirm(_))));
            load.send(finished);
        };
        self.shards.propose(command, Box::new(done));
    }

    /// Returns the time taken by `count` acks, with `concurrency` of them in flight.
    fn run(self: &Arc<Self>, count: u64, concurrency: u64, runtime: &Runtime) -> Duration {
        let (sender, receiver) = std::sync::mpsc::channel();
        self.remaining.store(count, Ordering::Relaxed);
        self.running.store(concurrency, Ordering::Release);
        let finished: Arc<dyn Fn() + Send + Sync> = Arc::new(move || sender.send(()).expect("the receiver is waiting"));
        let started: Instant = clock::monotonic();
        for _ in 0..concurrency {
            let (load, finished) = (self.clone(), finished.clone());
            runtime.spawn(async move { load.send(finished) });
        }
        receiver.recv().expect("the last task signals completion");
        clock::monotonic().saturating_duration_since(started)
    }
}

fn commits(criterion: &mut Criterion) {
    let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime starts");
    let mut group = criterion.benchmark_group("acks");
    group.throughput(Throughput::Elements(1)).sample_size(10).measurement_time(Duration::from_secs(3));
    for shard_count in [1, 16] {
        for storage in ["memory", "disk"] {
            let folder = tempfile::tempdir().expect("a temporary directory");
            let load = runtime.block_on(Load::new((storage == "disk").then_some(folder.path()), shard_count, &runtime));
            for concurrency in [1, 64, 1_000] {
                let id = BenchmarkId::new(format!("{storage}, shards {shard_count}"), concurrency);
                group.bench_with_input(id, &concurrency, |bencher, concurrency| {
                    bencher.iter_custom(|count| load.run(count, *concurrency, &runtime));
                });
            }
            runtime.block_on(load.shards.clone().stop());
        }
    }
    group.finish();
}

criterion_group!(benches, commits);

fn main() {
    if std::env::args().any(|argument| argument == "snapshot") {
        snapshot::run();
    } else if std::env::args().any(|argument| argument == "idle") {
        idle::run();
    } else if std::env::args().any(|argument| argument == "lanes") {
        lanes::run();
    } else {
        benches();
        Criterion::default().configure_from_args().final_summary();
    }
}
