//! `answers --accounts`: measures the summaries that weight or rank accounts, beside a plain one.
//!
//! Each response is from another user, so an account's responses are spread over all shards. The summaries are timed
//! with half of the responses and with all of them, to show how their cost grows.

use std::ops::Range;

use super::background::CONFIGURATION;
use super::survey::{ACCOUNT_TAG, Survey, VISITS_MAX};
use crate::client::{Summary, SummaryOptions, SummaryQuery};
use crate::tools::bench::BenchError;
use crate::tools::bench::in_process::InProcessCluster;
use crate::tools::bench::options::{LoadTarget, Options};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage};

const TOP: u16 = 50;

/// One of the summaries that are timed.
struct Case {
    key: &'static str,
    label: &'static str,
    query: SummaryQuery,
    options: SummaryOptions,
}

/// Runs the job with this many responses, which are divided equally among the accounts.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub(crate) async fn run_accounts(
    options: &Options,
    response_count: usize,
    account_count: usize,
    show: Show<'_>,
) -> Result<Report, BenchError> {
    let LoadTarget::Own(own) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    let mut report = Report::new(format!(
        "answers, {response_count} responses of {} bytes, {account_count} accounts, {} nodes",
        options.payload_bytes, own.node_count
    ));
    show(Stage::step(format!("starting {} nodes in this process", own.node_count)));
    let cluster = InProcessCluster::start(own, CONFIGURATION).await?;
    let mut survey = Survey::start(&cluster, 0, options.payload_bytes).await?;
    let half = response_count / 2;
    for (part, users) in [("half", 0..half), ("all", half..response_count)] {
        let stored_count = users.end;
        load(&mut survey, users, account_count, show).await?;
        show(Stage::step("computing summaries"));
        for Case { key, label, query, options } in cases() {
            let (summary, took) = survey.time_summary(&query, &options).await?;
            report.add(&format!("{key}_{part}_s"), &format!("{label}, {stored_count} responses, s"), took.as_secs_f64());
            report.broken.extend(miscount(label, &summary, stored_count, account_count));
        }
    }
    cluster.stop().await;
    Ok(report)
}

async fn load(survey: &mut Survey<'_>, users: Range<usize>, account_count: usize, show: Show<'_>) -> Result<(), BenchError> {
    for first in users.clone().step_by(VISITS_MAX) {
        let end = users.end.min(first + VISITS_MAX);
        survey.answer_in_accounts(first..end, account_count).await?;
        show(Stage::Count { done: end as u64, all: users.end as u64, what: "responses" });
    }
    Ok(())
}

fn cases() -> [Case; 6] {
    let query = |by: Option<&str>, interval: Option<&str>| SummaryQuery {
        by: by.map(str::to_owned),
        interval: interval.map(str::to_owned),
        ..SummaryQuery::default()
    };
    let by_account = || query(Some(ACCOUNT_TAG), None);
    let weighted = || SummaryOptions { unit: Some(ACCOUNT_TAG.to_owned()), ..SummaryOptions::default() };
    let largest = || SummaryOptions { top: Some(TOP), ..SummaryOptions::default() };
    let lowest = || SummaryOptions { sort: Some("score".to_owned()), ..largest() };
    let case = |key: &'static str, label: &'static str, query: SummaryQuery, options: SummaryOptions| Case { key, label, query, options };
    [
        case("plain", "plain summary", query(None, None), SummaryOptions::default()),
        case("weighted", "each account once", query(None, None), weighted()),
        case("weighted_grouped", "each account once, by day and plan", query(Some("plan"), Some("day")), weighted()),
        case("lowest", "accounts with the lowest score", by_account(), lowest()),
        case("lowest_by_day", "accounts with the lowest score, by day", query(Some(ACCOUNT_TAG), Some("day")), lowest()),
        case("largest", "accounts with the most responses", by_account(), largest()),
    ]
}

/// Describes the mistake, if a summary does not count every response and account.
fn miscount(label: &str, summary: &Summary, stored_count: usize, account_count: usize) -> Option<String> {
    let responses = summary.groups.iter().map(|group| group.responses).sum::<u64>() + summary.omitted.unwrap_or(0);
    if responses != stored_count as u64 {
        return Some(format!("{label}: {stored_count} responses were confirmed, but the summary counts {responses}"));
    }
    // An account counts again in each period, so only a summary without groups has the exact number.
    let units = summary.groups.iter().find(|group| group.period.is_none() && group.value.is_none())?.units?;
    let answered_count = account_count.min(stored_count) as u64;
    (units != answered_count).then(|| format!("{label}: {answered_count} accounts have answered, but the summary counts {units}"))
}
