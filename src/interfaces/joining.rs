//! Progress reports from a joining node. A stage may be reported again after a link breaks.

use std::sync::Arc;

/// Receives join progress. Runs on the node's threads and must not block for long.
pub type Watcher = Arc<dyn Fn(Progress) + Send + Sync>;

/// A stage of a join.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Progress {
    /// Connecting to `peer`. `attempt` starts at 1.
    Connecting { peer: String, attempt: u32 },
    /// The connection failed and will be retried. `why` is human-readable.
    Retrying { peer: String, why: String },
    /// No cluster exists yet. `why` is human-readable.
    Waiting { why: String },
    /// The cluster accepted the node under this ID, or the node was already a member.
    Accepted { node_id: u64, cluster_id: String },
    /// `done` of the node's `all` assigned replicas have caught up.
    CaughtUp { done: u32, all: u32 },
    /// The node is serving.
    Ready,
}
