//! `GET /v1/campaigns/{id}/responses`: the responses of every round, as NDJSON, CSV or a workbook.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use actix_web::{HttpRequest, HttpResponse, HttpResponseBuilder, web};
use bytes::Bytes;
use futures_util::stream::LocalBoxStream;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde::Serialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};
use utoipa::ToSchema;

use crate::interfaces::ReadError;
use crate::ledger::campaign::Campaign;
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::responses::Response;
use crate::ledger::responses::filter::{ANSWER_PREFIX, ResponseFilter};
use crate::ledger::responses::summary::{ATTRIBUTES_MAX, PageCursor};
use crate::ledger::responses::topics::BY_TOPIC;
use crate::protocol::api::targeting;
use crate::protocol::kinds::PAGE_ANSWER;
use crate::protocol::kinds::words::{items, plain};
use crate::services::campaigns::{Campaigns, Page, Selection};
use crate::services::merges::Merges;
use crate::util::clock;

use super::columns::{QuestionColumns, ResponseColumns, has_recorded_page};
use super::included::{Column, Included};
use super::spreadsheet::Spreadsheet;
use super::to_problem;
use super::worksheet::Worksheet;
use crate::http::api::delivery_responses::raw_json;
use crate::http::api::topics;
use crate::http::export::table::{self, Cell};
use crate::http::export::{self, Format, json, workbook};
use crate::http::middleware::limits::Permit;
use crate::http::middleware::{audit, warnings};
use crate::http::problem::Problem;
use crate::http::request::input::{self, Query};
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::Api;

const LIMIT_MAX: u64 = 1_000;
const CURSOR_HEADER: &str = "engage-cursor";

type Pages = LocalBoxStream<'static, Result<Vec<Response>, ReadError>>;

/// One user's answers in one delivery of a campaign.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ResponseLine {
    #[schema(value_type = String)]
    pub user: UserId,
    /// The delivery's window. Each round has its own.
    pub window: String,
    #[schema(schema_with = enums::state)]
    pub state: State,
    /// The highest completed step.
    pub step: u32,
    /// The user's answers.
    #[schema(schema_with = enums::any_json)]
    pub data: Option<Box<RawValue>>,
    #[schema(schema_with = enums::attributes)]
    pub attributes: Box<RawValue>,
    /// The campaign revision at which the answered engagement last changed. `null` if the response predates the
    /// response store and its revision is unknown.
    pub revision: Option<u64>,
    /// When the response began.
    pub started_at: u64,
    /// When the last answer was confirmed.
    pub at: u64,
    /// Present if the answers arrived after the delivery had settled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub late: Option<bool>,
    /// Present if this response is unfinished, and another one of the same person counts instead. Also present for
    /// the sample user once there is a real response. Summaries omit it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub duplicate: Option<bool>,
    /// The user's variant. Present if the campaign has variants.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
    /// The topics of the response's comments. Present with `include=topics`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<String>>)]
    pub topics: Option<Value>,
    /// The user's current `name` attribute, or `null`. Present with `include=name`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<Value>,
    /// The user's current `email` attribute, or `null`. Present with `include=email`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub email: Option<Value>,
}

impl ResponseLine {
    fn with(mut self, columns: &[Column], values: Vec<Value>) -> ResponseLine {
        for (column, value) in columns.iter().zip(values) {
            match column {
                Column::Topics => self.topics = Some(value),
                Column::Name => self.name = Some(value),
                Column::Email => self.email = Some(value),
            }
        }
        self
    }
}

impl From<&Response> for ResponseLine {
    fn from(Response { key, record }: &Response) -> ResponseLine {
        ResponseLine {
            user: key.user.clone(),
            window: key.window.to_string(),
            state: record.state,
            step: record.step,
            data: record.data.as_ref().and_then(raw_json),
            attributes: record.attributes.as_ref().and_then(raw_json).unwrap_or_else(empty_object),
            revision: (record.revision > 0).then_some(record.revision),
            started_at: record.started_at.0,
            at: record.at.0,
            late: record.is_late.then_some(true),
            duplicate: record.is_superseded.then_some(true),
            variant: record.variant.as_ref().map(ToString::to_string),
            topics: None,
            name: None,
            email: None,
        }
    }
}

/// The layouts of an export as text.
enum Layout {
    Lines,
    Fields(ResponseColumns),
    Words(Spreadsheet),
}

impl Layout {
    fn header(&self, included: &Included) -> Option<Bytes> {
        let columns = included.columns.iter().copied();
        match self {
            Layout::Lines => None,
            Layout::Fields(fields) => Some(fields.header(&Vec::from_iter(columns.map(Column::name)))),
            Layout::Words(sheet) => Some(sheet.header(&Vec::from_iter(columns.map(Column::title)))),
        }
    }

    async fn rows(&self, responses: &[Response], included: &Included) -> Result<Bytes, ReadError> {
        // Only a row that marks a duplicate may hold one.
        let has_flags = matches!(self, Layout::Lines | Layout::Fields(ResponseColumns { has_flags: true, .. }));
        let rows =
            responses.iter().zip(included.values(responses).await?).filter(|(response, _)| has_flags || !response.record.is_superseded);
        let cell = |value: Value| Cell::text(&items(&value).iter().map(plain).collect::<Vec<_>>().join(", "));
        let join = |row: Vec<Cell>, values: Vec<Value>| row.into_iter().chain(values.into_iter().map(cell));
        Ok(match self {
            Layout::Lines => json::lines(rows.map(|(response, values)| ResponseLine::from(response).with(&included.columns, values))),
            Layout::Fields(fields) => table::encode(rows.map(|(response, values)| join(fields.row(&included.redact(response)), values))),
            Layout::Words(sheet) => table::encode(rows.map(|(response, values)| join(sheet.row(response), values))),
        })
    }
}

pub(crate) fn empty_object() -> Box<RawValue> {
    RawValue::from_string("{}".to_owned()).expect("an empty object is valid JSON")
}

/// Export a campaign's responses
///
/// Returns one line for each delivery in which a user sent data, so a repeating campaign has one line per user and
/// round. The lines are unordered unless `limit` asks for a page. Responses are kept until the campaign is deleted and
/// `outcomes.keep` has passed, or until the user is erased.
///
/// Closing a survey without a new answer does not change `at`. Use the same filters for every page. A response that
/// changes in the meantime moves to the first page.
///
/// `columns=words` has UTC times and a byte order mark. Questions and choices have their newest
/// title or label, and placeholders have their fallback. An ID appears only if no stored revision has its text. The
/// title of a removed question ends in `(removed)`. Equal titles get a suffix, such as `(question 2)` or `(attribute)`.
///
/// A workbook has the columns of `columns=words`, without the headings of grids, and with one for each recorded stop
/// of a tour.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/responses", tag = "campaigns", operation_id = "campaignResponses",
    params(
        schemas::CampaignPath,
        schemas::TimeRangeQuery,
        ("limit" = Option<u64>, Query, description = "Return only this many of the newest responses, newest first.", minimum = 1, maximum = 1000),
        ("after" = Option<String>, Query, description = "The `Engage-Cursor` of the previous page. Requires `limit`.", max_length = 64),
        ("changed_since" = Option<i64>, Query, description = "Include only responses that changed in any way at this time or later, in milliseconds since the Unix epoch. Removed responses are not reported.", minimum = 0, maximum = 9_007_199_254_740_991_i64),
        ("columns" = Option<String>, Query, description = "`flags` appends `late` and `duplicate` to the CSV, which otherwise omits duplicates. `words` returns a CSV for spreadsheets, with titles, labels and readable times. A workbook rejects `flags`.", pattern = "^(flags|words)$"),
        ("include" = Option<String>, Query, description = "Appends any of `topics`, `name` and `email`, separated by commas. The last two are the user's current attributes, and give even a first page an audit entry. A CSV or a workbook has the recorded attributes `name` and `email` only if they are listed. `columns=words` then omits the headings of grids, and has no column for topics while the team has none.", pattern = "^(topics|name|email)(,(topics|name|email))*$"),
    ),
    responses(
        (status = 200, description = "The responses, in the format selected by `Accept`.", content((ResponseLine = "application/x-ndjson"), (schemas::ResponseTable = "text/csv"), (schemas::Workbook = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")),
            headers(("Engage-Cursor" = String, description = "The `after` of the next page. Missing on the last page."))),
        (status = 404, description = "`not_found`: the campaign does not exist."),
    ),
)]
pub(crate) async fn list(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let permit = api.limits.feeds.enter()?;
    let query = Query::read(&request, &["from", "to", "match", "limit", "after", "changed_since", "columns", "include"])?;
    let include = Column::read(&query)?;
    let changed_since = query.time("changed_since")?;
    let layout = query.text("columns");
    if layout.is_some_and(|layout| !["flags", "words"].contains(&layout)) {
        return Err(input::bad("columns", "must be flags or words"));
    }
    let (limit, after, format) =
        (query.number("limit", 1..=LIMIT_MAX)?, query.text("after").map(parse_cursor).transpose()?, Format::of(&request));
    if format == Format::Workbook && layout == Some("flags") {
        return Err(input::bad("columns", "cannot be flags for a workbook, which omits duplicates; hint: send `Accept: text/csv`"));
    }
    if after.is_some() && limit.is_none() {
        return Err(input::bad("after", "requires `limit`; hint: repeat the parameters of the previous page"));
    }
    let (campaign, all) = select(&api, &campaigns, &request, &query, None).await?;
    let selection = Selection { changed_since, ..all.clone() };
    let is_table = format != Format::Ndjson;
    let revisions = if is_table { campaigns.revisions(&campaign).await? } else { Vec::new() };
    // Without `include`, a CSV keeps the columns of earlier releases.
    let keeps_headings = include.is_empty();
    let is_for_people = format == Format::Workbook || (format == Format::Csv && layout == Some("words"));
    let included = Included::new(&api, include, all.map.clone(), is_for_people).await?;
    if included.has_contacts() {
        audit::set_action(&request, "campaign.export");
    }
    let failed = |error| to_problem(&api, error);
    let mut response = format.response("responses");
    let mut attributes = Vec::new();
    let mut pages: Pages = if let Some(limit) = limit {
        let limit = usize::try_from(limit).expect("LIMIT_MAX fits");
        let Page { responses, next } = export::scan(async { campaigns.page(&selection, after, limit).await.map_err(failed) }).await?;
        if let Some(PageCursor { at, key_hash }) = next {
            response.insert_header((CURSOR_HEADER, format!("{}-{key_hash:016x}", at.0)));
        }
        if is_table {
            attributes = attribute_names(&responses);
        }
        stream::iter([Ok(responses)]).boxed_local()
    } else {
        if is_table {
            // The changed rows get the same columns as a full export.
            let tally = export::scan(async { campaigns.summary(&all, None, None).await.map_err(failed) }).await?;
            attributes.extend(tally.attributes);
        }
        let source = campaigns.responses(selection).await.map_err(failed)?;
        stream::try_unfold(source, |mut source| async move { Ok(source.next().await?.map(|page| (page, source))) }).boxed_local()
    };
    attributes.retain(|attribute| included.allows(attribute));
    let questions = || QuestionColumns {
        has_page: has_recorded_page(&revisions),
        ..QuestionColumns::new(&campaign.spec().engagement.payload, all.map.clone())
    };
    let layout = match format {
        Format::Ndjson => Layout::Lines,
        Format::Csv if is_for_people => {
            let sheet = Spreadsheet::new(questions(), attributes, campaign.spec(), &revisions);
            Layout::Words(if keeps_headings { sheet } else { sheet.without_grid_headings() })
        }
        Format::Csv => {
            let mut columns = ResponseColumns::new(questions(), attributes, &campaign.spec().options.variants);
            columns.has_flags = layout == Some("flags");
            Layout::Fields(columns)
        }
        Format::Workbook => {
            let sheet = Worksheet::of_responses(questions(), attributes, campaign.spec(), &revisions);
            return respond_with_workbook(response, sheet, included, pages, permit).await;
        }
    };
    let header = layout.header(&included);
    if limit.is_some() {
        let responses = pages.try_next().await?.unwrap_or_default();
        return Ok(response.body([header.unwrap_or_default(), layout.rows(&responses, &included).await?].concat()));
    }
    let rows = stream::try_unfold((pages, layout, included), |(mut pages, layout, included)| async move {
        let Some(page) = pages.try_next().await? else { return Ok::<_, ReadError>(None) };
        Ok(Some((layout.rows(&page, &included).await?, (pages, layout, included))))
    });
    Ok(export::streamed(response, stream::iter(header.map(Ok)).chain(rows), permit))
}

async fn respond_with_workbook(
    response: HttpResponseBuilder,
    sheet: Worksheet,
    included: Included,
    pages: Pages,
    permit: Permit,
) -> Result<HttpResponse, Problem> {
    let headings = sheet.headings(&Vec::from_iter(included.columns.iter().copied().map(Column::title)));
    let rows = stream::try_unfold((pages, Arc::new(sheet), included), |(mut pages, sheet, included)| async move {
        let Some(mut page) = pages.try_next().await? else { return Ok::<_, ReadError>(None) };
        page.retain(|response| !response.record.is_superseded);
        let values = included.values(&page).await?;
        let page_sheet = Arc::clone(&sheet);
        let rows = page.into_iter().zip(values).map(move |(response, values)| {
            let cell = |value: &Value| workbook::Cell::json(&to_raw_value(value).expect("JSON values always serialize"));
            page_sheet.response_row(&response).into_iter().chain(values.iter().map(cell)).collect::<Vec<_>>()
        });
        Ok(Some((rows, (pages, sheet, included))))
    });
    workbook::streamed(response, "Responses", headings, rows, permit).await
}

/// Returns the campaign in the path, and the responses that `from`, `to` and `match` select. `by` is the
/// name by which they will be grouped.
pub(super) async fn select(
    api: &Api,
    campaigns: &Campaigns,
    request: &HttpRequest,
    query: &Query,
    by: Option<&str>,
) -> Result<(Arc<Campaign>, Selection), Problem> {
    let (id, range) = (input::campaign(request)?, query.time_range()?);
    let condition = query.text("match").map(targeting::condition_parameter).transpose()?;
    let campaign = campaigns.settings(&id).await.map_err(|error| to_problem(api, error))?;
    // Results should not count a person twice while the owner has yet to mark a merged ID's response.
    if let Some(merges) = request.app_data::<web::Data<Merges>>() {
        merges.mark_duplicates(|_| true).await;
    }
    campaigns.exclude_sample_responses(&campaign).await.map_err(|error| to_problem(api, error))?;
    let mut map = campaigns.question_map(&campaign).await?;
    if by == Some(BY_TOPIC) || condition.as_ref().is_some_and(|condition| condition.names().contains(BY_TOPIC)) {
        let (_, topics) = topics::load(api).await?;
        if topics.is_empty() {
            warnings::warn_in_header(request, "the team has no topics; hint: define them with PUT /v1/topics".to_owned());
        }
        map.topics = Some(topics.try_into().map_err(|_| ReadError)?);
    }
    if let Some(condition) = condition.as_ref().filter(|_| !map.questions.is_empty()) {
        let known = QuestionColumns::new(&campaign.spec().engagement.payload, map.clone()).names;
        let mut questions = condition.names().into_iter().filter_map(|name| name.strip_prefix(ANSWER_PREFIX));
        if let Some(unknown) = questions.find(|name| *name != PAGE_ANSWER && !known.iter().any(|known| known == name)) {
            warnings::warn_in_header(request, format!("`match` names `{ANSWER_PREFIX}{unknown}`, but the campaign has no such question"));
        }
    }
    let filter = condition.map(|condition| ResponseFilter::new(condition, LedgerTime(clock::cluster_ms())));
    Ok((Arc::clone(&campaign), Selection { campaign: campaign.number, map, range, filter, changed_since: None }))
}

fn parse_cursor(text: &str) -> Result<PageCursor, Problem> {
    let parts = text.split_once('-').filter(|(_, hash)| hash.len() == 16);
    let cursor =
        parts.and_then(|(at, hash)| Some(PageCursor { at: LedgerTime(at.parse().ok()?), key_hash: u64::from_str_radix(hash, 16).ok()? }));
    cursor.ok_or_else(|| input::bad("after", "is not a cursor; hint: use the `Engage-Cursor` header of the previous page"))
}

/// Returns the first [`ATTRIBUTES_MAX`] attribute names of the responses, in sort order.
fn attribute_names(responses: &[Response]) -> Vec<String> {
    let attributes = responses.iter().filter_map(|response| response.record.attributes.as_ref());
    let objects = attributes.filter_map(|json| serde_json::from_slice::<BTreeMap<String, IgnoredAny>>(&json.0).ok());
    let names: BTreeSet<String> = objects.flat_map(BTreeMap::into_keys).collect();
    names.into_iter().take(ATTRIBUTES_MAX).collect()
}
