//! Decides which nodes have been unreachable for `cluster.replace_after`.
//!
//! Every node keeps this record, so a new leader of the metadata group continues from its own observations. It is not
//! persisted: after a restart, the wait begins again.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::interfaces::peers::NodeId;

/// How long each member has been absent.
#[derive(Debug, Default)]
pub(super) struct Absences {
    /// Zero turns replacement off.
    replace_after: Duration,
    absent_since: BTreeMap<NodeId, Instant>,
    /// When each node that is on probation was last absent.
    probation_since: BTreeMap<NodeId, Instant>,
}

impl Absences {
    pub(super) fn new(replace_after: Duration) -> Absences {
        Absences { replace_after, ..Absences::default() }
    }

    /// Records which members are absent now.
    pub(super) fn observe(&mut self, absent: &BTreeSet<NodeId>, now: Instant) {
        for node in self.failed(now) {
            self.probation_since.insert(node, now);
        }
        self.absent_since.retain(|node, _| absent.contains(node));
        for node in absent {
            self.absent_since.entry(*node).or_insert(now);
            self.probation_since.entry(*node).and_modify(|since| *since = now);
        }
        self.probation_since.retain(|_, since| now.saturating_duration_since(*since) < self.replace_after);
    }

    /// Restarts every wait. A node that is cut off from the quorum cannot tell which other nodes are running.
    pub(super) fn restart(&mut self) {
        self.absent_since.clear();
    }

    /// Returns the nodes that have been absent for `replace_after` without interruption.
    pub(super) fn failed(&self, now: Instant) -> BTreeSet<NodeId> {
        let is_over = |since: Instant| !self.replace_after.is_zero() && now.saturating_duration_since(since) >= self.replace_after;
        self.absent_since.iter().filter(|(_, since)| is_over(**since)).map(|(node, _)| *node).collect()
    }

    /// Returns the nodes that failed and have not been back for `replace_after` yet. They get no new replicas, because
    /// they may fail again, and because the rest of their zone may be about to return with its data.
    pub(super) fn on_probation(&self) -> impl Iterator<Item = NodeId> {
        self.probation_since.keys().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::util::clock;

    const NODE: NodeId = NodeId(2);

    /// Observes one node every second, absent at each `-`. Returns `F` while it is failed and `p` while on probation.
    fn states(replace_after_s: u64, presence: &str) -> String {
        let (mut absences, start) = (Absences::new(Duration::from_secs(replace_after_s)), clock::monotonic());
        let state = |(second, presence): (usize, char)| {
            let now = start + Duration::from_secs(second as u64);
            absences.observe(&(presence == '-').then_some(NODE).into_iter().collect(), now);
            match (absences.failed(now).contains(&NODE), absences.on_probation().any(|node| node == NODE)) {
                (true, _) => 'F',
                (false, true) => 'p',
                (false, false) => '.',
            }
        };
        presence.chars().enumerate().map(state).collect()
    }

    #[test]
    fn node_fails_only_after_an_uninterrupted_absence() {
        assert_eq!(states(4, "+---+---+------"), ".............FF");
        assert_eq!(states(0, "+--------+"), "..........");
    }

    #[test]
    fn probation_restarts_when_the_node_flaps() {
        assert_eq!(states(3, "----++++"), "...Fppp.");
        assert_eq!(states(3, "----++-++++"), "...Fppppp..");
    }
}
