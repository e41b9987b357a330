//! Derives coverage counters from the product's metrics, which show paths that neither clients nor logs do.

use std::sync::Arc;

use metrics::{Counter, CounterFn, Gauge, Histogram, Key, KeyName, LocalRecorderGuard, Metadata, Recorder, SharedString, Unit};

use super::add;

/// The labels that become part of a counter's name. They describe what happened, whereas other labels identify where.
const LABELS: [&str; 8] = ["greeting", "result", "reason", "limit", "kind", "code", "type", "status"];

static RECORDER: CoverageRecorder = CoverageRecorder;

/// Records this thread's metrics as coverage counters until the guard is dropped. Overrides the global recorder.
pub fn install() -> LocalRecorderGuard<'static> {
    metrics::set_default_local_recorder(&RECORDER)
}

struct CoverageRecorder;

/// Converts a metric to a counter name. For example, `engage_session_attaches_total{greeting="again"}` becomes
/// `session_attaches_again`.
fn counter_name(key: &Key) -> String {
    let name = key.name().trim_start_matches("engage_").trim_end_matches("_total");
    let labels = key.labels().filter(|label| LABELS.contains(&label.key()));
    labels.fold(name.to_owned(), |name, label| format!("{name}_{}", label.value()))
}

impl Recorder for CoverageRecorder {
    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        // These metrics count every message, and show nothing about coverage.
        if key.name().contains("_link_") || key.name().contains("_http_") {
            return Counter::noop();
        }
        Counter::from_arc(Arc::new(CoverageCounter(counter_name(key))))
    }

    fn register_gauge(&self, _: &Key, _: &Metadata<'_>) -> Gauge {
        Gauge::noop()
    }

    fn register_histogram(&self, _: &Key, _: &Metadata<'_>) -> Histogram {
        Histogram::noop()
    }
}

struct CoverageCounter(String);

impl CounterFn for CoverageCounter {
    fn increment(&self, value: u64) {
        add(&self.0, value);
    }

    /// The product never sets a counter to an absolute value.
    fn absolute(&self, _: u64) {}
}
