//! Decides which sessions need maintenance next, so that a pass does not have to visit all of them: those whose
//! deadline has passed, and those whose turn to attach has come.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::ledger::model::ids::{ConnectionId, ShardId};
use crate::runtime::admission::attaches::AttachSlots;

/// The deadlines and attach queues of one node. A deadline can outlive its session until it is taken.
#[derive(Debug)]
pub struct Schedule {
    deadlines: Mutex<BinaryHeap<Reverse<(u64, ConnectionId)>>>,
    /// Indexed by shard, so that a shard that does not respond delays no other.
    attach_slots: Box<[Mutex<AttachSlots>]>,
}

impl Schedule {
    pub(crate) fn new(shard_count: u16) -> Schedule {
        Schedule { deadlines: Mutex::default(), attach_slots: (0..shard_count).map(|_| Mutex::default()).collect() }
    }

    pub(crate) fn add_deadline(&self, due_ms: u64, connection: ConnectionId) {
        lock(&self.deadlines).push(Reverse((due_ms, connection)));
    }

    /// Removes and returns the deadlines that have passed.
    pub(crate) fn take_due(&self, now_ms: u64) -> Vec<(u64, ConnectionId)> {
        let mut deadlines = lock(&self.deadlines);
        let mut due = Vec::new();
        while deadlines.peek().is_some_and(|Reverse((due_ms, _))| *due_ms <= now_ms) {
            due.extend(deadlines.pop().map(|Reverse(deadline)| deadline));
        }
        due
    }

    /// Returns the earliest deadline.
    pub(crate) fn next_ms(&self) -> u64 {
        lock(&self.deadlines).peek().map_or(u64::MAX, |Reverse((due_ms, _))| *due_ms)
    }

    pub(crate) fn attach_slots(&self, shard: ShardId) -> MutexGuard<'_, AttachSlots> {
        lock(&self.attach_slots[usize::from(shard.0)])
    }

    pub(crate) fn shards(&self) -> impl Iterator<Item = ShardId> + use<> {
        (0..=u16::MAX).take(self.attach_slots.len()).map(ShardId)
    }

    /// Returns the number of sessions that wait for their turn to attach.
    pub(crate) fn waiting_count(&self) -> usize {
        self.attach_slots.iter().map(|slots| lock(slots).waiting_count()).sum()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
