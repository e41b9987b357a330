//! `POST /v1/batch`: accepts events, traits and aliases from the server SDKs of Segment and RudderStack.
//!
//! The SDKs retry a whole batch after a 429 or 5xx, and ignore the body of a 200. A retryable failure therefore fails
//! the request, and invalid items are logged and counted as well as returned.

use std::io::Read as _;
use std::sync::Arc;

use actix_web::http::header::CONTENT_ENCODING;
use actix_web::{FromRequest as _, HttpRequest, HttpResponse, web};
use bytes::Bytes;
use flate2::bufread::MultiGzDecoder;
use futures_util::{StreamExt as _, stream};
use metrics::counter;
use serde::Serialize;
use tracing::warn;
use utoipa::ToSchema;

use super::{merge, targeting};
use crate::http::middleware::auth::Caller;
use crate::http::problem::Problem;
use crate::http::request::body;
use crate::http::state::Api;
use crate::ledger::Command;
use crate::protocol::api::analytics::{Batch, EventFilter, Item, ItemError, Operation, Rejections};
use crate::protocol::code::Code;
use crate::services::merges::{MergeError, Merges};
use crate::services::tracking::Triggers;
use crate::telemetry::names::EVENTS_TOTAL;

/// Limit on the body before and after decompression. The SDKs aim for at most 4 MB, and can exceed that by one item.
const BODY_MAX_BYTES: usize = 4608 * 1024;
/// Limit on the users that one request processes concurrently.
const USERS_IN_FLIGHT_MAX: usize = 256;

/// A batch in the format of Segment's and RudderStack's server SDKs. Unknown fields are ignored.
#[derive(ToSchema)]
#[expect(dead_code, reason = "only used to generate the document")]
pub struct AnalyticsBatch {
    batch: Vec<AnalyticsMessage>,
}

/// One message of a batch. Unknown fields are ignored.
#[derive(ToSchema)]
#[schema(rename_all = "camelCase")]
#[expect(dead_code, reason = "only used to generate the document")]
pub struct AnalyticsMessage {
    /// `track` is an event, `identify` sets attributes and `alias` merges two IDs. Other types are ignored.
    #[schema(rename = "type")]
    kind: String,
    /// The user. An integer is also accepted.
    user_id: Option<String>,
    /// The user, if there is no `userId`. Its data expires after 30 days without an update, unless it connects.
    anonymous_id: Option<String>,
    /// For `track`: the event's ID. The same event name and ID count once within 24 hours.
    message_id: Option<String>,
    /// For `track`: the event's name.
    event: Option<String>,
    /// For `track`: the event's properties, up to 32 KiB.
    #[schema(value_type = Option<Object>)]
    properties: Option<String>,
    /// For `identify`: the attributes to set. Nested objects are flattened to dotted names.
    #[schema(value_type = Option<Object>)]
    traits: Option<String>,
    /// For `identify`: `context.traits` is also read. `traits` takes precedence.
    #[schema(value_type = Option<Object>)]
    context: Option<String>,
    /// For `alias`: the ID to merge into the user.
    previous_id: Option<String>,
}

/// The result of a batch.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct BatchResult {
    /// Always `true`.
    pub success: bool,
    /// Number of messages that were processed, including events that no campaign names.
    pub accepted: u64,
    /// Number of messages of other types.
    pub ignored: u64,
    /// Number of messages that are invalid or exceed a limit.
    pub rejected: u64,
    /// The first 100 rejected messages.
    pub errors: Vec<BatchError>,
}

/// A rejected message.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct BatchError {
    /// The message's position in `batch`, starting at 0.
    pub index: u64,
    pub detail: String,
}

/// Send a batch from an analytics SDK
///
/// Accepts the requests of Segment's and RudderStack's server SDKs, with an API key of role `publish` as the write key.
/// The body may be compressed with gzip. The messages of one user are applied in order. An invalid message does not
/// fail the batch. After a 503, some messages may have been applied, and it is safe to send the batch again.
#[utoipa::path(
    post, path = "/v1/batch", tag = "users", operation_id = "sendBatch",
    request_body(content = AnalyticsBatch),
    responses(
        (status = 200, description = "All valid messages are committed.", body = BatchResult),
        (status = 413, description = "`too_large`: the body exceeds 4.5 MiB before or after decompression."),
        (status = 415, description = "`unsupported_media_type`: the content encoding is not gzip."),
    ),
)]
pub async fn send(
    api: web::Data<Api>,
    merges: web::Data<Merges>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let result = process(&api, &merges, &request, payload).await.map_err(with_message)?;
    Ok(HttpResponse::Ok().json(result))
}

/// Copies `detail` to `message`. RudderStack's Python SDK retries any error that lacks this member.
pub(crate) fn with_message(problem: Problem) -> Problem {
    let message = problem.detail().to_owned();
    problem.with("message", message)
}

async fn process(api: &Api, merges: &Merges, request: &HttpRequest, payload: web::Payload) -> Result<BatchResult, Problem> {
    let permit = api.limits.event_batches.enter()?;
    let caller = Caller::extract(request).await?;
    let encoding = Encoding::of(request)?;
    let bound = body::BodyLimits { max_bytes: BODY_MAX_BYTES, timeout: api.limits.bounds.body_timeout };
    let body = body::read_bytes(request, payload, bound).await?;
    let triggers = api.events.triggers().await.map_err(|error| targeting::event_problem(api, error))?;
    let named = Arc::clone(&triggers);
    // The closure holds the permit, because it keeps running if the caller disconnects.
    let parsing = web::block(move || (parse(body, encoding, &named), permit));
    let (batch, _permit) = parsing.await.map_err(|error| Problem::new(Code::Internal, format!("cannot parse the batch: {error}")))?;
    let Batch { total, ignored, unnamed, mut rejections, sequences } = batch?;

    api.limits.publish_batch(&caller, sequences.iter().map(Vec::len).sum())?;
    let runner = &Runner { api, merges, triggers };
    let mut running = stream::iter(sequences).map(|items| runner.run_in_order(items)).buffer_unordered(USERS_IN_FLIGHT_MAX);
    while let Some(errors) = running.next().await {
        for error in errors? {
            rejections.add(error);
        }
    }

    counter!(EVENTS_TOTAL, "result" => "unmatched").increment(unnamed);
    report(&caller, &rejections);
    let rejected = rejections.count();
    let errors = rejections.first().iter().map(|error| BatchError { index: error.index, detail: error.detail.clone() }).collect();
    Ok(BatchResult { success: true, accepted: total - ignored - rejected, ignored, rejected, errors })
}

/// Counts and logs the rejected items. Error details are not logged, because they can contain user data.
fn report(caller: &Caller, rejections: &Rejections) {
    let Some(first) = rejections.first().first() else { return };
    counter!(EVENTS_TOTAL, "result" => "invalid").increment(rejections.count());
    warn!(
        key = caller.name,
        rejected = rejections.count(),
        first_index = first.index,
        first_field = first.field,
        "batch has rejected items"
    );
}

#[derive(Clone, Copy, Debug)]
enum Encoding {
    Identity,
    Gzip,
}

impl Encoding {
    fn of(request: &HttpRequest) -> Result<Encoding, Problem> {
        match request.headers().get(CONTENT_ENCODING).map(|value| value.as_bytes().to_ascii_lowercase()).as_deref() {
            None | Some(b"identity") => Ok(Encoding::Identity),
            Some(b"gzip" | b"x-gzip") => Ok(Encoding::Gzip),
            Some(_) => Err(Problem::new(Code::UnsupportedMediaType, "unsupported content encoding; hint: use gzip or no compression")),
        }
    }
}

fn parse(body: Bytes, encoding: Encoding, triggers: &Triggers) -> Result<Batch, Problem> {
    let body = match encoding {
        Encoding::Identity => body,
        Encoding::Gzip => decompress(&body)?,
    };
    let filter = EventFilter { is_named: &|event| triggers.names(event), matches: &|event| triggers.matches(event) };
    Batch::parse(&body::without_mark(body), &filter).map_err(|error| Problem::new(Code::BadRequest, error.to_string()))
}

/// Decompresses a body, and stops as soon as the output exceeds the limit.
fn decompress(compressed: &[u8]) -> Result<Bytes, Problem> {
    let mut body = Vec::new();
    MultiGzDecoder::new(compressed)
        .take(BODY_MAX_BYTES as u64 + 1)
        .read_to_end(&mut body)
        .map_err(|error| Problem::new(Code::BadRequest, format!("the body is not valid gzip: {error}")))?;
    if body.len() > BODY_MAX_BYTES {
        let detail = format!("the body is larger than {BODY_MAX_BYTES} bytes after decompression; hint: send smaller batches");
        return Err(Problem::new(Code::TooLarge, detail));
    }
    Ok(Bytes::from(body))
}

/// Commits the items of one batch.
struct Runner<'a> {
    api: &'a Api,
    merges: &'a Merges,
    triggers: Arc<Triggers>,
}

impl Runner<'_> {
    /// Returns the items that failed permanently. Stops at the first failure that a retry could fix.
    async fn run_in_order(&self, items: Vec<Item>) -> Result<Vec<ItemError>, Problem> {
        let mut errors = Vec::new();
        for item in items {
            let (index, field) = (item.index, item.operation.field());
            match self.run(item).await {
                Ok(()) => {}
                Err(problem) if problem.retry_after_seconds().is_some() || problem.code() == Code::Internal => return Err(problem),
                Err(problem) => errors.push(ItemError { index, field, detail: problem.detail().to_owned() }),
            }
        }
        Ok(errors)
    }

    async fn run(&self, item: Item) -> Result<(), Problem> {
        match item.operation {
            Operation::Track(event) => {
                let (user, tested) = ((&item.user, item.is_anonymous), (&*self.triggers, &*event.matches));
                let tracked = self.api.events.track_tested(user, &event.header, tested, || event.parse()).await;
                tracked.map_err(|error| targeting::event_problem(self.api, error))
            }
            Operation::Identify(traits) => {
                let (user, patch) = (item.user, traits.parse());
                let command = if item.is_anonymous {
                    Command::SetAnonymousAttributes { user, patch }
                } else {
                    Command::SetAttributes { user, patch }
                };
                targeting::set_attributes(self.api, command).await.map(drop)
            }
            Operation::Alias(previous) => match self.merges.merge(item.user, previous).await {
                Ok(_) | Err(MergeError::Same) => Ok(()),
                Err(error) => Err(merge::to_problem(self.api, error)),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flate2::Compression;
    use flate2::write::GzEncoder;
    use std::io::Write as _;

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).unwrap();
        encoder.finish().unwrap()
    }

    #[test]
    fn decompression_stops_at_limit() {
        assert_eq!(decompress(&gzip(&vec![b' '; BODY_MAX_BYTES])).unwrap().len(), BODY_MAX_BYTES);
        assert_eq!(decompress(&gzip(&vec![b' '; BODY_MAX_BYTES + 1])).unwrap_err().code(), Code::TooLarge);
    }

    #[test]
    fn corrupt_gzip_is_rejected() {
        let whole = gzip(br#"{"batch":[]}"#);
        for body in [&whole[..whole.len() - 4], br#"{"batch":[]}"#.as_slice()] {
            assert_eq!(decompress(body).unwrap_err().code(), Code::BadRequest);
        }
    }
}
