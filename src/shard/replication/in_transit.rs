//! State shared between a group's network and its maintenance task.
//!
//! While a snapshot is in transit, the entries after it must be kept, or the receiver would immediately need another
//! snapshot. A replica that responds but lags too far is switched from entries to a snapshot.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use crate::interfaces::peers::NodeId;
use crate::util::throttle::LogThrottle;

/// Tracks one group's outgoing snapshots.
#[derive(Clone, Debug, Default)]
pub struct Sending(Arc<SendingParts>);

#[derive(Debug, Default)]
struct SendingParts {
    /// Number of snapshots in transit.
    snapshots: AtomicUsize,
    /// Replicas for which the log is no longer kept.
    too_far_behind: Mutex<BTreeSet<NodeId>>,
    /// A transfer failed in a way that a damaged snapshot file would explain.
    is_suspect: AtomicBool,
    refused: LogThrottle,
}

/// Counts as one snapshot in transit until dropped.
pub struct TransferGuard(Sending);

impl Sending {
    /// Registers a transfer to `node`.
    pub fn begin(&self, node: NodeId) -> TransferGuard {
        self.0.snapshots.fetch_add(1, Ordering::AcqRel);
        self.too_far_behind().remove(&node);
        TransferGuard(self.clone())
    }

    /// Whether any snapshot is in transit.
    pub(crate) fn is_any(&self) -> bool {
        self.0.snapshots.load(Ordering::Acquire) > 0
    }

    /// Stops keeping the log for this replica. Returns `false` if it was already flagged.
    pub(crate) fn give_up_on(&self, node: NodeId) -> bool {
        self.too_far_behind().insert(node)
    }

    /// Whether to fail the next append to this replica. Clears the flag. openraft keeps entries while it is sending
    /// them, and falls back to a snapshot only after a send fails.
    pub(crate) fn is_given_up(&self, node: NodeId) -> bool {
        self.too_far_behind().remove(&node)
    }

    /// Requests a verification of the snapshot file.
    pub(crate) fn suspect_damage(&self) {
        self.0.is_suspect.store(true, Ordering::Release);
    }

    /// Whether a verification was requested. Clears the request.
    pub(crate) fn take_suspicion(&self) -> bool {
        self.0.is_suspect.swap(false, Ordering::AcqRel)
    }

    /// Rate-limits the log message for failed transfers.
    pub(crate) fn should_log_failure(&self) -> bool {
        self.0.refused.is_due()
    }

    fn too_far_behind(&self) -> MutexGuard<'_, BTreeSet<NodeId>> {
        self.0.too_far_behind.lock().expect("lock poisoned")
    }
}

impl Drop for TransferGuard {
    fn drop(&mut self) {
        self.0.0.snapshots.fetch_sub(1, Ordering::AcqRel);
    }
}
