//! `GET /v1/connections`: the console's install check uses it, because only admins can read `/v1/cluster`.

use actix_web::{HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::http::admin::cluster::Cluster;

/// The number of connected devices.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ConnectionCount {
    /// Client connections on all reachable nodes, as of each node's last report.
    pub connections: u64,
}

/// Count the client connections
#[utoipa::path(
    get, path = "/v1/connections", tag = "users", operation_id = "countConnections",
    responses((status = 200, description = "The total for the cluster.", body = ConnectionCount)),
)]
pub async fn count(cluster: web::Data<Cluster>) -> HttpResponse {
    let connections = cluster.members.view().nodes.iter().filter_map(|node| node.connections).sum();
    HttpResponse::Ok().json(ConnectionCount { connections })
}
