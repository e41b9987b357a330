//! The `estimates` job: measures the latency and accuracy of audience estimates, and their effect on deliveries.
//!
//! Deliveries run at a fixed rate for two spans. Estimates run beside them in the second span.

use std::time::Duration;

use serde_json::{Value, json};

use super::attributes::PROGRESS_STEP;
use super::segment::{self, Identifier};
use crate::client::Api;
use crate::tools::bench::BenchError;
use crate::tools::bench::jobs::deliver;
use crate::tools::bench::options::Options;
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage};
use crate::tools::bench::target_nodes::TargetNodes;
use crate::tools::bench::waits::{Point, SLOT, Waits};
use crate::util::clock;

/// The connected users who receive the deliveries. They have no attributes.
const CONNECTED_COUNT: usize = 200;
/// The default number of deliveries per second.
const DELIVERY_RATE: f64 = 400.0;
/// The audiences are ranges of `seats`, each with a tenth of the users.
const AUDIENCE_COUNT: usize = 10;
const SEATS_PER_AUDIENCE: usize = 20;

pub(crate) async fn run(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    let (all, rate) = (options.user_count, options.rate.unwrap_or(DELIVERY_RATE));
    let deliveries = Options { user_count: CONNECTED_COUNT, rate: Some(rate), batch_count: 1, ..options.clone() };
    let nodes = TargetNodes::prepare(&deliveries, &|progress| show(Stage::Nodes(progress))).await?;
    let identifier = Identifier { api: nodes.api(0)?, user_id: segment::user_id, batch_count: options.batch_count };
    let progress = |done: usize| {
        if done == all || done % PROGRESS_STEP < options.batch_count {
            show(Stage::Count { done: done as u64, all: all as u64, what: "users with attributes" });
        }
    };
    identifier.run(0..all, &progress).await?;
    let sizes = audience_sizes(all);

    let workers = deliver::begin(&nodes, &deliveries, show).await?;
    show(Stage::step("measuring deliveries without estimates"));
    tokio::time::sleep(options.warm_up + options.span).await;
    show(Stage::step("measuring deliveries with estimates"));
    let (latencies, error_max) = measure(&identifier.api, &sizes, options.span).await?;
    let unfinished = deliver::drain(&workers).await;
    let tally = workers.finish().await?;

    let mut report = Report::new(format!("estimates, {all} users with attributes, beside {rate} deliveries/s"));
    report.add("estimates", "estimates", latencies.count() as f64);
    report.add_waits("estimate", "estimate", &latencies);
    report.add("error_max_percent", "largest relative error of ten audiences of 10 %, %", error_max * 100.0);
    let points = tally.offered.points();
    let (without, with) = points.split_at(points.partition_point(|point| point.at_s < options.span.as_secs_f64()));
    for (key, label, points) in [("baseline_offer", "without", without), ("offer", "with", with)] {
        let label = format!("publish to offer {label} estimates");
        report.add(&format!("{key}_p50_ms"), &format!("{label}, typical p50, ms"), median(points, |point| point.p50_ms));
        report.add(&format!("{key}_p99_ms"), &format!("{label}, typical p99, ms"), median(points, |point| point.p99_ms));
    }
    report.series.push(("publish to offer".to_owned(), points));
    report.marks.push((options.span.as_secs_f64(), "estimates start".to_owned()));
    report.add_guarantee_counts(&tally);
    if unfinished > 0 {
        report.broken.push(format!("{unfinished} rounds did not finish within 15 s of the end"));
    }
    Ok(report)
}

/// Starts one estimate per slot of the plot, until `span` is over and every audience was estimated. Returns their
/// latencies and the largest relative error.
async fn measure(api: &Api, sizes: &[u64; AUDIENCE_COUNT], span: Duration) -> Result<(Waits, f64), BenchError> {
    let (mut latencies, mut error_max, start) = (Waits::new(), 0.0_f64, clock::monotonic());
    for number in (0..).take_while(|number| *number < AUDIENCE_COUNT || clock::monotonic() < start + span) {
        let (index, sent) = (number % AUDIENCE_COUNT, clock::monotonic());
        let estimate = api.estimate_audience(&audience(index), None).await?;
        let now = clock::monotonic();
        latencies.note(now - start, now - sent);
        error_max = error_max.max(estimate.users.abs_diff(sizes[index]) as f64 / sizes[index].max(1) as f64);
        tokio::time::sleep(SLOT.saturating_sub(now - sent)).await;
    }
    Ok((latencies, error_max))
}

/// Returns an audience with a realistic cost. Every user passes its rules on the date and the version.
fn audience(index: usize) -> Value {
    json!({"match": {
        "seats": {"$gte": index * SEATS_PER_AUDIENCE, "$lt": (index + 1) * SEATS_PER_AUDIENCE},
        "signed_up_at": {"$lt": "2026-01-01T00:00:00Z"},
        "app_version": {"$vgte": "4.0.0"},
    }})
}

/// Counts the users of each audience from the attributes that were sent.
fn audience_sizes(user_count: usize) -> [u64; AUDIENCE_COUNT] {
    let mut sizes = [0; AUDIENCE_COUNT];
    for number in 0..user_count {
        let seats = segment::identify("", number)["traits"]["seats"].as_u64().expect("every user has seats");
        sizes[seats as usize / SEATS_PER_AUDIENCE] += 1;
    }
    sizes
}

/// Returns the median of a value over the slots, or 0 without slots.
fn median(points: &[Point], value: fn(&Point) -> f64) -> f64 {
    let mut values: Vec<f64> = points.iter().map(value).collect();
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or_default()
}
