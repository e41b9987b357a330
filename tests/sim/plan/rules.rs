//! The rules that a fault schedule must follow, so that every violation in a run is a real bug.
//!
//! No accepted publish is lost (G2) as long as a majority of each shard's replicas survives. Temporary faults need no
//! limit: all nodes may crash together and all links may be cut, and only safety is required during that time. A lost
//! disk never comes back, which leads to the first two rules.
//!
//! 1. **Only one disk is lost at a time.** Two destructive faults ([`is_destructive`]) are at least [`REPAIR_MS`]
//!    apart. That gap includes [`CALM_MS`] without any fault that could delay the repair. A run has at most
//!    [`DESTRUCTIVE_MAX`] destructive faults.
//! 2. **A majority survives.** A disk is lost only if three nodes have been members for [`CATCH_UP_MS`]. Removing a
//!    node requires four.
//! 3. A fault names only distinct machines that exist from its start to its end.
//! 4. Faults that stop and start a node ([`exclusive_scope`]) do not overlap on a machine. Other faults may overlap.
//! 5. No fault starts before [`FIRST_MS`] or ends after the safety phase.
//! 6. Durations and clock jumps are within their limits.
//!
//! Elapsed time does not prove that a repair has finished, because its speed depends on the other faults. The fault
//! injector therefore checks again before it destroys a disk. If a shard lacks three healthy voters, it spares the disk
//! and counts that.

use super::Plan;
use super::cluster::{ClusterPlan, Storage};
use super::fault::{Fault, Kind, MachineIndex, TimedFault};

pub const DESTRUCTIVE_MAX: usize = 2;
pub const REPAIR_MS: u64 = 16_000;
pub const CALM_MS: u64 = 6_000;
pub const CATCH_UP_MS: u64 = 8_000;
pub const FIRST_MS: u64 = 500;
pub const LENGTH_MAX_MS: u64 = 12_000;
pub const ROLLING_MAX_MS: u64 = 25_000;
pub const JUMP_MAX_MS: u64 = 3_600_000;
pub const FAULTS_MAX: usize = 40;

/// Checks all rules. The error describes the first broken rule.
pub fn check(plan: &Plan) -> Result<(), String> {
    check_schedule(&plan.cluster, plan.safety_ms, &plan.faults)
}

/// Checks all rules for a schedule, which must be sorted by start time.
pub fn check_schedule(cluster: &ClusterPlan, safety_ms: u64, faults: &[TimedFault]) -> Result<(), String> {
    if faults.len() > FAULTS_MAX || !faults.is_sorted_by_key(|timed| timed.at_ms) {
        return Err(format!("the {} faults are too many or not sorted by time", faults.len()));
    }
    for (index, timed) in faults.iter().enumerate() {
        let with_fault = |error: String| format!("{timed:?}: {error}");
        check_limits(timed, safety_ms).map_err(with_fault)?;
        check_machines(cluster, faults, timed).map_err(with_fault)?;
        check_no_overlap(&faults[..index], timed).map_err(with_fault)?;
        check_majority_survives(cluster, faults, index).map_err(with_fault)?;
    }
    Ok(())
}

/// Returns whether the fault can permanently destroy a replica.
#[must_use]
pub fn is_destructive(cluster: &ClusterPlan, fault: &Fault) -> bool {
    let in_memory = |machine: MachineIndex| cluster.nodes.get(machine).is_some_and(|node| node.storage == Storage::Memory);
    match fault {
        // The other members may accept a twin instead of the original.
        Fault::Wipe { .. } | Fault::Remove { .. } | Fault::RollBack { .. } | Fault::Twin { .. } => true,
        // A node with `memory` storage loses its data on every restart.
        Fault::Crash { node, .. } | Fault::Drain { node, .. } => in_memory(*node),
        Fault::CrashAll { .. } | Fault::Rolling { .. } => cluster.nodes.iter().any(|node| node.storage == Storage::Memory),
        _ => false,
    }
}

/// Returns the machines that a fault stops and starts: `Some(Some(machine))` for one, `Some(None)` for any number, and
/// `None` if it stops no node.
#[must_use]
pub fn exclusive_scope(fault: &Fault) -> Option<Option<MachineIndex>> {
    match fault {
        Fault::Crash { node, .. } | Fault::Pause { node, .. } | Fault::Drain { node, .. } | Fault::Wipe { node, .. } => Some(Some(*node)),
        Fault::Remove { node } | Fault::RollBack { node, .. } | Fault::Twin { node, .. } => Some(Some(*node)),
        Fault::CrashAll { .. } | Fault::Rolling { .. } | Fault::ZoneLoss { .. } | Fault::Stall { .. } => Some(None),
        _ => None,
    }
}

/// Returns the machines that are in the cluster from `from_ms` to `to_ms`.
#[must_use]
pub fn available_machines(cluster: &ClusterPlan, faults: &[TimedFault], from_ms: u64, to_ms: u64) -> Vec<MachineIndex> {
    let joined = faults.iter().filter(|timed| timed.fault == Fault::Join && timed.at_ms < from_ms).count();
    let is_removed =
        |machine: MachineIndex| faults.iter().any(|timed| timed.fault == Fault::Remove { node: machine } && timed.at_ms <= to_ms);
    (0..cluster.nodes.len() + joined).filter(|machine| !is_removed(*machine)).collect()
}

/// Checks rules 5 and 6.
fn check_limits(timed: &TimedFault, safety_ms: u64) -> Result<(), String> {
    let longest = if timed.fault.kind() == Kind::Rolling { ROLLING_MAX_MS } else { LENGTH_MAX_MS };
    let jumps_too_far = matches!(timed.fault, Fault::ClockJump { by_ms, .. } if by_ms.unsigned_abs() > JUMP_MAX_MS);
    let is_within_limits = timed.at_ms >= FIRST_MS && timed.ends_ms() <= safety_ms && timed.fault.length_ms() <= longest && !jumps_too_far;
    if is_within_limits { Ok(()) } else { Err("the fault starts too early, ends too late, or exceeds a limit".to_owned()) }
}

/// Checks rule 3, and that the cluster is large enough for the fault.
fn check_machines(cluster: &ClusterPlan, faults: &[TimedFault], timed: &TimedFault) -> Result<(), String> {
    let named = timed.fault.machines();
    // Ignore the fault itself, so that a `Remove` may name the machine that it removes.
    let others: Vec<TimedFault> = faults.iter().filter(|other| !std::ptr::eq(*other, timed)).cloned().collect();
    let available = available_machines(cluster, &others, timed.at_ms, timed.ends_ms());
    let mut distinct = named.clone();
    distinct.sort_unstable();
    distinct.dedup();
    if distinct.len() != named.len() || named.iter().any(|machine| !available.contains(machine)) {
        return Err(format!("the fault names machines {named:?}, but the available ones are {available:?}"));
    }
    let required = match timed.fault.kind() {
        Kind::Cut | Kind::CutBoth | Kind::BreakLink | Kind::Isolate | Kind::SlowAttach => 2,
        Kind::Split | Kind::Partial => 3,
        _ => 1,
    };
    if available.len() < required { Err(format!("the fault needs {required} nodes")) } else { Ok(()) }
}

/// Checks rule 4.
fn check_no_overlap(before: &[TimedFault], timed: &TimedFault) -> Result<(), String> {
    let Some(scope) = exclusive_scope(&timed.fault) else { return Ok(()) };
    let conflicts = |other: &&TimedFault| {
        // A restarted node needs a moment before it can be stopped again.
        let overlaps = other.ends_ms() + 100 > timed.at_ms;
        overlaps && exclusive_scope(&other.fault).is_some_and(|other| other.is_none() || scope.is_none() || other == scope)
    };
    match before.iter().find(conflicts) {
        Some(other) => Err(format!("the fault overlaps {other:?} on the same node")),
        None => Ok(()),
    }
}

/// Checks rules 1 and 2.
fn check_majority_survives(cluster: &ClusterPlan, faults: &[TimedFault], index: usize) -> Result<(), String> {
    let timed = &faults[index];
    if !is_destructive(cluster, &timed.fault) {
        return Ok(());
    }
    let earlier: Vec<&TimedFault> = faults[..index].iter().filter(|timed| is_destructive(cluster, &timed.fault)).collect();
    if earlier.len() >= DESTRUCTIVE_MAX {
        return Err("too many disks are lost".to_owned());
    }
    let member_count = established_members(cluster, &faults[..index], timed.at_ms);
    let required = if timed.fault.kind() == Kind::Remove { 4 } else { 3 };
    if member_count < required {
        return Err(format!("{member_count} nodes are too few"));
    }
    match earlier.last() {
        Some(last) if last.ends_ms() + REPAIR_MS > timed.at_ms => Err(format!("too soon after {last:?}")),
        Some(last) if !has_calm_period(faults, last.ends_ms(), timed.at_ms) => Err(format!("no calm period after {last:?}")),
        _ => Ok(()),
    }
}

/// Counts the nodes that have been members for at least [`CATCH_UP_MS`].
fn established_members(cluster: &ClusterPlan, before: &[TimedFault], at_ms: u64) -> usize {
    let joined = before.iter().filter(|timed| timed.fault == Fault::Join && timed.at_ms + CATCH_UP_MS <= at_ms).count();
    let removed = before.iter().filter(|timed| timed.fault.kind() == Kind::Remove).count();
    (cluster.nodes.len() + joined).saturating_sub(removed)
}

/// Returns whether the interval contains [`CALM_MS`] without a fault that could delay a repair.
fn has_calm_period(faults: &[TimedFault], from_ms: u64, to_ms: u64) -> bool {
    let delays_repair =
        |timed: &&TimedFault| !matches!(timed.fault.kind(), Kind::Join | Kind::DropClients | Kind::ClockJump | Kind::BreakLink);
    let mut calm_since = from_ms;
    for timed in faults.iter().filter(delays_repair) {
        if timed.ends_ms() <= calm_since || timed.at_ms >= to_ms {
            continue;
        }
        if timed.at_ms >= calm_since + CALM_MS {
            return true;
        }
        calm_since = timed.ends_ms();
    }
    to_ms >= calm_since + CALM_MS
}
