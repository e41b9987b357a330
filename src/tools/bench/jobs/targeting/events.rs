//! The `events` job: measures the throughput of events that no campaign names, and checks that they cause no commit.
//!
//! One campaign has a trigger and another has a goal, so the node has to compare each event's name. The request bodies
//! are built in advance and sent repeatedly, which leaves the CPU to the node.

use std::cell::Cell;
use std::time::Duration;

use futures_util::future::try_join_all;
use serde_json::json;

use super::put_triggered_campaign;
use super::segment::{self, Batch, REQUESTS_MAX};
use crate::client::Api;
use crate::telemetry::names;
use crate::tools::bench::BenchError;
use crate::tools::bench::options::Options;
use crate::tools::bench::report::Report;
use crate::tools::bench::run::{Show, Stage};
use crate::tools::bench::target_nodes::TargetNodes;
use crate::util::clock;

/// Limits the memory for prepared requests.
const PREPARED_EVENTS_MAX: usize = 100_000;

pub(crate) async fn run(options: &Options, show: Show<'_>) -> Result<Report, BenchError> {
    // The users do not connect, so they need no file descriptors.
    let unconnected = Options { user_count: 0, ..options.clone() };
    let nodes = TargetNodes::prepare(&unconnected, &|progress| show(Stage::Nodes(progress))).await?;
    put_triggered_campaign(&nodes, options.payload_bytes).await?;
    nodes.put_targeted_campaign("with-goal", json!({"audience": "everyone", "goal": {"event": "upgrade"}}), options.payload_bytes).await?;
    let apis = (0..nodes.addresses.len()).map(|node_index| nodes.api(node_index)).collect::<Result<Vec<Api>, BenchError>>()?;
    let batches = prepare(options);
    show(Stage::step("warming up"));
    send_for(options.warm_up, &apis, &batches).await?;

    show(Stage::step(format!("sending events for {} s", options.span.as_secs_f64())));
    let before = Commits::read(&apis).await?;
    let (cpu_before, begun) = (nodes.cpu_seconds(), clock::monotonic());
    let count = send_for(options.span, &apis, &batches).await? as f64;
    let (cpu, seconds) = (nodes.cpu_seconds(), clock::monotonic().saturating_duration_since(begun).as_secs_f64());
    let after = Commits::read(&apis).await?;

    let mut report =
        Report::new(format!("events, {} nodes, batches of {}, {REQUESTS_MAX} requests in flight", apis.len(), options.batch_count));
    let commands = after.commands - before.commands;
    report.add("events", "events", count);
    report.add("events_per_second", "events/s", count / seconds);
    report.add("bytes_per_event", "request bytes per event", batches[0].body.len() as f64 / batches[0].item_count as f64);
    if let Some((after, before)) = cpu.zip(cpu_before) {
        report.add("server_cpu_us_per_event", "CPU µs per event, all nodes", (after - before) * 1e6 / count);
    }
    report.add("commands_committed", "commands committed during the run", commands);
    report.add("log_entries", "log entries during the run, including housekeeping", after.entries - before.entries);
    if commands > 0.0 {
        report.broken.push(format!("{commands} commands were committed for events that no campaign names"));
    }
    Ok(report)
}

/// Builds at least one batch, and enough to include every user up to [`PREPARED_EVENTS_MAX`].
fn prepare(options: &Options) -> Vec<Batch> {
    let event = |number: usize| segment::track(&segment::user_id(number % options.user_count.max(1)), number);
    let firsts = (0..options.user_count.clamp(1, PREPARED_EVENTS_MAX)).step_by(options.batch_count);
    firsts.map(|first| Batch::new((first..first + options.batch_count).map(event))).collect()
}

/// Sends the batches in turn until `span` has passed, and returns the number of accepted events.
async fn send_for(span: Duration, apis: &[Api], batches: &[Batch]) -> Result<u64, BenchError> {
    let (begun, next) = (clock::monotonic(), &Cell::new(0_usize));
    let senders = (0..REQUESTS_MAX).map(|_| async move {
        let mut count = 0_u64;
        loop {
            let turn = next.replace(next.get() + 1);
            let batch = &batches[turn % batches.len()];
            batch.send(&apis[turn % apis.len()]).await?;
            count += batch.item_count;
            if clock::monotonic().saturating_duration_since(begun) >= span {
                return Ok::<u64, BenchError>(count);
            }
        }
    });
    Ok(try_join_all(senders).await?.into_iter().sum())
}

/// Counters from the metrics of all nodes.
struct Commits {
    /// Proposed commands, without those that a shard adds to maintain itself.
    commands: f64,
    entries: f64,
}

impl Commits {
    async fn read(apis: &[Api]) -> Result<Commits, BenchError> {
        let mut commits = Commits { commands: 0.0, entries: 0.0 };
        for api in apis {
            let metrics = api.text("/metrics").await?;
            commits.commands += sum(&metrics, names::PROPOSALS_TOTAL);
            commits.entries += sum(&metrics, &format!("{}_count", names::ENTRY_COMMANDS));
        }
        Ok(commits)
    }
}

/// Adds up all series of a metric.
fn sum(metrics: &str, name: &str) -> f64 {
    let series = metrics.lines().filter_map(|line| line.strip_prefix(name)).filter(|rest| rest.starts_with([' ', '{']));
    series.filter_map(|rest| rest.rsplit_once(' ')?.1.parse::<f64>().ok()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sum_covers_the_series_of_one_metric() {
        let metrics = "# TYPE a counter\na{result=\"applied\"} 16\na{result=\"unknown\"} 2\na_count 5\n";
        assert_eq!((sum(metrics, "a"), sum(metrics, "a_count")), (18.0, 5.0));
    }
}
