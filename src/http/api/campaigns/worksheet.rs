//! The columns of a workbook of responses or answers: those of the CSV in words, with typed cells and a tour's stops.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::value::RawValue;

use super::answers;
use super::columns::QuestionColumns;
use super::spreadsheet::Heading;
use super::wording::{self, Wording};
use crate::http::export::workbook::Cell;
use crate::ledger::campaign::CampaignSpec;
use crate::ledger::campaign::revisions::Revision;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{UserId, VariantId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::responses::question_map::{Origin, QuestionMap};
use crate::ledger::responses::questions::QuestionKind;
use crate::ledger::responses::stops::STOPS_ANSWER;
use crate::ledger::responses::{Response, json};
use crate::protocol::kinds::{self, PAGE_ANSWER};
use crate::protocol::server_message;
use crate::services::campaigns::Answer;

enum Column {
    User,
    Time,
    /// `has_numbers` is set if the question asks for a number, which a client may send as a string.
    Question {
        name: String,
        has_numbers: bool,
    },
    /// What a tour recorded for the stop at this index.
    Stop {
        index: usize,
        title: String,
    },
    /// All data of a campaign without questions.
    Data,
    Status,
    Steps,
    /// Has the titles of the tour's stops.
    LastStop(Vec<String>),
    Variant,
    Attribute(String),
    Page,
}

/// The parts of a response or an answer that the columns show.
struct Row<'a> {
    user: &'a UserId,
    at: LedgerTime,
    state: State,
    step: u32,
    origin: &'a Origin,
    data: Option<&'a Payload>,
    variant: Option<&'a VariantId>,
    attributes: Option<&'a Payload>,
}

/// The layout of one export.
pub(super) struct Worksheet {
    columns: Vec<Column>,
    map: QuestionMap,
    wordings: BTreeMap<String, Wording>,
}

impl Worksheet {
    /// Returns the layout of `/responses`.
    pub(super) fn of_responses(
        questions: QuestionColumns,
        attributes: Vec<String>,
        spec: &CampaignSpec,
        revisions: &[Arc<Revision>],
    ) -> Worksheet {
        let wordings = wording::collect(&questions.map, revisions);
        let answers = answer_columns(&questions, &wordings, revisions);
        let mut columns = vec![Column::User, Column::Time];
        columns.extend(if answers.is_empty() { vec![Column::Data] } else { answers });
        columns.push(Column::Status);
        columns.extend((!spec.options.variants.is_empty()).then_some(Column::Variant));
        columns.extend(attributes.into_iter().map(Column::Attribute));
        columns.extend(questions.has_page.then_some(Column::Page));
        Worksheet { columns, map: questions.map, wordings }
    }

    /// Returns the layout of `/answers`, which also lists users who sent no data.
    pub(super) fn of_answers(questions: QuestionColumns, spec: &CampaignSpec, revisions: &[Arc<Revision>]) -> Worksheet {
        let wordings = wording::collect(&questions.map, revisions);
        let payload = wording::in_words(spec, &spec.engagement.payload);
        let stops = wording::stop_titles(&payload);
        let mut columns = vec![Column::User, Column::Time];
        columns.extend(answer_columns(&questions, &wordings, revisions));
        columns.extend((!kinds::is_built_in(&payload)).then_some(Column::Data));
        columns.extend([Column::Status, Column::Steps]);
        columns.extend((!stops.is_empty()).then_some(Column::LastStop(stops)));
        columns.extend(questions.has_page.then_some(Column::Page));
        Worksheet { columns, map: questions.map, wordings }
    }

    pub(super) fn headings(&self, included: &[&str]) -> Vec<String> {
        let own = self.columns.iter().map(|column| match column {
            Column::User => Heading::fixed("User"),
            Column::Time => Heading::fixed("Time (UTC)"),
            Column::Question { name, .. } => Heading::of_question(name, &self.wordings),
            Column::Stop { index, title } => Heading::fixed(&format!("{}. {title}", index + 1)),
            Column::Data => Heading::fixed("Answer"),
            Column::Status => Heading::fixed("Status"),
            Column::Steps => Heading::fixed("Finished steps"),
            Column::LastStop(_) => Heading::fixed("Last finished stop"),
            Column::Variant => Heading::fixed("Variant"),
            Column::Attribute(name) => Heading::of_attribute(name),
            Column::Page => Heading::fixed("Page"),
        });
        Heading::distinct(&own.chain(included.iter().map(|title| Heading::fixed(title))).collect::<Vec<_>>())
    }

    pub(super) fn response_row(&self, Response { key, record }: &Response) -> Vec<Cell> {
        self.cells(&Row {
            user: &key.user,
            at: record.at,
            state: record.state,
            step: record.step,
            origin: &record.into(),
            data: record.data.as_ref(),
            variant: record.variant.as_ref(),
            attributes: record.attributes.as_ref(),
        })
    }

    pub(super) fn answer_row(&self, Answer { user, step, what, data, at }: &Answer, origin: &Origin) -> Vec<Cell> {
        let state = answers::state(*what);
        self.cells(&Row { user, at: *at, state, step: *step, origin, data: data.as_ref(), variant: None, attributes: None })
    }

    fn cells(&self, row: &Row<'_>) -> Vec<Cell> {
        let data = row.data.map(|data| self.map.with_current_keys(row.origin, &data.0)).unwrap_or_default();
        let answers = json::fields(&data);
        let attributes = row.attributes.map(|attributes| json::fields(&attributes.0)).unwrap_or_default();
        let cell = |column: &Column| match column {
            Column::User => Some(Cell::text(row.user.as_str())),
            Column::Time => Some(Cell::Time(row.at.0)),
            Column::Question { name, has_numbers } => json::field(&answers, name).map(|answer| self.answer(name, *has_numbers, answer)),
            Column::Stop { index, .. } => stop_label(json::field(&answers, STOPS_ANSWER)?, *index).map(Cell::text),
            Column::Data => serde_json::from_slice(&data).ok().map(Cell::json),
            Column::Status => Some(Cell::Text(server_message::state(row.state).replace('_', " "))),
            Column::Steps => Some(Cell::Number(row.step.into())),
            Column::LastStop(titles) => titles.get(row.step.checked_sub(1)? as usize).map(|title| Cell::text(title)),
            Column::Variant => row.variant.map(|variant| Cell::text(variant.as_str())),
            Column::Attribute(name) => json::field(&attributes, name).map(Cell::json),
            Column::Page => json::field(&answers, PAGE_ANSWER).map(Cell::json),
        };
        self.columns.iter().map(|column| cell(column).unwrap_or_default()).collect()
    }

    fn answer(&self, name: &str, has_numbers: bool, answer: &RawValue) -> Cell {
        let labels = self.wordings.get(name).map(|wording| &wording.labels);
        match Cell::labelled(answer, |key| labels?.get(key).map(String::as_str)) {
            Cell::Text(text) if has_numbers => Cell::number_or_text(text),
            cell => cell,
        }
    }
}

/// Returns the columns of the questions and of the recorded stops.
fn answer_columns(questions: &QuestionColumns, wordings: &BTreeMap<String, Wording>, revisions: &[Arc<Revision>]) -> Vec<Column> {
    let can_be_answered = |name: &&String| match wordings.get(*name) {
        Some(wording) => !wording.is_grid_heading,
        // Every message has this name, even if it never had buttons.
        None => *name != "button" || questions.map.questions.iter().any(|question| question.key == "button"),
    };
    let has_numbers = |name: &str| {
        let kind = questions.map.questions.iter().find(|question| question.key == name).map(|question| &question.question.kind);
        matches!(kind, Some(QuestionKind::Text { accepts_numbers: true }))
    };
    let names = questions.names.iter().filter(can_be_answered);
    let stops = wording::recorded_stops(revisions).into_iter().enumerate();
    names
        .map(|name| Column::Question { name: name.clone(), has_numbers: has_numbers(name) })
        .chain(stops.map(|(index, title)| Column::Stop { index, title }))
        .collect()
}

/// A client can send any value for `stops`.
fn stop_label(stops: &RawValue, index: usize) -> Option<&'static str> {
    let stops: Vec<&RawValue> = serde_json::from_str(stops.get()).ok()?;
    match stops.get(index)?.get() {
        r#""seen""# => Some("Seen"),
        r#""missing""# => Some("Target missing"),
        r#""skipped""# => Some("Skipped"),
        _ => None,
    }
}
