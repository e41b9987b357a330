//! The questions that the reader asks about a list, and their answers.

use clap::ValueEnum;
use encoding_rs::Encoding;
use serde::Serialize;
use utoipa::ToSchema;

use super::DateOrder;

#[derive(Debug)]
pub(crate) enum ListError {
    /// The list can be read once this is answered.
    Unclear(Box<Question>),
    /// The file or an answer is wrong, for this reason.
    Invalid(String),
}

impl From<Question> for ListError {
    fn from(question: Question) -> ListError {
        ListError::Unclear(Box::new(question))
    }
}

/// The subject of a question. It is also the name of the parameter that takes the answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = ListTopic)]
pub(crate) enum Topic {
    Encoding,
    Column,
    UnclearRows,
    Where,
    DateColumn,
    DateOrder,
}

/// Something that a list does not settle.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = ListQuestion)]
pub(crate) struct Question {
    pub topic: Topic,
    /// What is unclear. Further lines list the rows that it is about.
    pub text: String,
    /// The possible answers. Only `where` takes several.
    pub choices: Vec<Choice>,
    /// For `where`, the name of the column.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub column: Option<String>,
    /// The choice that the reader has assumed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answer: Option<String>,
}

/// A possible answer.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = ListChoice)]
pub(crate) struct Choice {
    pub value: String,
    pub label: String,
}

impl Question {
    pub(super) fn new(topic: Topic, text: impl Into<String>, choices: Vec<Choice>) -> Question {
        Question { topic, text: text.into(), choices, column: None, answer: None }
    }

    pub(super) fn answered(self, answer: impl Into<String>) -> Question {
        Question { answer: Some(answer.into()), ..self }
    }
}

impl Choice {
    pub(super) fn new(value: impl Into<String>, label: impl Into<String>) -> Choice {
        Choice { value: value.into(), label: label.into() }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum UnclearRows {
    Skip,
    Keep,
}

/// The answers so far.
#[derive(Clone, Debug, Default)]
pub(crate) struct Answers {
    pub encoding: Option<&'static Encoding>,
    /// A header, a number from 1, or `all`.
    pub column: Option<String>,
    pub unclear_rows: Option<UnclearRows>,
    /// Each is `COLUMN=VALUE`. A row is used if it has one of the values in each of these columns.
    pub filters: Vec<String>,
    /// Whether every row counts as finished, whatever its other columns say.
    pub uses_all_rows: bool,
    /// A header, a number from 1, or `none`.
    pub date_column: Option<String>,
    pub date_order: Option<DateOrder>,
}

impl Answers {
    /// Records an answer. The error says which values are valid.
    pub(crate) fn add(&mut self, topic: Topic, answer: &str) -> Result<(), String> {
        match topic {
            Topic::Encoding => self.encoding = Some(Answers::parse_encoding(answer)?),
            Topic::Column => self.column = Some(answer.to_owned()),
            Topic::UnclearRows => self.unclear_rows = Some(UnclearRows::from_str(answer, true).map_err(|_| "must be skip or keep")?),
            Topic::Where => self.filters.push(answer.to_owned()),
            Topic::DateColumn => self.date_column = Some(answer.to_owned()),
            Topic::DateOrder => self.date_order = Some(DateOrder::from_str(answer, true).map_err(|_| "must be day-first or month-first")?),
        }
        Ok(())
    }

    pub(crate) fn parse_encoding(name: &str) -> Result<&'static Encoding, &'static str> {
        Encoding::for_label_no_replacement(name.as_bytes()).ok_or("must name an encoding, such as windows-1252, shift_jis or utf-16le")
    }
}
