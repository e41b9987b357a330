//! Chooses the voters of the metadata group.

use super::placement::{Nodes, Placement};
use crate::interfaces::peers::NodeId;

/// The possible numbers of voters, largest first.
const COUNTS: [usize; 3] = [5, 3, 1];

/// Replaced nodes keep their vote if fewer candidates would remain, because a single voter survives no failure.
const CANDIDATES_MIN: usize = 3;

/// Returns the candidates for [`meta_voters`]: `nodes` without the dead ones whose replicas have all been replaced.
pub(super) fn without_replaced(nodes: &Nodes, placement: &Placement, current: &[NodeId]) -> Nodes {
    // A new leader of the metadata group may not count a node as failed yet, and must not return its vote meanwhile.
    let is_dead = |node: &NodeId| nodes.failed.contains(node) || !current.contains(node);
    let holds_nothing = |node: &NodeId| !placement.values().any(|placed| placed.voters.contains(node));
    let mut replaced: Vec<NodeId> = nodes.unreachable.iter().copied().filter(is_dead).filter(holds_nothing).collect();
    replaced.sort_by_key(|node| current.contains(node));
    let mut candidates = nodes.clone();
    for node in replaced {
        if candidates.ready.len() + candidates.draining.len() > CANDIDATES_MIN {
            candidates.ready.remove(&node);
            candidates.draining.remove(&node);
        }
    }
    candidates
}

/// Chooses 1, 3 or 5 voters, spread over the zones. Current voters are preferred. The count is the largest that the
/// nodes allow, unless only a smaller one survives the loss of a zone.
#[must_use]
pub(crate) fn meta_voters(nodes: &Nodes, current: &[NodeId]) -> Vec<NodeId> {
    let ranked = rank(nodes, current);
    let choices = || COUNTS.into_iter().filter_map(|count| ranked.get(..count));
    let Some(chosen) = choices().find(|voters| nodes.zones.survive_any_loss(voters)).or_else(|| choices().next()) else {
        return current.to_vec();
    };
    // Keep the order of the current voters, so that the same choice compares as equal.
    let kept = current.iter().filter(|node| chosen.contains(node));
    kept.chain(chosen.iter().filter(|node| !current.contains(node))).copied().collect()
}

/// Returns the best candidates in order. Each comes from a zone with the fewest candidates before it.
fn rank(nodes: &Nodes, current: &[NodeId]) -> Vec<NodeId> {
    let mut candidates: Vec<NodeId> = current.iter().copied().filter(|node| nodes.may_hold(*node)).collect();
    candidates.extend(nodes.ready.iter().filter(|node| !current.contains(node)));
    let preference = |node: NodeId| match current.contains(&node) {
        true if nodes.failed.contains(&node) => 3,
        // A draining node may soon be removed.
        true if nodes.draining.contains(&node) => 2,
        true => 0,
        false if nodes.is_available(node) => 1,
        false => 4,
    };
    let mut ranked = Vec::new();
    while ranked.len() < COUNTS[0] {
        let rest = candidates.iter().copied().filter(|node| !ranked.contains(node));
        let Some(best) = rest.min_by_key(|node| (nodes.zones.count_with(*node, &ranked), preference(*node))) else { break };
        ranked.push(best);
    }
    ranked
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::meta::ShardPlacement;
    use crate::ledger::model::ids::ShardId;

    fn ids<T: FromIterator<NodeId>>(digits: &str) -> T {
        digits.chars().map(|digit| NodeId(digit.to_digit(10).unwrap().into())).collect()
    }

    #[test]
    fn only_replaced_nodes_lose_their_vote() {
        for (case, unreachable, failed, holders, current, expected) in [
            ("briefly down", "5", "", "123", "12345", "12345"),
            ("replaced", "1", "1", "234", "12345", "234"),
            ("not replaceable", "5", "5", "12345", "12345", "12345"),
            ("new leader", "45", "", "123", "123", "123"),
            ("two nodes left", "345", "345", "12", "124", "124"),
            ("returned", "", "", "123", "123", "12345"),
        ] {
            let nodes = Nodes { ready: ids("12345"), unreachable: ids(unreachable), failed: ids(failed), ..Nodes::default() };
            let placement = Placement::from([(ShardId(0), ShardPlacement { voters: ids(holders), leader: None })]);
            let current: Vec<NodeId> = ids(current);
            assert_eq!(meta_voters(&without_replaced(&nodes, &placement, &current), &current), ids::<Vec<_>>(expected), "{case}");
        }
    }
}
