//! The problems that nodes report about themselves, such as a stalled disk.
//!
//! A node repeats its list to its peers while the list is not empty, so a healthy cluster sends nothing. A list expires
//! unless it is repeated, which covers lost messages and restarts.

use std::collections::BTreeMap;
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use bytes::Bytes;
use tracing::debug;

use super::Directory;
use crate::cluster::format;
use crate::interfaces::health::{HealthProblem, codes};
use crate::interfaces::peers::{Lane, NodeId, PeerResponder, Peers, Serve, Service};
use crate::util::clock;

const REPEAT_INTERVAL: Duration = Duration::from_secs(1);
const EXPIRES_AFTER_MS: u64 = 5_000;

/// A node's latest list, which is never empty.
pub(super) struct Reported {
    problems: Vec<HealthProblem>,
    at_ms: u64,
}

impl Directory {
    /// Replaces the problems of this node.
    pub(crate) fn report_problems(&self, problems: Vec<HealthProblem>) {
        let before = self.problems_of(self.parts.me);
        let has_changed = !before.iter().map(|problem| &problem.code).eq(problems.iter().map(|problem| &problem.code));
        self.record_problems(self.parts.me, problems, clock::monotonic_ms());
        if has_changed {
            self.spread_news();
        }
    }

    pub(crate) fn record_problems(&self, node: NodeId, problems: Vec<HealthProblem>, at_ms: u64) {
        let mut all = self.reported();
        all.retain(|other, reported| *other != node && self.is_current(*other, reported, at_ms));
        all.extend((!problems.is_empty()).then_some((node, Reported { problems, at_ms })));
    }

    /// Returns the problems that a node currently reports.
    #[must_use]
    pub(crate) fn problems_of(&self, node: NodeId) -> Vec<HealthProblem> {
        let all = self.reported();
        let reported = all.get(&node).filter(|reported| self.is_current(node, reported, clock::monotonic_ms()));
        reported.map(|reported| reported.problems.clone()).unwrap_or_default()
    }

    /// Whether a node reports a stalled disk, in which case it counts towards no quorum.
    #[must_use]
    pub fn is_stalled(&self, node: NodeId) -> bool {
        self.problems_of(node).iter().any(|problem| problem.code == codes::DISK_STALLED)
    }

    pub(crate) fn has_lagging_lane(&self, node: NodeId) -> bool {
        self.problems_of(node).iter().any(|problem| problem.code == codes::LANE_LAGGING)
    }

    /// Whether a node reports a problem that makes it unfit to lead.
    #[must_use]
    pub(crate) fn should_not_lead(&self, node: NodeId) -> bool {
        self.problems_of(node).iter().any(HealthProblem::prevents_leading)
    }

    fn is_current(&self, node: NodeId, reported: &Reported, now_ms: u64) -> bool {
        node == self.parts.me || now_ms.saturating_sub(reported.at_ms) < EXPIRES_AFTER_MS
    }

    fn reported(&self) -> MutexGuard<'_, BTreeMap<NodeId, Reported>> {
        self.problems.lock().expect("lock is not poisoned")
    }
}

/// Sends this node's problems and serves [`Service::Problems`].
pub(crate) struct ProblemExchange {
    pub directory: Arc<Directory>,
    pub peers: Arc<dyn Peers>,
}

impl ProblemExchange {
    /// Sends reports until dropped.
    pub async fn run(self: Arc<Self>) {
        let (mut news, mut had_problems) = (self.directory.news(), false);
        loop {
            news.mark_unchanged();
            let problems = self.directory.problems_of(self.directory.node());
            if had_problems || !problems.is_empty() {
                let body = format::encode(&problems);
                for node in self.directory.linked() {
                    // If sending fails, the next report or the expiry corrects the peer's list.
                    let _ = self.peers.tell(node, Lane::Raft, Service::Problems, body.clone());
                }
            }
            had_problems = !problems.is_empty();
            tokio::select! {
                biased;
                Ok(()) = news.changed() => {}
                () = tokio::time::sleep(REPEAT_INTERVAL) => {}
            }
        }
    }
}

impl Serve for ProblemExchange {
    fn told(&self, from: NodeId, body: Bytes) {
        match format::decode(&body) {
            Ok(problems) => self.directory.record_problems(from, problems, clock::monotonic_ms()),
            Err(error) => debug!(node = from.0, %error, "failed to decode problem report"),
        }
    }

    fn asked(&self, from: NodeId, _body: Bytes, _responder: PeerResponder) {
        debug!(node = from.0, "dropped request to the problem service");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::testing::{directory, meta_of};

    #[test]
    fn report_of_a_peer_expires_unless_repeated() {
        let directory = directory(1, &meta_of(3));
        let (stalled, now_ms) = (vec![HealthProblem::new(codes::DISK_STALLED, "")], clock::monotonic_ms());
        directory.report_problems(stalled.clone());
        directory.record_problems(NodeId(2), stalled.clone(), now_ms);
        directory.record_problems(NodeId(3), stalled, now_ms + 2 * EXPIRES_AFTER_MS);
        assert_eq!([1, 2, 3].map(|node| directory.should_not_lead(NodeId(node))), [true, false, true]);
    }
}
