//! The cluster metadata: members, replica placement, and the settings that must match on all nodes.
//!
//! Start at [`MetaState`]. The metadata group replicates [`command::Command`]s to every node, and [`group::Meta`]
//! applies them. The result must be the same everywhere, so this module uses no clock, randomness or unordered maps.

pub(super) mod apply;
pub(crate) mod command;
pub(crate) mod group;
mod profile;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub(crate) use self::profile::NodeProfile;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::{EdgeId, ShardId};

/// Maximum number of members, not counting removed nodes.
pub(crate) const NODES_MAX: usize = 128;
/// Maximum number of tombstones. An issued ID without an entry also counts as removed.
pub(super) const TOMBSTONES_MAX: usize = 1_024;

/// The state of the metadata group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetaState {
    /// `None` until the cluster is bootstrapped.
    pub settings: Option<Settings>,
    /// Current members and tombstones of removed ones.
    pub nodes: BTreeMap<NodeId, Member>,
    /// The last ID issued. IDs are never reused.
    pub last_node: u64,
    /// The target placement of each shard.
    pub placement: BTreeMap<ShardId, ShardPlacement>,
    /// The target voters of the metadata group. All other members are learners.
    pub meta_voters: Vec<NodeId>,
    /// Incremented whenever nodes or settings change.
    pub nodes_revision: u64,
    /// The `nodes_revision` that the placement was computed for.
    pub placement_revision: u64,
    /// The members whose profile is not the default. Stored after the other fields, in the extended format.
    #[serde(skip)]
    pub profiles: BTreeMap<NodeId, NodeProfile>,
}

/// A node's entry in the cluster metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// Generated with the data directory.
    pub uuid: String,
    pub name: String,
    /// The address for publishers and clients, as `host:port`. Empty once removed.
    pub http: String,
    /// The address for other nodes.
    pub cluster: String,
    /// The last announced run.
    pub run: EdgeId,
    pub standing: MemberStatus,
}

/// A node's stage in the membership lifecycle.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum MemberStatus {
    /// Has an ID but has not announced itself yet. Holds no replicas.
    Joining,
    /// Holds replicas and may lead.
    Ready,
    /// Holds replicas but may not lead.
    Draining,
    /// Is being removed, and its replicas are moving to other nodes.
    Leaving,
    /// Holds no replicas and is rejected permanently.
    Removed,
}

/// The target placement of one shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardPlacement {
    pub voters: Vec<NodeId>,
    /// `None` if no voter is eligible.
    pub leader: Option<NodeId>,
}

/// Settings that must be the same on all nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// `cluster.shards`. Fixed at bootstrap.
    pub shards: u16,
    /// `cluster.replication`.
    pub replication: u16,
    /// `cluster.lease`. Fixed at bootstrap, because edges and ledgers must always agree on it.
    pub lease_ms: u64,
    /// The ledger settings that each leader applies, as text by configuration key.
    pub ledger: BTreeMap<String, String>,
}

/// A setting on which two nodes differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("{key} is {theirs} here and {ours} in the cluster; hint: use the same value on all nodes")]
pub struct Difference {
    pub key: String,
    /// The cluster's value.
    pub ours: String,
    /// The other node's value.
    pub theirs: String,
}

impl Settings {
    /// Returns the first difference among the settings that are fixed at bootstrap.
    #[must_use]
    pub(crate) fn fixed_difference(&self, theirs: &Settings) -> Option<Difference> {
        let fixed = [
            ("cluster.shards", self.shards.to_string(), theirs.shards.to_string()),
            ("cluster.lease", format!("{}ms", self.lease_ms), format!("{}ms", theirs.lease_ms)),
        ];
        let differs = fixed.into_iter().find(|(_, ours, theirs)| ours != theirs);
        differs.map(|(key, ours, theirs)| Difference { key: key.to_owned(), ours, theirs })
    }

    /// Returns the first setting that differs.
    #[must_use]
    pub fn difference(&self, theirs: &Settings) -> Option<Difference> {
        if let Some(difference) = self.fixed_difference(theirs) {
            return Some(difference);
        }
        if self.replication != theirs.replication {
            let (ours, theirs) = (self.replication.to_string(), theirs.replication.to_string());
            return Some(Difference { key: "cluster.replication".to_owned(), ours, theirs });
        }
        let keys = self.ledger.keys().chain(theirs.ledger.keys());
        let differs = keys.into_iter().find(|key| self.ledger.get(*key) != theirs.ledger.get(*key))?;
        let text = |settings: &Settings| settings.ledger.get(differs).cloned().unwrap_or_else(|| "unknown".to_owned());
        Some(Difference { key: differs.clone(), ours: text(self), theirs: text(theirs) })
    }
}

impl MetaState {
    /// Returns all nodes that are not removed.
    pub fn members(&self) -> impl Iterator<Item = (NodeId, &Member)> {
        self.nodes.iter().filter(|(_, member)| member.standing != MemberStatus::Removed).map(|(id, member)| (*id, member))
    }

    /// Returns the members that may hold replicas, which are all except edge nodes.
    pub(crate) fn storage_nodes(&self) -> impl Iterator<Item = (NodeId, &Member)> {
        self.members().filter(|(node, _)| !self.profile(*node).is_edge)
    }

    #[must_use]
    pub(crate) fn profile(&self, node: NodeId) -> &NodeProfile {
        static DEFAULT: NodeProfile = NodeProfile { zone: None, is_edge: false };
        self.profiles.get(&node).unwrap_or(&DEFAULT)
    }

    /// Looks up a member by name.
    #[must_use]
    pub fn named(&self, name: &str) -> Option<(NodeId, &Member)> {
        // A leaving node may share its name with its replacement.
        self.members().filter(|(_, member)| member.name == name).min_by_key(|(_, member)| member.standing)
    }

    /// Whether a node is a former member.
    #[must_use]
    pub fn is_removed(&self, node: NodeId) -> bool {
        match self.nodes.get(&node) {
            Some(member) => member.standing == MemberStatus::Removed,
            None => node.0 <= self.last_node,
        }
    }

    /// Returns a node's status, or `None` if it is unknown.
    #[must_use]
    pub(crate) fn standing(&self, node: NodeId) -> Option<MemberStatus> {
        self.nodes.get(&node).map(|member| member.standing)
    }

    /// Whether a node is still a target voter of any shard or of the metadata group.
    #[must_use]
    pub(crate) fn is_placed(&self, node: NodeId) -> bool {
        self.meta_voters.contains(&node) || self.placement.values().any(|placed| placed.voters.contains(&node))
    }
}
