//! Handlers that control nodes and lines and issue device tokens. Access control is in `guard`.

use actix_web::{HttpResponse, web};
use serde_json::json;

use super::DemoError;
use super::problem::Problem;
use super::site::Shared;
use super::user;
use super::view::{self, View};

/// `GET /demo/state`
pub(super) async fn state(shared: web::Data<Shared>) -> web::Json<View> {
    web::Json(view::collect(&shared).await)
}

/// `POST /demo/devices/{device}/token`
pub(super) async fn token(shared: web::Data<Shared>, device: web::Path<String>) -> Result<HttpResponse, Problem> {
    let device = shared.lines.of(&device).ok_or_else(|| Problem::unknown("device"))?;
    Ok(HttpResponse::Ok().json(json!({ "token": user::token(&shared.nodes, device.name)? })))
}

/// `POST /demo/devices/{device}/{what}`: `cut` disconnects the device, `mend` lets it reconnect, and `tear` resets only
/// its current connections.
pub(super) async fn wire(shared: web::Data<Shared>, path: web::Path<(String, String)>) -> Result<HttpResponse, Problem> {
    let (device, what) = path.into_inner();
    let wire = &shared.lines.of(&device).ok_or_else(|| Problem::unknown("device"))?.wire;
    match what.as_str() {
        "cut" => wire.cut(),
        "mend" => wire.restore(),
        "tear" => wire.reset(),
        _ => return Err(Problem::unknown("network action")),
    }
    Ok(HttpResponse::NoContent().finish())
}

/// `POST /demo/nodes/{node}/{what}`: `kill` simulates a crash, and `start` restarts the node with its data.
pub(super) async fn node(shared: web::Data<Shared>, path: web::Path<(String, String)>) -> Result<HttpResponse, Problem> {
    let (node, what) = path.into_inner();
    let process = shared.nodes.named(&node).ok_or_else(|| Problem::unknown("node"))?;
    match what.as_str() {
        "kill" => process.kill(),
        "start" => process.start(&["serve"]).map_err(DemoError::from)?,
        _ => return Err(Problem::unknown("node action")),
    }
    Ok(HttpResponse::NoContent().finish())
}
