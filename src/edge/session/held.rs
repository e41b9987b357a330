//! What a connection was told, as far as a new owner must know it: what it holds and how far, the window, and whether all that waited was offered.

use crate::ledger::model::command::{Attach, Greeting, Key};
use crate::ledger::model::effect::Offer;
use crate::ledger::model::ids::WindowId;
use crate::ledger::model::reply::Confirm;
use crate::ports::session::Hold;

/// See the head of the file.
#[derive(Debug, Default)]
pub struct HeldDeliveries {
    /// What the client has on its screen. Invariant: no key stands there twice. The ledger bounds it, by `max_in_flight` and what the hello named.
    held: Vec<HeldDelivery>,
    pub window: Option<WindowId>,
    pub is_caught_up: bool,
}

#[derive(Debug)]
struct HeldDelivery {
    key: Key,
    /// The highest step that the client was told of.
    step: u32,
    /// The number of its offer; 0: the client had it before.
    offer: u32,
    /// Of the payload that the client has.
    revision: u64,
}

impl HeldDeliveries {
    /// The client said that it has these on its screen, and the ledger has heard of it.
    pub fn open(&mut self, keys: Vec<Key>, revisions: Vec<u64>) {
        for (key, revision) in keys.into_iter().zip(revisions.into_iter().chain(std::iter::repeat(0))) {
            if self.find(&key).is_none() {
                self.put(HeldDelivery { key, step: 0, offer: 0, revision });
            }
        }
    }

    /// Its payload is another one. False: the client has it already, or nothing of it.
    pub fn updated(&mut self, key: &Key, revision: u64) -> bool {
        let Some(held) = self.find(key).filter(|held| held.revision < revision) else { return false };
        held.revision = revision;
        true
    }

    /// Notes an offer. False: it was told before, and is not to be told again.
    pub fn offered(&mut self, offer: &Offer) -> bool {
        let key = Key { id: offer.id.clone(), window: offer.window };
        let step = offer.step.saturating_sub(1);
        match self.find(&key) {
            Some(held) if offer.offer <= held.offer => return mutant!(OfferToldTwice),
            Some(held) => (held.step, held.offer, held.revision) = (step, offer.offer, offer.revision),
            None => self.put(HeldDelivery { key, step, offer: offer.offer, revision: offer.revision }),
        }
        true
    }

    /// Another device went on with it.
    pub fn progressed(&mut self, key: &Key, step: u32) {
        if let Some(held) = self.find(key) {
            held.step = held.step.max(step);
        }
    }

    /// It is off the screen. False: it was not on it.
    pub fn withdrawn(&mut self, key: &Key) -> bool {
        let Some(at) = self.held.iter().position(|held| held.key == *key) else { return false };
        self.held.remove(at);
        if self.held.is_empty() {
            // An idle connection keeps no memory for it.
            self.held = Vec::new();
        }
        true
    }

    /// An ack of this device was recorded.
    pub fn noted(&mut self, key: &Key, step: u32, hold: Hold) {
        match hold {
            Hold::Kept => self.progressed(key, step),
            Hold::Over => {
                self.withdrawn(key);
            }
        }
    }

    /// The same, of a confirm.
    pub fn confirmed(&mut self, confirm: &Confirm, hold: Hold) {
        let hold = if confirm.state.is_settled() { Hold::Over } else { hold };
        self.noted(&Key { id: confirm.id.clone(), window: confirm.window }, confirm.step, hold);
    }

    /// Whether the client holds anything.
    pub fn is_holding(&self) -> bool {
        !self.held.is_empty()
    }

    /// Takes all that is held out.
    pub fn take_held(&mut self) -> impl Iterator<Item = Key> + use<> {
        std::mem::take(&mut self.held).into_iter().map(|held| held.key)
    }

    /// What an owner is told of it.
    pub fn report(&self, attach: Attach) -> Attach {
        let steps = self.held.iter().map(|held| held.step).collect();
        let open = self.held.iter().map(|held| held.key.clone()).collect();
        // Mostly, nothing was ever revised.
        let is_revised = self.held.iter().any(|held| held.revision > 0);
        let revisions = if is_revised { self.held.iter().map(|held| held.revision).collect() } else { Vec::new() };
        Attach { open, revisions, greeting: Greeting::Again { window: self.window, steps, is_caught_up: self.is_caught_up }, ..attach }
    }

    fn find(&mut self, key: &Key) -> Option<&mut HeldDelivery> {
        self.held.iter_mut().find(|held| held.key == *key)
    }

    fn put(&mut self, held: HeldDelivery) {
        // Most hold one.
        if self.held.is_empty() {
            self.held.reserve_exact(1);
        }
        self.held.push(held);
    }
}
