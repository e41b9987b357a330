//! `GET /v1/responses/changes`: the feed that keeps a copy of all responses equal to the store.

use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::responses::feed::FeedChange;
use crate::protocol::code::Code;
use crate::services::campaigns::Campaigns;
use crate::services::response_feed::{self, ChangeCursor, ChangesError};
use crate::util::clock;

use super::campaigns::responses::ResponseLine;
use super::campaigns::to_problem;
use super::outcomes::{CURSOR_HEADER, MORE_HEADER};
use crate::http::export::{Format, json};
use crate::http::middleware::audit;
use crate::http::problem::Problem;
use crate::http::request::accept;
use crate::http::request::input::{self, Query};
use crate::http::state::Api;

const LIMIT: u64 = 1_000;
const LIMIT_MAX: u64 = 10_000;

/// `put`: store `response` under `key`. `delete`: remove `key`, if you have it.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ChangeKind {
    Put,
    Delete,
}

/// A change to a copy of the responses.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ChangeLine {
    pub change: ChangeKind,
    /// Identifies the response. It is opaque, and reveals nothing about the user.
    pub key: String,
    /// The campaign's ID. Present in a `put`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub campaign: Option<String>,
    /// The row of an export. Present in a `put`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub response: Option<ResponseLine>,
}

/// A page of changes.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ResponseChangePage {
    pub changes: Vec<ChangeLine>,
    /// The cursor to resume from. Present even if the page is empty.
    pub cursor: String,
    /// Whether more changes are available immediately.
    pub more: bool,
}

impl From<&FeedChange> for ChangeLine {
    fn from(change: &FeedChange) -> ChangeLine {
        match change {
            FeedChange::Put { key, campaign, response } => ChangeLine {
                change: ChangeKind::Put,
                key: key.to_string(),
                campaign: Some(campaign.to_string()),
                response: Some(ResponseLine::from(&**response)),
            },
            FeedChange::Delete { key } => ChangeLine { change: ChangeKind::Delete, key: key.to_string(), campaign: None, response: None },
        }
    }
}

impl From<ChangesError> for Problem {
    fn from(error: ChangesError) -> Problem {
        match error {
            ChangesError::Read(error) => Problem::from(error),
            ChangesError::Expired => Problem::new(Code::CursorExpired, error.to_string()),
        }
    }
}

/// Read the changes to all responses
///
/// Returns one page, with one change per line. Applying the lines in order gives exactly the stored responses of all
/// campaigns. Without `after`, the feed starts with every stored response. A response that has changed several times
/// since the cursor appears once.
///
/// Store `Engage-Cursor` together with the page, even if the page is empty, and continue while `Engage-More` is `true`.
#[utoipa::path(
    get, path = "/v1/responses/changes", tag = "campaigns", operation_id = "responseChanges",
    params(
        ("after" = Option<String>, Query, description = "The `Engage-Cursor` of the previous page. It is valid for 30 days.", pattern = "^[A-Za-z0-9_-]+$"),
        ("limit" = Option<u64>, Query, description = "Maximum number of changes in the response. Defaults to 1000.", minimum = 1, maximum = 10000),
    ),
    responses(
        (status = 200, description = "The next changes, as lines, or as one object if `Accept` prefers JSON.", content((ChangeLine = "application/x-ndjson"), (ResponseChangePage = "application/json")),
            headers(("Engage-Cursor" = String, description = "The cursor to resume from."), ("Engage-More" = String, description = "`true` if more changes are available immediately."))),
        (status = 410, description = "`cursor_expired`: the cursor is too old, or is from before a restore or a rollback of all disks. Delete your copy, and start again without `after`."),
    ),
)]
pub(crate) async fn list(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let _permit = api.limits.feeds.enter()?;
    let query = Query::read(&request, &["after", "limit"])?;
    let limit = usize::try_from(query.number("limit", 1..=LIMIT_MAX)?.unwrap_or(LIMIT)).expect("LIMIT_MAX fits");
    let after = query.text("after").map(parse_cursor).transpose()?;
    if after.is_none() {
        audit::set_action(&request, "campaign.export");
    }
    api.require(Version::RESPONSE_CHANGES).await?;
    campaigns.exclude_all_sample_responses().await.map_err(|error| to_problem(&api, error))?;
    let page = response_feed::page(api.read.as_ref(), after, limit, LedgerTime(clock::cluster_ms())).await?;
    let mut response = Format::Ndjson.response("changes");
    response.insert_header((CURSOR_HEADER, page.cursor.to_string()));
    if page.has_more {
        response.insert_header((MORE_HEADER, "true"));
    }
    let changes = page.changes.iter().map(ChangeLine::from);
    // Lines win a tie, because many HTTP libraries list JSON in `Accept` by default.
    if accept::quality(&request, "application/json") > accept::quality(&request, "application/x-ndjson") {
        let body = ResponseChangePage { changes: changes.collect(), cursor: page.cursor.to_string(), more: page.has_more };
        return Ok(response.content_type("application/json").body(json::line(&body)));
    }
    Ok(response.body(json::lines(changes)))
}

fn parse_cursor(text: &str) -> Result<ChangeCursor, Problem> {
    ChangeCursor::parse(text)
        .ok_or_else(|| input::bad("after", "is not a cursor; hint: use the `Engage-Cursor` header of the previous page"))
}
