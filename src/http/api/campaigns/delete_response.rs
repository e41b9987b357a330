//! `DELETE /v1/campaigns/{id}/responses/{user}`: deletes one response.

use actix_web::{HttpRequest, HttpResponse, web};

use super::to_problem;
use crate::http::problem::Problem;
use crate::http::request::input::{self, Query};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;
use crate::protocol::code::Code;
use crate::services::campaigns::Campaigns;

/// Delete a response
///
/// Removes the answers from summaries, exports, outcomes and follow-ups, and from the disks within
/// `privacy.erase_within`. An open delivery is withdrawn. Totals, quotas and duplicates do not change, and the user is
/// not asked again. It also works on an archived campaign.
#[utoipa::path(
    delete, path = "/v1/campaigns/{id}/responses/{user}", tag = "campaigns", operation_id = "deleteResponse",
    params(
        schemas::CampaignPath,
        schemas::UserPath,
        ("window" = Option<String>, Query, description = "The response's `window`. Required if the user has several responses."),
    ),
    responses(
        (status = 204, description = "The response was deleted."),
        (status = 404, description = "`not_found`: the campaign or the response does not exist."),
    ),
)]
pub(crate) async fn delete(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let (id, user, query) = (input::campaign(&request)?, input::respondent(&request)?, Query::read(&request, &["window", "dry_run"])?);
    let unknown = || Problem::new(Code::NotFound, "response not found; hint: use the `user` and `window` of a line of /responses");
    let window = query.text("window").map(str::parse).transpose().map_err(|_| unknown())?;
    let campaign = campaigns.settings(&id).await.map_err(|error| to_problem(&api, error))?;
    match campaigns.responses_of(campaign.number, &user, window).await?.as_slice() {
        [] => Err(unknown()),
        [response] => {
            campaigns.delete_response(response).await.map_err(|error| api.unavailable(error))?;
            Ok(HttpResponse::NoContent().finish())
        }
        _ => Err(input::bad("window", "is required, because the user has several responses; hint: each line of /responses has it")),
    }
}
