//! Tracks how long each follower has been failing to sync the entries that it was sent.
//!
//! A follower responds to heartbeats without its disk, so they alone would make a stalled replica seem fit to vote or
//! to lead. The chunks of a backlog count as one append.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::Instant;

use super::members::{Members, rounded_up_ms};
use crate::interfaces::peers::NodeId;
use crate::util::clock;

/// The time of the oldest append with entries that each follower of a group has not responded to.
#[derive(Debug, Default)]
pub struct UnsyncedAppends(Mutex<BTreeMap<NodeId, Instant>>);

impl UnsyncedAppends {
    /// Records an append. A retry keeps the time of the first attempt.
    pub(crate) fn record_request(&self, node: NodeId) {
        self.sent_at().entry(node).or_insert_with(clock::monotonic);
    }

    pub fn record_response(&self, node: NodeId) {
        self.sent_at().remove(&node);
    }

    /// Raises each follower's response age to that of its unsynced append, and drops the records of other nodes.
    pub(crate) fn apply_to(&self, members: &mut Members) {
        let mut sent_at = self.sent_at();
        sent_at.retain(|node, _| members.follower(*node).is_some());
        // A follower without lag has received the entries in a snapshot instead.
        for follower in members.followers.iter_mut().filter(|follower| follower.lag > 0) {
            if let (Some(age_ms), Some(at)) = (&mut follower.answered_ms_ago, sent_at.get(&follower.node)) {
                *age_ms = rounded_up_ms(clock::monotonic().saturating_duration_since(*at)).max(*age_ms);
            }
        }
    }

    fn sent_at(&self) -> MutexGuard<'_, BTreeMap<NodeId, Instant>> {
        self.0.lock().expect("lock poisoned")
    }
}
