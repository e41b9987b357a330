//! Routes for a single user: read state and deliveries, withdraw, reset, sign out and erase. Reads are linearizable, so
//! they reflect everything confirmed before the request.

use actix_web::{HttpRequest, HttpResponse, web};

use super::delivery_responses::raw_json;
use super::responses::{WasReset, WasSignedOut};
use crate::config::Role;
use crate::http::clients::edge::ClientEdge;
use crate::http::request::body;
use crate::ledger::Command;
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::Reply;
use crate::ledger::model::view::{DeliveryView, DeviceView, EngagementView, UserView};
use crate::ledger::outcomes::outcome::Outcome;
use crate::protocol::api::fields::{BodyError, Fields};
use crate::protocol::code::Code;
use crate::services::campaigns::{CampaignError, Campaigns};
use crate::services::merges::Merges;
use crate::session::messages::LinkRevocation;
use crate::util::clock;

use super::campaigns::to_problem;
use super::delivery_responses::{Deliveries, DeliveryBody, EngagementBody, Event};
use super::engagement_history;
use super::merge;
use super::publish;
use super::responses::{Buffered, DeviceBody, UserBody, WindowBody, Withdrawn};
use super::user_export;
use crate::http::middleware::auth::Caller;
use crate::http::middleware::{audit, warnings};
use crate::http::problem::Problem;
use crate::http::request::input::{self, Query};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Default and maximum number of deliveries per page.
const PAGE: u64 = 100;
const PAGE_MAX: u64 = 1_000;
/// Valid range of a sign-out's `before`. Values below [`SECONDS_MAX`] are seconds, as in tokens. Larger values are
/// milliseconds.
const SIGN_OUT_BEFORE: std::ops::RangeInclusive<i64> = 978_307_200..=253_402_300_799_999;
const SECONDS_MAX: u64 = 100_000_000_000;

/// Get a user
#[utoipa::path(
    get, path = "/v1/users/{user}", tag = "users", operation_id = "getUser",
    params(schemas::UserPath),
    responses(
        (status = 200, description = "The user's state.", body = UserBody),
        (status = 404, description = "`not_found`: the user is not in the ledger and has no connected device."),
    ),
)]
pub(crate) async fn user(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let user = input::user(&request)?;
    match api.read.user(&user).await? {
        Some(view) => {
            let is_bare = view.window.is_none() && view.devices.is_empty();
            let merged_into = if is_bare { api.read.merged_into(&user).await? } else { None };
            Ok(HttpResponse::Ok().json(UserBody { merged_into, ..user_body(&api, user, view) }))
        }
        None => Err(Problem::new(Code::NotFound, format!("user {user:?} was not found"))),
    }
}

fn user_body(api: &Api, user: UserId, view: UserView) -> UserBody {
    let shard = api.read.shard_of(&user);
    UserBody {
        user,
        shard: shard.0,
        owner: api.owners.owner_of(shard).and_then(|owner| api.owners.name_of(owner.node)),
        window: view.window.map(WindowBody::from),
        devices: view.devices.into_iter().map(|device| device_body(api, device)).collect(),
        buffered: Buffered { deliveries: view.buffered_count, bytes: view.buffered_bytes },
        merged_into: None,
    }
}

pub(super) fn device_body(api: &Api, device: DeviceView) -> DeviceBody {
    DeviceBody {
        device: device.device.to_string(),
        node: api.owners.name_of_edge(device.connection.edge),
        visible: device.visible,
        connected_at: device.connected_at.0,
        lease_until: device.lease_until.map(|at| at.0),
        tags: device.tags.as_ref().and_then(raw_json),
    }
}

/// Erase a user
///
/// Deletes the user's ledger records, replay buffer and responses, including those of merged IDs, and closes the user's
/// connections. Running nodes remove the data from their files within `privacy.erase_within`. If the ID was merged into
/// another user, that user loses the ID's answers but is not erased, and `Engage-Warning` names that user. An ID without
/// data also gets a warning.
#[utoipa::path(
    delete, path = "/v1/users/{user}", tag = "users", operation_id = "forgetUser",
    params(schemas::UserPath),
    responses((status = 204, description = "The user was erased.")),
)]
pub(crate) async fn forget(
    api: web::Data<Api>,
    merges: web::Data<Merges>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let user = input::user(&request)?;
    // An email address in place of the ID would otherwise look like a finished erasure.
    if !user_export::holds_data(&api, &user).await? {
        let warning = "nothing was stored under this ID; hint: unless it was erased before, check that it is the user's exact ID";
        warnings::warn_in_header(&request, warning.to_owned());
    }
    // These two come first, because the erasure removes the pointer to the target.
    let target = api.now_known_as(&user).await?;
    campaigns.delete_merged_answers(&user).await.map_err(|error| api.unavailable(error))?;
    merges.forget(&user).await.map_err(|error| merge::to_problem(&api, error))?;
    if target != user {
        let warning =
            format!("this ID was merged into user `{target}`, who was not erased; hint: erase that user to remove all of their data");
        warnings::warn_in_header(&request, warning);
        revoke_links(&api, &request, target, LinkRevocation { merged_id: user, before: u64::MAX })?;
    }
    Ok(HttpResponse::NoContent().finish())
}

/// Closes the connections of a merged ID's links, which have moved to `target`.
fn revoke_links(api: &Api, request: &HttpRequest, target: UserId, revocation: LinkRevocation) -> Result<(), Problem> {
    let Some(clients) = request.app_data::<web::Data<ClientEdge>>() else { return Ok(()) };
    clients.revoke_links(target, revocation).map_err(|error| api.unavailable(error))
}

/// List a user's deliveries
///
/// Returns the deliveries in the user's open windows, oldest first.
#[utoipa::path(
    get, path = "/v1/users/{user}/engagements", tag = "users", operation_id = "listDeliveries",
    params(
        schemas::UserPath,
        ("limit" = Option<u64>, Query, description = "Page size. Defaults to 100. A page can exceed it to include all devices of its last engagement.", minimum = 1, maximum = 1000),
        ("after" = Option<String>, Query, description = "The `cursor` of the previous page.", pattern = "^[0-9]{1,19}$"),
    ),
    responses((status = 200, description = "A page of deliveries. Empty if the user is unknown.", body = Deliveries)),
)]
pub(crate) async fn deliveries(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let mut user = input::user(&request)?;
    let query = Query::read(&request, &["limit", "after"])?;
    let limit = query.number("limit", 1..=PAGE_MAX)?.unwrap_or(PAGE);
    let after = query.number("after", 0..=u64::MAX)?.unwrap_or(0);
    let limit = usize::try_from(limit).expect("PAGE_MAX fits");
    let mut views = api.read.deliveries(&user, after, limit).await?;
    if views.is_empty() {
        user = api.now_known_as(&user).await?;
        views = api.read.deliveries(&user, after, limit).await?;
    }
    // Look past a full page, so that a cursor is returned only if there is more. A page can exceed the limit because
    // all devices of its last engagement share one sequence number.
    let cursor = match views.last() {
        Some(last) if views.len() >= limit && !api.read.deliveries(&user, last.sequence, 1).await?.is_empty() => {
            Some(last.sequence.to_string())
        }
        _ => None,
    };
    Ok(HttpResponse::Ok().json(Deliveries { deliveries: views.iter().map(DeliveryBody::from).collect(), cursor }))
}

/// Get a user's engagement and its timeline
///
/// An engagement that has ended stays available for as long as its outcomes are retained.
#[utoipa::path(
    get, path = "/v1/users/{user}/engagements/{id}", tag = "users", operation_id = "getEngagement",
    params(schemas::EngagementPath),
    responses(
        (status = 200, description = "The newest delivery and the timeline.", body = EngagementBody),
        (status = 404, description = "`not_found`: the delivery does not exist or is no longer retained."),
    ),
)]
pub async fn engagement(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let (user, id) = (input::user(&request)?, input::engagement(&request)?);
    let (mut current_id, mut remembered) = (user.clone(), api.read.engagement(&user, &id).await?);
    if remembered.is_none() {
        current_id = api.now_known_as(&user).await?;
    }
    if current_id != user {
        remembered = api.read.engagement(&current_id, &id).await?;
    }
    let view = engagement_history::fill_from_outcomes(&api, &current_id, &id, remembered).await?;
    match view.as_ref().and_then(engagement_body) {
        Some(response) => Ok(HttpResponse::Ok().json(response)),
        None => Err(Problem::new(Code::NotFound, no_delivery(&user, id.as_str()))),
    }
}

fn engagement_body(view: &EngagementView) -> Option<EngagementBody> {
    let newest = view.deliveries.last()?;
    let are_several = |views: &[DeliveryView]| newest.scope == Scope::Device || views.len() > 1;
    Some(EngagementBody {
        newest: delivery_body(newest, &view.timeline),
        deliveries: are_several(&view.deliveries).then(|| view.deliveries.iter().map(|one| delivery_body(one, &view.timeline)).collect()),
        timeline: view.timeline.iter().map(Event::from).collect(),
    })
}

/// Builds a delivery response that includes the user's data. For a settled delivery, the data comes from the retained
/// outcomes.
fn delivery_body(delivery: &DeliveryView, timeline: &[Outcome]) -> DeliveryBody {
    let is_of_delivery =
        |outcome: &&Outcome| outcome.window == Some(delivery.window) && (delivery.device.is_none() || outcome.device == delivery.device);
    let last = timeline.iter().rev().filter(is_of_delivery).find_map(|outcome| outcome.data.as_ref());
    let response = DeliveryBody::from(delivery);
    DeliveryBody { data: response.data.or_else(|| last.and_then(raw_json)), ..response }
}

/// Withdraw an engagement
///
/// Once the response is sent, the engagement is no longer offered. The response has the final state: `withdrawn`, or
/// the state in which the delivery had already settled.
///
/// Set `before_publish` if the publish or a retry of it may still arrive, as from a job queue.
#[utoipa::path(
    delete, path = "/v1/users/{user}/engagements/{id}", tag = "publish", operation_id = "withdraw",
    params(
        schemas::EngagementPath,
        ("before_publish" = Option<bool>, Query, description = "If `true`, the delivery does not have to exist yet. Every publish of this ID is then a duplicate for `window.length`."),
    ),
    responses(
        (status = 200, description = "The delivery's final state.", body = Withdrawn),
        (status = 404, description = "`not_found`: the delivery does not exist, and `before_publish` is not set."),
        (status = 507, description = "`buffer_full`: with `before_publish`, a limit is reached, so a later publish is not blocked. `detail` names its configuration key."),
    ),
)]
pub async fn withdraw(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    const BEFORE_PUBLISH: &str = "before_publish";
    let (user, id) = (input::user(&request)?, input::engagement(&request)?);
    let command = match Query::read_some(&request, &[BEFORE_PUBLISH])?.text(BEFORE_PUBLISH) {
        None | Some("false") => Command::Withdraw { user: user.clone(), id: id.clone() },
        Some("true") => Command::WithdrawBeforePublish { user: input::publishes_to(&request)?, id: id.clone() },
        Some(_) => return Err(input::bad(BEFORE_PUBLISH, "must be true or false")),
    };
    match api.call(command).await?.reply {
        Reply::Withdraw(Some(ended)) => Ok(HttpResponse::Ok().json(Withdrawn::from(ended))),
        Reply::Withdraw(None) => {
            let hint = "if its publish may still arrive, set `before_publish`";
            Err(Problem::new(Code::NotFound, format!("{}; hint: {hint}", no_delivery(&user, id.as_str()))))
        }
        Reply::Exceeded(limit) => Err(publish::full(&user, limit)),
        _ => Err(Problem::new(Code::Internal, "unexpected ledger reply to a withdraw")),
    }
}

/// Reset an engagement
///
/// Allows the engagement to be shown to the user again, for example during testing or to repeat a survey. Open
/// deliveries end as `withdrawn` with reason `reset`, and settled deliveries are cleared. The next publish of this ID
/// counts as new. Stored responses are kept. An editor can reset only a campaign. Idempotent.
///
/// If nothing was open, the reset's `withdrawn` outcome has a null `window`.
#[utoipa::path(
    post, path = "/v1/users/{user}/engagements/{id}/reset", tag = "publish", operation_id = "reset",
    params(schemas::EngagementPath),
    responses(
        (status = 200, description = "The engagement can be shown again.", body = WasReset),
        (status = 404, description = "`not_found`: the caller is an editor, and the ID is not that of a campaign."),
    ),
)]
pub(crate) async fn reset(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    caller: Caller,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let (user, id) = (input::user(&request)?, input::engagement(&request)?);
    // This route has no fields. Reject any that are sent, because the caller expects them to have an effect.
    Fields::read(&body::read_json_or_nothing(&request, payload, api.limits.bounds.body()).await?, &[])?;
    // A reset also withdraws, and an editor must not withdraw what the backend has published.
    if caller.role == Role::Editor {
        match campaigns.settings(&id).await {
            Ok(campaign) if !campaign.is_deleted() => {}
            Ok(_) | Err(CampaignError::NotFound) => {
                return Err(Problem::new(Code::NotFound, format!("there is no campaign `{id}`, and an editor can reset only a campaign")));
            }
            Err(error) => return Err(to_problem(&api, error)),
        }
    }
    // A backend's resets are routine, and would push everything else out of the audit log.
    if caller.role != Role::Publish {
        audit::set_action(&request, "user.reset");
    }
    match api.call(Command::Reset { user: user.clone(), id: id.clone() }).await?.reply {
        Reply::Done => Ok(HttpResponse::Ok().json(WasReset { user, id, status: "reset" })),
        _ => Err(Problem::new(Code::Internal, "unexpected ledger reply to a reset")),
    }
}

/// Sign a user out
///
/// Once the response is sent, all nodes reject the user's earlier tokens permanently, and connections that use them are
/// closed. A token without `iat` or `nbf` counts as earlier.
#[utoipa::path(
    post, path = "/v1/users/{user}/sign-out", tag = "users", operation_id = "signOut",
    params(schemas::UserPath),
    request_body(content = Option<schemas::SignOut>),
    responses((status = 200, description = "The user's earlier tokens are revoked.", body = WasSignedOut)),
)]
pub(crate) async fn sign_out(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let user = input::publishes_to(&request)?;
    let body = body::read_json_or_nothing(&request, payload, api.limits.bounds.body()).await?;
    let fields = Fields::read(&body, &["before"])?;
    let now = clock::cluster_ms();
    let before = match fields.integer("before", SIGN_OUT_BEFORE)?.map(i64::cast_unsigned) {
        // Include all of the current second, because a token's `iat` has a precision of one second.
        None => now + 1_000,
        Some(seconds) if seconds < SECONDS_MAX => seconds * 1_000,
        Some(ms) => ms,
    };
    if before > now + 60_000 {
        return Err(BodyError::bad("before", "is in the future; hint: use milliseconds since the Unix epoch, or omit the field").into());
    }
    let before = if fields.given().next().is_none() { before / 1_000 } else { before.div_ceil(1_000) };
    match api.call(Command::SignOut { user: user.clone(), before }).await?.reply {
        Reply::Done => {
            let target = api.now_known_as(&user).await?;
            if target != user {
                revoke_links(&api, &request, target, LinkRevocation { merged_id: user.clone(), before })?;
            }
            Ok(HttpResponse::Ok().json(WasSignedOut { user, status: "signed_out", before: before * 1_000 }))
        }
        Reply::Full => Err(Problem::ledger_full(
            "the ledger of this user's shard is full; hint: archive ended campaigns, or raise limits.ledger_bytes_per_shard",
        )),
        _ => Err(Problem::new(Code::Internal, "unexpected ledger reply to a sign-out")),
    }
}

fn no_delivery(user: &UserId, id: &str) -> String {
    format!("engagement {id:?} of user {user:?} was not found")
}
