//! Builds the cluster status from the metadata and node heartbeats. Drain and remove requests go to [`Membership`].

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;

use super::directory::Directory;
use super::directory::heartbeat::Owned;
use super::health::Observed;
use super::membership::Membership;
use super::meta::{Member, MemberStatus, MetaState};
use super::wall_clocks::WallClocks;
use super::zone_risk;
use crate::interfaces::health::{ClusterHealth, HealthProblem};
use crate::interfaces::members::{ClusterView, Members, MembershipError, NodeState, NodeView, ShardView};
use crate::interfaces::peers::NodeId;
use crate::interfaces::{Read, ShardStatus};
use crate::ledger::model::ids::ShardId;
use crate::util::clock;

/// Implements [`Members`].
pub struct ClusterStatus {
    directory: Arc<Directory>,
    membership: Arc<Membership>,
    /// The local replicas, used for shards without a known owner.
    local: Arc<dyn Read>,
    clocks: Arc<WallClocks>,
}

impl ClusterStatus {
    #[must_use]
    pub fn new(directory: Arc<Directory>, membership: Arc<Membership>, local: Arc<dyn Read>, clocks: Arc<WallClocks>) -> ClusterStatus {
        ClusterStatus { directory, membership, local, clocks }
    }

    fn shards(&self, state: &MetaState) -> Vec<ShardView> {
        let local: BTreeMap<ShardId, ShardStatus> = self.local.status().into_iter().map(|status| (status.shard, status)).collect();
        let shards = (0..self.directory.shard_count()).map(ShardId);
        shards
            .map(|shard| match self.directory.shard(shard) {
                Some((leader, owned)) => owned_shard(shard, leader, owned),
                None => ownerless(shard, state, local.get(&shard)),
            })
            .collect()
    }

    fn health(&self, state: &MetaState, nodes: &[NodeView], shards: &[ShardView]) -> ClusterHealth {
        let directory = &self.directory;
        let reachable = || nodes.iter().filter(|node| directory.is_reachable(node.id));
        let working = reachable().map(|node| node.id).filter(|node| !directory.is_stalled(*node)).collect();
        let reported = reachable().flat_map(|node| directory.problems_of(node.id).into_iter().map(|problem| (node.name.as_str(), problem)));
        let reported = reported.filter(|(_, problem)| !problem.is_warning()).collect();
        Observed { state, nodes, shards, ownerless: directory.ownerless(), lags: directory.lags(), working, reported }.verdict()
    }

    fn node(&self, state: &MetaState, id: NodeId, member: &Member, shards: &[ShardView]) -> NodeView {
        let is_me = id == self.directory.node();
        let about = if is_me { Some(self.directory.own()) } else { self.directory.neighbour(id).map(|neighbour| neighbour.about) };
        let reported = about.as_ref().map(|about| about.state);
        let count = |is_counted: &dyn Fn(&ShardView) -> bool| {
            u32::try_from(shards.iter().filter(|shard| is_counted(shard)).count()).unwrap_or(u32::MAX)
        };
        let (profile, node_state) = (state.profile(id), state_of(member.standing, reported));
        NodeView {
            name: member.name.clone(),
            id,
            http: member.http.clone(),
            cluster: member.cluster.clone(),
            state: node_state,
            leaders: count(&|shard| shard.leader == Some(id)),
            replicas: count(&|shard| shard.voters.contains(&id) || shard.learners.contains(&id)),
            connections: about.map(|about| about.connection_count),
            clock_offset_ms: self.clocks.offset_ms(id),
            zone: profile.zone.clone(),
            is_edge: profile.is_edge,
            is_replaced: node_state == NodeState::Unreachable && !profile.is_edge && self.is_unneeded(state, id),
        }
    }

    /// Whether no group depends on a node. The placement is only a target, so the groups must confirm it: a shard that
    /// has not elected a leader yet still needs its old voters.
    fn is_unneeded(&self, state: &MetaState, node: NodeId) -> bool {
        !state.is_placed(node) && self.directory.is_in_no_shard(node) && !self.membership.parts.log.may_need_vote_of(node)
    }
}

fn state_of(standing: MemberStatus, reported: Option<NodeState>) -> NodeState {
    match (standing, reported) {
        (MemberStatus::Leaving | MemberStatus::Removed, _) => NodeState::Leaving,
        (MemberStatus::Joining, _) => NodeState::Joining,
        (_, None) => NodeState::Unreachable,
        (MemberStatus::Draining, Some(_)) => NodeState::Draining,
        (MemberStatus::Ready, Some(reported)) => reported,
    }
}

fn owned_shard(shard: ShardId, leader: NodeId, owned: Owned) -> ShardView {
    let Owned { term, members, applied_index, user_count, .. } = owned;
    // The lag is unknown until every member has responded.
    let others: Vec<_> = members.voters.iter().chain(&members.learners).filter(|node| **node != leader).collect();
    let lags: Option<Vec<u64>> = others.iter().map(|node| members.lags.get(*node).copied()).collect();
    let lag = lags.map(|lags| lags.into_iter().max().unwrap_or(0));
    ShardView {
        shard,
        leader: Some(leader),
        term,
        voters: members.voters,
        learners: members.learners,
        applied_index,
        users: user_count,
        lag,
    }
}

/// Builds the view of a shard without a known owner.
fn ownerless(shard: ShardId, state: &MetaState, local: Option<&ShardStatus>) -> ShardView {
    ShardView {
        shard,
        leader: None,
        term: local.map_or(0, |local| local.term),
        voters: state.placement.get(&shard).map(|placed| placed.voters.clone()).unwrap_or_default(),
        learners: Vec::new(),
        applied_index: local.map_or(0, |local| local.applied_index),
        users: local.map_or(0, |local| local.counts.users),
        lag: None,
    }
}

#[async_trait]
impl Members for ClusterStatus {
    fn view(&self) -> ClusterView {
        let state = self.directory.meta().state();
        if state.standing(self.directory.node()).is_none() {
            return ClusterView::default();
        }
        let shards = self.shards(&state);
        let nodes: Vec<NodeView> = state.members().map(|(id, member)| self.node(&state, id, member, &shards)).collect();
        let zones = zone_risk::zones(&state, &shards, |node| self.directory.is_reachable(node));
        let health = self.health(&state, &nodes, &shards);
        ClusterView { cluster_id: self.membership.parts.cluster_id.clone(), nodes, shards, zones, health }
    }

    fn not_ready(&self) -> Vec<String> {
        self.directory.not_ready_reasons()
    }

    fn cut_off(&self) -> Vec<String> {
        self.directory.cut_off_reasons()
    }

    fn warnings(&self) -> Vec<String> {
        let ahead_ms = self.local.status().iter().map(|status| status.ledger_ahead_ms).max();
        let state = self.directory.meta().state();
        let reported = state.members().flat_map(|(node, _)| self.directory.problems_of(node)).filter(HealthProblem::is_warning);
        ahead_ms.and_then(clock::ledger_ahead_warning).into_iter().chain(reported.map(|warning| warning.detail)).collect()
    }

    fn warnings_without(&self, name: &str) -> Vec<String> {
        zone_risk::warning_without(&self.directory.meta().state(), name).into_iter().collect()
    }

    fn is_last_node(&self, name: &str) -> bool {
        self.directory.meta().state().is_last_node(name)
    }

    async fn drain(&self, name: &str) -> Result<(), MembershipError> {
        self.membership.drain_named(name).await
    }

    async fn remove(&self, name: &str) -> Result<(), MembershipError> {
        self.membership.remove_named(name).await
    }
}

#[cfg(test)]
mod tests;
