//! State that all jobs share: each user's rounds, the measurement period and the results.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use engage::tools::bench::tally::Tally;
use engage::tools::bench::waits::Waits;
use engage::util::clock;
use serde_json::{Map, Value, json};
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::link::Link;
use crate::protocol::{Event, Role};
use crate::servers::{Options, Servers};
use crate::socketio::SocketIo;

/// The maximum number of concurrent connection attempts outside a reconnect storm.
pub const OPENING_MAX: usize = 64;
pub const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Connection attempts per user.
const ATTEMPTS: usize = 10;
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// The state of one benchmark run.
pub struct Bench {
    pub servers: Servers,
    pub options: Options,
    pub tally: RefCell<Tally>,
    /// Latencies are recorded for rounds that start between `from` and `until`.
    pub from: Cell<Option<Instant>>,
    pub until: Cell<Option<Instant>>,
    pub over: watch::Sender<bool>,
    pub connected_count: Cell<usize>,
    pub round_count: Cell<u64>,
    pub rounds: RefCell<Vec<Rounds>>,
}

/// The rounds of one user.
#[derive(Default)]
pub struct Rounds {
    pub next: u64,
    /// The intended start time of each round in flight.
    pub begun: BTreeMap<u64, Instant>,
    seen: BTreeSet<u64>,
    confirmed: BTreeSet<u64>,
}

/// A user with one device.
pub struct User {
    pub number: usize,
    pub protocol: SocketIo,
}

impl User {
    pub fn new(number: usize) -> User {
        User { number, protocol: SocketIo::new(Role::User(number)) }
    }

    pub async fn connect(&mut self, bench: &Bench) -> io::Result<Link> {
        Link::open(&mut self.protocol, &bench.servers, Role::User(self.number)).await
    }
}

impl Bench {
    pub fn new(servers: Servers, options: Options) -> Rc<Bench> {
        let rounds = std::iter::repeat_with(Rounds::default).take(options.user_count).collect();
        Rc::new(Bench {
            servers,
            options,
            tally: RefCell::default(),
            from: Cell::default(),
            until: Cell::default(),
            over: watch::Sender::new(false),
            connected_count: Cell::new(0),
            round_count: Cell::new(0),
            rounds: RefCell::new(rounds),
        })
    }

    /// Returns whether new rounds may still start.
    pub fn is_running(&self) -> bool {
        self.until.get().is_none_or(|until| clock::monotonic() < until)
    }

    /// Returns the number of rounds that have started but not finished.
    pub fn in_flight_count(&self) -> usize {
        self.rounds.borrow().iter().map(|rounds| rounds.begun.len()).sum()
    }

    /// Records the time since `intended`, if `intended` is within the measurement period.
    pub fn record_latency(&self, intended: Instant, histogram: impl Fn(&mut Tally) -> &mut Waits) {
        let Some(from) = self.from.get().filter(|from| *from <= intended) else { return };
        if self.until.get().is_some_and(|until| intended >= until) {
            return;
        }
        let now = clock::monotonic();
        histogram(&mut self.tally.borrow_mut()).note(now.saturating_duration_since(from), now.saturating_duration_since(intended));
    }

    /// Starts a user's next round, and returns its number.
    pub fn begin(&self, user: usize, intended: Instant) -> u64 {
        let mut rounds = self.rounds.borrow_mut();
        let rounds = &mut rounds[user];
        rounds.next += 1;
        rounds.begun.insert(rounds.next, intended);
        rounds.next
    }

    /// Records an event for a user. Returns whether it completed a round.
    pub fn handle_event(&self, user: usize, event: Event) -> bool {
        let mut all = self.rounds.borrow_mut();
        let rounds = &mut all[user];
        match event {
            Event::Offer(number) => {
                let mut tally = self.tally.borrow_mut();
                if rounds.confirmed.contains(&number) {
                    tally.again_after_confirm += 1;
                } else if !rounds.seen.insert(number) {
                    tally.again_before_confirm += 1;
                }
                drop(tally);
                if let Some(intended) = rounds.begun.get(&number) {
                    self.record_latency(*intended, |tally| &mut tally.offered);
                }
                false
            }
            Event::Confirmed(number) => {
                rounds.confirmed.insert(number);
                let Some(intended) = rounds.begun.remove(&number) else { return false };
                self.round_count.set(self.round_count.get() + 1);
                self.record_latency(intended, |tally| &mut tally.confirmed);
                true
            }
            Event::Warning(what) => {
                self.tally.borrow_mut().error(what);
                false
            }
            Event::Ready | Event::Broadcast | Event::Accepted(_) => false,
        }
    }

    /// Connects the users, at most `OPENING_MAX` at a time.
    pub async fn connect(self: &Rc<Bench>, users: Vec<User>) -> Vec<(User, Link)> {
        let mut connected = Vec::new();
        let mut tasks = JoinSet::new();
        for mut user in users {
            if tasks.len() >= OPENING_MAX {
                connected.extend(tasks.join_next().await.and_then(Result::ok).flatten());
            }
            let bench = Rc::clone(self);
            tasks.spawn_local(async move {
                for _ in 0..ATTEMPTS {
                    match user.connect(&bench).await {
                        Ok(link) => {
                            bench.connected_count.set(bench.connected_count.get() + 1);
                            return Some((user, link));
                        }
                        Err(error) => bench.error("connect", &error),
                    }
                    tokio::time::sleep(RETRY_DELAY).await;
                }
                None
            });
        }
        while let Some(done) = tasks.join_next().await {
            connected.extend(done.ok().flatten());
        }
        connected
    }

    pub fn error(&self, what: &str, error: &io::Error) {
        let text: String = error.to_string().chars().take(100).collect();
        self.tally.borrow_mut().error(format!("{what}: {text}"));
    }

    /// Waits until `condition` holds. Returns `false` on timeout.
    pub async fn wait_until(&self, condition: impl Fn() -> bool) -> bool {
        let deadline = clock::monotonic() + self.options.timeout;
        while !condition() {
            if clock::monotonic() >= deadline {
                return false;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        true
    }
}

/// The machine-readable results of a run.
#[derive(Default)]
pub struct Report(Map<String, Value>);

impl Report {
    pub fn add(&mut self, key: &str, value: f64) {
        self.0.insert(key.to_owned(), json!(value));
    }

    pub fn add_latencies(&mut self, key: &str, waits: &Waits) {
        for (label, quantile) in [("p50", 0.5), ("p99", 0.99), ("p999", 0.999)] {
            self.add(&format!("{key}_{label}_ms"), waits.quantile_ms(quantile));
        }
        self.add(&format!("{key}_max_ms"), waits.max_ms());
    }

    /// Adds the counters that all jobs report, and returns the report as JSON.
    pub fn end(mut self, title: &str, tally: &Tally) -> Value {
        self.add("offered_again_after_confirm", tally.again_after_confirm as f64);
        self.add("offered_again_before_confirm", tally.again_before_confirm as f64);
        self.add("errors", tally.errors().values().sum::<u64>() as f64);
        json!({"title": title, "figures": self.0, "errors": tally.errors()})
    }
}

/// Sends the scheduled start times at a fixed interval. Uses its own thread, because the runtime's timers have
/// millisecond resolution and would be delayed by the load.
pub fn pace(start: Instant, every: Duration, is_over: Arc<std::sync::atomic::AtomicBool>) -> tokio::sync::mpsc::Receiver<Instant> {
    let (sender, receiver) = tokio::sync::mpsc::channel(4_096);
    std::thread::spawn(move || {
        let mut due = start;
        while !is_over.load(std::sync::atomic::Ordering::Relaxed) {
            let left = due.saturating_duration_since(clock::monotonic());
            if !left.is_zero() {
                std::thread::sleep(left);
            }
            if sender.blocking_send(due).is_err() {
                return;
            }
            due += every;
        }
    });
    receiver
}
