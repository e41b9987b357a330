//! Merges two user IDs, typically when an anonymous visitor signs in.

use actix_web::{HttpRequest, HttpResponse, web};

use super::responses::WasMerged;
use crate::http::problem::Problem;
use crate::http::request::{body, input};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;
use crate::ledger::model::ids::UserId;
use crate::protocol::api::fields::{BodyError, Fields, new_id};
use crate::protocol::code::Code;
use crate::services::merges::{MergeError, Merges};

/// Merge another ID into a user
///
/// Use this when an anonymous visitor signs in. Deliveries settled under the other ID count as settled for this user.
/// Open deliveries move with their furthest step and its data, and deliveries that exist under both IDs are combined.
/// Clients of the other ID receive `bye` with code `merged`, and their in-flight acks still count. Idempotent.
#[utoipa::path(
    post, path = "/v1/users/{user}/merge", tag = "users", operation_id = "merge",
    params(schemas::UserPath),
    request_body(content = schemas::Merge),
    responses(
        (status = 200, description = "The IDs are merged.", body = WasMerged),
        (status = 409, description = "`merged`: the other ID belongs to a different user, or this user was merged into it. `too_many`: the user has reached the limit on merged IDs."),
    ),
)]
pub async fn merge(
    api: web::Data<Api>,
    merges: web::Data<Merges>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let user = input::publishes_to(&request)?;
    let body = body::read_json(&request, payload, api.limits.bounds.body()).await?;
    let from = Fields::read(&body, &["from"])?.id("from", UserId::parse)?;
    new_id(from.as_str(), UserId::parse).map_err(|must| BodyError::bad("from", must))?;
    if from == user {
        return Err(BodyError::bad("from", "must differ from the user in the path; hint: set it to the user's previous ID").into());
    }
    let user = merges.merge(user, from.clone()).await.map_err(|error| to_problem(&api, error))?;
    Ok(HttpResponse::Ok().json(WasMerged { user, from, status: "merged" }))
}

/// Converts the error from a merge, or from erasing a user with several IDs, to a problem.
pub(crate) fn to_problem(api: &Api, error: MergeError) -> Problem {
    match error {
        MergeError::Same => Problem::new(Code::Merged, "this user was merged into the other user; hint: use that user's ID"),
        MergeError::Elsewhere(into) => Problem::new(Code::Merged, format!("the other ID was already merged into {into:?}")),
        MergeError::Full => Problem::new(Code::TooMany, error.to_string()),
        MergeError::Call(error) => api.unavailable(error),
        MergeError::Read(error) => error.into(),
    }
}
