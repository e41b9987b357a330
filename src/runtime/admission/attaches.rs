//! Limits the attaches that an edge has in flight to one shard.
//!
//! After a failover or the death of another edge, thousands of connections need the same owner at once. Sent together,
//! their attaches would fill the owner's queues, and every publish would wait behind them. They wait at the edge
//! instead, in the order of their [`Priority`], and each takes a *slot* while it is in flight.
//!
//! The number of slots follows the delay of the attaches, which pass through the same queues as publishes and acks. It
//! grows while they are timely and others wait, and shrinks when they are late. A failed attach keeps its slot for a
//! while, which limits the rate of retries however many connections fail.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use super::fastest::Fastest;
use crate::ledger::model::ids::ConnectionId;
use crate::util::clock;

const SLOTS_MIN: usize = 8;
/// The number of slots with which a burst starts.
pub(crate) const SLOTS_FIRST: usize = 16;
const SLOTS_MAX: usize = 256;
/// Additional slots for acks and held deliveries, which expire if they wait.
pub(crate) const RESERVED_SLOTS: usize = 16;
/// The delay that load may add to an attach before the slots shrink.
const ADDED_DELAY_MAX: Duration = Duration::from_millis(100);
/// The slots that a timely attach adds, and the factor for the slots after a late one.
const GROWTH: f64 = 0.25;
const SHRINK: f64 = 0.7;
/// How long a failed attach keeps its slot.
pub(crate) const FAILURE_PAUSE: Duration = Duration::from_millis(100);

/// Why a connection attaches, most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Priority {
    /// The client waits for the confirm of an ack.
    Ack,
    /// The client holds a delivery, and loses it when its lease ends.
    Holder,
    Reattach,
    Hello,
    VisitorHello,
}

/// A position in the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ticket {
    pub priority: Priority,
    number: u64,
}

/// How an attach that had a slot has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AttachEnd {
    /// The owner accepted the attach that was sent at this time.
    Accepted { sent_at: Instant },
    /// The owner rejected it for now, or did not respond.
    Failed,
    /// The connection has ended, or the owner has changed.
    Cancelled,
}

/// The slots and the queue for one shard. A connection has at most one ticket or slot.
#[derive(Debug)]
pub(crate) struct AttachSlots {
    slots: f64,
    in_flight: usize,
    /// When the slots of failed attaches become free, earliest first.
    paused_until: VecDeque<Instant>,
    waiting: BTreeMap<Ticket, ConnectionId>,
    next_number: u64,
    fastest: Fastest,
    shrunk_at: Option<Instant>,
}

impl Default for AttachSlots {
    fn default() -> AttachSlots {
        AttachSlots {
            slots: SLOTS_FIRST as f64,
            in_flight: 0,
            paused_until: VecDeque::new(),
            waiting: BTreeMap::new(),
            next_number: 0,
            fastest: Fastest::default(),
            shrunk_at: None,
        }
    }
}

impl AttachSlots {
    /// Takes a slot, unless none is free or it is another connection's turn.
    ///
    /// # Errors
    /// Returns the ticket with which the connection now waits.
    pub fn take_or_wait(&mut self, connection: ConnectionId, priority: Priority) -> Result<(), Ticket> {
        let is_first = self.waiting.first_key_value().is_none_or(|(first, _)| priority < first.priority);
        if is_first && self.take_slot(priority) {
            return Ok(());
        }
        let ticket = Ticket { priority, number: self.next_number };
        self.next_number += 1;
        self.waiting.insert(ticket, connection);
        Err(ticket)
    }

    /// Gives a free slot to the first connection in the queue.
    pub fn take_for_next(&mut self) -> Option<(Ticket, ConnectionId)> {
        let priority = self.waiting.first_key_value()?.0.priority;
        if self.take_slot(priority) { self.waiting.pop_first() } else { None }
    }

    /// Removes a connection from the queue.
    pub fn stop_waiting(&mut self, ticket: Ticket) {
        self.waiting.remove(&ticket);
    }

    pub fn waiting_count(&self) -> usize {
        self.waiting.len()
    }

    /// Returns a slot.
    pub fn release(&mut self, end: AttachEnd) {
        self.in_flight -= 1;
        match end {
            AttachEnd::Accepted { sent_at } => self.adapt(sent_at),
            AttachEnd::Failed => self.paused_until.push_back(clock::monotonic() + FAILURE_PAUSE),
            AttachEnd::Cancelled => {}
        }
        if self.in_flight == 0 && self.waiting.is_empty() {
            // The next burst may meet other conditions.
            self.slots = SLOTS_FIRST as f64;
        }
    }

    fn take_slot(&mut self, priority: Priority) -> bool {
        let now = clock::monotonic();
        while self.paused_until.pop_front_if(|until| *until <= now).is_some() {}
        let reserved = if priority <= Priority::Holder { RESERVED_SLOTS } else { 0 };
        let is_free = self.in_flight + self.paused_until.len() < self.slots as usize + reserved;
        self.in_flight += usize::from(is_free);
        is_free
    }

    fn adapt(&mut self, sent_at: Instant) {
        let now = clock::monotonic();
        let took = now.saturating_duration_since(sent_at);
        if took <= self.fastest.record(took) + ADDED_DELAY_MAX {
            if !self.waiting.is_empty() {
                self.slots = (self.slots + GROWTH).min(SLOTS_MAX as f64);
            }
        } else if self.shrunk_at.is_none_or(|shrunk_at| shrunk_at <= sent_at) {
            // Otherwise one stall would shrink the slots once for each attach that it delayed.
            self.slots = (self.slots * SHRINK).max(SLOTS_MIN as f64);
            self.shrunk_at = Some(now);
        }
    }
}

#[cfg(test)]
mod tests;
