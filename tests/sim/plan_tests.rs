//! Checks that the plans of 10,000 seeds follow the rules and cover every kind of fault. The rules are implemented
//! again here, independently of the generator.

use std::collections::{BTreeMap, BTreeSet};

use crate::plan::Plan;
use crate::plan::cluster::Storage;
use crate::plan::fault::{Fault, Kind, TimedFault};

const SEEDS: u64 = 10_000;

/// Tracks the state of a cluster while stepping through its fault schedule.
struct ScheduleChecker<'a> {
    plan: &'a Plan,
    /// The machines in the cluster, and when each joined.
    members: BTreeMap<usize, u64>,
    machines_added: usize,
    destroyed_ms: Vec<u64>,
    /// The end of the last fault that stops each machine.
    busy_ms: BTreeMap<usize, u64>,
}

impl ScheduleChecker<'_> {
    fn new(plan: &Plan) -> ScheduleChecker<'_> {
        let machines_added = plan.cluster.nodes.len();
        ScheduleChecker {
            plan,
            members: (0..machines_added).map(|machine| (machine, 0)).collect(),
            machines_added,
            destroyed_ms: Vec::new(),
            busy_ms: BTreeMap::new(),
        }
    }

    fn check(mut self) {
        let mut last_ms = 0;
        for timed in &self.plan.faults {
            let (at_ms, ends_ms) = (timed.at_ms, timed.ends_ms());
            assert!(
                at_ms >= last_ms && ends_ms <= self.plan.safety_ms,
                "{timed:?} is out of order or ends too late in seed {}",
                self.plan.seed
            );
            last_ms = at_ms;
            for machine in timed.fault.machines() {
                assert!(self.members.contains_key(&machine), "{timed:?} names a missing machine in seed {}", self.plan.seed);
            }
            self.check_no_overlap(&timed.fault, at_ms, ends_ms);
            self.check_disk_loss(&timed.fault, at_ms, ends_ms);
        }
    }

    /// Asserts that faults which stop a node do not overlap.
    fn check_no_overlap(&mut self, fault: &Fault, at_ms: u64, ends_ms: u64) {
        let machines: Vec<usize> = match fault.kind() {
            Kind::Crash
            | Kind::Pause
            | Kind::Drain
            | Kind::Wipe
            | Kind::Remove
            | Kind::RollBack
            | Kind::Twin
            | Kind::ZoneLoss
            | Kind::Stall => fault.machines(),
            Kind::CrashAll | Kind::Rolling => self.members.keys().copied().collect(),
            _ => Vec::new(),
        };
        for machine in machines {
            let busy_ms = self.busy_ms.insert(machine, ends_ms).unwrap_or(0);
            assert!(busy_ms <= at_ms, "{fault:?} at {at_ms} stops a node twice in seed {}", self.plan.seed);
        }
    }

    fn check_disk_loss(&mut self, fault: &Fault, at_ms: u64, ends_ms: u64) {
        let established =
            |checker: &Self| checker.members.values().filter(|since_ms| **since_ms == 0 || **since_ms + 8_000 <= at_ms).count();
        let in_memory = |machine: &usize| self.plan.cluster.nodes.get(*machine).is_some_and(|node| node.storage == Storage::Memory);
        let loses_a_disk = match fault {
            Fault::Join => {
                self.members.insert(self.machines_added, at_ms);
                self.machines_added += 1;
                false
            }
            Fault::Remove { node } => {
                assert!(established(self) >= 4, "{fault:?} at {at_ms} leaves too few nodes in seed {}", self.plan.seed);
                self.members.remove(node);
                true
            }
            Fault::Wipe { .. } | Fault::RollBack { .. } => true,
            Fault::Crash { node, .. } | Fault::Drain { node, .. } => in_memory(node),
            Fault::CrashAll { .. } | Fault::Rolling { .. } => self.members.keys().any(in_memory),
            _ => false,
        };
        if loses_a_disk {
            assert!(
                established(self) + usize::from(matches!(fault, Fault::Remove { .. })) >= 3,
                "{fault:?} at {at_ms} loses a disk with too few nodes in seed {}",
                self.plan.seed
            );
            let is_repaired = self.destroyed_ms.last().is_none_or(|last_ms| last_ms + 16_000 <= at_ms);
            assert!(
                is_repaired && self.destroyed_ms.len() < 2,
                "{fault:?} at {at_ms} loses a disk too soon or too often in seed {}",
                self.plan.seed
            );
            self.destroyed_ms.push(ends_ms);
        }
    }
}

#[test]
fn plans_follow_the_rules() {
    for seed in 0..SEEDS {
        ScheduleChecker::new(&Plan::of(seed)).check();
    }
}

#[test]
#[ignore = "slow"]
fn plans_cover_all_faults_and_cluster_sizes() {
    let mut kinds: BTreeMap<Kind, u64> = BTreeMap::new();
    let (mut overlaps, mut nodes, mut shards, mut empty) = (0, BTreeSet::new(), BTreeSet::new(), 0);
    for seed in 0..SEEDS {
        let plan = Plan::of(seed);
        plan.faults.iter().for_each(|timed| *kinds.entry(timed.fault.kind()).or_default() += 1);
        overlaps += u64::from(plan.faults.windows(2).any(|pair| pair[0].ends_ms() > pair[1].at_ms));
        nodes.insert(plan.cluster.nodes.len());
        shards.insert(plan.cluster.shards);
        assert!(plan.responses.feed_bytes.is_none() || !seed.is_multiple_of(2), "seed {seed} has a webhook and a small feed");
        empty += u64::from(plan.faults.is_empty());
        assert!((2..=6).contains(&plan.population.users) && (1..=3).contains(&plan.population.devices_max), "{seed}");
        assert!((20_000..=60_000).contains(&plan.safety_ms) && plan.cluster.lease_ms > 2 * plan.cluster.election_max_ms, "{seed}");
    }
    for kind in Kind::ALL {
        // Frequent enough to occur in any run of 50 seeds.
        assert!(kinds.get(&kind).is_some_and(|count| *count > SEEDS / 10), "{kind}: {kinds:?}");
    }
    assert!(overlaps > SEEDS / 2, "only {overlaps} plans have faults that overlap");
    assert!(empty < SEEDS / 50, "{empty} plans have no faults");
    assert_eq!((nodes, shards), (BTreeSet::from([1, 3, 4, 5, 6, 7]), BTreeSet::from([1, 2, 3])));
}

#[test]
fn fault_filter_leaves_rest_of_plan_unchanged() {
    for seed in 0..200 {
        let full = Plan::of(seed);
        let filtered = Plan::of(seed).retain_faults(|kind| kind != Kind::Crash && kind != Kind::Join);
        assert!(filtered.faults.iter().all(|timed| full.faults.contains(timed)), "{seed}");
        let machine_count = full.cluster.nodes.len();
        assert!(filtered.faults.iter().all(|timed| timed.fault.machines().iter().all(|machine| *machine < machine_count)), "{seed}");
        assert_eq!(Plan { faults: Vec::new(), ..full }, Plan { faults: Vec::new(), ..filtered });
    }
}

#[test]
fn not_before_is_due_soon_on_a_clock_that_was_set_back() {
    let lead_ms = |jumps: &[i64]| {
        let faults = jumps.iter().map(|&by_ms| TimedFault { at_ms: 9_000, fault: Fault::ClockJump { node: 0, by_ms } }).collect();
        Plan { faults, ..Plan::of(1) }.not_before_lead_ms()
    };
    assert_eq!(lead_ms(&[40_000]), lead_ms(&[]));
    assert_eq!(lead_ms(&[40_000, -3_000_000, -500]), lead_ms(&[]) - 3_000_500);
}
