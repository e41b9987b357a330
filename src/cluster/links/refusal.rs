//! Why a node is not let in, and the count and the log line of it. Strangers can cause refusals at will, so at most one line a second is written. What is the matter with a member
//! is said by whoever finds it out, by its name, and not at each of its tries.

use std::collections::btree_map::{BTreeMap, Entry};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use tracing::warn;

use crate::clock;
use crate::ports::peers::NodeId;
use crate::telemetry::names;

/// Why a connection is refused, or a link is ended. The numbers go over the wire.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum LinkRefusal {
    #[error("it is not a member of this cluster; hint: engage join")]
    Stranger = 1,
    #[error("it could not prove the cluster's secret; hint: cluster.secret must be the same on all nodes")]
    WrongSecret = 2,
    #[error("it belongs to another cluster; hint: check the peer's address")]
    WrongCluster = 3,
    #[error("there is no protocol version that both speak; hint: upgrade one release at a time")]
    Version = 4,
    #[error("it was removed from the cluster; hint: engage join … --set-aside keeps its old data and lets it in as a new node")]
    Removed = 5,
    #[error("it sent a frame that is too long")]
    TooLong = 6,
    #[error("it sent what is no frame or handshake of this protocol, or broke off")]
    Broken = 7,
    #[error("it did not finish the handshake in time")]
    Timeout = 8,
    #[error("TLS failed; hint: cluster.tls_cert, tls_key and tls_ca must be set on all nodes, and fit")]
    Tls = 9,
    #[error("another node than the expected one lives at that address")]
    WrongNode = 10,
    #[error("two nodes claim one id with different data directories; hint: stop one of them")]
    WrongUuid = 11,
    #[error("too many connections wait to be let in")]
    Busy = 12,
    #[error("another process with its identity runs already; hint: a data directory has one process, and a copy of it is no new node")]
    RunsElsewhere = 13,
    #[error("its disk has gone back in time: it has forgotten what it had answered for")]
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

    /// The one with a number; for a number that only a later version knows, [`LinkRefusal::Broken`].
    #[must_use]
    pub fn of(number: u8) -> LinkRefusal {
        LinkRefusal::ALL.into_iter().find(|refusal| *refusal as u8 == number).unwrap_or(LinkRefusal::Broken)
    }

    /// Whether the reason lies in the data or the process of a node that has proven who it is: it is refused wherever it tries, until somebody mends that.
    #[must_use]
    pub const fn is_about_the_node(self) -> bool {
        matches!(self, LinkRefusal::Removed | LinkRefusal::WrongUuid | LinkRefusal::RunsElsewhere | LinkRefusal::DiskWentBack)
    }

    /// The word in metrics and logs.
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
/// What was said of a node is not said again for so long, however often it tries.
const QUIET: Duration = Duration::from_secs(60);

/// What was said of which node, and when. Bounded by the members that there were.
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

/// Counts refusals, and logs at most one a second.
#[derive(Debug, Default)]
pub struct Refusals {
    /// When the next line may be written.
    next_line_ms: AtomicU64,
    /// Refusals since the last line that had none of their own.
    unsaid_count: AtomicU64,
    /// In the order of [`LinkRefusal::ALL`].
    counts: [AtomicU64; LinkRefusal::ALL.len()],
    said: Mutex<LoggedRejections>,
}

impl Refusals {
    /// Counts one that is logged elsewhere.
    pub fn count(&self, refusal: LinkRefusal) {
        metrics::counter!(names::LINK_REFUSED_TOTAL, "reason" => refusal.word()).increment(1);
        self.counts[refusal as usize - 1].fetch_add(1, Ordering::Relaxed);
    }

    /// How often this node refused for a reason.
    #[must_use]
    pub fn count_of(&self, refusal: LinkRefusal) -> u64 {
        self.counts[refusal as usize - 1].load(Ordering::Relaxed)
    }

    /// Whether it is time to say that this is the matter with a node, be it another one or this one.
    pub fn is_news(&self, node: NodeId, refusal: LinkRefusal) -> bool {
        self.said.lock().unwrap_or_else(PoisonError::into_inner).is_news(node, refusal, clock::monotonic())
    }

    /// This node refused a peer.
    pub fn refused(&self, peer: SocketAddr, refusal: LinkRefusal) {
        self.count(refusal);
        // Whoever has found it out says so, by the name of the node.
        if refusal.is_about_the_node() {
            return;
        }
        let now_ms = clock::monotonic_ms();
        let next_ms = self.next_line_ms.load(Ordering::Relaxed);
        let is_mine = now_ms >= next_ms
            && self.next_line_ms.compare_exchange(next_ms, now_ms + LINE_EVERY_MS, Ordering::Relaxed, Ordering::Relaxed).is_ok();
        if is_mine {
            let unsaid = self.unsaid_count.swap(0, Ordering::Relaxed);
            warn!(%peer, reason = refusal.word(), why = %refusal, unsaid, "a peer was refused");
        } else {
            self.unsaid_count.fetch_add(1, Ordering::Relaxed);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_known_by_its_number() {
        for refusal in LinkRefusal::ALL {
            assert_eq!(LinkRefusal::of(refusal as u8), refusal);
        }
        assert_eq!(LinkRefusal::of(200), LinkRefusal::Broken);
    }

    #[test]
    fn what_is_the_matter_with_a_node_is_said_once_and_again_after_a_while() {
        let (mut said, start) = (LoggedRejections::default(), clock::monotonic());
        let mut is_news = |node, refusal, after| said.is_news(NodeId(node), refusal, start + after);
        assert!(is_news(1, LinkRefusal::Removed, Duration::ZERO));
        assert!(!is_news(1, LinkRefusal::Removed, QUIET / 2));
        assert!(is_news(2, LinkRefusal::Removed, QUIET / 2) && is_news(1, LinkRefusal::WrongUuid, QUIET / 2));
        assert!(is_news(1, LinkRefusal::Removed, QUIET) && !is_news(1, LinkRefusal::Removed, QUIET));
    }

    #[test]
    fn a_storm_of_refusals_is_counted_and_logged_once_a_second() {
        let refusals = Refusals::default();
        let peer = "127.0.0.1:9".parse().unwrap();
        for _ in 0..1_000 {
            refusals.refused(peer, LinkRefusal::Stranger);
        }
        assert!(refusals.unsaid_count.load(Ordering::Relaxed) >= 990);
        assert_eq!(refusals.count_of(LinkRefusal::Stranger), 1_000);
    }
}
