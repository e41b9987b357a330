//! The part of a plan that tests zones, edge nodes and the replacement of unreachable nodes.

use rand::RngExt;
use rand::rngs::StdRng;
use serde::Serialize;

use super::cluster::{self, ClusterPlan};
use super::fault::MachineIndex;

pub const ZONE_COUNT: usize = 3;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ZonePlan {
    /// Whether the nodes are in zones; see [`zone_of`].
    pub has_zones: bool,
    /// The machine of the edge node, if there is one.
    pub edge: Option<MachineIndex>,
    /// `cluster.replace_after`. `None` leaves the default, which no run reaches.
    pub replace_after_ms: Option<u64>,
}

pub fn zone_of(machine: MachineIndex) -> usize {
    machine % ZONE_COUNT
}

/// One seed in thirteen gets a larger cluster in three zones. Half of the others also replace unreachable nodes.
pub fn add(rng: &mut StdRng, seed: u64, mut cluster: ClusterPlan) -> ClusterPlan {
    let has_zones = seed % 13 == 7;
    cluster.zones.replace_after_ms = (has_zones || rng.random_ratio(1, 2)).then(|| rng.random_range(500..=3_000));
    if has_zones {
        let (holder_count, has_edge) = (rng.random_range(5..=6), rng.random_ratio(1, 2));
        cluster.nodes = (0..holder_count + usize::from(has_edge)).map(|_| cluster::draw_node(rng, false)).collect();
        cluster.zones = ZonePlan { has_zones, edge: has_edge.then_some(holder_count), ..cluster.zones };
    }
    cluster
}
