//! Checks the placement of replicas in runs with zones.

use std::collections::{BTreeMap, BTreeSet};

use engage::ledger::model::ids::ShardId;

use crate::plan::fault::MachineIndex;
use crate::plan::zones::{ZONE_COUNT, ZonePlan, zone_of};

/// Every shard must come to span all zones and then never span fewer. An edge node must never vote.
#[derive(Default)]
pub struct ZoneSpread {
    /// Whether each shard has spanned all zones.
    was_spread: BTreeMap<ShardId, bool>,
    violations: BTreeSet<String>,
    /// An operator has removed a node, which may weaken the spread.
    pub is_exempt: bool,
}

impl ZoneSpread {
    /// Checks a committed set of voters.
    pub fn check(&mut self, plan: &ZonePlan, shard: ShardId, voters: &[MachineIndex]) {
        let is_spread = voters.iter().map(|machine| zone_of(*machine)).collect::<BTreeSet<_>>().len() == ZONE_COUNT;
        let was_spread = self.was_spread.entry(shard).or_default();
        if *was_spread && !is_spread && !self.is_exempt {
            self.violations.insert(format!("shard {shard} lost its spread over the zones: its voters are at {voters:?}"));
        }
        *was_spread |= is_spread;
        if plan.edge.is_some_and(|edge| voters.contains(&edge)) {
            self.violations.insert(format!("the edge node votes in shard {shard}"));
        }
    }

    /// Returns the violations at the end of a run.
    pub fn violations(&self) -> impl Iterator<Item = String> {
        let never = self.was_spread.iter().filter(|(_, was_spread)| !**was_spread && !self.is_exempt);
        never.map(|(shard, _)| format!("shard {shard} never spanned all zones")).chain(self.violations.iter().cloned())
    }
}
