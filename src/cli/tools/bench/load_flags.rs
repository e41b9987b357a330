//! The flags that size the load, and their defaults for each job.

use std::ops::RangeInclusive;

use anyhow::bail;
use clap::Args;

use crate::cli::input;
use crate::config::Span;
use crate::tools::bench::options::{Job, PAGE_VIEW_RATE};

const RATES: RangeInclusive<f64> = 0.1..=1_000_000.0;
const FAILOVER_RATE: f64 = 1_000.0;
/// The default rate of deliveries to users while visitors arrive.
const BESIDE_VISITORS_RATE: f64 = 400.0;
/// The default batch size of Segment's Python SDK.
const SEGMENT_BATCH: usize = 100;
/// A page stays open for a second, and must be closed before the same user's next view.
const PAGE_VIEW_GAP_MIN_S: f64 = 1.2;

#[derive(Debug, Args)]
pub(super) struct LoadFlags {
    /// Number of users, each with one device [default: deliver and visitors 1000; idle, recover, commit and failover 10000; absent
    /// and answers 100000; growth up to 1000000; campaign 15000; page-views twice the rate; events 10000; triggers 2000;
    /// attributes and estimates 1000000; history 5000, or 1000000 with --freeing]
    #[arg(long, value_parser = input::whole::<usize>(1..=10_000_000))]
    users: Option<usize>,
    /// Duration of the measurement; in `answers` and `attributes`, the time between snapshots; in `history`,
    /// `outcomes.keep` (at least 1m); unused in `page-views`, `campaign` and `triggers`
    #[arg(long, default_value = "10s", value_parser = input::span())]
    pub(super) span: Span,
    /// Duration of the warm-up before the measurement
    #[arg(long, default_value = "3s", value_parser = input::span())]
    pub(super) warm_up: Span,
    /// Fixed rate in deliveries or page views per second (open loop) [default: closed loop; failover 1000; page-views
    /// 400; estimates, history and visitors 400; triggers 100; campaign no deliveries]
    #[arg(long, value_parser = input::rate())]
    rate: Option<f64>,
    /// Payload size in bytes
    #[arg(long, default_value_t = 200, value_parser = input::bytes(12..=16_384))]
    pub(super) payload: usize,
    /// Maximum number of pending publishes to send in one request, or items per request to /v1/batch [default: 1;
    /// events, attributes and estimates 100]
    #[arg(long, value_parser = input::whole::<usize>(1..=1_000))]
    batch: Option<usize>,
    /// Load generator threads
    #[arg(long, default_value_t = 1, value_parser = input::whole::<usize>(1..=64))]
    pub(super) threads: usize,
}

impl LoadFlags {
    pub(super) fn check_rate_range(&self) -> anyhow::Result<()> {
        if self.rate.is_some_and(|rate| !RATES.contains(&rate)) {
            bail!("--rate is out of range; hint: {} to {} per second", RATES.start(), RATES.end());
        }
        Ok(())
    }

    /// Returns the fixed rate. `None` leaves the choice to the job.
    pub(super) fn rate(&self, job: Job) -> anyhow::Result<Option<f64>> {
        match job {
            Job::Events | Job::Attributes if self.rate.is_some() => {
                bail!("{} does not support --rate, because it sends as fast as the node responds", job.name())
            }
            Job::Failover => Ok(Some(self.rate.unwrap_or(FAILOVER_RATE))),
            Job::Visitors => Ok(Some(self.rate.unwrap_or(BESIDE_VISITORS_RATE))),
            _ => Ok(self.rate),
        }
    }

    /// Returns the number of users. `is_freeing` is the value of `--freeing`.
    pub(super) fn user_count(&self, job: Job, is_freeing: bool) -> anyhow::Result<usize> {
        let view_rate = self.rate.unwrap_or(PAGE_VIEW_RATE);
        let default_count = match job {
            Job::Deliver | Job::Visitors => 1_000,
            Job::Absent | Job::Answers => 100_000,
            Job::Growth | Job::Attributes | Job::Estimates => 1_000_000,
            Job::Idle | Job::Recover | Job::Commit | Job::Failover | Job::Events => 10_000,
            Job::Triggers => 2_000,
            Job::PageViews => (2.0 * view_rate).ceil() as usize,
            Job::Campaign => 15_000,
            Job::History if is_freeing => 1_000_000,
            Job::History => 5_000,
        };
        let user_count = self.users.unwrap_or(default_count);
        if job == Job::PageViews && (user_count as f64) < view_rate * PAGE_VIEW_GAP_MIN_S {
            bail!("a user's page views would overlap; hint: set --users to at least {PAGE_VIEW_GAP_MIN_S} times --rate");
        }
        if job == Job::Triggers && user_count < 2 {
            bail!("triggers needs at least 2 users, because each user receives either an event or a publish");
        }
        Ok(user_count)
    }

    pub(super) fn batch_count(&self, job: Job) -> usize {
        let default_count = match job {
            Job::Events | Job::Attributes | Job::Estimates => SEGMENT_BATCH,
            _ => 1,
        };
        self.batch.unwrap_or(default_count)
    }
}
