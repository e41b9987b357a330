//! Handles a membership request on the leader of the metadata group. Adds the facts that the replicated state lacks,
//! which are node reachability and shard quorums, and proposes the command.

use super::wire::{Decision, DecisionError, JoinRequest, Request};
use crate::cluster::balancer::ops::GroupMembers;
use crate::cluster::directory::Directory;
use crate::cluster::meta::command::{Command, Reach, Reply};
use crate::cluster::meta::group::{MetaLog, propose};
use crate::cluster::meta::{MemberStatus, MetaState};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;

/// Validates and proposes a request. This node must lead the metadata group.
pub(crate) async fn decide(directory: &Directory, log: &dyn MetaLog, request: Request) -> Decision {
    let state = directory.meta().state();
    let command = match request {
        Request::Found { node, introduction, settings } => Command::Found { node, introduction, settings },
        Request::Announce { node, introduction, settings } => Command::Announce { node, introduction, settings },
        Request::Join(JoinRequest { introduction, settings }) => {
            let same_name = state.named(&introduction.name).map(|(node, _)| node);
            Command::AddNode { introduction, settings, replaces: same_name.filter(|node| !directory.is_reachable(*node)) }
        }
        Request::SetProfile { node, profile } => Command::SetProfile { node, profile },
        Request::Drain { name } => {
            let node = named(&state, &name)?;
            // A drain would end the join, after which an edge node can no longer record its role. The check is not in
            // `MetaState::apply`, because replicas of 0.8.0 must reach the same state from the same log.
            if state.standing(node) == Some(MemberStatus::Joining) {
                return Err(DecisionError::StillJoining);
            }
            Command::Drain { node }
        }
        Request::Remove { name } => {
            let Ok(node) = named(&state, &name) else { return was_removed(&state, &name) };
            let reach = if directory.is_reachable(node) { Reach::Reachable } else { Reach::Unreachable };
            // Skip the quorum check for a node that must be drained first, so that the caller gets that error.
            let is_going = reach == Reach::Unreachable || state.standing(node) == Some(MemberStatus::Draining);
            if is_going
                && !mutant!(RemovalRisksMajority)
                && let Some(shard) = loses_majority(directory, &state, node)
            {
                return Err(DecisionError::WouldLoseMajority { shard });
            }
            Command::Remove { node, reach }
        }
    };
    propose(log, &command).await.map_err(|_| DecisionError::Unavailable)
}

fn named(state: &MetaState, name: &str) -> Result<NodeId, DecisionError> {
    state.named(name).map(|(node, _)| node).ok_or(DecisionError::UnknownName)
}

fn was_removed(state: &MetaState, name: &str) -> Decision {
    let is_removed = state.nodes.values().any(|member| member.name == name && member.standing == MemberStatus::Removed);
    if is_removed { Ok(Reply::Done) } else { Err(DecisionError::UnknownName) }
}

/// Returns the first shard that would lose its quorum without `node`.
fn loses_majority(directory: &Directory, state: &MetaState, node: NodeId) -> Option<ShardId> {
    let fits =
        |(id, member): &(NodeId, &crate::cluster::meta::Member)| member.standing == MemberStatus::Ready && directory.is_reachable(*id);
    let spare: Vec<NodeId> = state.storage_nodes().filter(fits).map(|(id, _)| id).collect();
    let held = state.placement.iter().filter(|(_, placed)| placed.voters.contains(&node)).map(|(shard, _)| *shard);
    held.into_iter().find(|shard| match directory.members_of(*shard) {
        Some((_, members)) => !keeps_quorum_without(directory, &members, node, &spare),
        None => true,
    })
}

/// Whether a group can commit the removal of `node` and keep a live quorum afterwards, counting one spare node as a
/// replacement if available.
fn keeps_quorum_without(directory: &Directory, members: &GroupMembers, node: NodeId, spare: &[NodeId]) -> bool {
    // The current voters, including `node`, must commit the removal. One of two cannot do that alone.
    if directory.lacks_majority(&members.voters) {
        return false;
    }
    let rest: Vec<NodeId> = members.voters.iter().copied().filter(|voter| *voter != node).collect();
    let has_replacement = spare.iter().any(|spare| *spare != node && !rest.contains(spare));
    let (all, live) = (rest.len(), rest.iter().filter(|voter| directory.is_reachable(**voter)).count());
    let more = usize::from(has_replacement);
    (live + more) * 2 > all + more
}
