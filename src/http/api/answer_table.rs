//! People's answers as a table: a row for each person. For people who open it in a spreadsheet, each question can have a column of its own.

use bytes::Bytes;
use serde_json::Value;

use crate::campaigns::Answer;
use crate::ledger::model::engagement::Payload;
use crate::protocol::kinds;
use crate::protocol::server_message;

use super::campaign_answers::state;
use super::outcome_streams::{Begin, cell};

/// The columns that there always are.
const PERSON: [&str; 3] = ["user", "step", "state"];
const DATA: &str = "data";
const AT: &str = "at";

/// What a table has for each person.
pub(crate) enum Columns {
    /// The fields of the answers as JSON, in the same order.
    Fields,
    /// Each of these answers too, and all of them at the end: edits may have taken out a question that people had answered.
    Questions(Vec<String>),
}

impl Columns {
    /// A column for each question of this payload, if it has some.
    pub(crate) fn of(Payload(payload): &Payload) -> Columns {
        let names = serde_json::from_slice(payload).map_or_else(|_| Vec::new(), |payload| kinds::answer_names(&payload));
        if names.is_empty() { Columns::Fields } else { Columns::Questions(names) }
    }

    /// The first row. A question that is called as one of the other columns has `data.` before its name.
    fn head(&self) -> Vec<String> {
        let fixed = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        match self {
            Columns::Fields => [fixed(&PERSON), fixed(&[DATA, AT])].concat(),
            Columns::Questions(names) => {
                let is_taken = |name: &String| PERSON.contains(&name.as_str()) || [DATA, AT].contains(&name.as_str());
                let names = names.iter().map(|name| if is_taken(name) { format!("{DATA}.{name}") } else { name.clone() });
                [fixed(&PERSON), fixed(&[AT]), names.collect(), fixed(&[DATA])].concat()
            }
        }
    }

    fn row(&self, Answer { user, step, what, data, at }: &Answer) -> Vec<String> {
        let person = vec![cell(user.as_str()), step.to_string(), server_message::state(state(*what)).to_owned()];
        let all = data.as_ref().map(|Payload(data)| cell(&String::from_utf8_lossy(data))).unwrap_or_default();
        let at = at.0.to_string();
        match self {
            Columns::Fields => [person, vec![all, at]].concat(),
            Columns::Questions(names) => {
                let data: Option<Value> = data.as_ref().and_then(|Payload(data)| serde_json::from_slice(data).ok());
                let own = names.iter().map(|name| data.as_ref().and_then(|data| data.get(name)).map(words).unwrap_or_default());
                [person, vec![at], own.collect(), vec![all]].concat()
            }
        }
    }

    /// Rows for these people, after the head where the table begins.
    pub(crate) fn table(&self, answers: &[Answer], begin: Begin) -> Bytes {
        let mut table = csv::WriterBuilder::new().terminator(csv::Terminator::CRLF).from_writer(Vec::with_capacity(answers.len() * 96));
        let head = (begin == Begin::Table).then(|| self.head());
        for row in head.into_iter().chain(answers.iter().map(|answer| self.row(answer))) {
            table.write_record(row).expect("memory takes everything, and all rows are of one length");
        }
        table.into_inner().expect("memory takes everything").into()
    }
}

/// One answer, as people read it: several choices in one cell, and nothing for what was skipped.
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
