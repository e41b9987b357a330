//! One user: what the ledger knows, the deliveries, withdrawing one, forgetting all. Reads are linearizable: they show whatever was confirmed before.

use actix_web::{HttpRequest, HttpResponse, web};

use super::delivery_responses::raw_json;
use super::responses::{WasReset, WasSignedOut};
use crate::clock;
use crate::http::request::body;
use crate::ledger::Command;
use crate::ledger::model::engagement::Scope;
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::Reply;
use crate::ledger::model::view::{DeliveryView, DeviceView, EngagementView, UserView};
use crate::ledger::outcomes::outcome::Outcome;
use crate::merges::Merges;
use crate::protocol::api::fields::{BodyError, Fields};
use crate::protocol::code::Code;

use super::delivery_responses::{Deliveries, DeliveryAnswer, EngagementAnswer, Event};
use super::merge;
use super::past;
use super::responses::{Buffered, DeviceAnswer, UserAnswer, WindowAnswer, Withdrawn};
use crate::http::problem::Problem;
use crate::http::request::input::{self, Query};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Deliveries in a page, when none are asked for, and at most.
const PAGE: u64 = 100;
const PAGE_MAX: u64 = 1_000;
/// `before` of a sign-out, in ms or, below [`SECONDS_MAX`], in seconds as tokens have it.
const SIGN_OUT_BEFORE: std::ops::RangeInclusive<i64> = 978_307_200..=253_402_300_799_999;
const SECONDS_MAX: u64 = 100_000_000_000;

/// Shows a user.
#[utoipa::path(
    get, path = "/v1/users/{user}", tag = "users", operation_id = "getUser",
    params(schemas::UserPath),
    responses(
        (status = 200, description = "What the ledger knows of the user.", body = UserAnswer),
        (status = 404, description = "`not_found`: the ledger knows nothing of the user, and no device is connected."),
    ),
)]
pub async fn user(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let user = input::user(&request)?;
    match api.read.user(&user).await? {
        Some(view) => {
            let is_bare = view.window.is_none() && view.devices.is_empty();
            let merged_into = if is_bare { api.read.merged_into(&user).await? } else { None };
            Ok(HttpResponse::Ok().json(UserAnswer { merged_into, ..user_answer(&api, user, view) }))
        }
        None => Err(Problem::new(Code::NotFound, format!("the ledger knows nothing of user {user:?}"))),
    }
}

fn user_answer(api: &Api, user: UserId, view: UserView) -> UserAnswer {
    let shard = api.read.shard_of(&user);
    let device_answer = |device: DeviceView| DeviceAnswer {
        device: device.device.to_string(),
        node: api.owners.name_of_edge(device.connection.edge),
        visible: device.visible,
        connected_at: device.connected_at.0,
        lease_until: device.lease_until.map(|at| at.0),
    };
    UserAnswer {
        user,
        shard: shard.0,
        owner: api.owners.owner_of(shard).and_then(|owner| api.owners.name_of(owner.node)),
        window: view.window.map(WindowAnswer::from),
        devices: view.devices.into_iter().map(device_answer).collect(),
        buffered: Buffered { deliveries: view.buffered_count, bytes: view.buffered_bytes },
        merged_into: None,
    }
}

/// Forgets a user: the ledger, the buffer, other ids that were merged into this one; connections are closed.
#[utoipa::path(
    delete, path = "/v1/users/{user}", tag = "users", operation_id = "forgetUser",
    params(schemas::UserPath),
    responses((status = 204, description = "Nothing is known of the user any more.")),
)]
pub async fn forget(api: web::Data<Api>, merges: web::Data<Merges>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let user = input::user(&request)?;
    merges.forget(&user).await.map_err(|error| merge::refused(&api, error))?;
    Ok(HttpResponse::NoContent().finish())
}

/// Lists the deliveries of a user's open windows, newest last.
#[utoipa::path(
    get, path = "/v1/users/{user}/engagements", tag = "users", operation_id = "listDeliveries",
    params(
        schemas::UserPath,
        ("limit" = Option<u64>, Query, description = "Deliveries of the page, not counting further devices of its last engagement; 100 when left out.", minimum = 1, maximum = 1000),
        ("after" = Option<String>, Query, description = "The `cursor` of the page before.", pattern = "^[0-9]{1,19}$"),
    ),
    responses((status = 200, description = "A page of deliveries; none when the user isn't known.", body = Deliveries)),
)]
pub async fn deliveries(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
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
    // A full page is looked behind: a cursor is given where there is more, and nowhere else. A page may pass its limit by the devices of its last engagement, which
    // share a place in the order.
    let cursor = match views.last() {
        Some(last) if views.len() >= limit && !api.read.deliveries(&user, last.sequence, 1).await?.is_empty() => {
            Some(last.sequence.to_string())
        }
        _ => None,
    };
    Ok(HttpResponse::Ok().json(Deliveries { deliveries: views.iter().map(DeliveryAnswer::from).collect(), cursor }))
}

/// Shows one engagement of a user, with its timeline.
///
/// Also one that is long over, for as long as its outcomes are kept.
#[utoipa::path(
    get, path = "/v1/users/{user}/engagements/{id}", tag = "users", operation_id = "getEngagement",
    params(schemas::EngagementPath),
    responses(
        (status = 200, description = "Its newest delivery, and what happened.", body = EngagementAnswer),
        (status = 404, description = "`not_found`: there is no such delivery, or nothing is kept of it."),
    ),
)]
pub async fn engagement(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let (user, id) = (input::user(&request)?, input::engagement(&request)?);
    let (mut person, mut remembered) = (user.clone(), api.read.engagement(&user, &id).await?);
    if remembered.is_none() {
        person = api.now_known_as(&user).await?;
    }
    if person != user {
        remembered = api.read.engagement(&person, &id).await?;
    }
    let view = past::completed(&api, (&person, &id), remembered).await?;
    match view.as_ref().and_then(engagement_answer) {
        Some(answer) => Ok(HttpResponse::Ok().json(answer)),
        None => Err(no_delivery(&user, id.as_str())),
    }
}

fn engagement_answer(view: &EngagementView) -> Option<EngagementAnswer> {
    let newest = view.deliveries.last()?;
    let are_several = |views: &[DeliveryView]| newest.scope == Scope::Device || views.len() > 1;
    Some(EngagementAnswer {
        newest: answered(newest, &view.timeline),
        deliveries: are_several(&view.deliveries).then(|| view.deliveries.iter().map(|one| answered(one, &view.timeline)).collect()),
        timeline: view.timeline.iter().map(Event::from).collect(),
    })
}

/// A delivery with what was answered to it. Of one that is settled, its outcomes know that, for as long as they are kept.
fn answered(delivery: &DeliveryView, timeline: &[Outcome]) -> DeliveryAnswer {
    let is_of_it =
        |outcome: &&Outcome| outcome.window == Some(delivery.window) && (delivery.device.is_none() || outcome.device == delivery.device);
    let last = timeline.iter().rev().filter(is_of_it).find_map(|outcome| outcome.data.as_ref());
    let answer = DeliveryAnswer::from(delivery);
    DeliveryAnswer { data: answer.data.or_else(|| last.and_then(raw_json)), ..answer }
}

/// Withdraws an engagement.
///
/// When it is answered, nobody is offered it any more; the answer says in which state it ended: withdrawn, or settled before.
#[utoipa::path(
    delete, path = "/v1/users/{user}/engagements/{id}", tag = "publish", operation_id = "withdraw",
    params(schemas::EngagementPath),
    responses(
        (status = 200, description = "In which state it ended.", body = Withdrawn),
        (status = 404, description = "`not_found`: the ledger knows no such delivery."),
    ),
)]
pub async fn withdraw(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let (user, id) = (input::user(&request)?, input::engagement(&request)?);
    match api.call(Command::Withdraw { user: user.clone(), id: id.clone() }).await?.reply {
        Reply::Withdraw(Some(ended)) => Ok(HttpResponse::Ok().json(Withdrawn::from(ended))),
        Reply::Withdraw(None) => Err(no_delivery(&user, id.as_str())),
        _ => Err(Problem::new(Code::Internal, "the ledger answered a withdraw with something else")),
    }
}

/// Lets an engagement be shown to a user again.
///
/// What is open ends as withdrawn, reason `reset`; what is settled is forgotten. The next publish is the first of its id. For testers, and to ask again. Safe to repeat.
#[utoipa::path(
    post, path = "/v1/users/{user}/engagements/{id}/reset", tag = "publish", operation_id = "reset",
    params(schemas::EngagementPath),
    responses((status = 200, description = "It may be shown again.", body = WasReset)),
)]
pub async fn reset(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let (user, id) = (input::user(&request)?, input::engagement(&request)?);
    let bounds = &api.limits.bounds;
    let bound = body::Bound { max_bytes: bounds.body_max_bytes, timeout: bounds.body_timeout };
    // There is nothing to say. Who says something expects something of it.
    Fields::read(&body::read_json_or_nothing(&request, payload, bound).await?, &[])?;
    match api.call(Command::Reset { user: user.clone(), id: id.clone() }).await?.reply {
        Reply::Done => Ok(HttpResponse::Ok().json(WasReset { user, id, status: "reset" })),
        _ => Err(Problem::new(Code::Internal, "the ledger answered a reset with something else")),
    }
}

/// Signs a user out, on all nodes.
///
/// Tokens that were made before are refused from the answer on, for 90 days, and their connections close. A token without `iat` counts as made before.
#[utoipa::path(
    post, path = "/v1/users/{user}/sign-out", tag = "users", operation_id = "signOut",
    params(schemas::UserPath),
    request_body(content = Option<schemas::SignOut>),
    responses((status = 200, description = "Tokens of before count no more.", body = WasSignedOut)),
)]
pub async fn sign_out(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let user = input::publishes_to(&request)?;
    let bounds = &api.limits.bounds;
    let body =
        body::read_json_or_nothing(&request, payload, body::Bound { max_bytes: bounds.body_max_bytes, timeout: bounds.body_timeout })
            .await?;
    let fields = Fields::read(&body, &["before"])?;
    let now = clock::cluster_ms();
    let before = match fields.integer("before", SIGN_OUT_BEFORE)?.map(i64::cast_unsigned) {
        // The whole of this second: a token says no more than in which it was made.
        None => now + 1_000,
        Some(seconds) if seconds < SECONDS_MAX => seconds * 1_000,
        Some(ms) => ms,
    };
    if before > now + 60_000 {
        return Err(BodyError::bad("before", "lies in the future; hint: it is in ms since the epoch, and may be left out").into());
    }
    let before = if fields.given().next().is_none() { before / 1_000 } else { before.div_ceil(1_000) };
    match api.call(Command::SignOut { user: user.clone(), before }).await?.reply {
        Reply::Done => Ok(HttpResponse::Ok().json(WasSignedOut { user, status: "signed_out", before: before * 1_000 })),
        Reply::Full => {
            Err(Problem::new(Code::BufferFull, "the ledger of this user's shard is full; hint: the bound is limits.ledger_bytes_per_shard"))
        }
        _ => Err(Problem::new(Code::Internal, "the ledger answered a sign-out with something else")),
    }
}

fn no_delivery(user: &UserId, id: &str) -> Problem {
    Problem::new(Code::NotFound, format!("the ledger knows no engagement {id:?} of user {user:?}"))
}
