//! The network faults that are currently active.

use std::collections::{BTreeMap, BTreeSet};

/// All keys are machine indexes, not node IDs.
#[derive(Default)]
pub struct NetFaults {
    /// Blocked directions, as `(from, to)`.
    pub cuts: Vec<(usize, usize)>,
    /// Paused machines, which send nothing.
    pub paused: BTreeSet<usize>,
    /// The average extra latency, in microseconds.
    pub delays: BTreeMap<usize, u64>,
    /// The chance per thousand that a message breaks its link.
    pub losses: BTreeMap<usize, u32>,
}

impl NetFaults {
    pub fn is_silent(&self, from: usize, to: usize) -> bool {
        self.paused.contains(&from) || self.cuts.contains(&(from, to))
    }
}
