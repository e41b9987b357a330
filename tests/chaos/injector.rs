//! Injects a seeded sequence of faults into a cluster under load. After each fault is healed, the cluster must become
//! healthy again.

use std::collections::BTreeMap;
use std::time::Duration;

use engage::tools::history::record::Fault;
use engage::util::clock;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use crate::active_faults::ActiveFaults;
use crate::clocks::Clock;
use crate::disks::Disk;
use crate::fault_kind::FaultKind;
use crate::load::Load;
use crate::namespaces::Sender;
use crate::scenario::{CLOCKS_OFF_S, HOST_COUNT, Testbed};
use crate::support::cluster::Cluster;
use crate::support::network::NodeIndex;
use crate::support::wait::{self, pass};

/// How long a fault lasts. In a long enough run, the range covers both less and more than an election and a lease.
const DURATION_MIN_MS: u64 = 300;
const DURATION_MAX_MS: std::ops::RangeInclusive<u64> = 1_500..=5_000;
/// The number of faults that should fit in one run.
const FAULTS_PER_RUN: u32 = 6;
/// The pause between faults.
const PAUSE_MS: std::ops::Range<u64> = 200..1_500;
/// The probability that a second fault overlaps the first.
const OVERLAP_PROBABILITY: f64 = 0.35;

/// The delay of each sync on a slow disk.
const SLOW_MS: std::ops::Range<u32> = 20..400;
/// The packet loss rate.
const LOST_PERCENT: std::ops::Range<u8> = 5..30;
/// The bandwidth of a throttled node.
const THROTTLE_KBIT: std::ops::Range<u32> = 200..2_000;

/// Injects and heals faults, and records them in the load's history.
pub struct Injector<'a> {
    pub cluster: &'a mut Cluster,
    load: &'a Load,
    testbed: &'a Testbed,
    rng: StdRng,
    active: ActiveFaults,
    /// The longest duration of a fault.
    duration_max_ms: u64,
    /// How often each fault was injected.
    pub injected: BTreeMap<FaultKind, usize>,
}

impl<'a> Injector<'a> {
    /// Creates an injector that uses the load's seed.
    pub fn new(cluster: &'a mut Cluster, load: &'a Load, testbed: &'a Testbed) -> Injector<'a> {
        let rng = StdRng::seed_from_u64(load.seed());
        let duration_max_ms = *DURATION_MAX_MS.end();
        Injector { cluster, load, testbed, rng, active: ActiveFaults::default(), duration_max_ms, injected: BTreeMap::new() }
    }

    /// Injects each fault once in random order, and then random faults until `span` has passed.
    pub async fn run(&mut self, kinds: &[FaultKind], span: Duration) {
        let until = clock::monotonic() + span;
        let share_ms = u64::try_from((span / FAULTS_PER_RUN).as_millis()).unwrap_or(u64::MAX);
        self.duration_max_ms = share_ms.clamp(*DURATION_MAX_MS.start(), *DURATION_MAX_MS.end());
        let mut first: Vec<FaultKind> = kinds.to_vec();
        while !first.is_empty() || clock::monotonic() < until {
            let kind = if first.is_empty() {
                kinds[self.rng.random_range(0..kinds.len())]
            } else {
                first.swap_remove(self.rng.random_range(0..first.len()))
            };
            self.inject(kind).await;
            self.hold().await;
            let second = kinds[self.rng.random_range(0..kinds.len())];
            // Wiping two of three disks loses a quorum, which only a backup can restore.
            let loses_majority = (kind, second) == (FaultKind::Wipe, FaultKind::Wipe);
            if !kind.is_exclusive() && !second.is_exclusive() && self.rng.random_bool(OVERLAP_PROBABILITY) && !loses_majority {
                self.inject(second).await;
                self.hold().await;
            }
            self.recover().await;
            pass(Duration::from_millis(self.rng.random_range(PAUSE_MS))).await;
        }
    }

    /// Leaves the active faults in place for a random time.
    pub async fn hold(&mut self) {
        pass(Duration::from_millis(self.rng.random_range(DURATION_MIN_MS..self.duration_max_ms))).await;
    }

    /// Injects a fault into a random running member.
    pub async fn inject(&mut self, kind: FaultKind) {
        let running_members = self.running_members();
        if running_members.is_empty() {
            return;
        }
        let victim = running_members[self.rng.random_range(0..running_members.len())];
        self.inject_into(kind, victim).await;
    }

    /// Injects a random fault into a random running member other than `spared`.
    pub async fn inject_one_of(&mut self, kinds: &[FaultKind], spared: Option<NodeIndex>) {
        let kind = kinds[self.rng.random_range(0..kinds.len())];
        let running_members: Vec<NodeIndex> = self.running_members().into_iter().filter(|index| Some(*index) != spared).collect();
        let victim = running_members[self.rng.random_range(0..running_members.len())];
        self.inject_into(kind, victim).await;
    }

    fn running_members(&self) -> Vec<NodeIndex> {
        let members = self.cluster.expected_members();
        self.cluster.running().into_iter().filter(|index| members.contains(index)).collect()
    }

    /// Injects a fault into `victim`, which must be running.
    pub async fn inject_into(&mut self, kind: FaultKind, victim: NodeIndex) {
        *self.injected.entry(kind).or_default() += 1;
        let others: Vec<NodeIndex> = self.cluster.expected_members().into_iter().filter(|index| *index != victim).collect();
        let other = others[self.rng.random_range(0..others.len())];
        println!("  {} {} ({})", kind.name(), self.cluster.name(victim), self.cluster.name(other));
        self.active.add(kind, (victim, other), &self.cluster.expected_members());
        self.record(kind, (victim, other));
        match kind {
            FaultKind::Kill => self.cluster.member_mut(victim).kill(),
            FaultKind::KillAll => self.kill_all(),
            FaultKind::Wipe => {
                self.cluster.member_mut(victim).kill();
                self.cluster.member(victim).wipe();
            }
            FaultKind::Pause => self.cluster.member_mut(victim).pause(),
            FaultKind::Stutter => self.stutter(victim).await,
            FaultKind::Cut | FaultKind::CutIn | FaultKind::CutOut | FaultKind::PartialCut => self.cut(),
            FaultKind::CutClients => {
                self.testbed.namespaces().cut(Sender::Clients, victim);
                self.testbed.namespaces().cut_clients_off_from(victim);
            }
            FaultKind::Loss => self.lose(victim),
            FaultKind::Throttle => self.testbed.namespaces().throttle(victim, self.rng.random_range(THROTTLE_KBIT)),
            FaultKind::ClockJump => self.jump(victim),
            FaultKind::SlowDisk => self.testbed.disks().set(victim, Disk::Slow { ms: self.rng.random_range(SLOW_MS) }),
            FaultKind::BrokenDisk => self.break_disk(victim).await,
        }
    }

    /// Records a fault in the history before it is injected.
    fn record(&mut self, kind: FaultKind, (victim, other): (NodeIndex, NodeIndex)) {
        let members = self.cluster.expected_members();
        if !self.active.has_quorum(&members) && !self.active.quorum_loss_recorded {
            self.active.quorum_loss_recorded = true;
            self.load.fault("all", Fault::NoMajority);
        }
        let affected = match kind {
            FaultKind::PartialCut => vec![victim, other],
            FaultKind::KillAll => members,
            _ => vec![victim],
        };
        for (index, (begin, end)) in affected.iter().flat_map(|index| kind.in_history().iter().map(|fault| (*index, *fault))) {
            self.load.fault(&self.cluster.name(index), begin);
            self.active.ends.extend(end.map(|end| (index, end)));
        }
    }

    fn kill_all(&mut self) {
        for index in self.cluster.running() {
            self.cluster.member_mut(index).kill();
        }
    }

    async fn stutter(&mut self, victim: NodeIndex) {
        for _ in 0..self.rng.random_range(3..12) {
            self.cluster.member_mut(victim).pause();
            pass(Duration::from_millis(self.rng.random_range(30..600))).await;
            self.cluster.member_mut(victim).resume();
            pass(Duration::from_millis(self.rng.random_range(10..200))).await;
        }
    }

    fn cut(&self) {
        for (from, to) in &self.active.cut {
            self.testbed.namespaces().cut(Sender::Node(*from), *to);
        }
    }

    fn lose(&mut self, victim: NodeIndex) {
        let percent = self.rng.random_range(LOST_PERCENT);
        for other in (0..HOST_COUNT).filter(|other| *other != victim) {
            self.testbed.namespaces().lose(Sender::Node(other), victim, percent);
            self.testbed.namespaces().lose(Sender::Node(victim), other, percent);
        }
    }

    fn jump(&mut self, victim: NodeIndex) {
        let clock = match self.rng.random_range(0..6) {
            0 => Clock::Off(CLOCKS_OFF_S),
            1 => Clock::Off(-CLOCKS_OFF_S),
            2 => Clock::Drifts(f64::from(self.rng.random_range(5..20)) / 10.0),
            _ => Clock::Off(self.rng.random_range(-CLOCKS_OFF_S..CLOCKS_OFF_S)),
        };
        println!("  {clock:?}");
        self.testbed.clocks().set(victim, clock);
    }

    /// Breaks a disk and waits for the node to exit, as it must when it cannot persist writes.
    async fn break_disk(&mut self, victim: NodeIndex) {
        self.testbed.disks().set(victim, Disk::Broken);
        let member = self.cluster.member_mut(victim);
        wait::until("the node with the broken disk exits", || std::future::ready(member.has_stopped())).await;
    }

    /// Heals all faults and waits until the cluster is healthy.
    pub async fn recover(&mut self) {
        self.heal().await;
        self.cluster.until_healthy().await;
        self.record_recovery();
    }

    /// Heals all faults and waits until the restarted nodes are ready.
    pub async fn heal(&mut self) {
        self.testbed.heal();
        let active = &self.active;
        for index in &active.paused {
            // A paused node may have been killed since.
            if !active.down.contains(index) {
                self.cluster.member_mut(*index).resume();
            }
        }
        let returning: Vec<NodeIndex> = active.down.difference(&active.wiped).copied().collect();
        returning.into_iter().for_each(|index| self.cluster.restart_without_waiting(index));
        for index in active.wiped.clone() {
            self.cluster.join(index);
        }
        for index in active.down.clone() {
            self.cluster.until_ready(index).await;
        }
    }

    /// Records the end of all active faults in the history.
    pub fn record_recovery(&mut self) {
        let active = std::mem::take(&mut self.active);
        for (index, end) in active.ends {
            self.load.fault(&self.cluster.name(index), end);
        }
        if active.quorum_loss_recorded {
            self.load.fault("all", Fault::Majority);
        }
    }
}
