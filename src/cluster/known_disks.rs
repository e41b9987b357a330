//! Detects members whose disk was rolled back or copied, by tracking each disk's sync count.
//!
//! A disk that returns with a lower count has lost votes and log entries that its node acknowledged, so the cluster
//! must not rely on it. Nodes report their count in the link handshake, ahead of each Raft message, and periodically.
//! In the handshake, each node also learns what its peer last saw of it, and checks that against its [`RunHistory`].
//! This module reads no files.
//!
//! The node checks itself because its history does not fit into a handshake. A node whose data lists no other member
//! also stops when a member calls whose ID it never issued.
//!
//! The check has limits:
//!
//! - Peers persist the count every 5 s. A shorter rollback goes undetected if all of them crashed.
//! - An up-to-date copy of an isolated node is accepted, and the original is rejected when it returns.
//! - A copy and an original that reach disjoint peers go undetected until those peers reconnect.
//! - Single nodes are unprotected.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tracing::{debug, error};

use super::directory::Directory;
use super::format;
use super::run_history::RunHistory;
use crate::interfaces::network::Network;
use crate::interfaces::peers::{Lane, NodeId, PeerError, PeerResponder, Peers, Serve, Service};
use crate::ledger::model::ids::EdgeId;

/// How often a changed sync count is sent to peers that get no Raft messages.
const REPORT_INTERVAL: Duration = Duration::from_millis(100);

/// The record of a disk that has lost acknowledged entries. No run starts after this count, so all are rejected.
const ROLLED_BACK: DiskState = DiskState { run: EdgeId(0), began_at: 0, sync_count: u64::MAX };

/// The sync count of a node's disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskState {
    /// The run that reported it.
    pub run: EdgeId,
    /// The count at the start of this run. 0 if syncs are not counted, as with in-memory storage.
    pub began_at: u64,
    /// Syncs since the disk was initialized. Every run starts with one. 0 while the process takes part in no group,
    /// because its count does not matter to peers yet.
    pub sync_count: u64,
}

impl DiskState {
    /// Returns the state with a sync count of 0, which a process reports while it takes part in no Raft group.
    #[must_use]
    pub(crate) fn without_a_part(self) -> DiskState {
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

/// The disks of the other members, as stored across restarts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PeerDisks {
    /// The last known state of each member.
    pub disks: BTreeMap<NodeId, DiskState>,
    /// The runs that are in the [`RunHistory`] of their node. A run that an old release stored is not.
    #[serde(default)]
    pub recorded_runs: BTreeSet<(NodeId, EdgeId)>,
}

/// A node that is the only member of its cluster, so that no node can have joined without its knowledge.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OnlyMember {
    /// The highest ID that the cluster has issued.
    pub last_node: NodeId,
    /// Whether the cluster was created from a backup.
    pub is_restored: bool,
}

/// The sync count of this node and the last known count of each member.
pub struct KnownDisks {
    run: EdgeId,
    /// This node's initial and current count. Set when its log is opened.
    own: OnceLock<(u64, Arc<AtomicU64>)>,
    history: OnceLock<RunHistory>,
    only_member: OnceLock<Box<dyn Fn() -> Option<OnlyMember> + Send + Sync>>,
    peers: Mutex<PeerDisks>,
    /// The count that this node last sent on its current link to each member.
    sent_counts: Mutex<BTreeMap<NodeId, u64>>,
    second_run: Notify,
}

impl fmt::Debug for KnownDisks {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("KnownDisks").field("own", &self.own()).field("peers", &self.peers).finish_non_exhaustive()
    }
}

impl KnownDisks {
    /// Starts from the counts saved by an earlier run.
    #[must_use]
    pub fn new(run: EdgeId, disks: BTreeMap<NodeId, DiskState>) -> KnownDisks {
        KnownDisks::from_stored(run, PeerDisks { disks, ..PeerDisks::default() })
    }

    /// Starts from the result of [`KnownDisks::to_stored`] in an earlier run.
    #[must_use]
    pub(crate) fn from_stored(run: EdgeId, peers: PeerDisks) -> KnownDisks {
        KnownDisks {
            run,
            own: OnceLock::new(),
            history: OnceLock::new(),
            only_member: OnceLock::new(),
            peers: Mutex::new(peers),
            sent_counts: Mutex::default(),
            second_run: Notify::new(),
        }
    }

    /// Registers the sync counter of this node's log.
    pub(crate) fn count_own(&self, count: Arc<AtomicU64>) {
        let is_first = self.own.set((count.load(Ordering::Acquire), count)).is_ok();
        assert!(is_first, "invariant: a node opens its log once");
    }

    /// Registers the history of this node's disk, which includes this run.
    pub(crate) fn set_history(&self, history: RunHistory) {
        assert!(self.history.set(history).is_ok(), "invariant: a node opens its log once");
    }

    /// Sets the callback behind [`KnownDisks::only_member`].
    pub(crate) fn ask_if_only_member(&self, only_member: impl Fn() -> Option<OnlyMember> + Send + Sync + 'static) {
        assert!(self.only_member.set(Box::new(only_member)).is_ok(), "invariant: a node starts once");
    }

    /// Returns `Some` if this node is certain that its cluster has no other member.
    #[must_use]
    pub(crate) fn only_member(&self) -> Option<OnlyMember> {
        self.only_member.get().and_then(|only_member| only_member())
    }

    /// Returns the state of this node's disk.
    #[must_use]
    pub fn own(&self) -> DiskState {
        let (began_at, sync_count) = self.own.get().map_or((0, 0), |(began_at, count)| (*began_at, count.load(Ordering::Acquire)));
        DiskState { run: self.run, began_at, sync_count }
    }

    /// Whether a member saw a sync that this disk did not make, which proves that the disk was rolled back.
    #[must_use]
    pub(crate) fn has_diverged(&self, seen_by_member: Option<DiskState>) -> bool {
        self.history.get().zip(seen_by_member).is_some_and(|(history, seen)| history.contradicts(seen)) && !mutant!(RolledBackDiskAccepted)
    }

    /// Whether this disk is from before a member joined, which proves that it was rolled back. This needs no record on
    /// the member's side.
    #[must_use]
    pub(crate) fn has_missed_join_of(&self, member: NodeId) -> bool {
        self.only_member().is_some_and(|only_member| member > only_member.last_node) && !mutant!(RolledBackDiskAccepted)
    }

    /// Returns the state that a member must find in its [`RunHistory`], if there is one.
    #[must_use]
    pub fn last_seen(&self, node: NodeId) -> Option<DiskState> {
        let peers = self.peers();
        peers.disks.get(&node).copied().filter(|known| peers.recorded_runs.contains(&(node, known.run)))
    }

    /// Checks that a member's run started after the last known sync of any other run. If two runs continue from the
    /// same disk, the one admitted first wins.
    ///
    /// # Errors
    /// [`DiskRollback`].
    pub fn check(&self, node: NodeId, reported: DiskState) -> Result<(), DiskRollback> {
        let known = self.peers().disks.get(&node).copied();
        match known.filter(|known| known.run != reported.run && reported.began_at > 0 && reported.began_at <= known.sync_count) {
            Some(known) if !mutant!(RolledBackDiskAccepted) => Err(DiskRollback { found: reported.began_at, known: known.sync_count }),
            _ => Ok(()),
        }
    }

    /// Records the state of a member after both sides have passed their checks.
    pub fn admit(&self, node: NodeId, reported: DiskState) {
        // The last report may have been lost with the previous link.
        self.sent_counts().remove(&node);
        let mut peers = self.peers();
        let known_run = peers.disks.get(&node).map(|known| known.run);
        peers.recorded_runs.retain(|(other, run)| *other != node || Some(*run) == known_run);
        peers.recorded_runs.insert((node, reported.run));
        drop(peers);
        self.record(node, reported);
    }

    /// Makes [`KnownDisks::check`] reject every run of a member, including the current one.
    pub fn mark_rolled_back(&self, node: NodeId) {
        if self.peers().disks.insert(node, ROLLED_BACK) != Some(ROLLED_BACK) {
            error!(%node, "a member has lost log entries that it acknowledged; hint: set its data aside and let it join again");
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
    pub(crate) async fn until_second_run(&self, longest: Duration) {
        if tokio::time::timeout(longest, self.second_run.notified()).await.is_ok() {
            tokio::time::sleep(2 * REPORT_INTERVAL).await;
        }
    }

    /// Records the count of an admitted member.
    fn record(&self, node: NodeId, reported: DiskState) {
        if reported.sync_count == 0 {
            return;
        }
        let mut peers = self.peers();
        let known = peers.disks.entry(node).or_insert(reported);
        // A report from an earlier run may arrive late.
        if reported.sync_count > known.sync_count {
            *known = reported;
        }
    }

    /// Drops the count of a removed node. Its ID is never reused.
    pub fn forget(&self, node: NodeId) {
        self.sent_counts().remove(&node);
        let mut peers = self.peers();
        peers.disks.remove(&node);
        peers.recorded_runs.retain(|(other, _)| *other != node);
    }

    /// Returns all known counts.
    #[must_use]
    pub fn all(&self) -> BTreeMap<NodeId, DiskState> {
        self.peers().disks.clone()
    }

    /// Returns the state to save across restarts.
    #[must_use]
    pub(crate) fn to_stored(&self) -> PeerDisks {
        self.peers().clone()
    }

    /// Sends this node's count to its peers until dropped.
    pub(crate) async fn announce(self: Arc<Self>, directory: Arc<Directory>, peers: Arc<dyn Network>) {
        loop {
            tokio::time::sleep(REPORT_INTERVAL).await;
            if !peers.is_heard() {
                continue;
            }
            for (node, _) in directory.echoes() {
                // The next round repeats a report that was not sent.
                self.report_to(node, peers.as_ref()).ok();
            }
        }
    }

    /// Sends this node's count to a member on the highest lane, unless its link already has that count.
    pub(crate) fn report_to(&self, node: NodeId, peers: &dyn Peers) -> Result<(), PeerError> {
        // Hold the lock until the report is queued, so that no other caller's message gets ahead of it.
        let mut sent_counts = self.sent_counts();
        let own = self.own();
        if own.sync_count > sent_counts.get(&node).copied().unwrap_or(0) {
            peers.tell(node, Lane::Raft, Service::Disk, format::encode(&own))?;
            sent_counts.insert(node, own.sync_count);
        }
        Ok(())
    }

    fn sent_counts(&self) -> MutexGuard<'_, BTreeMap<NodeId, u64>> {
        self.sent_counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn peers(&self) -> MutexGuard<'_, PeerDisks> {
        self.peers.lock().unwrap_or_else(PoisonError::into_inner)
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
        disks.admit(NODE, copy);
        assert_eq!(disks.all()[&NODE], state(1, 60));
        assert_eq!(disks.check(NODE, DiskState { began_at: 40, ..copy }), Err(DiskRollback { found: 40, known: 60 }));
    }

    #[test]
    fn missing_counts_are_accepted() {
        assert_eq!(known(1, 60).check(NODE, state(2, 0)), Ok(()), "a version that did not count");
        assert_eq!(known(1, 60).check(NodeId(4), state(2, 1)), Ok(()), "an unknown node");
    }

    #[test]
    fn only_runs_with_a_history_are_sent_back() {
        let disks = known(1, 60);
        assert_eq!(disks.last_seen(NODE), None, "stored by an earlier version");
        disks.admit(NODE, state(2, 70));
        disks.admit(NODE, state(3, 80).without_a_part());
        assert_eq!(disks.last_seen(NODE), Some(state(2, 70)), "the newer run has not reported a count");
    }

    #[test]
    fn only_a_lone_node_can_miss_a_join() {
        let disks = known(1, 60);
        assert!(!disks.has_missed_join_of(NODE));
        disks.ask_if_only_member(|| Some(OnlyMember { last_node: NodeId(2), is_restored: false }));
        assert!(disks.has_missed_join_of(NODE));
        assert!(!disks.has_missed_join_of(NodeId(2)), "a removed member");
    }

    #[test]
    fn known_count_never_decreases() {
        let disks = known(1, 60);
        disks.told(NODE, format::encode(&state(1, 70)));
        disks.told(NODE, format::encode(&state(1, 65)));
        assert_eq!(disks.all()[&NODE], state(1, 70));
        disks.admit(NODE, state(1, 50));
        assert_eq!(disks.all()[&NODE], state(1, 70));
        disks.forget(NODE);
        assert_eq!(disks.check(NODE, state(2, 1)), Ok(()));
    }
}
