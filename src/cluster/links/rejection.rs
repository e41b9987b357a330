//! Reasons for rejecting a peer, with their metrics and logging.
//!
//! Unauthenticated peers can cause rejections at will, so at most one is logged per second. A problem with a member is
//! logged by name where it is detected, at most once a minute.

use std::collections::btree_map::{BTreeMap, Entry};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use tracing::warn;

use crate::interfaces::peers::NodeId;
use crate::telemetry::names;
use crate::util::clock;

/// Why a connection is rejected or a link is closed. The discriminants are part of the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum LinkRejection {
    #[error("the node is not a member of this cluster; hint: run engage join")]
    Stranger = 1,
    #[error("the node could not prove the cluster secret; hint: cluster.secret must be the same on all nodes")]
    WrongSecret = 2,
    #[error("the node belongs to another cluster; hint: check the peer's address")]
    WrongCluster = 3,
    #[error(
        "the nodes' versions cannot share a cluster; hint: only 0.8.0 is upgraded node by node, after its formats have switched; otherwise stop all nodes, and start them with the new version"
    )]
    Version = 4,
    #[error("the node was removed from the cluster; hint: engage join … --set-aside keeps its old data and adds it as a new node")]
    Removed = 5,
    #[error("the node sent a frame that is too long")]
    TooLong = 6,
    #[error("the node sent an invalid frame or handshake, or disconnected")]
    Broken = 7,
    #[error("the handshake timed out")]
    Timeout = 8,
    #[error("TLS failed; hint: set matching cluster.tls_cert, tls_key and tls_ca on all nodes")]
    Tls = 9,
    #[error("a different node than expected is at that address")]
    WrongNode = 10,
    #[error("two nodes with different data directories use the same id; hint: stop one of them")]
    WrongUuid = 11,
    #[error("too many pending connections")]
    Busy = 12,
    #[error(
        "another process with the same identity is already running; hint: run one process per data directory, and do not copy one to add a node"
    )]
    RunsElsewhere = 13,
    #[error("the node's disk has gone back in time and lost acknowledged writes")]
    DiskWentBack = 14,
    #[error("the node's data was rejected, and it is stopping; hint: its log has the cause")]
    Stopping = 15,
}

impl LinkRejection {
    pub const ALL: [LinkRejection; 15] = [
        LinkRejection::Stranger,
        LinkRejection::WrongSecret,
        LinkRejection::WrongCluster,
        LinkRejection::Version,
        LinkRejection::Removed,
        LinkRejection::TooLong,
        LinkRejection::Broken,
        LinkRejection::Timeout,
        LinkRejection::Tls,
        LinkRejection::WrongNode,
        LinkRejection::WrongUuid,
        LinkRejection::Busy,
        LinkRejection::RunsElsewhere,
        LinkRejection::DiskWentBack,
        LinkRejection::Stopping,
    ];

    /// Decodes a wire number. Unknown numbers map to [`LinkRejection::Broken`].
    #[must_use]
    pub fn of(number: u8) -> LinkRejection {
        LinkRejection::ALL.into_iter().find(|rejection| *rejection as u8 == number).unwrap_or(LinkRejection::Broken)
    }

    /// Whether the cause is the data or process of an authenticated node. Every member rejects such a node until the
    /// cause is fixed.
    #[must_use]
    pub(crate) const fn is_about_the_node(self) -> bool {
        matches!(self, LinkRejection::Removed | LinkRejection::WrongUuid | LinkRejection::RunsElsewhere | LinkRejection::DiskWentBack)
    }

    /// Returns the label used in metrics and logs.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            LinkRejection::Stranger => "stranger",
            LinkRejection::WrongSecret => "wrong_secret",
            LinkRejection::WrongCluster => "wrong_cluster",
            LinkRejection::Version => "version",
            LinkRejection::Removed => "removed",
            LinkRejection::TooLong => "too_long",
            LinkRejection::Broken => "broken",
            LinkRejection::Timeout => "timeout",
            LinkRejection::Tls => "tls",
            LinkRejection::WrongNode => "wrong_node",
            LinkRejection::WrongUuid => "wrong_uuid",
            LinkRejection::Busy => "busy",
            LinkRejection::RunsElsewhere => "runs_elsewhere",
            LinkRejection::DiskWentBack => "disk_went_back",
            LinkRejection::Stopping => "stopping",
        }
    }
}

const LINE_EVERY_MS: u64 = 1_000;
/// Minimum interval between log lines for the same node and reason.
const REPEAT_INTERVAL: Duration = Duration::from_secs(60);

/// When each node and reason was last logged. Limited by the number of current and former members.
#[derive(Debug, Default)]
struct LoggedRejections(BTreeMap<(NodeId, LinkRejection), Instant>);

impl LoggedRejections {
    fn should_log(&mut self, node: NodeId, rejection: LinkRejection, now: Instant) -> bool {
        self.0.retain(|_, logged_at| now.saturating_duration_since(*logged_at) < REPEAT_INTERVAL);
        match self.0.entry((node, rejection)) {
            Entry::Vacant(entry) => {
                entry.insert(now);
                true
            }
            Entry::Occupied(_) => false,
        }
    }
}

/// Counts rejections and logs at most one per second.
#[derive(Debug, Default)]
pub struct RejectionLog {
    /// When the next line may be written.
    next_line_ms: AtomicU64,
    /// Rejections suppressed since the last log line.
    suppressed_count: AtomicU64,
    /// In the order of [`LinkRejection::ALL`].
    counts: [AtomicU64; LinkRejection::ALL.len()],
    logged: Mutex<LoggedRejections>,
}

impl RejectionLog {
    /// Counts a rejection without logging it.
    pub fn count(&self, rejection: LinkRejection) {
        metrics::counter!(names::LINK_REFUSED_TOTAL, "reason" => rejection.word()).increment(1);
        self.counts[rejection as usize - 1].fetch_add(1, Ordering::Relaxed);
    }

    /// Returns how many peers this node has rejected for a reason.
    #[cfg(test)]
    pub fn count_of(&self, rejection: LinkRejection) -> u64 {
        self.counts[rejection as usize - 1].load(Ordering::Relaxed)
    }

    /// Whether this reason is due to be logged for `node`, which may be this node.
    pub(crate) fn should_log(&self, node: NodeId, rejection: LinkRejection) -> bool {
        self.logged.lock().unwrap_or_else(PoisonError::into_inner).should_log(node, rejection, clock::monotonic())
    }

    /// Counts a rejection and logs it, subject to the rate limit.
    pub fn record(&self, peer: SocketAddr, rejection: LinkRejection) {
        self.count(rejection);
        // These are logged with the node's name where they are detected.
        if rejection.is_about_the_node() {
            return;
        }
        let now_ms = clock::monotonic_ms();
        let next_ms = self.next_line_ms.load(Ordering::Relaxed);
        let is_mine = now_ms >= next_ms
            && self.next_line_ms.compare_exchange(next_ms, now_ms + LINE_EVERY_MS, Ordering::Relaxed, Ordering::Relaxed).is_ok();
        if is_mine {
            let suppressed = self.suppressed_count.swap(0, Ordering::Relaxed);
            warn!(%peer, reason = rejection.word(), why = %rejection, unsaid = suppressed, "rejected a peer");
        } else {
            self.suppressed_count.fetch_add(1, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejection_round_trips_through_its_number() {
        for rejection in LinkRejection::ALL {
            assert_eq!(LinkRejection::of(rejection as u8), rejection);
        }
        assert_eq!(LinkRejection::of(200), LinkRejection::Broken);
    }

    #[test]
    fn node_problem_is_logged_once_per_interval() {
        let (mut logged, start) = (LoggedRejections::default(), clock::monotonic());
        let mut should_log = |node, rejection, after| logged.should_log(NodeId(node), rejection, start + after);
        assert!(should_log(1, LinkRejection::Removed, Duration::ZERO));
        assert!(!should_log(1, LinkRejection::Removed, REPEAT_INTERVAL / 2));
        assert!(should_log(2, LinkRejection::Removed, REPEAT_INTERVAL / 2) && should_log(1, LinkRejection::WrongUuid, REPEAT_INTERVAL / 2));
        assert!(should_log(1, LinkRejection::Removed, REPEAT_INTERVAL) && !should_log(1, LinkRejection::Removed, REPEAT_INTERVAL));
    }

    #[test]
    fn rejections_are_counted_and_rate_limited() {
        let rejections = RejectionLog::default();
        let peer = "127.0.0.1:9".parse().unwrap();
        for _ in 0..1_000 {
            rejections.record(peer, LinkRejection::Stranger);
        }
        assert!(rejections.suppressed_count.load(Ordering::Relaxed) >= 990);
        assert_eq!(rejections.count_of(LinkRejection::Stranger), 1_000);
    }
}
