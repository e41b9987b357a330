//! The `campaign` job: measures how long a campaign takes to reach all connected users.
//!
//! Users leave the campaign on screen and do not ack it. With a rate, ordinary deliveries run beside the sweep.

use std::sync::atomic::Ordering;

use serde_json::json;

use super::options::Options;
use super::report::Report;
use super::run::{Show, Stage};
use super::target_nodes::TargetNodes;
use super::{BenchError, deliver};
use crate::util::clock;

/// The ID of the campaign.
pub(super) const ID: &str = "announcement";

pub(super) async fn run(nodes: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let workers = deliver::begin(nodes, options, show).await?;
    // Latency is recorded only during the sweep.
    workers.shared.directive.send_modify(|directive| directive.from = None);
    show(Stage::step("warming up"));
    tokio::time::sleep(options.warm_up).await;
    let cpu_before = nodes.cpu_seconds();
    workers.shared.directive.send_modify(|directive| directive.from = Some(clock::monotonic()));
    nodes.put_campaign(ID, json!("everyone"), options.payload_bytes).await?;
    workers.reach((options.user_count as u64, "users reached"), |shared| &shared.reached_count, show).await?;
    let cpu = nodes.cpu_seconds().zip(cpu_before).map(|(after, before)| after - before);
    let unfinished = deliver::drain(&workers).await;
    let skipped = workers.shared.skipped_count.load(Ordering::Relaxed);
    let tally = workers.finish().await?;

    let beside = options.rate.map_or_else(String::new, |rate| format!(", beside {rate} deliveries/s"));
    let mut report = Report::new(format!("campaign, {} users{beside}", options.user_count));
    report.add("users_reached", "users reached", tally.reached.count() as f64);
    report.add("all_reached_s", "all reached after, s", tally.reached.max_ms() / 1_000.0);
    report.add("half_reached_s", "half reached after, s", tally.reached.quantile_ms(0.5) / 1_000.0);
    if let Some(cpu) = cpu {
        report.add("server_cpu_s", "CPU s during the sweep, all nodes", cpu);
    }
    if options.rate.is_some() {
        report.add("deliveries", "other deliveries during the sweep", tally.offered.count() as f64);
        report.add_waits(("publish_to_offer", "publish to offer during the sweep"), &tally.offered);
        report.add("not_begun", "rounds skipped (too many in flight)", skipped as f64);
        report.series.push(("publish to offer".to_owned(), tally.offered.points()));
    }
    report.add_guarantee_counts(&tally);
    if unfinished > 0 {
        report.broken.push(format!("{unfinished} rounds did not finish within 15 s of the end"));
    }
    Ok(report)
}
