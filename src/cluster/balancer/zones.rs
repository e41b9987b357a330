//! Groups nodes by zone, to measure how well the voters of a group are spread.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster::meta::MetaState;
use crate::interfaces::peers::NodeId;

/// The zone of each node that has one. A node without a zone counts as a zone of its own.
#[derive(Clone, Debug, Default)]
pub struct Zones(BTreeMap<NodeId, String>);

impl FromIterator<(NodeId, String)> for Zones {
    fn from_iter<I: IntoIterator<Item = (NodeId, String)>>(zones: I) -> Zones {
        Zones(zones.into_iter().collect())
    }
}

impl Zones {
    /// Collects the zones of the members.
    #[must_use]
    pub fn of(state: &MetaState) -> Zones {
        state.profiles.iter().filter_map(|(node, profile)| Some((*node, profile.zone.clone()?))).collect()
    }

    /// Returns the names of all zones.
    #[must_use]
    pub fn names(&self) -> BTreeSet<&str> {
        self.0.values().map(String::as_str).collect()
    }

    #[must_use]
    pub fn name_of(&self, node: NodeId) -> Option<&str> {
        self.0.get(&node).map(String::as_str)
    }

    /// Whether two nodes fail together.
    #[must_use]
    pub(crate) fn are_together(&self, one: NodeId, other: NodeId) -> bool {
        one == other || self.0.get(&one).is_some_and(|zone| self.0.get(&other) == Some(zone))
    }

    /// Counts the `voters` in the zone of `node`.
    #[must_use]
    pub(crate) fn count_with(&self, node: NodeId, voters: &[NodeId]) -> usize {
        voters.iter().filter(|voter| self.are_together(node, **voter)).count()
    }

    /// Counts the zones that `voters` are in.
    #[must_use]
    pub fn span(&self, voters: &[NodeId]) -> usize {
        (0..voters.len()).filter(|index| self.count_with(voters[*index], &voters[..*index]) == 0).count()
    }

    /// Whether `voters` keep their quorum after the loss of any one zone.
    #[must_use]
    pub(crate) fn survive_any_loss(&self, voters: &[NodeId]) -> bool {
        voters.iter().all(|voter| 2 * self.count_with(*voter, voters) < voters.len())
    }
}
