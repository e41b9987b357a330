//! `/v1/visitors`: tokens for people who are not signed in. These routes need no key and write nothing. Like the
//! client routes, they check the origin and take none of the slots of API requests.

use std::net::Ipv4Addr;
use std::time::Duration;

use actix_web::http::Method;
use actix_web::http::header::{ACCESS_CONTROL_EXPOSE_HEADERS, CACHE_CONTROL, HeaderValue};
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse, web};
use rand::RngExt as _;
use serde::Serialize;
use utoipa::ToSchema;

use super::api::webhooks::NewSecret;
use super::clients::edge::ClientEdge;
use super::middleware::exchange::Exchange;
use super::middleware::origin::{self, Origin};
use super::problem::{self, Problem};
use super::state::Api;
use crate::config::Secret;
use crate::ledger::model::ids::UserId;
use crate::protocol::code::Code;
use crate::protocol::server_message::Bye;
use crate::services::campaigns::Campaigns;
use crate::session::edge::visitor_limits::VisitorLimit;
use crate::util::clock;
use crate::util::rng::rng;

/// A new campaign reaches a returning browser after at most this time.
const STATUS_CACHING: &str = "public, max-age=10";

/// Whether a visitor could get anything.
#[derive(Serialize, ToSchema)]
pub(crate) struct VisitorStatus {
    /// Whether visitors are enabled and a campaign for them is running.
    pub active: bool,
}

/// A new visitor.
#[derive(Serialize, ToSchema)]
pub struct Visitor {
    /// A random user ID.
    pub user: String,
    /// A client token for that user, valid for 400 days.
    #[schema(value_type = String)]
    pub token: NewSecret,
}

/// Registers the routes.
pub fn routes(app: &mut web::ServiceConfig) {
    let resource = web::resource("/v1/visitors").default_service(problem::other_methods("GET, POST, OPTIONS"));
    app.service(
        resource.route(web::get().to(status)).route(web::post().to(create)).route(web::method(Method::OPTIONS).to(origin::preflight)),
    );
}

/// Check for campaigns for visitors
///
/// A client asks for a token, and connects, only if `active` is true. The response may be cached for 10 seconds.
#[utoipa::path(
    get, path = "/v1/visitors", tag = "visitors", operation_id = "getVisitorStatus",
    responses(
        (status = 200, description = "Whether a campaign for visitors is running.", body = VisitorStatus),
        (status = 403, description = "`forbidden`: the origin is not allowed."),
        (status = 503, description = "`unavailable`: the campaigns cannot be read."),
    ),
)]
pub(crate) async fn status(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    clients: web::Data<ClientEdge>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let origin = origin::check(&request, &clients.allowed_origins)?;
    let is_active = if api.visitors.is_some() { campaigns.is_any_for_visitors().await } else { Ok(false) };
    Ok(respond(&origin, STATUS_CACHING, is_active.map(|active| VisitorStatus { active }).map_err(Problem::from)))
}

/// Create a visitor
///
/// Returns a token for a random user ID. Nothing is stored until the visitor connects.
#[utoipa::path(
    post, path = "/v1/visitors", tag = "visitors", operation_id = "createVisitor",
    responses(
        (status = 200, description = "A new visitor.", body = Visitor),
        (status = 403, description = "`forbidden`: the origin is not allowed."),
        (status = 404, description = "`not_found`: `visitors.enabled` is false."),
        (status = 429, description = "`rate_limited`: the address has reached `visitors.per_address`, or the node is overloaded. Retry after `Retry-After`."),
    ),
)]
pub(crate) async fn create(api: web::Data<Api>, clients: web::Data<ClientEdge>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let origin = origin::check(&request, &clients.allowed_origins)?;
    Ok(respond(&origin, "no-store", issue(&api, &request)))
}

fn issue(api: &Api, request: &HttpRequest) -> Result<Visitor, Problem> {
    let rate = api.visitors.as_ref().ok_or_else(|| Problem::new(Code::NotFound, "visitors are disabled; hint: set visitors.enabled"))?;
    let address = request.extensions().get::<Exchange>().and_then(|exchange| exchange.sender.address);
    let turn_away = |limit: VisitorLimit| {
        let Bye { code, reason, after_ms } = limit.turn_away();
        Problem::new(code, reason).retry_after(Duration::from_millis(after_ms))
    };
    // This is the cheapest point at which to turn a crowd away.
    if !api.overload.admits_visitor_token() {
        return Err(turn_away(VisitorLimit::Overload));
    }
    if let Err(wait) = rate.take(address.unwrap_or(Ipv4Addr::UNSPECIFIED.into()), clock::monotonic()) {
        return Err(turn_away(VisitorLimit::Address).retry_after(wait));
    }
    let user = UserId::of_visitor(rng().random()).to_string();
    let token = api.signing_keys()?.sign_visitor(&user, clock::cluster_ms());
    Ok(Visitor { user, token: NewSecret(Secret::new(token)) })
}

fn respond(origin: &Origin, caching: &'static str, result: Result<impl Serialize, Problem>) -> HttpResponse {
    match result {
        Ok(body) => {
            let mut response = HttpResponse::Ok();
            origin.allow(&mut response);
            response.insert_header((CACHE_CONTROL, caching)).json(body)
        }
        Err(problem) => {
            let mut response = origin.allow_error(&problem);
            response.headers_mut().insert(ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("retry-after"));
            response
        }
    }
}
