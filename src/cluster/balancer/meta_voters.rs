//! Chooses the voters of the metadata group.

use super::placement::Nodes;
use crate::ports::peers::NodeId;

/// The possible numbers of voters, largest first.
const COUNTS: [usize; 3] = [5, 3, 1];

/// Chooses 1, 3 or 5 voters, spread over the zones. Current voters are preferred. The count is the largest that the
/// nodes allow, unless only a smaller one survives the loss of a zone.
#[must_use]
pub fn meta_voters(nodes: &Nodes, current: &[NodeId]) -> Vec<NodeId> {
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
