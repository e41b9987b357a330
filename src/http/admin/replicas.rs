//! `GET /v1/cluster/replicas`: a state hash of each replica on this node, for comparing replicas across nodes.

use std::sync::Arc;

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::interfaces::replicas::{ReplicaState, ReplicaStates};
use crate::protocol::code::Code;

use super::cluster::Cluster;
use crate::http::problem::Problem;

/// The replicas of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = ReplicasAnswer)]
pub(crate) struct ReplicasBody {
    /// Name of the responding node. Only its own replicas are listed.
    pub node: String,
    pub replicas: Vec<ReplicaBody>,
}

/// A shard replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = ReplicaAnswer)]
pub(crate) struct ReplicaBody {
    pub shard: u16,
    /// Index of the last applied log entry.
    pub applied_index: u64,
    /// Hexadecimal hash of the replica's state. Replicas of a shard that have the same `applied_index` have the same
    /// hash.
    pub state_hash: String,
}

/// List this node's replicas
///
/// Call this on each node and compare the hashes to detect diverged replicas. The request reads all of the node's
/// state, so do not poll it frequently.
#[utoipa::path(
    get, path = "/v1/cluster/replicas", tag = "cluster", operation_id = "replicas",
    responses((status = 200, description = "The replicas of the responding node.", body = ReplicasBody)),
)]
pub async fn replicas(cluster: web::Data<Cluster>) -> Result<HttpResponse, Problem> {
    let busy = |_| Problem::new(Code::RateLimited, "too many backups or replica checks are in progress; hint: send one request at a time");
    // Hashing a replica costs as much as a backup, so both share one limit.
    let _permit = Arc::clone(&cluster.backups).try_acquire_owned().map_err(busy)?;
    let states = cluster.replicas.states().await.map_err(|error| Problem::new(Code::Unavailable, error.to_string()))?;
    Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(to_body(states)))
}

fn to_body(states: ReplicaStates) -> ReplicasBody {
    let one = |ReplicaState { shard, applied_index, state_hash }| ReplicaBody {
        shard: shard.0,
        applied_index,
        state_hash: format!("{state_hash:016x}"),
    };
    ReplicasBody { node: states.node, replicas: states.replicas.into_iter().map(one).collect() }
}
