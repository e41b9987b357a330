//! The health verdict in the response of `GET /v1/cluster`.

use serde::{Deserialize, Serialize};

/// The verdict on a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ClusterHealth {
    pub state: HealthState,
    /// Empty if the cluster is healthy.
    pub problems: Vec<HealthProblem>,
}

/// How well a cluster works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HealthState {
    /// There are no problems.
    Healthy,
    /// Every shard accepts writes, but there is a problem.
    Degraded,
    /// At least one shard rejects writes.
    Unavailable,
}

/// A reason why a cluster is not healthy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct HealthProblem {
    /// A stable identifier, such as `too_few_replicas`. Later versions may add codes.
    pub code: String,
    pub detail: String,
}
