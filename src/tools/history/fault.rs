//! Faults injected during a run. They are all that the checker knows about the nodes.

use serde::{Deserialize, Serialize};

/// The start or end of a fault on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    /// The process is killed.
    Kill,
    /// The process is suspended.
    Pause,
    /// The process resumes after a pause.
    Resume,
    /// The node is asked to shut down.
    Stop,
    /// The node has restarted or joined, and is ready.
    Start,
    /// The node is asked to hand over its leadership and connections.
    Drain,
    /// The node is partitioned from some or all of the others.
    Cut,
    /// The node is partitioned from the others in one direction.
    CutOneWay,
    /// The node is partitioned from some of the others, which can still reach each other.
    PartialCut,
    /// The node's partition, delay, loss or slow disk ends.
    Heal,
    /// The cluster is about to lose its quorum. Recorded for the node `all`.
    NoMajority,
    /// The cluster has a quorum again.
    Majority,
    /// The node's wall clock jumps. This must not affect any guarantee (G6), so it excuses nothing.
    ClockJump,
    /// The process is killed and its data is deleted.
    Wipe,
    /// A new node joins the cluster.
    Join,
    /// The node is permanently removed from the cluster.
    Remove,
    /// The node's links are slow.
    Delay,
    /// The node's links lose messages or connections.
    Loss,
    /// The node's disk is slow.
    SlowDisk,
    /// All client connections of the node are broken. This fault has no duration.
    DropClients,
}

impl Fault {
    /// Every variant.
    pub const ALL: [Fault; 20] = [
        Fault::Kill,
        Fault::Pause,
        Fault::Resume,
        Fault::Stop,
        Fault::Start,
        Fault::Drain,
        Fault::Cut,
        Fault::CutOneWay,
        Fault::PartialCut,
        Fault::Heal,
        Fault::NoMajority,
        Fault::Majority,
        Fault::ClockJump,
        Fault::Wipe,
        Fault::Join,
        Fault::Remove,
        Fault::Delay,
        Fault::Loss,
        Fault::SlowDisk,
        Fault::DropClients,
    ];

    /// Returns the faults that this entry ends.
    #[must_use]
    pub fn ends(self) -> &'static [Fault] {
        match self {
            Fault::Resume => &[Fault::Pause],
            Fault::Start => &[Fault::Kill, Fault::Wipe, Fault::Pause, Fault::Stop, Fault::Drain, Fault::Join, Fault::Remove],
            Fault::Heal => &[Fault::Cut, Fault::CutOneWay, Fault::PartialCut, Fault::Delay, Fault::Loss, Fault::SlowDisk],
            Fault::Majority => &[Fault::NoMajority],
            _ => &[],
        }
    }

    /// Returns whether links between nodes may break and lose messages. A link that is too slow counts as broken.
    #[must_use]
    pub(crate) fn breaks_links(self) -> bool {
        self.silences() || matches!(self, Fault::Loss | Fault::Delay | Fault::Stop)
    }

    /// Returns whether links between running nodes may break repeatedly.
    #[must_use]
    pub(crate) fn shakes_links(self) -> bool {
        matches!(self, Fault::Loss | Fault::Delay)
    }

    /// Returns whether the node may be unable to reach the owners on behalf of its clients.
    #[must_use]
    pub(crate) fn silences(self) -> bool {
        matches!(self, Fault::Kill | Fault::Wipe | Fault::Pause | Fault::Cut | Fault::CutOneWay | Fault::PartialCut)
    }

    /// Returns whether the node disconnects its clients.
    #[must_use]
    pub(crate) fn sends_away(self) -> bool {
        matches!(self, Fault::Stop | Fault::Drain | Fault::Remove)
    }

    /// Returns whether the fault can slow down clients on any node.
    #[must_use]
    pub(crate) fn slows(self) -> bool {
        matches!(self, Fault::Delay | Fault::Loss | Fault::SlowDisk)
    }

    /// Returns whether the fault has no duration.
    #[must_use]
    pub(crate) fn is_momentary(self) -> bool {
        matches!(self, Fault::DropClients)
    }

    /// Returns whether the fault must have no effect on clients.
    #[must_use]
    pub(crate) fn is_harmless(self) -> bool {
        matches!(self, Fault::ClockJump)
    }
}
