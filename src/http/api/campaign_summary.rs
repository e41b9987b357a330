//! `GET /v1/campaigns/{id}/summary`: the counts and scores of a campaign's responses.

use std::collections::BTreeMap;

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::ledger::responses::questions::Question;
use crate::ledger::responses::summary::{GroupKey, GroupTally, Interval, Progress, QuestionTally};
use crate::services::campaigns::{Campaigns, Summary, SummaryRequest};

use super::campaigns::to_problem;
use crate::http::export::{self, json};
use crate::http::problem::Problem;
use crate::http::request::input::{self, Query};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Maximum length of `by`, which the summary cache stores.
const BY_MAX_BYTES: usize = 1_024;

/// The counts and scores of a campaign's responses.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = SummaryAnswer)]
pub struct SummaryBody {
    /// Sorted by period, then by value. Periods without responses are omitted. Without `interval` and `by`, there is
    /// exactly one group.
    pub groups: Vec<SummaryGroup>,
    /// The attribute names in the range, sorted. At most 100.
    pub attributes: Vec<String>,
    /// Progress by question ID. Covers the whole range.
    pub progress: BTreeMap<String, QuestionProgress>,
}

/// The responses of one period and attribute value.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct SummaryGroup {
    /// The period in UTC: `2027-01-15`, `2027-W03` (an ISO week) or `2027-01`. `null` without `interval`.
    pub period: Option<String>,
    /// The attribute's value. `null` without `by`, and for responses without the attribute. A response whose attribute
    /// is a list counts once for each value.
    pub value: Option<String>,
    /// Number of responses.
    pub responses: u64,
    /// Results by question ID, for the questions of the current payload. A banner, toast or modal with buttons has the
    /// one question `button`.
    pub questions: BTreeMap<String, QuestionSummary>,
}

/// The answers to one question.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct QuestionSummary {
    /// Number of valid answers. For an `info` page, the number of clicks on its link or, without a link, on its button.
    pub count: u64,
    /// Number of answers that do not fit the question. They affect no other count and no score.
    pub invalid: u64,
    /// The non-zero counts by rating, choice ID or button number. Empty for text and for `info` pages.
    pub counts: BTreeMap<String, u64>,
    /// NPS from -100 to 100, CSAT as the percentage of 4 and 5, or the mean of any other rating. `null` for other
    /// questions, and if `count` is 0.
    pub score: Option<f64>,
}

/// How many users skipped a question or stopped at it.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub struct QuestionProgress {
    pub skipped: u64,
    /// Deliveries that settled unfinished at this question.
    pub left: u64,
    /// Open deliveries that are at this question.
    pub open: u64,
}

/// Summarize a campaign's responses
///
/// Counts the responses of every round, optionally by period and by attribute. A summary with more than 500 values of
/// `by`, or more than 10,000 groups, is rejected with 400. Repeating a request is cheap while no response changes.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/summary", tag = "campaigns", operation_id = "campaignSummary",
    params(schemas::CampaignPath, schemas::TimeRangeQuery, schemas::SummaryQuery),
    responses(
        (status = 200, description = "The counts and scores.", body = SummaryBody),
        (status = 404, description = "`not_found`: the campaign does not exist."),
    ),
)]
pub async fn summary(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let _permit = api.limits.feeds.enter()?;
    let id = input::campaign(&request)?;
    let options = read_options(&Query::read(&request, &["from", "to", "interval", "by"])?)?;
    let counted = export::scan(async {
        let view = campaigns.get(&id).await.map_err(|error| to_problem(&api, error))?;
        campaigns.summary(&view.campaign, options.clone()).await.map_err(|error| to_problem(&api, error))
    });
    let body = json::line(&SummaryBody::new(counted.await?, &options));
    Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).content_type("application/json").body(body))
}

fn read_options(query: &Query) -> Result<SummaryRequest, Problem> {
    let interval = match query.text("interval") {
        None => None,
        Some("day") => Some(Interval::Day),
        Some("week") => Some(Interval::Week),
        Some("month") => Some(Interval::Month),
        Some(_) => return Err(input::bad("interval", "must be day, week or month")),
    };
    let by = query.text("by");
    if by.is_some_and(|name| name.is_empty() || name.len() > BY_MAX_BYTES) {
        return Err(input::bad("by", &format!("must be an attribute name of 1 to {BY_MAX_BYTES} bytes; hint: for example, `by=plan`")));
    }
    Ok(SummaryRequest { range: query.time_range()?, interval, by: by.map(str::to_owned) })
}

impl SummaryBody {
    fn new(Summary { questions, mut tally }: Summary, options: &SummaryRequest) -> SummaryBody {
        if options.interval.is_none() && options.by.is_none() {
            tally.groups.entry(GroupKey::default()).or_default();
        }
        let group = |(key, group): (GroupKey, GroupTally)| SummaryGroup {
            period: options.interval.zip(key.period).map(|(interval, day)| interval.label(day)),
            value: key.value,
            responses: group.responses,
            questions: summarize(&questions, group.questions),
        };
        let progress = questions.iter().enumerate().map(|(index, question)| {
            let Progress { skipped, left, open } = tally.progress.get(index).copied().unwrap_or_default();
            (question.id.clone(), QuestionProgress { skipped, left, open })
        });
        let progress = progress.collect();
        SummaryBody { groups: tally.groups.into_iter().map(group).collect(), attributes: tally.attributes.into_iter().collect(), progress }
    }
}

/// Pairs each question with its tally. The tallies of the last questions are missing if they have no answers.
fn summarize(questions: &[Question], mut tallies: Vec<QuestionTally>) -> BTreeMap<String, QuestionSummary> {
    tallies.resize_with(questions.len(), QuestionTally::default);
    let summaries = questions.iter().zip(tallies).map(|(question, QuestionTally { count, invalid, counts })| {
        let score = question.score(&counts);
        let counts = question.labels().into_iter().zip(counts).filter(|(_, count)| *count > 0).collect();
        (question.id.clone(), QuestionSummary { count, invalid, counts, score })
    });
    summaries.collect()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use serde_json::{Value, json};

    use super::*;
    use crate::ledger::model::engagement::Payload;
    use crate::ledger::responses::summary::Tally;

    fn groups(tally: Tally, options: &SummaryRequest) -> Value {
        let survey = r#"{"kind":"survey","questions":[{"id":"hi","type":"info"},{"id":"nps","type":"rating","score":"nps"}]}"#;
        let questions = Question::all_of(&Payload(Bytes::from_static(survey.as_bytes())));
        json!(SummaryBody::new(Summary { questions, tally }, options).groups)
    }

    #[test]
    fn empty_summary_has_one_group_unless_grouped() {
        let empty = json!({"count": 0, "invalid": 0, "counts": {}, "score": null});
        let only = json!([{"period": null, "value": null, "responses": 0, "questions": {"hi": empty, "nps": empty}}]);
        assert_eq!(groups(Tally::default(), &SummaryRequest::default()), only);
        assert_eq!(groups(Tally::default(), &SummaryRequest { by: Some("plan".to_owned()), ..SummaryRequest::default() }), json!([]));
    }

    #[test]
    fn group_has_period_score_and_non_zero_counts() {
        let nps = QuestionTally { count: 4, invalid: 1, counts: vec![1, 0, 0, 0, 0, 0, 0, 0, 0, 3] };
        let hi = QuestionTally { count: 3, ..QuestionTally::default() };
        let mut tally = Tally::default();
        let key = GroupKey { period: Some(31), value: Some("pro".to_owned()) };
        tally.groups.insert(key, GroupTally { responses: 5, questions: vec![hi, nps] });
        let options = SummaryRequest { interval: Some(Interval::Month), by: Some("plan".to_owned()), ..SummaryRequest::default() };
        let nps = json!({"count": 4, "invalid": 1, "counts": {"0": 1, "9": 3}, "score": 50.0});
        let questions = json!({"hi": {"count": 3, "invalid": 0, "counts": {}, "score": null}, "nps": nps});
        assert_eq!(groups(tally, &options), json!([{"period": "1970-02", "value": "pro", "responses": 5, "questions": questions}]));
    }
}
