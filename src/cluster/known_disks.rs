//! How far the disk of each member is, by the count of its syncs, as it was last heard. A disk that comes back with fewer has gone back in time, or is a copy: it has forgotten
//! votes and entries that its node answered for, and the others must not count on it. Told in the handshake of a link, and then as it grows; reads no file.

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
use crate::ledger::model::ids::EdgeId;
use crate::ports::network::Network;
use crate::ports::peers::{Lane, NodeId, PeerAnswer, Serve, Service};

/// The others hear that often how far this node's disk is, where that changes.
const TELL_EVERY: Duration = Duration::from_millis(100);

/// How far a disk is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskState {
    /// The run of the node that says so.
    pub run: EdgeId,
    /// The count with which this run began. 0: the disk counts none, as in memory, or the node is of a version that did not count.
    pub began_at: u64,
    /// The syncs of the disk since it was new; each run begins with one. 0: it takes part in no group yet, and what it counts means nothing to others.
    pub sync_count: u64,
}

impl DiskState {
    /// Of a process that takes part in no group yet.
    #[must_use]
    pub fn without_a_part(self) -> DiskState {
        DiskState { sync_count: 0, ..self }
    }
}

/// A disk that has forgotten what its node had answered for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it began at sync {found} of its disk, of which {known} were heard before")]
pub struct WentBack {
    pub found: u64,
    pub known: u64,
}

/// See the head of the file.
#[derive(Debug)]
pub struct KnownDisks {
    run: EdgeId,
    /// Of this node; set when its log is open.
    own: OnceLock<(u64, Arc<AtomicU64>)>,
    heard: Mutex<BTreeMap<NodeId, DiskState>>,
    second_run: Notify,
}

impl KnownDisks {
    /// What was heard before, and the run of this node.
    #[must_use]
    pub fn new(run: EdgeId, heard: BTreeMap<NodeId, DiskState>) -> KnownDisks {
        KnownDisks { run, own: OnceLock::new(), heard: Mutex::new(heard), second_run: Notify::new() }
    }

    /// The log is open, and this counts its syncs.
    pub fn count_own(&self, count: Arc<AtomicU64>) {
        let is_first = self.own.set((count.load(Ordering::Acquire), count)).is_ok();
        assert!(is_first, "invariant: a node opens its log once");
    }

    /// How far this node's disk is.
    #[must_use]
    pub fn own(&self) -> DiskState {
        let (began_at, sync_count) = self.own.get().map_or((0, 0), |(began_at, count)| (*began_at, count.load(Ordering::Acquire)));
        DiskState { run: self.run, began_at, sync_count }
    }

    /// Whether a run of a member has all that the member has answered for, as far as this node has heard: it began after the last sync of any other. Where two runs have gone on from one
    /// disk, the one that was heard first stays.
    ///
    /// # Errors
    /// [`WentBack`].
    pub fn judge(&self, node: NodeId, said: DiskState) -> Result<(), WentBack> {
        let known = self.heard().get(&node).copied();
        match known.filter(|known| known.run != said.run && said.began_at > 0 && said.began_at <= known.sync_count) {
            Some(known) if !mutant!(OldDiskIsHeard) => Err(WentBack { found: said.began_at, known: known.sync_count }),
            _ => {
                self.hear(node, said);
                Ok(())
            }
        }
    }

    /// A second run of a member was refused, since the first one is heard.
    pub fn refused_second_run(&self) {
        if !mutant!(SecondRunNotNoted) {
            self.second_run.notify_one();
        }
    }

    /// Waits that long, unless a second run of a member is refused before: then until the first one has had the time to say that it has gone on. For one caller.
    pub async fn until_second_run(&self, longest: Duration) {
        if tokio::time::timeout(longest, self.second_run.notified()).await.is_ok() {
            tokio::time::sleep(2 * TELL_EVERY).await;
        }
    }

    /// A member that was let in says how far it is.
    fn hear(&self, node: NodeId, said: DiskState) {
        if said.sync_count == 0 {
            return;
        }
        let mut heard = self.heard();
        let known = heard.entry(node).or_insert(said);
        // What an earlier run had on its way arrives late.
        if said.sync_count > known.sync_count {
            *known = said;
        }
    }

    /// Removed for good: its id is never used again.
    pub fn forget(&self, node: NodeId) {
        self.heard().remove(&node);
    }

    /// All that was heard, to be kept over a restart.
    #[must_use]
    pub fn all(&self) -> BTreeMap<NodeId, DiskState> {
        self.heard().clone()
    }

    /// Tells the others how far this node's disk is, for as long as it is polled.
    pub async fn tell(self: Arc<Self>, directory: Arc<Directory>, peers: Arc<dyn Network>) {
        let mut told = DiskState { run: self.run, began_at: 0, sync_count: 0 };
        loop {
            tokio::time::sleep(TELL_EVERY).await;
            let own = self.own();
            if !peers.is_heard() || own == told {
                continue;
            }
            let body = format::encode(&own);
            let mut is_told = true;
            for (node, _) in directory.echoes() {
                // Who can't be told now hears it with the next link.
                is_told &= peers.tell(node, Lane::Raft, Service::Disk, body.clone()).is_ok();
            }
            if is_told {
                told = own;
            }
        }
    }

    fn heard(&self) -> MutexGuard<'_, BTreeMap<NodeId, DiskState>> {
        self.heard.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Serve for KnownDisks {
    fn told(&self, from: NodeId, body: Bytes) {
        match format::decode::<DiskState>(&body) {
            Ok(said) => self.hear(from, said),
            Err(error) => debug!(node = from.0, %error, "what a node says of its disk is not understood"),
        }
    }

    fn asked(&self, from: NodeId, _body: Bytes, _answer: PeerAnswer) {
        debug!(node = from.0, "how far a disk is wants no answer");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(3);

    /// A run that has just begun.
    fn state(run: u64, sync_count: u64) -> DiskState {
        DiskState { run: EdgeId(run), began_at: sync_count, sync_count }
    }

    fn known(run: u64, sync_count: u64) -> KnownDisks {
        KnownDisks::new(EdgeId(99), BTreeMap::from([(NODE, state(run, sync_count))]))
    }

    #[test]
    fn a_disk_that_went_back_is_known_by_its_count() {
        assert_eq!(known(1, 60).judge(NODE, state(2, 40)), Err(WentBack { found: 40, known: 60 }));
        assert_eq!(known(1, 60).judge(NODE, state(2, 60)), Err(WentBack { found: 60, known: 60 }), "two runs have counted the same sync");
        assert_eq!(known(1, 60).judge(NODE, state(2, 61)), Ok(()), "a restart");
        assert_eq!(known(1, 60).judge(NODE, state(1, 40)), Ok(()), "the same run, in what it said earlier");
    }

    #[test]
    fn of_two_runs_that_went_on_from_one_disk_the_first_that_was_heard_stays() {
        let original = DiskState { run: EdgeId(1), began_at: 50, sync_count: 90 };
        // Cut off from the others, it has counted more than its copy, which they heard meanwhile.
        assert_eq!(known(2, 60).judge(NODE, original), Err(WentBack { found: 50, known: 60 }));
    }

    #[test]
    fn who_takes_no_part_yet_is_judged_and_leaves_no_mark() {
        let disks = known(1, 60);
        let copy = DiskState { run: EdgeId(2), began_at: 61, sync_count: 0 };
        assert_eq!(disks.judge(NODE, copy), Ok(()));
        assert_eq!(disks.all()[&NODE], state(1, 60));
        assert_eq!(disks.judge(NODE, DiskState { began_at: 40, ..copy }), Err(WentBack { found: 40, known: 60 }));
    }

    #[test]
    fn who_counts_nothing_is_judged_by_nothing() {
        assert_eq!(known(1, 60).judge(NODE, state(2, 0)), Ok(()), "a version that did not count");
        assert_eq!(known(1, 60).judge(NodeId(4), state(2, 1)), Ok(()), "a node that was never heard");
    }

    #[test]
    fn what_is_heard_never_gets_less() {
        let disks = known(1, 60);
        disks.told(NODE, format::encode(&state(1, 70)));
        disks.told(NODE, format::encode(&state(1, 65)));
        assert_eq!(disks.all()[&NODE], state(1, 70));
        disks.judge(NODE, state(1, 50)).unwrap();
        assert_eq!(disks.all()[&NODE], state(1, 70));
        disks.forget(NODE);
        assert_eq!(disks.judge(NODE, state(2, 1)), Ok(()));
    }
}
