//! Routes for named readers, which store their position in the outcome feed on the server.

use std::sync::Arc;

use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::ledger::model::ids::{ReaderName, ShardId};
use crate::protocol::api::fields::{Fields, new_id};
use crate::protocol::code::Code;
use crate::services::outcome_feed::pages::Feed;
use crate::services::outcome_feed::readers::{self, NoteError, ReaderStatus};

use super::outcomes::cursor;
use crate::http::middleware::audit;
use crate::http::problem::Problem;
use crate::http::request::{body, input};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Appears only in the reader names that webhooks use internally.
const WEBHOOK_PREFIX: char = '/';

/// Parses a caller-supplied reader name. The error text is meant to follow the field name.
pub(crate) fn reader_name(text: &str) -> Result<ReaderName, String> {
    if text.contains(WEBHOOK_PREFIX) {
        return Err("must not contain `/`, which is reserved for webhooks".to_owned());
    }
    new_id(text, ReaderName::parse)
}

/// A named reader.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = ReaderAnswer)]
pub(crate) struct ReaderBody {
    pub name: String,
    /// The reader's position. In a list, only the part after the dot is significant. The part before it can differ from
    /// the cursor that was saved.
    pub cursor: String,
    /// Number of unread outcomes.
    pub behind: u64,
    /// When the reader last saved its cursor.
    pub said_at: u64,
    /// Percentage of the outcome storage limit used by the outcomes after this cursor.
    pub held_percent: u64,
    /// Whether unread outcomes take 80% of `outcomes.max_bytes`, and will soon be dropped unless the reader catches up.
    pub at_risk: bool,
}

impl ReaderBody {
    fn new(name: String, status: &ReaderStatus) -> ReaderBody {
        let ReaderStatus { cursor, behind, said_at, held_percent } = status;
        ReaderBody {
            name,
            cursor: cursor.to_string(),
            behind: *behind,
            said_at: *said_at,
            held_percent: *held_percent,
            at_risk: status.is_at_risk(),
        }
    }
}

/// All named readers.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = ReadersAnswer)]
pub(crate) struct ReadersBody {
    pub readers: Vec<ReaderBody>,
}

/// List named readers
#[utoipa::path(
    get, path = "/v1/outcomes/readers", tag = "outcomes", operation_id = "listReaders",
    responses((status = 200, description = "All named readers, ordered by name.", body = ReadersBody)),
)]
pub(crate) async fn list(api: web::Data<Api>) -> Result<HttpResponse, Problem> {
    let readers = readers::all(api.read.as_ref()).await?;
    let own = readers.iter().filter(|(name, _)| !name.as_str().contains(WEBHOOK_PREFIX));
    let readers = own.map(|(name, status)| ReaderBody::new(name.to_string(), status)).collect();
    Ok(HttpResponse::Ok().json(ReadersBody { readers }))
}

/// Save a reader's cursor
///
/// The first request creates the reader. Its unread outcomes are retained beyond `outcomes.keep`. Idempotent.
#[utoipa::path(
    post, path = "/v1/outcomes/readers/{name}", tag = "outcomes", operation_id = "noteReader",
    params(schemas::ReaderPath),
    request_body(content = schemas::ReadTo),
    responses(
        (status = 200, description = "The cursor is committed.", body = ReaderBody),
        (status = 409, description = "`too_many`: the combined limit on readers and webhooks is reached."),
        (status = 410, description = "`cursor_expired`: outcomes after this cursor are no longer retained."),
    ),
)]
pub(crate) async fn note(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let name = input::reader(&request)?;
    let body = body::read_json(&request, payload, api.limits.bounds.body()).await?;
    let fields = Fields::read(&body, &["cursor"])?;
    let bad = |problem: Problem| problem.field("cursor");
    let text = fields.text("cursor")?.ok_or_else(|| bad(Problem::new(Code::BadRequest, "`cursor` is required")))?;
    let cursor = cursor(&text).map_err(bad)?;
    let cursor = Feed::after(Arc::clone(&api.read), &cursor).await?.cursor();
    // Every shard stores every reader, so one shard shows whether the reader is new.
    if !api.read.feed_state(ShardId(0)).await?.readers.iter().any(|(existing, _)| *existing == name) {
        audit::set_action(&request, "reader.create");
    }
    readers::store_position(api.users.as_ref(), &name, &cursor).await.map_err(|error| to_problem(&api, error))?;
    let all = readers::all(api.read.as_ref()).await?;
    let status = all.get(&name).ok_or_else(|| Problem::new(Code::Unavailable, "the reader was deleted by a concurrent request"))?;
    // Echo the caller's cursor, because one position has several encodings.
    Ok(HttpResponse::Ok().json(ReaderBody { cursor: text.to_string(), ..ReaderBody::new(name.to_string(), status) }))
}

/// Delete a reader
#[utoipa::path(
    delete, path = "/v1/outcomes/readers/{name}", tag = "outcomes", operation_id = "endReader",
    params(schemas::ReaderPath),
    responses((status = 204, description = "Outcomes are no longer retained for the reader.")),
)]
pub async fn end(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    readers::end(api.users.as_ref(), &input::reader(&request)?, api.read.shard_count()).await.map_err(|error| to_problem(&api, error))?;
    Ok(HttpResponse::NoContent().finish())
}

pub(crate) fn to_problem(api: &Api, error: NoteError) -> Problem {
    match error {
        NoteError::Full => Problem::new(Code::TooMany, error.to_string()),
        NoteError::Call(error) => api.unavailable(error),
    }
}
