//! The plan of a run: the cluster, the users, the workloads and the fault schedule, all derived from the seed. A plan
//! is plain data that nothing in a run changes, so a seed keeps its plan as long as the generator is unchanged.
//!
//! Each part uses its own random stream. For example, a change to the user generator does not affect any seed's faults.

pub mod cluster;
pub mod fault;
pub mod responses;
pub mod schedule;
pub mod rules;
pub mod stalls;
pub mod triggers;
pub mod zones;

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde::Serialize;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use cluster::ClusterPlan;
use fault::{Fault, Kind, TimedFault};
use responses::ResponsePlan;
use triggers::TriggerPlan;

use crate::population::Population;

/// The maximum average interval between publishes in runs with a tight buffer or narrow links.
const TIGHT_EVERY_MS: u64 = 300;
/// With narrow links, payloads have up to this much text, so that a node returns to a backlog.
const NARROW_TEXT_MAX_BYTES: usize = 16_000;
/// Selects the seeds with an experiment, and avoids the regression seeds that found their bug without one.
const EXPERIMENT_REMAINDERS: [u64; 7] = [5, 6, 13, 20, 27, 28, 29];
/// Likewise for the seeds with a global cap.
const CAP_REMAINDERS: [u64; 10] = [0, 3, 4, 5, 9, 16, 19, 20, 29, 33];
/// Likewise for the seeds with a copy of the responses.
const COPY_REMAINDERS: [u64; 14] = [0, 7, 11, 16, 18, 21, 23, 27, 31, 35, 42, 47, 52, 57];
/// Likewise for the seeds with requests.
const REQUEST_REMAINDERS: [u64; 13] = [4, 7, 9, 10, 15, 19, 22, 25, 27, 30, 35, 39, 44];
/// Likewise for the seeds with removals from lists.
const LIST_REMAINDERS: [u64; 9] = [5, 9, 14, 19, 23, 28, 32, 39, 48];
/// Likewise for the seeds with slow attaches.
const SLOW_ATTACH_REMAINDERS: [u64; 11] = [6, 10, 12, 17, 19, 22, 23, 29, 33, 34, 39];
/// Likewise for the seeds with accounts.
const ACCOUNT_REMAINDERS: [u64; 9] = [10, 11, 12, 18, 26, 27, 31, 34, 36];

/// The inputs of a run.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Plan {
    pub seed: u64,
    pub cluster: ClusterPlan,
    pub population: Population,
    pub responses: ResponsePlan,
    pub trigger: Option<TriggerPlan>,
    /// Whether an experiment runs. It replaces the campaigns for everyone, which would reach its participants too.
    pub has_experiment: bool,
    /// Whether the workloads archive their campaigns.
    pub has_archiving: bool,
    /// Whether a reader follows the feed of changed responses.
    pub has_response_copy: bool,
    /// Whether a global cap holds campaigns back.
    pub has_cap: bool,
    /// Whether users are added to campaigns' lists, and removed again.
    pub has_lists: bool,
    /// Whether users request campaigns.
    pub has_requests: bool,
    /// Whether visitors get a campaign and sign in.
    pub has_visitors: bool,
    /// Whether the users' devices are in different accounts, and switch between them.
    pub has_accounts: bool,
    /// Whether the run ends with retention under wrong clocks.
    pub has_retention: bool,
    /// The length of the safety phase, in which faults are injected. Afterwards all faults are healed, and every
    /// accepted delivery must settle.
    pub safety_ms: u64,
    /// Sorted by start time. Faults identify nodes by [`fault::MachineIndex`].
    pub faults: Vec<TimedFault>,
}

impl Plan {
    /// Generates the plan of a seed.
    #[must_use]
    pub fn of(seed: u64) -> Plan {
        let commit_delay_ms = cluster::draw_commit_delay_ms(&mut stream(seed, "delay"));
        let cluster = ClusterPlan { commit_delay_ms, ..cluster::draw(&mut stream(seed, "cluster")) };
        let cluster = zones::add(&mut stream(seed, "zones"), seed, cluster);
        let cluster = cluster::limit_bandwidth(&mut stream(seed, "bandwidth"), cluster);
        let safety_ms = cluster::draw_safety_ms(&mut stream(seed, "safety"));
        let faults = schedule::draw(&mut stream(seed, "faults"), &cluster, safety_ms);
        let faults = if cluster.zones.has_zones {
            faults
        } else {
            schedule::add_disk_faults(&mut stream(seed, "disks"), &cluster, (safety_ms, faults))
        };
        let faults = if SLOW_ATTACH_REMAINDERS.contains(&(seed % 41)) {
            schedule::add_slow_attach(&mut stream(seed, "attaches"), &cluster, safety_ms, faults)
        } else {
            faults
        };
        let faults = schedule::add_stalls(&mut stream(seed, "stalls"), &cluster, safety_ms, faults);
        let population = draw_population(seed, &cluster);
        let responses = responses::draw(&mut stream(seed, "responses"), seed);
        let trigger = triggers::draw(&mut stream(seed, "triggers"), population.users, responses);
        // A full response store stops offers, which reveal the variants.
        let has_experiment = EXPERIMENT_REMAINDERS.contains(&(seed % 31)) && responses.store_bytes.is_none();
        let has_archiving = stream(seed, "archiving").random_bool(0.5);
        // Campaigns for everyone would reach the experiment's participants too.
        let has_cap = CAP_REMAINDERS.contains(&(seed % 37)) && !has_experiment;
        let has_requests = REQUEST_REMAINDERS.contains(&(seed % 47)) || (has_experiment && stream(seed, "requests").random_bool(0.5));
        // A full response store offers visitors nothing.
        let has_visitors = has_requests && responses.store_bytes.is_none();
        // A full response store creates no deliveries for listed users.
        let has_lists = LIST_REMAINDERS.contains(&(seed % 53)) && responses.store_bytes.is_none();
        // A full response store takes no new respondents.
        let has_retention = seed % 8 == 1 && responses.store_bytes.is_none();
        let plan = Plan {
            seed,
            cluster,
            population,
            responses,
            trigger,
            has_experiment,
            has_archiving,
            has_response_copy: COPY_REMAINDERS.contains(&(seed % 59)),
            has_cap,
            has_lists,
            has_requests,
            has_visitors,
            has_accounts: ACCOUNT_REMAINDERS.contains(&(seed % 43)),
            has_retention,
            safety_ms,
            faults,
        };
        if let Err(error) = rules::check(&plan) {
            panic!("the plan of seed {seed} breaks a rule: {error}");
        }
        plan
    }

    /// Returns how far a `not_before` may be ahead of the true time. Nodes measure it by their own clocks, which stay
    /// wrong after a jump, so it must be due within the run even on a clock that makes every backward jump.
    #[must_use]
    pub fn not_before_lead_ms(&self) -> i64 {
        const LEAD_MS: i64 = 30_000;
        let backward_ms = |timed: &TimedFault| if let Fault::ClockJump { by_ms, .. } = timed.fault { by_ms.min(0) } else { 0 };
        LEAD_MS + self.faults.iter().map(backward_ms).sum::<i64>()
    }

    /// Keeps only some kinds of faults and leaves the rest of the plan unchanged. This helps to find the fault that
    /// causes a failure.
    #[must_use]
    pub fn retain_faults(mut self, keep: impl Fn(Kind) -> bool) -> Plan {
        self.faults.retain(|timed| keep(timed.fault.kind()));
        // Drop the faults of machines whose `Join` was removed.
        let joined = self.faults.iter().filter(|timed| timed.fault.kind() == Kind::Join).count();
        let machine_count = self.cluster.nodes.len() + joined;
        self.faults.retain(|timed| timed.fault.machines().iter().all(|machine| *machine < machine_count));
        self
    }
}

/// Generates the population. A tight buffer fills up during a run only if the publish rate is high.
fn draw_population(seed: u64, cluster: &ClusterPlan) -> Population {
    let mut population = Population::draw(&mut stream(seed, "people"));
    let is_narrow = cluster.link.megabits_per_second.is_some();
    if is_narrow {
        population.mix.text_max_bytes = NARROW_TEXT_MAX_BYTES;
    }
    if cluster.has_tight_buffer() || is_narrow {
        population.publish_every_ms = population.publish_every_ms.min(TIGHT_EVERY_MS);
    }
    population
}

/// Returns the random stream with the name `part`.
#[must_use]
pub fn stream(seed: u64, part: &str) -> StdRng {
    StdRng::seed_from_u64(xxh3_64_with_seed(part.as_bytes(), seed))
}
