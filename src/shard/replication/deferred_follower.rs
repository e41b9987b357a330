//! Deferred followers (thrifty replication).
//!
//! A follower whose response was not needed for a commit is *deferred* and receives its entries in batches. This saves
//! a message, a sync and their wake-ups per entry. When a commit is overdue, deferral is suspended, and the followers
//! that respond first become the active ones.
//!
//! This module only decides *when* entries are sent. openraft still decides what is committed, so a wrong choice costs
//! latency but never safety.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use metrics::counter;
use tokio::sync::watch;

use crate::shard::log::raft_log::LogShared;
use crate::shard::types::LogId;
use crate::telemetry::names;

/// Entries are no longer held once this many are pending. This is well below every lag threshold, and ensures that a
/// follower that is catching up is never slowed.
pub const HELD_ENTRIES_MAX: u64 = 16;
/// The timer resolution.
const DEADLINE_MIN: Duration = Duration::from_millis(1);

/// Lets a group's proposer control deferral on the streams to its followers.
#[derive(Clone)]
pub struct Deferral {
    log: Arc<LogShared>,
    /// While `true`, all followers receive entries immediately. Also marked as changed to flush held entries.
    is_suspended: watch::Sender<bool>,
}

impl Deferral {
    pub fn new(log: Arc<LogShared>) -> Deferral {
        Deferral { log, is_suspended: watch::Sender::new(false) }
    }

    /// Creates the role of one follower for one append stream. The follower starts as active.
    pub fn role(&self) -> FollowerRole {
        FollowerRole { log: self.log.clone(), is_suspended: self.is_suspended.subscribe(), is_deferred: Arc::default() }
    }

    /// Whether suspending would have an effect: there are followers, and deferral is not already suspended.
    pub fn can_suspend(&self) -> bool {
        self.is_suspended.receiver_count() > 0 && !*self.is_suspended.borrow()
    }

    /// Sends entries to all followers immediately, until [`Deferral::resume`].
    pub fn suspend(&self) {
        self.is_suspended.send_if_modified(|is_suspended| !std::mem::replace(is_suspended, true));
    }

    /// Allows entries to be held again.
    pub fn resume(&self) {
        self.is_suspended.send_if_modified(|is_suspended| std::mem::replace(is_suspended, false));
    }

    /// Sends the held entries without suspending deferral.
    pub fn flush(&self) {
        self.is_suspended.send_modify(|_| ());
    }
}

/// Tracks whether one follower is active or deferred. Clones share the state.
#[derive(Clone)]
pub struct FollowerRole {
    log: Arc<LogShared>,
    is_suspended: watch::Receiver<bool>,
    is_deferred: Arc<AtomicBool>,
}

impl FollowerRole {
    /// Records that the follower acknowledged the entries up to `last`. Call before openraft sees the response.
    pub fn answered(&self, last: LogId) {
        let is_deferred = self.log.committed() >= Some(last);
        let was_deferred = self.is_deferred.swap(is_deferred, Ordering::Relaxed);
        if was_deferred && !is_deferred && *self.is_suspended.borrow() {
            counter!(names::RESERVE_NEEDED_TOTAL).increment(1);
        }
    }

    /// Whether the entries from `first_index` onward may be held, at most until [`FollowerRole::released`] returns.
    pub fn may_hold(&mut self, first_index: u64) -> bool {
        self.is_deferred.load(Ordering::Relaxed)
            && !*self.is_suspended.borrow_and_update()
            && self.log.kept().end.saturating_sub(first_index) < HELD_ENTRIES_MAX
    }

    /// Waits until the held entries must be sent.
    pub async fn released(&mut self) {
        if mutant!(ReserveNotCalled) {
            return std::future::pending().await;
        }
        // An error means that the group has stopped, which also releases the entries.
        self.is_suspended.changed().await.ok();
    }
}

/// The time after which a commit is overdue: twice the recent average, so that it adapts to the network and disks.
#[derive(Clone, Copy, Debug, Default)]
pub struct CommitDeadline {
    usual: Duration,
}

impl CommitDeadline {
    pub fn limit(self) -> Duration {
        (2 * self.usual).max(DEADLINE_MIN)
    }

    /// Records a commit's latency, capped at the current limit so that one stall does not hide the next.
    pub fn note(&mut self, took: Duration) {
        self.usual = (7 * self.usual + took.min(self.limit())) / 8;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deadline_tracks_latency_and_dampens_stalls() {
        let mut deadline = CommitDeadline::default();
        let mut after = |count, took_us| {
            (0..count).for_each(|_| deadline.note(Duration::from_micros(took_us)));
            deadline.limit().as_millis()
        };
        assert_eq!(after(100, 5_200), 10);
        assert_eq!(after(1, 3_000_000), 11);
        assert_eq!(after(100, 100), 1);
    }
}
