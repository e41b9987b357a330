//! Encodes campaign answers as CSV, with one row per user and optionally one column per survey question.

use bytes::Bytes;
use serde_json::Value;

use crate::campaigns::Answer;
use crate::ledger::model::engagement::Payload;
use crate::protocol::kinds;
use crate::protocol::server_message;

use super::campaign_answers::state;
use super::outcome_streams::{Begin, cell};

/// Columns that every table has.
const USER_COLUMNS: [&str; 3] = ["user", "step", "state"];
const DATA: &str = "data";
const AT: &str = "at";

/// Column layout of the table.
pub(crate) enum Columns {
    /// The same fields as the JSON format, in the same order.
    Fields,
    /// One column per question, followed by all answers as JSON. The JSON column preserves answers to questions that an
    /// edit has removed.
    Questions(Vec<String>),
}

impl Columns {
    /// Returns the layout with one column per question, or [`Columns::Fields`] if the payload has no questions.
    pub(crate) fn of(Payload(payload): &Payload) -> Columns {
        let names = serde_json::from_slice(payload).map_or_else(|_| Vec::new(), |payload| kinds::answer_names(&payload));
        if names.is_empty() { Columns::Fields } else { Columns::Questions(names) }
    }

    /// Returns the header row. A question whose name collides with a fixed column gets the prefix `data.`.
    fn head(&self) -> Vec<String> {
        let fixed = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        match self {
            Columns::Fields => [fixed(&USER_COLUMNS), fixed(&[DATA, AT])].concat(),
            Columns::Questions(names) => {
                let is_taken = |name: &String| USER_COLUMNS.contains(&name.as_str()) || [DATA, AT].contains(&name.as_str());
                let names = names.iter().map(|name| if is_taken(name) { format!("{DATA}.{name}") } else { name.clone() });
                [fixed(&USER_COLUMNS), fixed(&[AT]), names.collect(), fixed(&[DATA])].concat()
            }
        }
    }

    fn row(&self, Answer { user, step, what, data, at }: &Answer) -> Vec<String> {
        let user_cells = vec![cell(user.as_str()), step.to_string(), server_message::state(state(*what)).to_owned()];
        let all = data.as_ref().map(|Payload(data)| cell(&String::from_utf8_lossy(data))).unwrap_or_default();
        let at = at.0.to_string();
        match self {
            Columns::Fields => [user_cells, vec![all, at]].concat(),
            Columns::Questions(names) => {
                let data: Option<Value> = data.as_ref().and_then(|Payload(data)| serde_json::from_slice(data).ok());
                let own = names.iter().map(|name| data.as_ref().and_then(|data| data.get(name)).map(words).unwrap_or_default());
                [user_cells, vec![at], own.collect(), vec![all]].concat()
            }
        }
    }

    /// Encodes one row per answer, preceded by the header row if this is the first chunk.
    pub(crate) fn table(&self, answers: &[Answer], begin: Begin) -> Bytes {
        let mut table = csv::WriterBuilder::new().terminator(csv::Terminator::CRLF).from_writer(Vec::with_capacity(answers.len() * 96));
        let head = (begin == Begin::Table).then(|| self.head());
        for row in head.into_iter().chain(answers.iter().map(|answer| self.row(answer))) {
            table.write_record(row).expect("writing to memory cannot fail, and all rows have the same length");
        }
        table.into_inner().expect("writing to memory cannot fail").into()
    }
}

/// Formats one answer as a cell. Multiple choices are joined with commas, and a skipped question is empty.
fn words(answer: &Value) -> String {
    match answer {
        Value::Null => String::new(),
        Value::String(words) => cell(words),
        Value::Array(several) => {
            cell(&several.iter().map(|one| one.as_str().map_or_else(|| one.to_string(), str::to_owned)).collect::<Vec<_>>().join(", "))
        }
        other => other.to_string(),
    }
}
