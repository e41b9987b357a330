//! Campaign routes. The ledger implements campaign behaviour, and [`crate::campaigns`] keeps the shards consistent.

use std::collections::{BTreeMap, BTreeSet};

use actix_web::http::StatusCode;
use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::{StreamExt as _, stream};
use serde::Serialize;
use serde_json::Value;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::campaigns::{CampaignError, Campaigns, PutOutcome, field_of};
use crate::clock;
use crate::ledger::campaign::registry::CampaignView;
use crate::ledger::campaign::totals::Totals;
use crate::ledger::campaign::{Audience, CampaignEnd, CampaignSpec, CampaignState, Change, Reached};
use crate::ledger::model::engagement::{Engagement, SettleOn, Targets};
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::ListReply;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::protocol::api::campaign;
use crate::protocol::api::fields::{BodyError, Fields};
use crate::protocol::api::publish::FOREVER;
use crate::protocol::code::Code;
use crate::protocol::duration;
use crate::protocol::kinds::{self, Fault};

use super::delivery_responses::raw_json;
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::{body, input};
use crate::http::spec::openapi::{schemas, words};
use crate::http::state::Api;

/// Limit on users that one request adds concurrently. Each occupies a slot in the queues of the user and the shard.
const IN_FLIGHT_MAX: usize = 512;

/// A campaign and its progress.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct CampaignAnswer {
    pub id: String,
    #[schema(schema_with = words::campaign_state)]
    pub state: CampaignState,
    /// Increases with each edit.
    pub revision: u64,
    #[schema(schema_with = words::audience)]
    pub audience: AudienceAnswer,
    /// The engagement delivered to each user. Omitted in lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub engagement: Option<CampaignEngagement>,
    pub starts_at: Option<u64>,
    pub ends_at: Option<u64>,
    /// The campaign is not offered to new users once any of these counts is reached.
    pub stop_after: Option<BTreeMap<&'static str, u64>>,
    /// Why the campaign ended: `publisher` (it was deleted), `ends_at` or `stop_after`. `null` if it has not ended.
    pub ended_by: Option<&'static str>,
    pub created_at: u64,
    pub totals: TotalsAnswer,
}

/// A campaign's audience.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub enum AudienceAnswer {
    Word(&'static str),
    Tags { tags: BTreeMap<String, BTreeSet<String>> },
}

/// A campaign's engagement, in a form that can be sent back unchanged in a PUT.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct CampaignEngagement {
    #[schema(schema_with = words::payload)]
    pub payload: Option<Box<RawValue>>,
    pub steps: u8,
    #[schema(schema_with = words::settle_on)]
    pub settle_on: SettleOn,
    #[schema(schema_with = words::targets)]
    pub targets: Targets,
    /// Lifetime of each user's delivery: a duration or `forever`.
    pub window: String,
    pub ttl: Option<String>,
    /// Always `null`, because a `not_before` in a PUT is stored as the campaign's `starts_at`.
    pub not_before: Option<u64>,
    pub priority: i8,
    pub max_offers: u32,
    pub snooze: Option<String>,
    pub group: Option<String>,
    pub spacing: Option<String>,
    pub unseen_after: Option<String>,
}

/// User counts. `waiting`, `open` and the settled states count each user once, by current delivery state. `offered`,
/// `shown` and `steps` are cumulative.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct TotalsAnswer {
    /// Users added to a `listed` audience.
    pub listed: i64,
    /// Users whose delivery has not been offered yet.
    pub waiting: i64,
    /// Users whose delivery was offered and is not settled.
    pub open: i64,
    /// Users who were offered the engagement at least once.
    pub offered: i64,
    /// Users who were shown the engagement at least once.
    pub shown: i64,
    pub completed: i64,
    pub dismissed: i64,
    pub expired: i64,
    pub withdrawn: i64,
    pub dropped: i64,
    /// Number of users who completed each step, starting with step 1.
    pub steps: Vec<i64>,
}

impl From<Totals> for TotalsAnswer {
    fn from(totals: Totals) -> TotalsAnswer {
        let Totals { listed, waiting, open, offered, shown, completed, dismissed, expired, withdrawn, dropped, steps } = totals;
        TotalsAnswer { listed, waiting, open, offered, shown, completed, dismissed, expired, withdrawn, dropped, steps }
    }
}

/// All campaigns.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct CampaignsAnswer {
    pub campaigns: Vec<CampaignAnswer>,
}

/// Results of adding users to a campaign, in request order.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ListedAnswer {
    pub results: Vec<ListedResult>,
}

/// Result of adding one user to a campaign.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ListedResult {
    /// `null` if the user ID is invalid.
    #[schema(value_type = Option<String>)]
    pub user: Option<UserId>,
    /// `listed` if the user was added, `duplicate` if the user was already listed, or `error` (see `code`).
    #[schema(schema_with = words::listed_status)]
    pub status: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = words::code_option)]
    pub code: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// Seconds to wait before retrying. Present only if a retry can succeed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_after: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Detail {
    Whole,
    Brief,
}

fn answer(view: CampaignView, detail: Detail) -> CampaignAnswer {
    let CampaignView { campaign, totals } = view;
    let (spec, now) = (&campaign.wanted, LedgerTime(clock::cluster_ms()));
    let state = campaign.state(now);
    let ended_by = match campaign.ended {
        Some(CampaignEnd::TakenBack(_)) => Some("publisher"),
        Some(CampaignEnd::Reached(_)) => Some("stop_after"),
        None => (state == CampaignState::Ended).then_some("ends_at"),
    };
    let word_of = |what: Reached| Reached::ALL.iter().find(|(_, known)| *known == what).map(|(word, _)| *word);
    let goals: BTreeMap<&str, u64> = spec.stop_after.iter().filter_map(|(what, count)| Some((word_of(*what)?, *count))).collect();
    CampaignAnswer {
        id: campaign.id().to_string(),
        state,
        revision: campaign.revision,
        audience: match &spec.audience {
            Audience::Everyone => AudienceAnswer::Word("everyone"),
            Audience::Listed => AudienceAnswer::Word("listed"),
            Audience::Tags(tags) => AudienceAnswer::Tags { tags: tags.clone() },
        },
        engagement: (detail == Detail::Whole).then(|| CampaignEngagement::of(&spec.engagement)),
        starts_at: spec.starts_at.map(|at| at.0),
        ends_at: spec.ends_at.map(|at| at.0),
        stop_after: (!goals.is_empty()).then_some(goals),
        ended_by,
        created_at: campaign.created_at.0,
        totals: totals.into(),
    }
}

impl CampaignEngagement {
    fn of(engagement: &Engagement) -> CampaignEngagement {
        let span = |span: Option<Millis>| span.map(duration::format);
        CampaignEngagement {
            payload: raw_json(&engagement.payload),
            steps: engagement.steps,
            settle_on: engagement.settle_on,
            targets: engagement.targets,
            window: if engagement.is_forever { FOREVER.to_owned() } else { span(engagement.window).unwrap_or_default() },
            ttl: span(engagement.ttl),
            not_before: engagement.not_before.map(|at| at.0),
            priority: engagement.priority,
            max_offers: engagement.max_offers,
            snooze: span(engagement.snooze),
            group: engagement.group.as_ref().map(ToString::to_string),
            spacing: span(engagement.spacing),
            unseen_after: span(engagement.unseen_after),
        }
    }
}

pub(crate) fn refused(api: &Api, error: CampaignError) -> Problem {
    let code = match error {
        CampaignError::NotFound => Code::NotFound,
        CampaignError::Ended => Code::CampaignEnded,
        CampaignError::Full => Code::TooMany,
        CampaignError::Fixed(fixed) => return Problem::new(Code::DifferentEngagement, error.to_string()).field(field_of(fixed)),
        CampaignError::Late => return Problem::new(Code::BadRequest, error.to_string()).field("ends_at"),
        CampaignError::Call(error) => return api.unavailable(error),
        CampaignError::Read(error) => return error.into(),
    };
    Problem::new(code, error.to_string())
}

/// Create or edit a campaign
///
/// The response is sent once all shards have applied the change. Repeating the last PUT changes nothing. A PUT to a
/// deleted campaign creates a new campaign, which is offered to all of its users again.
#[utoipa::path(
    put, path = "/v1/campaigns/{id}", tag = "campaigns", operation_id = "putCampaign",
    params(schemas::CampaignPath),
    request_body(content = schemas::Campaign, example = json!({"audience": "everyone", "engagement": {"payload": {"title": "How do you like it?"}}})),
    responses(
        (status = 201, description = "The campaign was created. It starts immediately or at `starts_at`.", body = CampaignAnswer),
        (status = 200, description = "The campaign was updated or already matched. Devices that are showing it receive the new payload.", body = CampaignAnswer),
        (status = 409, description = "`different_engagement`: `steps`, `settle_on` and `targets` cannot change, and `field` names the one that differs. `too_many`: the campaign limit is reached."),
    ),
)]
pub async fn put(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let id = input::campaign(&request)?;
    let body = read(&api, &request, payload, Size::One).await?;
    let (spec, mut warnings) = campaign::read(&body, &id)?;
    warnings.extend(edit_warnings(&campaigns, &spec).await.map_err(|error| refused(&api, error))?);
    warnings::warn(&request, warnings.iter().map(ToString::to_string).collect());
    let (was, view) = campaigns.change(&id, Change::Put(Box::new(spec))).await.map_err(|error| refused(&api, error))?;
    let status = if was == PutOutcome::Made { StatusCode::CREATED } else { StatusCode::OK };
    Ok(HttpResponse::build(status).json(answer(view, Detail::Whole)))
}

/// Returns warnings for an edit that reorders questions while users are taking the survey, or that replaces questions
/// which users have answered.
async fn edit_warnings(campaigns: &Campaigns, spec: &CampaignSpec) -> Result<Vec<Fault>, CampaignError> {
    let payload_of = |engagement: &Engagement| serde_json::from_slice::<Value>(&engagement.payload.0).unwrap_or_default();
    let now = payload_of(&spec.engagement);
    if now.get("kind").is_none_or(|kind| *kind != "survey") {
        return Ok(Vec::new());
    }
    let CampaignView { campaign, totals } = match campaigns.get(&spec.engagement.id).await {
        Err(CampaignError::NotFound) => return Ok(Vec::new()),
        known => known?,
    };
    if campaign.is_taken_back() {
        return Ok(Vec::new());
    }
    let before = payload_of(&campaign.wanted.engagement);
    let reordered = kinds::reordered(&before, &now).filter(|_| totals.open > 0);
    let replaced = kinds::replaced(&before, &now).filter(|_| totals.steps.iter().any(|count| *count > 0));
    let faults = reordered.into_iter().chain(replaced);
    Ok(faults.map(|fault| Fault { field: format!("engagement.{}", fault.field), ..fault }).collect())
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Size {
    One,
    Many,
}

async fn read(api: &Api, request: &HttpRequest, payload: web::Payload, size: Size) -> Result<bytes::Bytes, Problem> {
    let bounds = &api.limits.bounds;
    let max_bytes = if size == Size::One { bounds.body_max_bytes } else { bounds.batch_max_bytes };
    body::read_json(request, payload, body::Bound { max_bytes, timeout: bounds.body_timeout }).await
}

/// Pause or resume a campaign
#[utoipa::path(
    patch, path = "/v1/campaigns/{id}", tag = "campaigns", operation_id = "pauseCampaign",
    params(schemas::CampaignPath),
    request_body(content = schemas::CampaignPause),
    responses(
        (status = 200, description = "All shards have applied the change. A paused campaign is not offered to any user.", body = CampaignAnswer),
        (status = 404, description = "`not_found`: the campaign does not exist."),
        (status = 409, description = "`campaign_ended`: the campaign has ended."),
    ),
)]
pub async fn patch(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let id = input::campaign(&request)?;
    let body = read(&api, &request, payload, Size::One).await?;
    let fields = Fields::read(&body, &["paused"])?;
    if fields.given().next().is_none() {
        return Err(BodyError::bad("paused", "is required").into());
    }
    let (_, view) = campaigns.change(&id, Change::Pause(fields.flag("paused")?)).await.map_err(|error| refused(&api, error))?;
    Ok(HttpResponse::Ok().json(answer(view, Detail::Whole)))
}

/// End a campaign
///
/// Once the response is sent, the campaign is no longer offered, and it is withdrawn from all devices. Idempotent.
#[utoipa::path(
    delete, path = "/v1/campaigns/{id}", tag = "campaigns", operation_id = "deleteCampaign",
    params(schemas::CampaignPath),
    responses(
        (status = 200, description = "The ended campaign and its totals.", body = CampaignAnswer),
        (status = 404, description = "`not_found`: the campaign does not exist."),
    ),
)]
pub async fn delete(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let (_, view) = campaigns.change(&input::campaign(&request)?, Change::TakeBack).await.map_err(|error| refused(&api, error))?;
    Ok(HttpResponse::Ok().json(answer(view, Detail::Whole)))
}

/// Get a campaign
#[utoipa::path(
    get, path = "/v1/campaigns/{id}", tag = "campaigns", operation_id = "getCampaign",
    params(schemas::CampaignPath),
    responses(
        (status = 200, description = "The campaign and its totals.", body = CampaignAnswer),
        (status = 404, description = "`not_found`: the campaign does not exist."),
    ),
)]
pub async fn get(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let view = campaigns.get(&input::campaign(&request)?).await.map_err(|error| refused(&api, error))?;
    Ok(HttpResponse::Ok().json(answer(view, Detail::Whole)))
}

/// List campaigns
#[utoipa::path(
    get, path = "/v1/campaigns", tag = "campaigns", operation_id = "listCampaigns",
    responses((status = 200, description = "All campaigns, newest first, without their engagements.", body = CampaignsAnswer)),
)]
pub async fn list(campaigns: web::Data<Campaigns>) -> Result<HttpResponse, Problem> {
    let all = campaigns.all().await?;
    Ok(HttpResponse::Ok().json(CampaignsAnswer { campaigns: all.into_iter().map(|view| answer(view, Detail::Brief)).collect() }))
}

/// Add users to a campaign
///
/// The campaign's audience must be `listed`. Send as many requests as needed. Idempotent.
#[utoipa::path(
    post, path = "/v1/campaigns/{id}/users", tag = "campaigns", operation_id = "listPeople",
    params(schemas::CampaignPath),
    request_body(content = schemas::CampaignUsers),
    responses(
        (status = 200, description = "One result per user, in order.", body = ListedAnswer),
        (status = 404, description = "`not_found`: the campaign does not exist."),
        (status = 409, description = "`campaign_ended`: the campaign has ended."),
    ),
)]
pub async fn users(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let _permit = api.limits.batches.enter()?;
    let id = input::campaign(&request)?;
    let body = read(&api, &request, payload, Size::Many).await?;
    let parsed_users = campaign::users(&body)?;
    let view = campaigns.get(&id).await.map_err(|error| refused(&api, error))?;
    if view.campaign.state(LedgerTime(clock::cluster_ms())) == CampaignState::Ended {
        return Err(refused(&api, CampaignError::Ended));
    }
    if view.campaign.wanted.audience != Audience::Listed {
        return Err(BodyError::bad(
            "users",
            "cannot be added because the campaign's `audience` is not \"listed\"; hint: PUT the campaign with that audience",
        )
        .into());
    }
    let (api, campaigns, id) = (&api, &campaigns, &id);
    let name = |parsed: Result<UserId, BodyError>| async move {
        let user = match parsed {
            Ok(user) => user,
            Err(error) => return ListedResult::refused(None, &error.into()),
        };
        let problem = match campaigns.list(user.clone(), id).await {
            Ok(ListReply::Listed) => return ListedResult::done(user, "listed"),
            Ok(ListReply::Duplicate) => return ListedResult::done(user, "duplicate"),
            Ok(ListReply::Unknown) => refused(api, CampaignError::NotFound),
            Ok(ListReply::Ended | ListReply::NotByName) => refused(api, CampaignError::Ended),
            Ok(ListReply::Full) => Problem::new(Code::BufferFull, "the user or the shard has reached a storage limit"),
            Err(error) => api.unavailable(error),
        };
        ListedResult::refused(Some(user), &problem)
    };
    let results = stream::iter(parsed_users).map(name).buffered(IN_FLIGHT_MAX).collect().await;
    Ok(HttpResponse::Ok().json(ListedAnswer { results }))
}

impl ListedResult {
    fn done(user: UserId, status: &'static str) -> ListedResult {
        ListedResult { user: Some(user), status, code: None, detail: None, retry_after: None }
    }

    fn refused(user: Option<UserId>, problem: &Problem) -> ListedResult {
        let (code, detail) = (Some(problem.code().name()), Some(problem.detail().to_owned()));
        ListedResult { user, status: "error", code, detail, retry_after: problem.retry_after_seconds() }
    }
}
