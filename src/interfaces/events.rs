//! The names of the events that nodes have received.

use std::collections::BTreeMap;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

/// Recently received event names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EventNames {
    /// When each name was last received.
    pub last_at: BTreeMap<String, u64>,
    /// No name that was received after this time is missing.
    pub since: u64,
}

/// Collects the event names of all nodes.
#[async_trait]
pub(crate) trait ClusterEvents: Send + Sync {
    /// Returns the combined names, and the nodes that did not report theirs.
    async fn event_names(&self) -> (EventNames, Vec<String>);
}
