//! Bulk publish: up to 10,000 items in one request. Items start in order, run with limited concurrency, and succeed or
//! fail independently.

use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::StreamExt;
use futures_util::stream;

use crate::ledger::model::engagement::Payload;
use crate::protocol::api::bulk::{BulkPublish, Item};
use crate::protocol::api::publish::Publish;

use super::publish::{CAMPAIGN_HINT, Publisher, span_of};
use super::responses::{ItemOutcome, ItemResult, Published, Results};
use crate::http::middleware::auth::Caller;
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::body;
use crate::http::request::input::Run;
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Limit on in-flight items per request. Each item occupies a slot in the queues of its user and its shard, so this
/// caps how much of those queues one caller can fill.
const IN_FLIGHT_MAX: usize = 512;
/// The size of repeated payloads from which a request gets a warning. It is far below a ledger's limit, because an
/// announcement usually takes many requests.
const REPEATED_WARNING_BYTES: usize = 1024 * 1024;

/// Publish to many users
///
/// Results are in the same order as the items. Each item succeeds or fails independently, with the result that a single
/// publish would have had.
///
/// The ledger's limit counts a payload once for each user. If repeats of a payload add up to 1 MiB, `warnings` recommends
/// a campaign, whose payload is not counted per user.
#[utoipa::path(
    post, path = "/v1/engagements", tag = "publish", operation_id = "publishMany",
    params((
        "dry_run" = Option<bool>, Query,
        description = "If `true`, returns the result that each item would have, without writing or sending anything. Each item is evaluated without regard to the others in the request.",
    )),
    request_body(content = schemas::PublishMany),
    responses((status = 200, description = "One result per item, in order.", body = Results)),
)]
pub async fn publish_many(
    api: web::Data<Api>,
    caller: Caller,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let _permit = api.limits.batches.enter()?;
    let run = Run::read(&request)?;
    let bounds = &api.limits.bounds;
    let bound = body::BodyLimits { max_bytes: bounds.batch_max_bytes, timeout: bounds.body_timeout };
    let body = body::read_json(&request, payload, bound).await?;
    let mut many = BulkPublish::read_with_schemes(&body, api.window_length, &api.link_schemes)?;
    let faults = many.take_warnings();
    let publisher = &Publisher { api: &api, caller: &caller, run, span: span_of(&request) };
    let mut repeated = RepeatedPayloads::default();
    let items = many.items().inspect(|item| repeated.add(item));
    let results = stream::iter(items).map(|item| publish_item(publisher, item)).buffered(IN_FLIGHT_MAX).collect().await;
    warnings::warn(&request, faults.iter().map(ToString::to_string).chain(repeated.warning()).collect());
    Ok(HttpResponse::Ok().json(Results { results, dry_run: (run == Run::Dry).then_some(true) }))
}

/// Adds up the stored payloads that equal the previous item's.
#[derive(Default)]
struct RepeatedPayloads {
    previous: Option<Payload>,
    bytes: usize,
}

impl RepeatedPayloads {
    fn add(&mut self, item: &Item) {
        let Ok((_, Publish::Standard(engagement, _))) = &item.publish else { return };
        if self.previous.as_ref() == Some(&engagement.payload) {
            self.bytes += engagement.payload.0.len();
        } else {
            self.previous = Some(engagement.payload.clone());
        }
    }

    fn warning(&self) -> Option<String> {
        (self.bytes >= REPEATED_WARNING_BYTES).then(|| {
            format!(
                "this request repeats {} MiB of payload; every pending copy counts against limits.ledger_bytes_per_shard, \
                 and a full ledger rejects new users; hint: {CAMPAIGN_HINT}",
                self.bytes / (1024 * 1024)
            )
        })
    }
}

async fn publish_item(publisher: &Publisher<'_>, item: Item) -> ItemResult {
    let outcome = match publisher.publish(item.publish).await {
        // `ItemResult` already has the user and ID, and `Results` has `dry_run`.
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
