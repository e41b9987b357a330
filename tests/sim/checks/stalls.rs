//! O2: a stall causes no election if it is short, or if all nodes stall together.
//!
//! The check compares each group's term at the start of a stall with its term [`MARGIN_MS`] after the end. It skips the
//! stall if anything else could explain a new term:
//!
//! - The links are narrow, so that a heartbeat's latency has no limit.
//! - A group is not settled when the stall starts.
//! - Another fault, a leadership transfer or a membership change is within the margin, before or after the stall.
//! - A process starts or exits between the two readings.

use engage::interfaces::peers::NodeId;
use engage::ledger::model::ids::ShardId;
use engage::shard::Members;

use crate::cluster::machines::Machines;
use crate::context::Context;
use crate::coverage;
use crate::network::message::Address;
use crate::plan::Plan;
use crate::plan::cluster::ClusterPlan;
use crate::plan::fault::{Kind, TimedFault};
use crate::plan::stalls::{self, MARGIN_MS};

/// The coverage counters of transfers and membership changes.
const MOVES: [&str; 4] = ["transfer_requested", "learner_added", "voters_changed", "replica_removed"];

pub struct StallCheck {
    cluster: ClusterPlan,
    pending: Vec<PendingStall>,
}

/// A stall whose margin has not ended yet.
struct PendingStall {
    timed: TimedFault,
    /// Read when the margin before the stall starts.
    move_count: Option<u64>,
    /// Read when the stall starts.
    before: Option<ClusterState>,
}

struct ClusterState {
    processes: Vec<Address>,
    /// The highest term of each shard, and then of the metadata group.
    terms: Vec<u64>,
    is_settled: bool,
}

impl StallCheck {
    pub fn new(plan: &Plan) -> StallCheck {
        let is_narrow = plan.cluster.link.megabits_per_second.is_some();
        // Every fault is near itself.
        let is_isolated = |timed: &TimedFault| plan.faults.iter().filter(|other| stalls::are_near(timed, other)).count() == 1;
        let checked = plan.faults.iter().filter(|timed| timed.fault.kind() == Kind::Stall && !is_narrow && is_isolated(timed));
        let pending = checked.map(|timed| PendingStall { timed: timed.clone(), move_count: None, before: None }).collect();
        StallCheck { cluster: plan.cluster.clone(), pending }
    }

    /// Must be called on every tick, before the faults that are due start.
    pub fn run(&mut self, context: &Context, machines: &Machines, now_us: u64) {
        let now_ms = now_us / 1_000;
        let cluster = &self.cluster;
        self.pending.retain_mut(|stall| {
            if now_ms + MARGIN_MS >= stall.timed.at_ms && stall.move_count.is_none() {
                stall.move_count = Some(move_count());
            }
            if now_ms >= stall.timed.at_ms && stall.before.is_none() {
                stall.before = Some(ClusterState::read(cluster, machines));
            }
            let is_over = now_ms >= stall.timed.ends_ms() + MARGIN_MS;
            if is_over {
                stall.check(context, cluster, &ClusterState::read(cluster, machines));
            }
            !is_over
        });
    }
}

impl PendingStall {
    fn check(&self, context: &Context, cluster: &ClusterPlan, after: &ClusterState) {
        let before = self.before.as_ref().expect("the stall has started");
        let stalled = self.timed.fault.machines();
        let stalls_all = before.processes.iter().all(|process| stalled.contains(&process.machine));
        let is_short = stalls::is_short(cluster, &self.timed.fault);
        if !is_short && !stalls_all {
            return;
        }
        if !before.is_settled {
            return coverage::count("stall_skipped_unsettled");
        }
        if self.move_count != Some(move_count()) || before.processes != after.processes {
            return coverage::count("stall_skipped_moved");
        }
        coverage::count("stall_checked");
        coverage::add("stall_checked_partial", u64::from(!stalls_all));
        coverage::add("stall_checked_long", u64::from(!is_short));
        if before.terms.iter().zip(&after.terms).any(|(before, after)| after > before) {
            context.report_violation(format!(
                "O2: {:?} caused an election: the terms of the shards and the metadata group rose from {:?} to {:?}",
                self.timed, before.terms, after.terms
            ));
        }
    }
}

impl ClusterState {
    fn read(cluster: &ClusterPlan, machines: &Machines) -> ClusterState {
        let processes = machines.processes();
        let mut is_settled = processes.iter().all(|process| machines.is_ready(process.machine));
        let shards = (0..cluster.shards).map(|shard| machines.read_nodes(|node| node.shards.members(ShardId(shard))));
        let mut terms = Vec::new();
        for replicas in shards.chain([machines.read_nodes(|node| node.shards.meta().members())]) {
            let term = replicas.values().map(|members| members.term).max().unwrap_or(0);
            is_settled &= replicas.values().any(|members| members.term == term && is_settled_leader(cluster, members));
            terms.push(term);
        }
        ClusterState { processes, terms, is_settled }
    }
}

/// Returns whether a replica leads a replicated group whose voters have all responded within two heartbeats. The limit
/// of a short stall allows for that much earlier silence.
fn is_settled_leader(cluster: &ClusterPlan, members: &Members) -> bool {
    let is_in_contact = |voter: &NodeId| {
        let age_ms = members.follower(*voter).and_then(|follower| follower.answered_ms_ago);
        members.leader == Some(*voter) || age_ms.is_some_and(|age_ms| age_ms <= 2 * cluster.heartbeat_ms)
    };
    members.is_leader && members.is_settled && members.voters.len() > 1 && members.voters.iter().all(is_in_contact)
}

fn move_count() -> u64 {
    MOVES.into_iter().map(coverage::get).sum()
}
