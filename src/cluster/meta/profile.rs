//! What a node reports about its place in the cluster: its zone, and whether it holds replicas.

use serde::{Deserialize, Serialize};

use crate::ledger::model::extensible::impl_extensible;

/// A node's zone and role. Nodes of earlier versions have the default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct NodeProfile {
    /// `node.zone`.
    pub zone: Option<String>,
    /// Whether the node only serves clients and holds no replicas. Fixed when the node joins.
    pub is_edge: bool,
}
impl_extensible!(NodeProfile);
