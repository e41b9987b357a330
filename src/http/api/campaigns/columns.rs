//! The CSV columns of a campaign's answers and responses.

use std::sync::Arc;

use bytes::Bytes;

use crate::ledger::campaign::experiment::Variant;
use crate::ledger::campaign::revisions::Revision;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::VariantId;
use crate::ledger::responses::question_map::{Origin, QuestionMap};
use crate::ledger::responses::{Response, ResponseRecord};
use crate::protocol::kinds;
use crate::protocol::server_message;
use crate::services::campaigns::Answer;

use super::answers::state;
use crate::http::export::table::{self, Cell};

const ATTRIBUTE_PREFIX: &str = "attributes.";

/// One column for each question that a campaign has had.
pub(crate) struct QuestionColumns {
    /// The current questions come first.
    pub names: Vec<String>,
    pub map: QuestionMap,
    /// Whether `$page` has a column. It is the table's last, because imports rely on the positions of the others.
    pub has_page: bool,
}

/// Returns whether any of the revisions records the page of a response.
pub(super) fn has_recorded_page(revisions: &[Arc<Revision>]) -> bool {
    revisions.iter().any(|revision| revision.spec.payloads().any(kinds::records_page))
}

impl QuestionColumns {
    pub(crate) fn new(Payload(payload): &Payload, map: QuestionMap) -> QuestionColumns {
        let mut names = serde_json::from_slice(payload).map_or_else(|_| Vec::new(), |payload| kinds::answer_names(&payload));
        // Add the columns that only variants have or that edits have removed, including the text of a removed `other` choice.
        for question in &map.questions {
            let other = question.labels.iter().any(|label| label.key == "other").then(|| format!("{}.other", question.question.id));
            let is_apart = question.is_removed || question.key != question.question.id;
            let is_former = is_apart || question.labels.iter().any(|label| label.key == "other" && label.is_removed);
            for name in std::iter::once(question.key.clone()).chain(other).filter(|_| is_former) {
                names.extend((!names.contains(&name)).then_some(name));
            }
        }
        QuestionColumns { names, map, has_page: false }
    }

    fn page_name(&self) -> Option<&'static str> {
        self.has_page.then_some(kinds::PAGE_ANSWER)
    }

    fn page_cell(&self, data: &[u8]) -> Vec<Cell> {
        if self.has_page { Cell::fields(data, &[kinds::PAGE_ANSWER.to_owned()]) } else { Vec::new() }
    }

    fn cells(&self, origin: &Origin, data: &[u8]) -> Vec<Cell> {
        Cell::fields(&self.map.with_current_keys(origin, data), &self.names)
    }
}

/// The columns of `/answers`.
pub(crate) enum AnswerColumns {
    /// The same fields as the JSON format, in the same order.
    Fields,
    /// One column per question, followed by all answers as JSON, as they were sent.
    Questions(QuestionColumns),
}

impl AnswerColumns {
    /// Returns the layout with one column per question, or [`AnswerColumns::Fields`] if there are no questions.
    pub(crate) fn of(questions: QuestionColumns) -> AnswerColumns {
        if questions.names.is_empty() { AnswerColumns::Fields } else { AnswerColumns::Questions(questions) }
    }

    /// Encodes the header row.
    pub(crate) fn header(&self) -> Bytes {
        match self {
            AnswerColumns::Fields => table::encode([["user", "step", "state", "data", "at"].map(Cell::text)]),
            AnswerColumns::Questions(questions) => {
                header(&["user", "step", "state", "at"], &questions.names, &[], &[&["data"], questions.page_name().as_slice()].concat())
            }
        }
    }

    /// Encodes one row per answer.
    pub(crate) fn rows(&self, answers: &[(Answer, Origin)]) -> Bytes {
        table::encode(answers.iter().map(|answer| self.row(answer)))
    }

    fn row(&self, (Answer { user, step, what, data, at }, origin): &(Answer, Origin)) -> Vec<Cell> {
        let data = json_of(data.as_ref());
        let mut row = vec![Cell::text(user.as_str()), Cell::number(*step), Cell::text(server_message::state(state(*what)))];
        match self {
            AnswerColumns::Fields => row.extend([Cell::json(data), Cell::number(at.0)]),
            AnswerColumns::Questions(questions) => {
                row.push(Cell::number(at.0));
                row.extend(questions.cells(origin, data));
                row.push(Cell::json(data));
                row.extend(questions.page_cell(data));
            }
        }
        row
    }
}

/// The columns of `/responses`. The JSON columns at the end preserve the values that have no column of their own.
pub(crate) struct ResponseColumns {
    questions: QuestionColumns,
    attributes: Vec<String>,
    has_variants: bool,
    /// Whether to append `late` and `duplicate`. They are optional, because imports rely on the number of columns.
    pub has_flags: bool,
}

impl ResponseColumns {
    /// Returns the layout with one column per question, one per attribute, and `variant` if there are variants.
    pub(crate) fn new(questions: QuestionColumns, attributes: impl IntoIterator<Item = String>, variants: &[Variant]) -> ResponseColumns {
        ResponseColumns { questions, attributes: attributes.into_iter().collect(), has_variants: !variants.is_empty(), has_flags: false }
    }

    /// Encodes the header row.
    pub(crate) fn header(&self, included: &[&str]) -> Bytes {
        let mut first = vec!["user", "window", "state", "step", "revision", "started_at", "at"];
        first.extend(self.has_variants.then_some("variant"));
        let last: &[&str] = if self.has_flags { &["data", "attributes", "late", "duplicate"] } else { &["data", "attributes"] };
        header(&first, &self.questions.names, &self.attributes, &[last, self.questions.page_name().as_slice(), included].concat())
    }

    pub(crate) fn row(&self, Response { key, record }: &Response) -> Vec<Cell> {
        let ResponseRecord { state, step, revision, started_at, at, .. } = *record;
        let data = json_of(record.data.as_ref());
        let attributes: &[u8] = if record.attributes.is_some() { json_of(record.attributes.as_ref()) } else { b"{}" };
        let mut row = vec![
            Cell::text(key.user.as_str()),
            Cell::text(&key.window.to_string()),
            Cell::text(server_message::state(state)),
            Cell::number(step),
            if revision == 0 { Cell::default() } else { Cell::number(revision) },
            Cell::number(started_at.0),
            Cell::number(at.0),
        ];
        row.extend(self.has_variants.then(|| Cell::text(record.variant.as_ref().map_or("", VariantId::as_str))));
        row.extend(self.questions.cells(&record.into(), data));
        row.extend(Cell::fields(attributes, &self.attributes));
        row.extend([Cell::json(data), Cell::json(attributes)]);
        if self.has_flags {
            row.extend([record.is_late, record.is_superseded].map(|flag| Cell::text(&flag.to_string())));
        }
        row.extend(self.questions.page_cell(data));
        row
    }
}

fn json_of(payload: Option<&Payload>) -> &[u8] {
    payload.map(|Payload(json)| &json[..]).unwrap_or_default()
}

/// Encodes a header row. A question whose name collides with another column gets the prefix `data.`.
fn header(first: &[&str], questions: &[String], attributes: &[String], last: &[&str]) -> Bytes {
    let attributes: Vec<String> = attributes.iter().map(|name| format!("{ATTRIBUTE_PREFIX}{name}")).collect();
    let is_taken = |name: &String| first.contains(&name.as_str()) || last.contains(&name.as_str()) || attributes.contains(name);
    let mut row: Vec<Cell> = first.iter().copied().map(Cell::text).collect();
    row.extend(questions.iter().map(|name| if is_taken(name) { Cell::text(&format!("data.{name}")) } else { Cell::text(name) }));
    row.extend(attributes.iter().map(|name| Cell::text(name)));
    row.extend(last.iter().copied().map(Cell::text));
    table::encode([row])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::model::ids::UserId;
    use crate::ledger::model::reply::State;
    use crate::ledger::model::time::LedgerTime;
    use crate::ledger::responses::ResponseKey;

    fn payload(json: &'static str) -> Payload {
        Payload(Bytes::from_static(json.as_bytes()))
    }

    #[test]
    fn response_has_a_column_per_question_and_attribute() {
        let survey = payload(r#"{"kind":"survey","questions":[{"id":"delta","type":"text"},{"id":"window","type":"text"}]}"#);
        let columns =
            ResponseColumns::new(QuestionColumns::new(&survey, QuestionMap::default()), ["a;=1".to_owned(), "plan".to_owned()], &[]);
        let header = "user,window,state,step,revision,started_at,at,delta,data.window,$lang,\"attributes.a;'=1\",attributes.plan,data,attributes\r\n";
        assert_eq!(columns.header(&[]), header);
        let key = ResponseKey { campaign: 1, user: UserId::parse("-5").unwrap(), window: "w1".parse().unwrap() };
        let record = ResponseRecord {
            state: State::Completed,
            step: 2,
            data: Some(payload(r#"{"delta":-5}"#)),
            attributes: Some(payload(r#"{"plan":"=pro"}"#)),
            revision: 0,
            started_at: LedgerTime(10),
            at: LedgerTime(20),
            changed_at: LedgerTime(30),
            is_superseded: false,
            is_late: false,
            variant: None,
            sequence: 0,
        };
        let row = r#"'-5,w1,completed,2,,10,20,-5,,,,'=pro,"{""delta"":-5}","{""plan"":""=pro""}""#;
        assert_eq!(table::encode([columns.row(&Response { key, record })]), format!("{row}\r\n"));
    }
}
