//! Command latency while a shard with a million users takes a snapshot and moves to another node in the same process.

use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use engage::interfaces::peers::NodeId;
use engage::interfaces::{Propose, Read};
use engage::ledger::Command;
use engage::ledger::model::ids::ShardId;
use engage::shard::{Shards, ShardsConfig};
use engage::util::clock;
use tokio::runtime::Builder;
use tokio::sync::oneshot;

use crate::nodes::{self, InProcessLinks};

const USERS: u64 = 1_000_000;
const SHARD: ShardId = ShardId(0);
const CONCURRENCY: u64 = 2_000;

/// Runs the benchmark and prints the results.
pub fn run() {
    let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime starts");
    for storage in ["memory", "disk"] {
        let folder = tempfile::tempdir().expect("a temporary directory");
        println!("storage {storage}");
        let data_dir = (storage == "disk").then(|| folder.path().to_owned());
        runtime.block_on(async {
            tokio::spawn(async move { measure(data_dir.as_deref()).await }).await.expect("the task does not panic");
        });
    }
}

fn tune(config: &mut ShardsConfig) {
    config.shard_count = 1;
    config.tuning.snapshot_interval_ms = 15_000;
}

async fn measure(data_dir: Option<&Path>) {
    let links = InProcessLinks::default();
    let first = nodes::start(NodeId(1), (data_dir, tune), &links, None).await;
    first.wait_until_led(Duration::from_secs(30)).await.expect("a single node becomes leader");
    let second = nodes::start(NodeId(2), (data_dir, tune), &links, Some(&first)).await;
    fill(&first).await;
    println!("  loaded {USERS} users");

    let latencies = Latencies::default();
    let probing = tokio::spawn(probe(first.clone(), latencies.clone()));
    tokio::time::sleep(Duration::from_secs(5)).await;
    latencies.report("the shard is otherwise idle");
    let before = snapshot_index(&first);
    until(|| snapshot_index(&first) > before).await;
    latencies.report("a snapshot is written");
    let started = clock::monotonic();
    first.add_learner(SHARD, NodeId(2), "n2").await.expect("the learner is added");
    let lag = || first.members(SHARD).and_then(|members| members.follower(NodeId(2)).map(|follower| follower.lag));
    until(|| lag().is_some_and(|lag| lag < 16)).await;
    println!("  moved within {:?}", clock::monotonic().saturating_duration_since(started));
    latencies.report("the shard moves to another node");
    first.set_voters(SHARD, &[NodeId(1), NodeId(2)]).await.expect("both nodes become voters");
    first.transfer(SHARD, NodeId(2)).await.expect("the second node becomes leader");
    latencies.is_over.store(true, Ordering::Release);
    probing.await.expect("the task does not panic");
    println!("  users on the other node: {}", second.status()[0].counts.users);
    first.stop().await;
    second.stop().await;
}

fn snapshot_index(shards: &Shards) -> u64 {
    shards.status()[0].snapshot_index
}

async fn until(condition: impl Fn() -> bool) {
    while !condition() {
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn fill(shards: &Arc<Shards>) {
    let next = Arc::new(AtomicU64::new(0));
    let survey = super::survey();
    let fillers = (0..CONCURRENCY).map(|_| {
        let (shards, next, survey) = (shards.clone(), next.clone(), survey.clone());
        tokio::spawn(async move {
            loop {
                let number = next.fetch_add(1, Ordering::Relaxed);
                if number >= USERS {
                    return;
                }
                let is_applied = publish(&shards, Command::Publish { user: super::user(number), engagement: survey.clone() }).await;
                assert!(is_applied, "the publish for user {number} failed");
            }
        })
    });
    for filler in fillers.collect::<Vec<_>>() {
        filler.await.expect("the task does not panic");
    }
}

async fn publish(shards: &Shards, command: Command) -> bool {
    let (sender, receiver) = oneshot::channel();
    let done = move |result: Result<_, _>| {
        sender.send(result.is_ok()).ok();
    };
    shards.propose(command, Box::new(done));
    receiver.await.unwrap_or(false)
}

/// Command latencies in µs, including those of failed commands.
#[derive(Clone, Default)]
struct Latencies {
    all: Arc<Mutex<Vec<u64>>>,
    failed_count: Arc<AtomicU64>,
    is_over: Arc<AtomicBool>,
}

impl Latencies {
    /// Prints and clears the latencies recorded so far.
    fn report(&self, phase: &str) {
        let mut all = std::mem::take(&mut *self.all.lock().expect("the lock is not poisoned"));
        all.sort_unstable();
        let at = |permille: usize| all.get(all.len() * permille / 1_000).copied().unwrap_or(0);
        let max = all.last().copied().unwrap_or(0);
        let failed_count = self.failed_count.swap(0, Ordering::Relaxed);
        println!(
            "  while {phase}: {} commands, {failed_count} failed, µs: median {}, 99 % {}, 99.9 % {}, max {max}",
            all.len(),
            at(500),
            at(990),
            at(999)
        );
    }
}

/// Sends one command at a time, for users spread over the ledger, until it is stopped.
async fn probe(shards: Arc<Shards>, latencies: Latencies) {
    let survey = super::survey();
    for number in 0_u64.. {
        if latencies.is_over.load(Ordering::Acquire) {
            return;
        }
        let user = super::user(number.wrapping_mul(7_919) % USERS);
        let started = clock::monotonic();
        let is_applied = publish(&shards, Command::Publish { user, engagement: survey.clone() }).await;
        if !is_applied {
            latencies.failed_count.fetch_add(1, Ordering::Relaxed);
        }
        let elapsed = clock::monotonic().saturating_duration_since(started);
        latencies.all.lock().expect("the lock is not poisoned").push(u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX));
        tokio::time::sleep(Duration::from_micros(200)).await;
    }
}
