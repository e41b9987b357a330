//! Generates the fault schedule. It draws random faults and keeps those that [`rules`] allows.

use rand::RngExt;
use rand::rngs::StdRng;

use super::cluster::ClusterPlan;
use super::fault::{Direction, Fault, Kind, MachineIndex, TimedFault};
use super::rules::{self, FIRST_MS};
use super::stalls;
use super::zones::zone_of;

/// The number of attempts to fit each fault into the schedule.
const ATTEMPTS_MAX: usize = 6;
/// Likewise for a stall that needs a gap between the other faults.
const ISOLATED_ATTEMPTS_MAX: usize = 100;

/// Sets of weighted fault kinds, of which each run uses one. A focused run reaches deeper states than an even mix.
const THEMES: &[&[(Kind, u32)]] = &[
    // A mix of everything.
    &[
        (Kind::Crash, 4),
        (Kind::CrashAll, 1),
        (Kind::Pause, 3),
        (Kind::Cut, 2),
        (Kind::CutBoth, 2),
        (Kind::Split, 2),
        (Kind::Partial, 1),
        (Kind::Isolate, 3),
        (Kind::Delay, 2),
        (Kind::Loss, 2),
        (Kind::BreakLink, 2),
        (Kind::DropClients, 2),
        (Kind::SlowDisk, 2),
        (Kind::ClockJump, 1),
        (Kind::Join, 2),
        (Kind::Drain, 2),
        (Kind::Remove, 2),
        (Kind::Wipe, 2),
        (Kind::Rolling, 1),
    ],
    // Crashes.
    &[
        (Kind::Crash, 8),
        (Kind::CrashAll, 3),
        (Kind::Pause, 3),
        (Kind::SlowDisk, 3),
        (Kind::DropClients, 1),
        (Kind::Wipe, 2),
        (Kind::Rolling, 1),
    ],
    // Network faults.
    &[
        (Kind::Cut, 5),
        (Kind::CutBoth, 4),
        (Kind::Split, 4),
        (Kind::Partial, 3),
        (Kind::Isolate, 6),
        (Kind::Delay, 3),
        (Kind::Loss, 3),
        (Kind::BreakLink, 3),
        (Kind::Pause, 2),
        (Kind::Crash, 1),
    ],
    // Clock jumps and slowness.
    &[
        (Kind::ClockJump, 4),
        (Kind::Pause, 5),
        (Kind::SlowDisk, 4),
        (Kind::Delay, 4),
        (Kind::Crash, 3),
        (Kind::Isolate, 2),
        (Kind::DropClients, 1),
    ],
    // Membership changes.
    &[
        (Kind::Join, 5),
        (Kind::Drain, 5),
        (Kind::Remove, 5),
        (Kind::Wipe, 5),
        (Kind::Rolling, 3),
        (Kind::Crash, 4),
        (Kind::Isolate, 2),
        (Kind::Loss, 2),
        (Kind::Delay, 1),
    ],
];

/// The faults of a run with zones. Only a removal may weaken the spread over the zones.
const ZONE_THEME: &[(Kind, u32)] = &[
    (Kind::ZoneLoss, 8),
    (Kind::Crash, 6),
    (Kind::Isolate, 3),
    (Kind::Pause, 2),
    (Kind::CutBoth, 2),
    (Kind::Drain, 1),
    (Kind::Join, 1),
    (Kind::Remove, 1),
];

/// Generates a schedule, sorted by start time.
pub fn draw(rng: &mut StdRng, cluster: &ClusterPlan, safety_ms: u64) -> Vec<TimedFault> {
    let theme = if cluster.zones.has_zones { ZONE_THEME } else { THEMES[[0, 0, 1, 2, 3, 4][rng.random_range(0..6)]] };
    let fault_count = usize::try_from(safety_ms / rng.random_range(2_000..8_000)).expect("the fault count fits in a usize").max(2);
    let hot_spots_ms: Vec<u64> = (0..3).map(|_| rng.random_range(FIRST_MS..safety_ms)).collect();
    let mut draft = Draft { rng, cluster, safety_ms, hot_spots_ms, faults: Vec::new() };
    let (members, others): (Vec<Kind>, Vec<Kind>) =
        (0..fault_count).map(|_| draft.draw_kind(theme)).partition(|kind| changes_members(*kind));
    // Schedule membership changes first, because all other faults depend on which machines exist.
    for kind in members.into_iter().chain(others) {
        draft.try_add(kind);
    }
    draft.faults
}

/// Adds a rollback and a twin to some runs. `rng` is a separate stream, so that the other faults are unaffected.
pub fn add_disk_faults(rng: &mut StdRng, cluster: &ClusterPlan, (safety_ms, faults): (u64, Vec<TimedFault>)) -> Vec<TimedFault> {
    let hot_spots_ms: Vec<u64> = (0..3).map(|_| rng.random_range(FIRST_MS..safety_ms)).collect();
    let mut draft = Draft { rng, cluster, safety_ms, hot_spots_ms, faults };
    for kind in [Kind::RollBack, Kind::Twin] {
        if draft.rng.random_ratio(1, 3) {
            draft.try_add(kind);
        }
    }
    draft.faults
}

/// Adds attaches that are slower than the lease. They end with the safety phase, because a later reconnect would repair
/// a wrong holder before it is checked.
pub fn add_slow_attach(rng: &mut StdRng, cluster: &ClusterPlan, safety_ms: u64, faults: Vec<TimedFault>) -> Vec<TimedFault> {
    let ms = cluster.lease_ms + rng.random_range(100..=500);
    let at_ms = safety_ms - ms;
    // The members need their links to detect a copied disk.
    if faults.iter().any(|timed| matches!(timed.fault.kind(), Kind::RollBack | Kind::Twin) && timed.ends_ms() >= at_ms) {
        return faults;
    }
    with_fault(cluster, safety_ms, &faults, TimedFault { at_ms, fault: Fault::SlowAttach { ms } }).unwrap_or(faults)
}

/// Adds a stall that must cause no election, if the other faults leave a gap for it. Half of the runs also get a stall
/// that may overlap other faults.
pub fn add_stalls(rng: &mut StdRng, cluster: &ClusterPlan, safety_ms: u64, faults: Vec<TimedFault>) -> Vec<TimedFault> {
    let hot_spots_ms: Vec<u64> = faults.iter().map(|timed| timed.at_ms).chain([rules::CATCH_UP_MS]).collect();
    let mut draft = Draft { rng, cluster, safety_ms, hot_spots_ms, faults };
    draft.try_add_if(Kind::Stall, ISOLATED_ATTEMPTS_MAX, |faults, stall| {
        let stalls_all = stall.fault.machines().len() == rules::available_machines(cluster, faults, stall.at_ms, stall.at_ms).len();
        let is_isolated = stall.at_ms >= rules::CATCH_UP_MS && !faults.iter().any(|other| stalls::are_near(stall, other));
        is_isolated && (stalls_all || stalls::is_short(cluster, &stall.fault))
    });
    if draft.rng.random_ratio(1, 2) {
        // The checks of these faults need running nodes.
        let is_checked = |timed: &&TimedFault| matches!(timed.fault.kind(), Kind::RollBack | Kind::Twin | Kind::SlowAttach | Kind::Stall);
        draft.try_add_if(Kind::Stall, ATTEMPTS_MAX, |faults, stall| {
            !faults.iter().filter(is_checked).any(|other| stalls::are_near(stall, other))
        });
    }
    draft.faults
}

/// Returns the schedule with one more fault, if the rules allow that.
fn with_fault(cluster: &ClusterPlan, safety_ms: u64, faults: &[TimedFault], added: TimedFault) -> Option<Vec<TimedFault>> {
    let mut faults = faults.to_vec();
    faults.insert(faults.partition_point(|timed| timed.at_ms <= added.at_ms), added);
    rules::check_schedule(cluster, safety_ms, &faults).is_ok().then_some(faults)
}

fn changes_members(kind: Kind) -> bool {
    matches!(kind, Kind::Join | Kind::Remove | Kind::Wipe)
}

struct Draft<'a> {
    rng: &'a mut StdRng,
    cluster: &'a ClusterPlan,
    safety_ms: u64,
    /// Half of the faults start near one of these times, so that faults overlap.
    hot_spots_ms: Vec<u64>,
    faults: Vec<TimedFault>,
}

impl Draft<'_> {
    fn draw_kind(&mut self, theme: &[(Kind, u32)]) -> Kind {
        let mut drawn = self.rng.random_range(0..theme.iter().map(|(_, weight)| weight).sum());
        for (kind, weight) in theme {
            match drawn.checked_sub(*weight) {
                Some(rest) => drawn = rest,
                None => return *kind,
            }
        }
        unreachable!("the drawn value is less than the sum of the weights")
    }

    /// Adds a fault of this kind, if the rules allow one.
    fn try_add(&mut self, kind: Kind) {
        self.try_add_if(kind, ATTEMPTS_MAX, |_, _| true);
    }

    /// Like [`Draft::try_add`], but `fits` must also accept the fault. It gets the schedule so far.
    fn try_add_if(&mut self, kind: Kind, attempts_max: usize, fits: impl Fn(&[TimedFault], &TimedFault) -> bool) {
        for _ in 0..attempts_max {
            let at_ms = self.draw_start_ms();
            let Some(fault) = self.draw_fault(kind, at_ms) else { continue };
            let timed = TimedFault { at_ms, fault };
            if fits(&self.faults, &timed)
                && let Some(faults) = with_fault(self.cluster, self.safety_ms, &self.faults, timed)
            {
                self.faults = faults;
                return;
            }
        }
    }

    fn draw_start_ms(&mut self) -> u64 {
        let anywhere = self.rng.random_range(FIRST_MS..self.safety_ms);
        let hot_spot_ms = self.hot_spots_ms[self.rng.random_range(0..self.hot_spots_ms.len())];
        let near = hot_spot_ms + self.rng.random_range(0..3_000);
        if self.rng.random_ratio(1, 2) { anywhere } else { near.min(self.safety_ms) }
    }

    /// Draws a duration. Short faults are more likely than long ones.
    fn draw_length(&mut self) -> u64 {
        let longest = [800, 2_500, 6_000, rules::LENGTH_MAX_MS][self.rng.random_range(0..4)];
        self.rng.random_range(100..=longest)
    }

    fn draw_fault(&mut self, kind: Kind, at_ms: u64) -> Option<Fault> {
        let available = rules::available_machines(self.cluster, &self.faults, at_ms, at_ms);
        if available.is_empty() {
            return None;
        }
        let node = available[self.rng.random_range(0..available.len())];
        let other = available[self.rng.random_range(0..available.len())];
        let ms = self.draw_length();
        let fault = match kind {
            Kind::Crash => Fault::Crash { node, down_ms: ms, keeps_unsynced: self.rng.random_ratio(1, 3) },
            Kind::CrashAll => Fault::CrashAll { down_ms: ms.min(6_000), keeps_unsynced: self.rng.random_ratio(1, 3) },
            Kind::Pause => Fault::Pause { node, ms },
            Kind::Cut => Fault::Cut { from: node, to: other, ms },
            Kind::CutBoth => Fault::CutBoth { a: node, b: other, ms },
            Kind::Split => Fault::Split { side: self.draw_side(&available), ms },
            Kind::Partial => Fault::Partial { bridge: node, ms },
            Kind::Isolate => {
                Fault::Isolate { node, ms, way: [Direction::In, Direction::Out, Direction::Both][self.rng.random_range(0..3)] }
            }
            Kind::Delay => Fault::Delay { node, ms, delay_ms: self.rng.random_range(5..=400) },
            Kind::Loss => Fault::Loss { node, ms, per_mille: self.rng.random_range(2..=100) },
            Kind::BreakLink => Fault::BreakLink { a: node, b: other },
            Kind::DropClients => Fault::DropClients { node },
            Kind::SlowDisk => Fault::SlowDisk { node, ms, sync_ms: self.rng.random_range(10..=1_000) },
            Kind::ClockJump => Fault::ClockJump { node, by_ms: self.draw_jump() },
            Kind::SlowAttach => Fault::SlowAttach { ms },
            Kind::Stall => {
                let nodes = if self.rng.random_ratio(1, 2) { available } else { self.draw_side(&available) };
                stalls::draw(self.rng, self.cluster, nodes)
            }
            Kind::Join => Fault::Join,
            Kind::Drain => Fault::Drain { node, ms: ms.max(2_000) },
            Kind::Remove => Fault::Remove { node },
            Kind::Wipe => Fault::Wipe { node, down_ms: ms },
            Kind::RollBack => match self.rng.random_range(500..=10_000) {
                // Take the first node back to the time before the others joined, for long enough to serve alone.
                age_ms if node == 0 && age_ms % 3 > 0 => Fault::RollBack { node, age_ms: at_ms, down_ms: ms.max(6_000) },
                age_ms => Fault::RollBack { node, age_ms, down_ms: ms },
            },
            Kind::Twin => Fault::Twin { node, ms: ms.max(4_000) },
            Kind::ZoneLoss => {
                let nodes = available.into_iter().filter(|machine| zone_of(*machine) == zone_of(node)).collect();
                Fault::ZoneLoss { nodes, ms: ms.max(6_000), is_partition: self.rng.random_ratio(1, 2) }
            }
            Kind::Rolling => {
                let each_ms = self.rng.random_range(2_000..=5_000);
                Fault::Rolling { down_ms: self.rng.random_range(100..=1_500), each_ms, nodes: available.len() }
            }
        };
        Some(fault)
    }

    /// Draws one side of a partition: at least one node, but not all.
    fn draw_side(&mut self, available: &[MachineIndex]) -> Vec<MachineIndex> {
        let mut side: Vec<MachineIndex> = available.iter().copied().filter(|_| self.rng.random_ratio(1, 2)).collect();
        if side.is_empty() || side.len() == available.len() {
            side = vec![available[self.rng.random_range(0..available.len())]];
        }
        side
    }

    /// Draws a clock jump of up to an hour, forward or backward. Each order of magnitude is equally likely.
    fn draw_jump(&mut self) -> i64 {
        let farthest = [500, 5_000, 60_000, rules::JUMP_MAX_MS.cast_signed()][self.rng.random_range(0..4)];
        let by_ms = self.rng.random_range(farthest / 4..=farthest);
        if self.rng.random_ratio(1, 2) { by_ms } else { -by_ms }
    }
}
