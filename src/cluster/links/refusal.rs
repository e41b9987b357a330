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

use crate::clock;
use crate::ports::peers::NodeId;
use crate::telemetry::names;

/// Why a connection is rejected or a link is closed. The discriminants are part of the wire format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum LinkRefusal {
    #[error("the node is not a member of this cluster; hint: run engage join")]
    Stranger = 1,
    #[error("the node could not prove the cluster secret; hint: cluster.secret must be the same on all nodes")]
    WrongSecret = 2,
    #[error("the node belongs to another cluster; hint: check the peer's address")]
    WrongCluster = 3,
    #[error("no common protocol version; hint: upgrade one release at a time")]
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
}

impl LinkRefusal {
    pub const ALL: [LinkRefusal; 14] = [
        LinkRefusal::Stranger,
        LinkRefusal::WrongSecret,
        LinkRefusal::WrongCluster,
        LinkRefusal::Version,
        LinkRefusal::Removed,
        LinkRefusal::TooLong,
        LinkRefusal::Broken,
        LinkRefusal::Timeout,
        LinkRefusal::Tls,
        LinkRefusal::WrongNode,
        LinkRefusal::WrongUuid,
        LinkRefusal::Busy,
        LinkRefusal::RunsElsewhere,
        LinkRefusal::DiskWentBack,
    ];

    /// Decodes a wire number. Unknown numbers map to [`LinkRefusal::Broken`].
    #[must_use]
    pub fn of(number: u8) -> LinkRefusal {
        LinkRefusal::ALL.into_iter().find(|refusal| *refusal as u8 == number).unwrap_or(LinkRefusal::Broken)
    }

    /// Whether the cause is the data or process of an authenticated node. Every member rejects such a node until the
    /// cause is fixed.
    #[must_use]
    pub const fn is_about_the_node(self) -> bool {
        matches!(self, LinkRefusal::Removed | LinkRefusal::WrongUuid | LinkRefusal::RunsElsewhere | LinkRefusal::DiskWentBack)
    }

    /// Returns the label used in metrics and logs.
    #[must_use]
    pub const fn word(self) -> &'static str {
        match self {
            LinkRefusal::Stranger => "stranger",
            LinkRefusal::WrongSecret => "wrong_secret",
            LinkRefusal::WrongCluster => "wrong_cluster",
            LinkRefusal::Version => "version",
            LinkRefusal::Removed => "removed",
            LinkRefusal::TooLong => "too_long",
            LinkRefusal::Broken => "broken",
            LinkRefusal::Timeout => "timeout",
            LinkRefusal::Tls => "tls",
            LinkRefusal::WrongNode => "wrong_node",
            LinkRefusal::WrongUuid => "wrong_uuid",
            LinkRefusal::Busy => "busy",
            LinkRefusal::RunsElsewhere => "runs_elsewhere",
            LinkRefusal::DiskWentBack => "disk_went_back",
        }
    }
}

const LINE_EVERY_MS: u64 = 1_000;
/// Minimum interval between log lines for the same node and reason.
const QUIET: Duration = Duration::from_secs(60);

/// When each node and reason was last logged. Limited by the number of current and former members.
#[derive(Debug, Default)]
struct LoggedRejections(BTreeMap<(NodeId, LinkRefusal), Instant>);

impl LoggedRejections {
    fn is_news(&mut self, node: NodeId, refusal: LinkRefusal, now: Instant) -> bool {
        self.0.retain(|_, said_at| now.saturating_duration_since(*said_at) < QUIET);
        match self.0.entry((node, refusal)) {
            Entry::Vacant(place) => {
                place.insert(now);
                true
            }
            Entry::Occupied(_) => false,
        }
    }
}

/// Counts rejections and logs at most one per second.
#[derive(Debug, Default)]
pub struct Refusals {
    /// When the next line may be written.
    next_line_ms: AtomicU64,
    /// Rejections suppressed since the last log line.
    suppressed_count: AtomicU64,
    /// In the order of [`LinkRefusal::ALL`].
    counts: [AtomicU64; LinkRefusal::ALL.len()],
    said: Mutex<LoggedRejections>,
}

impl Refusals {
    /// Counts a rejection without logging it.
    pub fn count(&self, refusal: LinkRefusal) {
        metrics::counter!(names::LINK_REFUSED_TOTAL, "reason" => refusal.word()).increment(1);
        self.counts[refusal as usize - 1].fetch_add(1, Ordering::Relaxed);
    }

    /// Returns how many peers this node has rejected for a reason.
    #[must_use]
    pub fn count_of(&self, refusal: LinkRefusal) -> u64 {
        self.counts[refusal as usize - 1].load(Ordering::Relaxed)
    }

    /// Whether this reason is due to be logged for `node`, which may be this node.
    pub fn is_news(&self, node: NodeId, refusal: LinkRefusal) -> bool {
        self.said.lock().unwrap_or_else(PoisonError::into_inner).is_news(node, refusal, clock::monotonic())
    }

    /// Counts a rejection and logs it, subject to the rate limit.
    pub fn refused(&self, peer: SocketAddr, refusal: LinkRefusal) {
        self.count(refusal);
        // These are logged with the node's name where they are detected.
        if refusal.is_about_the_node() {
            return;
        }
        let now_ms = clock::monotonic_ms();
        let next_ms = self.next_line_ms.load(Ordering::Relaxed);
        let is_mine = now_ms >= next_ms
            && self.next_line_ms.compare_exchange(next_ms, now_ms + LINE_EVERY_MS, Ordering::Relaxed, Ordering::Relaxed).is_ok();
        if is_mine {
            let unsaid = self.suppressed_count.swap(0, Ordering::Relaxed);
            warn!(%peer, reason = refusal.word(), why = %refusal, unsaid, "rejected a peer");
        } else {
            self.suppressed_count.fetch_add(1, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusal_round_trips_through_its_number() {
        for refusal in LinkRefusal::ALL {
            assert_eq!(LinkRefusal::of(refusal as u8), refusal);
        }
        assert_eq!(LinkRefusal::of(200), LinkRefusal::Broken);
    }

    #[test]
    fn node_problem_is_logged_once_per_interval() {
        let (mut said, start) = (LoggedRejections::default(), clock::monotonic());
        let mut is_news = |node, refusal, after| said.is_news(NodeId(node), refusal, start + after);
        assert!(is_news(1, LinkRefusal::Removed, Duration::ZERO));
        assert!(!is_news(1, LinkRefusal::Removed, QUIET / 2));
        assert!(is_news(2, LinkRefusal::Removed, QUIET / 2) && is_news(1, LinkRefusal::WrongUuid, QUIET / 2));
        assert!(is_news(1, LinkRefusal::Removed, QUIET) && !is_news(1, LinkRefusal::Removed, QUIET));
    }

    #[test]
    fn rejections_are_counted_and_rate_limited() {
        let refusals = Refusals::default();
        let peer = "127.0.0.1:9".parse().unwrap();
        for _ in 0..1_000 {
            refusals.refused(peer, LinkRefusal::Stranger);
        }
        assert!(refusals.suppressed_count.load(Ordering::Relaxed) >= 990);
        assert_eq!(refusals.count_of(LinkRefusal::Stranger), 1_000);
    }
}
