//! Derives the health verdict from the cluster metadata, the heartbeats and the problems that nodes report.
//!
//! Every node has these inputs in memory, so nodes that reach each other agree, and no quorum is needed.

use std::collections::{BTreeMap, BTreeSet};

use super::directory::lag_watch::ShardLag;
use super::meta::{MemberStatus, MetaState};
use crate::interfaces::health::{ClusterHealth, HealthProblem, codes};
use crate::interfaces::members::{NodeState, NodeView, ShardView};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;

/// A replica that lags by more entries would take noticeable time to catch up.
const LAG_MAX: u64 = 1_000;
/// Maximum number of shards that one problem names.
const NAMED_MAX: usize = 16;

/// The inputs of the verdict.
pub(super) struct Observed<'a> {
    pub state: &'a MetaState,
    pub nodes: &'a [NodeView],
    pub shards: &'a [ShardView],
    /// The shards that have lacked an owner for longer than a handover takes.
    pub ownerless: Vec<u16>,
    pub lags: BTreeMap<ShardId, ShardLag>,
    /// The members that are reachable and can write to their disks.
    pub working: BTreeSet<NodeId>,
    /// The problems that members report, each with the member's name.
    pub reported: Vec<(&'a str, HealthProblem)>,
}

impl Observed<'_> {
    pub(super) fn verdict(&self) -> ClusterHealth {
        let problems = self.shard_problems().chain(self.metadata_problem()).chain(self.node_problems()).chain(self.reported_problems());
        ClusterHealth::of(problems.collect())
    }

    fn working_count(&self, voters: &[NodeId]) -> usize {
        voters.iter().filter(|node| self.working.contains(node)).count()
    }

    /// A node that has always been the only one with replicas is not expected to have copies elsewhere.
    fn expected_replicas(&self) -> usize {
        let has_removed = self.state.nodes.values().any(|member| member.standing == MemberStatus::Removed);
        let is_alone = self.state.storage_nodes().count() == 1 && !has_removed;
        self.state.settings.as_ref().filter(|_| !is_alone).map_or(1, |settings| usize::from(settings.replication))
    }

    /// Whether the shard cannot commit, because its quorum needs a replica that is still catching up.
    fn waits_for_replica(&self, shard: &ShardView) -> bool {
        let Some(lag) = self.lags.get(&shard.shard) else { return false };
        let current: Vec<NodeId> = shard.voters.iter().copied().filter(|node| !lag.behind.contains(node)).collect();
        lag.is_at_standstill && !shard.voters.is_empty() && 2 * self.working_count(&current) <= shard.voters.len()
    }

    fn has_replica_behind(&self, shard: &ShardView) -> bool {
        self.lags.get(&shard.shard).is_some_and(|lag| !lag.behind.is_empty()) || shard.lag.is_some_and(|lag| lag > LAG_MAX)
    }

    /// Lists each shard under its worst problem.
    fn shard_problems(&self) -> impl Iterator<Item = HealthProblem> {
        let expected = self.expected_replicas();
        let [mut no_quorum, mut no_leader, mut waiting, mut too_few, mut behind] = [const { Vec::new() }; 5];
        for shard in self.shards {
            let working_count = self.working_count(&shard.voters);
            let list = if 2 * working_count <= shard.voters.len() && !shard.voters.is_empty() {
                &mut no_quorum
            } else if self.ownerless.contains(&shard.shard.0) {
                &mut no_leader
            } else if self.waits_for_replica(shard) {
                &mut waiting
            } else if working_count < expected {
                &mut too_few
            } else if self.has_replica_behind(shard) {
                &mut behind
            } else {
                continue;
            };
            list.push(shard.shard.to_string());
        }
        let fewer = format!("fewer than {expected} working replicas");
        let kinds = [
            (codes::NO_QUORUM, no_quorum, "no quorum".to_owned(), "bring back the nodes that are down"),
            (codes::NO_LEADER, no_leader, "no leader".to_owned(), "check the network and the logs of the nodes"),
            (
                codes::QUORUM_BEHIND,
                waiting,
                "writes wait for a replica that is behind".to_owned(),
                "bring back the nodes that are down, or wait until the replica has caught up",
            ),
            (codes::TOO_FEW_REPLICAS, too_few, fewer, "bring back or add nodes, or lower cluster.replication"),
            (codes::REPLICAS_BEHIND, behind, "replicas are behind".to_owned(), "wait for them before you stop a node"),
        ];
        kinds.into_iter().filter(|(_, shards, ..)| !shards.is_empty()).map(|(code, shards, what, hint)| {
            let (count, all) = (shards.len(), self.shards.len());
            let named = if count < all && count <= NAMED_MAX { format!(" ({})", shards.join(", ")) } else { String::new() };
            HealthProblem::new(code, format!("{what} in {count} of {all} shards{named}; hint: {hint}"))
        })
    }

    /// Reports a metadata group that has lost a voter and cannot spare another.
    fn metadata_problem(&self) -> Option<HealthProblem> {
        let voters = &self.state.meta_voters;
        let (count, all, quorum) = (self.working_count(voters), voters.len(), voters.len() / 2 + 1);
        let effect = if count < quorum { "nodes cannot join or be removed" } else { "one more failure stops joins and removals" };
        let detail = || format!("the metadata group has {count} of {all} voters working, so {effect}");
        (count < all && count <= quorum).then(|| HealthProblem::new(codes::METADATA_AT_RISK, detail()))
    }

    fn node_problems(&self) -> impl Iterator<Item = HealthProblem> {
        let kinds = [
            (NodeState::Unreachable, codes::NODE_UNREACHABLE, "unreachable; hint: start the node, or run `engage remove`"),
            (NodeState::NotReady, codes::NODE_NOT_READY, "not ready; hint: GET /readyz on the node gives the reason"),
            (NodeState::Joining, codes::NODE_JOINING, "joining or catching up"),
            (NodeState::Draining, codes::NODE_DRAINING, "drained or stopping"),
            (NodeState::Leaving, codes::NODE_LEAVING, "being removed"),
        ];
        kinds.into_iter().filter_map(|(state, code, detail)| {
            let names: Vec<&str> = self.nodes.iter().filter(|node| node.state == state).map(|node| node.name.as_str()).collect();
            (!names.is_empty()).then(|| of_nodes(code, &names, detail))
        })
    }

    /// Merges equal reports of different nodes.
    fn reported_problems(&self) -> impl Iterator<Item = HealthProblem> {
        let mut names: BTreeMap<(&str, &str), Vec<&str>> = BTreeMap::new();
        for (name, problem) in &self.reported {
            names.entry((&problem.code, &problem.detail)).or_default().push(name);
        }
        names.into_iter().map(|((code, detail), names)| of_nodes(code, &names, detail))
    }
}

fn of_nodes(code: &str, names: &[&str], detail: &str) -> HealthProblem {
    HealthProblem { code: code.to_owned(), detail: format!("{}: {detail}", names.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::testing::meta_of;
    use crate::interfaces::health::HealthState::{self, Degraded, Healthy, Unavailable};

    /// Returns the verdict on one shard. All members vote in it and in the metadata group, and the first `working` work.
    fn verdict(members: u64, working: u64, change: impl FnOnce(&mut MetaState, &mut ShardView)) -> (HealthState, String) {
        verdict_with_lag(members, working, ShardLag::default(), change)
    }

    fn verdict_with_lag(
        members: u64,
        working: u64,
        lag: ShardLag,
        change: impl FnOnce(&mut MetaState, &mut ShardView),
    ) -> (HealthState, String) {
        let voters: Vec<NodeId> = (1..=members).map(NodeId).collect();
        let mut state = MetaState { meta_voters: voters.clone(), ..MetaState::clone(&meta_of(members).state()) };
        let leader = Some(NodeId(1));
        let mut shard =
            ShardView { shard: ShardId(0), leader, term: 1, voters, learners: Vec::new(), applied_index: 0, users: 0, lag: None };
        change(&mut state, &mut shard);
        let (ownerless, working) = (shard.leader.is_none().then_some(0).into_iter().collect(), (1..=working).map(NodeId).collect());
        let health = Observed {
            state: &state,
            nodes: &[],
            shards: &[shard],
            ownerless,
            lags: [(ShardId(0), lag)].into(),
            working,
            reported: Vec::new(),
        }
        .verdict();
        (health.state, health.problems.iter().map(|problem| problem.code.as_str()).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn verdict_follows_the_working_voters() {
        for (members, working, state, codes) in [
            (1, 1, Healthy, ""),
            (1, 0, Unavailable, "no_quorum metadata_at_risk"),
            (2, 2, Degraded, "too_few_replicas"),
            (3, 3, Healthy, ""),
            (3, 2, Degraded, "too_few_replicas metadata_at_risk"),
            (3, 1, Unavailable, "no_quorum metadata_at_risk"),
            (5, 3, Degraded, "metadata_at_risk"),
        ] {
            assert_eq!(verdict(members, working, |_, _| {}), (state, codes.to_owned()), "{working} of {members}");
        }
    }

    #[test]
    fn missing_leader_and_lag_are_problems() {
        assert_eq!(verdict(3, 3, |_, shard| shard.leader = None), (Unavailable, "no_leader".to_owned()));
        assert_eq!(verdict(3, 3, |_, shard| shard.lag = Some(LAG_MAX + 1)), (Degraded, "replicas_behind".to_owned()));
    }

    #[test]
    fn quorum_that_waits_for_a_replica_is_an_outage() {
        for (working, behind, is_at_standstill, state, codes) in [
            (2, 2, true, Unavailable, "quorum_behind metadata_at_risk"),
            // The shard still commits.
            (2, 2, false, Degraded, "too_few_replicas metadata_at_risk"),
            // The replica that is behind is the one that is down.
            (2, 3, true, Degraded, "too_few_replicas metadata_at_risk"),
            (3, 2, true, Degraded, "replicas_behind"),
        ] {
            let lag = ShardLag { behind: [NodeId(behind)].into(), is_at_standstill };
            assert_eq!(verdict_with_lag(3, working, lag, |_, _| {}), (state, codes.to_owned()), "{working} work, {behind} is behind");
        }
    }

    #[test]
    fn last_node_of_a_larger_cluster_lacks_replicas() {
        let shrink = |state: &mut MetaState, shard: &mut ShardView| {
            state.nodes.get_mut(&NodeId(2)).unwrap().standing = MemberStatus::Removed;
            state.meta_voters.pop();
            shard.voters.pop();
        };
        assert_eq!(verdict(2, 1, shrink), (Degraded, "too_few_replicas".to_owned()));
    }
}
