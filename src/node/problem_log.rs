//! Logs the problems whose checks have no log line of their own.
//!
//! The checks run twice a second, and a ledger near a threshold can cross it that often. A problem is therefore logged
//! when it begins, at most once a minute when its details change, and once an hour while it lasts.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tracing::{info, warn};

use crate::interfaces::health::{HealthProblem, codes};

const LOGGED_CODES: [&str; 6] = [
    codes::LEDGER_NEARLY_FULL,
    codes::LEDGER_FULL,
    codes::CERTIFICATE_EXPIRING,
    codes::CERTIFICATE_EXPIRED,
    codes::HANDSHAKE_FAILING,
    codes::WEBHOOK_UNDECRYPTABLE,
];
const CHANGE_INTERVAL: Duration = Duration::from_secs(60);
const REPEAT_INTERVAL: Duration = Duration::from_secs(3_600);
/// A problem has ended when no check has found it for this long.
const ENDED_AFTER: Duration = Duration::from_secs(10);

#[derive(Default)]
pub(super) struct ProblemLog {
    logged: BTreeMap<&'static str, Logged>,
}

struct Logged {
    details: Vec<String>,
    logged_at: Instant,
    found_at: Instant,
}

#[derive(Debug, PartialEq, Eq)]
enum Line {
    None,
    Problem,
    Ended,
}

impl ProblemLog {
    /// Takes the results of one round of checks.
    pub(super) fn record(&mut self, problems: &[HealthProblem], now: Instant) {
        for code in LOGGED_CODES {
            let details: Vec<String> =
                problems.iter().filter(|problem| problem.code == code).map(|problem| problem.detail.clone()).collect();
            match self.line_for(code, &details, now) {
                Line::None => {}
                Line::Problem => details.iter().for_each(|detail| warn!(code, detail, "this node needs attention")),
                Line::Ended => info!(code, "a condition that needed attention has ended"),
            }
        }
    }

    fn line_for(&mut self, code: &'static str, details: &[String], now: Instant) -> Line {
        let since = |then: Instant| now.saturating_duration_since(then);
        if details.is_empty() {
            if self.logged.get(code).is_none_or(|logged| since(logged.found_at) < ENDED_AFTER) {
                return Line::None;
            }
            self.logged.remove(code);
            return Line::Ended;
        }
        if let Some(logged) = self.logged.get_mut(code) {
            logged.found_at = now;
            let interval = if logged.details == details { REPEAT_INTERVAL } else { CHANGE_INTERVAL };
            if since(logged.logged_at) < interval {
                return Line::None;
            }
        }
        self.logged.insert(code, Logged { details: details.to_vec(), logged_at: now, found_at: now });
        Line::Problem
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::util::clock;

    #[test]
    fn problem_is_logged_when_it_begins_changes_lasts_and_ends() {
        let (mut log, start) = (ProblemLog::default(), clock::monotonic());
        for (second, detail, expected) in [
            (0, None, Line::None),
            (1, Some("shard 1"), Line::Problem),
            (2, None, Line::None),
            (3, Some("shard 1, 2"), Line::None),
            (61, Some("shard 1, 2"), Line::Problem),
            (200, Some("shard 1, 2"), Line::None),
            (3_661, Some("shard 1, 2"), Line::Problem),
            (3_671, None, Line::Ended),
            (3_672, None, Line::None),
        ] {
            let details = Vec::from_iter(detail.map(str::to_owned));
            assert_eq!(log.line_for(codes::LEDGER_FULL, &details, start + Duration::from_secs(second)), expected, "second {second}");
        }
    }
}
