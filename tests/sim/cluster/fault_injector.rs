//! Starts and heals the faults of a plan at their scheduled times.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use engage::tools::history::fault::Fault as HistoryFault;

use crate::cluster::host::Host;
use crate::cluster::machines::Machines;
use crate::cluster::operator;
use crate::coverage;
use crate::network::client_net::ClientNet;
use crate::network::net::Net;
use crate::plan::Plan;
use crate::plan::cluster::{NodePlan, Storage};
use crate::plan::fault::{Direction, Fault};

/// The remaining actions, ordered by time and then by insertion.
pub struct FaultInjector {
    actions: BTreeMap<(u64, u64), Action>,
    next: u64,
    net: Net,
    client_net: ClientNet,
}

/// The start of a fault, or a later step of it.
enum Action {
    Begin(Fault),
    Resume(usize),
    /// Unblocks these directions, given as `(from, to)`.
    Unblock(Vec<(usize, usize)>),
    EndDelay(usize),
    EndLoss(usize),
    EndSlowDisk(usize),
    /// Has the names of the affected nodes.
    EndSlowAttach(Vec<String>),
    SaveDisk(usize),
    EndTwin(usize),
    Stop {
        node: usize,
        restart_after_us: u64,
    },
}

impl FaultInjector {
    pub fn new(plan: &Plan, net: Net, client_net: ClientNet) -> FaultInjector {
        let mut injector = FaultInjector { actions: BTreeMap::new(), next: 0, net, client_net };
        for timed in &plan.faults {
            if let Fault::RollBack { node, age_ms, .. } = timed.fault {
                injector.add(timed.at_ms.saturating_sub(age_ms) * 1_000, Action::SaveDisk(node));
            }
            injector.add(timed.at_ms * 1_000, Action::Begin(timed.fault.clone()));
        }
        injector
    }

    fn add(&mut self, at_us: u64, action: Action) {
        self.next += 1;
        self.actions.insert((at_us, self.next), action);
    }

    /// Performs all actions that are due.
    pub fn run_due(&mut self, machines: &mut Machines, now_us: u64, client_host: &Host) {
        while let Some(first) = self.actions.first_entry().filter(|first| first.key().0 <= now_us) {
            let action = first.remove();
            self.perform(action, machines, now_us, client_host);
        }
    }

    /// Heals all active faults, and discards those that have not started.
    pub fn heal_all(&mut self, machines: &mut Machines, now_us: u64, client_host: &Host) {
        while let Some((_, action)) = self.actions.pop_first() {
            if !matches!(action, Action::Begin(_)) {
                self.perform(action, machines, now_us, client_host);
            }
        }
        machines.start_all_now(now_us);
    }

    fn perform(&mut self, action: Action, machines: &mut Machines, now_us: u64, client_host: &Host) {
        match action {
            Action::Begin(fault) => self.begin(&fault, machines, now_us, client_host),
            Action::Resume(node) => machines.resume(node, now_us),
            Action::Unblock(directions) => {
                {
                    let cuts = &mut self.net.state().faults.cuts;
                    for way in &directions {
                        if let Some(index) = cuts.iter().position(|cut| cut == way) {
                            cuts.remove(index);
                        }
                    }
                }
                self.record_for_affected(machines, &directions, now_us, HistoryFault::Heal);
                machines.record_majority(now_us);
            }
            Action::EndDelay(node) => {
                self.net.state().faults.delays.remove(&node);
                machines.record_fault(now_us, &machines.name(node), HistoryFault::Heal);
            }
            Action::EndLoss(node) => {
                self.net.state().faults.losses.remove(&node);
                machines.record_fault(now_us, &machines.name(node), HistoryFault::Heal);
            }
            Action::EndSlowDisk(node) => {
                machines.slow_disk(node, None);
                machines.record_fault(now_us, &machines.name(node), HistoryFault::Heal);
            }
            Action::EndSlowAttach(names) => {
                self.net.end_slow_attaches();
                names.iter().for_each(|name| machines.record_fault(now_us, name, HistoryFault::Heal));
            }
            Action::SaveDisk(node) if node < machines.count() => machines.save_disk(node),
            Action::SaveDisk(_) => {}
            Action::EndTwin(node) => machines.end_twin(node),
            Action::Stop { node, restart_after_us } => machines.stop(node, now_us, restart_after_us),
        }
    }

    fn begin(&mut self, fault: &Fault, machines: &mut Machines, now_us: u64, client_host: &Host) {
        coverage::count(fault.kind().counter());
        let end_us = now_us + fault.length_ms() * 1_000;
        match *fault {
            Fault::Crash { node, keeps_unsynced, .. } => {
                machines.crash(node, now_us, keeps_unsynced);
                machines.start_at(end_us, node);
            }
            Fault::CrashAll { keeps_unsynced, .. } => {
                let up: Vec<usize> = (0..machines.count()).filter(|node| machines.is_up(*node)).collect();
                for node in up {
                    machines.crash(node, now_us, keeps_unsynced);
                    machines.start_at(end_us, node);
                }
            }
            Fault::ZoneLoss { ref nodes, is_partition: false, .. } => {
                for &node in nodes {
                    machines.crash(node, now_us, false);
                    machines.start_at(end_us, node);
                }
            }
            Fault::Wipe { node, .. } => {
                // Losing the disk now could permanently destroy a majority, which the guarantees do not cover.
                if machines.can_lose_disk(node) {
                    machines.wipe(node, now_us);
                } else {
                    coverage::count("wipe_spared");
                    machines.crash(node, now_us, false);
                }
                machines.start_at(end_us, node);
            }
            Fault::RollBack { .. } | Fault::Twin { .. } => self.begin_disk_copy(fault, machines, (now_us, end_us)),
            Fault::Pause { node, .. } => {
                machines.pause(node, now_us);
                self.add(end_us, Action::Resume(node));
            }
            Fault::Stall { ref nodes, ms, gap_ms } => {
                for (position, &node) in nodes.iter().enumerate() {
                    machines.pause(node, now_us);
                    self.add(now_us + (ms + position as u64 * gap_ms) * 1_000, Action::Resume(node));
                }
            }
            Fault::Cut { .. }
            | Fault::CutBoth { .. }
            | Fault::Split { .. }
            | Fault::Partial { .. }
            | Fault::Isolate { .. }
            | Fault::ZoneLoss { .. } => {
                let directions = blocked_directions(fault, machines.count());
                self.cut(machines, (now_us, end_us), directions);
            }
            Fault::Delay { node, delay_ms, .. } => {
                self.net.state().faults.delays.insert(node, delay_ms * 1_000);
                machines.record_fault(now_us, &machines.name(node), HistoryFault::Delay);
                self.add(end_us, Action::EndDelay(node));
            }
            Fault::Loss { node, per_mille, .. } => {
                self.net.state().faults.losses.insert(node, per_mille);
                machines.record_fault(now_us, &machines.name(node), HistoryFault::Loss);
                self.add(end_us, Action::EndLoss(node));
            }
            Fault::BreakLink { a, b } => self.break_link(machines, now_us, [a, b]),
            Fault::SlowAttach { .. } => self.begin_slow_attach(machines, now_us, end_us),
            Fault::DropClients { node } => {
                machines.record_fault(now_us, &machines.name(node), HistoryFault::DropClients);
                machines.drop_clients(node, now_us);
            }
            Fault::SlowDisk { node, sync_ms, .. } => {
                machines.slow_disk(node, Some(Duration::from_millis(sync_ms)));
                machines.record_fault(now_us, &machines.name(node), HistoryFault::SlowDisk);
                self.add(end_us, Action::EndSlowDisk(node));
            }
            Fault::ClockJump { node, by_ms } => {
                machines.record_fault(now_us, &machines.name(node), HistoryFault::ClockJump);
                machines.jump_wall_clock(node, by_ms);
            }
            Fault::Join | Fault::Drain { .. } | Fault::Remove { .. } => self.begin_membership_change(fault, machines, now_us, client_host),
            Fault::Rolling { down_ms, each_ms, nodes } => {
                for node in 0..nodes.min(machines.count()) {
                    self.add(now_us + node as u64 * each_ms * 1_000, Action::Stop { node, restart_after_us: down_ms * 1_000 });
                }
            }
        }
    }

    /// Starts a fault that uses a copy of a disk.
    fn begin_disk_copy(&mut self, fault: &Fault, machines: &mut Machines, (now_us, end_us): (u64, u64)) {
        match *fault {
            Fault::RollBack { node, .. } => {
                if machines.roll_back(node, now_us) {
                    // Let the copy run alone while the node would have been down.
                    let isolation = Fault::Isolate { node, ms: fault.length_ms(), way: Direction::Both };
                    let directions = blocked_directions(&isolation, machines.count());
                    self.cut(machines, (now_us, end_us), directions);
                    machines.start_at(now_us, node);
                }
                machines.start_at(end_us, node);
            }
            Fault::Twin { node, .. } => {
                machines.start_twin(node, now_us);
                self.add(end_us, Action::EndTwin(node));
            }
            _ => unreachable!("not a disk copy fault"),
        }
    }

    fn begin_slow_attach(&mut self, machines: &Machines, now_us: u64, end_us: u64) {
        self.net.begin_slow_attaches();
        // To a holder, this is a partition between its node and the owner.
        let names: Vec<String> = (0..machines.count()).map(|node| machines.name(node)).collect();
        names.iter().for_each(|name| machines.record_fault(now_us, name, HistoryFault::CutOneWay));
        self.add(end_us, Action::EndSlowAttach(names));
    }

    fn break_link(&self, machines: &Machines, now_us: u64, [a, b]: [usize; 2]) {
        self.net.break_between(a, b);
        for node in [a, b] {
            machines.record_fault(now_us, &machines.name(node), HistoryFault::Loss);
            machines.record_fault(now_us, &machines.name(node), HistoryFault::Heal);
        }
    }

    /// Starts a membership change.
    fn begin_membership_change(&mut self, fault: &Fault, machines: &mut Machines, now_us: u64, client_host: &Host) {
        let end_us = now_us + fault.length_ms() * 1_000;
        match *fault {
            Fault::Join => {
                let node = machines.add(NodePlan { storage: Storage::Disk, wall_skew_ms: 0, sync_us: 500, sync_jitter_us: 500 });
                machines.record_fault(now_us, &machines.name(node), HistoryFault::Join);
                machines.start_at(now_us, node);
            }
            Fault::Drain { node, .. } => {
                let (name, client_net) = (machines.name(node), self.client_net.clone());
                machines.record_fault(now_us, &name, HistoryFault::Drain);
                let should_stop = Rc::new(move || crate::determinism::time::now_us() >= end_us);
                client_host.block_on(async { drop(tokio::task::spawn_local(operator::drain(client_net, name, should_stop))) });
                self.add(end_us, Action::Stop { node, restart_after_us: 500_000 });
            }
            Fault::Remove { node } => {
                let (name, client_net) = (machines.name(node), self.client_net.clone());
                machines.record_fault(now_us, &name, HistoryFault::Remove);
                machines.spread.is_exempt = true;
                client_host.block_on(async { drop(tokio::task::spawn_local(operator::remove(client_net, name, Rc::new(|| false)))) });
            }
            _ => unreachable!("not a membership change"),
        }
    }

    fn cut(&mut self, machines: &mut Machines, (now_us, end_us): (u64, u64), directions: Vec<(usize, usize)>) {
        self.net.state().faults.cuts.extend(directions.iter().copied());
        let is_symmetric = directions.iter().all(|(from, to)| directions.contains(&(*to, *from)));
        self.record_for_affected(machines, &directions, now_us, if is_symmetric { HistoryFault::Cut } else { HistoryFault::CutOneWay });
        machines.record_majority(now_us);
        self.add(end_us, Action::Unblock(directions));
    }

    /// Records `kind` for every node at either end of one of the directions.
    fn record_for_affected(&self, machines: &Machines, directions: &[(usize, usize)], now_us: u64, kind: HistoryFault) {
        for node in 0..machines.count() {
            if directions.iter().any(|(from, to)| *from == node || *to == node) {
                machines.record_fault(now_us, &machines.name(node), kind);
            }
        }
    }
}

/// Returns the directions that a fault blocks, as `(from, to)`.
fn blocked_directions(fault: &Fault, count: usize) -> Vec<(usize, usize)> {
    match *fault {
        Fault::Cut { from, to, .. } => vec![(from, to)],
        Fault::CutBoth { a, b, .. } => vec![(a, b), (b, a)],
        Fault::Split { ref side, .. } | Fault::ZoneLoss { nodes: ref side, .. } => {
            let rest = (0..count).filter(|node| !side.contains(node));
            rest.flat_map(|other| side.iter().flat_map(move |node| [(*node, other), (other, *node)])).collect()
        }
        Fault::Partial { bridge, .. } => {
            let others: Vec<usize> = (0..count).filter(|node| *node != bridge).collect();
            others.iter().flat_map(|a| others.iter().filter(move |b| a != *b).map(move |b| (*a, *b))).collect()
        }
        Fault::Isolate { node, way, .. } => {
            let others = (0..count).filter(|other| *other != node);
            let directions_with = |other: usize| match way {
                Direction::In => vec![(other, node)],
                Direction::Out => vec![(node, other)],
                Direction::Both => vec![(node, other), (other, node)],
            };
            others.flat_map(directions_with).collect()
        }
        _ => Vec::new(),
    }
}
