//! The process-wide metrics recorder and its Prometheus output.

use metrics_exporter_prometheus::{Matcher, PrometheusBuilder, PrometheusHandle};
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use super::describe::{HELP, Kind, help_of, kind_of};
use super::names;
use super::readings::label_of;

/// Bucket upper bounds of the `_seconds` histograms, from 50 µs to 10 s.
pub(crate) const SECONDS_BUCKETS: [f64; 17] =
    [0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0];
const COMMANDS_BUCKETS: [f64; 10] = [1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0, 512.0];

/// Counters without labels.
const WITHOUT_LABELS: &[&str] = &[
    names::LOG_LINES_DROPPED_TOTAL,
    names::LATE_RECORDS_EVICTED_TOTAL,
    names::OUTCOMES_EVICTED_TOTAL,
    names::VISITOR_OUTCOMES_REDUCED_TOTAL,
    names::WEBHOOK_OUTCOMES_TOTAL,
    names::WEBHOOK_FAILURES_TOTAL,
    names::WEBHOOK_REJECTED_TOTAL,
    names::SPANS_LOST_TOTAL,
    names::OFFERS_TOTAL,
    names::REDELIVERY_AFTER_ACK_TOTAL,
    names::LEASES_RUN_OUT_TOTAL,
    names::CONNECTIONS_SHED_TOTAL,
    names::NOTICES_SENT_TOTAL,
    names::NOTICES_SEEN_TOTAL,
    names::ATTRIBUTES_DROPPED_TOTAL,
    names::RESERVE_NEEDED_TOTAL,
    names::SNAPSHOTS_TOTAL,
    names::SNAPSHOTS_SENT_TOTAL,
    names::SNAPSHOTS_INSTALLED_TOTAL,
    names::STORAGE_DAMAGE_TOTAL,
];

/// Failure to install the metrics recorder.
#[derive(Debug, thiserror::Error)]
#[error("cannot install the metrics recorder: {0}")]
pub struct MetricsError(String);

static HANDLE: OnceLock<PrometheusHandle> = OnceLock::new();

/// Installs the global metrics recorder. Later calls have no effect.
///
/// # Errors
/// Returns [`MetricsError`] if a different recorder is already installed.
pub(crate) fn install_metrics() -> Result<(), MetricsError> {
    static INSTALLING: Mutex<()> = Mutex::new(());
    let _one_at_a_time = INSTALLING.lock().unwrap_or_else(PoisonError::into_inner);
    if HANDLE.get().is_some() {
        return Ok(());
    }
    let failed = |error: &dyn std::fmt::Display| MetricsError(error.to_string());
    let builder = PrometheusBuilder::new()
        .set_buckets_for_metric(Matcher::Suffix("_seconds".to_owned()), &SECONDS_BUCKETS)
        .and_then(|builder| builder.set_buckets_for_metric(Matcher::Full(names::ENTRY_COMMANDS.to_owned()), &COMMANDS_BUCKETS))
        .map_err(|error| failed(&error))?;
    let handle = builder.install_recorder().map_err(|error| failed(&error))?;
    describe_all();
    let _ = HANDLE.set(handle);
    Ok(())
}

fn describe_all() {
    for &(name, help) in HELP {
        match kind_of(name) {
            Kind::Counter => metrics::describe_counter!(name, help),
            Kind::Gauge => metrics::describe_gauge!(name, help),
            Kind::Histogram => metrics::describe_histogram!(name, help),
        }
    }
    // Register these at 0, because an alert on a missing counter never fires. Labelled counters are registered where
    // their label values are known.
    for &name in WITHOUT_LABELS {
        drop(metrics::counter!(name));
    }
}

/// Renders all metrics in Prometheus text format, omitting removed nodes. Empty before [`install_metrics`].
#[must_use]
pub(crate) fn render() -> String {
    let text = HANDLE.get().map(PrometheusHandle::render).unwrap_or_default();
    let removed = removed_nodes();
    if removed.is_empty() { text } else { without(&text, &removed) }
}

/// Names of removed nodes. The recorder never deletes a series, so theirs are filtered out during rendering.
static REMOVED_NODES: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

fn removed_nodes() -> MutexGuard<'static, BTreeSet<String>> {
    REMOVED_NODES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Hides the series whose `node` label is `name`.
pub(crate) fn hide_node(name: &str) {
    removed_nodes().insert(name.to_owned());
}

/// Reverses [`hide_node`] when a new node reuses the name.
pub(crate) fn show_node(name: &str) {
    removed_nodes().remove(name);
}

fn without(text: &str, nodes: &BTreeSet<String>) -> String {
    let is_shown = |line: &&str| label_of(line, "node").is_none_or(|node| !nodes.contains(&node));
    text.split_inclusive('\n').filter(is_shown).collect()
}

/// Aggregates buffered histogram samples. Call this every few seconds, because the buffers grow between calls.
pub(crate) fn upkeep() {
    if let Some(handle) = HANDLE.get() {
        handle.run_upkeep();
    }
}

/// Appends a metric that is computed at scrape time, with one line per pair of labels and value.
///
/// Writes nothing if `values` is empty, so a shard that moved to another node leaves no stale series.
pub fn write_gauge(text: &mut String, name: &str, values: impl IntoIterator<Item = (String, u64)>) {
    let mut values = values.into_iter().peekable();
    if values.peek().is_none() {
        return;
    }
    let kind = if kind_of(name) == Kind::Counter { "counter" } else { "gauge" };
    let _ = writeln!(text, "# HELP {name} {}\n# TYPE {name} {kind}", help_of(name));
    for (labels, value) in values {
        let _ = if labels.is_empty() { writeln!(text, "{name} {value}") } else { writeln!(text, "{name}{{{labels}}} {value}") };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recorded_metrics_render_with_help() {
        install_metrics().unwrap();
        install_metrics().unwrap();
        metrics::histogram!(names::COMMIT_SECONDS).record(0.003);
        upkeep();
        let text = render();
        for part in [
            "# TYPE engage_redelivery_after_ack_total counter",
            "engage_redelivery_after_ack_total 0",
            "# HELP engage_commit_seconds Time from proposing a log entry to its result, in seconds.",
            "engage_commit_seconds_bucket{le=\"0.005\"}",
        ] {
            assert!(text.contains(part), "{part} is not in\n{text}");
        }
    }

    #[test]
    fn scraped_gauge_has_help_type_and_labels() {
        let mut text = String::new();
        write_gauge(&mut text, names::USERS, []);
        assert_eq!(text, "");
        write_gauge(&mut text, names::USERS, [("shard=\"3\"".to_owned(), 7)]);
        write_gauge(&mut text, names::PROCESS_OPEN_FDS, [(String::new(), 9)]);
        let expected = "# HELP engage_users Number of users in each shard that this node owns.\n# TYPE engage_users gauge\nengage_users{shard=\"3\"} 7\n\
                        # HELP process_open_fds Number of open file descriptors.\n# TYPE process_open_fds gauge\nprocess_open_fds 9\n";
        assert_eq!(text, expected);
    }
}
