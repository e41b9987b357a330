//! The CSV of responses for people: question titles, answers in words, and readable times.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use serde_json::Value;

use super::columns::QuestionColumns;
use super::wording::{self, Wording};
use crate::http::export::table::{self, Cell};
use crate::ledger::campaign::CampaignSpec;
use crate::ledger::campaign::revisions::Revision;
use crate::ledger::model::ids::VariantId;
use crate::ledger::responses::Response;
use crate::protocol::kinds::PAGE_ANSWER;
use crate::protocol::kinds::words::{items, plain};
use crate::protocol::server_message;
use crate::util::clock;

/// Makes Excel read the file as UTF-8.
const BYTE_ORDER_MARK: &[u8] = b"\xEF\xBB\xBF";

/// The columns of `/responses?columns=words`.
pub(super) struct Spreadsheet {
    questions: QuestionColumns,
    attributes: Vec<String>,
    wordings: BTreeMap<String, Wording>,
    has_variants: bool,
}

impl Spreadsheet {
    pub(super) fn new(
        questions: QuestionColumns,
        attributes: Vec<String>,
        spec: &CampaignSpec,
        revisions: &[Arc<Revision>],
    ) -> Spreadsheet {
        let wordings = wording::collect(&questions.map, revisions);
        Spreadsheet { questions, attributes, wordings, has_variants: !spec.options.variants.is_empty() }
    }

    /// Removes the columns of the headings of grids.
    pub(super) fn without_grid_headings(mut self) -> Spreadsheet {
        self.questions.names.retain(|name| !self.wordings.get(name).is_some_and(|wording| wording.is_grid_heading));
        self
    }

    pub(super) fn header(&self, included: &[&str]) -> Bytes {
        let mut headings = vec![Heading::fixed("User"), Heading::fixed("Time (UTC)")];
        headings.extend(self.questions.names.iter().map(|name| Heading::of_question(name, &self.wordings)));
        headings.extend(self.questions.names.is_empty().then(|| Heading::fixed("Answer")));
        headings.push(Heading::fixed("Status"));
        headings.extend(self.has_variants.then(|| Heading::fixed("Variant")));
        headings.extend(self.attributes.iter().map(|name| Heading::of_attribute(name)));
        headings.extend(self.questions.has_page.then(|| Heading::fixed("Page")));
        headings.extend(included.iter().map(|title| Heading::fixed(title)));
        let cells = Heading::distinct(&headings).into_iter().map(|title| Cell::text(&title));
        [BYTE_ORDER_MARK, &table::encode([cells])].concat().into()
    }

    pub(super) fn row(&self, Response { key, record }: &Response) -> Vec<Cell> {
        let data = record.data.as_ref().map(|data| self.questions.map.with_current_keys(&record.into(), &data.0));
        let answers: Value = data.and_then(|data| serde_json::from_slice(&data).ok()).unwrap_or_default();
        let time = clock::utc(record.at.0).strftime("%F %T").to_string();
        let mut row = vec![Cell::text(key.user.as_str()), Cell::text(&time)];
        row.extend(self.questions.names.iter().map(|name| self.answer(name, &answers[name])));
        row.extend(self.questions.names.is_empty().then(|| Cell::text(&plain(&answers))));
        row.push(Cell::text(&server_message::state(record.state).replace('_', " ")));
        row.extend(self.has_variants.then(|| Cell::text(record.variant.as_ref().map_or("", VariantId::as_str))));
        row.extend(Cell::fields(record.attributes.as_ref().map_or(&b"{}"[..], |json| &json.0), &self.attributes));
        row.extend(self.questions.has_page.then(|| Cell::text(answers[PAGE_ANSWER].as_str().unwrap_or_default())));
        row
    }

    fn answer(&self, name: &str, answer: &Value) -> Cell {
        let label = |key: String| self.wordings.get(name).and_then(|wording| wording.labels.get(&key).cloned()).unwrap_or(key);
        Cell::text_or_number(items(answer).iter().map(plain).map(label).collect::<Vec<_>>().join(", "))
    }
}

/// The name of a column.
pub(super) struct Heading<'a> {
    title: String,
    /// Follows the title if another column has the same one.
    qualifier: Option<&'a str>,
}

impl<'a> Heading<'a> {
    pub(super) fn fixed(title: &str) -> Heading<'a> {
        Heading { title: title.to_owned(), qualifier: None }
    }

    pub(super) fn of_attribute(name: &str) -> Heading<'a> {
        Heading { title: name.to_owned(), qualifier: Some("attribute") }
    }

    pub(super) fn of_question(name: &str, wordings: &'a BTreeMap<String, Wording>) -> Heading<'a> {
        let (key, suffix) = name.strip_suffix(".other").map_or((name, ""), |key| (key, " (other)"));
        match wordings.get(key) {
            Some(Wording { title, position, .. }) => Heading { title: format!("{title}{suffix}"), qualifier: Some(position) },
            None => Heading::fixed(if name == "$lang" { "Language" } else { name }),
        }
    }

    /// Returns the titles, with a qualifier where several are equal.
    pub(super) fn distinct(headings: &[Heading<'_>]) -> Vec<String> {
        let is_shared = |title: &str| headings.iter().filter(|other| other.title.eq_ignore_ascii_case(title)).count() > 1;
        let titles = headings.iter().map(|Heading { title, qualifier }| match qualifier {
            Some(qualifier) if is_shared(title) => format!("{title} ({qualifier})"),
            _ => title.clone(),
        });
        titles.collect()
    }
}
