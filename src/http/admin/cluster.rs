//! Routes that list nodes and shards, and that drain or remove a node. [`crate::cluster`] carries out the changes.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use tokio::sync::Semaphore;
use utoipa::ToSchema;

use crate::interfaces::backup::{Backup, Cuts, EXPORTS_MAX};
use crate::interfaces::health::{ClusterHealth, HealthProblem, HealthState};
use crate::interfaces::members::{ClusterView, Members, MembershipError, NodeState, NodeView, ShardView, ZoneView};
use crate::interfaces::metrics::ClusterMetricsSource;
use crate::interfaces::peers::NodeId;
use crate::interfaces::replicas::Replicas;
use crate::protocol::code::Code;

use crate::http::problem::Problem;
use crate::http::request::input::{self, Run};
use crate::http::spec::openapi::{enums, schemas};

/// Limit on concurrent `/v1/cluster/figures` requests. Each request collects metrics from every node.
const METRICS_REQUESTS_MAX: usize = 16;

/// State of the cluster routes. Handlers receive it as `web::Data<Cluster>`.
pub struct Cluster {
    pub members: Arc<dyn Members>,
    pub figures: Arc<dyn ClusterMetricsSource>,
    pub backup: Arc<dyn Backup>,
    pub replicas: Arc<dyn Replicas>,
    pub(crate) cuts: Option<Arc<dyn Cuts>>,
    pub(crate) backups: Arc<Semaphore>,
    pub(crate) metrics_requests: Arc<Semaphore>,
    /// Deadline for committing a membership change.
    request_timeout: Duration,
    /// The fingerprint of this node's generated secrets.
    generated_secrets: Option<String>,
    /// URL scheme of the nodes' HTTP ports. Either all nodes of a cluster use TLS there, or none does.
    pub(crate) scheme: &'static str,
}

impl Cluster {
    /// Creates the state with the `http` scheme and no configuration warnings.
    #[must_use]
    pub fn new(
        members: Arc<dyn Members>,
        figures: Arc<dyn ClusterMetricsSource>,
        shards: Arc<impl Backup + Replicas + 'static>,
        request_timeout: Duration,
    ) -> Cluster {
        Cluster {
            members,
            figures,
            backup: shards.clone(),
            replicas: shards,
            cuts: None,
            backups: Arc::new(Semaphore::new(EXPORTS_MAX)),
            metrics_requests: Arc::new(Semaphore::new(METRICS_REQUESTS_MAX)),
            request_timeout,
            generated_secrets: None,
            scheme: "http",
        }
    }

    /// Serves cuts, and shares the limit on concurrent exports with scheduled backups.
    #[must_use]
    pub(crate) fn with_exports(self, cuts: Arc<dyn Cuts>, backups: Arc<Semaphore>) -> Cluster {
        Cluster { cuts: Some(cuts), backups, ..self }
    }

    /// Sets the URL scheme used in redirects to other nodes.
    #[must_use]
    pub(crate) fn with_scheme(self, scheme: &'static str) -> Cluster {
        Cluster { scheme, ..self }
    }

    /// Sets the fingerprint of this node's generated secrets.
    #[must_use]
    pub(crate) fn with_generated_secrets(self, generated_secrets: Option<String>) -> Cluster {
        Cluster { generated_secrets, ..self }
    }

    /// Starts a change that puts the named node into `state`. A dry run only checks the node and returns the warnings.
    async fn change(
        &self,
        name: &str,
        state: NodeState,
        run: Run,
        change: impl Future<Output = Result<(), MembershipError>>,
    ) -> Result<HttpResponse, Problem> {
        let response = ChangeBody { name: name.to_owned(), state, warnings: self.members.warnings_without(name) };
        if run == Run::Dry {
            if !self.members.view().nodes.iter().any(|node| node.name == name) {
                return Err(to_problem(name, MembershipError::Unknown));
            }
            if self.members.is_last_node(name) {
                return Err(to_problem(name, MembershipError::LastNode));
            }
            return Ok(HttpResponse::Ok().json(response));
        }
        let changed = tokio::time::timeout(self.request_timeout, change).await;
        changed.unwrap_or(Err(MembershipError::Unavailable)).map_err(|error| to_problem(name, error))?;
        Ok(HttpResponse::Accepted().json(response))
    }
}

/// The nodes and shards of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = ClusterAnswer)]
pub(crate) struct ClusterBody {
    pub cluster_id: String,
    pub health: HealthBody,
    pub nodes: Vec<NodeBody>,
    pub shards: Vec<ShardBody>,
    /// Empty if no node has a `node.zone`.
    pub zones: Vec<ZoneBody>,
    /// Human-readable warnings about the configuration and the ledger time of the responding node, a retention
    /// lag of more than a day, and certificates that expire soon. They do not affect `health`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub advice: Vec<String>,
    /// A fingerprint of the responding node's `secrets.toml`. Omitted if its token key and cluster secret are
    /// configured. A backup records it, so that a restore notices when those secrets are missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub generated_secrets: Option<String>,
}

/// The verdict on a cluster. Nodes that reach each other agree on it, even without a quorum.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = HealthAnswer)]
pub(crate) struct HealthBody {
    #[schema(schema_with = enums::health_state)]
    pub state: HealthState,
    /// Empty if the cluster is healthy.
    pub problems: Vec<HealthProblemBody>,
}

/// A reason why a cluster is not healthy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = HealthProblemAnswer)]
pub(crate) struct HealthProblemBody {
    /// A stable identifier, such as `too_few_replicas` or `disk_stalled`. Later versions may add codes.
    pub code: String,
    /// A human-readable description.
    pub detail: String,
}

/// A node of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = NodeAnswer)]
pub(crate) struct NodeBody {
    pub name: String,
    pub id: u64,
    /// Address for publishers and clients.
    pub http: String,
    /// Address for other nodes.
    pub cluster: String,
    #[schema(schema_with = enums::node_state)]
    pub state: NodeState,
    /// Number of shards that the node leads.
    pub leaders: u32,
    /// Number of shard replicas on the node.
    pub replicas: u32,
    /// Number of client connections, or `null` if the node is not reporting.
    pub connections: Option<u64>,
    /// Offset of the node's wall clock from cluster time in milliseconds, positive if it is ahead. `null` if the node
    /// has not reported it. An offset of 1,000 or more in either direction counts as clock skew.
    pub clock_offset_ms: Option<i64>,
    /// The node's `node.zone`, or `null` if it has none.
    pub zone: Option<String>,
    /// Whether the node is an edge node, which serves clients and holds no replicas.
    pub edge: bool,
    /// Whether the node is unreachable and all its replicas are assigned to other nodes.
    pub replaced: bool,
}

/// A zone, and what its loss would stop. Nodes that are already unreachable count as lost.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = ZoneAnswer)]
pub(crate) struct ZoneBody {
    pub name: String,
    /// Names of the nodes in the zone.
    pub nodes: Vec<String>,
    /// The shards that would lose their quorum.
    pub shards_at_risk: Vec<u16>,
    /// Whether the metadata group would lose its quorum, which would stop membership changes and replacements.
    pub metadata_at_risk: bool,
}

/// A shard of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = ShardAnswer)]
pub(crate) struct ShardBody {
    pub shard: u16,
    /// Name of the leader, or `null` if there is none.
    pub leader: Option<String>,
    pub term: u64,
    pub voters: Vec<String>,
    pub learners: Vec<String>,
    pub applied_index: u64,
    pub users: u64,
    /// Number of log entries by which the slowest replica trails the leader, or `null` if unknown.
    pub lag: Option<u64>,
}

/// A membership change that has started.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = ChangeAnswer)]
pub(crate) struct ChangeBody {
    pub name: String,
    /// The node's new state. Use `GET /v1/cluster` to follow the progress.
    #[schema(schema_with = enums::node_state)]
    pub state: NodeState,
    /// Present if the replicas are spread less well over the zones without this node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub warnings: Vec<String>,
}

/// List nodes and shards
#[utoipa::path(
    get, path = "/v1/cluster", tag = "cluster", operation_id = "cluster",
    responses((status = 200, description = "The cluster as seen by the responding node.", body = ClusterBody)),
)]
pub async fn cluster(cluster: web::Data<Cluster>) -> HttpResponse {
    let advice = cluster.members.warnings();
    HttpResponse::Ok().json(ClusterBody { advice, generated_secrets: cluster.generated_secrets.clone(), ..to_body(cluster.members.view()) })
}

/// Drain a node
///
/// Moves shard leadership and client connections off the node. The response is sent once the change is committed, and
/// the drain continues in the background. Idempotent.
#[utoipa::path(
    post, path = "/v1/cluster/nodes/{name}/drain", tag = "cluster", operation_id = "drainNode",
    params(schemas::NodePath, schemas::WarningsOnly),
    responses(
        (status = 200, description = "With `dry_run`: nothing was changed.", body = ChangeBody),
        (status = 202, description = "The drain has started.", body = ChangeBody),
        (status = 404, description = "`not_found`: the cluster has no such node."),
        (status = 409, description = "`last_node` or `loses_majority`: the cluster cannot operate without this node."),
    ),
)]
pub(crate) async fn drain(cluster: web::Data<Cluster>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let name = input::node(&request)?;
    cluster.change(&name, NodeState::Draining, Run::read(&request)?, cluster.members.drain(&name)).await
}

/// Remove a node
///
/// Permanently removes a dead or drained node. The response is sent once the change is committed, and the removal
/// continues in the background. Idempotent until the removal completes, after which the node is unknown.
#[utoipa::path(
    delete, path = "/v1/cluster/nodes/{name}", tag = "cluster", operation_id = "removeNode",
    params(schemas::NodePath, schemas::WarningsOnly),
    responses(
        (status = 200, description = "With `dry_run`: nothing was changed.", body = ChangeBody),
        (status = 202, description = "The removal has started.", body = ChangeBody),
        (status = 404, description = "`not_found`: the cluster has no such node."),
        (status = 409, description = "`not_drained`: the node is alive and must be drained first. `last_node` or `loses_majority`: the cluster cannot operate without this node."),
    ),
)]
pub(crate) async fn remove(cluster: web::Data<Cluster>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let name = input::node(&request)?;
    cluster.change(&name, NodeState::Leaving, Run::read(&request)?, cluster.members.remove(&name)).await
}

fn to_problem(name: &str, error: MembershipError) -> Problem {
    let code = match error {
        MembershipError::Unknown => Code::NotFound,
        MembershipError::NotDrained => Code::NotDrained,
        MembershipError::LastNode => Code::LastNode,
        MembershipError::WouldLoseMajority { .. } => Code::LosesMajority,
        MembershipError::StillJoining | MembershipError::Unavailable => Code::Unavailable,
    };
    Problem::new(code, format!("node {name}: {error}"))
}

fn to_body(view: ClusterView) -> ClusterBody {
    let names: BTreeMap<NodeId, String> = view.nodes.iter().map(|node| (node.id, node.name.clone())).collect();
    // A node that was just removed can still appear in a shard's membership.
    let name = |id: NodeId| names.get(&id).cloned().unwrap_or_else(|| format!("node-{id}"));
    let shards = view.shards.into_iter().map(|shard| shard_body(shard, &name)).collect();
    let zone = |ZoneView { name: zone, nodes, shards_at_risk, is_metadata_at_risk }| ZoneBody {
        name: zone,
        nodes: nodes.into_iter().map(name).collect(),
        shards_at_risk: shards_at_risk.into_iter().map(|shard| shard.0).collect(),
        metadata_at_risk: is_metadata_at_risk,
    };
    let zones = view.zones.into_iter().map(zone).collect();
    ClusterBody {
        cluster_id: view.cluster_id,
        health: view.health.into(),
        nodes: view.nodes.into_iter().map(NodeBody::from).collect(),
        shards,
        zones,
        advice: Vec::new(),
        generated_secrets: None,
    }
}

impl From<ClusterHealth> for HealthBody {
    fn from(health: ClusterHealth) -> HealthBody {
        let problems = health.problems.into_iter().map(|HealthProblem { code, detail }| HealthProblemBody { code, detail });
        HealthBody { state: health.state, problems: problems.collect() }
    }
}

impl From<NodeView> for NodeBody {
    fn from(node: NodeView) -> NodeBody {
        let NodeView { name, id, http, cluster, state, leaders, replicas, connections, clock_offset_ms, zone, is_edge, is_replaced } = node;
        NodeBody {
            name,
            id: id.0,
            http,
            cluster,
            state,
            leaders,
            replicas,
            connections,
            clock_offset_ms,
            zone,
            edge: is_edge,
            replaced: is_replaced,
        }
    }
}

fn shard_body(shard: ShardView, name: &dyn Fn(NodeId) -> String) -> ShardBody {
    let names = |ids: Vec<NodeId>| ids.into_iter().map(name).collect();
    ShardBody {
        shard: shard.shard.0,
        leader: shard.leader.map(name),
        term: shard.term,
        voters: names(shard.voters),
        learners: names(shard.learners),
        applied_index: shard.applied_index,
        users: shard.users,
        lag: shard.lag,
    }
}
