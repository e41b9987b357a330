//! The client state that a new owner needs: held deliveries and their steps, the window, and whether it has caught up.

use crate::ledger::model::command::{Attach, Greeting, Key};
use crate::ledger::model::effect::Offer;
use crate::ledger::model::ids::WindowId;
use crate::ledger::model::reply::Confirm;
use crate::session::messages::Hold;

/// The deliveries that a client holds.
#[derive(Debug, Default)]
pub(crate) struct HeldDeliveries {
    /// Invariant: keys are unique. The ledger limits the length to `max_in_flight` plus the hello's `open` list.
    held: Vec<HeldDelivery>,
    pub window: Option<WindowId>,
    pub is_caught_up: bool,
}

#[derive(Debug)]
struct HeldDelivery {
    key: Key,
    /// The highest step sent to the client.
    step: u32,
    /// The offer number, or 0 if the client held the delivery before this connection.
    offer: u32,
    /// The revision of the client's payload.
    revision: u64,
}

impl HeldDeliveries {
    /// Adds the deliveries from the hello's `open` list, after the ledger has accepted the hello.
    pub fn open(&mut self, keys: Vec<Key>, revisions: Vec<u64>) {
        for (key, revision) in keys.into_iter().zip(revisions.into_iter().chain(std::iter::repeat(0))) {
            if self.find(&key).is_none() {
                self.push(HeldDelivery { key, step: 0, offer: 0, revision });
            }
        }
    }

    /// Records a new revision. Returns `false` if the client already has it or does not hold the delivery.
    pub fn updated(&mut self, key: &Key, revision: u64) -> bool {
        let Some(held) = self.find(key).filter(|held| held.revision < revision) else { return false };
        held.revision = revision;
        true
    }

    /// Records an offer. Returns `false` if it was already sent and must not be repeated.
    pub fn offered(&mut self, offer: &Offer) -> bool {
        let key = Key { id: offer.id.clone(), window: offer.window };
        let step = offer.step.saturating_sub(1);
        match self.find(&key) {
            Some(held) if offer.offer <= held.offer => return mutant!(OfferSentTwice),
            Some(held) => (held.step, held.offer, held.revision) = (step, offer.offer, offer.revision),
            None => self.push(HeldDelivery { key, step, offer: offer.offer, revision: offer.revision }),
        }
        true
    }

    /// Records progress, for example from another device.
    pub fn progressed(&mut self, key: &Key, step: u32) {
        if let Some(held) = self.find(key) {
            held.step = held.step.max(step);
        }
    }

    /// Removes a delivery. Returns `false` if it was not held.
    pub fn withdrawn(&mut self, key: &Key) -> bool {
        let Some(index) = self.held.iter().position(|held| held.key == *key) else { return false };
        self.held.remove(index);
        if self.held.is_empty() {
            // Free the buffer so that an idle connection holds no memory for it.
            self.held = Vec::new();
        }
        true
    }

    /// Records a committed ack from this device.
    pub fn noted(&mut self, key: &Key, step: u32, hold: Hold) {
        match hold {
            Hold::Kept => self.progressed(key, step),
            Hold::Over => {
                self.withdrawn(key);
            }
        }
    }

    /// Like [`HeldDeliveries::noted`], for a confirm.
    pub fn confirmed(&mut self, confirm: &Confirm, hold: Hold) {
        let hold = if confirm.state.is_settled() { Hold::Over } else { hold };
        self.noted(&Key { id: confirm.id.clone(), window: confirm.window }, confirm.step, hold);
    }

    pub fn is_holding(&self) -> bool {
        !self.held.is_empty()
    }

    /// Removes and returns all keys.
    pub fn take_held(&mut self) -> impl Iterator<Item = Key> + use<> {
        std::mem::take(&mut self.held).into_iter().map(|held| held.key)
    }

    /// Adds the client's state to a re-attach.
    pub fn report(&self, attach: Attach) -> Attach {
        let steps = self.held.iter().map(|held| held.step).collect();
        let open = self.held.iter().map(|held| held.key.clone()).collect();
        // Revisions are rare, so omit the list if there are none.
        let is_revised = self.held.iter().any(|held| held.revision > 0);
        let revisions = if is_revised { self.held.iter().map(|held| held.revision).collect() } else { Vec::new() };
        Attach { open, revisions, greeting: Greeting::Again { window: self.window, steps, is_caught_up: self.is_caught_up }, ..attach }
    }

    fn find(&mut self, key: &Key) -> Option<&mut HeldDelivery> {
        self.held.iter_mut().find(|held| held.key == *key)
    }

    fn push(&mut self, held: HeldDelivery) {
        // Most clients hold one delivery.
        if self.held.is_empty() {
            self.held.reserve_exact(1);
        }
        self.held.push(held);
    }
}
