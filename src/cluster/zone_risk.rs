//! Works out what the loss of a zone would stop, and whether taking a node out would weaken the spread over zones.

use super::balancer::placement::{self, Nodes, Size};
use super::balancer::zones::Zones;
use super::meta::MetaState;
use crate::interfaces::members::{ShardView, ZoneView};
use crate::interfaces::peers::NodeId;

/// Lists the zones with the groups that each one's loss would stop. A voter that is already unreachable counts as lost.
pub(super) fn zones(state: &MetaState, shards: &[ShardView], is_reachable: impl Fn(NodeId) -> bool) -> Vec<ZoneView> {
    let zones = Zones::of(state);
    let view = |name: &str| {
        let is_inside = |node: &NodeId| zones.name_of(*node) == Some(name);
        let is_at_risk = |voters: &[NodeId]| {
            let left_count = voters.iter().filter(|node| !is_inside(node) && is_reachable(**node)).count();
            voters.iter().any(|node| is_inside(node) && is_reachable(*node)) && 2 * left_count <= voters.len()
        };
        ZoneView {
            name: name.to_owned(),
            nodes: state.members().map(|(node, _)| node).filter(is_inside).collect(),
            shards_at_risk: shards.iter().filter(|shard| is_at_risk(&shard.voters)).map(|shard| shard.shard).collect(),
            is_metadata_at_risk: is_at_risk(&state.meta_voters),
        }
    };
    zones.names().into_iter().map(view).collect()
}

/// Returns a warning if the shards would be spread over fewer zones without the named node.
pub(super) fn warning_without(state: &MetaState, name: &str) -> Option<String> {
    let ((node, _), settings) = (state.named(name)?, state.settings.as_ref()?);
    let zone = state.profile(node).zone.as_ref()?;
    let mut nodes = Nodes::of(state);
    nodes.ready.remove(&node);
    nodes.draining.remove(&node);
    let after = placement::place(&nodes, Size { shards: settings.shards, replication: settings.replication }, &state.placement);
    let is_weakened = |before: &[NodeId], after: &[NodeId]| {
        nodes.zones.span(after) < nodes.zones.span(before) || (nodes.zones.survive_any_loss(before) && !nodes.zones.survive_any_loss(after))
    };
    let weakened =
        state.placement.iter().filter(|(shard, before)| after.get(shard).is_some_and(|after| is_weakened(&before.voters, &after.voters)));
    let (count, all) = (weakened.count(), settings.shards);
    (count > 0).then(|| {
        format!(
            "without {name}, {count} of {all} shards would be spread less well over the zones, and the loss of another zone could stop them; hint: first join another node in zone {zone}"
        )
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::cluster::meta::NodeProfile;
    use crate::cluster::meta::command::Command;
    use crate::cluster::testing::{SHARDS, apply_to, meta_of};

    /// Builds a placed cluster with one node per letter, in the zone of that name.
    fn cluster(zones: &str) -> Arc<MetaState> {
        let meta = meta_of(zones.len() as u64);
        for (node, zone) in (1..).map(NodeId).zip(zones.chars()) {
            let _ = apply_to(&meta, Command::SetProfile { node, profile: NodeProfile { zone: Some(zone.to_string()), is_edge: false } });
        }
        let nodes = Nodes::of(&meta.state());
        let placement = placement::place(&nodes, Size { shards: SHARDS, replication: 3 }, &placement::Placement::new());
        let (nodes_revision, meta_voters) = (meta.state().nodes_revision, placement::meta_voters(&nodes, &[]));
        let _ = apply_to(&meta, Command::SetPlacement { nodes_revision, placement, meta_voters });
        meta.state()
    }

    /// Returns the number of shards at risk in each zone while node `down` is unreachable.
    fn risks(state: &MetaState, down: u64) -> Vec<usize> {
        let shards = state.placement.iter().map(|(shard, placed)| ShardView {
            shard: *shard,
            leader: placed.leader,
            term: 1,
            voters: placed.voters.clone(),
            learners: Vec::new(),
            applied_index: 0,
            users: 0,
            lag: None,
        });
        zones(state, &shards.collect::<Vec<_>>(), |node| node.0 != down).iter().map(|zone| zone.shards_at_risk.len()).collect()
    }

    #[test]
    fn risk_counts_crowded_zones_and_unreachable_voters() {
        assert_eq!(risks(&cluster("abc"), 0), [0, 0, 0]);
        assert_eq!(risks(&cluster("aab"), 0), [4, 0]);
        assert_eq!(risks(&cluster("abc"), 3), [4, 4, 0]);
    }

    #[test]
    fn only_a_weaker_spread_causes_a_warning() {
        assert_eq!(warning_without(&cluster("abcabc"), "n3"), None);
        assert_eq!(warning_without(&cluster("abcd"), "n3"), None);
        let warning = warning_without(&cluster("abcab"), "n3").unwrap();
        assert!(warning.starts_with("without n3, 4 of 4 shards") && warning.ends_with("zone c"), "{warning}");
    }
}
