//! Fits the default ledger limit to the available memory.
//!
//! Nodes may derive different limits. Replicas still agree, because a leader writes its limit to the shard's log when it
//! takes over. Nodes compare only the configured value, so the derived one never prevents a join.

use metrics::gauge;
use tracing::{info, warn};

use super::wiring;
use crate::config::{Config, Limits, Size, Storage};
use crate::telemetry::{self, names};

const MIB: u64 = 1 << 20;
/// The program, the caches and write buffers of the log and the response store, and the newest outcomes.
const BASE_BYTES: u64 = 256 * MIB;
/// A shard's cached log entries and unflushed responses.
const SHARD_BYTES: u64 = 6 * MIB;

/// Records the available memory in `config`, then logs and exports the limits that apply.
pub(super) fn detect(config: &mut Config) {
    let memory_bytes = telemetry::available_memory();
    config.limits.available_memory = memory_bytes.map(Size::from_bytes);
    let ledger_bytes_per_shard = ledger_limit(config);
    info!(memory_bytes, ledger_bytes_per_shard, is_derived = is_derived(config), "ledger limit set");
    if let Some(advice) = advice(config, memory_bytes) {
        warn!(advice, "the ledger limit exceeds the available memory");
    }
    gauge!(names::LEDGER_MAX_BYTES).set(ledger_bytes_per_shard as f64);
    match memory_bytes {
        Some(bytes) => gauge!(names::MEMORY_MAX_BYTES).set(bytes as f64),
        None => warn!("the available memory is unknown, so the ledger limit may exceed it; hint: set limits.ledger_bytes_per_shard"),
    }
}

/// The default value counts as unset, because the packaged configuration file lists every key with its default.
fn is_derived(config: &Config) -> bool {
    config.limits.ledger_bytes_per_shard == Limits::default().ledger_bytes_per_shard
}

/// Returns the ledger limit of the shards that this node leads. A derived limit lets the node hold every shard.
pub(super) fn ledger_limit(config: &Config) -> u64 {
    let configured = config.limits.ledger_bytes_per_shard.bytes();
    let Some(memory) = config.limits.available_memory.filter(|_| is_derived(config)).map(Size::bytes) else { return configured };
    // A small node is unlikely to fill all its other stores, and must still be able to accept users.
    let reserved = reserved_bytes(config).min(memory / 4 * 3);
    // The other half is for connections, queues, snapshots in progress and the error of the ledger's size estimate.
    let per_shard = (memory - reserved) / 2 / u64::from(config.cluster.shards);
    (per_shard / MIB * MIB).max(MIB).max(config.buffer.max_bytes.bytes()).min(configured)
}

/// Returns the memory that the node needs regardless of its users.
fn reserved_bytes(config: &Config) -> u64 {
    let stores = match config.node.storage {
        Storage::Disk => 0,
        Storage::Memory => wiring::outcomes_bytes(config) + config.responses_max_bytes(),
    };
    BASE_BYTES + SHARD_BYTES * u64::from(config.cluster.shards) + stores
}

/// Returns a warning if a configured ledger limit allows more data than fits in memory.
pub(super) fn advice(config: &Config, memory_bytes: Option<u64>) -> Option<String> {
    let (memory, limit, shards) = (memory_bytes?, config.limits.ledger_bytes_per_shard, config.cluster.shards);
    let needed = limit.bytes() * u64::from(shards) + reserved_bytes(config);
    (!is_derived(config) && needed > memory).then(|| {
        format!(
            "limits.ledger_bytes_per_shard = {limit} lets a node that holds all {shards} shards use {} MiB, but only {} MiB of memory is available; hint: lower the limit, or remove it to derive it from the available memory",
            needed / MIB,
            memory / MIB
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_memory(mib: u64) -> Config {
        let mut config = Config::default();
        config.limits.available_memory = Some(Size::from_mib(mib));
        config
    }

    #[test]
    fn default_limit_follows_memory_up_to_512_mib() {
        for (memory_mib, limit_mib) in [(16, 1), (256, 2), (1_024, 21), (4_096, 117), (16_384, 501), (65_536, 512)] {
            assert_eq!(ledger_limit(&with_memory(memory_mib)), limit_mib * MIB, "{memory_mib} MiB");
        }
        assert_eq!(ledger_limit(&Config::default()), 512 * MIB, "the memory is unknown");
    }

    #[test]
    fn in_memory_stores_lower_the_limit() {
        let mut config = with_memory(4_096);
        config.node.storage = Storage::Memory;
        assert_eq!(ledger_limit(&config), 105 * MIB);
    }

    #[test]
    fn derived_limit_reaches_the_shards_but_not_the_cluster_settings() {
        let config = with_memory(4_096);
        assert_eq!(wiring::shards_config(&config).settings.ledger_bytes_max, 117 * MIB);
        assert_eq!(wiring::meta_settings(&config).ledger["limits.ledger_bytes_per_shard"], (512 * MIB).to_string());
    }

    #[test]
    fn configured_limit_applies_with_a_warning_if_too_high() {
        let mut config = with_memory(4_096);
        assert_eq!(advice(&config, Some(4_096 * MIB)), None);
        config.limits.ledger_bytes_per_shard = Size::from_mib(256);
        assert_eq!(ledger_limit(&config), 256 * MIB);
        let warning = advice(&config, Some(4_096 * MIB)).unwrap();
        assert!(warning.contains("use 4448 MiB, but only 4096 MiB"), "{warning}");
        assert_eq!(advice(&config, Some(8_192 * MIB)), None);
    }
}
