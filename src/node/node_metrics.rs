//! Collects this node's metrics from telemetry, the shards and the operating system into [`NodeMetrics`].

mod series;

use async_trait::async_trait;
use rustix::process::{Resource, getrlimit};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::config::Config;
use crate::interfaces::metrics::{
    ConfiguredLimits, Counts, DiskMetrics, Latencies, LinkMetrics, LocalMetrics, NodeMetrics, OwnedShardMetrics,
};
use crate::interfaces::{Read as _, ShardStatus};
use crate::shard::Shards;
use crate::telemetry::{self, Readings, names};
use crate::util::blocking;
use crate::util::clock;

/// Implements [`LocalMetrics`].
pub(super) struct LocalMetricsReader(Arc<MetricSources>);

/// The sources of the metrics.
struct MetricSources {
    shards: Arc<Shards>,
    /// `None` with in-memory storage.
    data_dir: Option<PathBuf>,
    bounds: ConfiguredLimits,
}

impl LocalMetricsReader {
    pub(super) fn new(config: &Config, shards: Arc<Shards>) -> LocalMetricsReader {
        series::register();
        let data_dir = config.node.written_dir().map(Path::to_owned);
        let bounds = ConfiguredLimits {
            replication: config.cluster.replication,
            connections: u64::from(config.limits.connections),
            open_files: getrlimit(Resource::Nofile).current,
            ledger_bytes_per_shard: super::memory::ledger_limit(config),
            shard_queue_commands: u64::from(config.limits.shard_queue_commands),
        };
        LocalMetricsReader(Arc::new(MetricSources { shards, data_dir, bounds }))
    }
}

#[async_trait]
impl LocalMetrics for LocalMetricsReader {
    async fn measure(&self) -> NodeMetrics {
        let sources = Arc::clone(&self.0);
        // Measuring reads files and parses the metrics text, so it runs on a blocking thread. That fails only during
        // runtime shutdown.
        blocking::run(move || sources.measure()).await.unwrap_or_default()
    }
}

impl MetricSources {
    fn measure(&self) -> NodeMetrics {
        let readings = Readings::now();
        let shards = self.shards.status();
        NodeMetrics {
            at: clock::wall_ms(),
            up_ms: clock::monotonic_ms(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            counts: counts(&readings),
            times: times(&readings),
            connections: readings.by(names::CONNECTIONS, "kind"),
            links: links(&readings),
            shards: shards.iter().filter_map(owned).collect(),
            failed: shards.iter().filter(|shard| shard.is_fatal).map(|shard| shard.shard).collect(),
            memory_bytes: telemetry::resident_bytes(),
            open_files: telemetry::open_files(),
            disk: self.disk(),
            bounds: self.bounds,
        }
    }

    fn disk(&self) -> Option<DiskMetrics> {
        let space = telemetry::disk_space(self.data_dir.as_ref()?)?;
        Some(DiskMetrics { free_bytes: space.free_bytes, all_bytes: space.size_bytes })
    }
}

fn counts(readings: &Readings) -> Counts {
    Counts {
        publishes: readings.by(names::PUBLISHES_TOTAL, "status"),
        acks: readings.by(names::ACKS_TOTAL, "result"),
        offers: readings.sum(names::OFFERS_TOTAL, &[]),
        limited: readings.by(names::LIMITED_TOTAL, "limit"),
        refused: readings.by(names::REFUSED_CREDENTIALS_TOTAL, "kind"),
        refused_peers: readings.by(names::LINK_REFUSED_TOTAL, "reason"),
        closed: readings.by(names::CONNECTIONS_CLOSED_TOTAL, "code"),
        leases_run_out: readings.sum(names::LEASES_RUN_OUT_TOTAL, &[]),
        redelivered: readings.sum(names::REDELIVERY_AFTER_ACK_TOTAL, &[]),
    }
}

fn times(readings: &Readings) -> Latencies {
    Latencies {
        publish: readings.histogram(names::PUBLISH_SECONDS, &[]),
        confirm: readings.histogram(names::ACK_SECONDS, &[]),
        commit: readings.histogram(names::COMMIT_SECONDS, &[]),
        log_sync: readings.histogram(names::LOG_SYNC_SECONDS, &[]),
    }
}

/// Returns the link metrics for every other member.
fn links(readings: &Readings) -> Vec<LinkMetrics> {
    let link = |(node, up): (String, u64)| {
        let labels: &[(&str, &str)] = &[("node", &node)];
        let bytes = |direction: &str| readings.sum(names::LINK_BYTES_TOTAL, &[("node", &node), ("direction", direction)]);
        LinkMetrics {
            is_up: up > 0,
            opened: readings.sum(names::LINK_OPENED_TOTAL, labels),
            round_trip: readings.histogram(names::LINK_ROUND_TRIP_SECONDS, labels),
            queued_bytes: readings.sum(names::LINK_QUEUE_BYTES, labels),
            in_bytes: bytes("in"),
            out_bytes: bytes("out"),
            not_sent: readings.sum(names::LINK_NOT_SENT_TOTAL, labels),
            node: node.clone(),
        }
    };
    readings.by(names::LINK_UP, "node").into_iter().map(link).collect()
}

fn owned(status: &ShardStatus) -> Option<OwnedShardMetrics> {
    status.is_owner.then(|| OwnedShardMetrics {
        shard: status.shard,
        quorum_age_ms: status.quorum_age_ms.unwrap_or_default(),
        queued: status.queued_count,
        lags: status.lag.clone(),
        buffered_deliveries: status.counts.buffered_deliveries,
        buffered_bytes: status.counts.buffered_bytes,
        ledger_bytes: status.counts.ledger_bytes,
        outcomes: status.last_outcome,
    })
}
