//! Benchmark results, formatted as a table or as JSON.

use serde_json::{Map, Value, json};

use super::tally::Tally;
use super::waits::{Point, Waits};

/// One measured value.
#[derive(Clone, Debug)]
pub(crate) struct Metric {
    /// The JSON key, which ends with the unit.
    pub(crate) key: String,
    /// The label in the table.
    pub(crate) label: String,
    pub(crate) value: f64,
}

/// The results of a benchmark.
#[derive(Clone, Debug)]
pub struct Report {
    /// A description of the job and its parameters.
    pub title: String,
    pub(crate) metrics: Vec<Metric>,
    /// Named series of latency over time.
    pub(crate) series: Vec<(String, Vec<Point>)>,
    /// Events to mark in the plot, such as kills, with their time in seconds.
    pub(crate) marks: Vec<(f64, String)>,
    errors: Vec<(String, u64)>,
    /// Descriptions of violated guarantees.
    pub broken: Vec<String>,
}

impl Report {
    pub(crate) fn new(title: String) -> Report {
        Report { title, metrics: Vec::new(), series: Vec::new(), marks: Vec::new(), errors: Vec::new(), broken: Vec::new() }
    }

    pub(crate) fn add(&mut self, key: &str, label: &str, value: f64) {
        self.metrics.push(Metric { key: key.to_owned(), label: label.to_owned(), value });
    }

    /// Adds the p50, p99, p99.9 and maximum of a latency histogram.
    pub(crate) fn add_waits(&mut self, key: &str, label: &str, waits: &Waits) {
        for (word, part) in [("p50", 0.5), ("p99", 0.99), ("p999", 0.999)] {
            self.add(&format!("{key}_{word}_ms"), &format!("{label}, {word}, ms"), waits.quantile_ms(part));
        }
        self.add(&format!("{key}_max_ms"), &format!("{label}, max, ms"), waits.max_ms());
    }

    /// Adds the counts of repeated offers and errors, which every job with connected users reports.
    pub(crate) fn add_guarantee_counts(&mut self, tally: &Tally) {
        self.add("offered_again_after_confirm", "offered again after confirm", tally.again_after_confirm as f64);
        self.add("offered_again_before_confirm", "offered again before confirm", tally.again_before_confirm as f64);
        self.add("errors", "errors", tally.errors().values().sum::<u64>() as f64);
        self.errors = tally.errors().iter().map(|(kind, count)| (kind.clone(), *count)).collect();
        if tally.again_after_confirm > 0 {
            self.broken.push(format!("{} offers arrived after their confirm", tally.again_after_confirm));
        }
    }

    /// Looks up a value by its JSON key.
    #[must_use]
    pub(crate) fn figure(&self, key: &str) -> Option<f64> {
        self.metrics.iter().find(|metric| metric.key == key).map(|metric| metric.value)
    }

    /// Returns one table row per value and per error kind.
    #[must_use]
    pub fn rows(&self) -> Vec<Vec<String>> {
        let metrics = self.metrics.iter().map(|metric| vec![metric.label.clone(), number(metric.value)]);
        let errors = self.errors.iter().map(|(kind, count)| vec![format!("error: {kind}"), count.to_string()]);
        metrics.chain(errors).collect()
    }

    /// Returns the report as JSON, including the latency series.
    #[must_use]
    pub fn json(&self) -> Value {
        let metrics: Map<String, Value> = self.metrics.iter().map(|metric| (metric.key.clone(), json!(metric.value))).collect();
        let errors: Map<String, Value> = self.errors.iter().map(|(kind, count)| (kind.clone(), json!(count))).collect();
        let point = |point: &Point| json!({"at_s": point.at_s, "p50_ms": point.p50_ms, "p99_ms": point.p99_ms, "max_ms": point.max_ms});
        let series: Map<String, Value> =
            self.series.iter().map(|(name, points)| (name.clone(), points.iter().map(point).collect())).collect();
        json!({"title": self.title, "figures": metrics, "errors": errors, "series": series, "broken": self.broken})
    }
}

/// Formats a number with thousands separators, and with fewer decimals as it grows.
fn number(value: f64) -> String {
    let digits = match value.abs() {
        small if small < 10.0 && small.fract() != 0.0 => 3,
        middle if middle < 1_000.0 && middle.fract() != 0.0 => 1,
        _ => 0,
    };
    let text = format!("{value:.digits$}");
    let (integer, rest) = text.split_at(text.find('.').unwrap_or(text.len()));
    let (sign, integer) = integer.strip_prefix('-').map_or(("", integer), |integer| ("-", integer));
    let mut grouped = String::new();
    for (index, digit) in integer.chars().enumerate() {
        if index > 0 && (integer.len() - index).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    format!("{sign}{grouped}{rest}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_grouped_and_rounded() {
        assert_eq!([0.1234, 12.34, 123.0, 1_234.5, 1_234_567.0].map(number), ["0.123", "12.3", "123", "1,234", "1,234,567"]);
    }

    #[test]
    fn offer_after_confirm_is_a_violation() {
        let mut tally = Tally::new();
        let mut report = Report::new("a run".to_owned());
        report.add_guarantee_counts(&tally);
        assert!(report.broken.is_empty());
        tally.again_after_confirm = 1;
        report.add_guarantee_counts(&tally);
        assert_eq!(report.broken.len(), 1);
        assert_eq!(report.json()["figures"]["offered_again_after_confirm"], 1.0);
    }
}
