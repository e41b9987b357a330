//! The kinds of fault that chaos tests inject. `injector.rs` implements them.

use engage::tools::history::record::Fault;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultKind {
    /// A node is killed, and later restarted with its data.
    Kill,
    /// All nodes are killed together.
    KillAll,
    /// A node is paused.
    Pause,
    /// A node is paused briefly many times.
    Stutter,
    /// A node is partitioned from the others in both directions.
    Cut,
    /// A node receives nothing from the others.
    CutIn,
    /// The others receive nothing from a node.
    CutOut,
    /// Two nodes are partitioned from each other, but the others reach both.
    PartialCut,
    /// A node is partitioned from its clients.
    CutClients,
    /// Packets from and to a node are lost.
    Loss,
    /// A node's outbound bandwidth is limited, so its packets queue.
    Throttle,
    /// A node is killed and its disk is wiped. It rejoins as a new node.
    Wipe,
    /// A node's wall clock jumps or drifts.
    ClockJump,
    /// A node's disk is slow.
    SlowDisk,
    /// Every sync on a node fails. The node exits, and is restarted once its disk works again.
    BrokenDisk,
}

impl FaultKind {
    /// Returns the name used in reports.
    pub fn name(self) -> &'static str {
        match self {
            FaultKind::Kill => "kill",
            FaultKind::KillAll => "kill-all",
            FaultKind::Pause => "pause",
            FaultKind::Stutter => "stutter",
            FaultKind::Cut => "cut",
            FaultKind::CutIn => "cut-in",
            FaultKind::CutOut => "cut-out",
            FaultKind::PartialCut => "partial-cut",
            FaultKind::CutClients => "cut-clients",
            FaultKind::Loss => "loss",
            FaultKind::Throttle => "narrow",
            FaultKind::Wipe => "wipe",
            FaultKind::ClockJump => "clock-jump",
            FaultKind::SlowDisk => "slow-disk",
            FaultKind::BrokenDisk => "broken-disk",
        }
    }

    /// Returns the history entries that mark the fault's start and end. The checker tolerates client errors between
    /// them. A clock jump excuses no errors.
    pub fn in_history(self) -> &'static [(Fault, Option<Fault>)] {
        match self {
            FaultKind::Kill | FaultKind::KillAll | FaultKind::BrokenDisk => &[(Fault::Kill, Some(Fault::Start))],
            FaultKind::Wipe => &[(Fault::Wipe, Some(Fault::Start))],
            FaultKind::Pause => &[(Fault::Pause, Some(Fault::Resume))],
            // Nodes that wait for the stuttering node are delayed too.
            FaultKind::Stutter => &[(Fault::Pause, Some(Fault::Resume)), (Fault::Delay, Some(Fault::Heal))],
            FaultKind::Cut | FaultKind::CutClients => &[(Fault::Cut, Some(Fault::Heal))],
            FaultKind::CutIn | FaultKind::CutOut => &[(Fault::CutOneWay, Some(Fault::Heal))],
            FaultKind::PartialCut => &[(Fault::PartialCut, Some(Fault::Heal))],
            FaultKind::Loss => &[(Fault::Loss, Some(Fault::Heal))],
            FaultKind::Throttle => &[(Fault::Delay, Some(Fault::Heal))],
            FaultKind::SlowDisk => &[(Fault::SlowDisk, Some(Fault::Heal))],
            FaultKind::ClockJump => &[(Fault::ClockJump, None)],
        }
    }

    pub fn needs_namespaces(self) -> bool {
        use FaultKind::{Cut, CutClients, CutIn, CutOut, Loss, PartialCut, Throttle};
        matches!(self, Cut | CutIn | CutOut | PartialCut | CutClients | Loss | Throttle)
    }

    pub fn needs_disks(self) -> bool {
        matches!(self, FaultKind::SlowDisk | FaultKind::BrokenDisk)
    }

    /// Returns whether the fault affects every node, so that no other fault can overlap it.
    pub fn is_exclusive(self) -> bool {
        self == FaultKind::KillAll
    }
}
