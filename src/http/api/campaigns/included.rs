//! The columns that `include` adds to an export of responses: topics, and the users' current names and addresses.
//!
//! A response can also have a name or an address among its recorded attributes, for example from a token's tags. A CSV
//! file gets passed around, so it has those only if `include` lists them.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::http::api::topics;
use crate::http::problem::Problem;
use crate::http::request::input::{self, Query};
use crate::http::state::Api;
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::engagement::Payload;
use crate::ledger::responses::Response;
use crate::ledger::responses::question_map::QuestionMap;
use crate::services::campaigns::contacts;

/// An optional column.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Column {
    Topics,
    Name,
    Email,
}

impl Column {
    const ALL: [Column; 3] = [Column::Topics, Column::Name, Column::Email];

    /// Parses `include`. The order of the columns does not depend on it.
    pub(super) fn read(query: &Query) -> Result<Vec<Column>, Problem> {
        let names: Vec<&str> = query.text("include").into_iter().flat_map(|list| list.split(',')).map(str::trim).collect();
        if names.iter().any(|name| !Column::ALL.map(Column::name).contains(name)) {
            return Err(input::bad("include", "must list topics, name or email, separated by commas"));
        }
        Ok(Column::ALL.into_iter().filter(|column| names.contains(&column.name())).collect())
    }

    /// Returns the contact detail in an attribute. `profile.email` is an address, but `plan.name` names no user.
    fn of_attribute(attribute: &str) -> Option<Column> {
        let last_part = attribute.rsplit_once('.').map_or(attribute, |(_, last_part)| last_part);
        if last_part.eq_ignore_ascii_case(Column::Email.name()) {
            return Some(Column::Email);
        }
        attribute.eq_ignore_ascii_case(Column::Name.name()).then_some(Column::Name)
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Column::Topics => "topics",
            Column::Name => "name",
            Column::Email => "email",
        }
    }

    pub(super) fn title(self) -> &'static str {
        match self {
            Column::Topics => "Topics",
            Column::Name => "Name",
            Column::Email => "Email",
        }
    }
}

/// Computes the optional columns of one export.
pub(super) struct Included {
    pub columns: Vec<Column>,
    map: QuestionMap,
    read: Arc<dyn Read>,
}

impl Included {
    /// A spreadsheet for people has no column for topics while the team has none.
    pub(super) async fn new(api: &Api, mut columns: Vec<Column>, mut map: QuestionMap, is_spreadsheet: bool) -> Result<Included, Problem> {
        if columns.contains(&Column::Topics) {
            let (_, topics) = topics::load(api).await?;
            columns.retain(|column| !(*column == Column::Topics && is_spreadsheet && topics.is_empty()));
            map.topics = Some(topics.try_into().map_err(|_| ReadError)?);
        }
        Ok(Included { columns, map, read: Arc::clone(&api.read) })
    }

    /// Returns whether the export has the users' names or addresses.
    pub(super) fn has_contacts(&self) -> bool {
        self.columns.iter().any(|column| *column != Column::Topics)
    }

    /// Returns whether a CSV may have this recorded attribute.
    pub(super) fn allows(&self, attribute: &str) -> bool {
        Column::of_attribute(attribute).is_none_or(|column| self.columns.contains(&column))
    }

    /// Returns a response without the recorded attributes that a CSV may not have.
    pub(super) fn redact<'a>(&self, response: &'a Response) -> Cow<'a, Response> {
        let json = response.record.attributes.as_ref().map_or(&b"{}"[..], |json| &json.0);
        let mut attributes: BTreeMap<String, &RawValue> = serde_json::from_slice(json).unwrap_or_default();
        if attributes.keys().all(|attribute| self.allows(attribute)) {
            return Cow::Borrowed(response);
        }
        attributes.retain(|attribute, _| self.allows(attribute));
        let mut redacted = response.clone();
        redacted.record.attributes = Some(Payload(serde_json::to_vec(&attributes).expect("JSON values always serialize").into()));
        Cow::Owned(redacted)
    }

    /// Returns the values of `columns` for each response.
    pub(super) async fn values(&self, responses: &[Response]) -> Result<Vec<Vec<Value>>, ReadError> {
        let users = responses.iter().filter(|_| self.has_contacts()).map(|response| response.key.user.clone());
        let contacts = contacts::read(self.read.as_ref(), users.collect()).await?;
        let value = |index: usize, column: &Column| match column {
            Column::Topics => json!(self.map.topics_of(&responses[index].record)),
            Column::Name => contacts[index].name.as_ref().map_or(Value::Null, |name| name.to_json()),
            Column::Email => contacts[index].email.as_ref().map_or(Value::Null, |email| email.to_json()),
        };
        Ok((0..responses.len()).map(|index| self.columns.iter().map(|column| value(index, column)).collect()).collect())
    }
}
