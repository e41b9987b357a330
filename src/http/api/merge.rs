//! Two ids that are one person: an anonymous visitor has signed in.

use actix_web::{HttpRequest, HttpResponse, web};

use super::responses::WasMerged;
use crate::http::problem::Problem;
use crate::http::request::{body, input};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;
use crate::ledger::model::ids::UserId;
use crate::merges::{MergeError, Merges};
use crate::protocol::api::fields::{BodyError, Fields, new_id};
use crate::protocol::code::Code;

/// Makes another id part of this user.
///
/// For an anonymous visitor who has signed in. What that id has settled counts as settled, what is open moves with the furthest step and its data, and what both have becomes one. Its clients are
/// told `bye`, code `merged`; acks that are still on their way count. Safe to repeat.
#[utoipa::path(
    post, path = "/v1/users/{user}/merge", tag = "users", operation_id = "merge",
    params(schemas::UserPath),
    request_body(content = schemas::Merge),
    responses(
        (status = 200, description = "They are one person.", body = WasMerged),
        (status = 409, description = "`merged`: the other id is another user's, or this user was merged into it. `too_many`: the user has had as many ids as one may."),
    ),
)]
pub async fn merge(
    api: web::Data<Api>,
    merges: web::Data<Merges>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let user = input::publishes_to(&request)?;
    let bounds = &api.limits.bounds;
    let body = body::read_json(&request, payload, body::Bound { max_bytes: bounds.body_max_bytes, timeout: bounds.body_timeout }).await?;
    let from = Fields::read(&body, &["from"])?.id("from", UserId::parse)?;
    new_id(from.as_str(), UserId::parse).map_err(|must| BodyError::bad("from", must))?;
    if from == user {
        return Err(BodyError::bad("from", "is the user itself; hint: it names the id that the person had before").into());
    }
    let user = merges.merge(user, from.clone()).await.map_err(|error| refused(&api, error))?;
    Ok(HttpResponse::Ok().json(WasMerged { user, from, status: "merged" }))
}

/// What to say where a merge, or the forgetting of a person who had several ids, did not come to its end.
pub(crate) fn refused(api: &Api, error: MergeError) -> Problem {
    match error {
        MergeError::Same => Problem::new(Code::Merged, "this user was merged into the other one; hint: use that id"),
        MergeError::Elsewhere(into) => Problem::new(Code::Merged, format!("the other id was merged into {into:?} before")),
        MergeError::Full => Problem::new(Code::TooMany, error.to_string()),
        MergeError::Call(error) => api.unavailable(error),
        MergeError::Read(error) => error.into(),
    }
}
