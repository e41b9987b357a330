//! Publishing to many: one body, up to 10,000 items, each of which succeeds or fails alone. A bounded number is under way at once, started in their order.

use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::StreamExt;
use futures_util::stream;

use crate::protocol::api::many::{Item, Many};

use super::publish::{Publisher, span_of};
use super::responses::{ItemOutcome, ItemResult, Published, Results};
use crate::http::middleware::auth::Caller;
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::body;
use crate::http::request::input::Run;
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Most items of one body that are under way at once. Each is a place in a queue of its user and its shard, so this bounds what one caller can fill.
const UNDER_WAY_MAX: usize = 512;

/// Publishes to many users.
///
/// The results stand in the order of the items; each item succeeds or fails alone, with the answer or the error that it would have had by itself.
#[utoipa::path(
    post, path = "/v1/engagements", tag = "publish", operation_id = "publishMany",
    params((
        "dry_run" = Option<bool>, Query,
        description = "`true`: each result is the one that the item would have now, and nothing is written or sent. Items of one body don't know of each other then.",
    )),
    request_body(content = schemas::PublishMany),
    responses((status = 200, description = "A result for each item, in order.", body = Results)),
)]
pub async fn publish_many(
    api: web::Data<Api>,
    caller: Caller,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let _place = api.limits.batches.enter()?;
    let run = Run::read(&request)?;
    let bounds = &api.limits.bounds;
    let bound = body::Bound { max_bytes: bounds.batch_max_bytes, timeout: bounds.body_timeout };
    let body = body::read_json(&request, payload, bound).await?;
    let mut many = Many::read(&body, api.window_length)?;
    warnings::warn(&request, many.take_warnings().iter().map(ToString::to_string).collect());
    let publisher = &Publisher { api: &api, caller: &caller, run, span: span_of(&request) };
    let results = stream::iter(many.items()).map(|item| publish_item(publisher, item)).buffered(UNDER_WAY_MAX).collect().await;
    Ok(HttpResponse::Ok().json(Results { results, dry_run: (run == Run::Dry).then_some(true) }))
}

async fn publish_item(publisher: &Publisher<'_>, item: Item) -> ItemResult {
    let outcome = match publisher.publish(item.publish).await {
        // The result names the user and the id by itself, and the answer says whether it was a dry run.
        Ok(published) => ItemOutcome::Published(Published { user: None, id: None, dry_run: None, ..published }),
        Err(problem) => ItemOutcome::Refused {
            status: "error",
            code: problem.code().name(),
            detail: problem.detail().to_owned(),
            field: problem.named_field().map(ToOwned::to_owned),
            retry_after: problem.retry_after_seconds(),
        },
    };
    ItemResult { user: item.user, id: item.id, outcome }
}
