//! `GET /v1/cluster/figures`: the metrics of all nodes as JSON, for the console and for scripts that do not use
//! Prometheus. Any node can serve the request. This module only formats the data.

use std::collections::BTreeMap;
use std::sync::Arc;

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::interfaces::metrics::{LinkMetrics, MemberMetrics, NodeMetrics, OwnedShardMetrics};
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::ShardId;
use crate::protocol::api::cursor::Cursor;
use crate::protocol::code::Code;
use crate::telemetry::SECONDS_BUCKETS;

use super::cluster::Cluster;
use crate::http::problem::Problem;
use crate::http::state::Api;

/// Metrics of all nodes.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = FiguresAnswer)]
pub(crate) struct FiguresBody {
    /// Name of the responding node.
    pub node: String,
    /// Upper bounds of the buckets of all histograms, in seconds.
    pub bounds_seconds: [f64; 17],
    /// Current end of the outcome feed. Pass it as `after` to read only new outcomes. `null` unless the owner of every
    /// shard responded.
    pub outcomes_cursor: Option<String>,
    /// All cluster members, ordered by ID.
    pub nodes: Vec<MemberBody>,
}

/// A cluster member and its metrics.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = MemberAnswer)]
pub(crate) struct MemberBody {
    pub name: String,
    pub id: u64,
    /// Estimated offset of the member's clock from the responding node's clock in milliseconds, positive if it is
    /// ahead.
    pub clock_ahead_ms: Option<i64>,
    /// `null` if the member did not respond within 700 ms.
    pub figures: Option<NodeFiguresBody>,
}

/// Metrics of one node. Counters start at zero when the process starts.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = NodeFiguresAnswer)]
pub(crate) struct NodeFiguresBody {
    /// The node's wall clock, in milliseconds since the Unix epoch.
    pub at: u64,
    /// Process uptime in milliseconds, from the monotonic clock. Use it as the time base for rates. A decrease means
    /// that the process restarted.
    pub up_ms: u64,
    pub version: String,
    pub counts: CountsBody,
    pub times: TimesBody,
    /// Open client connections, by kind.
    pub connections: BTreeMap<String, u64>,
    pub links: Vec<LinkBody>,
    /// Shards that the node owns.
    pub shards: Vec<OwnedBody>,
    /// Shards whose Raft group has failed permanently on this node. If there are any, the process is about to exit.
    pub failed_shards: Vec<u16>,
    pub memory_bytes: Option<u64>,
    pub open_files: Option<u64>,
    /// Disk that holds the data directory. `null` with in-memory storage.
    pub disk: Option<DiskBody>,
    pub bounds: BoundsBody,
}

/// Event counters.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = CountsAnswer)]
pub(crate) struct CountsBody {
    /// Publishes, by response status.
    pub publishes: BTreeMap<String, u64>,
    /// Acks and dismisses, by result: `confirm` or an error code.
    pub acks: BTreeMap<String, u64>,
    pub offers: u64,
    /// Rejections by a rate or capacity limit, by limit name.
    pub limited: BTreeMap<String, u64>,
    /// Rejected credentials, by kind.
    pub refused: BTreeMap<String, u64>,
    /// Rejected peers, by reason.
    pub refused_peers: BTreeMap<String, u64>,
    /// Closed connections, by code.
    pub closed: BTreeMap<String, u64>,
    /// Connections whose deliveries were withdrawn because no owner renewed their lease in time.
    pub leases_run_out: u64,
    /// Offers of deliveries that were already confirmed. Should always be 0.
    pub redelivered: u64,
}

/// Latency histograms. Each has one count per entry of `bounds_seconds` and a final overflow bucket. A histogram
/// without samples is empty.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = TimesAnswer)]
pub(crate) struct TimesBody {
    /// Time from receiving a publish to committing it.
    pub publish: Vec<u64>,
    /// Time from receiving an ack to confirming it.
    pub confirm: Vec<u64>,
    /// Time from proposing a log entry to receiving its result.
    pub commit: Vec<u64>,
    /// Duration of one log sync, which covers all shards.
    pub log_sync: Vec<u64>,
}

/// The link to one other node.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = LinkAnswer)]
pub(crate) struct LinkBody {
    pub node: String,
    pub up: bool,
    /// Number of times the link was established. All but the first are reconnects.
    pub opened: u64,
    /// Histogram of ping round-trip times, with the buckets of `bounds_seconds`.
    pub round_trip: Vec<u64>,
    pub queued_bytes: u64,
    pub in_bytes: u64,
    pub out_bytes: u64,
    /// Messages that were not sent because their queue was full.
    pub not_sent: u64,
}

/// Metrics of a shard, reported by its owner.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = OwnedAnswer)]
pub(crate) struct OwnedBody {
    pub shard: u16,
    /// Milliseconds since a quorum last acknowledged the owner.
    pub quorum_age_ms: u64,
    /// Commands waiting to be proposed.
    pub queued: u64,
    /// Replication lag of each other replica in log entries, by node name.
    pub lags: BTreeMap<String, u64>,
    pub buffered_deliveries: u64,
    pub buffered_bytes: u64,
    pub ledger_bytes: u64,
}

/// Space on the disk that holds the data directory.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = DiskAnswer)]
pub(crate) struct DiskBody {
    pub free_bytes: u64,
    pub all_bytes: u64,
}

/// Limits to compare the metrics against.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = BoundsAnswer)]
pub(crate) struct BoundsBody {
    /// `cluster.replication`.
    pub replication: u16,
    /// `limits.connections`, or fewer if the open file limit is lower.
    pub connections: u64,
    pub open_files: Option<u64>,
    /// `limits.ledger_bytes_per_shard`.
    pub ledger_bytes_per_shard: u64,
    /// `limits.shard_queue_commands`.
    pub shard_queue_commands: u64,
}

/// Get the metrics of all nodes
///
/// Queries every node with a timeout of 700 ms. Suitable for polling once per second. For Prometheus, scrape `/metrics`
/// on each node instead.
#[utoipa::path(
    get, path = "/v1/cluster/figures", tag = "cluster", operation_id = "figures",
    responses((status = 200, description = "All members. `figures` is `null` for members that did not respond.", body = FiguresBody)),
)]
pub(crate) async fn figures(api: web::Data<Api>, cluster: web::Data<Cluster>) -> Result<HttpResponse, Problem> {
    let busy = |_| Problem::new(Code::RateLimited, "too many concurrent metrics requests; hint: try again in a second");
    let _permit = Arc::clone(&cluster.metrics_requests).try_acquire_owned().map_err(busy)?;
    let body = to_body(cluster.figures.me(), cluster.figures.of_all().await, api.read.shard_count());
    Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(body))
}

fn to_body(node: String, members: Vec<MemberMetrics>, shard_count: u16) -> FiguresBody {
    let names: BTreeMap<NodeId, String> = members.iter().map(|member| (member.id, member.name.clone())).collect();
    let outcomes_cursor = end_of_outcomes(&members, shard_count).map(|cursor| cursor.to_string());
    let member = |MemberMetrics { name, id, figures, clock_ahead_ms }| MemberBody {
        name,
        id: id.0,
        clock_ahead_ms,
        figures: figures.map(|figures| node_body(figures, &names)),
    };
    let nodes = members.into_iter().map(member).collect();
    FiguresBody { node, bounds_seconds: SECONDS_BUCKETS, outcomes_cursor, nodes }
}

/// Returns the cursor after the newest outcome of every shard. If two nodes claim a shard, the lower position is used,
/// so that no outcome is skipped.
fn end_of_outcomes(members: &[MemberMetrics], shard_count: u16) -> Option<Cursor> {
    let owned = members.iter().filter_map(|member| member.figures.as_ref()).flat_map(|figures| &figures.shards);
    let mut newest: BTreeMap<ShardId, u64> = BTreeMap::new();
    for shard in owned.filter(|shard| shard.shard.0 < shard_count) {
        newest.entry(shard.shard).and_modify(|known| *known = shard.outcomes.min(*known)).or_insert(shard.outcomes);
    }
    (shard_count > 0 && newest.len() == usize::from(shard_count)).then(|| Cursor::new(ShardId(0), newest.into_values().collect()))
}

fn node_body(figures: NodeMetrics, names: &BTreeMap<NodeId, String>) -> NodeFiguresBody {
    let NodeMetrics { at, up_ms, version, counts, times, connections, links, shards, failed, memory_bytes, open_files, disk, bounds } =
        figures;
    NodeFiguresBody {
        at,
        up_ms,
        version,
        counts: CountsBody {
            publishes: counts.publishes,
            acks: counts.acks,
            offers: counts.offers,
            limited: counts.limited,
            refused: counts.refused,
            refused_peers: counts.refused_peers,
            closed: counts.closed,
            leases_run_out: counts.leases_run_out,
            redelivered: counts.redelivered,
        },
        times: TimesBody { publish: times.publish, confirm: times.confirm, commit: times.commit, log_sync: times.log_sync },
        connections,
        links: links.into_iter().map(LinkBody::from).collect(),
        shards: shards.into_iter().map(|shard| owned_shard_body(shard, names)).collect(),
        failed_shards: failed.into_iter().map(|shard| shard.0).collect(),
        memory_bytes,
        open_files,
        disk: disk.map(|disk| DiskBody { free_bytes: disk.free_bytes, all_bytes: disk.all_bytes }),
        bounds: BoundsBody {
            replication: bounds.replication,
            connections: bounds.connections,
            open_files: bounds.open_files,
            ledger_bytes_per_shard: bounds.ledger_bytes_per_shard,
            shard_queue_commands: bounds.shard_queue_commands,
        },
    }
}

impl From<LinkMetrics> for LinkBody {
    fn from(link: LinkMetrics) -> LinkBody {
        let LinkMetrics { node, is_up: up, opened, round_trip, queued_bytes, in_bytes, out_bytes, not_sent } = link;
        LinkBody { node, up, opened, round_trip, queued_bytes, in_bytes, out_bytes, not_sent }
    }
}

fn owned_shard_body(shard: OwnedShardMetrics, names: &BTreeMap<NodeId, String>) -> OwnedBody {
    let name = |id: NodeId| names.get(&id).cloned().unwrap_or_else(|| format!("node-{id}"));
    OwnedBody {
        shard: shard.shard.0,
        quorum_age_ms: shard.quorum_age_ms,
        queued: shard.queued,
        lags: shard.lags.into_iter().map(|(id, lag)| (name(id), lag)).collect(),
        buffered_deliveries: shard.buffered_deliveries,
        buffered_bytes: shard.buffered_bytes,
        ledger_bytes: shard.ledger_bytes,
    }
}
