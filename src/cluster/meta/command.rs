//! The commands of the metadata group. All are idempotent. The proposer supplies external facts, such as reachability.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

use super::{Difference, NodeProfile, Settings, ShardPlacement};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::{EdgeId, ShardId};

/// A change to the cluster metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Bootstraps the cluster with its first node. Has no effect on an existing cluster.
    Found { node: NodeId, introduction: Introduction, settings: Settings },
    /// Adds a member. The same UUID always gets the same ID. `replaces` is an unreachable member with the same name.
    AddNode { introduction: Introduction, settings: Settings, replaces: Option<NodeId> },
    /// Records that a member has started, and its addresses.
    Announce { node: NodeId, introduction: Introduction, settings: Settings },
    /// Moves all leaderships off a node.
    Drain { node: NodeId },
    /// Starts removing a node permanently.
    Remove { node: NodeId, reach: Reach },
    /// Completes a removal once the node holds no replicas.
    Gone { node: NodeId },
    /// Sets the target placement. Rejected if nodes or settings have changed since `nodes_revision`.
    SetPlacement { nodes_revision: u64, placement: BTreeMap<ShardId, ShardPlacement>, meta_voters: Vec<NodeId> },
    /// Records a member's profile. Only a joining node can become an edge node. Needs the extended format.
    SetProfile { node: NodeId, profile: NodeProfile },
}

/// The identity and addresses that a node reports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Introduction {
    pub uuid: String,
    pub name: String,
    /// The address for publishers and clients.
    pub http: String,
    /// The address for other nodes.
    pub cluster: String,
    /// The node's current run.
    pub run: EdgeId,
}

/// Whether the proposer of a command can reach a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reach {
    Reachable,
    Unreachable,
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// The command was applied, now or earlier.
    Done,
    /// The node is a member with this ID.
    Added { node: NodeId },
    /// The announcement was recorded. `changed` is the first setting that it changed.
    Announced { changed: Option<Difference> },
    /// Nothing was changed.
    Refused(MetaRejection),
}

/// Why a command was rejected.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum MetaRejection {
    #[error("the cluster has not been bootstrapped yet; hint: try again in a second")]
    NotFounded,
    #[error("the command could not be decoded; hint: run the same version of engage on all nodes")]
    NotUnderstood,
    #[error(transparent)]
    Setting(#[from] Difference),
    #[error("a running member is already named {name}; hint: choose another node.name")]
    NameTaken { name: String },
    #[error("this node was removed from the cluster; hint: `engage join … --set-aside` keeps its old data and adds it as a new node")]
    Removed,
    #[error("unknown node {node}")]
    Unknown { node: NodeId },
    #[error("node {name} is running and not drained; hint: run `engage drain {name}` first")]
    NotDrained { name: String },
    #[error("no other node could take over from {name}; hint: join another node first")]
    LastNode { name: String },
    #[error("the cluster has reached its limit of {max} nodes; hint: remove unused nodes with `engage remove`")]
    TooManyNodes { max: usize },
    #[error("the nodes have changed since the placement was computed")]
    Stale,
}
