//! Decides which sessions need maintenance next, so that a pass does not have to visit all of them.
//!
//! It also paces re-attaches. After a failover, all connections of a shard need its new owner at once. Such a burst
//! would delay the owner's Raft heartbeats and cause the next failover.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap, VecDeque};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::ledger::model::ids::{ConnectionId, ShardId};

/// Maximum number of idle sessions of one shard that re-attach concurrently.
pub(crate) const REATTACHES_MAX: usize = 32;

/// The deadlines and re-attach queues of one node. An entry can outlive its session until it is taken.
#[derive(Debug, Default)]
pub struct Schedule(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    deadlines: BinaryHeap<Reverse<(u64, ConnectionId)>>,
    reattaches: BTreeMap<ShardId, Reattaches>,
}

#[derive(Debug, Default)]
struct Reattaches {
    in_flight: usize,
    waiting: VecDeque<ConnectionId>,
}

impl Schedule {
    pub(crate) fn add_deadline(&self, due_ms: u64, connection: ConnectionId) {
        self.state().deadlines.push(Reverse((due_ms, connection)));
    }

    /// Removes and returns the deadlines that have passed.
    pub(crate) fn take_due(&self, now_ms: u64) -> Vec<(u64, ConnectionId)> {
        let deadlines = &mut self.state().deadlines;
        let mut due = Vec::new();
        while deadlines.peek().is_some_and(|Reverse((due_ms, _))| *due_ms <= now_ms) {
            due.extend(deadlines.pop().map(|Reverse(deadline)| deadline));
        }
        due
    }

    /// Returns the earliest deadline, or 0 while sessions wait for a slot.
    pub(crate) fn next_ms(&self) -> u64 {
        let state = self.state();
        if state.reattaches.values().any(|shard| !shard.waiting.is_empty()) {
            return 0;
        }
        state.deadlines.peek().map_or(u64::MAX, |Reverse((due_ms, _))| *due_ms)
    }

    /// Takes one of a shard's re-attach slots. Returns `false` if none is free.
    pub(crate) fn take_slot(&self, shard: ShardId) -> bool {
        let mut state = self.state();
        let in_flight = &mut state.reattaches.entry(shard).or_default().in_flight;
        let is_free = *in_flight < REATTACHES_MAX;
        *in_flight += usize::from(is_free);
        is_free
    }

    pub(crate) fn release_slot(&self, shard: ShardId) {
        self.state().reattaches.entry(shard).and_modify(|shard| shard.in_flight -= 1);
    }

    pub(crate) fn wait_for_slot(&self, shard: ShardId, connection: ConnectionId) {
        self.state().reattaches.entry(shard).or_default().waiting.push_back(connection);
    }

    /// Removes and returns one waiting session for each free slot.
    pub(crate) fn take_waiting(&self) -> Vec<ConnectionId> {
        let mut next = Vec::new();
        for Reattaches { in_flight, waiting } in self.state().reattaches.values_mut() {
            next.extend(waiting.drain(..waiting.len().min(REATTACHES_MAX - *in_flight)));
        }
        next
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
