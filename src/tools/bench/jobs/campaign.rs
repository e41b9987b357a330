//! The `campaign` job: measures how long a campaign takes to reach all connected users.
//!
//! Users leave the campaign on screen, or ack it and wait for the confirm. With a rate, ordinary deliveries run beside
//! the sweep.

use std::sync::atomic::Ordering;

use serde_json::value::to_raw_value;
use serde_json::{Value, json};

use super::deliver;
use super::targeting::segment::Identifier;
use crate::tools::bench::BenchError;
use crate::tools::bench::options::Options;
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage, forbid_existing_cluster, user_name};
use crate::tools::bench::target_nodes::TargetNodes;
use crate::util::clock;

/// The ID of a campaign that users leave on screen.
pub(crate) const ID: &str = "announcement";
/// The ID of a campaign that users ack. It has reached a user when the confirm arrives.
pub(crate) const ACKED_ID: &str = "acked-announcement";
/// Users per `/v1/batch` request.
const BATCH_COUNT: usize = 100;

struct Campaign {
    id: &'static str,
    spec: Value,
}

impl Campaign {
    fn plain(id: &'static str, options: &Options) -> Campaign {
        Campaign { id, spec: json!({"audience": "everyone", "engagement": {"payload": "x".repeat(options.payload_bytes)}}) }
    }
}

pub(crate) async fn run(nodes: &TargetNodes, options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    measure(nodes, options, &Campaign::plain(ID, options), show).await
}

/// Runs the job with users who ack the campaign.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub(crate) async fn run_acked(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let mut report = measure(&start_nodes(options, show).await?, options, &Campaign::plain(ACKED_ID, options), show).await?;
    report.title.push_str(", acked and confirmed");
    Ok(report)
}

async fn start_nodes(options: &Options, show: Show<'_>) -> Result<TargetNodes, BenchError> {
    forbid_existing_cluster(options)?;
    TargetNodes::prepare(options, &|progress| show(Stage::Nodes(progress))).await
}

/// Runs the job without and with `personalize`, each time on new nodes with the same attributes and payload.
///
/// # Errors
/// Returns [`BenchError`] if the job cannot be completed.
pub(crate) async fn run_personalized(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let payload = json!({"title": "News for {{company|you}}", "href": "/news?role={{role}}", "text": "x".repeat(options.payload_bytes)});
    let mut spec = json!({"audience": "everyone", "engagement": {"payload": payload}});
    let plain = measure_with_attributes(options, &spec, show).await?;
    spec["personalize"] = json!(["company", "role"]);
    let mut report = measure_with_attributes(options, &spec, show).await?;
    report.title.push_str(", personalised");
    if let Some((plain, personal)) = plain.figure("all_reached_s").zip(report.figure("all_reached_s")) {
        report.add("plain_all_reached_s", "all reached by a plain campaign after, s", plain);
        report.add("time_ratio", "time, personalised / plain", personal / plain);
    }
    report.broken.extend(plain.broken);
    Ok(report)
}

async fn measure_with_attributes(options: &Options, spec: &Value, show: Show<'_>) -> Result<Report, BenchError> {
    let nodes = start_nodes(options, show).await?;
    show(Stage::step("storing attributes"));
    let identifier = Identifier { api: nodes.api(0)?, user_id: user_name, batch_count: BATCH_COUNT };
    identifier.run(0..options.user_count, &|_| ()).await?;
    measure(&nodes, options, &Campaign { id: ID, spec: spec.clone() }, show).await
}

async fn measure(nodes: &TargetNodes, options: &Options, campaign: &Campaign, show: Show<'_>) -> Result<Report, BenchError> {
    let workers = deliver::begin(nodes, options, show).await?;
    // Latency is recorded only during the sweep.
    workers.shared.directive.send_modify(|directive| directive.from = None);
    show(Stage::step("warming up"));
    tokio::time::sleep(options.warm_up).await;
    let cpu_before = nodes.cpu_seconds();
    workers.shared.directive.send_modify(|directive| directive.from = Some(clock::monotonic()));
    nodes.api(0)?.put_campaign(campaign.id, &to_raw_value(&campaign.spec).expect("a JSON value serializes")).await?;
    workers.reach(options.user_count as u64, "users reached", |shared| &shared.reached_count, show).await?;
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
        report.add_waits("publish_to_offer", "publish to offer during the sweep", &tally.offered);
        report.add("not_begun", "rounds skipped (too many in flight)", skipped as f64);
        report.series.push(("publish to offer".to_owned(), tally.offered.points()));
    }
    report.add_guarantee_counts(&tally);
    if unfinished > 0 {
        report.broken.push(format!("{unfinished} rounds did not finish within 15 s of the end"));
    }
    Ok(report)
}
