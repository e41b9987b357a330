//! `GET /v1/campaigns/{id}/answers`: one line per user, as NDJSON or CSV. The response is streamed because there can be
//! millions of lines.

use actix_web::http::header::{CACHE_CONTROL, CONTENT_DISPOSITION};
use actix_web::{HttpRequest, HttpResponse, web};
use bytes::Bytes;
use futures_util::stream;
use serde::Serialize;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::campaigns::{Answer, Answers, Campaigns};
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::State;
use crate::ledger::outcomes::outcome::OutcomeKind;

use super::answer_table::Columns;
use super::campaigns::refused;
use super::delivery_responses::raw_json;
use super::outcome_streams::{Begin, TABLE_TYPE, in_one_line};
use crate::http::problem::Problem;
use crate::http::request::input::Query;
use crate::http::request::{accept, input};
use crate::http::spec::openapi::schemas;
use crate::http::spec::openapi::words;
use crate::http::state::Api;

/// One user's answers.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AnswerLine<'a> {
    #[schema(value_type = String)]
    pub user: &'a UserId,
    /// The highest completed step.
    pub step: u32,
    #[schema(schema_with = words::state)]
    pub state: State,
    /// The user's latest answers.
    #[schema(schema_with = words::any_json)]
    pub data: Option<Box<RawValue>>,
    pub at: u64,
}

/// Answers as CSV, with a header row.
#[derive(ToSchema)]
#[schema(value_type = String)]
pub struct AnswerTable(#[expect(dead_code, reason = "only used to generate the schema")] String);

/// Response format.
#[derive(Clone, Copy, PartialEq, Eq)]
enum AnswerForm {
    Lines,
    Table,
}

const FORMS: [(&str, AnswerForm); 2] = [("application/x-ndjson", AnswerForm::Lines), ("text/csv", AnswerForm::Table)];

const COLUMNS: &str = "columns";

/// Export a campaign's answers
///
/// Returns one line with the latest data for each user who answered. If a user is asked again and sends no data, the
/// earlier line is kept. Answers are available for as long as the campaign can be read.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/answers", tag = "campaigns", operation_id = "campaignAnswers",
    params(schemas::CampaignPath, schemas::AnswersQuery),
    responses(
        (status = 200, description = "The answers, in the format selected by `Accept`.", content((AnswerLine = "application/x-ndjson"), (AnswerTable = "text/csv"))),
        (status = 404, description = "`not_found`: the campaign does not exist."),
    ),
)]
pub async fn answers(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let permit = api.limits.feeds.enter()?;
    let id = input::campaign(&request)?;
    let has_questions = match Query::read_some(&request, &[COLUMNS])?.text(COLUMNS) {
        None | Some("fields") => false,
        Some("questions") => true,
        Some(_) => return Err(input::bad(COLUMNS, "must be fields or questions")),
    };
    let view = campaigns.get(&id).await.map_err(|error| refused(&api, error))?;
    let form = accept::choose(request.headers(), &FORMS);
    let encoder = match form {
        AnswerForm::Lines => AnswerEncoder::Lines,
        AnswerForm::Table if has_questions => AnswerEncoder::Table(Columns::of(&view.campaign.wanted.engagement.payload)),
        AnswerForm::Table => AnswerEncoder::Table(Columns::Fields),
    };
    let answers = campaigns.answers(view.campaign);
    let chunks = stream::try_unfold((answers, encoder, Begin::Table, permit), move |(mut answers, encoder, begin, permit)| async move {
        // An error aborts the connection, so that a partial response cannot be mistaken for a complete one.
        let next = next(&mut answers, &encoder, begin).await?;
        Ok::<_, crate::ports::ReadError>(next.map(|chunk| (chunk, (answers, encoder, Begin::Rows, permit))))
    });
    let mut answer = HttpResponse::Ok();
    answer.insert_header((CACHE_CONTROL, "no-store"));
    if form == AnswerForm::Table {
        answer.content_type(TABLE_TYPE).insert_header((CONTENT_DISPOSITION, "attachment; filename=\"answers.csv\""));
    } else {
        answer.content_type("application/x-ndjson");
    }
    Ok(answer.streaming(Box::pin(chunks)))
}

enum AnswerEncoder {
    Lines,
    Table(Columns),
}

async fn next(answers: &mut Answers, encoder: &AnswerEncoder, begin: Begin) -> Result<Option<Bytes>, crate::ports::ReadError> {
    let more = answers.next().await?;
    Ok(match (encoder, more) {
        // A table without answers still has a header row.
        (AnswerEncoder::Table(columns), None) if begin == Begin::Table => Some(columns.table(&[], begin)),
        (_, None) => None,
        (AnswerEncoder::Table(columns), Some(answers)) => Some(columns.table(&answers, begin)),
        (AnswerEncoder::Lines, Some(answers)) => Some(answers.iter().map(line).collect::<String>().into()),
    })
}

fn line(answer: &Answer) -> String {
    let Answer { user, step, what, data, at } = answer;
    let line = AnswerLine { user, step: *step, state: state(*what), data: data.as_ref().and_then(raw_json), at: at.0 };
    in_one_line(serde_json::to_string(&line).expect("strings and numbers always serialize")) + "\n"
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
