//! The fault types. The fault injector implements them.

use std::fmt;

use serde::Serialize;

/// Identifies a machine. The initial machines are `0..nodes`, and each `Join` adds the next one.
///
/// A machine that restarts without its data runs a new node. That happens after a `Wipe`, and after any restart with
/// `memory` storage. A machine whose node was removed stays off.
pub type MachineIndex = usize;

/// A fault and its start time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct TimedFault {
    pub at_ms: u64,
    pub fault: Fault,
}

impl TimedFault {
    /// Returns the end time. An instantaneous fault ends when it starts.
    #[must_use]
    pub fn ends_ms(&self) -> u64 {
        self.at_ms + self.fault.length_ms()
    }
}

/// The traffic of a node that is blocked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Direction {
    /// The node can send but not receive.
    In,
    /// The node can receive but not send.
    Out,
    Both,
}

/// A fault. Durations are in virtual milliseconds, and every fault heals automatically.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Fault {
    /// Kills the node and restarts it after `down_ms`. Unsynced writes survive if `keeps_unsynced` is set (a process
    /// crash), and are lost otherwise (a power loss).
    Crash { node: MachineIndex, down_ms: u64, keeps_unsynced: bool },
    /// Crashes all nodes at the same time.
    CrashAll { down_ms: u64, keeps_unsynced: bool },
    /// Freezes the node. Its clocks catch up when it resumes.
    Pause { node: MachineIndex, ms: u64 },
    /// Blocks traffic from `from` to `to`, but not in the other direction.
    Cut { from: MachineIndex, to: MachineIndex, ms: u64 },
    /// Blocks traffic between two nodes in both directions.
    CutBoth { a: MachineIndex, b: MachineIndex, ms: u64 },
    /// Partitions the cluster into `side` and the rest.
    Split { side: Vec<MachineIndex>, ms: u64 },
    /// Blocks all traffic between nodes, except to and from `bridge`.
    Partial { bridge: MachineIndex, ms: u64 },
    /// Cuts a node off from all other nodes.
    Isolate { node: MachineIndex, ms: u64, way: Direction },
    /// Adds between 0 and twice `delay_ms` of latency to a node's traffic.
    Delay { node: MachineIndex, ms: u64, delay_ms: u64 },
    /// Each message to or from the node breaks its link with a chance of `per_mille` in 1,000.
    Loss { node: MachineIndex, ms: u64, per_mille: u32 },
    /// Breaks the link between two nodes once. Messages in flight are lost.
    BreakLink { a: MachineIndex, b: MachineIndex },
    /// Drops all client connections of a node without a Close frame.
    DropClients { node: MachineIndex },
    /// Makes each disk sync take `sync_ms`.
    SlowDisk { node: MachineIndex, ms: u64, sync_ms: u64 },
    /// Permanently shifts the node's wall clock. Its monotonic clock is unaffected.
    ClockJump { node: MachineIndex, by_ms: i64 },
    /// Adds a machine, whose node joins the cluster.
    Join,
    /// Drains the node's leaderships and connections. After `ms` the node is restarted, which ends the drain.
    Drain { node: MachineIndex, ms: u64 },
    /// Removes the node through the API. Its machine stays off.
    Remove { node: MachineIndex },
    /// Kills the node and erases its disk. After `down_ms`, the machine joins as a new node and the old node is
    /// removed.
    Wipe { node: MachineIndex, down_ms: u64 },
    /// Kills the node and restores its disk to the state of `age_ms` earlier. After `down_ms` the node restarts. The
    /// other members reject it, and the machine joins as a new node. A copy from before the first join instead runs
    /// alone for `down_ms`.
    RollBack { node: MachineIndex, age_ms: u64, down_ms: u64 },
    /// Runs a second process on a copy of the node's disk for `ms`.
    Twin { node: MachineIndex, ms: u64 },
    /// Gracefully restarts the nodes one by one, `each_ms` apart. Each stays down for `down_ms`.
    Rolling { down_ms: u64, each_ms: u64, nodes: usize },
    /// All nodes of a zone lose their power, or are cut off from the other zones.
    ZoneLoss { nodes: Vec<MachineIndex>, ms: u64, is_partition: bool },
    /// Breaks all links once. The re-attaches of holders then reach their owners only when the fault ends.
    SlowAttach { ms: u64 },
    /// Freezes the nodes at the same moment. After `ms` they resume in this order, `gap_ms` apart, and their clocks
    /// catch up.
    Stall { nodes: Vec<MachineIndex>, ms: u64, gap_ms: u64 },
}

/// The kind of a fault, for coverage counters and for `--only` and `--without`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub enum Kind {
    Crash,
    CrashAll,
    Pause,
    Cut,
    CutBoth,
    Split,
    Partial,
    Isolate,
    Delay,
    Loss,
    BreakLink,
    DropClients,
    SlowDisk,
    ClockJump,
    Join,
    Drain,
    Remove,
    Wipe,
    Rolling,
    RollBack,
    Twin,
    ZoneLoss,
    SlowAttach,
    Stall,
}

impl Kind {
    pub const ALL: [Kind; 24] = [
        Kind::Crash,
        Kind::CrashAll,
        Kind::Pause,
        Kind::Cut,
        Kind::CutBoth,
        Kind::Split,
        Kind::Partial,
        Kind::Isolate,
        Kind::Delay,
        Kind::Loss,
        Kind::BreakLink,
        Kind::DropClients,
        Kind::SlowDisk,
        Kind::ClockJump,
        Kind::Join,
        Kind::Drain,
        Kind::Remove,
        Kind::Wipe,
        Kind::Rolling,
        Kind::RollBack,
        Kind::Twin,
        Kind::ZoneLoss,
        Kind::SlowAttach,
        Kind::Stall,
    ];

    /// Returns the name of the coverage counter.
    #[must_use]
    pub fn counter(self) -> &'static str {
        match self {
            Kind::Crash => "fault_crash",
            Kind::CrashAll => "fault_crash_all",
            Kind::Pause => "fault_pause",
            Kind::Cut => "fault_cut",
            Kind::CutBoth => "fault_cut_both",
            Kind::Split => "fault_split",
            Kind::Partial => "fault_partial",
            Kind::Isolate => "fault_isolate",
            Kind::Delay => "fault_delay",
            Kind::Loss => "fault_loss",
            Kind::BreakLink => "fault_break_link",
            Kind::DropClients => "fault_drop_clients",
            Kind::SlowDisk => "fault_slow_disk",
            Kind::ClockJump => "fault_clock_jump",
            Kind::Join => "fault_join",
            Kind::Drain => "fault_drain",
            Kind::Remove => "fault_remove",
            Kind::Wipe => "fault_wipe",
            Kind::Rolling => "fault_rolling",
            Kind::RollBack => "fault_roll_back",
            Kind::Twin => "fault_twin",
            Kind::ZoneLoss => "fault_zone_loss",
            Kind::SlowAttach => "fault_slow_attach",
            Kind::Stall => "fault_stall",
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.counter().trim_start_matches("fault_"))
    }
}

impl Fault {
    #[must_use]
    pub fn kind(&self) -> Kind {
        match self {
            Fault::Crash { .. } => Kind::Crash,
            Fault::CrashAll { .. } => Kind::CrashAll,
            Fault::Pause { .. } => Kind::Pause,
            Fault::Cut { .. } => Kind::Cut,
            Fault::CutBoth { .. } => Kind::CutBoth,
            Fault::Split { .. } => Kind::Split,
            Fault::Partial { .. } => Kind::Partial,
            Fault::Isolate { .. } => Kind::Isolate,
            Fault::Delay { .. } => Kind::Delay,
            Fault::Loss { .. } => Kind::Loss,
            Fault::BreakLink { .. } => Kind::BreakLink,
            Fault::DropClients { .. } => Kind::DropClients,
            Fault::SlowDisk { .. } => Kind::SlowDisk,
            Fault::ClockJump { .. } => Kind::ClockJump,
            Fault::Join => Kind::Join,
            Fault::Drain { .. } => Kind::Drain,
            Fault::Remove { .. } => Kind::Remove,
            Fault::Wipe { .. } => Kind::Wipe,
            Fault::Rolling { .. } => Kind::Rolling,
            Fault::RollBack { .. } => Kind::RollBack,
            Fault::Twin { .. } => Kind::Twin,
            Fault::ZoneLoss { .. } => Kind::ZoneLoss,
            Fault::SlowAttach { .. } => Kind::SlowAttach,
            Fault::Stall { .. } => Kind::Stall,
        }
    }

    /// Returns the duration.
    #[must_use]
    pub fn length_ms(&self) -> u64 {
        match self {
            Fault::Crash { down_ms, .. }
            | Fault::CrashAll { down_ms, .. }
            | Fault::Wipe { down_ms, .. }
            | Fault::RollBack { down_ms, .. } => *down_ms,
            Fault::Pause { ms, .. }
            | Fault::Cut { ms, .. }
            | Fault::CutBoth { ms, .. }
            | Fault::Split { ms, .. }
            | Fault::Partial { ms, .. }
            | Fault::Isolate { ms, .. }
            | Fault::Delay { ms, .. }
            | Fault::Loss { ms, .. }
            | Fault::SlowDisk { ms, .. }
            | Fault::Drain { ms, .. }
            | Fault::ZoneLoss { ms, .. }
            | Fault::SlowAttach { ms }
            | Fault::Twin { ms, .. } => *ms,
            Fault::Rolling { each_ms, nodes, .. } => each_ms * *nodes as u64,
            Fault::Stall { nodes, ms, gap_ms } => ms + gap_ms * nodes.len().saturating_sub(1) as u64,
            Fault::BreakLink { .. } | Fault::DropClients { .. } | Fault::ClockJump { .. } | Fault::Join | Fault::Remove { .. } => 0,
        }
    }

    /// Returns the machines that the fault names.
    #[must_use]
    pub fn machines(&self) -> Vec<MachineIndex> {
        match self {
            Fault::Crash { node, .. }
            | Fault::Pause { node, .. }
            | Fault::Isolate { node, .. }
            | Fault::Delay { node, .. }
            | Fault::Loss { node, .. }
            | Fault::DropClients { node }
            | Fault::SlowDisk { node, .. }
            | Fault::ClockJump { node, .. }
            | Fault::Drain { node, .. }
            | Fault::Remove { node }
            | Fault::RollBack { node, .. }
            | Fault::Twin { node, .. }
            | Fault::Wipe { node, .. } => vec![*node],
            Fault::Cut { from, to, .. } => vec![*from, *to],
            Fault::CutBoth { a, b, .. } | Fault::BreakLink { a, b } => vec![*a, *b],
            Fault::Split { side: nodes, .. } | Fault::ZoneLoss { nodes, .. } | Fault::Stall { nodes, .. } => nodes.clone(),
            Fault::Partial { bridge, .. } => vec![*bridge],
            Fault::CrashAll { .. } | Fault::Join | Fault::Rolling { .. } | Fault::SlowAttach { .. } => Vec::new(),
        }
    }
}
