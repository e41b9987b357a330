//! Detects members whose disk was rolled back or copied, by tracking each disk's sync count.
//!
//! A disk that returns with a lower count has lost votes and log entries that its node acknowledged, so the cluster
//! must not rely on it. Nodes report their count in the link handshake and then as it grows. This module reads no
//! files.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tracing::debug;

use super::directory::Directory;
use super::format;
use crate::interfaces::network::Network;
use crate::interfaces::peers::{Lane, NodeId, PeerResponder, Serve, Service};
use crate::ledger::model::ids::EdgeId;

/// How often a changed sync count is sent to peers.
const REPORT_INTERVAL: Duration = Duration::from_millis(100);

/// The sync count of a node's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskState {
    /// The run that reported it.
    pub run: EdgeId,
    /// The count at the start of this run. 0 if syncs are not counted, as with in-memory storage or an earlier version.
    pub began_at: u64,
    /// Syncs since the disk was initialized. Every run starts with one. 0 while the process takes part in no group,
    /// because its count does not matter to peers yet.
    pub sync_count: u64,
}

impl DiskState {
    /// Returns the state to report while the process takes part in no group.
    #[must_use]
    pub fn without_a_part(self) -> DiskState {
        DiskState { sync_count: 0, ..self }
    }
}

/// A disk has lost acknowledged writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the node started at disk sync {found} but had already reported {known}")]
pub struct DiskRollback {
    pub found: u64,
    pub known: u64,
}

/// The last known sync count of each member.
#[derive(Debug)]
pub struct KnownDisks {
    run: EdgeId,
    /// This node's initial and current count. Set when its log is opened.
    own: OnceLock<(u64, Arc<AtomicU64>)>,
    peer_states: Mutex<BTreeMap<NodeId, DiskState>>,
    second_run: Notify,
}

impl KnownDisks {
    /// Starts from the counts saved by an earlier run.
    #[must_use]
    pub fn new(run: EdgeId, peer_states: BTreeMap<NodeId, DiskState>) -> KnownDisks {
        KnownDisks { run, own: OnceLock::new(), peer_states: Mutex::new(peer_states), second_run: Notify::new() }
    }

    /// Registers the sync counter of this node's log.
    pub fn count_own(&self, count: Arc<AtomicU64>) {
        let is_first = self.own.set((count.load(Ordering::Acquire), count)).is_ok();
        assert!(is_first, "invariant: a node opens its log once");
    }

    /// Returns the state of this node's disk.
    #[must_use]
    pub fn own(&self) -> DiskState {
        let (began_at, sync_count) = self.own.get().map_or((0, 0), |(began_at, count)| (*began_at, count.load(Ordering::Acquire)));
        DiskState { run: self.run, began_at, sync_count }
    }

    /// Checks that a member's run started after the last known sync of any other run. If two runs continue from the
    /// same disk, the one seen first wins.
    ///
    /// # Errors
    /// [`DiskRollback`].
    pub fn check(&self, node: NodeId, reported: DiskState) -> Result<(), DiskRollback> {
        let known = self.peer_states().get(&node).copied();
        match known.filter(|known| known.run != reported.run && reported.began_at > 0 && reported.began_at <= known.sync_count) {
            Some(known) if !mutant!(RolledBackDiskAccepted) => Err(DiskRollback { found: reported.began_at, known: known.sync_count }),
            _ => {
                self.record(node, reported);
                Ok(())
            }
        }
    }

    /// Signals that a second run of a member was rejected.
    pub fn refused_second_run(&self) {
        if !mutant!(SecondProcessNotRecorded) {
            self.second_run.notify_one();
        }
    }

    /// Waits for `longest`. If a second run is rejected before then, waits only until the first run has had time to
    /// report its count. Supports a single caller.
    pub async fn until_second_run(&self, longest: Duration) {
        if tokio::time::timeout(longest, self.second_run.notified()).await.is_ok() {
            tokio::time::sleep(2 * REPORT_INTERVAL).await;
        }
    }

    /// Records the count of an admitted member.
    fn record(&self, node: NodeId, reported: DiskState) {
        if reported.sync_count == 0 {
            return;
        }
        let mut peer_states = self.peer_states();
        let known = peer_states.entry(node).or_insert(reported);
        // A report from an earlier run may arrive late.
        if reported.sync_count > known.sync_count {
            *known = reported;
        }
    }

    /// Drops the count of a removed node. Its ID is never reused.
    pub fn forget(&self, node: NodeId) {
        self.peer_states().remove(&node);
    }

    /// Returns all known counts, to be saved across restarts.
    #[must_use]
    pub fn all(&self) -> BTreeMap<NodeId, DiskState> {
        self.peer_states().clone()
    }

    /// Sends this node's count to its peers until dropped.
    pub async fn announce(self: Arc<Self>, directory: Arc<Directory>, peers: Arc<dyn Network>) {
        let mut last_sent = DiskState { run: self.run, began_at: 0, sync_count: 0 };
        loop {
            tokio::time::sleep(REPORT_INTERVAL).await;
            let own = self.own();
            if !peers.is_heard() || own == last_sent {
                continue;
            }
            let body = format::encode(&own);
            let mut is_sent_to_all = true;
            for (node, _) in directory.echoes() {
                // A peer whose link is down gets the count in the next handshake.
                is_sent_to_all &= peers.tell(node, Lane::Raft, Service::Disk, body.clone()).is_ok();
            }
            if is_sent_to_all {
                last_sent = own;
            }
        }
    }

    fn peer_states(&self) -> MutexGuard<'_, BTreeMap<NodeId, DiskState>> {
        self.peer_states.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Serve for KnownDisks {
    fn told(&self, from: NodeId, body: Bytes) {
        match format::decode::<DiskState>(&body) {
            Ok(reported) => self.record(from, reported),
            Err(error) => debug!(node = from.0, %error, "failed to decode disk state"),
        }
    }

    fn asked(&self, from: NodeId, _body: Bytes, _responder: PeerResponder) {
        debug!(node = from.0, "dropped request to the disk service");
    }
}
#[doc(hidden)]
impl KnownDisks {
    pub async fn tell(self: Arc<Self>, directory: Arc<Directory>, peers: Arc<dyn Network>) {
        self.announce(directory, peers).await
    }

    pub fn judge(&self, node: NodeId, reported: DiskState) -> Result<(), DiskRollback> {
        self.check(node, reported)
    }
}

// Names of released versions.
#[doc(hidden)]
pub use self::DiskRollback as WentBack;

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(3);

    /// The state of a run that has just started.
    fn state(run: u64, sync_count: u64) -> DiskState {
        DiskState { run: EdgeId(run), began_at: sync_count, sync_count }
    }

    fn known(run: u64, sync_count: u64) -> KnownDisks {
        KnownDisks::new(EdgeId(99), BTreeMap::from([(NODE, state(run, sync_count))]))
    }

    #[test]
    fn rollback_is_detected_by_sync_count() {
        assert_eq!(known(1, 60).check(NODE, state(2, 40)), Err(DiskRollback { found: 40, known: 60 }));
        assert_eq!(
            known(1, 60).check(NODE, state(2, 60)),
            Err(DiskRollback { found: 60, known: 60 }),
            "two runs have counted the same sync"
        );
        assert_eq!(known(1, 60).check(NODE, state(2, 61)), Ok(()), "a restart");
        assert_eq!(known(1, 60).check(NODE, state(1, 40)), Ok(()), "an earlier report from the same run");
    }

    #[test]
    fn first_run_seen_from_a_disk_wins() {
        let original = DiskState { run: EdgeId(1), began_at: 50, sync_count: 90 };
        // The isolated original has the higher count, but the cluster has accepted its copy in the meantime.
        assert_eq!(known(2, 60).check(NODE, original), Err(DiskRollback { found: 50, known: 60 }));
    }

    #[test]
    fn inactive_run_is_checked_but_not_recorded() {
        let disks = known(1, 60);
        let copy = DiskState { run: EdgeId(2), began_at: 61, sync_count: 0 };
        assert_eq!(disks.check(NODE, copy), Ok(()));
        assert_eq!(disks.all()[&NODE], state(1, 60));
        assert_eq!(disks.check(NODE, DiskState { began_at: 40, ..copy }), Err(DiskRollback { found: 40, known: 60 }));
    }

    #[test]
    fn missing_counts_are_accepted() {
        assert_eq!(known(1, 60).check(NODE, state(2, 0)), Ok(()), "a version that did not count");
        assert_eq!(known(1, 60).check(NodeId(4), state(2, 1)), Ok(()), "an unknown node");
    }

    #[test]
    fn known_count_never_decreases() {
        let disks = known(1, 60);
        disks.told(NODE, format::encode(&state(1, 70)));
        disks.told(NODE, format::encode(&state(1, 65)));
        assert_eq!(disks.all()[&NODE], state(1, 70));
        disks.check(NODE, state(1, 50)).unwrap();
        assert_eq!(disks.all()[&NODE], state(1, 70));
        disks.forget(NODE);
        assert_eq!(disks.check(NODE, state(2, 1)), Ok(()));
    }
}
