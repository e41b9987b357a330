//! `GET /v1/campaigns/{id}/answers`: one line per user, as NDJSON, CSV or a workbook. The response is streamed because
//! there can be millions of lines.

use std::sync::Arc;

use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use serde::Serialize;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::interfaces::ReadError;
use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::revisions::Revision;
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::State;
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::services::campaigns::{Answer, Campaigns};

use super::columns::{AnswerColumns, QuestionColumns, has_recorded_page};
use super::to_problem;
use super::worksheet::Worksheet;
use crate::http::api::delivery_responses::raw_json;
use crate::http::export::{self, Format, json, workbook};
use crate::http::problem::Problem;
use crate::http::request::input::{self, Query};
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::Api;

/// One user's answers.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct AnswerLine<'a> {
    #[schema(value_type = String)]
    pub user: &'a UserId,
    /// The highest completed step.
    pub step: u32,
    #[schema(schema_with = enums::state)]
    pub state: State,
    /// The user's latest answers.
    #[schema(schema_with = enums::any_json)]
    pub data: Option<Box<RawValue>>,
    pub at: u64,
}

/// Answers as CSV, with a header row.
#[derive(ToSchema)]
#[schema(value_type = String)]
pub(crate) struct AnswerTable(#[expect(dead_code, reason = "only used to generate the schema")] String);

const COLUMNS: &str = "columns";

/// Export a campaign's answers
///
/// Returns one line with the latest data for each user who answered. If a user is asked again and sends no data, the
/// earlier line is kept. Answers are available for as long as the campaign can be read.
///
/// A user has a line after finishing a step, completing or dismissing. For tours and messages without buttons, lines
/// without data come from the outcome feed and share its retention.
/// Duplicates are omitted, except for a `withdrawn` one whose ID has no other response.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/answers", tag = "campaigns", operation_id = "campaignAnswers",
    params(schemas::CampaignPath, schemas::AnswersQuery),
    responses(
        (status = 200, description = "The answers, in the format selected by `Accept`.", content((AnswerLine = "application/x-ndjson"), (AnswerTable = "text/csv"), (schemas::Workbook = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"))),
        (status = 404, description = "`not_found`: the campaign does not exist."),
    ),
)]
pub(crate) async fn answers(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let permit = api.limits.feeds.enter()?;
    let id = input::campaign(&request)?;
    let has_questions = match Query::read_some(&request, &[COLUMNS])?.text(COLUMNS) {
        None | Some("fields") => false,
        Some("questions") => true,
        Some(_) => return Err(input::bad(COLUMNS, "must be fields or questions")),
    };
    let campaign = campaigns.settings(&id).await.map_err(|error| to_problem(&api, error))?;
    campaigns.exclude_sample_responses(&campaign).await.map_err(|error| to_problem(&api, error))?;
    let format = Format::of(&request);
    let pages = stream::try_unfold(campaigns.answers(Arc::clone(&campaign)), |mut source| async move {
        Ok::<_, ReadError>(source.next_with_origins().await?.map(|page| (page, source)))
    });
    let columns = match format {
        Format::Ndjson => None,
        Format::Csv if has_questions => {
            Some(AnswerColumns::of(question_columns(&campaigns, &campaign, &campaigns.revisions(&campaign).await?).await?))
        }
        Format::Csv => Some(AnswerColumns::Fields),
        Format::Workbook => {
            let revisions = campaigns.revisions(&campaign).await?;
            let questions = question_columns(&campaigns, &campaign, &revisions).await?;
            let sheet = Arc::new(Worksheet::of_answers(questions, campaign.spec(), &revisions));
            let headings = sheet.headings(&[]);
            let rows = pages.map_ok(move |page| {
                let sheet = Arc::clone(&sheet);
                page.into_iter().map(move |(answer, origin)| sheet.answer_row(&answer, &origin))
            });
            return workbook::streamed(format.response("answers"), "Answers", headings, rows, permit).await;
        }
    };
    let header = columns.as_ref().map(AnswerColumns::header);
    let rows = pages.map_ok(move |page| match &columns {
        Some(columns) => columns.rows(&page),
        None => json::lines(page.iter().map(|(answer, _)| line(answer))),
    });
    Ok(export::streamed(format.response("answers"), stream::iter(header.map(Ok)).chain(rows), permit))
}

async fn question_columns(campaigns: &Campaigns, campaign: &Campaign, revisions: &[Arc<Revision>]) -> Result<QuestionColumns, Problem> {
    let columns = QuestionColumns::new(&campaign.spec().engagement.payload, campaigns.question_map(campaign).await?);
    Ok(QuestionColumns { has_page: has_recorded_page(revisions), ..columns })
}

fn line(Answer { user, step, what, data, at }: &Answer) -> AnswerLine<'_> {
    AnswerLine { user, step: *step, state: state(*what), data: data.as_ref().and_then(raw_json), at: at.0 }
}

/// Returns the state of a delivery whose latest outcome is `what`.
pub(crate) fn state(what: OutcomeKind) -> State {
    match what {
        OutcomeKind::Completed => State::Completed,
        OutcomeKind::Dismissed => State::Dismissed,
        OutcomeKind::Expired => State::Expired,
        OutcomeKind::Withdrawn => State::Withdrawn,
        OutcomeKind::Dropped => State::Dropped,
        _ => State::InProgress,
    }
}
