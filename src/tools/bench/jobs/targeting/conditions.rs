//! `page-views --conditions`: compares the cost of a page view without campaigns and with many that have conditions.
//!
//! The same users view pages on the same nodes in both parts. They have a token tag and ten stored attributes, and
//! match no condition.

use serde_json::{Value, json};

use super::segment::Identifier;
use crate::tools::bench::BenchError;
use crate::tools::bench::jobs::page_views::{self, VIEWS_PER_USER, Views};
use crate::tools::bench::options::{Options, PAGE_VIEW_RATE};
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage, user_name};
use crate::tools::bench::target_nodes::TargetNodes;

/// Users per `/v1/batch` request.
const BATCH_COUNT: usize = 100;

pub(crate) async fn run(options: &Options, campaign_count: usize, show: Show<'_>) -> Result<Report, BenchError> {
    let nodes = TargetNodes::prepare(options, &|progress| show(Stage::Nodes(progress))).await?;
    let (user_count, rate) = (options.user_count, options.rate.unwrap_or(PAGE_VIEW_RATE));
    let identifier = Identifier { api: nodes.api(0)?, user_id: user_name, batch_count: BATCH_COUNT };
    let progress = |done: usize| show(Stage::Count { done: done as u64, all: user_count as u64, what: "users with attributes" });
    identifier.run(0..user_count, &progress).await?;
    // A user's first view registers the device. Only the part without campaigns would pay for that.
    let first = page_views::measure(&nodes, options, 1, show).await?;

    let without = measure(&nodes, options, "without campaigns", show).await?;
    for number in 0..campaign_count {
        show(Stage::Count { done: number as u64, all: campaign_count as u64, what: "campaigns created" });
        nodes.put_campaign(&format!("condition-{number}"), json!({ "match": condition(number) }), options.payload_bytes).await?;
    }
    let with = measure(&nodes, options, "with campaigns", show).await?;

    let mut report = Report::new(format!("page-views, {user_count} users, target {rate}/s, {campaign_count} campaigns with conditions"));
    report.add("campaigns", "campaigns", campaign_count as f64);
    report.add("page_views", "page views with campaigns", with.tally.caught_up.count() as f64);
    if let Some((without, with)) = without.cpu_ms_per_view.zip(with.cpu_ms_per_view) {
        report.add("baseline_cpu_ms_per_view", "CPU ms per view without campaigns, all nodes", without);
        report.add("server_cpu_ms_per_view", "CPU ms per view with campaigns, all nodes", with);
        // A very short run can use less CPU than the system's clock tick.
        if without > 0.0 {
            report.add("cpu_ratio", "CPU per view, with / without campaigns", with / without);
        }
    }
    report.add_waits("baseline_hello", "connect to caught_up without campaigns", &without.tally.caught_up);
    report.add_waits("hello", "connect to caught_up with campaigns", &with.tally.caught_up);
    report.series.push(("without campaigns".to_owned(), without.tally.caught_up.points()));
    report.series.push(("with campaigns".to_owned(), with.tally.caught_up.points()));
    report.broken.extend([&first, &without, &with].into_iter().filter_map(Views::failure));
    let mut tally = first.tally;
    tally.merge(without.tally);
    tally.merge(with.tally);
    report.add_guarantee_counts(&tally);
    if let Some(count) = tally.errors().get("unexpected message: offer") {
        report.broken.push(format!("{count} offers went to users who match no condition"));
    }
    Ok(report)
}

async fn measure(nodes: &TargetNodes, options: &Options, part: &str, show: Show<'_>) -> Result<Views, BenchError> {
    show(Stage::step(format!("measuring page views {part}")));
    tokio::time::sleep(options.warm_up).await;
    page_views::measure(nodes, options, VIEWS_PER_USER, show).await
}

/// Returns a condition with three rules. Many users satisfy two of them, and no user satisfies the one listed last.
fn condition(number: usize) -> Value {
    let n = number / 4;
    match number % 4 {
        // Every token has the tag `plan: free`, which overrides the stored attribute.
        0 => json!({
            "seats": {"$gt": n % 20},
            "signed_up_at": {"$olderThan": format!("{}d", 30 + n % 300)},
            "plan": {"$in": ["pro", "enterprise"]},
        }),
        1 => json!({
            "app_version": {"$vgte": format!("3.{n}.0")},
            "country": {"$in": ["US", "DE", "GB", "FR"]},
            "seats": {"$gte": 200 + n},
        }),
        2 => json!({
            "newsletter": true,
            "language": {"$in": ["en", "de", "fr"]},
            "app_version": {"$vlt": format!("3.{n}.0")},
        }),
        _ => json!({
            "plan": {"$ne": "enterprise"},
            "role": {"$in": ["owner", "member"]},
            "signed_up_at": {"$newerThan": format!("{}d", 1 + n % 90)},
        }),
    }
}
