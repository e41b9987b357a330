//! The generator's worker threads. Each has its own runtime and a share of the users, and all follow one schedule.

use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

use tokio::sync::{oneshot, watch};
use tokio::task::LocalSet;

use super::worker_context::WorkerContext;
use crate::config::Secret;
use crate::tools::bench::BenchError;
use crate::tools::bench::options::{Job, Options};
use crate::tools::bench::run::{Show, Stage};
use crate::tools::bench::tally::Tally;
use crate::tools::bench::target_nodes::TargetNodes;
use crate::util::clock;

/// Timeout for [`Workers::reach`].
const TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The current schedule for all workers.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Directive {
    /// When exchanges start.
    pub(crate) begun: Option<Instant>,
    /// When latency measurement starts.
    pub(crate) from: Option<Instant>,
    /// When new exchanges stop.
    pub(crate) until: Option<Instant>,
    /// Index of the node that is currently killed.
    pub(crate) dead: Option<usize>,
}

/// State shared by all workers.
pub(crate) struct Shared {
    pub(crate) addresses: Vec<SocketAddr>,
    pub(crate) key: Secret,
    pub(crate) jwt_secret: Secret,
    pub(crate) payload_bytes: usize,
    pub(crate) batch_count: usize,
    pub(crate) is_closed_loop: bool,
    pub(crate) directive: watch::Sender<Directive>,
    pub(crate) over: watch::Sender<bool>,
    pub(crate) connected_count: AtomicU64,
    pub(crate) exchange_count: AtomicU64,
    /// Users who have been offered the campaign.
    pub(crate) reached_count: AtomicU64,
    /// Exchanges in flight.
    pub(crate) in_flight_count: AtomicU64,
    /// Exchanges that were skipped because their user had too many in flight.
    pub(crate) skipped_count: AtomicU64,
    pub(crate) outage: Mutex<Option<Outage>>,
    pub(crate) slowest: Mutex<Option<Slowest>>,
    /// For each user, whether the node with the slow disk leads their shard. Unset if no disk is slow.
    pub(crate) on_slow_disk: OnceLock<Vec<bool>>,
}

/// Tracks how long each shard takes to confirm an exchange that started after `since`, such as the time of a kill.
#[derive(Debug)]
pub(crate) struct Outage {
    pub(crate) since: Instant,
    /// Each user's shard, or `None` if that shard is not tracked.
    pub(crate) shards: Vec<Option<u32>>,
    /// The time to the first confirm, by shard.
    pub(crate) took: Vec<(u32, Duration)>,
}

/// Each user's slowest exchange among those that started after `since`.
#[derive(Debug)]
pub(crate) struct Slowest {
    pub(crate) since: Instant,
    pub(crate) took: Vec<Duration>,
}

impl Shared {
    pub(crate) fn new(nodes: &TargetNodes, options: &Options) -> Shared {
        Shared {
            addresses: nodes.addresses.clone(),
            key: nodes.key.clone(),
            jwt_secret: nodes.jwt_secret.clone(),
            payload_bytes: options.payload_bytes,
            batch_count: options.batch_count,
            is_closed_loop: options.rate.is_none() && !matches!(options.job, Job::Campaign | Job::History),
            directive: watch::Sender::new(Directive::default()),
            over: watch::Sender::new(false),
            connected_count: AtomicU64::new(0),
            exchange_count: AtomicU64::new(0),
            reached_count: AtomicU64::new(0),
            in_flight_count: AtomicU64::new(0),
            skipped_count: AtomicU64::new(0),
            outage: Mutex::new(None),
            slowest: Mutex::new(None),
            on_slow_disk: OnceLock::new(),
        }
    }

    /// Records the confirm of an exchange that was scheduled to start at `intended`.
    pub(crate) fn served(&self, user: usize, intended: Instant) {
        if let Some(slowest) = self.slowest.lock().expect("lock is not poisoned").as_mut()
            && slowest.since <= intended
        {
            slowest.took[user] = slowest.took[user].max(clock::monotonic().saturating_duration_since(intended));
        }
        let mut outage = self.outage.lock().expect("lock is not poisoned");
        let Some(outage) = outage.as_mut().filter(|outage| outage.since <= intended) else { return };
        let Some(Some(shard)) = outage.shards.get(user).copied() else { return };
        if outage.took.iter().all(|(served, _)| *served != shard) {
            let now = clock::monotonic();
            outage.took.push((shard, now.saturating_duration_since(outage.since)));
        }
    }
}

/// The running worker threads.
pub(crate) struct Workers {
    pub(crate) shared: Arc<Shared>,
    done: Vec<oneshot::Receiver<Tally>>,
}

impl Workers {
    /// Starts `threads` threads, each of which runs `work` on its share of the users.
    pub(crate) fn start<W, F>(shared: Shared, threads: usize, work: W) -> Result<Workers, BenchError>
    where
        W: Fn(Rc<WorkerContext>, WorkerShare) -> F + Clone + Send + 'static,
        F: Future<Output = Tally>,
    {
        let shared = Arc::new(shared);
        let mut done = Vec::new();
        for first in 0..threads {
            let (sender, receiver) = oneshot::channel();
            let (shared, work) = (Arc::clone(&shared), work.clone());
            let body = move || {
                let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("the runtime starts");
                let context = Rc::new(WorkerContext::new(shared));
                let tally = LocalSet::new().block_on(&runtime, work(context, WorkerShare { first, step: threads }));
                // An error means that the run was abandoned.
                let _ = sender.send(tally);
            };
            std::thread::Builder::new().name(format!("load-{first}")).spawn(body).map_err(BenchError::Thread)?;
            done.push(receiver);
        }
        Ok(Workers { shared, done })
    }

    /// Waits until a counter reaches `count`, and reports progress.
    pub(crate) async fn reach(
        &self,
        count: u64,
        what: &'static str,
        counter: impl Fn(&Shared) -> &AtomicU64,
        show: Show<'_>,
    ) -> Result<(), BenchError> {
        let give_up = clock::monotonic() + TIMEOUT;
        loop {
            let done = counter(&self.shared).load(Ordering::Relaxed);
            show(Stage::Count { done, all: count, what });
            if done >= count {
                return Ok(());
            }
            if clock::monotonic() >= give_up {
                return Err(BenchError::TooSlow { what, seconds: TIMEOUT.as_secs() });
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Ends the run, waits for all workers and returns their combined results.
    pub(crate) async fn finish(self) -> Result<Tally, BenchError> {
        self.shared.over.send_replace(true);
        let mut all = Tally::new();
        for done in self.done {
            all.merge(done.await.map_err(|_| BenchError::ThreadEnded)?);
        }
        Ok(all)
    }
}

/// One worker's share of the users.
#[derive(Clone, Copy, Debug)]
pub(crate) struct WorkerShare {
    first: usize,
    step: usize,
}

impl WorkerShare {
    /// Returns this worker's user numbers, out of `count` users.
    pub(crate) fn of(self, count: usize) -> impl Iterator<Item = usize> {
        (self.first..count).step_by(self.step)
    }
}
