//! The routes of named readers: how far each has read, by its own word.

use std::sync::Arc;

use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::feed::pages::Feed;
use crate::feed::readers::{self, NoteError, ReaderStatus};
use crate::ledger::model::ids::ReaderName;
use crate::protocol::api::fields::{Fields, new_id};
use crate::protocol::code::Code;

use super::outcomes::cursor;
use crate::http::problem::Problem;
use crate::http::request::{body, input};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Stands in the names under which webhooks read, and in no other.
const OF_WEBHOOKS: char = '/';

/// The name that somebody gives a reader. The error is worded to follow the name of its field.
pub(crate) fn reader_name(text: &str) -> Result<ReaderName, String> {
    if text.contains(OF_WEBHOOKS) {
        return Err("may have no `/`: webhooks read under such names".to_owned());
    }
    new_id(text, ReaderName::parse)
}

/// A named reader.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ReaderAnswer {
    pub name: String,
    /// Behind what it has read. In the list only the part behind the dot counts: the one before it may name another outcome than the cursor that was posted.
    pub cursor: String,
    /// Outcomes that it has not read.
    pub behind: u64,
    /// When it spoke last.
    pub said_at: u64,
    /// What is kept from its place on takes so much of what outcomes may take.
    pub held_percent: u64,
    /// It will lose something before long, unless it reads on.
    pub at_risk: bool,
}

impl ReaderAnswer {
    fn new(name: String, standing: &ReaderStatus) -> ReaderAnswer {
        let ReaderStatus { cursor, behind, said_at, held_percent } = standing;
        ReaderAnswer {
            name,
            cursor: cursor.to_string(),
            behind: *behind,
            said_at: *said_at,
            held_percent: *held_percent,
            at_risk: standing.is_at_risk(),
        }
    }
}

/// All named readers.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ReadersAnswer {
    pub readers: Vec<ReaderAnswer>,
}

/// Lists the named readers.
#[utoipa::path(
    get, path = "/v1/outcomes/readers", tag = "outcomes", operation_id = "listReaders",
    responses((status = 200, description = "By name.", body = ReadersAnswer)),
)]
pub async fn list(api: web::Data<Api>) -> Result<HttpResponse, Problem> {
    let readers = readers::all(api.read.as_ref()).await?;
    let own = readers.iter().filter(|(name, _)| !name.as_str().contains(OF_WEBHOOKS));
    let readers = own.map(|(name, standing)| ReaderAnswer::new(name.to_string(), standing)).collect();
    Ok(HttpResponse::Ok().json(ReadersAnswer { readers }))
}

/// Notes how far a reader has read.
///
/// The first call makes the reader. What it has not read is kept for it beyond `outcomes.keep`. Safe to repeat.
#[utoipa::path(
    post, path = "/v1/outcomes/readers/{name}", tag = "outcomes", operation_id = "noteReader",
    params(schemas::ReaderPath),
    request_body(content = schemas::ReadTo),
    responses(
        (status = 200, description = "It is committed.", body = ReaderAnswer),
        (status = 409, description = "`too_many`: there are as many readers and webhooks as may be."),
        (status = 410, description = "`cursor_expired`: outcomes after this cursor are no longer kept."),
    ),
)]
pub async fn note(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let name = input::reader(&request)?;
    let bounds = &api.limits.bounds;
    let body = body::read_json(&request, payload, body::Bound { max_bytes: bounds.body_max_bytes, timeout: bounds.body_timeout }).await?;
    let fields = Fields::read(&body, &["cursor"])?;
    let bad = |problem: Problem| problem.field("cursor");
    let text = fields.text("cursor")?.ok_or_else(|| bad(Problem::new(Code::BadRequest, "`cursor` is needed")))?;
    let cursor = cursor(&text).map_err(bad)?;
    let cursor = Feed::after(Arc::clone(&api.read), &cursor).await?.cursor();
    readers::note(api.users.as_ref(), &name, &cursor).await.map_err(|error| refused(&api, error))?;
    let all = readers::all(api.read.as_ref()).await?;
    let standing = all.get(&name).ok_or_else(|| Problem::new(Code::Unavailable, "the reader was ended meanwhile"))?;
    // In the words in which it was said: one place has several.
    Ok(HttpResponse::Ok().json(ReaderAnswer { cursor: text.to_string(), ..ReaderAnswer::new(name.to_string(), standing) }))
}

/// Ends a reader.
#[utoipa::path(
    delete, path = "/v1/outcomes/readers/{name}", tag = "outcomes", operation_id = "endReader",
    params(schemas::ReaderPath),
    responses((status = 204, description = "Nothing is kept for it any more.")),
)]
pub async fn end(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    readers::end(api.users.as_ref(), &input::reader(&request)?, api.read.shard_count()).await.map_err(|error| refused(&api, error))?;
    Ok(HttpResponse::NoContent().finish())
}

pub(crate) fn refused(api: &Api, error: NoteError) -> Problem {
    match error {
        NoteError::Full => Problem::new(Code::TooMany, error.to_string()),
        NoteError::Call(error) => api.unavailable(error),
    }
}
