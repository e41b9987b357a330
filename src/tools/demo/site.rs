//! The demo's HTTP server: static files and the `/demo/` API. It serves one user, so it has one thread and low limits.

use std::net::TcpListener;
use std::sync::OnceLock;
use std::sync::atomic::AtomicU64;

use actix_web::dev::Server;
use actix_web::middleware::from_fn;
use actix_web::{App, HttpRequest, HttpResponse, HttpServer, web};

use super::assets::{self, Asset};
use super::guard::{self, Guard};
use super::problem::Problem;
use super::proxies::Proxies;
use super::{DemoError, control, publisher};
use crate::tools::local_cluster::Fleet;

/// Above the node's own limit, so that an oversized publish shows the node's error.
const BODY_MAX_BYTES: usize = 128 * 1024;
const CONNECTIONS_MAX: usize = 256;

/// State shared by all routes.
pub(super) struct Shared {
    pub(super) nodes: Fleet,
    pub(super) lines: Proxies,
    /// The shard that the user is on, once it is known.
    pub(super) shard: OnceLock<u32>,
    /// When the user was last erased, in milliseconds since the Unix epoch. The page hides earlier outcomes, which
    /// remain in the feed.
    pub(super) forgotten_at: AtomicU64,
}

/// Creates a server on `listener`. It runs while it is awaited.
pub(super) fn serve(listener: TcpListener, shared: web::Data<Shared>, guard: Guard) -> Result<Server, DemoError> {
    let guard = web::Data::new(guard);
    let app = move || App::new().app_data(shared.clone()).app_data(guard.clone()).wrap(from_fn(guard::middleware)).configure(routes);
    let server = HttpServer::new(app).disable_signals().workers(1).max_connections(CONNECTIONS_MAX).shutdown_timeout(0);
    Ok(server.listen(listener).map_err(DemoError::Site)?.run())
}

fn routes(app: &mut web::ServiceConfig) {
    app.app_data(web::PayloadConfig::new(BODY_MAX_BYTES));
    for asset in assets::all() {
        app.route(asset.path, web::get().to(move || file(asset)));
    }
    app.route("/demo/state", web::get().to(control::state))
        .route("/demo/devices/{device}/token", web::post().to(control::token))
        .route("/demo/devices/{device}/{what}", web::post().to(control::wire))
        .route("/demo/nodes/{node}/{what}", web::post().to(control::node))
        .route("/demo/engagements", web::post().to(publisher::publish))
        .route("/demo/engagements", web::get().to(publisher::deliveries))
        .route("/demo/engagements/{id}", web::get().to(publisher::delivery))
        .route("/demo/engagements/{id}", web::delete().to(publisher::withdraw))
        .route("/demo/outcomes", web::get().to(publisher::outcomes))
        .route("/demo/forget", web::post().to(publisher::forget))
        .default_service(web::to(not_found));
}

async fn file(asset: Asset) -> HttpResponse {
    HttpResponse::Ok().content_type(asset.content_type).body(asset.body)
}

async fn not_found(request: HttpRequest) -> Result<HttpResponse, Problem> {
    Err(Problem::unknown(&format!("route {} {}", request.method(), request.path())))
}
