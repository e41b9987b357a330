//! The table of the API's routes: each path and method, and who may call it. Nothing reaches a handler that this table doesn't let through.

use actix_web::body::{EitherBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::Method;
use actix_web::middleware::{Compress, Next, from_fn};
use actix_web::{Error, HttpMessage, Resource, ResponseError as _, Route, web};

use crate::protocol::code::Code;

use super::admin::{backup, cluster, metrics, replicas};
use super::api::{bulk, campaign_answers, campaigns, merge, outcomes, publish, readers, user_search, users, webhooks};
use super::middleware::limits::Permit;
use super::problem::{self, Problem};
use super::request::input::Run;
use super::spec::{asyncapi, openapi};
use super::state::Api;
use crate::config::Role;

/// Who may call a route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Anyone: it shows nothing of any user.
    Anyone,
    /// A key with one of these roles; `admin` always may.
    Roles(&'static [Role]),
}

/// One method of one path.
pub struct ApiRoute {
    pub path: &'static str,
    pub method: Method,
    pub access: Access,
    /// Makes the route; a new one for each worker.
    handler: fn() -> Route,
}

/// Where a POST can be tried without being done.
const TRIED: [&str; 2] = ["/v1/users/{user}/engagements", "/v1/engagements"];

impl ApiRoute {
    /// Whether it writes whenever it is called.
    fn always_writes(&self) -> bool {
        self.method != Method::GET && !(self.method == Method::POST && TRIED.contains(&self.path))
    }
}

const PUBLISHERS: Access = Access::Roles(&[Role::Publish]);
const READERS: Access = Access::Roles(&[Role::Read]);
const PUBLISHERS_AND_READERS: Access = Access::Roles(&[Role::Publish, Role::Read]);
const ADMINS: Access = Access::Roles(&[Role::Admin]);

/// The routes. Entries of one path stand together.
pub static ROUTES: &[ApiRoute] = &[
    ApiRoute {
        path: "/v1/users/{user}/engagements",
        method: Method::POST,
        access: PUBLISHERS,
        handler: || web::post().to(publish::publish),
    },
    ApiRoute {
        path: "/v1/users/{user}/engagements",
        method: Method::GET,
        access: PUBLISHERS_AND_READERS,
        handler: || web::get().to(users::deliveries),
    },
    ApiRoute {
        path: "/v1/users/{user}/engagements/{id}",
        method: Method::GET,
        access: PUBLISHERS_AND_READERS,
        handler: || web::get().to(users::engagement),
    },
    ApiRoute {
        path: "/v1/users/{user}/engagements/{id}",
        method: Method::DELETE,
        access: PUBLISHERS,
        handler: || web::delete().to(users::withdraw),
    },
    ApiRoute {
        path: "/v1/users/{user}/engagements/{id}/reset",
        method: Method::POST,
        access: PUBLISHERS,
        handler: || web::post().to(users::reset),
    },
    ApiRoute { path: "/v1/users", method: Method::GET, access: READERS, handler: || web::get().to(user_search::find) },
    ApiRoute { path: "/v1/users/{user}", method: Method::GET, access: PUBLISHERS_AND_READERS, handler: || web::get().to(users::user) },
    ApiRoute { path: "/v1/users/{user}", method: Method::DELETE, access: ADMINS, handler: || web::delete().to(users::forget) },
    ApiRoute { path: "/v1/engagements", method: Method::POST, access: PUBLISHERS, handler: || web::post().to(bulk::publish_many) },
    ApiRoute { path: "/v1/users/{user}/sign-out", method: Method::POST, access: PUBLISHERS, handler: || web::post().to(users::sign_out) },
    ApiRoute { path: "/v1/users/{user}/merge", method: Method::POST, access: PUBLISHERS, handler: || web::post().to(merge::merge) },
    ApiRoute { path: "/v1/campaigns", method: Method::GET, access: PUBLISHERS_AND_READERS, handler: || web::get().to(campaigns::list) },
    ApiRoute { path: "/v1/campaigns/{id}", method: Method::GET, access: PUBLISHERS_AND_READERS, handler: || web::get().to(campaigns::get) },
    ApiRoute { path: "/v1/campaigns/{id}", method: Method::PUT, access: PUBLISHERS, handler: || web::put().to(campaigns::put) },
    ApiRoute { path: "/v1/campaigns/{id}", method: Method::PATCH, access: PUBLISHERS, handler: || web::patch().to(campaigns::patch) },
    ApiRoute { path: "/v1/campaigns/{id}", method: Method::DELETE, access: PUBLISHERS, handler: || web::delete().to(campaigns::delete) },
    ApiRoute { path: "/v1/campaigns/{id}/users", method: Method::POST, access: PUBLISHERS, handler: || web::post().to(campaigns::users) },
    ApiRoute {
        path: "/v1/campaigns/{id}/answers",
        method: Method::GET,
        access: READERS,
        handler: || web::get().to(campaign_answers::answers).wrap(Compress::default()),
    },
    ApiRoute {
        path: "/v1/outcomes",
        method: Method::GET,
        access: READERS,
        handler: || web::get().to(outcomes::outcomes).wrap(Compress::default()).wrap(from_fn(outcomes::without_identity)),
    },
    ApiRoute { path: "/v1/outcomes/readers", method: Method::GET, access: READERS, handler: || web::get().to(readers::list) },
    ApiRoute { path: "/v1/outcomes/readers/{name}", method: Method::POST, access: READERS, handler: || web::post().to(readers::note) },
    ApiRoute { path: "/v1/outcomes/readers/{name}", method: Method::DELETE, access: READERS, handler: || web::delete().to(readers::end) },
    ApiRoute { path: "/v1/webhooks", method: Method::GET, access: ADMINS, handler: || web::get().to(webhooks::list) },
    ApiRoute { path: "/v1/webhooks/{name}", method: Method::GET, access: ADMINS, handler: || web::get().to(webhooks::get) },
    ApiRoute { path: "/v1/webhooks/{name}", method: Method::PUT, access: ADMINS, handler: || web::put().to(webhooks::put) },
    ApiRoute { path: "/v1/webhooks/{name}", method: Method::DELETE, access: ADMINS, handler: || web::delete().to(webhooks::delete) },
    ApiRoute { path: "/v1/webhooks/{name}/test", method: Method::POST, access: ADMINS, handler: || web::post().to(webhooks::test) },
    ApiRoute { path: "/v1/webhooks/{name}/replay", method: Method::POST, access: ADMINS, handler: || web::post().to(webhooks::replay) },
    ApiRoute { path: "/v1/webhooks/{name}/rotate", method: Method::POST, access: ADMINS, handler: || web::post().to(webhooks::rotate) },
    ApiRoute { path: "/v1/cluster", method: Method::GET, access: ADMINS, handler: || web::get().to(cluster::cluster) },
    ApiRoute { path: "/v1/cluster/backup", method: Method::GET, access: ADMINS, handler: || web::get().to(backup::shard) },
    ApiRoute { path: "/v1/cluster/figures", method: Method::GET, access: ADMINS, handler: || web::get().to(metrics::figures) },
    ApiRoute { path: "/v1/cluster/replicas", method: Method::GET, access: ADMINS, handler: || web::get().to(replicas::replicas) },
    ApiRoute { path: "/v1/cluster/nodes/{name}/drain", method: Method::POST, access: ADMINS, handler: || web::post().to(cluster::drain) },
    ApiRoute { path: "/v1/cluster/nodes/{name}", method: Method::DELETE, access: ADMINS, handler: || web::delete().to(cluster::remove) },
    ApiRoute { path: "/openapi.json", method: Method::GET, access: Access::Anyone, handler: || web::get().to(openapi::serve) },
    ApiRoute { path: "/asyncapi.json", method: Method::GET, access: Access::Anyone, handler: || web::get().to(asyncapi::serve) },
];

/// Adds the routes to an app whose data holds a [`web::Data<Api>`].
pub fn routes(app: &mut web::ServiceConfig) {
    for entries in ROUTES.chunk_by(|one, next| one.path == next.path) {
        app.service(resource(entries));
    }
    problem::extractor_errors(app);
}

fn resource(entries: &'static [ApiRoute]) -> Resource {
    let methods: Vec<&str> = entries.iter().map(|entry| entry.method.as_str()).collect();
    let start = web::resource(entries[0].path).default_service(problem::other_methods(methods.join(", ")));
    entries
        .iter()
        .fold(start, |resource, entry| resource.route((entry.handler)().wrap(from_fn(move |request, next| admit(entry, request, next)))))
}

/// Lets a request in. One that may not come is answered here, and not by an error: an error would let go of its body before it is answered (see `deadline`).
async fn admit<B: MessageBody + 'static>(
    entry: &'static ApiRoute,
    request: ServiceRequest,
    next: Next<B>,
) -> Result<ServiceResponse<EitherBody<B>>, Error> {
    match judge(entry, &request) {
        Ok(_place) => next.call(request).await.map(ServiceResponse::map_into_left_body),
        Err(problem) => Ok(request.into_response(problem.error_response()).map_into_right_body()),
    }
}

/// Counts the request in, finds out who calls, and asks whether that caller may. What is only to be tried is not done.
fn judge(entry: &ApiRoute, request: &ServiceRequest) -> Result<Permit, Problem> {
    let api = request.app_data::<web::Data<Api>>().ok_or_else(|| Problem::new(Code::Internal, "the node has no API"))?;
    let place = api.limits.requests.enter()?;
    if let Access::Roles(roles) = entry.access {
        let caller = api.keys.caller(request.headers())?;
        caller.require(roles)?;
        request.extensions_mut().insert(caller);
    }
    if entry.always_writes() {
        Run::refuse_dry(request.request())?;
    }
    Ok(place)
}
