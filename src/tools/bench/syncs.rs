//! Reads the number and latency of log syncs from each node's metrics. A commit waits for the fastest quorum.

use super::report::Report;

const HISTOGRAM: &str = "engage_log_sync_seconds";

/// One node's histogram, as pairs of upper bound in seconds and cumulative count.
#[derive(Clone, Debug, Default, PartialEq)]
struct Syncs(Vec<(f64, f64)>);

/// The histograms of all nodes at one point in time.
pub(crate) struct AllSyncs(Vec<Syncs>);

impl AllSyncs {
    /// Parses each node's metrics. A node that does not sync has an empty histogram.
    pub(crate) fn of(metrics: &[String]) -> AllSyncs {
        AllSyncs(metrics.iter().map(|text| Syncs::parse(text)).collect())
    }

    /// Returns the total number of syncs since `before`, or `None` if no node syncs.
    pub(crate) fn count_since(&self, before: &AllSyncs) -> Option<f64> {
        let counts = self.0.iter().zip(&before.0).filter_map(|(after, before)| after.since(before).0.last().map(|(_, all)| *all));
        counts.reduce(|all, more| all + more)
    }

    /// Adds each node's sync latency quantiles since `before` to the report.
    pub(crate) fn report_since(&self, before: &AllSyncs, report: &mut Report) {
        for (number, (after, before)) in (1..).zip(self.0.iter().zip(&before.0)) {
            for (word, part) in [("p50", 0.5), ("p99", 0.99), ("p999", 0.999)] {
                if let Some(ms) = after.since(before).quantile_ms(part) {
                    report.add(&format!("syncs_{number}_{word}_ms"), &format!("node {number} sync latency, estimated {word}, ms"), ms);
                }
            }
        }
    }
}

impl Syncs {
    fn parse(text: &str) -> Syncs {
        let begin = format!("{HISTOGRAM}_bucket{{");
        let bucket = |line: &str| {
            let (labels, count) = line.strip_prefix(&begin)?.rsplit_once(' ')?;
            let bound = labels.split_once("le=\"")?.1.split_once('"')?.0;
            Some((bound.replace("+Inf", "inf").parse().ok()?, count.parse().ok()?))
        };
        Syncs(text.lines().filter_map(bucket).collect())
    }

    fn since(&self, before: &Syncs) -> Syncs {
        let before_of = |bound: f64| before.0.iter().find(|(known, _)| *known == bound).map_or(0.0, |(_, count)| *count);
        Syncs(self.0.iter().map(|(bound, count)| (*bound, count - before_of(*bound))).collect())
    }

    /// Interpolates linearly within a bucket. Returns `None` if there were no syncs.
    fn quantile_ms(&self, part: f64) -> Option<f64> {
        let rank = self.0.last().map(|(_, all)| all * part).filter(|rank| *rank > 0.0)?;
        let index = self.0.iter().position(|(_, count)| *count >= rank)?;
        let (low, below) = index.checked_sub(1).map_or((0.0, 0.0), |before| self.0[before]);
        let (high, count) = self.0[index];
        // The last bucket has no upper bound, so use its lower bound.
        let seconds = if high.is_finite() { low + (high - low) * (rank - below) / (count - below) } else { low };
        Some(seconds * 1_000.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_cover_only_new_syncs() {
        let text = |counts: [u32; 3]| {
            let lines = ["0.001", "0.01", "+Inf"].iter().zip(counts);
            let lines = lines.map(|(bound, count)| format!("engage_log_sync_seconds_bucket{{le=\"{bound}\"}} {count}\n"));
            format!("# TYPE engage_log_sync_seconds histogram\n{}engage_log_sync_seconds_sum 3\n", lines.collect::<String>())
        };
        let syncs = Syncs::parse(&text([150, 250, 260])).since(&Syncs::parse(&text([100, 150, 160])));
        assert_eq!(syncs.0, [(0.001, 50.0), (0.01, 100.0), (f64::INFINITY, 100.0)]);
        assert_eq!(syncs.quantile_ms(0.5), Some(1.0));
        assert!(syncs.quantile_ms(0.75).is_some_and(|ms| (ms - 5.5).abs() < 1e-6));
        assert_eq!(Syncs::parse("").quantile_ms(0.5), None);
        assert_eq!(Syncs::parse(&text([0, 0, 5])).quantile_ms(0.5), Some(10.0), "beyond all bounds");
    }
}
