//! Decides from an owner's reports which replicas of a shard are behind, and whether its commits have stopped.
//!
//! A lag in entries gives neither the size of a backlog nor the speed of the link. This module measures time instead:
//! how long each replica takes to reach an index that the owner has applied.

use std::collections::{BTreeMap, BTreeSet};

use super::catch_up::IN_FLIGHT_LAG;
use super::heartbeat::Owned;
use crate::interfaces::peers::NodeId;

/// Spans two reports, which are up to a second apart.
const DELAY_MAX_MS: u64 = 2_500;

/// The replicas of a shard that lack entries which were applied seconds ago.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ShardLag {
    pub behind: BTreeSet<NodeId>,
    /// Whether the owner has applied nothing for seconds. The shard is then idle, or its quorum waits for a replica.
    pub is_at_standstill: bool,
}

/// Follows the reports on one shard.
#[derive(Clone, Debug)]
pub(super) struct LagWatch {
    term: u64,
    /// The owner first reported this index at `applied_at_ms`.
    applied_index: u64,
    applied_at_ms: u64,
    is_at_standstill: bool,
    replicas: BTreeMap<NodeId, ReplicaWatch>,
}

#[derive(Clone, Copy, Debug)]
struct ReplicaWatch {
    /// The owner had applied this index at `since_ms`.
    target_index: u64,
    since_ms: u64,
    is_behind: bool,
}

impl LagWatch {
    pub fn new(report: &Owned, now_ms: u64) -> LagWatch {
        let replicas = report.members.lags.keys().map(|node| (*node, ReplicaWatch::new(report.applied_index, now_ms))).collect();
        LagWatch { term: report.term, applied_index: report.applied_index, applied_at_ms: now_ms, is_at_standstill: false, replicas }
    }

    pub fn observe(&mut self, report: &Owned, now_ms: u64) {
        if report.term < self.term {
            return;
        }
        self.term = report.term;
        if report.applied_index != self.applied_index {
            self.applied_index = report.applied_index;
            self.applied_at_ms = now_ms;
        }
        self.is_at_standstill = now_ms.saturating_sub(self.applied_at_ms) > DELAY_MAX_MS;
        self.replicas.retain(|node, _| report.members.lags.contains_key(node));
        for (node, lag) in &report.members.lags {
            let replica = self.replicas.entry(*node).or_insert_with(|| ReplicaWatch::new(report.applied_index, now_ms));
            replica.observe(report.applied_index, *lag, now_ms);
        }
    }

    pub fn lag(&self) -> ShardLag {
        let behind = self.replicas.iter().filter(|(_, replica)| replica.is_behind).map(|(node, _)| *node).collect();
        ShardLag { behind, is_at_standstill: self.is_at_standstill }
    }
}

impl ReplicaWatch {
    fn new(applied_index: u64, now_ms: u64) -> ReplicaWatch {
        ReplicaWatch { target_index: applied_index, since_ms: now_ms, is_behind: false }
    }

    fn observe(&mut self, applied_index: u64, lag: u64, now_ms: u64) {
        let is_late = now_ms.saturating_sub(self.since_ms) > DELAY_MAX_MS;
        if applied_index.saturating_sub(lag) < self.target_index {
            self.is_behind |= is_late;
        } else {
            // A late replica stays behind until it also has the entries that were added meanwhile.
            *self = ReplicaWatch { is_behind: is_late && lag > IN_FLIGHT_LAG, ..ReplicaWatch::new(applied_index, now_ms) };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a report in which node 3 has this lag, and node 2 has none.
    fn report(applied_index: u64, lag: u64) -> Owned {
        let mut report = Owned { applied_index, ..Owned::default() };
        report.members.lags = [(NodeId(2), 0), (NodeId(3), lag)].into();
        report
    }

    /// Each report is a second, an applied index and a lag. Returns an `x` for each one that counts as behind.
    fn verdicts(reports: &[(u64, u64, u64)]) -> String {
        let mut watch = LagWatch::new(&report(100, 0), 0);
        let observe = |&(second, applied_index, lag): &(u64, u64, u64)| {
            watch.observe(&report(applied_index, lag), second * 1_000);
            assert!(!watch.lag().behind.contains(&NodeId(2)));
            if watch.lag().behind.contains(&NodeId(3)) { 'x' } else { '.' }
        };
        reports.iter().map(observe).collect()
    }

    #[test]
    fn standstill_ends_with_the_next_commit() {
        let mut watch = LagWatch::new(&report(100, 0), 0);
        for (second, applied_index, expected) in [(2, 100, false), (3, 100, true), (4, 101, false), (6, 101, false)] {
            watch.observe(&report(applied_index, 20), second * 1_000);
            assert_eq!(watch.lag().is_at_standstill, expected, "second {second}");
        }
    }

    #[test]
    fn steady_load_is_not_behind() {
        assert_eq!(verdicts(&[(1, 600, 300), (2, 1_100, 300), (3, 1_600, 300), (4, 2_100, 300)]), "....");
        assert_eq!(verdicts(&[(1, 100, 1), (2, 101, 1), (3, 102, 2), (4, 104, 1)]), "....", "uncommitted entries count as lag");
    }

    #[test]
    fn short_backlog_is_behind_until_it_has_arrived() {
        assert_eq!(verdicts(&[(1, 130, 30), (2, 130, 25), (4, 130, 20), (9, 150, 20), (10, 152, 10), (11, 154, 2)]), "..xxx.");
    }

    #[test]
    fn first_report_after_a_partition_shows_the_backlog() {
        assert_eq!(verdicts(&[(60, 130, 30), (61, 130, 0)]), "x.");
    }
}
