//! Detects a follower that has lost entries which it acknowledged, as after a rollback of its disk.
//!
//! Such a follower reports a conflict at an acknowledged entry. openraft only has a debug assertion for this case. A
//! release build keeps counting the follower's entries and heartbeats, and repeats the same append without a pause.
//!
//! Two rules protect healthy nodes:
//!
//! - A conflict counts only if the entry was acknowledged before the request was sent. Requests and responses may
//!   therefore overtake each other.
//! - A removed replica deletes its log, and can still receive a delayed request or one from a deposed leader. A node is
//!   therefore reported only if a later heartbeat conflicts too, and a quorum has confirmed the leader in between.
//!   openraft sends no further heartbeat through the client of a removed replica.

use std::sync::{Arc, OnceLock};
use std::time::Instant;

use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::watch::WatchReceiver as _;
use openraft::errors::{RPCError, Unreachable};
use openraft::raft::{AppendError, AppendResult};

use super::members::quorum_age_ms;
use crate::interfaces::peers::{NodeId, Peers};
use crate::shard::types::{LogId, Metrics, TypeConfig, Vote};
use crate::util::clock;

/// The metrics of a group. They are set once openraft has been built, which needs the network first.
pub type GroupMetrics = Arc<OnceLock<WatchReceiverOf<TypeConfig, Metrics>>>;

#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("replica no longer has an entry that it acknowledged")]
pub(crate) struct LostEntries;

impl From<LostEntries> for RPCError<TypeConfig> {
    fn from(error: LostEntries) -> Self {
        RPCError::Unreachable(Unreachable::new(&error))
    }
}

/// Checks the responses of one client, which has one request in flight at a time.
pub(crate) enum LossDetector {
    Appends {
        acknowledged: Option<LogId>,
    },
    /// A heartbeat always refers to the last entry that the follower has acknowledged, in an append or a snapshot.
    Heartbeats {
        metrics: GroupMetrics,
        first_conflict: Option<Instant>,
    },
}

impl LossDetector {
    /// Checks the result of a request that was sent with `vote`, and reports a follower whose loss is certain.
    pub fn check(&mut self, peers: &dyn Peers, follower: NodeId, vote: Vote, result: &AppendResult<TypeConfig>) -> Result<(), LostEntries> {
        match (self, result) {
            (LossDetector::Appends { acknowledged }, Ok(last)) => *acknowledged = (*acknowledged).max(*last),
            (LossDetector::Appends { acknowledged }, Err(AppendError::Conflict { log_id, .. })) if Some(*log_id) <= *acknowledged => {
                return Err(LostEntries);
            }
            (LossDetector::Heartbeats { metrics, first_conflict }, Err(AppendError::Conflict { .. })) => {
                match *first_conflict {
                    None => *first_conflict = Some(clock::monotonic()),
                    Some(since) if is_confirmed_since(metrics, vote, since) => peers.reject_rolled_back(follower),
                    Some(_) => {}
                }
                return Err(LostEntries);
            }
            _ => {}
        }
        Ok(())
    }
}

/// Whether a quorum has accepted a request that this leader sent after `since`.
fn is_confirmed_since(metrics: &GroupMetrics, vote: Vote, since: Instant) -> bool {
    let elapsed_ms = clock::monotonic().saturating_duration_since(since).as_millis();
    let metrics = metrics.get().expect("invariant: the metrics are set before the group runs").borrow_watched();
    metrics.vote == vote && quorum_age_ms(&metrics).is_some_and(|age_ms| u128::from(age_ms) < elapsed_ms)
}
