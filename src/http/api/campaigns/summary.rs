//! `GET /v1/campaigns/{id}/summary`: the counts and scores of a campaign's responses.

use std::collections::BTreeMap;

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::ledger::model::version::Version;
use crate::ledger::responses::filter::ANSWER_PREFIX;
use crate::ledger::responses::question_map::{MappedQuestion, QuestionMap};
use crate::ledger::responses::stops::{StopCounts, TourCounts};
use crate::ledger::responses::summary::{
    ATTRIBUTES_MAX, BY_LANGUAGE, BY_VARIANT, GroupKey, GroupTally, Interval, Progress, QuestionTally, Tally,
};
use crate::ledger::responses::topics::BY_TOPIC;
use crate::ledger::responses::weights::{QuestionWeights, UNIT_WEIGHT};
use crate::services::campaigns::{Campaigns, Grouping, Order, Summary, Top, VALUES_MAX};

use super::responses::select;
use super::to_problem;
use crate::http::export::{self, json};
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::input::{self, Query};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Maximum length of `by` and `unit`, which the summary cache stores.
const NAME_MAX_BYTES: usize = 1_024;
/// A share is rounded to six decimals.
const SHARE_SCALE: f64 = 1e6;

/// The counts and scores of a campaign's responses.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = SummaryAnswer)]
pub(crate) struct SummaryBody {
    /// Sorted by period, then by value, or by rank with `sort`. Periods without responses are omitted. Without
    /// `interval` and `by`, there is exactly one group.
    pub groups: Vec<SummaryGroup>,
    /// The attribute names in the range, sorted. At most 100.
    pub attributes: Vec<String>,
    /// Progress by question ID. Covers the whole range.
    pub progress: BTreeMap<String, QuestionProgress>,
    /// The sum of `responses` over the groups that are left out. Present with `top` or `sort`, and if any other summary
    /// leaves out values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub omitted: Option<u64>,
    /// Retention has deleted the responses from before this time, under the current or an earlier setting. Present only
    /// if the campaign is older.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expired_before: Option<u64>,
}

/// The responses of one period and attribute value.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct SummaryGroup {
    /// The period in UTC: `2027-01-15`, `2027-W03` (an ISO week), `2027-01` or `2027-Q1`. `null` without `interval`.
    pub period: Option<String>,
    /// The attribute's value. `null` without `by`, and for responses without the attribute. A response whose attribute
    /// is a list counts once for each value.
    pub value: Option<String>,
    /// Number of responses.
    pub responses: u64,
    /// Number of units, such as accounts, that have a response. Present with `unit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub units: Option<u64>,
    /// Results by question ID, for the current questions and for removed ones that have answers. A banner, toast or modal
    /// with buttons has the one question `button`. If a later question has the same ID with another scale, type or text,
    /// the earlier one is `<id>@<revision>`.
    pub questions: BTreeMap<String, QuestionSummary>,
    /// Present for a tour.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tour: Option<TourSummary>,
}

/// The responses that a tour has stored with `record_stops`.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct TourSummary {
    /// Number of responses that these counts cover.
    pub users: u64,
    pub completed: u64,
    pub dismissed: u64,
    /// One entry for each stop, in order.
    pub stops: Vec<StopSummary>,
}

/// What happened at one stop of a tour.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub(crate) struct StopSummary {
    /// Users who saw the stop, at its target if it has one.
    pub seen: u64,
    /// Users for whom the target did not appear.
    pub missing: u64,
    /// Users who pressed Skip, or who passed an optional stop because its target was missing.
    pub skipped: u64,
    /// Deliveries that settled unfinished at this stop.
    pub left: u64,
    /// Open deliveries that are at this stop.
    pub open: u64,
}

/// The answers to one question.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct QuestionSummary {
    /// Number of valid answers. For an `info` page, the number of clicks on its link or, without a link, on its button.
    /// For an item of a checklist, the number of ticks.
    pub count: u64,
    /// Number of answers that do not fit the question. They affect no other count and no score.
    pub invalid: u64,
    /// The non-zero counts by rating, choice ID or current button number. A removed button's key is its ID or text.
    /// Empty for text and for `info` pages.
    pub counts: BTreeMap<String, u64>,
    /// NPS from -100 to 100, CSAT as the percentage of 4 and 5, or the mean of any other rating. `null` for other
    /// questions, and if `count` is 0. With `unit`, it is computed from the weighted answers.
    pub score: Option<f64>,
    /// Number of units that have a valid answer. Present with `unit`. It is then the sample size of `score` and `shares`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub units: Option<u64>,
    /// The weighted share of each key of `counts`, from 0 to 1. Present with `unit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub shares: Option<BTreeMap<String, f64>>,
    /// Present if an edit has removed the question or changed its scale.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed: Option<bool>,
    /// The keys of `counts` that an edit has removed. Present if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed_choices: Option<Vec<String>>,
}

/// How many users skipped a question or stopped at it.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
pub(crate) struct QuestionProgress {
    pub skipped: u64,
    /// Deliveries that settled unfinished at this question.
    pub left: u64,
    /// Open deliveries that are at this question.
    pub open: u64,
}

/// Summarize a campaign's responses
///
/// Counts the responses of every round, optionally by period and by attribute. Each response is read against the
/// revision that the user answered. A summary with more than 500 values of `by`, or more than 10,000 groups, is rejected
/// with 400, unless `by` is a built-in view's answer or language: its rarest values then count as missing. A summary
/// by `$event.<name>` leaves its rarest values out, and reports them in `omitted`. With `top`, `by` may have 100,000
/// values. Repeating a request is cheap while no response changes.
///
/// If rare values count as missing, the counts of other rare values may be too low. With `top`, the counts are exact,
/// the `null` group is kept too, and a tie goes to the value that sorts first. The values may then take up to 64 MiB,
/// and the limit on groups still applies. An answer, a language or an event's property may have more values, but the
/// choice of the largest is then approximate.
///
/// With `unit` or `sort`, no value counts as missing, and 100,000 values are the limit for every `by`. Such a summary is
/// also rejected with 400 if its counts need more than 256 MiB, and with 503 until an upgraded cluster has switched to
/// the formats of 0.9.0.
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
    let query = Query::read(&request, &["from", "to", "match", "interval", "by", "top", "sort", "unit"])?;
    let (interval, by) = read_grouping(&query)?;
    let unit = read_unit(&query)?;
    let ranking = Ranking::read(&query)?;
    let (campaign, selection) = select(&api, &campaigns, &request, &query, by.as_deref()).await?;
    let (questions, key) = (&selection.map.questions, by.as_deref().and_then(|by| by.strip_prefix(ANSWER_PREFIX)));
    if let Some(key) = key.filter(|key| !questions.is_empty() && questions.iter().all(|question| question.key != *key)) {
        warnings::warn_in_header(&request, format!("`by` names `{ANSWER_PREFIX}{key}`, but the campaign has no such question"));
    }
    let is_grouped = interval.is_some() || by.is_some();
    let top = ranking.top(&selection.map)?;
    let allows_rows = top.is_some() && api.supports(Version::RESPONSE_ROWS).await?;
    let grouping = Grouping { interval, by, unit: unit.map(str::to_owned), top, allows_rows };
    if grouping.needs_rows() {
        api.require(Version::RESPONSE_ROWS).await?;
    }
    let count = campaigns.summarize(&selection, grouping);
    let mut summary = export::scan(async { count.await.map_err(|error| to_problem(&api, error)) }).await?;
    if let Some(unit) = unit.filter(|unit| is_never_recorded(&summary.tally, unit)) {
        warnings::warn_in_header(&request, format!("no selected response has the attribute `{unit}`, so each is its own unit"));
    }
    if !is_grouped {
        summary.tally.groups.entry(GroupKey::default()).or_default();
    }
    let expired_before = Some(campaigns.expired_before().await?.0).filter(|cutoff| *cutoff > campaign.created_at.0);
    let stop_count = campaign.is_tour().then_some(usize::from(campaign.spec().engagement.steps));
    let body = json::line(&SummaryBody { expired_before, ..SummaryBody::new(questions, stop_count, &summary, interval, unit.is_some()) });
    Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).content_type("application/json").body(body))
}

fn read_grouping(query: &Query) -> Result<(Option<Interval>, Option<String>), Problem> {
    let interval = match query.text("interval") {
        None => None,
        Some("day") => Some(Interval::Day),
        Some("week") => Some(Interval::Week),
        Some("month") => Some(Interval::Month),
        Some("quarter") => Some(Interval::Quarter),
        Some(_) => return Err(input::bad("interval", "must be day, week, month or quarter")),
    };
    Ok((interval, read_name(query, "by", "plan")?.map(str::to_owned)))
}

fn read_name<'a>(query: &'a Query, parameter: &str, example: &str) -> Result<Option<&'a str>, Problem> {
    let name = query.text(parameter);
    if name.is_some_and(|name| name.is_empty() || name.len() > NAME_MAX_BYTES) {
        let must = format!("must be an attribute name of 1 to {NAME_MAX_BYTES} bytes; hint: for example, `{parameter}={example}`");
        return Err(input::bad(parameter, &must));
    }
    Ok(name)
}

fn read_unit(query: &Query) -> Result<Option<&str>, Problem> {
    let unit = read_name(query, "unit", "account.id")?;
    if unit.is_some_and(|name| name.starts_with(ANSWER_PREFIX) || [BY_LANGUAGE, BY_TOPIC, BY_VARIANT].contains(&name)) {
        return Err(input::bad("unit", "must be an attribute, not an answer, language, topic or variant; hint: use `by` for those"));
    }
    Ok(unit)
}

/// Returns whether there are responses, and it is certain that none has the attribute.
fn is_never_recorded(tally: &Tally, attribute: &str) -> bool {
    !tally.groups.is_empty() && tally.attributes.len() < ATTRIBUTES_MAX && !tally.attributes.contains(attribute)
}

/// The parameters `top` and `sort`.
struct Ranking {
    count: Option<usize>,
    is_by_score: bool,
}

impl Ranking {
    fn read(query: &Query) -> Result<Ranking, Problem> {
        let count = query.number("top", 1..=VALUES_MAX as u64)?.map(|top| top as usize);
        let is_by_score = match query.text("sort") {
            None => false,
            Some("score") => true,
            Some(_) => return Err(input::bad("sort", "must be score")),
        };
        let has_by = query.text("by").is_some();
        if is_by_score && !has_by {
            return Err(input::bad("sort", "requires `by`; hint: for example, `by=account.id&sort=score&top=50`"));
        }
        if count.is_some() && !has_by {
            return Err(input::bad("top", "requires `by`; hint: for example, `by=company&top=20`"));
        }
        Ok(Ranking { count, is_by_score })
    }

    fn top(&self, map: &QuestionMap) -> Result<Option<Top>, Problem> {
        if !self.is_by_score {
            return Ok(self.count.map(|count| Top { count, order: Order::Largest }));
        }
        let question = map.first_scored().ok_or_else(|| input::bad("sort", "requires a rating question, and the campaign has none"))?;
        Ok(Some(Top { count: self.count.unwrap_or(VALUES_MAX), order: Order::LowestScore { question } }))
    }
}

impl SummaryBody {
    /// `stop_count` is `None` unless the campaign is a tour.
    fn new(
        questions: &[MappedQuestion],
        stop_count: Option<usize>,
        Summary { tally, weights, ranks, omitted }: &Summary,
        interval: Option<Interval>,
        is_weighted: bool,
    ) -> SummaryBody {
        // A tally's lists end after the last question that has a count.
        let progress_of = |index: usize| tally.progress.get(index).copied().unwrap_or_default();
        let is_used = |index: usize| {
            progress_of(index) != Progress::default()
                || tally.groups.values().filter_map(|group| group.questions.get(index)).any(|counted| counted.count + counted.invalid > 0)
        };
        let reported: Vec<(usize, &MappedQuestion)> =
            questions.iter().enumerate().filter(|(index, question)| !question.is_removed || is_used(*index)).collect();
        let group = |(key, group): (&GroupKey, &GroupTally)| {
            let weights = is_weighted.then(|| weights.get(key).cloned().unwrap_or_default());
            let summary = |&(index, question): &(usize, &MappedQuestion)| {
                let counts = group.questions.get(index).cloned().unwrap_or_default();
                let weights = weights.as_ref().map(|weights| weights.questions.get(index).cloned().unwrap_or_default());
                (question.key.clone(), QuestionSummary::new(question, counts, weights.as_ref()))
            };
            SummaryGroup {
                period: interval.zip(key.period).map(|(interval, day)| interval.label(day)),
                value: key.value.clone(),
                responses: group.responses,
                units: weights.as_ref().map(|weights| weights.units),
                questions: reported.iter().map(summary).collect(),
                tour: stop_count.map(|count| TourCounts::of(group, questions.len(), count).into()),
            }
        };
        let progress = reported.iter().map(|(index, question)| {
            let Progress { skipped, left, open } = progress_of(*index);
            (question.key.clone(), QuestionProgress { skipped, left, open })
        });
        // Without ranks, the groups keep the order of their values.
        let mut groups = Vec::from_iter(&tally.groups);
        groups.sort_by_key(|(key, _)| (key.period, key.value.as_ref().and_then(|value| ranks.get(value)).copied()));
        SummaryBody {
            groups: groups.into_iter().map(group).collect(),
            attributes: tally.attributes.iter().cloned().collect(),
            progress: progress.collect(),
            omitted: *omitted,
            expired_before: None,
        }
    }
}

impl From<TourCounts> for TourSummary {
    fn from(TourCounts { users, completed, dismissed, stops }: TourCounts) -> TourSummary {
        let stop = |StopCounts { seen, missing, skipped, left, open }| StopSummary { seen, missing, skipped, left, open };
        TourSummary { users, completed, dismissed, stops: stops.into_iter().map(stop).collect() }
    }
}

impl QuestionSummary {
    fn new(
        question: &MappedQuestion,
        QuestionTally { count, invalid, counts }: QuestionTally,
        weights: Option<&QuestionWeights>,
    ) -> QuestionSummary {
        let counted = || question.labels.iter().zip(&counts).filter(|(_, count)| **count > 0);
        let removed_choices: Vec<String> = counted().filter(|(label, _)| label.is_removed).map(|(label, _)| label.key.clone()).collect();
        let scored = weights.map_or(counts.as_slice(), |weights| weights.labels.as_slice());
        QuestionSummary {
            count,
            invalid,
            counts: counted().map(|(label, count)| (label.key.clone(), *count)).collect(),
            score: question.question.score(scored),
            units: weights.map(|weights| weights.units),
            shares: weights.map(|weights| shares_of(question, weights)),
            removed: question.is_removed.then_some(true),
            removed_choices: (!removed_choices.is_empty()).then_some(removed_choices),
        }
    }
}

fn shares_of(question: &MappedQuestion, weights: &QuestionWeights) -> BTreeMap<String, f64> {
    let total = (weights.units * UNIT_WEIGHT) as f64;
    let selected = question.labels.iter().zip(&weights.labels).filter(|(_, weight)| **weight > 0);
    selected.map(|(label, weight)| (label.key.clone(), (*weight as f64 / total * SHARE_SCALE).round() / SHARE_SCALE)).collect()
}
