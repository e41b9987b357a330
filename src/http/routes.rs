//! The API route table: each path and method with its required role and audit rule. Access is checked here, before any
//! handler runs.

use std::sync::Arc;

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::Method;
use actix_web::http::header::AUTHORIZATION;
use actix_web::middleware::{Compress, Next, from_fn};
use actix_web::{Error, HttpMessage, HttpRequest, Resource, ResponseError as _, Route, web};

use crate::protocol::code::Code;

use super::admin::{backup, cluster, formats, metrics, replicas, shed};
use super::api::{
    attribute_import, audiences, audit as audit_log, batch, bulk, campaigns, connections, events, key, lists, merge, outcomes, picker,
    publish, readers, response_changes, sample_token, settings, targeting, topics, user_export, user_search, users, webhooks,
};
use super::middleware::audit::{self, Action, AuditRule, Target};
use super::middleware::auth::Grant;
use super::middleware::limits::Permit;
use super::middleware::revocation::serve_until_revoked;
use super::problem::{self, Problem};
use super::request::input::Run;
use super::spec::{asyncapi, openapi};
use super::sso;
use super::state::Api;
use crate::config::Role;

/// Access rule of a route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// No key is required. The route must not expose user data.
    Anyone,
    /// Requires a key with one of these roles. `admin` is always allowed, and `editor` is allowed wherever `read` is.
    Roles(&'static [Role]),
}

/// A route: one method on one path.
pub struct ApiRoute {
    pub path: &'static str,
    pub method: Method,
    pub access: Access,
    /// Builds the route. Called once per worker.
    handler: fn() -> Route,
}

/// The routes that support `dry_run`.
const DRY_RUN_ROUTES: [(Method, &str); 6] = [
    (Method::POST, "/v1/campaigns/{id}/finished"),
    (Method::PUT, "/v1/campaigns/{id}"),
    (Method::POST, "/v1/users/{user}/engagements"),
    (Method::POST, "/v1/engagements"),
    (Method::POST, "/v1/cluster/nodes/{name}/drain"),
    (Method::DELETE, "/v1/cluster/nodes/{name}"),
];

/// The only route that accepts HTTP Basic credentials. Browsers cache those and resend them automatically.
const WRITE_KEY_ROUTE: &str = "/v1/batch";

/// The route that `auth.editors_create_links` opens to editors.
const LINKS_ROUTE: &str = "/v1/campaigns/{id}/links";

/// The route whose dry run every role may send, because `engage campaign diff` only reads.
const CAMPAIGN_PUT_ROUTE: (Method, &str) = (Method::PUT, "/v1/campaigns/{id}");

/// The routes that the audit log records. A handler can replace the action with [`audit::set_action`].
const AUDITED_ROUTES: [(Method, &str, Action, Target); 31] = [
    (Method::POST, "/v1/sso/sign-out", Action::Always("sso.sign_out"), Target::SetByHandler),
    (Method::PUT, "/v1/settings", Action::Always("settings.update"), Target::SetByHandler),
    (Method::PUT, "/v1/topics", Action::Always("topics.update"), Target::SetByHandler),
    (Method::DELETE, "/v1/users/{user}", Action::Always("user.erase"), Target::User),
    (Method::GET, "/v1/users/{user}/export", Action::Always("user.export"), Target::User),
    (Method::POST, "/v1/users/{user}/engagements/{id}/reset", Action::SetByHandler, Target::User),
    (Method::POST, "/v1/users/{user}/picker", Action::Always("picker.start"), Target::User),
    (Method::PUT, "/v1/campaigns/{id}", Action::UnlessDryRun("campaign.update"), Target::Path),
    (Method::PATCH, "/v1/campaigns/{id}", Action::Always("campaign.update"), Target::Path),
    (Method::DELETE, "/v1/campaigns/{id}", Action::Always("campaign.delete"), Target::Path),
    (Method::POST, "/v1/campaigns/{id}/launch", Action::Always("campaign.launch"), Target::Path),
    (Method::POST, "/v1/campaigns/{id}/users", Action::Always("campaign.add_users"), Target::Path),
    (Method::GET, "/v1/campaigns/{id}/users", Action::Always("campaign.export"), Target::Path),
    (Method::POST, "/v1/campaigns/{id}/finished", Action::SetByHandler, Target::Path),
    (Method::POST, "/v1/campaigns/{id}/links", Action::Always("campaign.links"), Target::Path),
    (Method::POST, "/v1/campaigns/{id}/test", Action::Always("campaign.test"), Target::Path),
    (Method::GET, "/v1/campaigns/{id}/answers", Action::Always("campaign.export"), Target::Path),
    (Method::GET, "/v1/campaigns/{id}/assignments", Action::Always("campaign.export"), Target::Path),
    (Method::GET, "/v1/campaigns/{id}/responses", Action::UnlessLimited("campaign.export"), Target::Path),
    (Method::DELETE, "/v1/campaigns/{id}/responses/{user}", Action::Always("response.delete"), Target::Path),
    (Method::GET, "/v1/responses/changes", Action::SetByHandler, Target::SetByHandler),
    (Method::POST, "/v1/outcomes/readers/{name}", Action::SetByHandler, Target::Path),
    (Method::DELETE, "/v1/outcomes/readers/{name}", Action::Always("reader.delete"), Target::Path),
    (Method::PUT, "/v1/webhooks/{name}", Action::Always("webhook.put"), Target::Path),
    (Method::DELETE, "/v1/webhooks/{name}", Action::Always("webhook.delete"), Target::Path),
    (Method::POST, "/v1/webhooks/{name}/replay", Action::Always("webhook.replay"), Target::Path),
    (Method::POST, "/v1/webhooks/{name}/rotate", Action::Always("webhook.rotate"), Target::Path),
    (Method::GET, "/v1/cluster/backup", Action::Always("backup.download"), Target::Shard),
    (Method::POST, "/v1/cluster/nodes/{name}/drain", Action::UnlessDryRun("node.drain"), Target::Path),
    (Method::POST, "/v1/cluster/nodes/{name}/shed", Action::Always("node.shed"), Target::Path),
    (Method::DELETE, "/v1/cluster/nodes/{name}", Action::UnlessDryRun("node.remove"), Target::Path),
];

impl ApiRoute {
    /// Returns how the route is audited, or `None` if it is not.
    pub(super) fn audit_rule(&self) -> Option<AuditRule> {
        let (_, _, action, target) = AUDITED_ROUTES.into_iter().find(|(method, path, ..)| *method == self.method && *path == self.path)?;
        Some(AuditRule { action, target })
    }

    /// Returns the access rule for one request.
    fn access_for(&self, api: &Api, request: &HttpRequest) -> Access {
        let (method, path) = CAMPAIGN_PUT_ROUTE;
        if self.path == LINKS_ROUTE && api.editors_create_links {
            PUBLISHERS_AND_EDITORS
        } else if self.method == method && self.path == path && matches!(Run::read(request), Ok(Run::Dry)) {
            PUBLISHERS_AND_READERS
        } else {
            self.access
        }
    }

    /// Returns whether the route writes and has no dry run.
    fn always_writes(&self) -> bool {
        self.method != Method::GET && !DRY_RUN_ROUTES.iter().any(|(method, path)| *method == self.method && *path == self.path)
    }
}

const PUBLISHERS: Access = Access::Roles(&[Role::Publish]);
const READERS: Access = Access::Roles(&[Role::Read]);
const PUBLISHERS_AND_READERS: Access = Access::Roles(&[Role::Publish, Role::Read]);
const PUBLISHERS_AND_EDITORS: Access = Access::Roles(&[Role::Publish, Role::Editor]);
const EDITORS: Access = Access::Roles(&[Role::Editor]);
const ADMINS: Access = Access::Roles(&[Role::Admin]);

/// All API routes. Entries with the same path must be adjacent.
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
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::post().to(users::reset),
    },
    ApiRoute { path: "/v1/users", method: Method::GET, access: READERS, handler: || web::get().to(user_search::find) },
    ApiRoute { path: "/v1/users/{user}", method: Method::GET, access: PUBLISHERS_AND_READERS, handler: || web::get().to(users::user) },
    ApiRoute { path: "/v1/users/{user}", method: Method::DELETE, access: ADMINS, handler: || web::delete().to(users::forget) },
    ApiRoute {
        path: "/v1/users/{user}/export",
        method: Method::GET,
        access: ADMINS,
        handler: || web::get().to(user_export::get).wrap(Compress::default()),
    },
    ApiRoute { path: "/v1/engagements", method: Method::POST, access: PUBLISHERS, handler: || web::post().to(bulk::publish_many) },
    ApiRoute { path: "/v1/users/{user}/sign-out", method: Method::POST, access: PUBLISHERS, handler: || web::post().to(users::sign_out) },
    ApiRoute { path: "/v1/users/{user}/merge", method: Method::POST, access: PUBLISHERS, handler: || web::post().to(merge::merge) },
    ApiRoute {
        path: "/v1/users/{user}/attributes",
        method: Method::GET,
        access: PUBLISHERS_AND_READERS,
        handler: || web::get().to(targeting::attributes),
    },
    ApiRoute {
        path: "/v1/users/{user}/attributes",
        method: Method::PATCH,
        access: PUBLISHERS,
        handler: || web::patch().to(targeting::patch_attributes),
    },
    ApiRoute { path: "/v1/users/{user}/events", method: Method::POST, access: PUBLISHERS, handler: || web::post().to(targeting::track) },
    ApiRoute {
        path: "/v1/users/{user}/campaigns",
        method: Method::GET,
        access: PUBLISHERS_AND_READERS,
        handler: || web::get().to(targeting::explain),
    },
    ApiRoute {
        path: "/v1/users/{user}/responses",
        method: Method::GET,
        access: READERS,
        handler: || web::get().to(user_export::responses),
    },
    ApiRoute { path: "/v1/attributes", method: Method::GET, access: READERS, handler: || web::get().to(audiences::attributes) },
    ApiRoute { path: "/v1/attributes", method: Method::PATCH, access: PUBLISHERS, handler: || web::patch().to(attribute_import::import) },
    ApiRoute {
        path: "/v1/audiences/estimate",
        method: Method::POST,
        access: PUBLISHERS_AND_READERS,
        handler: || web::post().to(audiences::estimate),
    },
    ApiRoute { path: WRITE_KEY_ROUTE, method: Method::POST, access: PUBLISHERS, handler: || web::post().to(batch::send) },
    ApiRoute { path: "/v1/topics", method: Method::GET, access: PUBLISHERS_AND_READERS, handler: || web::get().to(topics::get) },
    ApiRoute { path: "/v1/topics", method: Method::PUT, access: PUBLISHERS_AND_EDITORS, handler: || web::put().to(topics::put) },
    ApiRoute { path: "/v1/campaigns", method: Method::GET, access: PUBLISHERS_AND_READERS, handler: || web::get().to(campaigns::list) },
    ApiRoute { path: "/v1/campaigns/{id}", method: Method::GET, access: PUBLISHERS_AND_READERS, handler: || web::get().to(campaigns::get) },
    ApiRoute {
        path: "/v1/campaigns/{id}",
        method: Method::PUT,
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::put().to(campaigns::put::put),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}",
        method: Method::PATCH,
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::patch().to(campaigns::patch),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}",
        method: Method::DELETE,
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::delete().to(campaigns::delete),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/definition",
        method: Method::GET,
        access: PUBLISHERS_AND_READERS,
        handler: || web::get().to(campaigns::history::definition),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/revisions",
        method: Method::GET,
        access: PUBLISHERS_AND_READERS,
        handler: || web::get().to(campaigns::history::revisions).wrap(Compress::default()),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/applied",
        method: Method::GET,
        access: PUBLISHERS_AND_READERS,
        handler: || web::get().to(campaigns::applied::get),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/launch",
        method: Method::POST,
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::post().to(campaigns::put::launch),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/users",
        method: Method::POST,
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::post().to(campaigns::listed::change),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/users",
        method: Method::GET,
        access: PUBLISHERS_AND_READERS,
        handler: || web::get().to(campaigns::listed::get).wrap(Compress::default()).wrap(from_fn(outcomes::without_identity)),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/finished",
        method: Method::POST,
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::post().to(campaigns::finished::mark),
    },
    ApiRoute {
        path: "/v1/lists/read",
        method: Method::POST,
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::post().to(lists::read).wrap(Compress::default()),
    },
    ApiRoute { path: "/v1/lists/known", method: Method::POST, access: PUBLISHERS_AND_EDITORS, handler: || web::post().to(lists::known) },
    ApiRoute {
        path: "/v1/campaigns/{id}/links",
        method: Method::POST,
        access: PUBLISHERS,
        handler: || web::post().to(campaigns::links::create),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/test",
        method: Method::POST,
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::post().to(targeting::test),
    },
    ApiRoute {
        path: "/v1/users/{user}/picker",
        method: Method::POST,
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::post().to(picker::start),
    },
    ApiRoute {
        path: "/v1/users/{user}/picker",
        method: Method::GET,
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::get().to(picker::get),
    },
    ApiRoute {
        path: "/v1/users/{user}/picker",
        method: Method::DELETE,
        access: PUBLISHERS_AND_EDITORS,
        handler: || web::delete().to(picker::withdraw),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/experiment",
        method: Method::GET,
        access: READERS,
        handler: || web::get().to(campaigns::experiment::get),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/assignments",
        method: Method::GET,
        access: READERS,
        handler: || web::get().to(campaigns::assignments::list).wrap(Compress::default()).wrap(from_fn(outcomes::without_identity)),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/answers",
        method: Method::GET,
        access: READERS,
        handler: || web::get().to(campaigns::answers::answers).wrap(Compress::default()).wrap(from_fn(outcomes::without_identity)),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/responses",
        method: Method::GET,
        access: READERS,
        handler: || web::get().to(campaigns::responses::list).wrap(Compress::default()).wrap(from_fn(outcomes::without_identity)),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/summary",
        method: Method::GET,
        access: READERS,
        handler: || web::get().to(campaigns::summary::summary).wrap(Compress::default()),
    },
    ApiRoute {
        path: "/v1/campaigns/{id}/responses/{user}",
        method: Method::DELETE,
        access: EDITORS,
        handler: || web::delete().to(campaigns::delete_response::delete),
    },
    ApiRoute {
        path: "/v1/responses/changes",
        method: Method::GET,
        access: READERS,
        handler: || web::get().to(response_changes::list).wrap(Compress::default()),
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
    ApiRoute { path: "/v1/webhooks", method: Method::GET, access: EDITORS, handler: || web::get().to(webhooks::list) },
    ApiRoute { path: "/v1/webhooks/{name}", method: Method::GET, access: EDITORS, handler: || web::get().to(webhooks::get) },
    ApiRoute { path: "/v1/webhooks/{name}", method: Method::PUT, access: EDITORS, handler: || web::put().to(webhooks::put) },
    ApiRoute { path: "/v1/webhooks/{name}", method: Method::DELETE, access: EDITORS, handler: || web::delete().to(webhooks::delete) },
    ApiRoute { path: "/v1/webhooks/{name}/test", method: Method::POST, access: EDITORS, handler: || web::post().to(webhooks::test) },
    ApiRoute { path: "/v1/webhooks/{name}/replay", method: Method::POST, access: EDITORS, handler: || web::post().to(webhooks::replay) },
    ApiRoute { path: "/v1/webhooks/{name}/rotate", method: Method::POST, access: ADMINS, handler: || web::post().to(webhooks::rotate) },
    ApiRoute { path: "/v1/cluster", method: Method::GET, access: ADMINS, handler: || web::get().to(cluster::cluster) },
    ApiRoute { path: "/v1/cluster/backup", method: Method::GET, access: ADMINS, handler: || web::get().to(backup::shard) },
    ApiRoute { path: "/v1/cluster/figures", method: Method::GET, access: ADMINS, handler: || web::get().to(metrics::figures) },
    ApiRoute { path: "/v1/cluster/formats", method: Method::GET, access: ADMINS, handler: || web::get().to(formats::get) },
    ApiRoute { path: "/v1/cluster/replicas", method: Method::GET, access: ADMINS, handler: || web::get().to(replicas::replicas) },
    ApiRoute { path: "/v1/cluster/nodes/{name}/drain", method: Method::POST, access: ADMINS, handler: || web::post().to(cluster::drain) },
    ApiRoute { path: "/v1/cluster/nodes/{name}/shed", method: Method::POST, access: ADMINS, handler: || web::post().to(shed::shed) },
    ApiRoute { path: "/v1/cluster/nodes/{name}", method: Method::DELETE, access: ADMINS, handler: || web::delete().to(cluster::remove) },
    ApiRoute { path: "/v1/settings", method: Method::GET, access: EDITORS, handler: || web::get().to(settings::get) },
    ApiRoute { path: "/v1/settings", method: Method::PUT, access: EDITORS, handler: || web::put().to(settings::put) },
    ApiRoute { path: "/v1/settings/expiring", method: Method::GET, access: ADMINS, handler: || web::get().to(settings::expiring) },
    ApiRoute { path: "/v1/sso/sign-out", method: Method::POST, access: ADMINS, handler: || web::post().to(sso::sign_outs::sign_out) },
    ApiRoute { path: "/v1/sample-token", method: Method::POST, access: ADMINS, handler: || web::post().to(sample_token::create) },
    ApiRoute { path: "/v1/audiences/users", method: Method::POST, access: READERS, handler: || web::post().to(audiences::users) },
    ApiRoute { path: "/v1/audiences/lookup", method: Method::POST, access: READERS, handler: || web::post().to(audiences::look_up) },
    ApiRoute { path: "/v1/events", method: Method::GET, access: READERS, handler: || web::get().to(events::list) },
    ApiRoute { path: "/v1/connections", method: Method::GET, access: READERS, handler: || web::get().to(connections::count) },
    ApiRoute { path: "/v1/key", method: Method::GET, access: PUBLISHERS_AND_READERS, handler: || web::get().to(key::get) },
    ApiRoute {
        path: "/v1/audit",
        method: Method::GET,
        access: ADMINS,
        handler: || web::get().to(audit_log::list).wrap(Compress::default()),
    },
    ApiRoute { path: "/openapi.json", method: Method::GET, access: Access::Anyone, handler: || web::get().to(openapi::serve) },
    ApiRoute { path: "/asyncapi.json", method: Method::GET, access: Access::Anyone, handler: || web::get().to(asyncapi::serve) },
];

/// Registers the routes. The app data must contain a [`web::Data<Api>`].
pub fn routes(app: &mut web::ServiceConfig) {
    for entries in ROUTES.chunk_by(|one, next| one.path == next.path) {
        app.service(resource(entries));
    }
    sso::routes::routes(app);
    problem::extractor_errors(app);
}

fn resource(entries: &'static [ApiRoute]) -> Resource {
    let methods: Vec<&str> = entries.iter().map(|entry| entry.method.as_str()).collect();
    let resource = if entries[0].path == WRITE_KEY_ROUTE {
        // Metrics name the first path.
        web::resource([[WRITE_KEY_ROUTE].as_slice(), &batch::BATCH_ALIASES, &batch::MESSAGE_PATHS].concat())
    } else {
        web::resource(entries[0].path)
    };
    let start = resource.default_service(problem::other_methods(methods.join(", ")));
    entries.iter().fold(start, |resource, entry| {
        let mut route = (entry.handler)();
        if let Some(rule) = entry.audit_rule() {
            route = route.wrap(from_fn(move |request, next| audit::record_success(entry.path, rule, request, next)));
        }
        resource.route(route.wrap(from_fn(move |request, next| admit(entry, request, next))))
    })
}

/// Middleware that checks a request before its handler runs. A rejection is returned as a response, because an `Err`
/// would drop the request body before the response is sent (see `deadline`).
async fn admit<B: MessageBody + 'static>(
    entry: &'static ApiRoute,
    mut request: ServiceRequest,
    next: Next<B>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    match check_request(entry, &mut request).await {
        Ok((_permit, Some(grant))) => serve_until_revoked(grant, request, next).await,
        Ok((_permit, None)) => next.call(request).await.map(ServiceResponse::map_into_boxed_body),
        Err(problem) if entry.path == WRITE_KEY_ROUTE => Ok(request.into_response(batch::with_message(problem).error_response())),
        Err(problem) => Ok(request.into_response(problem.error_response())),
    }
}

/// Acquires a request permit, authenticates and authorizes the caller, and rejects unsupported dry runs. A read that
/// needs a key also gets a [`Grant`].
#[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
async fn check_request(entry: &ApiRoute, request: &mut ServiceRequest) -> Result<(Permit, Option<Grant>), Problem> {
    let api =
        request.app_data::<web::Data<Api>>().cloned().ok_or_else(|| Problem::new(Code::Internal, "the API state is not configured"))?;
    // This comes before the permit, which an unauthenticated caller must not hold while it sends a body.
    let has_key_in_body = entry.path == WRITE_KEY_ROUTE && !request.headers().contains_key(AUTHORIZATION);
    let caller_by_body = if has_key_in_body { Some(Box::pin(api.write_keys.caller(&api.keys, request)).await?) } else { None };
    let permit = api.limits.requests.enter()?;
    let mut grant = None;
    let required_roles = match entry.access_for(&api, request.request()) {
        Access::Anyone => None,
        Access::Roles(roles) => Some(roles),
    };
    if let Some(roles) = required_roles {
        let headers = request.headers();
        let has_session = sso::is_from_console(headers);
        let caller = match caller_by_body {
            Some(caller) => caller,
            None if has_session => Box::pin(sso::caller(&api, headers)).await?,
            None if entry.path == WRITE_KEY_ROUTE => api.keys.caller_by_write_key(headers)?,
            None => api.keys.caller(headers)?,
        };
        caller.require(roles)?;
        request.extensions_mut().insert(caller);
        grant = (entry.method == Method::GET).then(|| match has_session {
            true => Grant::Session(Arc::clone(&api), headers.clone(), roles),
            false => api.keys.grant(headers, roles),
        });
    }
    if entry.always_writes() {
        Run::refuse_dry(request.request())?;
    }
    Ok((permit, grant))
}
