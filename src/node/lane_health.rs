//! Reports the lanes that keep lagging. A single stall passes without a report.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::interfaces::health::{HealthProblem, codes};

/// A lane is reported once its lag has exceeded [`LAG_MAX`] in every check for [`REPORTED_AFTER`].
const LAG_MAX: Duration = Duration::from_millis(250);
const REPORTED_AFTER: Duration = Duration::from_secs(5);

/// Since when each lane has been lagging.
#[derive(Default)]
pub(super) struct LaneHealth(BTreeMap<&'static str, Instant>);

impl LaneHealth {
    /// Takes the current lag of each lane. A lane may appear once for each of its threads.
    pub(super) fn check(&mut self, lags: impl Iterator<Item = (&'static str, Duration)>, now: Instant) -> Option<HealthProblem> {
        let lagging = lags.filter(|(_, lag)| *lag > LAG_MAX).map(|(lane, _)| lane);
        self.0 = lagging.map(|lane| (lane, self.0.get(lane).copied().unwrap_or(now))).collect();
        let reported: Vec<&str> = self.0.iter().filter(|(_, since)| now >= **since + REPORTED_AFTER).map(|(lane, _)| *lane).collect();
        if reported.is_empty() {
            return None;
        }
        let (lanes, lag_ms) = (reported.join(", "), LAG_MAX.as_millis());
        let hint = "the node lacks CPU time; check its CPU limit and the other programs on its machine, or add a node";
        Some(HealthProblem::new(codes::LANE_LAGGING, format!("tasks wait over {lag_ms} ms for a thread ({lanes}); hint: {hint}")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::util::clock;

    #[test]
    fn only_a_lasting_lag_is_reported() {
        let (mut health, start) = (LaneHealth::default(), clock::monotonic());
        let mut check = |apply_ms, seconds| {
            let lags = [("consensus", Duration::ZERO), ("apply", Duration::from_millis(apply_ms))];
            health.check(lags.into_iter(), start + Duration::from_secs(seconds))
        };
        assert_eq!([check(9_000, 0), check(1, 4), check(300, 5), check(300, 9)], [None, None, None, None]);
        assert!(check(300, 10).is_some_and(|problem| problem.code == codes::LANE_LAGGING && problem.detail.contains("(apply)")));
        assert_eq!(check(1, 11), None);
    }
}
