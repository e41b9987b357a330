//! Endpoints and types for a campaign's responses and their summary.

use std::collections::BTreeMap;

use reqwest::Method;
use reqwest::header::ACCEPT;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::campaign::path;
use super::pieces::{DOWNLOAD_TIMEOUT, Pieces};
use super::{Api, ApiError, address};

/// The media type that requests an export as an Excel workbook.
pub const WORKBOOK: &str = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet";

/// Selects responses by the time of their last answer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TimeRange {
    /// Inclusive.
    pub from: Option<u64>,
    /// Exclusive.
    pub to: Option<u64>,
}

/// Parameters for [`Api::campaign_responses`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResponsesQuery {
    pub range: TimeRange,
    /// Return only this many of the newest responses, newest first. 1 to 1000.
    pub limit: Option<u32>,
}

/// Parameters for [`Api::search_responses`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResponseSearch {
    pub range: TimeRange,
    /// A condition on `answer.<question>` and attributes.
    pub condition: Option<Value>,
    /// Return a page of this many responses, newest first. 1 to 1000.
    pub limit: Option<u32>,
    /// The [`Pieces::cursor`] of the previous page.
    pub after: Option<String>,
}

/// Parameters for [`Api::export_responses`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResponseExport {
    pub search: ResponseSearch,
    /// Return only the responses that changed in any way at this time or later.
    pub changed_since: Option<u64>,
    /// `flags` appends `late` and `duplicate` to a CSV.
    pub columns: Option<String>,
}

/// Parameters for [`Api::campaign_summary`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SummaryQuery {
    pub range: TimeRange,
    /// `day`, `week`, `month` or `quarter`, in UTC.
    pub interval: Option<String>,
    /// The attribute to group by, `$variant`, `$topic` or `$lang`.
    pub by: Option<String>,
}

/// Further parameters for [`Api::summary_with`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SummaryOptions {
    /// A condition on `answer.<question>` and attributes.
    pub condition: Option<Value>,
    /// Keep only this many values of `by`: the largest, or the first ones of `sort`. 1 to 500.
    pub top: Option<u16>,
    /// `score` ranks the values of `by` by their score in the first rating question, lowest first.
    pub sort: Option<String>,
    /// Give each value of this attribute, such as `account.id`, a weight of one in scores and shares.
    pub unit: Option<String>,
}

/// The counts and scores of a campaign's responses.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Summary {
    /// Sorted by period, then by value, or by rank with `sort`.
    pub groups: Vec<SummaryGroup>,
    /// The attribute names in the range, at most 100.
    pub attributes: Vec<String>,
    /// By question ID, for the whole range.
    pub progress: BTreeMap<String, QuestionProgress>,
    /// The number of responses in the groups that `top` or `sort` leaves out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub omitted: Option<u64>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// The responses of one period and attribute value.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SummaryGroup {
    /// Such as `2027-01-15`, `2027-W03`, `2027-01` or `2027-Q1`. `None` without `interval`.
    pub period: Option<String>,
    /// `None` without `by`, and for responses that lack the attribute.
    pub value: Option<String>,
    pub responses: u64,
    /// The number of units that have a response. `None` without `unit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub units: Option<u64>,
    /// By question ID.
    pub questions: BTreeMap<String, QuestionSummary>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) tour: Option<TourSummary>,
}

/// The recorded stops of a tour in one group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct TourSummary {
    pub users: u64,
    pub completed: u64,
    pub dismissed: u64,
    pub stops: Vec<StopSummary>,
}

/// The number of users with each result at one stop.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct StopSummary {
    pub seen: u64,
    pub missing: u64,
    pub skipped: u64,
    pub left: u64,
    pub open: u64,
}

/// The answers to one question in one group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct QuestionSummary {
    /// The number of valid answers.
    pub count: u64,
    /// The number of answers that do not fit the question. They affect no other figure.
    pub invalid: u64,
    /// By rating or choice ID.
    pub counts: BTreeMap<String, u64>,
    /// `None` unless the question is a rating with valid answers. With `unit`, it is weighted.
    pub score: Option<f64>,
    /// The number of units that have a valid answer. `None` without `unit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub units: Option<u64>,
    /// The weighted share of each key of `counts`, from 0 to 1. `None` without `unit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shares: Option<BTreeMap<String, f64>>,
    /// Whether an edit has removed the question or changed its scale.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub removed: bool,
    /// The keys of `counts` that an edit has removed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub removed_choices: Vec<String>,
}

/// How many users skipped one question or stopped at it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct QuestionProgress {
    pub skipped: u64,
    /// Deliveries that settled unfinished at this question.
    pub left: u64,
    /// Open deliveries at this question.
    pub open: u64,
}

impl TimeRange {
    /// Appends the range and the other parameters to `path`.
    fn query(self, path: &str, others: &[(&str, Option<&str>)]) -> String {
        let (from, to) = (self.from.map(|ms| ms.to_string()), self.to.map(|ms| ms.to_string()));
        let mut parameters = vec![("from", from.as_deref()), ("to", to.as_deref())];
        parameters.extend_from_slice(others);
        address::with_query(path, &parameters)
    }
}

impl Api {
    /// Streams the responses of all rounds of a campaign: `GET /v1/campaigns/{id}/responses`.
    ///
    /// `form` is the media type: `application/x-ndjson` or `text/csv`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn campaign_responses(&self, id: &str, query: &ResponsesQuery, form: &str) -> Result<Pieces, ApiError> {
        self.search_responses(id, &ResponseSearch { range: query.range, limit: query.limit, ..ResponseSearch::default() }, form).await
    }

    /// Like [`Api::campaign_responses`], with a condition and pages.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn search_responses(&self, id: &str, search: &ResponseSearch, form: &str) -> Result<Pieces, ApiError> {
        self.export_responses(id, &ResponseExport { search: search.clone(), ..ResponseExport::default() }, form).await
    }

    /// Like [`Api::search_responses`], with the options for keeping a copy up to date.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn export_responses(&self, id: &str, export: &ResponseExport, form: &str) -> Result<Pieces, ApiError> {
        self.export_including(id, export, None, form).await
    }

    /// Like [`Api::export_responses`]. `include` names additional fields, such as `topics,email`.
    pub(crate) async fn export_including(
        &self,
        id: &str,
        export: &ResponseExport,
        include: Option<&str>,
        form: &str,
    ) -> Result<Pieces, ApiError> {
        let (search, changed_since) = (&export.search, export.changed_since.map(|ms| ms.to_string()));
        let (limit, condition) = (search.limit.map(|limit| limit.to_string()), search.condition.as_ref().map(Value::to_string));
        let parameters = [
            ("match", condition.as_deref()),
            ("limit", limit.as_deref()),
            ("after", search.after.as_deref()),
            ("changed_since", changed_since.as_deref()),
            ("columns", export.columns.as_deref()),
            ("include", include),
        ];
        let path = search.range.query(&format!("{}/responses", path(id)), &parameters);
        self.pieces(self.request(Method::GET, &path).header(ACCEPT, form).timeout(DOWNLOAD_TIMEOUT)).await
    }

    /// Deletes one response: `DELETE /v1/campaigns/{id}/responses/{user}`. `window` is required if the user has several.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn delete_response(&self, id: &str, user: &str, window: Option<&str>) -> Result<(), ApiError> {
        let path = address::with_query(&format!("{}/responses/{}", path(id), address::segment(user)), &[("window", window)]);
        self.send(self.request(Method::DELETE, &path)).await.map(drop)
    }

    /// Returns a campaign's counts and scores: `GET /v1/campaigns/{id}/summary`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn campaign_summary(&self, id: &str, query: &SummaryQuery) -> Result<Summary, ApiError> {
        self.filtered_summary(id, query, None).await
    }

    /// Like [`Api::campaign_summary`], for the responses that pass a condition on `answer.<question>` and attributes.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn filtered_summary(&self, id: &str, query: &SummaryQuery, condition: Option<&Value>) -> Result<Summary, ApiError> {
        self.summary_with(id, query, &SummaryOptions { condition: condition.cloned(), ..SummaryOptions::default() }).await
    }

    /// Like [`Api::campaign_summary`], with a condition, a ranking of the groups, or weights.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn summary_with(&self, id: &str, query: &SummaryQuery, options: &SummaryOptions) -> Result<Summary, ApiError> {
        let condition = options.condition.as_ref().map(Value::to_string);
        let top = options.top.map(|top| top.to_string());
        let parameters = [
            ("match", condition.as_deref()),
            ("interval", query.interval.as_deref()),
            ("by", query.by.as_deref()),
            ("top", top.as_deref()),
            ("sort", options.sort.as_deref()),
            ("unit", options.unit.as_deref()),
        ];
        let path = query.range.query(&format!("{}/summary", path(id)), &parameters);
        self.json_with_warnings(self.request(Method::GET, &path), |summary: &mut Summary| &mut summary.warnings).await
    }
}
