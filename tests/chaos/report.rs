//! Ends a scenario, and reports its result as a row of the table that `tests/chaos/run` prints.

use std::collections::BTreeMap;
use std::io::Write;

use engage::tools::history;
use engage::tools::history::record::{Entry, Event};

use crate::fault_kind::FaultKind;
use crate::load::{Load, LoadResult, assert_enough_samples};
use crate::output::print_uncaptured;
use crate::scenario::Testbed;
use crate::support::cluster::Cluster;

/// The variable that names the file to append rows to. If it is not set, no row is written.
const TABLE: &str = "ENGAGE_CHAOS_TABLE";

/// The faults that a scenario injected.
pub struct Report {
    name: &'static str,
    faults: String,
}

impl Report {
    pub fn of(name: &'static str, injected: &BTreeMap<FaultKind, usize>) -> Report {
        let faults: Vec<String> = injected.iter().map(|(kind, count)| format!("{} {count}", kind.name())).collect();
        Report { name, faults: faults.join(", ") }
    }

    /// Adds the count of an event that is not a [`FaultKind`].
    pub fn and(mut self, what: &str, count: usize) -> Report {
        let comma = if self.faults.is_empty() { "" } else { ", " };
        self.faults.push_str(&format!("{comma}{what} {count}"));
        self
    }

    /// Ends the load on a healed cluster and prints the result. Panics if a guarantee was violated or there were too
    /// few samples.
    pub async fn finish(self, load: Load, (cluster, testbed): (&Cluster, &Testbed)) {
        let ended = load.end(cluster).await;
        let ended = if testbed.has_wrong_clocks() { ended.with_clocks_apart() } else { ended };
        self.print_summary(&ended);
        assert_enough_samples(&ended.check());
    }

    fn print_summary(&self, ended: &LoadResult) {
        let verdict = history::check_history(&ended.entries);
        let count = |kind| verdict.count(kind);
        let broken = verdict.violations.len() + ended.unsettled.len();
        let outage = longest_outage_ms(&ended.entries);
        print_uncaptured(&format!(
            "{}: {} | {} publishes, {} offers, {} confirms checked | {broken} violations | longest outage {outage} ms",
            self.name,
            self.faults,
            count("published"),
            count("offer"),
            count("confirm"),
        ));
        let Some(path) = std::env::var_os(TABLE) else { return };
        let mut table = std::fs::File::options().create(true).append(true).open(path).expect("the table can be opened");
        let row = [
            self.name,
            &self.faults,
            &count("published").to_string(),
            &count("offer").to_string(),
            &count("confirm").to_string(),
            &broken.to_string(),
            &outage.to_string(),
        ];
        writeln!(table, "{}", row.join("\t")).expect("the table can be written");
    }
}

/// Returns the longest gap between two accepted publishes.
fn longest_outage_ms(entries: &[Entry]) -> u64 {
    let accepted = entries.iter().filter_map(|Entry { t, what, .. }| match what {
        Event::Published { status: 200 | 201, .. } => Some(*t),
        _ => None,
    });
    let times: Vec<u64> = accepted.collect();
    times.windows(2).map(|pair| (pair[1] - pair[0]) / 1_000).max().unwrap_or(0)
}
