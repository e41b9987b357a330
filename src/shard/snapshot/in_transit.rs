//! What the network and the maintenance of a group must know of each other. As long as a snapshot is on its way to another node, the log behind it must stay, or the receiver
//! would need another one when it is done. And a replica that answers but lags too far is sent no entries any more: it gets a snapshot.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use crate::ports::peers::NodeId;
use crate::shard::throttle::LogThrottle;

/// What one group sends to its replicas.
#[derive(Clone, Debug, Default)]
pub struct Sending(Arc<SendingParts>);

#[derive(Debug, Default)]
struct SendingParts {
    /// Snapshots that are on their way.
    snapshots: AtomicUsize,
    /// Replicas for which the log is kept no longer.
    too_far_behind: Mutex<BTreeSet<NodeId>>,
    refused: LogThrottle,
}

/// A snapshot on its way, until it is dropped.
pub struct TransferGuard(Sending);

impl Sending {
    /// One more snapshot, to that node.
    pub fn begin(&self, node: NodeId) -> TransferGuard {
        self.0.snapshots.fetch_add(1, Ordering::AcqRel);
        self.too_far_behind().remove(&node);
        TransferGuard(self.clone())
    }

    /// Whether a snapshot is on its way.
    pub fn is_any(&self) -> bool {
        self.0.snapshots.load(Ordering::Acquire) > 0
    }

    /// The log is not kept for this replica any longer. Tells whether that is new.
    pub fn give_up_on(&self, node: NodeId) -> bool {
        self.too_far_behind().insert(node)
    }

    /// Whether entries for this replica are to be refused: openraft keeps a log while it is being sent, and turns to a snapshot where that fails.
    pub fn is_given_up(&self, node: NodeId) -> bool {
        self.too_far_behind().remove(&node)
    }

    /// Whether it is time to say again that a snapshot did not get through.
    pub fn is_refusal_news(&self) -> bool {
        self.0.refused.is_due()
    }

    fn too_far_behind(&self) -> MutexGuard<'_, BTreeSet<NodeId>> {
        self.0.too_far_behind.lock().expect("no holder panics")
    }
}

impl Drop for TransferGuard {
    fn drop(&mut self) {
        self.0.0.snapshots.fetch_sub(1, Ordering::AcqRel);
    }
}
