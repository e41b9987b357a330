//! `engage bench`: turns the flags into [`Options`], runs the job and prints its report. The measurements are in
//! [`crate::tools::bench`].

mod job_name;
mod load_flags;
mod job_flags;
mod cluster_flags;

use std::cell::RefCell;
use std::path::PathBuf;

use anyhow::bail;
use clap::Args;

use self::cluster_flags::ClusterFlags;
use self::job_flags::JobFlags;
use self::job_name::JobName;
use self::load_flags::LoadFlags;
use crate::cli::output;
use crate::cli::progress::ProgressDisplay;
use crate::cli::server::startup_message::not_optimised;
use crate::tools::bench::options::{Job, Options};
use crate::tools::bench::{self, BenchError, Report, Stage};
use crate::tools::local_cluster::Progress;

#[derive(Debug, Args)]
#[command(mut_arg("url", |url| url.help("URL of a node in an existing local cluster, such as http://127.0.0.1:7400 [default: start new nodes]")))]
pub(in crate::cli) struct Bench {
    /// Benchmark to run
    #[arg(value_enum)]
    job: JobName,
    #[command(flatten)]
    load: LoadFlags,
    #[command(flatten)]
    job_flags: JobFlags,
    /// Print the results as JSON
    #[arg(long)]
    json: bool,
    /// Plot latency over time to this SVG file
    #[arg(long, value_name = "FILE")]
    plot: Option<PathBuf>,
    #[command(flatten)]
    cluster: ClusterFlags,
}

impl Bench {
    pub(in crate::cli) async fn run(&self) -> anyhow::Result<()> {
        let options = self.options()?;
        if let Some(warning) = not_optimised() {
            output::note(format_args!("{warning}"));
        }
        let display = RefCell::new(ProgressDisplay::new());
        let progress = |stage: Stage| show_stage(&mut display.borrow_mut(), stage);
        let report = self.run_job(&options, &progress).await?;
        display.borrow().end();
        self.print(&report)?;
        self.write_plot(&report)?;
        check_guarantees(&report)
    }

    /// Validates the flags, and fills in the job's defaults.
    fn options(&self) -> anyhow::Result<Options> {
        let job = self.job.job();
        let is_freeing = self.job_flags.history.freeing;
        self.load.check_rate_range()?;
        self.job_flags.check(job)?;
        if self.cluster.memory && job == Job::History && !is_freeing {
            bail!("history does not support --memory, because it restarts a node");
        }
        // `--span` sets three options. Each job reads only those that apply to it.
        let span = self.load.span.duration();
        Ok(Options {
            job,
            rate: self.load.rate(job)?,
            user_count: self.load.user_count(job, is_freeing)?,
            place: self.cluster.load_target(job)?,
            disks: self.cluster.data_directories(job)?,
            slower_syncs: self.cluster.slower_syncs(job)?,
            span,
            snapshot_interval: span,
            outcomes_keep: span,
            warm_up: self.load.warm_up.duration(),
            payload_bytes: self.load.payload,
            batch_count: self.load.batch_count(job),
            thread_count: self.load.threads,
            waiting_count: self.job_flags.recover.waiting,
            settled_count: self.job_flags.absent.settled,
            kill_count: self.job_flags.failover.kills,
            writer_count: self.job_flags.commit.writers,
        })
    }

    /// Runs the job, or the variant of it that a flag selects.
    async fn run_job(&self, options: &Options, progress: &dyn Fn(Stage)) -> Result<Report, BenchError> {
        let flags = &self.job_flags;
        match options.job {
            Job::Deliver if !flags.deliver.pid.is_empty() => bench::run_with_pids(options, &flags.deliver.pid, progress).await,
            Job::Absent if flags.absent.experiment => bench::run_experiment(options, progress).await,
            Job::Answers => match flags.answers.accounts {
                Some(count) => bench::run_accounts(options, flags.answers.response_count(), count, progress).await,
                None => bench::run_answers(options, flags.answers.response_count(), progress).await,
            },
            Job::PageViews => match flags.page_views.conditions {
                Some(count) => bench::run_conditions(options, count, progress).await,
                None if flags.page_views.waiting_survey => bench::run_waiting_survey(options, progress).await,
                None => bench::run(options, progress).await,
            },
            Job::Campaign if flags.campaign.personalize => bench::run_personalized(options, progress).await,
            Job::Campaign if flags.campaign.ack => bench::run_acked(options, progress).await,
            Job::History if flags.history.freeing => bench::run_freeing(options, progress).await,
            Job::History => bench::run_history(options, flags.history.campaign_count(), progress).await,
            Job::Visitors => bench::run_visitors(options, flags.visitors.crowd(), progress).await,
            _ => bench::run(options, progress).await,
        }
    }

    fn print(&self, report: &Report) -> anyhow::Result<()> {
        let printed = if self.json {
            output::json(&report.json())
        } else {
            output::data(&report.title).and_then(|()| output::data(output::table(&report.rows())))
        };
        output::ignore_broken_pipe(printed)
    }

    fn write_plot(&self, report: &Report) -> anyhow::Result<()> {
        let Some(path) = &self.plot else { return Ok(()) };
        let is_written = bench::draw(report, path)?;
        if is_written {
            output::note(format_args!("wrote the latency plot to {}", path.display()));
        } else {
            output::note(format_args!("this job has no latency plot; {} was not written", path.display()));
        }
        Ok(())
    }
}

/// Fails if the run violated a guarantee.
fn check_guarantees(report: &Report) -> anyhow::Result<()> {
    if report.broken.is_empty() {
        output::note(format_args!("nothing was lost, and nothing was offered again after its confirm"));
        return Ok(());
    }
    bail!("{}", report.broken.join("; "))
}

fn show_stage(display: &mut ProgressDisplay, stage: Stage) {
    match stage {
        Stage::Nodes(Progress::First) => display.set_message("starting n1"),
        Stage::Nodes(Progress::Joining) => display.set_message("joining any other nodes"),
        Stage::Nodes(Progress::Spreading { done, all }) => {
            display.count(u64::try_from(done).unwrap_or(0), u64::try_from(all).unwrap_or(0), "shards placed");
        }
        Stage::Count { done, all, what } => display.count(done, all, what),
        Stage::Say(line) => display.set_message(line),
    }
}
