//! Queries on the directory: reachability, group membership and readiness.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use super::catch_up::CatchUp;
use super::heartbeat::{NodeReport, Owned};
use super::lag_watch::ShardLag;
use super::{Directory, PeerHeartbeat};
use crate::cluster::balancer::ops::GroupMembers;
use crate::cluster::meta::MemberStatus;
use crate::interfaces::health::codes;
use crate::interfaces::members::NodeState;
use crate::interfaces::owners::{Owner, Owners};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;
use crate::util::clock;

/// A handover or election should finish within this time. A shard without an owner for longer affects readiness.
const HANDED_OVER_WITHIN_MS: u64 = 2_000;

impl Directory {
    /// Returns this node's current report.
    #[must_use]
    pub fn own(&self) -> NodeReport {
        let state = self.own_state();
        NodeReport { state, ..self.reports().own.clone() }
    }

    /// Returns the latest heartbeat of a reachable peer, if any.
    #[must_use]
    pub(crate) fn neighbour(&self, node: NodeId) -> Option<PeerHeartbeat> {
        self.reports().nodes.get(&node).filter(|_| self.is_reachable(node)).cloned()
    }

    /// Returns the nodes that this node has links to.
    #[must_use]
    pub fn linked(&self) -> Vec<NodeId> {
        self.known().links.keys().copied().collect()
    }

    /// Returns the address that each linked node reports for itself.
    #[must_use]
    pub fn addresses(&self) -> BTreeMap<NodeId, String> {
        let (reports, known) = (self.reports(), self.known());
        let address = |node: &NodeId| reports.nodes.get(node).map(|neighbour| (*node, neighbour.about.cluster.clone()));
        known.links.keys().filter_map(address).collect()
    }

    /// Whether `node` is this node or has a link to it. Links detect their own failures.
    #[must_use]
    pub fn is_reachable(&self, node: NodeId) -> bool {
        node == self.parts.me || self.known().links.contains_key(&node)
    }

    /// Whether too few of `voters` are reachable to form a quorum.
    pub(crate) fn lacks_majority(&self, voters: &[NodeId]) -> bool {
        let silent_count = voters.iter().filter(|voter| !self.is_reachable(**voter)).count();
        silent_count > 0 && 2 * silent_count >= voters.len()
    }

    /// Returns the reachable members, including this node.
    #[must_use]
    pub(crate) fn reachable(&self) -> BTreeSet<NodeId> {
        let state = self.parts.meta.state();
        state.members().map(|(node, _)| node).filter(|node| self.is_reachable(*node)).collect()
    }

    /// Returns the owner of a shard and its report, if there is an owner.
    #[must_use]
    pub fn shard(&self, shard: ShardId) -> Option<(NodeId, Owned)> {
        let Owner { node, term, .. } = self.owner_of(shard)?;
        let reports = self.reports();
        let about = if node == self.parts.me { &reports.own } else { &reports.nodes.get(&node)?.about };
        about.owned.get(&shard).filter(|owned| owned.term == term).map(|owned| (node, owned.clone()))
    }

    /// Returns the owner of a shard and the group membership that it reports.
    #[must_use]
    pub(crate) fn members_of(&self, shard: ShardId) -> Option<(NodeId, GroupMembers)> {
        self.shard(shard).map(|(node, owned)| (node, owned.members))
    }

    /// Whether every shard has an owner that confirms that `node` is not one of its members.
    pub(crate) fn is_in_no_shard(&self, node: NodeId) -> bool {
        (0..self.parts.shard_count).all(|shard| self.members_of(ShardId(shard)).is_some_and(|(_, members)| members.excludes(node)))
    }

    /// Returns the member status of this run. A restart ends a drain, even before the new run has been announced.
    #[must_use]
    pub(crate) fn own_standing(&self) -> Option<MemberStatus> {
        let state = self.parts.meta.state();
        let member = state.nodes.get(&self.parts.me)?;
        let is_over = member.standing == MemberStatus::Draining && member.run != self.parts.run;
        Some(if is_over { MemberStatus::Ready } else { member.standing })
    }

    /// Whether the cluster metadata has the named node's current run. A node that has just started may not have
    /// announced it yet.
    pub(crate) fn is_announced(&self, name: &str) -> bool {
        let state = self.parts.meta.state();
        let Some((node, member)) = state.named(name) else { return true };
        if member.standing == MemberStatus::Joining {
            return false;
        }
        let run = if node == self.parts.me { Some(self.parts.run) } else { self.reports().nodes.get(&node).map(|peer| peer.about.run) };
        run.is_none_or(|run| run == member.run)
    }

    /// Returns the reasons why this node cannot serve. Empty if it is ready.
    #[must_use]
    pub(crate) fn not_ready_reasons(&self) -> Vec<String> {
        self.reasons_with(&self.ownerless())
    }

    /// Like [`Directory::not_ready_reasons`], but for a load balancer. Ownerless shards count only if they are the
    /// majority, which suggests that this node is cut off. If only a few lack an owner, other nodes cannot serve them
    /// either.
    #[must_use]
    pub(crate) fn cut_off_reasons(&self) -> Vec<String> {
        let ownerless = self.ownerless();
        let are_most = 2 * ownerless.len() > usize::from(self.parts.shard_count);
        self.reasons_with(if are_most { &ownerless } else { &[] })
    }

    /// Returns the shards that have lacked an owner for longer than a handover takes.
    pub(crate) fn ownerless(&self) -> Vec<u16> {
        (0..self.parts.shard_count).filter(|shard| self.is_ownerless(ShardId(*shard))).collect()
    }

    /// Returns the replicas that are behind in each shard.
    pub(crate) fn lags(&self) -> BTreeMap<ShardId, ShardLag> {
        self.reports().lag_watches.iter().map(|(shard, watch)| (*shard, watch.lag())).collect()
    }

    fn reasons_with(&self, ownerless: &[u16]) -> Vec<String> {
        let standing = self.own_standing();
        let joined = match standing {
            Some(MemberStatus::Ready) => None,
            Some(MemberStatus::Draining) => Some("the node is draining"),
            Some(MemberStatus::Leaving | MemberStatus::Removed) => Some("the node is being removed from the cluster"),
            Some(MemberStatus::Joining) | None => Some("the node has not joined yet"),
        };
        let stopping = self.is_stopping().then_some("the node is going away");
        let stalled = self.is_stalled(self.parts.me).then_some("the node's disk is stalled");
        let reasons = stopping.into_iter().chain(joined).chain(stalled).map(str::to_owned);
        let reasons = reasons.chain(self.missing_redundancy_reason().filter(|_| joined.is_none()));
        let reasons: Vec<String> = reasons.chain(ownerless.iter().map(|shard| format!("shard {shard} has no leader"))).collect();
        if reasons.is_empty() {
            return reasons;
        }
        // A failing handshake does not make a node unready, but it is the likely cause if the node is.
        let handshakes = self.problems_of(self.parts.me).into_iter().filter(|problem| problem.code == codes::HANDSHAKE_FAILING);
        handshakes.map(|problem| problem.detail).chain(reasons).collect()
    }

    /// Returns why this node does not provide redundancy yet, so that stopping another node could lose a quorum. Shards
    /// without an owner are ignored, and a node that has caught up once stays caught up.
    fn missing_redundancy_reason(&self) -> Option<String> {
        if self.has_caught_up() {
            return None;
        }
        let (state, me) = (self.parts.meta.state(), self.parts.me);
        let to_hold = state.placement.iter().filter(|(_, placed)| placed.voters.contains(&me));
        let missing = to_hold.filter(|(shard, _)| self.is_caught_up_voter(**shard) == Some(false)).count();
        if missing > 0 {
            return Some(format!("{missing} of the node's replicas have not caught up yet"));
        }
        if !self.has_own_vote() {
            return Some("the node is not a voter in the metadata group yet".to_owned());
        }
        let votes_in = |shard: ShardId| self.members_of(shard).map(|(_, members)| members.voters.contains(&me));
        let votes = || (0..self.parts.shard_count).filter_map(|shard| votes_in(ShardId(shard)));
        let is_new = !self.catching_up().is_planned && votes().next().is_some() && !votes().any(|votes| votes);
        is_new.then(|| "the cluster has not assigned replicas to the node yet".to_owned())
    }

    /// Whether this node is a caught-up voter of a shard. `None` if the shard has no owner.
    fn is_caught_up_voter(&self, shard: ShardId) -> Option<bool> {
        let (owner, Owned { members, applied_index, .. }) = self.shard(shard)?;
        if !members.voters.contains(&self.parts.me) {
            return Some(false);
        }
        // An owner has no lag itself, and an earlier version may not report the lag of others.
        let lag = if owner == self.parts.me { None } else { members.lags.get(&self.parts.me).copied() };
        let mut catch_ups = self.catch_ups.lock().expect("lock is not poisoned");
        let catch_up = catch_ups.entry(shard).or_default();
        *catch_up = catch_up.advance(applied_index, lag.unwrap_or(0));
        Some(*catch_up == CatchUp::Done)
    }

    /// Whether this node has held all its assigned replicas at some point since it started.
    fn has_caught_up(&self) -> bool {
        if !self.has_joined.load(Ordering::Relaxed) && self.catching_up().is_complete() {
            self.has_joined.store(true, Ordering::Relaxed);
        }
        self.has_joined.load(Ordering::Relaxed)
    }

    pub(crate) fn own_state(&self) -> NodeState {
        let standing = self.own_standing();
        match standing {
            Some(MemberStatus::Leaving | MemberStatus::Removed) => return NodeState::Leaving,
            Some(MemberStatus::Draining) => return NodeState::Draining,
            _ if self.is_stopping() => return NodeState::Draining,
            Some(MemberStatus::Joining | MemberStatus::Ready) | None => {}
        }
        if !self.has_caught_up() {
            return NodeState::Joining;
        }
        if self.ownerless().is_empty() && !self.is_stalled(self.parts.me) { NodeState::Ready } else { NodeState::NotReady }
    }

    /// Whether a shard has lacked an owner for longer than a handover takes. During a handover calls just wait, so
    /// clients need not move.
    fn is_ownerless(&self, shard: ShardId) -> bool {
        let now_ms = clock::monotonic_ms();
        let seen = &self.owned_at_ms[usize::from(shard.0)];
        if self.has_working_owner(shard) {
            // 0 is reserved for "never".
            seen.store(now_ms.max(1), Ordering::Relaxed);
            return false;
        }
        match seen.load(Ordering::Relaxed) {
            0 => true,
            seen_ms => now_ms.saturating_sub(seen_ms) >= HANDED_OVER_WITHIN_MS,
        }
    }

    /// Whether a shard has an owner, not counting this node if it has lost its quorum and is only running out its
    /// lease. This checks links because the quorum age can be high when `cluster.heartbeat` is long.
    fn has_working_owner(&self, shard: ShardId) -> bool {
        // This lock guards changes to the shards that this node owns.
        let reports = self.reports();
        self.owner_of(shard).is_some_and(|owner| {
            let own = reports.own.owned.get(&shard).filter(|_| owner.node == self.parts.me);
            own.is_none_or(|owned| !self.lacks_majority(&owned.members.voters))
        })
    }

    /// Updates `owned_at_ms` for the shards that have an owner.
    pub(crate) fn record_owned_times(&self) {
        for shard in 0..self.parts.shard_count {
            self.is_ownerless(ShardId(shard));
        }
    }

    /// Whether this node votes in the metadata group or is not meant to. While its vote is missing, one failure could
    /// cost that group its quorum.
    fn has_own_vote(&self) -> bool {
        !self.parts.meta.state().meta_voters.contains(&self.parts.me) || self.own_vote.get().is_none_or(|has_vote| has_vote())
    }

    /// Returns this node's progress in catching up its assigned replicas.
    #[must_use]
    pub(crate) fn catching_up(&self) -> CatchingUp {
        let (state, me) = (self.parts.meta.state(), self.parts.me);
        let is_planned = state.standing(me) == Some(MemberStatus::Ready) && state.placement_revision == state.nodes_revision;
        let mut count = CatchingUp { is_planned, has_vote: self.has_own_vote(), ..CatchingUp::default() };
        for (shard, _) in state.placement.iter().filter(|(_, placed)| placed.voters.contains(&me)) {
            count.all += 1;
            count.done += u32::from(self.is_caught_up_voter(*shard) == Some(true));
        }
        count
    }
}

/// A node's progress in catching up its assigned replicas.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct CatchingUp {
    /// Whether the current placement takes this node into account.
    pub is_planned: bool,
    /// Replicas that have caught up and vote.
    pub done: u32,
    /// Replicas assigned to the node.
    pub all: u32,
    /// Whether the node votes in the metadata group or is not meant to.
    pub has_vote: bool,
}

impl CatchingUp {
    /// Whether the node has fully caught up.
    #[must_use]
    pub fn is_complete(self) -> bool {
        self.is_planned && self.done == self.all && self.has_vote
    }
}
