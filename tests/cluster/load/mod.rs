//! Test load: devices and publishers on all nodes that keep working through faults. Everything they observe is recorded
//! in a history.

mod client;
mod connection;
mod publisher;
mod finish;
pub mod js_clients;
pub mod stalls;

use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::task::JoinSet;

use self::js_clients::{JsClientOptions, JsClients};
use crate::support::cluster::{CHANGE_DEADLINE, Cluster, Roster};
use crate::support::number_from_env;
use crate::support::wait::until_with_deadline;
use engage::tools::history::key::Key;
use engage::tools::history::record::{Clocks, Entry, Event, Fault};
use engage::tools::history::recorder::Recorder;
use engage::tools::history::{self, Verdict};
use serde_json::Value;

/// The request timeout of a cluster with the default `Plan`.
pub const REQUEST_TIMEOUT_MS: u64 = 5_000;

/// The timeouts and pauses of a load.
#[derive(Clone, Debug)]
pub struct Timing {
    /// The cluster's lease.
    pub lease_ms: u64,
    /// Without a timeout, connecting to a paused node would hang.
    pub connect_timeout: Duration,
    /// The limit of a client's exponential backoff.
    pub back_off_max_ms: u64,
    /// A client's pause between the steps of its deliveries. Such a client skips to the last step when the load ends.
    pub step_pause_ms: Option<Range<u64>>,
    /// How long the replicas may take to apply the same entries after the load ends.
    pub agree_deadline: Duration,
    /// Whether the machine's [`stalls`] excuse late responses. Benchmarks must count every response.
    pub records_stalls: bool,
}

impl Timing {
    /// Suits a cluster with the default `Plan`.
    const SHORT: Timing = Timing {
        lease_ms: 3_000,
        connect_timeout: Duration::from_secs(2),
        back_off_max_ms: 300,
        step_pause_ms: None,
        agree_deadline: CHANGE_DEADLINE,
        records_stalls: cfg!(debug_assertions),
    };
}

/// How clients behave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Behaviour {
    /// Clients reconnect, become hidden, drop connections and ignore some offers.
    Erratic,
    /// Clients stay connected and ack every offer immediately.
    Steady,
}

/// The size and kind of a load.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    pub users: usize,
    pub devices_each: usize,
    pub publishers: usize,
    /// Each publisher's pause between calls.
    pub pause_ms: u64,
    pub behaviour: Behaviour,
}

impl Size {
    /// 60 devices that keep reconnecting, and about 15 publishes per second.
    pub const ERRATIC: Size = Size { users: 20, devices_each: 3, publishers: 3, pause_ms: 180, behaviour: Behaviour::Erratic };

    /// 100 devices that stay connected, and about 15 publishes per second.
    pub const STEADY: Size = Size { users: 50, devices_each: 2, publishers: 3, pause_ms: 180, behaviour: Behaviour::Steady };
}

/// Flags that move the load through its final phases.
#[derive(Clone, Default)]
struct Signals {
    /// Publishers stop.
    stop_publishing: Arc<AtomicBool>,
    /// All clients stay visible and ack every offer immediately.
    ack_everything: Arc<AtomicBool>,
    /// Clients disconnect.
    disconnect: Arc<AtomicBool>,
}

fn is_set(signal: &AtomicBool) -> bool {
    signal.load(Ordering::Relaxed)
}

/// State shared by all clients and publishers.
#[derive(Clone)]
struct Shared {
    roster: Roster,
    history: Recorder,
    signals: Signals,
    size: Size,
    timing: Timing,
}

/// A running load.
pub struct Load {
    name: String,
    seed: u64,
    shared: Shared,
    publishers: JoinSet<()>,
    clients: JoinSet<()>,
    js_clients: Option<JsClients>,
    _stall_watcher: JoinSet<()>,
}

impl Load {
    /// Starts the load. `ENGAGE_TEST_SEED` selects other random choices; it does not control timing.
    pub fn start(name: &str, cluster: &Cluster, size: Size) -> Load {
        Load::start_with(name, cluster, size, Timing::SHORT)
    }

    /// Like [`Load::start`], with custom timing.
    pub fn start_with(name: &str, cluster: &Cluster, size: Size, timing: Timing) -> Load {
        let seed = number_from_env("ENGAGE_TEST_SEED", 1);
        println!("{name}: ENGAGE_TEST_SEED={seed}");
        let mut rng = StdRng::seed_from_u64(seed);
        let history = Recorder::begin(timing.lease_ms, REQUEST_TIMEOUT_MS, seed);
        let shared = Shared { roster: cluster.roster(), history, signals: Signals::default(), size, timing };
        let (mut publishers, mut clients) = (JoinSet::new(), JoinSet::new());
        for number in 0..size.publishers {
            publishers.spawn(publisher::Publisher::new(number, shared.clone(), rng.random()).run());
        }
        for number in 0..size.users {
            for device in 0..size.devices_each {
                let name = (format!("user-{number}"), format!("device-{device}"));
                clients.spawn(client::Client::new(name, shared.clone(), rng.random()).run());
            }
        }
        let mut stall_watcher = JoinSet::new();
        if shared.timing.records_stalls {
            stall_watcher.spawn(stalls::watch_machine(shared.history.clone()));
        }
        Load { name: name.to_owned(), seed, shared, publishers, clients, js_clients: None, _stall_watcher: stall_watcher }
    }

    /// Adds a device that connects to `node` first, without a delay, and never reloads.
    pub fn add_client(&mut self, user: &str, node: String) {
        let seed = self.seed.wrapping_mul(1_000_003).wrapping_add(self.clients.len() as u64);
        let client = client::Client::new((user.to_owned(), "device-0".to_owned()), self.shared.clone(), seed);
        self.clients.spawn(client.starting_at(node).run());
    }

    pub fn history(&self) -> &Recorder {
        &self.shared.history
    }

    /// Makes all clients stay visible and complete every delivery immediately.
    pub fn ack_everything(&self) {
        self.shared.signals.ack_everything.store(true, Ordering::Relaxed);
    }

    /// Adds JS clients. Call [`JsClients::check_available`] first.
    pub fn with_js_clients(mut self, options: JsClientOptions) -> Load {
        self.js_clients = Some(JsClients::start(options, &self.shared, self.seed));
        self
    }

    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// Records a fault in the history.
    pub fn fault(&self, node: &str, kind: Fault) {
        self.shared.history.fault(node, kind);
    }

    /// Waits until there were as many welcomes as there are devices, and some confirms.
    pub async fn until_warmed_up(&self) {
        let devices = self.shared.size.users * self.shared.size.devices_each;
        self.until_recorded(0, devices, "welcomes", |what| matches!(what, Event::Welcome { .. })).await;
        self.until_recorded(0, devices / 4, "confirms", |what| matches!(what, Event::Confirm { .. })).await;
    }

    /// Waits until `count` more publishes have received a response.
    pub async fn until_more_publishes(&self, count: usize) {
        let now = self.shared.history.since(usize::MAX, |_| {});
        self.until_recorded(now, count, "publishes", |what| matches!(what, Event::Published { .. })).await;
    }

    /// Returns a future that completes once `count` more devices have been welcomed, counting from this call.
    pub fn until_more_welcomes(&self, count: usize) -> impl Future<Output = ()> {
        let now = self.shared.history.since(usize::MAX, |_| {});
        self.until_recorded(now, count, "welcomes", |what| matches!(what, Event::Welcome { .. }))
    }

    /// Waits until the history has `expected` matching entries at or after index `from`.
    async fn until_recorded(&self, from: usize, expected: usize, name: &str, matches: fn(&Event) -> bool) {
        let (mut next, mut count) = (from, 0);
        let poll = || {
            next = self.shared.history.since(next, |entry| count += usize::from(matches(&entry.what)));
            std::future::ready((count >= expected).then_some(()))
        };
        until_with_deadline(CHANGE_DEADLINE, poll, || format!("the load records {expected} {name}")).await;
    }

    /// Ends the load and checks its history.
    pub async fn finish(self, cluster: &Cluster) -> Verdict {
        self.end(cluster).await.check()
    }

    /// Stops publishing, waits for all accepted deliveries to settle, disconnects the clients and reads the feed. The
    /// cluster must be available.
    pub async fn end(mut self, cluster: &Cluster) -> LoadResult {
        self.until_enough_samples().await;
        self.shared.signals.stop_publishing.store(true, Ordering::Relaxed);
        while let Some(ended) = self.publishers.join_next().await {
            ended.expect("no publisher panics");
        }
        self.ack_everything();
        self.js_clients.iter_mut().for_each(|js_clients| js_clients.send_command("attentive"));
        let unsettled = finish::until_settled(&self.shared, cluster).await;
        self.shared.signals.disconnect.store(true, Ordering::Relaxed);
        self.js_clients.iter_mut().for_each(|js_clients| js_clients.send_command("over"));
        while let Some(ended) = self.clients.join_next().await {
            ended.expect("no client panics");
        }
        finish::read_feed(&self.shared, cluster).await;
        finish::record_replicas(&self.shared, cluster).await;
        let entries = self.shared.history.entries();
        let entries = match self.js_clients {
            Some(js_clients) => js_clients.merged_with(&entries).await,
            None => entries,
        };
        LoadResult { name: self.name, seed: self.seed, entries, unsettled }
    }

    /// Keeps the load running until it has the samples that [`assert_enough_samples`] requires.
    async fn until_enough_samples(&self) {
        // Each new delivery gives at least two outcomes.
        self.until_recorded(0, 100, "new deliveries", |what| matches!(what, Event::Published { status: 201, .. })).await;
        if self.js_clients.is_none() {
            self.until_recorded(0, 100, "hellos", |what| matches!(what, Event::Hello { .. })).await;
        }
        self.until_recorded(0, 100, "offers", |what| matches!(what, Event::Offer { .. })).await;
        self.until_recorded(0, 100, "confirms", |what| matches!(what, Event::Confirm { .. })).await;
    }
}

/// The result of a finished load.
pub struct LoadResult {
    name: String,
    seed: u64,
    /// The history.
    pub entries: Vec<Entry>,
    /// The accepted keys that did not settle in time.
    pub unsettled: Vec<String>,
}

impl LoadResult {
    /// Records that the nodes' clocks differ from each other and from the history's clock.
    pub fn with_clocks_apart(mut self) -> LoadResult {
        if let Some(Entry { what: Event::Run(run), .. }) = self.entries.first_mut() {
            run.clocks = Clocks::Apart;
        }
        self
    }

    /// Checks the history. Panics if a guarantee was violated or a delivery did not settle.
    pub fn check(&self) -> Verdict {
        let verdict = history::check_history(&self.entries);
        self.print_summary(&verdict);
        if !verdict.violations.is_empty() || !self.unsettled.is_empty() {
            self.fail(&verdict);
        }
        verdict
    }

    fn print_summary(&self, verdict: &Verdict) {
        let count = |kind| verdict.count(kind);
        println!(
            "{}: {} published, {} tries unanswered, {} hellos, {} offers, {} confirms, {} errors, {} moves, {} stalls; longest publish {} ms, longest ack {} ms",
            self.name,
            count("published"),
            count("unanswered"),
            count("hello"),
            count("offer"),
            count("confirm"),
            count("error"),
            verdict.moves,
            self.entries
                .iter()
                .filter(|entry| matches!(&entry.what, Event::Fault { node, kind: Fault::SlowDisk } if node == "all"))
                .count(),
            verdict.longest_publish_ms,
            verdict.longest_ack_ms,
        );
    }

    fn fail(&self, verdict: &Verdict) -> ! {
        const SHOWN_MAX: usize = 10;
        let folder = std::env::var_os("ENGAGE_TEST_HISTORIES").map_or_else(std::env::temp_dir, PathBuf::from);
        let path = folder.join(format!("{}-{}.jsonl", self.name, std::process::id()));
        history::file::write(&path, &self.entries).expect("the history can be written");
        for violation in verdict.violations.iter().take(SHOWN_MAX) {
            eprintln!("{violation}");
        }
        if let Some(first) = verdict.violations.first() {
            let related = history::about(&self.entries, first);
            eprintln!(
                "history entries for the first violation:\n{}",
                related.iter().map(|entry| format!("  {entry:?}\n")).collect::<String>()
            );
        }
        for open in self.unsettled.iter().take(SHOWN_MAX) {
            eprintln!("not settled: {open}");
        }
        panic!(
            "{}, seed {}: {} guarantees violated, {} accepted keys not settled; the history is in {}",
            self.name,
            self.seed,
            verdict.violations.len(),
            self.unsettled.len(),
            path.display()
        );
    }
}

/// Asserts that the run had enough activity to be meaningful.
pub fn assert_enough_samples(verdict: &Verdict) {
    for (kind, least) in [("published", 100), ("hello", 100), ("offer", 100), ("confirm", 100), ("outcome", 200), ("replica", 1)] {
        assert!(verdict.count(kind) >= least, "too few samples: {kind} occurred only {} times: {:?}", verdict.count(kind), verdict.counts);
    }
}

/// Returns the delivery key in a message or an HTTP response.
fn key_of(user: &str, message: &Value) -> Key {
    Key::of(user, message).unwrap_or_else(|| panic!("no key in {message}"))
}
