//! `GET /v1/outcomes`: the outcome feed, as a page (NDJSON, JSON or CSV) with optional long polling, or as server-sent
//! events. Nothing is read ahead, so a slow reader's socket provides backpressure.

use std::sync::Arc;
use std::time::Duration;

use actix_web::body::MessageBody;
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::header::{CACHE_CONTROL, CONTENT_ENCODING};
use actix_web::middleware::Next;
use actix_web::{HttpRequest, HttpResponse, web};
use tokio::sync::watch;

use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind};
use crate::ledger::responses::feed::FeedKey;
use crate::protocol::api::cursor::Cursor;
use crate::protocol::code::Code;
use crate::services::outcome_feed::filter::Filter;
use crate::services::outcome_feed::pages::{Feed, FeedError, Page, READ_DELAY};
use crate::util::clock;

use super::delivery_responses::OutcomeLine;
use super::outcome_streams::{Begin, Columns, events, rows, table};
use super::readers::reader_name;
use crate::http::export::{self, json};
use crate::http::problem::Problem;
use crate::http::request::accept;
use crate::http::request::input::{self, Query};
use crate::http::spec::openapi::schemas::{OutcomeEvent, OutcomeTable};
use crate::http::state::Api;

/// The cursor to resume from. Sent even if the page is empty.
pub(crate) const CURSOR_HEADER: &str = "Engage-Cursor";
/// Set to `true` if more outcomes are available immediately.
pub(super) const MORE_HEADER: &str = "Engage-More";
const LIMIT: usize = 1_000;
const LIMIT_MAX: u64 = 10_000;
const WAIT_MAX: Duration = Duration::from_secs(60);
/// Limit on values per filter.
const FILTER_MAX: usize = 100;
/// How long a request scans for outcomes that match its filters.
const SEARCH_MAX: Duration = Duration::from_secs(5);

/// Read the outcome feed
///
/// Outcomes are delivered at least once and in order per user. Deduplicate them by the part of the cursor before the
/// dot. An outcome must match all given filters. `Accept` selects the format:
///
/// - `application/x-ndjson`: one page, with one outcome per line.
/// - `application/json`: one page as an object.
/// - `text/csv`: all outcomes that exist when the request starts, unless `limit` is given.
/// - `text/event-stream`: an open stream that supports `Last-Event-ID`. An event with an `id` and no data only advances
///   the cursor.
///
/// The `Engage-Cursor` header has the cursor to resume from, even if the page is empty. `Engage-More` indicates that
/// more outcomes are available immediately.
#[utoipa::path(
    get, path = "/v1/outcomes", tag = "outcomes", operation_id = "outcomes",
    params(
        ("after" = Option<String>, Query, description = "Cursor to read after. Defaults to the oldest retained outcome.", pattern = "^[0-9]+-[0-9]+[.][A-Za-z0-9_-]+$"),
        ("reader" = Option<String>, Query, description = "Start at the saved cursor of this named reader. Cannot be combined with `after`.", max_length = 64),
        ("limit" = Option<u64>, Query, description = "Maximum number of outcomes in the response. Defaults to 1000.", minimum = 1, maximum = 10000),
        ("wait" = Option<String>, Query, description = "How long to wait if no outcome is available, up to 60s.", example = "30s"),
        ("id" = Option<String>, Query, description = "Filter by engagement IDs, comma-separated."),
        ("campaign" = Option<String>, Query, description = "Filter by campaign IDs, comma-separated. A campaign's deliveries use the campaign's ID."),
        ("user" = Option<String>, Query, description = "Filter by user IDs, comma-separated."),
        ("outcome" = Option<String>, Query, description = "Filter by outcome types, comma-separated.", example = "completed,dismissed"),
        ("columns" = Option<String>, Query, description = "`variant` appends that column to the CSV.", pattern = "^variant$"),
        ("Last-Event-ID" = Option<String>, Header, description = "Cursor to resume server-sent events from. Takes precedence over `after`."),
    ),
    responses(
        (status = 200, description = "Outcomes, in the format selected by `Accept`.",
            headers(("Engage-Cursor" = String, description = "The cursor to resume from."), ("Engage-More" = String, description = "`true` if more outcomes are available immediately.")),
            content((OutcomeLine = "application/x-ndjson"), (OutcomePage = "application/json"), (OutcomeTable = "text/csv"), (OutcomeEvent = "text/event-stream"))),
        (status = 410, description = "`cursor_expired`: outcomes after this cursor are no longer retained. `oldest` is the cursor to resume from, and `gone` is the number of lost outcomes."),
    ),
)]
pub async fn outcomes(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let permit = api.limits.feeds.enter()?;
    let query = Query::read(&request, &["after", "reader", "limit", "wait", "id", "campaign", "user", "outcome", "columns"])?;
    let columns = match query.text("columns") {
        None => Columns::Standard,
        Some("variant") => Columns::WithVariant,
        Some(_) => return Err(input::bad("columns", "must be variant")),
    };
    let limit = query.number("limit", 1..=LIMIT_MAX)?.map(|limit| usize::try_from(limit).expect("LIMIT_MAX fits"));
    let wait = query.duration("wait", WAIT_MAX)?.unwrap_or_default();
    let filter = filter(&query)?;
    let form = form(&request);
    let last_event = request.headers().get("Last-Event-ID").filter(|_| form == FeedForm::Events).and_then(|value| value.to_str().ok());
    // Subscribe before the first read, so that no outcome is missed in between.
    let watcher = FeedWatcher { outcomes: api.read.outcomes_changed(), open: api.feeds_open() };
    // A browser reconnects to the original URL, so `Last-Event-ID` must override the query.
    let feed = match last_event {
        Some(last) => open(&api, Some(last), None).await?,
        None => open(&api, query.text("after"), query.text("reader")).await?,
    };
    let mut reading = ServedReader { feed, filter, watcher, limit: limit.unwrap_or(LIMIT), _permit: permit };
    match form {
        FeedForm::Events => return Ok(events(reading)),
        FeedForm::Table if limit.is_none() => {
            let newest = Feed::newest(Arc::clone(&api.read)).await?.cursor();
            return Ok(table(reading, &newest, columns));
        }
        FeedForm::Lines | FeedForm::Page | FeedForm::Table => {}
    }
    let page = reading.page(wait).await?;
    let cursor = reading.feed.cursor().to_string();
    let mut response = HttpResponse::Ok();
    response.insert_header((CACHE_CONTROL, "no-store")).insert_header((CURSOR_HEADER, cursor.as_str()));
    if page.has_more {
        response.insert_header((MORE_HEADER, "true"));
    }
    Ok(match form {
        FeedForm::Page => {
            let outcomes = page.outcomes.iter().map(|(cursor, outcome)| OutcomeLine::new(cursor.to_string(), outcome)).collect();
            response.content_type("application/json").body(json::line(&OutcomePage { outcomes, cursor, more: page.has_more }))
        }
        FeedForm::Table => response.content_type(export::table::CONTENT_TYPE).body(rows(&page.outcomes, Begin::Table, columns)),
        FeedForm::Lines | FeedForm::Events => response.content_type("application/x-ndjson").body(lines(&page.outcomes)),
    })
}

/// A page of outcomes.
#[derive(Clone, Debug, serde::Serialize, utoipa::ToSchema)]
pub(crate) struct OutcomePage<'a> {
    pub outcomes: Vec<OutcomeLine<'a>>,
    /// The cursor to resume from. Present even if the page is empty.
    pub cursor: String,
    /// Whether more outcomes are available immediately.
    pub more: bool,
}

async fn open(api: &Api, after: Option<&str>, reader: Option<&str>) -> Result<Feed, Problem> {
    let read = Arc::clone(&api.read);
    match (after, reader) {
        (None, None) => Ok(Feed::oldest(read).await?),
        (Some(after), None) => Ok(Feed::after(read, &cursor(after).map_err(|problem| problem.field("after"))?).await?),
        (None, Some(reader)) => {
            let bad = |must: String| Problem::new(Code::BadRequest, format!("the parameter `reader` {must}")).field("reader");
            Ok(Feed::of_reader(read, &reader_name(reader).map_err(bad)?).await?)
        }
        (Some(_), Some(_)) => {
            Err(Problem::new(Code::BadRequest, "`after` and `reader` cannot be combined; hint: remove one of them").field("reader"))
        }
    }
}

/// Parses a cursor from any cluster. [`Feed::after`] rejects a foreign cursor and reports where to resume.
pub(crate) fn cursor(text: &str) -> Result<Cursor, Problem> {
    Cursor::of_any_cluster(text).map_err(|error| Problem::new(Code::BadRequest, error.to_string()))
}

impl From<FeedError> for Problem {
    fn from(error: FeedError) -> Problem {
        match error {
            FeedError::Read(error) => Problem::from(error),
            FeedError::Expired(expired) => {
                Problem::new(Code::CursorExpired, expired.to_string()).with("oldest", expired.oldest.to_string()).with("gone", expired.gone)
            }
        }
    }
}

fn filter(query: &Query) -> Result<Filter, Problem> {
    let outcome = |text: &str| OutcomeKind::ALL.iter().find(|what| what.as_str() == text).copied().ok_or_else(|| unknown_outcome(text));
    let ids = |name: &str| parse_list(query, name, |text| EngagementId::parse(text).map_err(|error| format!("is not an id: {error}")));
    Ok(Filter {
        ids: ids("id")?,
        campaigns: ids("campaign")?,
        users: parse_list(query, "user", |text| UserId::parse(text).map_err(|error| format!("is not an id: {error}")))?,
        outcomes: parse_list(query, "outcome", outcome)?,
    })
}

/// Returns the error text for an unknown outcome type.
pub(crate) fn unknown_outcome(text: &str) -> String {
    let known: Vec<&str> = OutcomeKind::ALL.iter().map(|what| what.as_str()).collect();
    format!("contains the unknown outcome {text:?}; hint: use one of {}", known.join(", "))
}

fn parse_list<T>(query: &Query, name: &str, parse: impl Fn(&str) -> Result<T, String>) -> Result<Vec<T>, Problem> {
    let bad = |must: String| Problem::new(Code::BadRequest, format!("the parameter `{name}` {must}")).field(name);
    let Some(text) = query.text(name) else { return Ok(Vec::new()) };
    if text.split(',').count() > FILTER_MAX {
        return Err(bad(format!("must have at most {FILTER_MAX} values")));
    }
    text.split(',').map(|word| parse(word.trim()).map_err(bad)).collect()
}

/// Response format.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FeedForm {
    /// One page of NDJSON.
    Lines,
    /// An open stream of server-sent events.
    Events,
    /// A page as one JSON object.
    Page,
    /// CSV.
    Table,
}

const LINES: &str = "application/x-ndjson";
const FORMS: [(&str, FeedForm); 4] = [
    (LINES, FeedForm::Lines),
    ("text/event-stream", FeedForm::Events),
    ("application/json", FeedForm::Page),
    ("text/csv", FeedForm::Table),
];

/// Selects the format. NDJSON wins a tie with JSON or CSV, because many HTTP libraries list JSON in `Accept` by
/// default.
fn form(request: &HttpRequest) -> FeedForm {
    let form = accept::choose(request, &FORMS);
    let of_form = |(name, its): &(&str, FeedForm)| (*its == form).then(|| accept::quality(request, name));
    let is_chosen = form == FeedForm::Events || FORMS.iter().find_map(of_form) > Some(accept::quality(request, LINES));
    if is_chosen { form } else { FeedForm::Lines }
}

/// Signals when the feed should be read again.
pub(crate) struct FeedWatcher {
    pub outcomes: watch::Receiver<u64>,
    open: watch::Receiver<bool>,
}

/// Why a wait ended.
#[derive(PartialEq, Eq)]
pub(crate) enum WakeReason {
    /// New outcomes may be available.
    News,
    /// The wait timed out.
    TimeUp,
    /// The node is shutting down.
    Closing,
}

impl FeedWatcher {
    pub fn is_closing(&self) -> bool {
        !*self.open.borrow()
    }

    /// Waits for new outcomes for up to `longest`. After a change it waits briefly, to batch closely spaced outcomes.
    pub async fn wait(&mut self, longest: Duration) -> WakeReason {
        let woken = tokio::select! {
            biased;
            _ = self.open.wait_for(|open| !open) => WakeReason::Closing,
            changed = self.outcomes.changed() => if changed.is_ok() { WakeReason::News } else { WakeReason::Closing },
            () = tokio::time::sleep(longest) => WakeReason::TimeUp,
        };
        if woken == WakeReason::News {
            tokio::time::sleep(READ_DELAY).await;
        }
        woken
    }
}

/// State of one feed request.
pub(crate) struct ServedReader {
    pub feed: Feed,
    pub filter: Filter,
    pub watcher: FeedWatcher,
    pub limit: usize,
    _permit: crate::http::middleware::limits::Permit,
}

impl ServedReader {
    /// Returns the next page, waiting up to `wait` for a non-empty one.
    async fn page(&mut self, wait: Duration) -> Result<Page, Problem> {
        let started = clock::monotonic();
        loop {
            self.watcher.outcomes.mark_unchanged();
            let page = self.feed.page(self.limit, &self.filter).await?;
            let passed = clock::monotonic().saturating_duration_since(started);
            let left = wait.saturating_sub(passed);
            let should_continue = page.outcomes.is_empty()
                && if page.has_more {
                    passed < SEARCH_MAX.max(wait)
                } else {
                    !left.is_zero() && self.watcher.wait(left).await == WakeReason::News
                };
            if !should_continue {
                return Ok(page);
            }
        }
    }
}

fn lines(page: &[(Cursor, Outcome)]) -> String {
    let mut body = String::with_capacity(page.len() * 256);
    for (cursor, outcome) in page {
        body.push_str(&json_line(cursor, outcome));
        body.push('\n');
    }
    body
}

/// Removes `Content-Encoding: identity`, which event streams and workbooks set only to bypass the compression middleware.
pub(crate) async fn without_identity<B>(request: ServiceRequest, next: Next<B>) -> Result<ServiceResponse<B>, actix_web::Error>
where
    B: MessageBody + 'static,
{
    let mut response = next.call(request).await?;
    if response.headers().get(CONTENT_ENCODING).is_some_and(|encoding| encoding == "identity") {
        response.headers_mut().remove(CONTENT_ENCODING);
    }
    Ok(response)
}

/// Encodes an outcome as a single line of JSON.
#[must_use]
pub(crate) fn json_line(cursor: &Cursor, outcome: &Outcome) -> String {
    json::line(&OutcomeLine::new(cursor.to_string(), outcome))
}

/// An outcome in a webhook's message.
#[derive(serde::Serialize)]
struct WebhookLine<'a> {
    #[serde(flatten)]
    outcome: OutcomeLine<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
}

/// Like [`json_line`], with the key of the outcome's response in the feed of changes.
#[must_use]
pub(crate) fn webhook_line(cursor: &Cursor, outcome: &Outcome, key: Option<FeedKey>) -> String {
    json::line(&WebhookLine { outcome: OutcomeLine::new(cursor.to_string(), outcome), key: key.map(|key| key.to_string()) })
}
