//! Manages the open file limit. Each connection needs a file descriptor, so the limit is raised at startup as far as
//! permitted. Connections beyond the budget are rejected, because a node exits if its log or a snapshot cannot open a
//! file.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tracing::{info, warn};

/// Duplicate descriptors for the sockets of some connections.
const HANDLE_FILES: u64 = 4_096;
/// The log, its tables, the snapshots and a margin.
const STORE_FILES: u64 = 2_048;
/// Connections for the API and metrics scrapers: the minimum reserved and the maximum accepted.
const API_FILES: u64 = 2_048;
const API_FILES_MAX: u64 = 10_000;
/// All descriptors other than client connections.
pub(crate) const OTHER_FILES: u64 = HANDLE_FILES + STORE_FILES + API_FILES;

/// How many sockets may be open concurrently.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SocketBudget {
    /// Client connections.
    pub(super) connections_max: u64,
    /// All sockets.
    pub(super) sockets_max: u64,
}

/// Raises the limit to what `connections_max` needs, or at least to the hard limit, and returns the resulting budget.
/// Logs if the limit is still too low.
pub(super) fn raise_limit(connections_max: u64) -> SocketBudget {
    let needed = connections_max.saturating_add(OTHER_FILES);
    let limit = getrlimit(Resource::Nofile);
    // `None` means unlimited.
    let hard = limit.maximum.unwrap_or(u64::MAX);
    let is_enough = hard >= needed;
    // Only a privileged process can raise the hard limit. Others fall back to the current hard limit.
    let above_hard = Rlimit { current: Some(needed), maximum: Some(needed) };
    if is_enough || setrlimit(Resource::Nofile, above_hard).is_err() {
        let up_to_hard = Rlimit { current: limit.maximum, maximum: limit.maximum };
        if let Err(error) = setrlimit(Resource::Nofile, up_to_hard) {
            warn!(%error, "cannot raise the open file limit");
        }
    }
    let open_files_max = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    let budget = budget_for(open_files_max, connections_max);
    if budget.connections_max < connections_max {
        info!(
            open_files_max,
            connections_max,
            connections_fit = budget.connections_max,
            "limits.connections exceeds the open file limit, so fewer connections are accepted; hint: raise the hard limit (ulimit -Hn)"
        );
    }
    budget
}

fn budget_for(open_files_max: u64, connections_max: u64) -> SocketBudget {
    if open_files_max < 2 * OTHER_FILES {
        // Each socket may need two descriptors, and half of the limit is reserved for the log.
        let sockets_max = open_files_max / 4;
        return SocketBudget { connections_max: connections_max.min(sockets_max / 2), sockets_max };
    }
    let connections_max = connections_max.min(open_files_max - OTHER_FILES);
    let sockets_max = (connections_max + API_FILES_MAX).min(open_files_max - HANDLE_FILES - STORE_FILES);
    SocketBudget { connections_max, sockets_max }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn socket_budget_leaves_files_for_the_log() {
        for open_files_max in [256, 1_024, 4_096, 16_383, 16_384, 20_000, 108_192, 1_048_576, u64::MAX] {
            for connections_max in [1, 100, 10_000, 100_000] {
                let SocketBudget { connections_max: fit, sockets_max } = budget_for(open_files_max, connections_max);
                assert!(fit <= connections_max && fit < sockets_max, "{open_files_max} {connections_max}");
                let left = open_files_max - sockets_max - sockets_max.min(HANDLE_FILES);
                assert!(left >= STORE_FILES.min(open_files_max / 2), "{open_files_max} {connections_max}: {left} left");
            }
        }
        assert_eq!(budget_for(u64::MAX, 100_000), SocketBudget { connections_max: 100_000, sockets_max: 110_000 });
        assert_eq!(budget_for(20_000, 100_000).connections_max, 11_808);
    }
}
