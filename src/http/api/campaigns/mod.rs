//! Campaign routes. The ledger implements campaign behaviour, and [`crate::services::campaigns`] keeps the shards consistent.

pub(crate) mod put;
pub(crate) mod definition;
pub(crate) mod history;
pub(crate) mod applied;
pub(crate) mod answers;
pub(crate) mod responses;
pub(crate) mod summary;
pub(crate) mod experiment;
pub(crate) mod assignments;
pub(crate) mod links;
pub(crate) mod finished;
pub(crate) mod listed;
mod bodies;
mod columns;
mod included;
mod spreadsheet;
mod wording;
mod worksheet;
pub(crate) mod delete_response;
mod put_warnings;
mod edit_warnings;
mod view_warnings;

use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::future::try_join;

use crate::ledger::campaign::Change;
use crate::ledger::campaign::registry::CatalogScope;
use crate::ledger::model::ids::EngagementId;
use crate::protocol::api::campaign;
use crate::protocol::code::Code;
use crate::services::campaigns::{CampaignError, Campaigns, field_of};

use self::bodies::{CampaignBody, CampaignsBody};
use crate::http::middleware::{audit, warnings};
use crate::http::problem::Problem;
use crate::http::request::{body, input};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

pub(crate) fn to_problem(api: &Api, error: CampaignError) -> Problem {
    let code = match error {
        CampaignError::NotFound => Code::NotFound,
        CampaignError::Ended => Code::CampaignEnded,
        CampaignError::InUse => Code::InUse,
        CampaignError::Full | CampaignError::TooManyStored => Code::TooMany,
        CampaignError::PreconditionFailed => Code::PreconditionFailed,
        CampaignError::TooManyValues | CampaignError::TooManyToRank => {
            return Problem::new(Code::BadRequest, error.to_string()).field("by");
        }
        CampaignError::SummaryTooLarge => Code::BadRequest,
        CampaignError::TooManyGroups => return Problem::new(Code::BadRequest, error.to_string()).field("interval"),
        CampaignError::Fixed(fixed) => return Problem::new(Code::DifferentEngagement, error.to_string()).field(field_of(fixed)),
        CampaignError::InvalidWinner => return Problem::new(Code::BadRequest, error.to_string()).field("winner"),
        CampaignError::TooLarge => Code::TooLarge,
        CampaignError::Late => return Problem::new(Code::BadRequest, error.to_string()).field("ends_at"),
        CampaignError::Call(error) => return api.unavailable(error),
        CampaignError::Read(error) => return error.into(),
    };
    Problem::new(code, error.to_string())
}

/// Applies a change other than an edit, and responds with the campaign.
async fn apply(
    api: &Api,
    campaigns: &Campaigns,
    request: &HttpRequest,
    id: &EngagementId,
    change: Change,
) -> Result<HttpResponse, Problem> {
    let view = match campaigns.change(id, change).await {
        Ok((_, view)) => view,
        Err(error @ CampaignError::InUse) => {
            let follow_ups: Vec<String> = campaigns.follow_ups_of(id).await?.iter().map(|id| format!("`{id}`")).collect();
            return Err(Problem::new(Code::InUse, format!("{error}; hint: end or edit {} first", follow_ups.join(", "))));
        }
        Err(error) => return Err(to_problem(api, error)),
    };
    warnings::warn(request, campaigns.stranded_checklist_warnings(&view.campaign).await?);
    let storage = campaigns.storage().await?;
    Ok(HttpResponse::Ok().json(CampaignBody::new(view, &storage)))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Size {
    One,
    BulkPublish,
}

async fn read(api: &Api, request: &HttpRequest, payload: web::Payload, size: Size) -> Result<bytes::Bytes, Problem> {
    let bounds = &api.limits.bounds;
    let max_bytes = if size == Size::One { bounds.body_max_bytes } else { bounds.batch_max_bytes };
    body::read_json(request, payload, body::BodyLimits { max_bytes, timeout: bounds.body_timeout }).await
}

/// Pause, resume, end or archive a campaign, or set its winner
///
/// Ending a campaign withdraws its open deliveries and keeps its results. Archiving also frees its memory, so it takes no
/// more late answers or conversions, and follow-ups cannot test it. Both are permanent and idempotent.
#[utoipa::path(
    patch, path = "/v1/campaigns/{id}", tag = "campaigns", operation_id = "pauseCampaign",
    params(schemas::CampaignPath),
    request_body(content = schemas::CampaignPause),
    responses(
        (status = 200, description = "All shards have applied the change. A paused or ended campaign is not offered to any user.", body = CampaignBody),
        (status = 404, description = "`not_found`: the campaign does not exist."),
        (status = 409, description = "`campaign_ended`: the campaign has ended. `in_use`: it cannot be archived, because the audience of an unfinished campaign names it. `different_engagement`: it has another winner."),
    ),
)]
pub(crate) async fn patch(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let id = input::campaign(&request)?;
    let body = read(&api, &request, payload, Size::One).await?;
    let change = campaign::patch(&body)?;
    let action = match change {
        Change::Pause(true) => "campaign.pause",
        Change::Pause(false) => "campaign.resume",
        Change::Archive { .. } => "campaign.archive",
        Change::Winner(_) => "campaign.winner",
        _ => "campaign.end",
    };
    audit::set_action(&request, action);
    apply(&api, &campaigns, &request, &id, change).await
}

/// Delete a campaign
///
/// Once the response is sent, the campaign is no longer offered, and it is withdrawn from all devices. Its results are
/// removed after `outcomes.keep`, and its answers then leave the outcome feed too. To keep them, end the campaign with
/// PATCH instead. Idempotent.
#[utoipa::path(
    delete, path = "/v1/campaigns/{id}", tag = "campaigns", operation_id = "deleteCampaign",
    params(schemas::CampaignPath),
    responses(
        (status = 200, description = "The deleted campaign and its totals. Warnings name the unfinished checklists that request it.", body = CampaignBody),
        (status = 404, description = "`not_found`: the campaign does not exist."),
        (status = 409, description = "`in_use`: the audience of an unfinished campaign names it."),
    ),
)]
pub(crate) async fn delete(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    apply(&api, &campaigns, &request, &input::campaign(&request)?, Change::TakeBack).await
}

/// Get a campaign
#[utoipa::path(
    get, path = "/v1/campaigns/{id}", tag = "campaigns", operation_id = "getCampaign",
    params(schemas::CampaignPath),
    responses(
        (status = 200, description = "The campaign and its totals.", body = CampaignBody),
        (status = 404, description = "`not_found`: the campaign does not exist."),
    ),
)]
pub(crate) async fn get(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let view = campaigns.get(&input::campaign(&request)?).await.map_err(|error| to_problem(&api, error))?;
    let (held_count, storage) = try_join(campaigns.held_by_cap(&view), campaigns.storage()).await?;
    Ok(HttpResponse::Ok().json(CampaignBody { held_by_cap: (held_count > 0).then_some(held_count), ..CampaignBody::new(view, &storage) }))
}

/// List campaigns
#[utoipa::path(
    get, path = "/v1/campaigns", tag = "campaigns", operation_id = "listCampaigns",
    params(("archived" = Option<bool>, Query, description = "`false` leaves out archived campaigns, and `true` returns only those.")),
    responses((status = 200, description = "All campaigns, newest first, without their engagements.", body = CampaignsBody)),
)]
pub(crate) async fn list(campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let scope = match input::Query::read_some(&request, &["archived"])?.text("archived") {
        None => CatalogScope::All,
        Some("false") => CatalogScope::Unarchived,
        Some("true") => CatalogScope::Archived,
        Some(_) => return Err(input::bad("archived", "must be true or false")),
    };
    let (all, storage) = try_join(campaigns.catalog(scope), campaigns.storage_for(scope)).await?;
    Ok(HttpResponse::Ok().json(CampaignsBody::new(all, &storage)))
}
