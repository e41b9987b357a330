//! The CSV of responses for people: question titles, answers in words, and readable times.

use std::time::{Duration, UNIX_EPOCH};

use bytes::Bytes;
use serde_json::Value;

use super::columns::QuestionColumns;
use crate::http::export::table::{self, Cell};
use crate::ledger::campaign::CampaignSpec;
use crate::ledger::model::ids::VariantId;
use crate::ledger::responses::Response;
use crate::protocol::kinds::words::{choice_label, items, plain, translate};
use crate::protocol::kinds::{PAGE_ANSWER, checklist_items};
use crate::protocol::server_message;

/// Makes Excel read the file as UTF-8.
const BYTE_ORDER_MARK: &[u8] = b"\xEF\xBB\xBF";

/// The columns of `/responses?columns=words`.
pub(super) struct Spreadsheet {
    questions: QuestionColumns,
    attributes: Vec<String>,
    payload: Value,
    has_variants: bool,
}

impl Spreadsheet {
    pub(super) fn new(questions: QuestionColumns, attributes: Vec<String>, spec: &CampaignSpec) -> Spreadsheet {
        let payload = serde_json::from_slice(&spec.engagement.payload.0).unwrap_or_default();
        Spreadsheet { questions, attributes, payload, has_variants: !spec.options.variants.is_empty() }
    }

    pub(super) fn header(&self) -> Bytes {
        let mut names = vec!["User".to_owned(), "Time (UTC)".to_owned()];
        names.extend(self.questions.names.iter().map(|name| self.title(name)));
        names.extend(self.questions.names.is_empty().then(|| "Answer".to_owned()));
        names.push("Status".to_owned());
        names.extend(self.has_variants.then(|| "Variant".to_owned()));
        names.extend(self.attributes.iter().cloned());
        names.extend(self.questions.has_page.then(|| "Page".to_owned()));
        let header = table::encode([names.iter().map(|name| Cell::text(name))]);
        [BYTE_ORDER_MARK, &header].concat().into()
    }

    /// Encodes the responses that a summary counts.
    pub(super) fn rows(&self, responses: &[Response]) -> Bytes {
        table::encode(responses.iter().filter(|response| !response.record.is_superseded).map(|response| self.row(response)))
    }

    fn row(&self, Response { key, record }: &Response) -> Vec<Cell> {
        let data = record.data.as_ref().map(|data| self.questions.map.with_current_keys(&record.into(), &data.0));
        let answers: Value = data.and_then(|data| serde_json::from_slice(&data).ok()).unwrap_or_default();
        let time = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(record.at.0)).to_string();
        let mut row = vec![Cell::text(key.user.as_str()), Cell::text(time.replace('T', " ").trim_end_matches('Z'))];
        row.extend(self.questions.names.iter().map(|name| self.answer(name, &answers[name])));
        row.extend(self.questions.names.is_empty().then(|| Cell::text(&plain(&answers))));
        row.push(Cell::text(&server_message::state(record.state).replace('_', " ")));
        row.extend(self.has_variants.then(|| Cell::text(record.variant.as_ref().map_or("", VariantId::as_str))));
        row.extend(Cell::fields(record.attributes.as_ref().map_or(&b"{}"[..], |json| &json.0), &self.attributes));
        row.extend(self.questions.has_page.then(|| Cell::text(answers[PAGE_ANSWER].as_str().unwrap_or_default())));
        row
    }

    /// Returns null for a question that only a variant or an earlier revision has.
    fn question(&self, id: &str) -> &Value {
        items(&self.payload["questions"]).iter().find(|question| question["id"] == id).unwrap_or(&Value::Null)
    }

    fn title(&self, name: &str) -> String {
        let title = |id: &str| translate(&self.payload, &self.question(id)["title"]);
        let of_other = || name.strip_suffix(".other").and_then(title).map(|title| format!("{title} (other)"));
        let item = checklist_items(&self.payload).iter().find(|item| item["id"] == name);
        title(name).or_else(of_other).or_else(|| translate(&self.payload, &item?["text"])).unwrap_or_else(|| match name {
            "button" => "Button".to_owned(),
            "$lang" => "Language".to_owned(),
            _ => name.to_owned(),
        })
    }

    fn answer(&self, name: &str, answer: &Value) -> Cell {
        let position = answer.as_u64().filter(|_| name == "button").and_then(|position| usize::try_from(position.checked_sub(1)?).ok());
        let button = position.and_then(|index| translate(&self.payload, &self.payload["buttons"][index]["text"]));
        let labels = || items(answer).iter().map(|value| choice_label(&self.payload, self.question(name), value)).collect::<Vec<_>>();
        Cell::text_or_number(button.unwrap_or_else(|| labels().join(", ")))
    }
}
