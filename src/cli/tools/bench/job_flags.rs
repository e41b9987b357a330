//! The flags that belong to single jobs, with one struct per job.
//!
//! Other jobs ignore a flag that has a default value, such as `--kills`, and reject the remaining flags.

use anyhow::bail;
use clap::Args;

use crate::cli::input;
use crate::tools::bench::options::{HISTORY_CAMPAIGN_COUNT, Job};
use crate::tools::bench::{Crowd, resources};

const DEFAULT_RESPONSE_COUNT: usize = 100_000;

#[derive(Debug, Args)]
pub(super) struct JobFlags {
    #[command(flatten)]
    pub(super) deliver: DeliverFlags,
    #[command(flatten)]
    pub(super) recover: RecoverFlags,
    #[command(flatten)]
    pub(super) commit: CommitFlags,
    #[command(flatten)]
    pub(super) absent: AbsentFlags,
    #[command(flatten)]
    pub(super) answers: AnswersFlags,
    #[command(flatten)]
    pub(super) failover: FailoverFlags,
    #[command(flatten)]
    pub(super) page_views: PageViewsFlags,
    #[command(flatten)]
    pub(super) campaign: CampaignFlags,
    #[command(flatten)]
    pub(super) history: HistoryFlags,
    #[command(flatten)]
    pub(super) visitors: VisitorsFlags,
}

impl JobFlags {
    /// Rejects flags that `job` does not support, and processes whose CPU time cannot be read.
    pub(super) fn check(&self, job: Job) -> anyhow::Result<()> {
        if self.answers.responses.is_some() {
            require_job(job, Job::Answers, "--responses")?;
        }
        if self.answers.accounts.is_some() {
            require_job(job, Job::Answers, "--accounts")?;
        }
        if self.absent.experiment {
            require_job(job, Job::Absent, "--experiment")?;
        }
        if self.campaign.personalize {
            require_job(job, Job::Campaign, "--personalize")?;
        }
        if self.campaign.ack {
            require_job(job, Job::Campaign, "--ack")?;
        }
        if !self.deliver.pid.is_empty() {
            require_job(job, Job::Deliver, "--pid")?;
            self.deliver.check_processes()?;
        }
        if self.page_views.conditions.is_some() {
            require_job(job, Job::PageViews, "--conditions")?;
        }
        if self.page_views.waiting_survey {
            require_job(job, Job::PageViews, "--waiting-survey")?;
        }
        let has_history_flag = self.history.campaigns.is_some() || self.history.freeing;
        if has_history_flag && job != Job::History {
            bail!("{} does not support --campaigns or --freeing; hint: use them with history", job.name());
        }
        let has_visitors_flag = self.visitors.visitors.is_some() || self.visitors.arrivals.is_some();
        if has_visitors_flag && job != Job::Visitors {
            bail!("{} does not support --visitors or --arrivals; hint: use them with visitors", job.name());
        }
        Ok(())
    }
}

/// Rejects `flag` unless the selected job is the one that supports it.
fn require_job(selected: Job, required: Job, flag: &str) -> anyhow::Result<()> {
    if selected != required {
        bail!("{} does not support {flag}; hint: use {flag} with {}", selected.name(), required.name());
    }
    Ok(())
}

#[derive(Debug, Args)]
pub(super) struct DeliverFlags {
    /// Process of the `--url` cluster whose CPU time `deliver` reports; can be repeated
    #[arg(long, value_name = "PID", requires = "url")]
    pub(super) pid: Vec<u32>,
}

impl DeliverFlags {
    fn check_processes(&self) -> anyhow::Result<()> {
        for &pid in &self.pid {
            if resources::cpu_seconds(pid).is_none() {
                bail!("cannot read the CPU time of process {pid}; hint: --pid needs Linux and a running process");
            }
        }
        Ok(())
    }
}

#[derive(Debug, Args)]
pub(super) struct RecoverFlags {
    /// Pending deliveries per user in `recover` and `absent`
    #[arg(long, default_value_t = 20, value_parser = input::whole::<usize>(1..=64))]
    pub(super) waiting: usize,
}

#[derive(Debug, Args)]
pub(super) struct CommitFlags {
    /// Concurrent commands in `commit`, or per shard in `growth`
    #[arg(long, default_value_t = 1_024, value_parser = input::whole::<usize>(1..=100_000))]
    pub(super) writers: usize,
}

#[derive(Debug, Args)]
pub(super) struct AbsentFlags {
    /// Settled deliveries per user in `absent`
    #[arg(long, default_value_t = 20, value_parser = input::whole::<usize>(0..=4_000))]
    pub(super) settled: usize,
    /// Run `absent` with a plain campaign, then with variants and a goal, and compare the bytes per user
    #[arg(long)]
    pub(super) experiment: bool,
}

#[derive(Debug, Args)]
pub(super) struct AnswersFlags {
    /// Number of responses that `answers` loads into the response store, and expires [default: 100000]
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<usize>(1..=100_000_000))]
    responses: Option<usize>,
    /// Run `answers` with responses from this many accounts, and measure only the summaries that weight or rank them
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<usize>(1..=100_000))]
    pub(super) accounts: Option<usize>,
}

impl AnswersFlags {
    pub(super) fn response_count(&self) -> usize {
        self.responses.unwrap_or(DEFAULT_RESPONSE_COUNT)
    }
}

#[derive(Debug, Args)]
pub(super) struct FailoverFlags {
    /// Number of times that `failover` kills a node
    #[arg(long, default_value_t = 6, value_parser = input::whole::<usize>(1..=100))]
    pub(super) kills: usize,
}

#[derive(Debug, Args)]
pub(super) struct PageViewsFlags {
    /// Run `page-views` without campaigns, then with this many campaigns that have conditions, and compare the CPU cost
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<usize>(1..=10_000))]
    pub(super) conditions: Option<usize>,
    /// Run `page-views` while a survey waits for another page, so that each view is offered the survey and defers it
    #[arg(long, conflicts_with = "conditions")]
    pub(super) waiting_survey: bool,
}

#[derive(Debug, Args)]
pub(super) struct CampaignFlags {
    /// Run `campaign` without and with personalisation, and compare the times
    #[arg(long)]
    pub(super) personalize: bool,
    /// Run `campaign` with users who ack it, and measure the time until the last confirm
    #[arg(long, conflicts_with = "personalize")]
    pub(super) ack: bool,
}

#[derive(Debug, Args)]
pub(super) struct HistoryFlags {
    /// Number of campaigns that `history` runs and archives [default: 500]
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<usize>(2..=10_000))]
    campaigns: Option<usize>,
    /// Run `history` with one large campaign, and compare the latency of deliveries before and while it is freed
    #[arg(long, conflicts_with = "campaigns")]
    pub(super) freeing: bool,
}

impl HistoryFlags {
    pub(super) fn campaign_count(&self) -> usize {
        self.campaigns.unwrap_or(HISTORY_CAMPAIGN_COUNT)
    }
}

#[derive(Debug, Args)]
pub(super) struct VisitorsFlags {
    /// Number of visitors that arrive in `visitors` [default: 1000000]
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<usize>(1..=4_000_000))]
    visitors: Option<usize>,
    /// Visitors that arrive per second in `visitors` [default: 1000]
    #[arg(long, value_name = "COUNT", value_parser = input::whole::<usize>(10..=1_000_000))]
    arrivals: Option<usize>,
}

impl VisitorsFlags {
    pub(super) fn crowd(&self) -> Crowd {
        let default = Crowd::default();
        let count = self.visitors.unwrap_or(default.count);
        let rate = self.arrivals.map_or(default.rate, |arrivals| arrivals as f64);
        Crowd { count, rate }
    }
}
