//! `POST /v1/cluster/nodes/{name}/shed`: asks some clients of a node to reconnect. `engage rebalance` calls it.

use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::interfaces::shed::{SHED_COUNT_MAX, Shed, ShedError};
use crate::protocol::code::Code;

use crate::http::problem::Problem;
use crate::http::request::input::{self, Query};
use crate::http::spec::openapi::schemas;

/// The result of shedding connections.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = ShedAnswer)]
pub(crate) struct ShedBody {
    pub name: String,
    /// Number of clients that were asked to reconnect. Less than `count` if the node has fewer connections.
    pub closed: u64,
}

/// Ask clients of a node to reconnect
///
/// Closes up to `count` connections in the same way as a drain, but the node keeps accepting connections. Not
/// idempotent: each request closes more connections.
#[utoipa::path(
    post, path = "/v1/cluster/nodes/{name}/shed", tag = "cluster", operation_id = "shedConnections",
    params(schemas::NodePath, ("count" = u64, Query, description = "Number of connections to close.", minimum = 1, maximum = 1000)),
    responses(
        (status = 200, description = "The clients were asked to reconnect.", body = ShedBody),
        (status = 404, description = "`not_found`: the cluster has no such node."),
        (status = 503, description = "`unavailable`: the node is unreachable, or did not respond in time. After a timeout, it may have closed the connections."),
    ),
)]
pub(crate) async fn shed(nodes: web::Data<dyn Shed>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let name = input::node(&request)?;
    let count = Query::read(&request, &["count"])?.number("count", 1..=SHED_COUNT_MAX)?;
    let count = count.ok_or_else(|| input::bad("count", "is required; hint: pass the number of connections to close"))?;
    let closed = nodes.shed(&name, count).await.map_err(|error| problem(&name, error))?;
    Ok(HttpResponse::Ok().json(ShedBody { name, closed }))
}

fn problem(name: &str, error: ShedError) -> Problem {
    let code = match error {
        ShedError::Unknown => Code::NotFound,
        ShedError::Busy => Code::RateLimited,
        ShedError::Unreachable | ShedError::NoResponse => Code::Unavailable,
    };
    Problem::new(code, format!("node {name}: {error}"))
}
