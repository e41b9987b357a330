//! The part of a plan that stalls several or all nodes together, and the stalls that must cause no election (O2).

use rand::RngExt;
use rand::rngs::StdRng;

use super::cluster::ClusterPlan;
use super::fault::{Fault, MachineIndex, TimedFault};

/// An election can follow its cause by this long. With the longest timeouts, a leader without a quorum goes quiet after
/// 500 ms, and its followers wait for up to 1,600 ms more.
pub const MARGIN_MS: u64 = 2_500;
/// Covers a disk sync, and the rounding of a round trip to ticks.
const PROCESSING_MS: u64 = 15;

/// Draws a stall. Its length is equally likely to end before the election timeout, the link timeout or the lease, or to
/// outlast all three.
pub fn draw(rng: &mut StdRng, cluster: &ClusterPlan, mut nodes: Vec<MachineIndex>) -> Fault {
    let tolerated_ms = tolerated_ms(cluster);
    let limits_ms = [tolerated_ms / 2, tolerated_ms, cluster.link_silence_ms(), cluster.lease_ms, cluster.lease_ms + 1_500];
    let range = rng.random_range(0..limits_ms.len() - 1);
    let first = rng.random_range(0..nodes.len());
    nodes.rotate_left(first);
    Fault::Stall { nodes, ms: rng.random_range(limits_ms[range]..=limits_ms[range + 1]), gap_ms: rng.random_range(1..=5) }
}

/// Returns whether a stall is short enough to cause no election, whichever nodes it affects.
#[must_use]
pub fn is_short(cluster: &ClusterPlan, stall: &Fault) -> bool {
    stall.length_ms() < tolerated_ms(cluster)
}

/// Returns the limit that `src/shard/timeouts.rs` documents, less the slowest round trip.
fn tolerated_ms(cluster: &ClusterPlan) -> u64 {
    let round_trip_ms = (2 * (cluster.link.delay_us + cluster.link.jitter_us)).div_ceil(1_000) + PROCESSING_MS;
    cluster.election_max_ms + cluster.election_min_ms - 2 * cluster.heartbeat_ms - round_trip_ms
}

/// Returns whether two faults are at most [`MARGIN_MS`] apart.
#[must_use]
pub fn are_near(a: &TimedFault, b: &TimedFault) -> bool {
    a.at_ms <= b.ends_ms() + MARGIN_MS && b.at_ms <= a.ends_ms() + MARGIN_MS
}
