//! The part of a plan that sets the cluster's size, configuration and latencies.

use std::time::Duration;

use engage::config::COMMIT_DELAY_MAX_MS;
use engage::ledger::model::limits::Overflow;
use engage::shard::timeouts::link_silence;
use rand::RngExt;
use rand::rngs::StdRng;
use serde::Serialize;

use super::zones::ZonePlan;

/// The storage of a node's ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Storage {
    Disk,
    Memory,
}

/// The hardware of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct NodePlan {
    pub storage: Storage,
    /// The offset of the wall clock from the true time.
    pub wall_skew_ms: i64,
    /// The minimum duration of a disk sync.
    pub sync_us: u64,
    /// Half of this is added to `sync_us` after a `SlowDisk` fault has ended.
    pub sync_jitter_us: u64,
}

/// One-way latencies between nodes and to clients, and the bandwidth between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct LinkPlan {
    pub delay_us: u64,
    pub jitter_us: u64,
    pub client_delay_us: u64,
    pub client_jitter_us: u64,
    /// The limit for each direction of each link. Drawn from a separate stream by [`limit_bandwidth`].
    pub megabits_per_second: Option<u64>,
}

/// The initial nodes and their configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ClusterPlan {
    pub nodes: Vec<NodePlan>,
    pub shards: u16,
    pub replication: u16,
    pub heartbeat_ms: u64,
    pub election_min_ms: u64,
    pub election_max_ms: u64,
    /// Drawn from a separate stream by [`draw_commit_delay_ms`].
    pub commit_delay_ms: u64,
    pub lease_ms: u64,
    pub request_timeout_ms: u64,
    pub snapshot_log_bytes: u64,
    /// A short interval causes snapshots during the run.
    pub snapshot_interval_ms: u64,
    /// The amount of log that is kept after a snapshot. A replica that lags further is sent a snapshot.
    pub keep_log_bytes: u64,
    pub window_ms: u64,
    pub carry_ms: u64,
    pub buffer_deliveries: u32,
    pub buffer_bytes: u64,
    pub overflow: Overflow,
    pub link: LinkPlan,
    pub zones: ZonePlan,
}

impl ClusterPlan {
    /// Returns whether a user's replay buffer is small enough to fill up during a run.
    #[must_use]
    pub fn has_tight_buffer(&self) -> bool {
        self.buffer_deliveries < 20
    }

    /// Returns the silence after which a node closes a link.
    #[must_use]
    pub fn link_silence_ms(&self) -> u64 {
        u64::try_from(link_silence(Duration::from_millis(self.lease_ms)).as_millis()).expect("the silence fits in a u64")
    }
}

/// The maximum length of a window that is meant to close during a run.
pub const SHORT_WINDOW_MS: u64 = 60_000;

pub fn draw(rng: &mut StdRng) -> ClusterPlan {
    let count = [1, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5][rng.random_range(0..12)];
    let memory = (count >= 3 && rng.random_ratio(1, 6)).then(|| rng.random_range(0..count));
    let nodes = (0..count).map(|machine| draw_node(rng, memory == Some(machine))).collect();
    // Elections must be much shorter than leases. Otherwise every failover would look like a lost edge.
    let (heartbeat_ms, election_min_ms, election_max_ms) =
        [(50, 150, 250), (100, 300, 500), (100, 500, 750), (150, 500, 800)][rng.random_range(0..4)];
    let is_short = rng.random_ratio(3, 4);
    let window_ms = if is_short { rng.random_range(20_000..=SHORT_WINDOW_MS) } else { 24 * 3_600_000 };
    let carry_ms = if is_short { rng.random_range(5_000..=15_000) } else { 6 * 3_600_000 };
    let is_tight = rng.random_ratio(1, 3);
    ClusterPlan {
        nodes,
        shards: rng.random_range(1..=3),
        replication: 3,
        heartbeat_ms,
        election_min_ms,
        election_max_ms,
        commit_delay_ms: 0,
        lease_ms: rng.random_range(2_000..=10_000),
        request_timeout_ms: rng.random_range(3_000..=6_000),
        snapshot_log_bytes: [1 << 20, 64 << 20][rng.random_range(0..2)],
        snapshot_interval_ms: [1_000, 3_000, 10_000, 600_000][rng.random_range(0..4)],
        keep_log_bytes: [4 << 10, 32 << 10, 512 << 10][rng.random_range(0..3)],
        window_ms,
        carry_ms,
        buffer_deliveries: if is_tight { rng.random_range(4..=10) } else { 256 },
        buffer_bytes: 256 << 10,
        overflow: if rng.random_ratio(1, 2) { Overflow::Reject } else { Overflow::DropOldest },
        link: draw_link(rng),
        zones: ZonePlan::default(),
    }
}

/// One cluster in four delays its commits.
pub fn draw_commit_delay_ms(rng: &mut StdRng) -> u64 {
    if rng.random_ratio(1, 4) { [5, 25, 25, COMMIT_DELAY_MAX_MS][rng.random_range(0..4)] } else { 0 }
}

/// One cluster in five has narrow links. Half of those keep enough log to catch up without a snapshot.
pub fn limit_bandwidth(rng: &mut StdRng, mut cluster: ClusterPlan) -> ClusterPlan {
    if rng.random_ratio(1, 5) {
        cluster.link.megabits_per_second = Some([5, 10, 20][rng.random_range(0..3)]);
        // Their payloads are large, and should not fill the replay buffers sooner.
        cluster.buffer_bytes = 4 << 20;
        if rng.random_ratio(1, 2) {
            cluster.keep_log_bytes = 16 << 20;
        }
    }
    cluster
}

/// Draws the length of the safety phase.
pub fn draw_safety_ms(rng: &mut StdRng) -> u64 {
    rng.random_range(20_000..=60_000)
}

pub fn draw_node(rng: &mut StdRng, is_memory: bool) -> NodePlan {
    let skew = if rng.random_ratio(1, 4) { 60_000 } else { 50 };
    NodePlan {
        storage: if is_memory { Storage::Memory } else { Storage::Disk },
        wall_skew_ms: rng.random_range(-skew..=skew),
        sync_us: rng.random_range(100..=3_000),
        sync_jitter_us: rng.random_range(0..=5_000),
    }
}

fn draw_link(rng: &mut StdRng) -> LinkPlan {
    LinkPlan {
        delay_us: rng.random_range(50..=8_000),
        jitter_us: rng.random_range(0..=8_000),
        client_delay_us: rng.random_range(500..=40_000),
        client_jitter_us: rng.random_range(0..=30_000),
        megabits_per_second: None,
    }
}
