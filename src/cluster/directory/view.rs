//! How this node sees itself and the others: who answers, what is ready, who is in which group. Reads the directory, changes nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;

use super::catch_up::CatchUp;
use super::heartbeat::{NodeReport, Owned};
use super::{Directory, Neighbour};
use crate::clock;
use crate::cluster::balancer::ops::GroupMembers;
use crate::cluster::meta::MemberStatus;
use crate::ledger::model::ids::ShardId;
use crate::ports::members::NodeState;
use crate::ports::owners::{Owner, Owners};
use crate::ports::peers::NodeId;

/// A shard that has no owner for longer has not merely been handed over, or lost its leader.
const HANDED_OVER_WITHIN_MS: u64 = 2_000;

impl Directory {
    /// What this node says of itself.
    #[must_use]
    pub fn own(&self) -> NodeReport {
        let state = self.own_state();
        NodeReport { state, ..self.heard().own.clone() }
    }

    /// The last word of another node that can be reached; none if it has not said any.
    #[must_use]
    pub fn neighbour(&self, node: NodeId) -> Option<Neighbour> {
        self.heard().nodes.get(&node).filter(|_| self.is_reachable(node)).cloned()
    }

    /// The nodes that this one has links to.
    #[must_use]
    pub fn linked(&self) -> Vec<NodeId> {
        self.known().links.keys().copied().collect()
    }

    /// Where each node that this one has a link to is reached, by its own word.
    #[must_use]
    pub fn addresses(&self) -> BTreeMap<NodeId, String> {
        let (heard, known) = (self.heard(), self.known());
        let address = |node: &NodeId| heard.nodes.get(node).map(|neighbour| (*node, neighbour.about.cluster.clone()));
        known.links.keys().filter_map(address).collect()
    }

    /// Whether a node answers: there is a link to it. Links are watched over by themselves.
    #[must_use]
    pub fn is_reachable(&self, node: NodeId) -> bool {
        node == self.parts.me || self.known().links.contains_key(&node)
    }

    /// Whether too many of these voters don't answer for the others to be a majority.
    pub(crate) fn lacks_majority(&self, voters: &[NodeId]) -> bool {
        let silent_count = voters.iter().filter(|voter| !self.is_reachable(**voter)).count();
        silent_count > 0 && 2 * silent_count >= voters.len()
    }

    /// The members that answer, this node among them.
    #[must_use]
    pub fn reachable(&self) -> BTreeSet<NodeId> {
        let state = self.parts.meta.state();
        state.members().map(|(node, _)| node).filter(|node| self.is_reachable(*node)).collect()
    }

    /// What the owner of a shard says of it, and who that is; none while there is none.
    #[must_use]
    pub fn shard(&self, shard: ShardId) -> Option<(NodeId, Owned)> {
        let Owner { node, term, .. } = self.owner_of(shard)?;
        let heard = self.heard();
        let about = if node == self.parts.me { &heard.own } else { &heard.nodes.get(&node)?.about };
        about.owned.get(&shard).filter(|owned| owned.term == term).map(|owned| (node, owned.clone()))
    }

    /// Who is in a shard's group, by the word of its owner.
    #[must_use]
    pub fn members_of(&self, shard: ShardId) -> Option<(NodeId, GroupMembers)> {
        self.shard(shard).map(|(node, owned)| (node, owned.members))
    }

    /// What this run of the node is in the cluster. A drain is over with the run that was drained, also while the cluster has not heard of the next one.
    #[must_use]
    pub fn own_standing(&self) -> Option<MemberStatus> {
        let state = self.parts.meta.state();
        let member = state.nodes.get(&self.parts.me)?;
        let is_over = member.standing == MemberStatus::Draining && member.run != self.parts.run;
        Some(if is_over { MemberStatus::Ready } else { member.standing })
    }

    /// Whether the cluster knows of the run that a node is in. One that has just started may not have said so yet.
    pub(crate) fn is_announced(&self, name: &str) -> bool {
        let state = self.parts.meta.state();
        let Some((node, member)) = state.named(name) else { return true };
        let run = if node == self.parts.me { Some(self.parts.run) } else { self.heard().nodes.get(&node).map(|heard| heard.about.run) };
        run.is_none_or(|run| run == member.run)
    }

    /// Why this node can't serve now; nothing when it can.
    #[must_use]
    pub fn not_ready_reasons(&self) -> Vec<String> {
        self.reasons_with(&self.ownerless())
    }

    /// The same for a load balancer. Shards without an owner count where they are most of them: this node is cut off then. Where they are few, no other node has their owner either.
    #[must_use]
    pub fn cut_off_reasons(&self) -> Vec<String> {
        let ownerless = self.ownerless();
        let are_most = 2 * ownerless.len() > usize::from(self.parts.shard_count);
        self.reasons_with(if are_most { &ownerless } else { &[] })
    }

    fn ownerless(&self) -> Vec<u16> {
        (0..self.parts.shard_count).filter(|shard| self.is_ownerless(ShardId(*shard))).collect()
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
        let reasons = stopping.into_iter().chain(joined).map(str::to_owned);
        let reasons = reasons.chain(self.replicas_to_come().filter(|_| joined.is_none()));
        reasons.chain(ownerless.iter().map(|shard| format!("shard {shard} has no leader"))).collect()
    }

    /// Why nobody may rely on this node yet: if another one stopped now, too few replicas might be left. What it has held once is no reason any more, and neither is a shard that
    /// nobody speaks for.
    fn replicas_to_come(&self) -> Option<String> {
        if self.has_caught_up() {
            return None;
        }
        let (state, me) = (self.parts.meta.state(), self.parts.me);
        let to_hold = state.placement.iter().filter(|(_, placed)| placed.voters.contains(&me));
        let missing = to_hold.filter(|(shard, _)| self.holds(**shard) == Some(false)).count();
        if missing > 0 {
            return Some(format!("{missing} of the node's replicas have not caught up yet"));
        }
        if !self.has_own_vote() {
            return Some("the node has no vote on the state of the cluster yet".to_owned());
        }
        let votes_in = |shard: ShardId| self.members_of(shard).map(|(_, members)| members.voters.contains(&me));
        let votes = || (0..self.parts.shard_count).filter_map(|shard| votes_in(ShardId(shard)));
        let is_new = !self.catching_up().is_planned && votes().next().is_some() && !votes().any(|votes| votes);
        is_new.then(|| "the cluster has not decided yet what the node holds".to_owned())
    }

    /// Whether this node votes in a shard and has caught up with it; none where nobody speaks for it.
    fn holds(&self, shard: ShardId) -> Option<bool> {
        let (owner, Owned { members, applied_index, .. }) = self.shard(shard)?;
        if !members.voters.contains(&self.parts.me) {
            return Some(false);
        }
        // An owner lacks nothing itself; of others, one of an earlier version may say nothing.
        let lag = if owner == self.parts.me { None } else { members.lags.get(&self.parts.me).copied() };
        let mut pursuits = self.pursuits.lock().expect("no holder panics");
        let pursuit = pursuits.entry(shard).or_default();
        *pursuit = pursuit.goes_on(applied_index, lag.unwrap_or(0));
        Some(*pursuit == CatchUp::Over)
    }

    /// Whether it holds, or has held, all that it is to hold.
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
        if self.ownerless().is_empty() { NodeState::Ready } else { NodeState::NotReady }
    }

    /// Whether a shard has no owner, and that is more than one giving way to the next: a moment in which calls wait, and no reason to send clients elsewhere.
    fn is_ownerless(&self, shard: ShardId) -> bool {
        let now_ms = clock::monotonic_ms();
        let seen = &self.owned_at_ms[usize::from(shard.0)];
        if self.has_able_owner(shard) {
            // 0 is never.
            seen.store(now_ms.max(1), Ordering::Relaxed);
            return false;
        }
        match seen.load(Ordering::Relaxed) {
            0 => true,
            seen_ms => now_ms.saturating_sub(seen_ms) >= HANDED_OVER_WITHIN_MS,
        }
    }

    /// Whether a shard has an owner, and that is not this node without a majority: it would lead in its own eyes alone until its lease is over. The links tell so, and not the age
    /// of the majority's last answer, which may be long where `cluster.heartbeat` is.
    fn has_able_owner(&self, shard: ShardId) -> bool {
        // What this node owns changes under this lock.
        let heard = self.heard();
        self.owner_of(shard).is_some_and(|owner| {
            let own = heard.own.owned.get(&shard).filter(|_| owner.node == self.parts.me);
            own.is_none_or(|owned| !self.lacks_majority(&owned.members.voters))
        })
    }

    /// Notes which shards have owners.
    pub(crate) fn note_owned(&self) {
        for shard in 0..self.parts.shard_count {
            self.is_ownerless(ShardId(shard));
        }
    }

    /// Whether it votes on the state of the cluster, or is not to: without its vote, one death more could leave that group without a majority.
    fn has_own_vote(&self) -> bool {
        !self.parts.meta.state().meta_voters.contains(&self.parts.me) || self.own_vote.get().is_none_or(|has_vote| has_vote())
    }

    /// How far this node holds the replicas that it is to hold.
    #[must_use]
    pub fn catching_up(&self) -> CatchingUp {
        let (state, me) = (self.parts.meta.state(), self.parts.me);
        let is_planned = state.standing(me) == Some(MemberStatus::Ready) && state.placement_revision == state.nodes_revision;
        let mut count = CatchingUp { is_planned, has_vote: self.has_own_vote(), ..CatchingUp::default() };
        for (shard, _) in state.placement.iter().filter(|(_, placed)| placed.voters.contains(&me)) {
            count.all += 1;
            count.done += u32::from(self.holds(*shard) == Some(true));
        }
        count
    }
}

/// How far a node holds the replicas that it is to hold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CatchingUp {
    /// The cluster has decided what this node is to hold.
    pub is_planned: bool,
    /// Replicas that have caught up, and vote.
    pub done: u32,
    /// Replicas that it is to hold.
    pub all: u32,
    /// It votes on the state of the cluster, if it is to.
    pub has_vote: bool,
}

impl CatchingUp {
    /// It holds all of them.
    #[must_use]
    pub fn is_complete(self) -> bool {
        self.is_planned && self.done == self.all && self.has_vote
    }
}
