//! What all people and publishers of a run share: the way to the nodes, the history that they note, and what phase the run is in. Single-threaded, like the run.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use engage::history::key::Key;
use engage::history::record::What;
use engage::history::recorder::Recorder;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::Value;

use crate::outside::Outside;
use crate::plan::Plan;
use crate::population::Population;

/// What time of the run it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// Everybody comes and goes, and does as he likes.
    Lively,
    /// Nothing new is published; everybody stays and does all that he is offered.
    Attentive,
    /// Everybody leaves.
    Over,
}

/// What ends the id of an engagement of scope device: no message to a client says later which scope a key has.
const EACH_DEVICE: &str = "-each";

/// Cheap to clone.
#[derive(Clone)]
pub struct Crowd(Rc<Inner>);

struct Inner {
    outside: Outside,
    history: Recorder,
    population: Population,
    not_before_lead_ms: i64,
    phase: Cell<Phase>,
    /// The latest ledger time that anybody was told with something of a user. Each shard has a time of its own, and they may be hours apart.
    ledger_ms: RefCell<BTreeMap<String, u64>>,
    /// Since when a call that is made in vain has failed.
    fails_from_us: Cell<u64>,
    trouble: RefCell<Vec<String>>,
}

impl Crowd {
    pub fn new(outside: Outside, history: Recorder, plan: &Plan) -> Crowd {
        Crowd(Rc::new(Inner {
            outside,
            history,
            population: plan.population.clone(),
            not_before_lead_ms: plan.not_before_lead_ms(),
            phase: Cell::new(Phase::Lively),
            ledger_ms: RefCell::default(),
            fails_from_us: Cell::new(u64::MAX),
            trouble: RefCell::default(),
        }))
    }

    pub fn outside(&self) -> &Outside {
        &self.0.outside
    }

    pub fn history(&self) -> &Recorder {
        &self.0.history
    }

    pub fn population(&self) -> &Population {
        &self.0.population
    }

    pub fn now_us(&self) -> u64 {
        self.0.outside.now_us()
    }

    /// Notes what somebody is about to do, or has just seen.
    pub fn note(&self, what: What) {
        self.0.history.note_at(self.now_us(), what);
    }

    pub fn phase(&self) -> Phase {
        self.0.phase.get()
    }

    pub fn is_lively(&self) -> bool {
        self.phase() == Phase::Lively
    }

    pub fn enter(&self, phase: Phase) {
        self.0.phase.set(phase);
    }

    /// Something of that user was told with this time of the ledger.
    pub fn heard_at(&self, user: &str, at_ms: u64) {
        let mut all = self.0.ledger_ms.borrow_mut();
        let latest = all.entry(user.to_owned()).or_default();
        *latest = at_ms.max(*latest);
    }

    /// Returns the last known time of a user's ledger, as the basis for a `not_before`. After a clock jump the ledger can
    /// be far ahead of the clock, by which `not_before` is measured, so the result is capped.
    pub fn ledger_ms(&self, user: &str) -> Option<u64> {
        let latest_ms = (crate::places::WALL_MS + self.0.not_before_lead_ms).cast_unsigned() + self.now_us() / 1_000;
        self.0.ledger_ms.borrow().get(user).map(|ledger_ms| latest_ms.min(*ledger_ms))
    }

    /// From then on, a publisher gives up what it tries in vain.
    pub fn fail_from(&self, t_us: u64) {
        self.0.fails_from_us.set(t_us);
    }

    pub fn has_failed(&self) -> bool {
        self.now_us() >= self.0.fails_from_us.get()
    }

    /// Notes what must not be, and no history shows.
    pub fn trouble(&self, text: String) {
        self.0.trouble.borrow_mut().push(text);
    }

    pub fn troubles(&self) -> Vec<String> {
        self.0.trouble.borrow().clone()
    }

    /// Any node but that one, where there is another.
    pub fn somewhere(&self, random: &mut StdRng, avoid: Option<usize>) -> usize {
        let count = self.0.outside.node_count();
        let node = random.random_range(0..count);
        if Some(node) == avoid && count > 1 { (node + random.random_range(1..count)) % count } else { node }
    }

    /// The users' names.
    pub fn users(&self) -> Vec<String> {
        (0..self.0.population.users).map(user_name).collect()
    }
}

pub fn user_name(number: u32) -> String {
    format!("user-{number}")
}

/// The id of a publisher's next engagement.
pub fn id_for(publisher: u32, count: u32, is_for_each_device: bool) -> String {
    format!("p{publisher}-{count}{}", if is_for_each_device { EACH_DEVICE } else { "" })
}

pub fn is_for_each_device(id: &str) -> bool {
    id.ends_with(EACH_DEVICE)
}

/// The key that a message to or from a device names.
pub fn key_on(user: &str, device: &str, message: &Value) -> Option<Key> {
    let key = Key::of(user, message)?;
    Some(if is_for_each_device(&key.id) { key.on(device) } else { key })
}

pub async fn pass_ms(ms: u64) {
    tokio::time::sleep(Duration::from_millis(ms)).await;
}
