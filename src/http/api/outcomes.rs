//! `GET /v1/outcomes`: the feed as a page of lines, of JSON or as a table, with a long poll; or as server-sent events, for as long as the reader stays. A reader that is
//! slow is held back by its own socket: nothing is read ahead for it.

use std::sync::Arc;
use std::time::Duration;

use actix_web::body::MessageBody;
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::header::{CACHE_CONTROL, CONTENT_ENCODING};
use actix_web::middleware::Next;
use actix_web::{HttpRequest, HttpResponse, web};
use tokio::sync::watch;

use crate::clock;
use crate::feed::filter::Filter;
use crate::feed::pages::{Feed, FeedError, GATHER, Page};
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::outcomes::outcome::{Outcome, OutcomeKind};
use crate::protocol::api::cursor::Cursor;
use crate::protocol::code::Code;

use super::delivery_responses::OutcomeLine;
use super::outcome_streams::{events, in_one_line, table};
use super::readers::reader_name;
use crate::http::problem::Problem;
use crate::http::request::accept;
use crate::http::request::input::Query;
use crate::http::spec::openapi::schemas::{OutcomeEvent, OutcomeTable};
use crate::http::state::Api;

/// Where to go on from, also when there was nothing.
pub(crate) const CURSOR_HEADER: &str = "Engage-Cursor";
/// `true`: there is more to read at once.
const MORE_HEADER: &str = "Engage-More";
const LIMIT: usize = 1_000;
const LIMIT_MAX: u64 = 10_000;
const WAIT_MAX: Duration = Duration::from_secs(60);
/// Most words of one filter.
const FILTER_MAX: usize = 100;
/// How long an answer looks for outcomes that are wanted among others.
const SEARCH_MAX: Duration = Duration::from_secs(5);

/// What became of deliveries.
///
/// In order per user, at least once; the part of a cursor before its dot serves to deduplicate. `Accept` says in which form: newline-delimited JSON, one page of JSON,
/// CSV (all there is when it begins, unless `limit` is given), or server-sent events (the feed stays open, and `Last-Event-ID` is honoured; an `id` without data says how far it has looked). The header `Engage-Cursor` says where to go on from, also when there
/// was nothing, and `Engage-More` whether there is more to read at once. Of several filters, an outcome fits all.
#[utoipa::path(
    get, path = "/v1/outcomes", tag = "outcomes", operation_id = "outcomes",
    params(
        ("after" = Option<String>, Query, description = "A cursor; from the oldest outcomes kept when left out.", pattern = "^[0-9]+-[0-9]+[.][A-Za-z0-9_-]+$"),
        ("reader" = Option<String>, Query, description = "A named reader, instead of `after`: from where it said last that it was."),
        ("limit" = Option<u64>, Query, description = "Most outcomes of the answer; 1000 when left out.", minimum = 1, maximum = 10000),
        ("wait" = Option<String>, Query, description = "How long to wait for an outcome when there is none, up to 60s.", example = "30s"),
        ("id" = Option<String>, Query, description = "Only of these engagements, comma-separated."),
        ("campaign" = Option<String>, Query, description = "Only of these campaigns, comma-separated; their deliveries bear their ids."),
        ("user" = Option<String>, Query, description = "Only of these users, comma-separated."),
        ("outcome" = Option<String>, Query, description = "Only these outcomes, comma-separated.", example = "completed,dismissed"),
        ("Last-Event-ID" = Option<String>, Header, description = "A cursor, for server-sent events; wins over `after`."),
    ),
    responses(
        (status = 200, description = "Outcomes, in the form that was asked for.",
            headers(("Engage-Cursor" = String, description = "Where to go on from."), ("Engage-More" = String, description = "`true`: there is more to read at once.")),
            content((OutcomeLine = "application/x-ndjson"), (OutcomePage = "application/json"), (OutcomeTable = "text/csv"), (OutcomeEvent = "text/event-stream"))),
        (status = 410, description = "`cursor_expired`: outcomes after this cursor are no longer kept. `oldest` is the cursor to go on from, `gone` how many are lost."),
    ),
)]
pub async fn outcomes(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let place = api.limits.feeds.enter()?;
    let query = Query::read(&request, &["after", "reader", "limit", "wait", "id", "campaign", "user", "outcome"])?;
    let limit = query.number("limit", 1..=LIMIT_MAX)?.map(|limit| usize::try_from(limit).expect("LIMIT_MAX fits"));
    let wait = query.duration("wait", WAIT_MAX)?.unwrap_or_default();
    let filter = filter(&query)?;
    let form = form(&request);
    let last_event = request.headers().get("Last-Event-ID").filter(|_| form == FeedForm::Events).and_then(|value| value.to_str().ok());
    // Subscribed before the first read, so that no outcome falls between the two.
    let news = FeedWatcher { outcomes: api.read.outcomes_changed(), open: api.feeds_open() };
    // A browser comes back with the address that it began with, and with the last event that it had.
    let feed = match last_event {
        Some(last) => open(&api, Some(last), None).await?,
        None => open(&api, query.text("after"), query.text("reader")).await?,
    };
    let mut reading = ServedReader { feed, filter, news, limit: limit.unwrap_or(LIMIT), _place: place };
    match form {
        FeedForm::Events => return Ok(events(reading)),
        FeedForm::Table if limit.is_none() => {
            let newest = Feed::newest(Arc::clone(&api.read)).await?.cursor();
            return Ok(table(reading, &newest));
        }
        FeedForm::Lines | FeedForm::Page | FeedForm::Table => {}
    }
    let page = reading.page(wait).await?;
    let cursor = reading.feed.cursor().to_string();
    let mut answer = HttpResponse::Ok();
    answer.insert_header((CACHE_CONTROL, "no-store")).insert_header((CURSOR_HEADER, cursor.as_str()));
    if page.has_more {
        answer.insert_header((MORE_HEADER, "true"));
    }
    Ok(match form {
        FeedForm::Page => {
            let outcomes = page.outcomes.iter().map(|(cursor, outcome)| OutcomeLine::new(cursor.to_string(), outcome)).collect();
            answer.json(OutcomePage { outcomes, cursor, more: page.has_more })
        }
        FeedForm::Table => answer
            .content_type(super::outcome_streams::TABLE_TYPE)
            .body(super::outcome_streams::rows(&page.outcomes, super::outcome_streams::Begin::Table)),
        FeedForm::Lines | FeedForm::Events => answer.content_type("application/x-ndjson").body(lines(&page.outcomes)),
    })
}

/// A page of outcomes.
#[derive(Clone, Debug, serde::Serialize, utoipa::ToSchema)]
pub struct OutcomePage<'a> {
    pub outcomes: Vec<OutcomeLine<'a>>,
    /// Where to go on from, also when there was nothing.
    pub cursor: String,
    /// There is more to read at once.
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
            Err(Problem::new(Code::BadRequest, "`after` and `reader` both say where to begin; hint: leave one out").field("reader"))
        }
    }
}

/// Reads a cursor. Whether it is of this cluster, [`Feed::after`] says: whoever brings another one is told where to go on from.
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
    let outcome = |text: &str| OutcomeKind::ALL.iter().find(|what| what.as_str() == text).copied().ok_or_else(|| what_there_is(text));
    let ids = |name: &str| words(query, name, |text| EngagementId::parse(text).map_err(|error| format!("is not an id: {error}")));
    Ok(Filter {
        ids: ids("id")?,
        campaigns: ids("campaign")?,
        users: words(query, "user", |text| UserId::parse(text).map_err(|error| format!("is not an id: {error}")))?,
        outcomes: words(query, "outcome", outcome)?,
    })
}

/// What to say to a word that is no outcome.
pub(crate) fn what_there_is(text: &str) -> String {
    let known: Vec<&str> = OutcomeKind::ALL.iter().map(|what| what.as_str()).collect();
    format!("holds {text:?}, which is no outcome; hint: {}", known.join(", "))
}

fn words<T>(query: &Query, name: &str, parse: impl Fn(&str) -> Result<T, String>) -> Result<Vec<T>, Problem> {
    let bad = |must: String| Problem::new(Code::BadRequest, format!("the parameter `{name}` {must}")).field(name);
    let Some(text) = query.text(name) else { return Ok(Vec::new()) };
    if text.split(',').count() > FILTER_MAX {
        return Err(bad(format!("may name up to {FILTER_MAX}")));
    }
    text.split(',').map(|word| parse(word.trim()).map_err(bad)).collect()
}

/// In which form the feed is read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FeedForm {
    /// A page of lines.
    Lines,
    /// Events, for as long as the reader stays.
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

/// Lines where they are wanted as much as anything: many libraries ask for JSON before all else, whatever they can read.
fn form(request: &HttpRequest) -> FeedForm {
    let form = accept::choose(request.headers(), &FORMS);
    let of_form = |(name, its): &(&str, FeedForm)| (*its == form).then(|| accept::weight(request.headers(), name));
    let weight = FORMS.iter().find_map(of_form).unwrap_or(0);
    let is_chosen = form == FeedForm::Events || weight > accept::weight(request.headers(), LINES);
    if is_chosen { form } else { FeedForm::Lines }
}

/// Tells when it is worth reading again.
pub(crate) struct FeedWatcher {
    pub outcomes: watch::Receiver<u64>,
    open: watch::Receiver<bool>,
}

/// Why a wait ended.
#[derive(PartialEq, Eq)]
pub(crate) enum WakeReason {
    /// There may be outcomes.
    News,
    /// Nothing came in that time.
    TimeUp,
    /// Feeds are to end: the node stops.
    Closing,
}

impl FeedWatcher {
    pub fn is_closing(&self) -> bool {
        !*self.open.borrow()
    }

    /// Waits until it is worth reading: where something happened, a moment longer, for what comes with it.
    pub async fn wait(&mut self, longest: Duration) -> WakeReason {
        let woken = tokio::select! {
            biased;
            _ = self.open.wait_for(|open| !open) => WakeReason::Closing,
            changed = self.outcomes.changed() => if changed.is_ok() { WakeReason::News } else { WakeReason::Closing },
            () = tokio::time::sleep(longest) => WakeReason::TimeUp,
        };
        if woken == WakeReason::News {
            tokio::time::sleep(GATHER).await;
        }
        woken
    }
}

/// A reader that is being served.
pub(crate) struct ServedReader {
    pub feed: Feed,
    pub filter: Filter,
    pub news: FeedWatcher,
    pub limit: usize,
    _place: crate::http::middleware::limits::Permit,
}

impl ServedReader {
    /// The next page; waits for one that is not empty.
    async fn page(&mut self, wait: Duration) -> Result<Page, Problem> {
        let started = clock::monotonic();
        loop {
            self.news.outcomes.mark_unchanged();
            let page = self.feed.page(self.limit, &self.filter).await?;
            let passed = clock::monotonic().saturating_duration_since(started);
            let left = wait.saturating_sub(passed);
            let goes_on = page.outcomes.is_empty()
                && if page.has_more {
                    passed < SEARCH_MAX.max(wait)
                } else {
                    !left.is_zero() && self.news.wait(left).await == WakeReason::News
                };
            if !goes_on {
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

/// Takes away the header by which the streams say that they are not to be compressed: it is for the layer below alone.
pub async fn without_identity<B>(request: ServiceRequest, next: Next<B>) -> Result<ServiceResponse<B>, actix_web::Error>
where
    B: MessageBody + 'static,
{
    let mut response = next.call(request).await?;
    if response.headers().get(CONTENT_ENCODING).is_some_and(|encoding| encoding == "identity") {
        response.headers_mut().remove(CONTENT_ENCODING);
    }
    Ok(response)
}

/// An outcome as JSON.
#[must_use]
pub fn json_line(cursor: &Cursor, outcome: &Outcome) -> String {
    let line = serde_json::to_string(&OutcomeLine::new(cursor.to_string(), outcome)).expect("a line is made of texts and numbers");
    in_one_line(line)
}
