//! Decides which process may use a node's identity, so that a copied or rolled-back disk never joins a quorum.
//!
//! Raft assumes that a member remembers its votes and entries. A process that starts from a snapshot of a disk has the
//! member's identity, but has forgotten some of them. So each disk counts its syncs, and members record each other's
//! counts. For example, a peer has seen n2 at sync 900. If a new run of n2 begins at sync 700, the peer rejects it, and
//! that run stops. A *run* is one process, from its start to its exit.
//!
//! [`Admission`] is a pure state machine: it reads no clock, logs nothing and does no I/O. The real links and the
//! simulation both run it. A handshake has these steps:
//!
//! 1. The acceptor calls [`Admission::check_caller`], checks that the caller is a member, and calls
//!    [`Admission::check_run`].
//! 2. The caller calls [`Admission::check_own_disk`] and [`Admission::check_run`].
//! 3. A side that receives a rejection calls [`Admission::handle_rejection`].
//! 4. The caller calls [`Admission::record_attempt`], also if the member was unreachable.

use std::collections::BTreeSet;

use super::config::LinkTuning;
pub use super::handshake::RejectingPeer;
use super::hello::OLDEST_VERSION;
use super::rejection::LinkRejection;
use crate::cluster::known_disks::{DiskRollback, DiskState, KnownDisks};
use crate::interfaces::network::IdentityRejection;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::EdgeId;

/// An authenticated peer in a handshake.
#[derive(Clone, Copy, Debug)]
pub struct Candidate {
    pub node: NodeId,
    pub disk: DiskState,
    /// The state of this node's disk that the peer last saw.
    pub last_seen: Option<DiskState>,
    pub has_joined: bool,
    /// The run to which this node already has a link under the peer's ID.
    pub linked_run: Option<EdgeId>,
}

impl Candidate {
    fn is_second_process(&self) -> bool {
        self.linked_run.is_some_and(|run| run != self.disk.run)
    }

    /// Whether the peer saw a sync that this node's disk did not make. The records of a second process do not count.
    fn contradicts(&self, disks: &KnownDisks) -> bool {
        !self.is_second_process() && disks.has_diverged(self.last_seen)
    }
}

/// The reason for ending a handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Denial {
    /// The caller contradicts this node's disk, but may be the outdated side itself. This node must dial it.
    CallBack,
    /// This process has been rejected.
    Stopping,
    /// The peer cannot read the cluster's data.
    OldVersion,
    /// The peer runs 0.8.0, and this node's data has not switched to the formats of that release.
    Unswitched,
    /// This process may be a copy, and must let the original link first.
    Deferred,
    /// Another process is linked under the peer's identity.
    SecondProcess,
    RolledBack(DiskRollback),
}

impl From<Denial> for LinkRejection {
    fn from(denial: Denial) -> LinkRejection {
        match denial {
            Denial::CallBack | Denial::Deferred => LinkRejection::Busy,
            Denial::Stopping => LinkRejection::Stopping,
            Denial::OldVersion | Denial::Unswitched => LinkRejection::Version,
            Denial::SecondProcess => LinkRejection::RunsElsewhere,
            Denial::RolledBack(_) => LinkRejection::DiskWentBack,
        }
    }
}

/// Recent reports that members accept another process with this node's identity.
#[derive(Debug)]
struct IdentityConflict {
    /// The first and last report of an uninterrupted series.
    first_ms: u64,
    last_ms: u64,
    /// The runs that reported the conflict.
    by: BTreeSet<EdgeId>,
}

/// The admission state of one process.
#[derive(Debug, Default)]
pub struct Admission {
    tuning: LinkTuning,
    /// The highest rule version among this node's shards. A member must support it.
    least_version: u16,
    /// This process started with data, and none of its shards had reached [`OLDEST_VERSION`].
    started_unswitched: bool,
    /// The other members.
    members: BTreeSet<NodeId>,
    /// The members that have accepted this process, or were unreachable, since it was last without any link.
    accepted_by: BTreeSet<NodeId>,
    /// Set once that includes all members. A member that joins later does not reset it.
    is_accepted: bool,
    link_count: usize,
    conflict: Option<IdentityConflict>,
    rejection: Option<IdentityRejection>,
}

impl Admission {
    #[must_use]
    pub fn new(tuning: LinkTuning) -> Admission {
        Admission { tuning, ..Admission::default() }
    }

    /// Raises the minimum version, because the cluster now writes data that earlier versions cannot read.
    pub fn require(&mut self, version: u16) {
        self.least_version = self.least_version.max(version);
    }

    /// Rejects members of 0.8.0 until a shard has reached its rules. This node would switch the shards that it leads,
    /// although those members may still have an older one beside them.
    pub(crate) fn start_unswitched(&mut self) {
        self.started_unswitched = true;
    }

    pub fn add_member(&mut self, node: NodeId) {
        self.members.insert(node);
    }

    pub fn remove_member(&mut self, node: NodeId) {
        self.members.remove(&node);
        self.accepted_by.remove(&node);
    }

    /// Returns the state that this process reports in a handshake.
    pub fn disk_state(&mut self, disks: &KnownDisks) -> DiskState {
        // Until it is accepted, this process takes part in no Raft group, and reports a sync count of 0.
        if self.is_accepted() { disks.own() } else { disks.own().without_a_part() }
    }

    /// Like [`Admission::check_own_disk`], but postpones the check for a caller that may be the outdated side itself.
    ///
    /// After a whole cluster was rolled back, its old and new machines contradict each other, and whichever checks its
    /// disk first stops. This node therefore calls back, which makes the caller check first. A caller that passes
    /// returns its record, and this node then stops.
    ///
    /// # Errors
    /// [`Denial::CallBack`], [`Denial::Stopping`].
    pub fn check_caller(&mut self, disks: &KnownDisks, caller: &Candidate) -> Result<(), Denial> {
        // The caller's disk counts syncs, but it reports none. See `disk_state`.
        let is_caller_unaccepted = caller.disk.began_at > 0 && caller.disk.sync_count == 0;
        let has_precedence = self.link_count > 0 || is_caller_unaccepted;
        if has_precedence && caller.contradicts(disks) && !disks.has_missed_join_of(caller.node) {
            return Err(Denial::CallBack);
        }
        self.check_own_disk(disks, caller)
    }

    /// Checks this node's disk against a member's record of it.
    ///
    /// # Errors
    /// [`Denial::Stopping`] if this member or an earlier one has caused this process to be rejected.
    pub fn check_own_disk(&mut self, disks: &KnownDisks, member: &Candidate) -> Result<(), Denial> {
        if member.contradicts(disks) || (member.has_joined && disks.has_missed_join_of(member.node)) {
            self.reject_self(IdentityRejection::DiskWentBack);
        }
        if self.rejection.is_some() { Err(Denial::Stopping) } else { Ok(()) }
    }

    /// Checks a member's version, process and disk.
    ///
    /// # Errors
    /// [`Denial`].
    pub fn check_run(&self, disks: &KnownDisks, member: &Candidate, version: u16, now_ms: u64) -> Result<(), Denial> {
        // Reject this in the handshake. A peer whose link closes after the handshake would redial without a pause.
        if version < self.least_version {
            return Err(Denial::OldVersion);
        }
        let is_unswitched = self.started_unswitched && self.least_version < OLDEST_VERSION;
        if is_unswitched && version == OLDEST_VERSION {
            return Err(Denial::Unswitched);
        }
        // Some members report another process with this identity, so this one may be a copy. A member that has just
        // restarted has no link to the original yet, and would accept the copy in its place.
        if !self.is_accepted && self.conflict(now_ms).is_some_and(|conflict| !conflict.by.contains(&member.disk.run)) {
            return Err(Denial::Deferred);
        }
        // If the linked process has crashed, its link soon times out and the newcomer's retry succeeds.
        if member.is_second_process() && !mutant!(SecondProcessAccepted) {
            return Err(Denial::SecondProcess);
        }
        disks.check(member.node, member.disk).map_err(Denial::RolledBack)
    }

    /// Handles a call from an authenticated member of another cluster. If this node is alone, it has probably lost its
    /// data and created a second cluster. After a restore, the caller belongs to the cluster that was replaced.
    pub(crate) fn handle_foreign_member(&mut self, disks: &KnownDisks, name: &str, address: &str) {
        if disks.only_member().is_some_and(|only_member| !only_member.is_restored) {
            self.reject_self(IdentityRejection::FormerMember { peer: name.to_owned(), address: address.to_owned() });
        }
    }

    /// Handles a rejection from an authenticated member.
    pub fn handle_rejection(&mut self, rejection: LinkRejection, by: RejectingPeer, now_ms: u64) {
        match rejection {
            LinkRejection::DiskWentBack => self.reject_self(IdentityRejection::DiskWentBack),
            LinkRejection::RunsElsewhere => {
                let has_lasted = self.record_conflict(by.run, now_ms);
                // Of two processes with one identity, the newcomer stops. The accepted one continues while linked.
                if has_lasted && (!self.is_accepted() || self.link_count == 0) {
                    self.reject_self(IdentityRejection::RunsElsewhere { address: by.other });
                }
            }
            _ => {}
        }
    }

    /// Records the end of a dial, with the member's authenticated rejection if there was one.
    pub fn record_attempt(&mut self, node: NodeId, rejection: Option<LinkRejection>) {
        if rejection == Some(LinkRejection::RunsElsewhere) {
            self.accepted_by.remove(&node);
        } else if self.members.contains(&node) {
            self.accepted_by.insert(node);
        }
    }

    pub fn link_up(&mut self, node: NodeId) {
        self.link_count += 1;
        self.record_attempt(node, None);
    }

    pub fn link_down(&mut self) {
        self.link_count -= 1;
        if self.link_count == 0 {
            // While this node is isolated, another process could take over its identity unnoticed.
            self.is_accepted = false;
            self.accepted_by.clear();
        }
    }

    /// Whether this process may take part in its Raft groups.
    pub fn is_admitted(&mut self) -> bool {
        self.is_accepted() && self.rejection.is_none()
    }

    /// Whether members currently accept another process with this node's identity.
    #[must_use]
    pub fn is_doubted(&self, now_ms: u64) -> bool {
        self.conflict(now_ms).is_some()
    }

    /// Returns the first reason for which this process must stop.
    #[must_use]
    pub fn rejection(&self) -> Option<&IdentityRejection> {
        self.rejection.as_ref()
    }

    fn reject_self(&mut self, reason: IdentityRejection) {
        self.rejection.get_or_insert(reason);
    }

    fn is_accepted(&mut self) -> bool {
        // Do not store the result while no members are known, because none has been asked.
        if self.members.is_empty() {
            return true;
        }
        self.is_accepted = self.is_accepted || self.members.is_subset(&self.accepted_by);
        self.is_accepted
    }

    /// Records a conflict. Returns whether it has lasted longer than a stale link to a crashed run could.
    fn record_conflict(&mut self, by: Option<EdgeId>, now_ms: u64) -> bool {
        if !self.is_doubted(now_ms) {
            self.conflict = None;
        }
        let conflict = self.conflict.get_or_insert_with(|| IdentityConflict { first_ms: now_ms, last_ms: now_ms, by: BTreeSet::new() });
        conflict.last_ms = now_ms;
        conflict.by.extend(by);
        now_ms.saturating_sub(conflict.first_ms) >= self.tuning.silent_ms + self.tuning.ping_ms
    }

    /// Returns the conflict, unless its last report is more than two dial attempts old.
    fn conflict(&self, now_ms: u64) -> Option<&IdentityConflict> {
        let pause_ms = 2 * (self.tuning.backoff_max_ms + self.tuning.connect_timeout_ms);
        self.conflict.as_ref().filter(|conflict| now_ms.saturating_sub(conflict.last_ms) < pause_ms)
    }
}
