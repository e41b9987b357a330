//! Decides from an owner's reports whether a shard has a replica that is behind.
//!
//! A lag in entries gives neither the size of a backlog nor the speed of the link. This module measures time instead:
//! how long the slowest replica takes to reach an index that the owner has applied.

use super::catch_up::IN_FLIGHT_LAG;
use super::heartbeat::Owned;

/// Spans two reports, which are up to a second apart.
const DELAY_MAX_MS: u64 = 2_500;

#[derive(Clone, Copy, Debug)]
pub(super) struct LagWatch {
    term: u64,
    /// The owner had applied this index at `since_ms`.
    target_index: u64,
    since_ms: u64,
    pub is_behind: bool,
}

impl LagWatch {
    pub fn new(report: &Owned, now_ms: u64) -> LagWatch {
        LagWatch { term: report.term, target_index: report.applied_index, since_ms: now_ms, is_behind: false }
    }

    pub fn observe(&mut self, report: &Owned, now_ms: u64) {
        if report.term < self.term {
            return;
        }
        self.term = report.term;
        let lag = report.members.lags.values().copied().max().unwrap_or(0);
        let is_late = now_ms.saturating_sub(self.since_ms) > DELAY_MAX_MS;
        if report.applied_index.saturating_sub(lag) < self.target_index {
            self.is_behind |= is_late;
        } else {
            // A late replica stays behind until it also has the entries that were added meanwhile.
            *self = LagWatch { is_behind: is_late && lag > IN_FLIGHT_LAG, ..LagWatch::new(report, now_ms) };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::interfaces::peers::NodeId;

    /// Each report is a second, an applied index and a lag. Returns an `x` for each one that counts as behind.
    fn verdicts(reports: &[(u64, u64, u64)]) -> String {
        let mut watch = LagWatch::new(&Owned { applied_index: 100, ..Owned::default() }, 0);
        let observe = |&(second, applied_index, lag): &(u64, u64, u64)| {
            let mut report = Owned { applied_index, ..Owned::default() };
            report.members.lags = [(NodeId(2), 0), (NodeId(3), lag)].into();
            watch.observe(&report, second * 1_000);
            if watch.is_behind { 'x' } else { '.' }
        };
        reports.iter().map(observe).collect()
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
