//! The state that all simulated users and workloads share: access to the nodes, the history, and the current phase.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use engage::tools::history::key::Key;
use engage::tools::history::record::Event;
use engage::tools::history::recorder::Recorder;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::Value;

use crate::checks::holders::Screen;
use crate::network::client_net::ClientNet;
use crate::plan::Plan;
use crate::plan::fault::Kind;
use crate::population::Population;
use crate::workloads::archives::Archives;
use crate::workloads::requests::Requests;

/// The phase of a run, from the clients' point of view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// Faults are injected, workloads publish, and users behave randomly.
    Active,
    /// Nothing new is published. Users stay connected and complete every offer.
    Settling,
    /// All users disconnect.
    Finished,
}

/// The ID suffix of engagements with device scope. Most messages omit the scope, so the ID carries it.
const EACH_DEVICE_SUFFIX: &str = "-each";

/// A shared handle. A run has a single thread.
#[derive(Clone)]
pub struct Context(Rc<Inner>);

struct Inner {
    client_net: ClientNet,
    history: Recorder,
    population: Population,
    not_before_lead_ms: i64,
    slow_attach_at_ms: Option<u64>,
    has_small_response_store: bool,
    archives: Archives,
    requests: Requests,
    unfreed: Cell<Option<Vec<String>>>,
    screens: RefCell<BTreeMap<String, Screen>>,
    phase: Cell<Phase>,
    /// The latest ledger time that was observed for each user. Each shard has its own ledger time, and they may be
    /// hours apart.
    ledger_ms: RefCell<BTreeMap<String, u64>>,
    /// The time after which callers stop retrying.
    deadline_us: Cell<u64>,
    violations: RefCell<Vec<String>>,
}

impl Context {
    pub fn new(client_net: ClientNet, history: Recorder, plan: &Plan) -> Context {
        Context(Rc::new(Inner {
            client_net,
            history,
            population: plan.population.clone(),
            not_before_lead_ms: plan.not_before_lead_ms(),
            slow_attach_at_ms: plan.faults.iter().find(|timed| timed.fault.kind() == Kind::SlowAttach).map(|timed| timed.at_ms),
            has_small_response_store: plan.responses.store_bytes.is_some(),
            archives: Archives::new(plan),
            requests: Requests::new(plan),
            unfreed: Cell::new(None),
            screens: RefCell::default(),
            phase: Cell::new(Phase::Active),
            ledger_ms: RefCell::default(),
            deadline_us: Cell::new(u64::MAX),
            violations: RefCell::default(),
        }))
    }

    pub fn client_net(&self) -> &ClientNet {
        &self.0.client_net
    }

    pub fn history(&self) -> &Recorder {
        &self.0.history
    }

    pub fn population(&self) -> &Population {
        &self.0.population
    }

    pub fn has_small_response_store(&self) -> bool {
        self.0.has_small_response_store
    }

    pub fn archives(&self) -> &Archives {
        &self.0.archives
    }

    pub fn requests(&self) -> &Requests {
        &self.0.requests
    }

    /// Describes the replicas that hold user state of a deleted or archived campaign. The main loop sets this regularly
    /// in the last phase.
    pub fn unfreed(&self) -> &Cell<Option<Vec<String>>> {
        &self.0.unfreed
    }

    /// The screens of the connected devices, by the connection ID in their welcome.
    pub fn screens(&self) -> &RefCell<BTreeMap<String, Screen>> {
        &self.0.screens
    }

    pub fn now_us(&self) -> u64 {
        self.0.client_net.now_us()
    }

    /// Adds an entry to the history.
    pub fn record(&self, what: Event) {
        self.0.history.note_at(self.now_us(), what);
    }

    pub fn phase(&self) -> Phase {
        self.0.phase.get()
    }

    pub fn is_active(&self) -> bool {
        self.phase() == Phase::Active
    }

    /// Returns whether devices disconnect at random. They stay for slow attaches, which few connections would outlast.
    pub fn devices_may_leave(&self) -> bool {
        self.is_active() && self.0.slow_attach_at_ms.is_none_or(|at_ms| self.now_us() < at_ms * 1_000)
    }

    pub fn enter(&self, phase: Phase) {
        self.0.phase.set(phase);
    }

    /// Stores the ledger time of a message that a user received.
    pub fn observe_ledger_time(&self, user: &str, at_ms: u64) {
        let mut by_user = self.0.ledger_ms.borrow_mut();
        let latest = by_user.entry(user.to_owned()).or_default();
        *latest = at_ms.max(*latest);
    }

    /// Returns the last known time of a user's ledger, as the basis for a `not_before`. After a clock jump the ledger can
    /// be far ahead of the clock, by which `not_before` is measured, so the result is capped.
    pub fn ledger_ms(&self, user: &str) -> Option<u64> {
        let latest_ms = (crate::cluster::machines::WALL_MS + self.0.not_before_lead_ms).cast_unsigned() + self.now_us() / 1_000;
        self.0.ledger_ms.borrow().get(user).map(|ledger_ms| latest_ms.min(*ledger_ms))
    }

    /// Sets the time after which callers stop retrying.
    pub fn set_deadline(&self, at_us: u64) {
        self.0.deadline_us.set(at_us);
    }

    pub fn is_past_deadline(&self) -> bool {
        self.now_us() >= self.0.deadline_us.get()
    }

    /// Fails the run with a violation that the history does not show.
    pub fn report_violation(&self, text: String) {
        self.0.violations.borrow_mut().push(text);
    }

    pub fn violations(&self) -> Vec<String> {
        self.0.violations.borrow().clone()
    }

    /// Picks a random machine. Returns `avoid` only if there is no other.
    pub fn random_node(&self, rng: &mut StdRng, avoid: Option<usize>) -> usize {
        let count = self.0.client_net.node_count();
        let node = rng.random_range(0..count);
        if Some(node) == avoid && count > 1 { (node + rng.random_range(1..count)) % count } else { node }
    }

    /// Returns the IDs of all users.
    pub fn users(&self) -> Vec<String> {
        (0..self.0.population.users).map(user_name).collect()
    }
}

pub fn user_name(number: u32) -> String {
    format!("user-{number}")
}

/// Returns the ID of a publisher's `count`th engagement.
pub fn engagement_id(publisher: u32, count: u32, is_for_each_device: bool) -> String {
    format!("p{publisher}-{count}{}", if is_for_each_device { EACH_DEVICE_SUFFIX } else { "" })
}

pub fn is_for_each_device(id: &str) -> bool {
    id.ends_with(EACH_DEVICE_SUFFIX)
}

/// Returns the key of the delivery that a device's message refers to.
pub fn delivery_key(user: &str, device: &str, message: &Value) -> Option<Key> {
    let key = Key::of(user, message)?;
    Some(if is_for_each_device(&key.id) { key.on(device) } else { key })
}

pub async fn sleep_ms(ms: u64) {
    tokio::time::sleep(Duration::from_millis(ms)).await;
}
