//! Thrifty replication: a follower whose answer a commit did not need is in reserve, and gets its entries many at a time. That saves it a message, a sync and their
//! wake-ups for each entry. When a commit is overdue, the reserve is called: who answers first then is the one that is needed.
//!
//! Only *when* entries are sent is decided here. What is committed, openraft decides by the answers, so a wrong guess costs a moment and no promise.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use metrics::counter;
use tokio::sync::watch;

use crate::shard::log::raft_log::LogShared;
use crate::shard::types::LogId;
use crate::telemetry::names;

/// So many entries are not kept from a follower. That is well below what anybody takes for lagging, and who has to catch up is never slowed.
pub const HELD_ENTRIES_MAX: u64 = 16;
/// Timers know no less.
const PATIENCE_MIN: Duration = Duration::from_millis(1);

/// What the proposer of a group says to the streams to its followers.
#[derive(Clone)]
pub struct Deferral {
    log: Arc<LogShared>,
    /// All followers are to get their entries at once. Also marked as changed when many entries may be waiting.
    is_called: watch::Sender<bool>,
}

impl Deferral {
    pub fn new(log: Arc<LogShared>) -> Deferral {
        Deferral { log, is_called: watch::Sender::new(false) }
    }

    /// The duty of one follower, for one stream of appends. It is needed until its answers tell otherwise.
    pub fn duty(&self) -> FollowerRole {
        FollowerRole { log: self.log.clone(), is_called: self.is_called.subscribe(), is_in_reserve: Arc::default() }
    }

    /// Whether to call the reserve could change anything: there are followers, and they are not called yet.
    pub fn can_be_called(&self) -> bool {
        self.is_called.receiver_count() > 0 && !*self.is_called.borrow()
    }

    /// From now on all followers get their entries at once.
    pub fn call(&self) {
        self.is_called.send_if_modified(|is_called| !std::mem::replace(is_called, true));
    }

    /// From now on entries may be held back again.
    pub fn stand_down(&self) {
        self.is_called.send_if_modified(|is_called| std::mem::replace(is_called, false));
    }

    /// Has what is held sent, and leaves everybody's duty as it is.
    pub fn flush(&self) {
        self.is_called.send_modify(|_| ());
    }
}

/// Whether one follower is needed for commits. Clones share it.
#[derive(Clone)]
pub struct FollowerRole {
    log: Arc<LogShared>,
    is_called: watch::Receiver<bool>,
    is_in_reserve: Arc<AtomicBool>,
}

impl FollowerRole {
    /// The follower has answered for the entries up to `last`, which openraft has not heard yet.
    pub fn answered(&self, last: LogId) {
        let is_in_reserve = self.log.committed() >= Some(last);
        let was_in_reserve = self.is_in_reserve.swap(is_in_reserve, Ordering::Relaxed);
        if was_in_reserve && !is_in_reserve && *self.is_called.borrow() {
            counter!(names::RESERVE_NEEDED_TOTAL).increment(1);
        }
    }

    /// Whether the entries from `first_index` on may be held back, until [`FollowerRole::released`] at the latest.
    pub fn may_hold(&mut self, first_index: u64) -> bool {
        self.is_in_reserve.load(Ordering::Relaxed)
            && !*self.is_called.borrow_and_update()
            && self.log.kept().end.saturating_sub(first_index) < HELD_ENTRIES_MAX
    }

    /// Waits until what is held has to be sent.
    pub async fn released(&mut self) {
        if mutant!(ReserveNotCalled) {
            return std::future::pending().await;
        }
        // A group that has ended holds nothing back either.
        self.is_called.changed().await.ok();
    }
}

/// How long a commit may take before it is overdue: twice as long as those of late, whatever the network and the disks are like.
#[derive(Clone, Copy, Debug, Default)]
pub struct CommitDeadline {
    usual: Duration,
}

impl CommitDeadline {
    /// A commit that takes longer is overdue.
    pub fn limit(self) -> Duration {
        (2 * self.usual).max(PATIENCE_MIN)
    }

    /// A commit took that long. One that was overdue counts as just in time, so that a stall does not excuse the next one.
    pub fn note(&mut self, took: Duration) {
        self.usual = (7 * self.usual + took.min(self.limit())) / 8;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patience_follows_what_commits_usually_take_and_hardly_heeds_one_stall() {
        let mut patience = CommitDeadline::default();
        let mut after = |count, took_us| {
            (0..count).for_each(|_| patience.note(Duration::from_micros(took_us)));
            patience.limit().as_millis()
        };
        assert_eq!(after(100, 5_200), 10);
        assert_eq!(after(1, 3_000_000), 11);
        assert_eq!(after(100, 100), 1);
    }
}
