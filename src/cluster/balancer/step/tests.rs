//! Runs steps against a model group. It must reach its target from any start and always keep a live quorum.

use crate::seeded::seeded;
use proptest::prelude::*;

use super::*;

const N: fn(u64) -> NodeId = NodeId;

fn ids(ids: &[u64]) -> Vec<NodeId> {
    ids.iter().copied().map(NodeId).collect()
}

/// A model of an openraft group.
struct Model {
    leader: NodeId,
    members: GroupMembers,
}

impl Model {
    fn of(voters: &[u64], leader: u64) -> Model {
        let lags = voters.iter().map(|node| (N(*node), 0)).collect();
        Model { leader: N(leader), members: GroupMembers { term: 1, voters: ids(voters), lags, ..GroupMembers::default() } }
    }

    fn apply_step(&mut self, step: Step) {
        let GroupMembers { voters, learners, lags, .. } = &mut self.members;
        match step {
            Step::AddLearner { node, .. } => {
                learners.push(node);
                lags.insert(node, 1_000_000);
            }
            Step::SetVoters { voters: desired } => {
                assert!(desired.iter().all(|node| voters.contains(node) || lags[node] <= CAUGHT_UP_LAG), "a voter lags");
                *voters = desired;
                learners.retain(|node| !voters.contains(node));
                assert!(voters.contains(&self.leader), "the leader was voted out");
            }
            Step::RemoveLearner { node } => learners.retain(|learner| *learner != node),
            Step::Transfer { to } => {
                assert!(voters.contains(&to));
                self.leader = to;
                // A new leader measures every follower's lag again.
                for node in voters.iter().chain(learners.iter()) {
                    lags.insert(*node, 0);
                }
            }
        }
    }

    /// Performs steps until done. Learners catch up whenever the balancer waits.
    fn settle(&mut self, desired: &GroupTarget, live: &LiveNodes) -> Vec<Step> {
        let mut steps = Vec::new();
        for _ in 0..50 {
            match next_step(desired, self.leader, &self.members, live) {
                NextAction::Done => return steps,
                NextAction::Wait => self.members.lags.values_mut().for_each(|lag| *lag = 0),
                NextAction::Do(step) => {
                    steps.push(step.clone());
                    self.apply_step(step);
                }
            }
        }
        panic!("steps do not converge: {steps:?}");
    }
}

fn desired(voters: &[u64], leader: u64) -> GroupTarget {
    GroupTarget { voters: ids(voters), learners: BTreeSet::new(), leader: Some(N(leader)) }
}

fn live(reachable: &[u64]) -> LiveNodes {
    let reachable: BTreeSet<_> = ids(reachable).into_iter().collect();
    LiveNodes { may_lead: reachable.clone(), reachable, ..LiveNodes::default() }
}

#[test]
fn group_grows_to_three_in_one_voter_change() {
    let mut group = Model::of(&[1], 1);
    let steps = group.settle(&desired(&[1, 2, 3], 2), &live(&[1, 2, 3]));
    let voters = steps.iter().filter(|step| matches!(step, Step::SetVoters { .. })).count();
    assert_eq!((voters, group.leader), (1, N(2)));
    assert_eq!(next_step(&desired(&[1, 2, 3], 2), group.leader, &group.members, &live(&[1, 2, 3])), NextAction::Done);
}

#[test]
fn replacement_is_added_before_removal() {
    let mut group = Model::of(&[1, 2, 3], 1);
    let steps = group.settle(&desired(&[1, 2, 4], 1), &live(&[1, 2, 3, 4]));
    let expected = [Step::AddLearner { node: N(4), name: String::new() }, Step::SetVoters { voters: ids(&[1, 2, 4]) }];
    assert_eq!(steps, expected);
}

#[test]
fn outgoing_voter_stays_while_replacement_is_unreachable() {
    let mut group = Model::of(&[1, 2, 3], 1);
    assert_eq!(group.settle(&desired(&[1, 2, 4], 1), &live(&[1, 2, 3])), []);
    // An unreachable outgoing voter is removed anyway.
    assert_eq!(group.settle(&desired(&[1, 2, 4], 1), &live(&[1, 2])), [Step::SetVoters { voters: ids(&[1, 2]) }]);
}

#[test]
fn dead_voter_in_the_target_stays() {
    let mut group = Model::of(&[1, 2, 3], 1);
    assert_eq!(group.settle(&desired(&[1, 2, 3], 3), &live(&[1, 2])), []);
}

#[test]
fn no_step_loses_the_live_quorum() {
    let mut group = Model::of(&[1, 2, 3, 4, 5], 1);
    assert_eq!(group.settle(&desired(&[1, 4, 5], 1), &live(&[1, 2, 3])), []);
}

#[test]
fn outgoing_leader_transfers_before_removal() {
    let mut group = Model::of(&[1, 2, 3], 1);
    let steps = group.settle(&desired(&[2, 3], 3), &live(&[1, 2, 3]));
    assert_eq!(steps, [Step::Transfer { to: N(2) }, Step::SetVoters { voters: ids(&[2, 3]) }, Step::Transfer { to: N(3) }]);
    let mut alone = Model::of(&[1], 1);
    let steps = alone.settle(&desired(&[2], 2), &live(&[1, 2]));
    let expected = [
        Step::AddLearner { node: N(2), name: String::new() },
        Step::SetVoters { voters: ids(&[2, 1]) },
        Step::Transfer { to: N(2) },
        Step::SetVoters { voters: ids(&[2]) },
    ];
    assert_eq!(steps, expected);
}

#[test]
fn voters_are_added_during_leader_cooldown() {
    let nodes = live(&[1, 2, 3, 4]).without_moves();
    let mut group = Model::of(&[1, 2], 1);
    assert!(matches!(group.settle(&desired(&[1, 2, 3], 2), &nodes)[..], [Step::AddLearner { .. }, Step::SetVoters { .. }]));
    // This also holds if the leader is not in the target.
    let mut group = Model::of(&[1, 2], 1);
    group.settle(&desired(&[2, 3, 4], 2), &nodes);
    assert_eq!((group.leader, &group.members.voters), (N(1), &ids(&[2, 3, 4, 1])));
    group.settle(&desired(&[2, 3, 4], 2), &live(&[1, 2, 3, 4]));
    assert_eq!((group.leader, &group.members.voters), (N(2), &ids(&[2, 3, 4])));
}

#[test]
fn ineligible_leader_transfers_even_if_preferred_is_dead() {
    let mut group = Model::of(&[1, 2, 3], 1);
    let mut nodes = live(&[1, 3]);
    nodes.may_lead.remove(&N(1));
    assert_eq!(group.settle(&desired(&[1, 2, 3], 2), &nodes), [Step::Transfer { to: N(3) }]);
}

#[test]
fn joint_change_is_finished() {
    let mut group = Model::of(&[1, 2, 3], 1);
    group.members.is_joint = true;
    let next = next_step(&desired(&[1, 2], 1), group.leader, &group.members, &live(&[1, 2, 3]));
    assert_eq!(next, NextAction::Do(Step::SetVoters { voters: ids(&[1, 2]) }));
    // This also holds while a learner is catching up.
    group.members.learners.push(N(4));
    let next = next_step(&desired(&[1, 2, 4], 1), group.leader, &group.members, &live(&[1, 2, 3, 4]));
    assert_eq!(next, NextAction::Do(Step::SetVoters { voters: ids(&[1, 2, 3]) }));
}

#[test]
fn only_surplus_learners_are_removed() {
    let mut group = Model::of(&[1], 1);
    group.members.learners = ids(&[2, 3]);
    group.members.lags.extend([(N(2), 0), (N(3), 0)]);
    let desired = GroupTarget { voters: ids(&[1]), learners: ids(&[3]).into_iter().collect(), leader: None };
    assert_eq!(group.settle(&desired, &live(&[1, 2, 3])), [Step::RemoveLearner { node: N(2) }]);
}

proptest! {
    #![proptest_config(seeded())]

    #[test]
    fn live_group_reaches_any_target(
        from in prop::collection::btree_set(1_u64..7, 1..5),
        to in prop::collection::btree_set(1_u64..7, 1..5),
        leader in 0_usize..5,
        preferred in 0_usize..5,
    ) {
        let (from, to): (Vec<_>, Vec<_>) = (from.into_iter().collect(), to.into_iter().collect());
        let mut group = Model::of(&from, from[leader % from.len()]);
        let placement = desired(&to, to[preferred % to.len()]);
        group.settle(&placement, &live(&[1, 2, 3, 4, 5, 6]));
        prop_assert!(same(&group.members.voters, &placement.voters));
        prop_assert!(group.members.learners.is_empty());
        prop_assert_eq!(Some(group.leader), placement.leader);
    }
}

#[test]
fn partial_swap_keeps_the_spread() {
    let mut group = Model::of(&[1, 2, 3], 3);
    let zones = (1..).map(NodeId).zip(["a", "b", "c", "a", "b"].map(String::from)).collect();
    // Zone b is down, so node 5 cannot take over from node 2 yet.
    let live = LiveNodes { zones, staying: (1..=5).map(NodeId).collect(), ..live(&[1, 3, 4]) };
    group.settle(&desired(&[4, 5, 3], 3), &live);
    assert!(same(&group.members.voters, &ids(&[4, 2, 3])), "{:?}", group.members.voters);
}

#[test]
fn deferred_copy_does_not_delay_a_transfer() {
    let mut group = Model::of(&[1, 2, 3], 1);
    let live = LiveNodes { defers_copies: true, ..live(&[1, 2, 3, 4]) };
    assert_eq!(group.settle(&desired(&[1, 2, 4], 2), &live), [Step::Transfer { to: N(2) }]);
}

#[test]
fn wait_for_calm_delays_neither_a_drain_nor_a_repair() {
    let waiting = |reachable| LiveNodes { waits_for_calm: true, ..live(reachable) };
    let mut group = Model::of(&[1, 2, 3], 1);
    assert_eq!(group.settle(&desired(&[1, 2, 3], 2), &waiting(&[1, 2, 3])), []);
    let repair = [Step::AddLearner { node: N(4), name: String::new() }, Step::SetVoters { voters: ids(&[1, 2, 4]) }];
    assert_eq!(group.settle(&desired(&[1, 2, 4], 2), &waiting(&[1, 2, 4])), repair);
    let draining = LiveNodes { may_lead: ids(&[2, 4]).into_iter().collect(), ..waiting(&[1, 2, 4]) };
    assert_eq!(group.settle(&desired(&[1, 2, 4], 2), &draining), [Step::Transfer { to: N(2) }]);
}
