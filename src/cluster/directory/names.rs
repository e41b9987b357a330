//! Maps edge IDs to node names. Ended runs are kept, because a leased device can still refer to one.

use std::collections::{BTreeMap, VecDeque};

use crate::ledger::model::ids::EdgeId;

/// Number of runs kept. The oldest is evicted first.
const RUNS_MAX: usize = 1_024;

/// The node name of each run.
#[derive(Debug, Default)]
pub(crate) struct EdgeNames {
    names: BTreeMap<EdgeId, String>,
    /// Oldest first. Invariant: the keys of `names`, each once.
    order: VecDeque<EdgeId>,
}

impl EdgeNames {
    /// Records the name of a run.
    pub fn record(&mut self, run: EdgeId, name: &str) {
        match self.names.get_mut(&run) {
            Some(known) if known == name => {}
            Some(known) => name.clone_into(known),
            None => {
                self.names.insert(run, name.to_owned());
                self.order.push_back(run);
                if self.order.len() > RUNS_MAX
                    && let Some(oldest) = self.order.pop_front()
                {
                    self.names.remove(&oldest);
                }
            }
        }
    }

    /// Returns the name of the node that runs or ran as this edge.
    pub fn of(&self, run: EdgeId) -> Option<String> {
        self.names.get(&run).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_runs_are_evicted() {
        let mut names = EdgeNames::default();
        for run in 0..=RUNS_MAX as u64 {
            names.record(EdgeId(run), "n1");
        }
        names.record(EdgeId(7), "n7");
        assert_eq!((names.of(EdgeId(0)), names.of(EdgeId(7))), (None, Some("n7".to_owned())));
        assert_eq!((names.names.len(), names.order.len()), (RUNS_MAX, RUNS_MAX));
    }
}
