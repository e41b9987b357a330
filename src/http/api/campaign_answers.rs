//! `GET /v1/campaigns/{id}/answers`: what people have answered, a line for each, as JSON or as a table. It comes as it is read, since there may be millions.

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

/// What one person has answered.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct AnswerLine<'a> {
    #[schema(value_type = String)]
    pub user: &'a UserId,
    /// The highest step that is done.
    pub step: u32,
    #[schema(schema_with = words::state)]
    pub state: State,
    /// All that was answered, as it stood last.
    #[schema(schema_with = words::any_json)]
    pub data: Option<Box<RawValue>>,
    pub at: u64,
}

/// Answers as CSV, after a line with the names of the columns.
#[derive(ToSchema)]
#[schema(value_type = String)]
pub struct AnswerTable(#[expect(dead_code, reason = "it describes, and is not made")] String);

/// In which form answers are read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum AnswerForm {
    Lines,
    Table,
}

const FORMS: [(&str, AnswerForm); 2] = [("application/x-ndjson", AnswerForm::Lines), ("text/csv", AnswerForm::Table)];

const COLUMNS: &str = "columns";

/// Tells what people have answered.
///
/// One line for each person who has, with the newest data: who is asked again and gives none keeps the line of before. For as long as the campaign can be read.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/answers", tag = "campaigns", operation_id = "campaignAnswers",
    params(schemas::CampaignPath, schemas::AnswersQuery),
    responses(
        (status = 200, description = "In the form that was asked for.", content((AnswerLine = "application/x-ndjson"), (AnswerTable = "text/csv"))),
        (status = 404, description = "`not_found`: there is no campaign of that id."),
    ),
)]
pub async fn answers(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let place = api.limits.feeds.enter()?;
    let id = input::campaign(&request)?;
    let has_questions = match Query::read_some(&request, &[COLUMNS])?.text(COLUMNS) {
        None | Some("fields") => false,
        Some("questions") => true,
        Some(_) => return Err(input::bad(COLUMNS, "must be fields or questions")),
    };
    let view = campaigns.get(&id).await.map_err(|error| refused(&api, error))?;
    let form = accept::choose(request.headers(), &FORMS);
    let worded = match form {
        AnswerForm::Lines => AnswerEncoder::Lines,
        AnswerForm::Table if has_questions => AnswerEncoder::Table(Columns::of(&view.campaign.wanted.engagement.payload)),
        AnswerForm::Table => AnswerEncoder::Table(Columns::Fields),
    };
    let answers = campaigns.answers(view.campaign);
    let chunks = stream::try_unfold((answers, worded, Begin::Table, place), move |(mut answers, worded, begin, place)| async move {
        // An error cuts the connection, so that nobody takes what came for the whole.
        let next = next(&mut answers, &worded, begin).await?;
        Ok::<_, crate::ports::ReadError>(next.map(|chunk| (chunk, (answers, worded, Begin::GoOn, place))))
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

/// What answers are made into.
enum AnswerEncoder {
    Lines,
    Table(Columns),
}

async fn next(answers: &mut Answers, worded: &AnswerEncoder, begin: Begin) -> Result<Option<Bytes>, crate::ports::ReadError> {
    let more = answers.next().await?;
    Ok(match (worded, more) {
        // Without an answer, a table still has its head.
        (AnswerEncoder::Table(columns), None) if begin == Begin::Table => Some(columns.table(&[], begin)),
        (_, None) => None,
        (AnswerEncoder::Table(columns), Some(answers)) => Some(columns.table(&answers, begin)),
        (AnswerEncoder::Lines, Some(answers)) => Some(answers.iter().map(line).collect::<String>().into()),
    })
}

fn line(answer: &Answer) -> String {
    let Answer { user, step, what, data, at } = answer;
    let line = AnswerLine { user, step: *step, state: state(*what), data: data.as_ref().and_then(raw_json), at: at.0 };
    in_one_line(serde_json::to_string(&line).expect("a line is made of texts and numbers")) + "\n"
}

/// The state of a delivery after this was the last that happened to it.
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
