//! The health verdict of a cluster, and the problems that lead to it.

use serde::{Deserialize, Serialize};

/// The codes of problems. They appear in the API and in metrics, so they never change.
pub mod codes {
    // Derived from the cluster's state.
    pub(crate) const NOT_JOINED: &str = "not_joined";
    pub(crate) const NO_QUORUM: &str = "no_quorum";
    pub(crate) const NO_LEADER: &str = "no_leader";
    pub(crate) const QUORUM_BEHIND: &str = "quorum_behind";
    pub(crate) const TOO_FEW_REPLICAS: &str = "too_few_replicas";
    pub(crate) const REPLICAS_BEHIND: &str = "replicas_behind";
    pub(crate) const METADATA_AT_RISK: &str = "metadata_at_risk";
    pub(crate) const NODE_UNREACHABLE: &str = "node_unreachable";
    pub(crate) const NODE_NOT_READY: &str = "node_not_ready";
    pub(crate) const NODE_JOINING: &str = "node_joining";
    pub(crate) const NODE_DRAINING: &str = "node_draining";
    pub(crate) const NODE_LEAVING: &str = "node_leaving";

    // Reported by a node about itself.
    pub(crate) const DISK_STALLED: &str = "disk_stalled";
    pub(crate) const DISK_DAMAGED: &str = "disk_damaged";
    pub(crate) const LINK_BROKEN: &str = "link_broken";
    pub(crate) const LANE_LAGGING: &str = "lane_lagging";
    pub(crate) const BACKUP_FAILING: &str = "backup_failing";
    pub(crate) const BACKUP_OVERDUE: &str = "backup_overdue";
    pub(crate) const LEDGER_FULL: &str = "ledger_full";
    pub(crate) const LEDGER_NEARLY_FULL: &str = "ledger_nearly_full";
    pub(crate) const RESPONSE_STORE_NEARLY_FULL: &str = "response_store_nearly_full";
    pub(crate) const RELOAD_FAILED: &str = "reload_failed";
    pub(crate) const CERTIFICATE_EXPIRED: &str = "certificate_expired";
    pub(crate) const HANDSHAKE_FAILING: &str = "handshake_failing";
    pub(crate) const WEBHOOK_UNDECRYPTABLE: &str = "webhook_undecryptable";
    pub(crate) const ERASURE_BLOCKED: &str = "erasure_blocked";

    // Reported by a node as a warning.
    pub(crate) const RETENTION_BEHIND: &str = "retention_behind";
    pub(crate) const CERTIFICATE_EXPIRING: &str = "certificate_expiring";
}

/// Keeps the reports between nodes small, whatever error text they quote.
const DETAIL_MAX_CHARS: usize = 1_000;

/// A reason why a cluster is not healthy. Nodes exchange this type, so its fields cannot change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealthProblem {
    /// One of [`codes`], or a code of a later version.
    pub code: String,
    pub detail: String,
}

impl HealthProblem {
    #[must_use]
    pub fn new(code: &str, detail: impl AsRef<str>) -> HealthProblem {
        HealthProblem { code: code.to_owned(), detail: detail.as_ref().chars().take(DETAIL_MAX_CHARS).collect() }
    }

    /// Whether the status lists this problem as advice, and leaves it out of the verdict.
    pub(crate) fn is_warning(&self) -> bool {
        matches!(self.code.as_str(), codes::RETENTION_BEHIND | codes::CERTIFICATE_EXPIRING)
    }

    /// Whether the node that reports this problem gives up its leaderships and gets no new ones.
    #[must_use]
    pub(crate) fn prevents_leading(&self) -> bool {
        self.is_about_the_disk() || self.code == codes::LINK_BROKEN
    }

    /// Whether the node that reports this problem cannot rely on its disk.
    #[must_use]
    pub(crate) fn is_about_the_disk(&self) -> bool {
        [codes::DISK_STALLED, codes::DISK_DAMAGED].contains(&self.code.as_str())
    }
}

/// How well a cluster works. The numbers are the values of the metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum HealthState {
    /// There are no problems.
    Healthy = 0,
    /// Every shard accepts writes, but there is a problem.
    Degraded = 1,
    /// At least one shard rejects writes.
    Unavailable = 2,
}

impl HealthState {
    pub const ALL: [HealthState; 3] = [HealthState::Healthy, HealthState::Degraded, HealthState::Unavailable];
}

/// The verdict on a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterHealth {
    pub state: HealthState,
    pub problems: Vec<HealthProblem>,
}

impl ClusterHealth {
    /// Derives the state from the problems.
    #[must_use]
    pub fn of(problems: Vec<HealthProblem>) -> ClusterHealth {
        let outages = [codes::NOT_JOINED, codes::NO_QUORUM, codes::NO_LEADER, codes::QUORUM_BEHIND, codes::LEDGER_FULL];
        let stops_writes = |problem: &HealthProblem| outages.contains(&problem.code.as_str());
        let state = if problems.is_empty() {
            HealthState::Healthy
        } else if problems.iter().any(stops_writes) {
            HealthState::Unavailable
        } else {
            HealthState::Degraded
        };
        ClusterHealth { state, problems }
    }
}

impl Default for ClusterHealth {
    /// The verdict of a node that knows nothing about its cluster.
    fn default() -> ClusterHealth {
        ClusterHealth::of(vec![HealthProblem::new(codes::NOT_JOINED, "the responding node has not joined a cluster yet")])
    }
}
