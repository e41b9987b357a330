//! The API behind `engage campaign apply`: a PUT can come from a file, and a read reports the last one that did.

use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::services::campaigns::{CampaignError, Campaigns, HOME};

use super::to_problem;
use crate::http::problem::Problem;
use crate::http::request::input;
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// What a cluster records about a campaign's file.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = AppliedAnswer)]
pub(crate) struct AppliedBody {
    /// The revision that the last PUT with `from_file` saved or matched. `null` if there was none, or if the campaign
    /// does not exist or was deleted.
    pub revision: Option<u64>,
    /// Whether a campaign with this ID was deleted or evicted, even if another one has replaced it. The last 10,000
    /// such IDs are kept.
    pub deleted: bool,
}

/// Get a campaign's last applied revision
///
/// `engage campaign apply` uses it to detect edits and deletions that were made by hand. The campaign need not exist.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/applied", tag = "campaigns", operation_id = "appliedCampaign",
    params(schemas::CampaignPath),
    responses((status = 200, description = "The record of this ID.", body = AppliedBody)),
)]
pub(crate) async fn get(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let id = input::campaign(&request)?;
    if records_files(&api).await? {
        let state = campaigns.applied(&id).await?;
        return Ok(HttpResponse::Ok().json(AppliedBody { revision: state.revision, deleted: state.was_deleted }));
    }
    let deleted = match campaigns.get(&id).await {
        Ok(view) => view.campaign.is_deleted(),
        Err(CampaignError::NotFound) => false,
        Err(error) => return Err(to_problem(&api, error)),
    };
    Ok(HttpResponse::Ok().json(AppliedBody { revision: None, deleted }))
}

/// Reads the parameter `from_file` of a PUT, and returns whether to record the resulting revision.
pub(super) async fn is_from_file(api: &Api, request: &HttpRequest) -> Result<bool, Problem> {
    let query = input::Query::read_some(request, &["dry_run", "from_file"])?;
    match query.text("from_file") {
        None | Some("false") => Ok(false),
        Some("true") => records_files(api).await,
        Some(_) => Err(input::bad("from_file", "must be true or false")),
    }
}

/// Returns `false` during an upgrade from 0.8.0. A file is then saved like any other edit, so a later `apply` may report
/// a conflict with it, but never overwrites more.
async fn records_files(api: &Api) -> Result<bool, Problem> {
    Ok(api.rules(HOME).await?.records_applied_files())
}
