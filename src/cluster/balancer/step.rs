//! Picks the next step that moves a group towards its target. It is a pure function of the target and the leader's
//! view, so another node can resume after any step.
//!
//! The order is: add learners, wait for them to catch up, swap voters in one joint change, transfer the leader, remove
//! surplus learners. A replacement is always added before the replica that it replaces is removed.

use std::collections::{BTreeMap, BTreeSet};

use super::ops::{GroupMembers, Step};
use super::zones::Zones;
use crate::interfaces::peers::NodeId;

/// The largest lag, in entries, at which a promotion or transfer is tried. The leader also checks their size.
const CAUGHT_UP_LAG: u64 = 128;

/// The desired membership of a group.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupTarget {
    pub voters: Vec<NodeId>,
    pub learners: BTreeSet<NodeId>,
    /// The preferred leader. If `None`, any eligible node may lead.
    pub leader: Option<NodeId>,
}

/// The current state of the nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct LiveNodes {
    pub reachable: BTreeSet<NodeId>,
    pub may_lead: BTreeSet<NodeId>,
    /// The members that are not being removed.
    pub staying: BTreeSet<NodeId>,
    pub zones: Zones,
    /// Node names, as stored in Raft memberships.
    pub names: BTreeMap<NodeId, String>,
    /// Whether new replicas must wait, because the limit on concurrent copies is reached.
    pub defers_copies: bool,
    /// Whether the leader stays where an election has moved it, unless its node may no longer lead.
    pub waits_for_calm: bool,
}

impl LiveNodes {
    /// Returns a copy that allows voter changes but no leader transfers.
    #[must_use]
    pub fn without_moves(&self) -> LiveNodes {
        LiveNodes { may_lead: BTreeSet::new(), ..self.clone() }
    }
}

/// The next action for a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NextAction {
    /// The group matches its target as closely as the reachable nodes and the limit on copies allow.
    Done,
    /// A learner is catching up.
    Wait,
    Do(Step),
}

/// Returns the next action for a group.
#[must_use]
pub(crate) fn next_step(desired: &GroupTarget, leader: NodeId, members: &GroupMembers, live: &LiveNodes) -> NextAction {
    let view = View { desired, leader, members, live };
    if let Some(node) = view.to_add() {
        return NextAction::Do(Step::AddLearner { node, name: live.names.get(&node).cloned().unwrap_or_default() });
    }
    if let Some(step) = view.voters_step() {
        return NextAction::Do(step);
    }
    if let Some(to) = view.better_leader() {
        return NextAction::Do(Step::Transfer { to });
    }
    if let Some(node) = view.to_remove() {
        return NextAction::Do(Step::RemoveLearner { node });
    }
    if view.catching_up().any(|node| view.is_member(node)) { NextAction::Wait } else { NextAction::Done }
}

/// Whether a group is copying its data to a future voter.
#[must_use]
pub(crate) fn is_copying(desired: &GroupTarget, members: &GroupMembers, live: &LiveNodes) -> bool {
    members.learners.iter().any(|node| desired.voters.contains(node) && live.reachable.contains(node))
}

struct View<'a> {
    desired: &'a GroupTarget,
    leader: NodeId,
    members: &'a GroupMembers,
    live: &'a LiveNodes,
}

impl View<'_> {
    fn is_voter(&self, node: NodeId) -> bool {
        self.members.voters.contains(&node)
    }

    fn is_member(&self, node: NodeId) -> bool {
        self.is_voter(node) || self.members.learners.contains(&node)
    }

    fn is_reachable(&self, node: NodeId) -> bool {
        self.live.reachable.contains(&node)
    }

    fn is_caught_up(&self, node: NodeId) -> bool {
        node == self.leader || self.members.lags.get(&node).is_some_and(|lag| *lag <= CAUGHT_UP_LAG)
    }

    /// Finds a reachable node that is in the target but not in the group.
    fn to_add(&self) -> Option<NodeId> {
        let mut desired = self.desired.voters.iter().chain(&self.desired.learners).copied();
        desired.find(|node| !self.is_member(*node) && self.is_reachable(*node) && !self.live.defers_copies)
    }

    /// Finds a learner that is not in the target.
    fn to_remove(&self) -> Option<NodeId> {
        let is_desired = |node: &NodeId| self.desired.voters.contains(node) || self.desired.learners.contains(node);
        self.members.learners.iter().copied().find(|node| !is_desired(node) && !self.is_voter(*node))
    }

    /// Returns the reachable future voters that have not caught up.
    fn catching_up(&self) -> impl Iterator<Item = NodeId> {
        self.desired.voters.iter().copied().filter(|node| !self.is_voter(*node) && self.is_reachable(*node) && !self.is_caught_up(*node))
    }

    fn voters_step(&self) -> Option<Step> {
        let target = self.target()?;
        let is_at_target = same(&target, &self.members.voters);
        if is_at_target && !self.members.is_joint {
            return None;
        }
        if target.contains(&self.leader) {
            return Some(Step::SetVoters { voters: target });
        }
        // The leader is being removed, so it first hands over to a voter that stays.
        let staying = target.iter().copied().filter(|node| self.is_voter(*node));
        match self.first_eligible_leader(staying) {
            Some(to) if !self.members.is_joint => Some(Step::Transfer { to }),
            Some(_) => Some(Step::SetVoters { voters: self.with_leader(target) }),
            // No current voter can take over yet, so add the new voters alongside the leader.
            None => {
                let both = self.with_leader(target);
                (!same(&both, &self.members.voters) || self.members.is_joint).then_some(Step::SetVoters { voters: both })
            }
        }
    }

    fn with_leader(&self, mut voters: Vec<NodeId>) -> Vec<NodeId> {
        voters.push(self.leader);
        voters
    }

    /// Returns the voters to set now, or `None` to wait. A joint configuration never waits: it falls back to the
    /// current voters.
    fn target(&self) -> Option<Vec<NodeId>> {
        let desired = if self.catching_up().next().is_some() { None } else { self.desired_voters() };
        desired.or_else(|| self.members.is_joint.then(|| self.members.voters.clone()))
    }

    fn desired_voters(&self) -> Option<Vec<NodeId>> {
        let may_vote = |node: &NodeId| self.is_voter(*node) || (self.is_reachable(*node) && self.is_caught_up(*node));
        let mut target: Vec<NodeId> = self.desired.voters.iter().copied().filter(may_vote).collect();
        // Keep outgoing voters in place of target voters that cannot join yet, without weakening the spread.
        while target.len() < self.desired.voters.len() {
            let may_stay = |node: &NodeId| !target.contains(node) && (self.is_reachable(*node) || self.live.staying.contains(node));
            let outgoing = self.members.voters.iter().copied().filter(may_stay);
            let Some(kept) = outgoing.min_by_key(|node| (self.live.zones.count_with(*node, &target), !self.is_reachable(*node))) else {
                break;
            };
            target.push(kept);
        }
        (!target.is_empty() && self.has_live_majority(&target)).then_some(target)
    }

    fn has_live_majority(&self, voters: &[NodeId]) -> bool {
        voters.iter().filter(|node| self.is_reachable(**node)).count() * 2 > voters.len()
    }

    /// Returns the voter to transfer leadership to, if a transfer is needed.
    fn better_leader(&self) -> Option<NodeId> {
        if self.desired.leader == Some(self.leader) {
            return None;
        }
        let may_stay = self.live.may_lead.contains(&self.leader);
        if may_stay && self.live.waits_for_calm {
            return None;
        }
        if let Some(to) = self.first_eligible_leader(self.desired.leader.into_iter()) {
            return Some(to);
        }
        if may_stay {
            return None;
        }
        self.first_eligible_leader(self.members.voters.iter().copied())
    }

    /// Returns the first node that could take over as leader immediately.
    fn first_eligible_leader(&self, mut nodes: impl Iterator<Item = NodeId>) -> Option<NodeId> {
        let is_eligible = |node: &NodeId| {
            *node != self.leader
                && self.is_voter(*node)
                && self.is_reachable(*node)
                && self.is_caught_up(*node)
                && self.live.may_lead.contains(node)
        };
        nodes.find(is_eligible)
    }
}

fn same(one: &[NodeId], other: &[NodeId]) -> bool {
    let set = |nodes: &[NodeId]| nodes.iter().copied().collect::<BTreeSet<_>>();
    set(one) == set(other)
}

#[cfg(test)]
mod tests;
