//! `/healthz`, `/readyz` and `/metrics`. These routes are unauthenticated, so they must not expose user IDs or secrets.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use actix_web::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use actix_web::{HttpRequest, HttpResponse, web};
use serde_json::json;

use crate::interfaces::health::ClusterHealth;
use crate::interfaces::members::{ClusterView, Members, ShardView, ZoneView};
use crate::interfaces::peers::NodeId;
use crate::interfaces::{Read, ShardStatus};
use crate::protocol::code::Code;
use crate::telemetry::{self, names};

use crate::http::problem::{self, Problem};
use crate::http::request::input::{self, Query};

/// State of the health routes.
pub(crate) struct Health {
    read: Arc<dyn Read>,
    members: Arc<dyn Members>,
    data_dir: Option<PathBuf>,
    is_draining: AtomicBool,
}

impl Health {
    /// Creates the state of a node that is not draining. `data_dir` is `None` if the node stores nothing on disk.
    #[must_use]
    pub fn new(read: Arc<dyn Read>, members: Arc<dyn Members>, data_dir: Option<PathBuf>) -> Health {
        Health { read, members, data_dir, is_draining: AtomicBool::new(false) }
    }

    /// Marks the node as shutting down, which makes it report not ready.
    pub fn drain(&self) {
        self.is_draining.store(true, Ordering::Relaxed);
    }

    /// Returns whether the node is shutting down.
    #[must_use]
    pub fn is_draining(&self) -> bool {
        self.is_draining.load(Ordering::Relaxed)
    }

    /// Returns the reasons why the node is not ready. The list is empty if the node has joined the cluster, knows the
    /// shard owners and is not shutting down.
    #[must_use]
    pub fn not_ready_reasons(&self, needed: NeededShards) -> Vec<String> {
        let stopping = self.is_draining().then(|| "the node is going away".to_owned());
        let failed = self.read.status().into_iter().filter(|status| status.is_fatal);
        let failed = failed.map(|status| format!("shard {} has failed", status.shard));
        // `Members` reports the shutdown with the same text once it learns of it. Drop that duplicate.
        let others = self.members_reasons(needed).into_iter().filter(|reason| stopping.as_ref() != Some(reason));
        stopping.iter().cloned().chain(failed).chain(others).collect()
    }

    fn members_reasons(&self, needed: NeededShards) -> Vec<String> {
        match needed {
            NeededShards::All => self.members.not_ready(),
            NeededShards::Most => self.members.cut_off(),
        }
    }
}

/// How many shards must have an owner for a node to be ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NeededShards {
    All,
    /// For load balancers. If one leaderless shard took every node out of rotation, the healthy shards would become
    /// unreachable too.
    Most,
}

impl NeededShards {
    /// Parses the `shards` query parameter.
    fn read(request: &HttpRequest) -> Result<NeededShards, Problem> {
        match Query::read_some(request, &[SHARDS])?.text(SHARDS) {
            None | Some("all") => Ok(NeededShards::All),
            Some("most") => Ok(NeededShards::Most),
            Some(_) => Err(input::bad(SHARDS, "must be all or most")),
        }
    }
}

const SHARDS: &str = "shards";

/// Registers the routes. The app data must contain a [`web::Data<Health>`].
pub fn routes(app: &mut web::ServiceConfig) {
    let only_get = |path: &str| web::resource(path).default_service(problem::other_methods("GET"));
    app.service(only_get("/healthz").route(web::get().to(healthz)))
        .service(only_get("/readyz").route(web::get().to(readyz)))
        .service(only_get("/metrics").route(web::get().to(metrics)));
}

/// Liveness check. It succeeds whenever the process can respond.
async fn healthz() -> HttpResponse {
    HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(json!({ "status": "ok" }))
}

async fn readyz(health: web::Data<Health>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let reasons = health.not_ready_reasons(NeededShards::read(&request)?);
    if reasons.is_empty() {
        return Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(json!({ "status": "ready" })));
    }
    Err(Problem::new(Code::Unavailable, "the node is not ready").with("reasons", reasons))
}

async fn metrics(health: web::Data<Health>) -> HttpResponse {
    let (mut text, cluster) = (telemetry::render(), health.members.view());
    write_shards(&mut text, &health.read.status(), &cluster);
    write_zones(&mut text, &cluster.zones);
    write_health(&mut text, &cluster.health);
    write_node(&mut text, &health);
    write_process(&mut text);
    HttpResponse::Ok().insert_header((CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")).body(text)
}

type Value = fn(&ShardStatus) -> u64;

/// Gauges for every shard that has a replica on this node.
const REPLICA_GAUGES: [(&str, Value); 5] = [
    (names::SHARD_TERM, |status| status.term),
    (names::SHARD_APPLIED_INDEX, |status| status.applied_index),
    (names::SHARD_QUEUED, |status| status.queued_count),
    (names::SHARD_LOG_BYTES, |status| status.log_bytes),
    (names::SHARD_SNAPSHOT_INDEX, |status| status.snapshot_index),
];

/// Gauges for the shards that this node owns, so that a sum over all nodes counts each user once.
const OWNER_GAUGES: [(&str, Value); 5] = [
    (names::USERS, |status| status.counts.users),
    (names::BUFFERED_DELIVERIES, |status| status.counts.buffered_deliveries),
    (names::BUFFERED_BYTES, |status| status.counts.buffered_bytes),
    (names::LEDGER_BYTES, |status| status.counts.ledger_bytes),
    (names::LEDGER_TIME_AHEAD_MS, |status| status.ledger_ahead_ms),
];

/// Returns whether this node leads the shard and holds its lease. A leader that has lost its quorum still considers
/// itself the leader, but the shard has no owner.
fn owns(status: &ShardStatus, known: &[ShardView]) -> bool {
    let leader = known.iter().find(|known| known.shard == status.shard).and_then(|known| known.leader);
    status.is_owner && leader.is_some_and(|leader| Some(leader.0) == status.leader)
}

fn write_shards(text: &mut String, shards: &[ShardStatus], cluster: &ClusterView) {
    let line = |value: Value| move |status: &ShardStatus| (format!("shard=\"{}\"", status.shard), value(status));
    let owners = shards.iter().map(|status| (format!("shard=\"{}\"", status.shard), u64::from(owns(status, &cluster.shards))));
    telemetry::write_gauge(text, names::SHARD_OWNER, owners);
    for (name, value) in REPLICA_GAUGES {
        telemetry::write_gauge(text, name, shards.iter().map(line(value)));
    }
    let led = shards.iter().filter_map(|status| Some((format!("shard=\"{}\"", status.shard), status.leader?)));
    telemetry::write_gauge(text, names::SHARD_LEADER, led);
    let name = |id: NodeId| cluster.nodes.iter().find(|node| node.id == id).map_or_else(|| format!("node-{id}"), |node| node.name.clone());
    let lags = shards.iter().flat_map(|status| status.lag.iter().map(move |(node, lag)| (status.shard, node, *lag)));
    // In every metric, the `node` label is the node's name.
    let lags = lags.map(|(shard, id, lag)| (format!("shard=\"{shard}\",node=\"{}\",node_id=\"{id}\"", name(*id)), lag));
    telemetry::write_gauge(text, names::SHARD_LAG, lags);
    let ages = shards.iter().filter_map(|status| Some((format!("shard=\"{}\"", status.shard), status.quorum_age_ms?)));
    telemetry::write_gauge(text, names::SHARD_QUORUM_AGE_MS, ages);
    let owned = || shards.iter().filter(|status| status.is_owner);
    for (name, value) in OWNER_GAUGES {
        telemetry::write_gauge(text, name, owned().map(line(value)));
    }
}

fn write_zones(text: &mut String, zones: &[ZoneView]) {
    let at_risk = |zone: &ZoneView| zone.shards_at_risk.len() as u64 + u64::from(zone.is_metadata_at_risk);
    telemetry::write_gauge(text, names::ZONE_GROUPS_AT_RISK, zones.iter().map(|zone| (format!("zone=\"{}\"", zone.name), at_risk(zone))));
}

fn write_health(text: &mut String, health: &ClusterHealth) {
    telemetry::write_gauge(text, names::HEALTH, [(String::new(), health.state as u64)]);
    let codes: BTreeSet<&str> = health.problems.iter().map(|problem| problem.code.as_str()).collect();
    telemetry::write_gauge(text, names::HEALTH_PROBLEM, codes.into_iter().map(|code| (format!("code=\"{code}\""), 1)));
}

fn write_node(text: &mut String, health: &Health) {
    let built = format!("version=\"{}\",commit=\"{}\"", env!("CARGO_PKG_VERSION"), env!("ENGAGE_COMMIT"));
    telemetry::write_gauge(text, names::BUILD_INFO, [(built, 1)]);
    telemetry::write_gauge(text, names::READY, [(String::new(), u64::from(health.not_ready_reasons(NeededShards::All).is_empty()))]);
    let disk = health.data_dir.as_deref().and_then(telemetry::disk_space);
    telemetry::write_gauge(text, names::DISK_FREE_BYTES, disk.map(|disk| (String::new(), disk.free_bytes)));
    telemetry::write_gauge(text, names::DISK_SIZE_BYTES, disk.map(|disk| (String::new(), disk.size_bytes)));
}

fn write_process(text: &mut String) {
    let values = [(names::PROCESS_RESIDENT_BYTES, telemetry::resident_bytes()), (names::PROCESS_OPEN_FDS, telemetry::open_files())];
    for (name, value) in values {
        telemetry::write_gauge(text, name, value.map(|value| (String::new(), value)));
    }
}

#[cfg(test)]
mod tests;
