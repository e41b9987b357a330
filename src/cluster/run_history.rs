//! The runs that have written to this node's disk.
//!
//! A rolled-back disk can run until its sync count overtakes the count that its peers remember. But the sync with that
//! number then belongs to another run than the one that the peers saw.

use serde::{Deserialize, Serialize};

use super::known_disks::DiskState;
use crate::ledger::model::ids::EdgeId;

/// Older runs are dropped. A peer that saw none of the remaining runs can only compare sync counts.
const RUNS_MAX: usize = 1_000;

/// The latest runs of one disk, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RunHistory(Vec<RunStart>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct RunStart {
    run: EdgeId,
    /// The sync count at the start of the run.
    began_at: u64,
}

impl RunHistory {
    /// Appends a run. Drops the runs that began later, which remain if only the log was rolled back.
    pub fn add(&mut self, run: EdgeId, began_at: u64) {
        self.0.retain(|earlier| earlier.began_at < began_at);
        self.0.push(RunStart { run, began_at });
        self.0.drain(..self.0.len().saturating_sub(RUNS_MAX));
    }

    /// Whether the sync that a peer saw belongs to another run on this disk.
    #[must_use]
    pub fn contradicts(&self, seen: DiskState) -> bool {
        self.0.iter().rfind(|start| start.began_at <= seen.sync_count).is_some_and(|start| start.run != seen.run)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn history(starts: impl IntoIterator<Item = (u64, u64)>) -> RunHistory {
        let mut history = RunHistory::default();
        starts.into_iter().for_each(|(run, began_at)| history.add(EdgeId(run), began_at));
        history
    }

    fn seen(run: u64, sync_count: u64) -> DiskState {
        DiskState { run: EdgeId(run), began_at: 1, sync_count }
    }

    #[test]
    fn restarts_agree_with_every_earlier_report() {
        let disk = history([(1, 1), (2, 61), (3, 62), (4, 90)]);
        for (run, sync_count) in [(1, 1), (1, 60), (2, 61), (3, 89), (4, 500)] {
            assert!(!disk.contradicts(seen(run, sync_count)), "run {run} at {sync_count}");
        }
    }

    #[test]
    fn copy_that_overtook_its_original_is_contradicted() {
        // The copy was taken at sync 10, and then ran twice.
        let copy = history([(1, 1), (8, 11), (9, 400)]);
        assert!(copy.contradicts(seen(1, 11)), "the original continued its run");
        assert!(copy.contradicts(seen(2, 200)), "the original restarted");
        assert!(!copy.contradicts(seen(1, 10)));
    }

    #[test]
    fn rolled_back_log_drops_later_runs() {
        assert!(history([(1, 1), (2, 61), (3, 40)]).contradicts(seen(2, 70)));
    }

    #[test]
    fn dropped_runs_contradict_nothing() {
        let disk = history((1..=RUNS_MAX as u64 + 1).map(|run| (run, 10 * run)));
        assert!(!disk.contradicts(seen(7, 15)) && disk.contradicts(seen(7, 25)));
    }
}
