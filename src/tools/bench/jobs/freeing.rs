//! `history --freeing`: measures the latency of deliveries while the records of a large archived campaign are freed.

use std::time::Duration;

use super::absent::mib;
use super::background::{Background, DELIVERY_RATE};
use super::campaign;
use crate::tools::bench::BenchError;
use crate::tools::bench::options::{LoadTarget, Options};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::Show;

/// The ledger starts to free records this long after a campaign is archived.
const START_DELAY: Duration = Duration::from_secs(10);

/// Compares the latency of deliveries before and while a campaign's records are freed.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub(crate) async fn run_freeing(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let LoadTarget::Own(own) = options.place else { return Err(BenchError::NeedsOwnNodes { job: options.job.name() }) };
    let rate = options.rate.unwrap_or(DELIVERY_RATE);
    let mut report = Report::new(format!("history, freeing {} users beside {rate} deliveries/s", options.user_count));
    let background = Background::start(own, options, show).await?;
    background.complete_campaign(options.user_count, || None).await?;
    let (mut completed, mut freed_bytes) = (0, 0);
    let free = async {
        let full_bytes = background.cluster.ledger_bytes();
        completed = background.nodes.api(0)?.archive_campaign(campaign::ID).await?.campaign.totals.completed;
        background.wait_for_scans().await?;
        freed_bytes = full_bytes.saturating_sub(background.cluster.ledger_bytes());
        Ok(())
    };
    let took = background.compare(&mut report, "freeing", START_DELAY, free).await?;
    background.cluster.stop().await;
    report.add("users_completed", "users who completed the campaign", completed as f64);
    report.add("freed_mib", "decrease of the ledger size estimate, MiB", mib(freed_bytes));
    report.add("freeing_s", "time to free the records, after the delay of 10 s, s", took.as_secs_f64());
    Ok(report)
}
