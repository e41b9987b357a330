//! Tracks the active faults, and whether they leave every shard a quorum.

use std::collections::BTreeSet;

use engage::tools::history::record::Fault;

use crate::fault_kind::FaultKind;
use crate::scenario::HOST_COUNT;
use crate::support::network::NodeIndex;

#[derive(Default)]
pub struct ActiveFaults {
    pub down: BTreeSet<NodeIndex>,
    /// The nodes in `down` whose disks were wiped.
    pub wiped: BTreeSet<NodeIndex>,
    pub paused: BTreeSet<NodeIndex>,
    /// The cut links, as (from, to).
    pub cut: BTreeSet<(NodeIndex, NodeIndex)>,
    /// The history entries to record when the faults are healed.
    pub ends: Vec<(NodeIndex, Fault)>,
    pub quorum_loss_recorded: bool,
}

impl ActiveFaults {
    /// Adds a fault that is about to be injected. Only a partial cut uses `other`.
    pub fn add(&mut self, kind: FaultKind, (victim, other): (NodeIndex, NodeIndex), members: &[NodeIndex]) {
        // Include nodes that are about to join or leave.
        let others = (0..HOST_COUNT).filter(|index| *index != victim);
        match kind {
            FaultKind::Kill | FaultKind::BrokenDisk => {
                self.down.insert(victim);
            }
            FaultKind::KillAll => self.down.extend(members),
            FaultKind::Wipe => {
                self.down.insert(victim);
                self.wiped.insert(victim);
            }
            FaultKind::Pause => {
                self.paused.insert(victim);
            }
            FaultKind::Cut => self.cut.extend(others.flat_map(|other| [(victim, other), (other, victim)])),
            FaultKind::CutIn => self.cut.extend(others.map(|other| (other, victim))),
            FaultKind::CutOut => self.cut.extend(others.map(|other| (victim, other))),
            FaultKind::PartialCut => self.cut.extend([(victim, other), (other, victim)]),
            FaultKind::Stutter
            | FaultKind::CutClients
            | FaultKind::Loss
            | FaultKind::Throttle
            | FaultKind::ClockJump
            | FaultKind::SlowDisk => {}
        }
    }

    /// Returns whether all members except at most one are up and connected. Any three replicas then have a quorum.
    pub fn has_quorum(&self, members: &[NodeIndex]) -> bool {
        let is_up = |index: &NodeIndex| !self.down.contains(index) && !self.paused.contains(index);
        let agree = |group: &[NodeIndex]| {
            let pairs = group.iter().flat_map(|from| group.iter().map(move |to| (*from, *to)));
            group.iter().all(is_up) && pairs.into_iter().all(|pair| !self.cut.contains(&pair))
        };
        let without = |missing: NodeIndex| members.iter().copied().filter(|index| *index != missing).collect::<Vec<_>>();
        agree(members) || members.iter().any(|missing| agree(&without(*missing)))
    }
}

#[test]
fn quorum_survives_one_fault_but_not_two() {
    let members = [0, 1, 2];
    for kind in
        [FaultKind::Kill, FaultKind::Pause, FaultKind::Cut, FaultKind::CutIn, FaultKind::CutOut, FaultKind::PartialCut, FaultKind::Wipe]
    {
        let mut active = ActiveFaults::default();
        active.add(kind, (0, 1), &members);
        assert!(active.has_quorum(&members), "{kind:?}");
        active.add(FaultKind::Kill, (2, 1), &members);
        assert!(!active.has_quorum(&members), "{kind:?} and a kill");
    }
    let mut active = ActiveFaults::default();
    active.add(FaultKind::KillAll, (0, 1), &members);
    assert!(!active.has_quorum(&members));
}
