//! Runs a benchmark job and returns its report.

use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use super::jobs::targeting::{attributes, conditions, estimates, events, triggers};
use super::jobs::{absent, answers, campaign, commit, deliver, failover, growth, history, idle, page_views, recover, visitors};
use super::options::{HISTORY_CAMPAIGN_COUNT, Job, LoadTarget, Options};
use super::report::Report;
use super::target_nodes::TargetNodes;
use super::{BenchError, plot};
use crate::tools::local_cluster;
use crate::util::clock;

/// The progress of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Stage {
    /// The nodes are starting.
    Nodes(local_cluster::Progress),
    /// `done` of `all` items are complete.
    Count { done: u64, all: u64, what: &'static str },
    /// A step of unknown duration.
    Say(String),
}

impl Stage {
    /// Describes a step of unknown duration.
    pub(crate) fn step(description: impl Into<String>) -> Stage {
        Stage::Say(description.into())
    }
}

/// A progress callback.
pub type Show<'a> = &'a dyn Fn(Stage);

/// Returns a user ID that is unique to this run. On an existing cluster, users from an earlier run would already have
/// settled the same engagements.
pub(crate) fn user_name(number: usize) -> String {
    static RUN: LazyLock<u64> = LazyLock::new(|| clock::wall_ms() / 1_000 % 10_000_000);
    format!("bench-{}-{number}", *RUN)
}

/// Runs a job. Any nodes that it starts are stopped afterwards, and their files are removed.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub async fn run(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    if matches!(options.job, Job::Failover | Job::Estimates) && matches!(options.place, LoadTarget::Given { .. }) {
        return Err(BenchError::NeedsOwnNodes { job: options.job.name() });
    }
    if matches!(options.job, Job::PageViews | Job::Campaign | Job::Events | Job::Triggers) {
        forbid_existing_cluster(options)?;
    }
    match options.job {
        Job::Commit => return commit::run(options, show).await,
        Job::Absent => return absent::run(options, show).await,
        Job::Answers => return run_answers(options, options.user_count, show).await,
        Job::Growth => return growth::run(options, show).await,
        Job::Events => return events::run(options, show).await,
        Job::Triggers => return triggers::run(options, show).await,
        Job::Attributes => return attributes::run(options, show).await,
        Job::Estimates => return estimates::run(options, show).await,
        Job::History => return history::run_history(options, HISTORY_CAMPAIGN_COUNT, show).await,
        Job::Visitors => return visitors::run_visitors(options, visitors::Crowd::default(), show).await,
        Job::Idle | Job::Deliver | Job::Recover | Job::Failover | Job::PageViews | Job::Campaign => {}
    }
    let nodes = TargetNodes::prepare(options, &|progress| show(Stage::Nodes(progress))).await?;
    match options.job {
        Job::Idle => idle::run(&nodes, options, show).await,
        Job::Deliver => deliver::run(&nodes, options, show).await,
        Job::Recover => recover::run(&nodes, options, show).await,
        Job::Failover => failover::run(&nodes, options, show).await,
        Job::PageViews => page_views::run(&nodes, options, show).await,
        Job::Campaign => campaign::run(&nodes, options, show).await,
        Job::Commit
        | Job::Absent
        | Job::Answers
        | Job::Growth
        | Job::Events
        | Job::Triggers
        | Job::Attributes
        | Job::Estimates
        | Job::History
        | Job::Visitors => {
            unreachable!("these jobs return above")
        }
    }
}

/// Runs [`Job::Deliver`] on an existing cluster, and measures the CPU time of these processes.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub(crate) async fn run_with_pids(options: &Options, pids: &[u32], show: Show<'_>) -> Result<Report, BenchError> {
    let mut nodes = TargetNodes::prepare(options, &|progress| show(Stage::Nodes(progress))).await?;
    nodes.given_pids = Some(pids.to_vec());
    deliver::run(&nodes, options, show).await
}

/// Runs [`Job::Answers`] with this many stored responses. [`run()`] stores one per user.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub(crate) async fn run_answers(options: &Options, response_count: usize, show: Show<'_>) -> Result<Report, BenchError> {
    answers::run(options, response_count.max(1), show).await
}

/// Runs [`Job::PageViews`] without campaigns, and then with this many campaigns that have conditions.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub(crate) async fn run_conditions(options: &Options, campaign_count: usize, show: Show<'_>) -> Result<Report, BenchError> {
    forbid_existing_cluster(options)?;
    conditions::run(options, campaign_count, show).await
}

/// Runs [`Job::PageViews`] while a survey waits for another page.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub(crate) async fn run_waiting_survey(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    forbid_existing_cluster(options)?;
    let nodes = TargetNodes::prepare(options, &|progress| show(Stage::Nodes(progress))).await?;
    page_views::run_with_survey(&nodes, options, show).await
}

/// A job that creates campaigns would show them to an existing cluster's users.
pub(super) fn forbid_existing_cluster(options: &Options) -> Result<(), BenchError> {
    match options.place {
        LoadTarget::Given { .. } => Err(BenchError::CreatesCampaigns { job: options.job.name() }),
        LoadTarget::Own(_) => Ok(()),
    }
}

/// Writes a latency plot to `path`. Returns false if the report has no latency data.
///
/// # Errors
/// Returns [`BenchError::Write`] if the file cannot be written.
pub fn draw(report: &Report, path: &Path) -> Result<bool, BenchError> {
    let Some(svg) = plot::svg(report) else { return Ok(false) };
    fs::write(path, svg).map_err(|error| BenchError::Write { path: path.to_owned(), error })?;
    Ok(true)
}
