//! `GET /v1/campaigns/{id}/responses`: every response of every round, as NDJSON or CSV.

use std::collections::{BTreeMap, BTreeSet};

use actix_web::{HttpRequest, HttpResponse, web};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde::Serialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::interfaces::ReadError;
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::reply::State;
use crate::ledger::responses::Response;
use crate::ledger::responses::query::TimeRange;
use crate::ledger::responses::summary::ATTRIBUTES_MAX;
use crate::services::campaigns::{CampaignError, Campaigns, Responses, SummaryRequest};

use super::answer_table::ResponseColumns;
use super::campaigns::to_problem;
use super::delivery_responses::raw_json;
use crate::http::export::{self, Format, json};
use crate::http::problem::Problem;
use crate::http::request::input::{self, Query};
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::Api;

const LIMIT_MAX: u64 = 1_000;

/// One user's answers in one delivery of a campaign.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ResponseLine {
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
        }
    }
}

pub(super) fn empty_object() -> Box<RawValue> {
    RawValue::from_string("{}".to_owned()).expect("an empty object is valid JSON")
}

/// Export a campaign's responses
///
/// Returns one line for each delivery in which a user sent data, so a repeating campaign has one line per user and
/// round. The lines are unordered unless `limit` is given. Responses are kept until the campaign is deleted and
/// `outcomes.keep` has passed, or until the user is erased.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/responses", tag = "campaigns", operation_id = "campaignResponses",
    params(
        schemas::CampaignPath,
        schemas::TimeRangeQuery,
        ("limit" = Option<u64>, Query, description = "Return only this many of the newest responses, newest first.", minimum = 1, maximum = 1000),
    ),
    responses(
        (status = 200, description = "The responses, in the format selected by `Accept`.", content((ResponseLine = "application/x-ndjson"), (schemas::ResponseTable = "text/csv"))),
        (status = 404, description = "`not_found`: the campaign does not exist."),
    ),
)]
pub async fn list(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let permit = api.limits.feeds.enter()?;
    let id = input::campaign(&request)?;
    let query = Query::read(&request, &["from", "to", "limit"])?;
    let selection = Selection { id, range: query.time_range()?, format: Format::of(&request) };
    let mut response = selection.format.response("responses");
    if let Some(limit) = query.number("limit", 1..=LIMIT_MAX)? {
        let limit = usize::try_from(limit).expect("LIMIT_MAX fits");
        let body = export::scan(async { selection.newest(&campaigns, limit).await.map_err(|error| to_problem(&api, error)) }).await?;
        return Ok(response.body(body));
    }
    let (responses, columns) = export::scan(async { selection.open(&campaigns).await.map_err(|error| to_problem(&api, error)) }).await?;
    let header = columns.as_ref().map(ResponseColumns::header);
    let pages =
        stream::try_unfold(
            responses,
            |mut responses| async move { Ok::<_, ReadError>(responses.next().await?.map(|page| (page, responses))) },
        );
    let rows = pages.map_ok(move |page| match &columns {
        Some(columns) => columns.rows(&page),
        None => json::lines(page.iter().map(ResponseLine::from)),
    });
    Ok(export::streamed(response, stream::iter(header.map(Ok)).chain(rows), permit))
}

/// The responses that a request asks for.
struct Selection {
    id: EngagementId,
    range: TimeRange,
    format: Format,
}

impl Selection {
    /// Starts to read all responses. Also returns the columns if the format is CSV.
    async fn open(&self, campaigns: &Campaigns) -> Result<(Responses, Option<ResponseColumns>), CampaignError> {
        let campaign = campaigns.get(&self.id).await?.campaign;
        let columns = match self.format {
            Format::Ndjson => None,
            Format::Csv => {
                let summary = campaigns.summary(&campaign, SummaryRequest { range: self.range, ..SummaryRequest::default() }).await?;
                Some(ResponseColumns::new(&campaign.spec().engagement.payload, summary.tally.attributes))
            }
        };
        Ok((campaigns.responses(&campaign, self.range).await?, columns))
    }

    /// Encodes the newest responses.
    async fn newest(&self, campaigns: &Campaigns, limit: usize) -> Result<Bytes, CampaignError> {
        let campaign = campaigns.get(&self.id).await?.campaign;
        let newest = campaigns.newest(&campaign, self.range, limit).await?;
        Ok(match self.format {
            Format::Ndjson => json::lines(newest.iter().map(ResponseLine::from)),
            Format::Csv => {
                let columns = ResponseColumns::new(&campaign.spec().engagement.payload, attribute_names(&newest));
                [columns.header(), columns.rows(&newest)].concat().into()
            }
        })
    }
}

/// Returns the first [`ATTRIBUTES_MAX`] attribute names of the responses, in sort order.
fn attribute_names(responses: &[Response]) -> Vec<String> {
    let attributes = responses.iter().filter_map(|response| response.record.attributes.as_ref());
    let objects = attributes.filter_map(|json| serde_json::from_slice::<BTreeMap<String, IgnoredAny>>(&json.0).ok());
    let names: BTreeSet<String> = objects.flat_map(BTreeMap::into_keys).collect();
    names.into_iter().take(ATTRIBUTES_MAX).collect()
}
