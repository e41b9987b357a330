//! Test load: devices and publishers on all nodes that keep working through faults. Everything they observe is recorded
//! in a history.

mod person;
mod connection;
mod publisher;
mod closing;
pub mod guests;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::task::JoinSet;

use self::guests::{Guests, Invitation};
use crate::support::cluster::{CHANGE_DEADLINE, Cluster, Roster};
use crate::support::wait::until_or_tell;
use crate::support::whole_number_from;
use engage::history::key::Key;
use engage::history::record::{Clocks, Entry, Fault, What};
use engage::history::recorder::Recorder;
use engage::history::{self, Verdict};
use serde_json::Value;

/// What `Plan` sets, or leaves to its default.
const LEASE_MS: u64 = 3_000;
const REQUEST_TIMEOUT_MS: u64 = 5_000;

/// How people behave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Manners {
    /// They come and go, look away, lose their line, and leave things lying.
    Lively,
    /// They stay where they are, and do at once what they are offered.
    Steady,
}

/// How much of it there is to be.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    pub users: usize,
    pub devices_each: usize,
    pub publishers: usize,
    /// Of each publisher.
    pub pause_ms: u64,
    pub manners: Manners,
}

impl Size {
    /// 60 devices that come and go, and about 15 publishes per second.
    pub const CROWD: Size = Size { users: 20, devices_each: 3, publishers: 3, pause_ms: 180, manners: Manners::Lively };

    /// 100 devices that stay connected, and about 15 publishes per second.
    pub const STEADY: Size = Size { users: 50, devices_each: 2, publishers: 3, pause_ms: 180, manners: Manners::Steady };
}

/// When people are to do what.
#[derive(Clone, Default)]
struct Signals {
    /// No new publishes.
    enough: Arc<AtomicBool>,
    /// Everybody does at once what he is offered, and looks at it.
    attentive: Arc<AtomicBool>,
    /// Everybody goes home.
    over: Arc<AtomicBool>,
}

fn is_set(signal: &AtomicBool) -> bool {
    signal.load(Ordering::Relaxed)
}

/// What everybody of the load has.
#[derive(Clone)]
struct Shared {
    roster: Roster,
    history: Recorder,
    signals: Signals,
    size: Size,
}

/// A load that runs.
pub struct Load {
    name: String,
    seed: u64,
    shared: Shared,
    publishers: JoinSet<()>,
    people: JoinSet<()>,
    guests: Option<Guests>,
}

impl Load {
    /// Starts the load. `ENGAGE_TEST_SEED` selects other random choices; it does not control timing.
    pub fn start(name: &str, cluster: &Cluster, size: Size) -> Load {
        let seed = whole_number_from("ENGAGE_TEST_SEED", 1);
        println!("{name}: ENGAGE_TEST_SEED={seed}");
        let mut random = StdRng::seed_from_u64(seed);
        let history = Recorder::begin(LEASE_MS, REQUEST_TIMEOUT_MS, seed);
        let shared = Shared { roster: cluster.roster(), history, signals: Signals::default(), size };
        let (mut publishers, mut people) = (JoinSet::new(), JoinSet::new());
        for number in 0..size.publishers {
            publishers.spawn(publisher::Publisher::new(number, shared.clone(), random.random()).live());
        }
        for number in 0..size.users {
            for device in 0..size.devices_each {
                let name = (format!("user-{number}"), format!("device-{device}"));
                people.spawn(person::Person::new(name, shared.clone(), random.random()).live());
            }
        }
        Load { name: name.to_owned(), seed, shared, publishers, people, guests: None }
    }

    /// People with another client come too. That they can, the caller has asked.
    pub fn invite(mut self, invitation: Invitation) -> Load {
        self.guests = Some(Guests::invite(invitation, &self.shared, self.seed));
        self
    }

    /// What its choices come from.
    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// Notes what is done to a node.
    pub fn fault(&self, node: &str, kind: Fault) {
        self.shared.history.fault(node, kind);
    }

    /// Waits until there were as many welcomes as there are devices, and some confirms.
    pub async fn in_full_swing(&self) {
        let devices = self.shared.size.users * self.shared.size.devices_each;
        self.until_recorded(0, devices, "welcomes", |what| matches!(what, What::Welcome { .. })).await;
        self.until_recorded(0, devices / 4, "confirms", |what| matches!(what, What::Confirm { .. })).await;
    }

    /// Waits until `count` more publishes have received a response.
    pub async fn until_more_publishes(&self, count: usize) {
        let now = self.shared.history.since(usize::MAX, |_| {});
        self.until_recorded(now, count, "publishes", |what| matches!(what, What::Published { .. })).await;
    }

    /// Returns a future that completes once `count` more devices have been welcomed, counting from this call.
    pub fn until_more_welcomes(&self, count: usize) -> impl Future<Output = ()> {
        let now = self.shared.history.since(usize::MAX, |_| {});
        self.until_recorded(now, count, "welcomes", |what| matches!(what, What::Welcome { .. }))
    }

    /// Waits until the history has `wanted` matching entries at or after index `from`.
    async fn until_recorded(&self, from: usize, wanted: usize, name: &str, matches: fn(&What) -> bool) {
        let (mut next, mut count) = (from, 0);
        let look = || {
            next = self.shared.history.since(next, |entry| count += usize::from(matches(&entry.what)));
            std::future::ready((count >= wanted).then_some(()))
        };
        until_or_tell(CHANGE_DEADLINE, look, || format!("the load records {wanted} {name}")).await;
    }

    /// Ends the load, and judges its history.
    pub async fn finish(self, cluster: &Cluster) -> Verdict {
        self.end(cluster).await.judge()
    }

    /// Ends the load: nothing new is published, everything accepted settles, people go home, and the feed is read. The cluster must be able to do all that.
    pub async fn end(mut self, cluster: &Cluster) -> Ended {
        self.until_enough_samples().await;
        self.shared.signals.enough.store(true, Ordering::Relaxed);
        while let Some(ended) = self.publishers.join_next().await {
            ended.expect("no publisher panics");
        }
        self.shared.signals.attentive.store(true, Ordering::Relaxed);
        self.guests.iter_mut().for_each(|guests| guests.say("attentive"));
        let unsettled = closing::all_settle(&self.shared, cluster).await;
        self.shared.signals.over.store(true, Ordering::Relaxed);
        self.guests.iter_mut().for_each(|guests| guests.say("over"));
        while let Some(ended) = self.people.join_next().await {
            ended.expect("nobody in the crowd panics");
        }
        closing::read_feed(&self.shared, cluster).await;
        closing::replicas_agree(&self.shared, cluster).await;
        let entries = self.shared.history.entries();
        let entries = match self.guests {
            Some(guests) => guests.merged_with(&entries).await,
            None => entries,
        };
        Ended { name: self.name, seed: self.seed, entries, unsettled }
    }

    /// Keeps the load running until it has the samples that [`shows_enough`] requires.
    async fn until_enough_samples(&self) {
        // Each new delivery gives at least two outcomes.
        self.until_recorded(0, 100, "new deliveries", |what| matches!(what, What::Published { status: 201, .. })).await;
        if self.guests.is_none() {
            self.until_recorded(0, 100, "hellos", |what| matches!(what, What::Hello { .. })).await;
        }
        self.until_recorded(0, 100, "offers", |what| matches!(what, What::Offer { .. })).await;
        self.until_recorded(0, 100, "confirms", |what| matches!(what, What::Confirm { .. })).await;
    }
}

/// What a load leaves behind.
pub struct Ended {
    name: String,
    seed: u64,
    /// All that was seen.
    pub entries: Vec<Entry>,
    /// The accepted keys that did not settle in time.
    pub unsettled: Vec<String>,
}

impl Ended {
    /// The same, of nodes whose clocks do not agree with each other, nor with the one that the history was taken down by.
    pub fn with_clocks_apart(mut self) -> Ended {
        if let Some(Entry { what: What::Run(run), .. }) = self.entries.first_mut() {
            run.clocks = Clocks::Apart;
        }
        self
    }

    /// Judges the history: every promise must have been kept.
    pub fn judge(&self) -> Verdict {
        let verdict = history::judge(&self.entries);
        self.tell(&verdict);
        if !verdict.violations.is_empty() || !self.unsettled.is_empty() {
            self.fail(&verdict);
        }
        verdict
    }

    fn tell(&self, verdict: &Verdict) {
        let count = |kind| verdict.count(kind);
        println!(
            "{}: {} published, {} tries unanswered, {} hellos, {} offers, {} confirms, {} errors, {} moves; longest publish {} ms, longest ack {} ms",
            self.name,
            count("published"),
            count("unanswered"),
            count("hello"),
            count("offer"),
            count("confirm"),
            count("error"),
            verdict.moves,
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
            let about = history::about(&self.entries, first);
            eprintln!("what was seen of the first:\n{}", about.iter().map(|entry| format!("  {entry:?}\n")).collect::<String>());
        }
        for open in self.unsettled.iter().take(SHOWN_MAX) {
            eprintln!("not settled: {open}");
        }
        panic!(
            "{}, seed {}: {} promises broken, {} accepted keys not settled; the history stands in {}",
            self.name,
            self.seed,
            verdict.violations.len(),
            self.unsettled.len(),
            path.display()
        );
    }
}

/// A run in which too little happened has shown nothing.
pub fn shows_enough(verdict: &Verdict) {
    for (kind, least) in [("published", 100), ("hello", 100), ("offer", 100), ("confirm", 100), ("outcome", 200), ("replica", 1)] {
        assert!(verdict.count(kind) >= least, "too little happened, {kind} only {} times: {:?}", verdict.count(kind), verdict.counts);
    }
}

/// The key that a message to or from a user, or an answer, names.
fn key_of(user: &str, message: &Value) -> Key {
    Key::of(user, message).unwrap_or_else(|| panic!("no key in {message}"))
}
