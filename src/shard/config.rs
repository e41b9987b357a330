//! Shard configuration and its defaults.

use std::path::PathBuf;
use std::time::Duration;

use super::error::ShardError;
use super::timeouts::Timeouts;
use crate::ledger::model::limits::Settings;

/// Configuration of a node's shards.
#[derive(Clone, Debug)]
pub struct ShardsConfig {
    /// Directory for the log, snapshots and node identity. `None` keeps everything in memory (`storage = "memory"`).
    pub data_dir: Option<PathBuf>,
    /// Number of shards, fixed for the life of a cluster.
    pub shard_count: u16,
    /// Ledger settings that a leader applies when it takes over.
    pub settings: Settings,
    /// The node's name in membership entries.
    pub node_name: String,
    pub tuning: Tuning,
}

/// Limits and timeouts whose defaults rarely need changing.
#[derive(Clone, Debug)]
pub struct Tuning {
    /// Maximum number of queued commands per shard.
    pub queue_commands_max: usize,
    /// Maximum size of the queued commands per shard.
    pub queue_bytes_max: u64,
    /// Maximum number of commands in one log entry.
    pub entry_commands_max: usize,
    /// Maximum size of the commands in one log entry. A single command may exceed it.
    pub entry_bytes_max: u64,
    /// Maximum number of proposed but unapplied entries per shard. All but the first are full.
    pub entries_in_flight_max: usize,
    /// The interval at which publishes and acks are committed, even on a quiet node. 0 disables the delay.
    pub commit_delay_ms: u64,
    /// The interval at which a busy node commits acks. 0 disables the delay.
    pub ack_delay_ms: u64,
    /// Maximum time that quiet commands wait to be batched. Edges must not time out an attach that waits this long.
    pub quiet_delay_ms: u64,
    /// Maximum number of commands that one user's actor has in flight. A queue of this length skips the commit delay,
    /// because the actor may hold more commands that the shard cannot see.
    pub user_in_flight_max: usize,
    /// Interval between a leader's heartbeats.
    pub heartbeat_ms: u64,
    /// `cluster.election_timeout_min` and `cluster.election_timeout_max`. See [`super::timeouts`].
    pub election_min_ms: u64,
    pub election_max_ms: u64,
    /// Maximum memory per group for caching entries that are already synced to disk.
    pub tail_bytes_max: u64,
    /// Log growth that triggers a snapshot.
    pub snapshot_log_bytes: u64,
    /// Snapshot age that triggers a new snapshot, if the log has grown at all.
    pub snapshot_interval_ms: u64,
    /// Maximum number of entries kept after a snapshot, for lagging replicas. `keep_log_bytes` limits their size.
    pub keep_log_entries: u64,
    /// A group with a smaller snapshot keeps this much only while a replica lacks the entries.
    pub keep_log_bytes: u64,
    /// Interval at which a group is checked for failure and for a due snapshot.
    pub maintenance_interval_ms: u64,
    /// Timeout for starting the shards.
    pub start_timeout_ms: u64,
    /// Timeout for stopping a group.
    pub stop_timeout_ms: u64,
    /// Timeout for a read.
    pub read_timeout_ms: u64,
    /// Timeout for a membership change. A change that times out may still take effect.
    pub change_timeout_ms: u64,
    /// Time for a receiver to install a snapshot before it is sent again.
    pub install_timeout_ms: u64,
    /// Time within which the data of an erased user must leave the files.
    pub erase_within_ms: u64,
    /// Interval at which the snapshots and response stores are verified. 0 disables that.
    pub scrub_every_ms: u64,
}

impl ShardsConfig {
    /// Returns a configuration with 16 shards and the default tuning for the storage type.
    #[must_use]
    pub fn new(data_dir: Option<PathBuf>, node_name: &str, settings: Settings) -> ShardsConfig {
        let tuning = if data_dir.is_some() { Tuning::default() } else { Tuning::in_memory() };
        ShardsConfig { data_dir, shard_count: 16, settings, node_name: node_name.to_owned(), tuning }
    }

    pub(super) fn validate(&self) -> Result<(), ShardError> {
        let wrong = |what: &str| Err(ShardError::Config(what.to_owned()));
        let tuning = &self.tuning;
        if self.shard_count == 0 || self.shard_count == u16::MAX {
            return wrong("cluster.shards must be between 1 and 65534");
        }
        if tuning.queue_commands_max == 0 || tuning.entry_commands_max == 0 || tuning.entries_in_flight_max == 0 {
            return wrong("queue_commands_max, entry_commands_max and entries_in_flight_max must be at least 1");
        }
        if tuning.election_min_ms <= 2 * tuning.heartbeat_ms || tuning.election_max_ms <= tuning.election_min_ms {
            return wrong("election_max_ms must exceed election_min_ms, which must exceed twice heartbeat_ms");
        }
        Ok(())
    }
}

impl Tuning {
    /// Defaults for in-memory storage, which keeps a shorter log.
    #[must_use]
    pub fn in_memory() -> Tuning {
        Tuning { snapshot_log_bytes: 4 * 1024 * 1024, keep_log_bytes: 512 * 1024, ..Tuning::default() }
    }

    pub(crate) fn timeouts(&self) -> Timeouts {
        Timeouts {
            heartbeat: Duration::from_millis(self.heartbeat_ms),
            election_min: Duration::from_millis(self.election_min_ms),
            election_max: Duration::from_millis(self.election_max_ms),
        }
    }

    /// How long a leader without a quorum keeps its commands. It rejects them shortly before their callers time out, so
    /// that those know that nothing was applied.
    pub(crate) fn quorum_wait(&self) -> Duration {
        Duration::from_millis(self.read_timeout_ms) * 4 / 5
    }

    /// Maximum log size kept for a replica that responds but lags.
    #[must_use]
    pub(crate) fn lag_log_bytes(&self) -> u64 {
        2 * self.snapshot_log_bytes.max(self.keep_log_bytes)
    }
}

impl Default for Tuning {
    fn default() -> Self {
        Tuning {
            queue_commands_max: 16_384,
            queue_bytes_max: 16 * 1024 * 1024,
            entry_commands_max: 256,
            entry_bytes_max: 64 * 1024,
            entries_in_flight_max: 4,
            commit_delay_ms: 0,
            ack_delay_ms: 25,
            quiet_delay_ms: 1_000,
            user_in_flight_max: 64,
            heartbeat_ms: 100,
            election_min_ms: 500,
            election_max_ms: 750,
            tail_bytes_max: 1024 * 1024,
            snapshot_log_bytes: 64 * 1024 * 1024,
            snapshot_interval_ms: 600_000,
            keep_log_entries: 10_000,
            keep_log_bytes: 16 * 1024 * 1024,
            maintenance_interval_ms: 500,
            start_timeout_ms: 120_000,
            stop_timeout_ms: 10_000,
            read_timeout_ms: 5_000,
            change_timeout_ms: 10_000,
            install_timeout_ms: 120_000,
            erase_within_ms: 24 * 3_600_000,
            scrub_every_ms: 24 * 3_600_000,
        }
    }
}
