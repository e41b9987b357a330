//! The limits that turn visitors away so that users keep their share, and how each is reported.

use std::ops::RangeInclusive;

use metrics::counter;
use rand::RngExt as _;
use tracing::warn;

use crate::protocol::code::Code;
use crate::protocol::server_message::Bye;
use crate::telemetry::names;
use crate::util::rng::rng;
use crate::util::throttle::LogThrottle;

/// The delay is random, so that a crowd does not return together.
const RETRY_DELAY_MS: RangeInclusive<u64> = 2_000..=10_000;

/// Why a visitor is turned away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VisitorLimit {
    Address,
    Connections,
    ConnectRate,
    Overload,
    Ledger,
}

impl VisitorLimit {
    /// Returns the label in metrics, and the explanation.
    fn describe(self) -> (&'static str, &'static str) {
        match self {
            VisitorLimit::Address => {
                ("visitors_per_address", "the address has reached visitors.per_address; hint: behind a proxy, set http.trusted_proxies")
            }
            VisitorLimit::Connections => ("visitors_connections", "the last fifth of limits.connections is reserved for signed-in users"),
            VisitorLimit::ConnectRate => {
                ("visitors_connects_per_second", "half of the burst of limits.connects_per_second is reserved for signed-in users")
            }
            VisitorLimit::Overload => ("visitors_overload", "the node is overloaded, and serves signed-in users first"),
            VisitorLimit::Ledger => ("visitors_ledger", "half of limits.ledger_bytes_per_shard is reserved for signed-in users"),
        }
    }

    /// Counts and logs that a visitor is turned away. Returns the explanation and a delay for the retry.
    pub(crate) fn turn_away(self) -> Bye {
        static WARNINGS: [LogThrottle; VisitorLimit::Ledger as usize + 1] = [const { LogThrottle::new() }; _];
        let (limit, reason) = self.describe();
        counter!(names::LIMITED_TOTAL, "limit" => limit).increment(1);
        if WARNINGS[self as usize].is_due() {
            warn!(limit, reason, "visitors are turned away");
        }
        Bye { code: Code::RateLimited, reason, after_ms: rng().random_range(RETRY_DELAY_MS) }
    }
}
