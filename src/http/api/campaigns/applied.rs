//! The API behind `engage campaign apply`: a PUT can come from a file, and a read reports the last one that did.

use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::protocol::code::Code;
use crate::services::campaigns::{Campaigns, HOME};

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
    require_switch(&api).await?;
    let state = campaigns.applied(&id).await?;
    Ok(HttpResponse::Ok().json(AppliedBody { revision: state.revision, deleted: state.was_deleted }))
}

/// Reads the parameter `from_file` of a PUT.
pub(super) async fn is_from_file(api: &Api, request: &HttpRequest) -> Result<bool, Problem> {
    let query = input::Query::read_some(request, &["dry_run", "from_file"])?;
    match query.text("from_file") {
        None | Some("false") => Ok(false),
        Some("true") => require_switch(api).await.map(|()| true),
        Some(_) => Err(input::bad("from_file", "must be true or false")),
    }
}

/// Fails under older rules, which record nothing. Their owner may also be a node that cannot decode the request.
async fn require_switch(api: &Api) -> Result<(), Problem> {
    if api.rules(HOME).await?.records_applied_files() {
        return Ok(());
    }
    let hint = "finish the upgrade, and wait until `engage status` reports `formats: switched`";
    Err(Problem::new(Code::Unavailable, format!("the cluster's formats are too old for campaign files; hint: {hint}")))
}
