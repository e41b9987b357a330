//! Trace and span IDs. Trace IDs are random for requests and derived from the key for deliveries.

use opentelemetry::trace::{SpanContext, SpanId, TraceFlags, TraceId, TraceState};
use rand::RngExt as _;
use xxhash_rust::xxh3::Xxh3;

use crate::ledger::model::ids::{EngagementId, UserId, WindowId};
use crate::util::rng::rng;

/// The trace of one delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DeliveryTrace {
    trace: TraceId,
    first: SpanId,
}

impl DeliveryTrace {
    /// Derives the trace from the delivery key, with the same result on every node.
    pub fn of(user: &UserId, id: &EngagementId, window: WindowId) -> DeliveryTrace {
        let mut hash = Xxh3::new();
        for part in [user.as_str(), id.as_str(), &window.to_string()] {
            hash.update(part.as_bytes());
            hash.update(&[0]);
        }
        let trace = hash.digest128().max(1);
        hash.update(b"first");
        DeliveryTrace { trace: TraceId::from(trace), first: SpanId::from(hash.digest().max(1)) }
    }

    /// Returns whether the trace is sampled at the rate `percent`. All nodes reach the same decision.
    pub(crate) fn is_sampled_at(&self, percent: u8) -> bool {
        is_sampled_at(self.trace, percent)
    }

    /// Returns the context of the root span, `publish`.
    pub fn first(&self) -> SpanContext {
        sampled(self.trace, self.first)
    }

    /// Creates the context of a new span in this trace.
    pub fn next(&self) -> SpanContext {
        sampled(self.trace, random_span_id())
    }
}

/// Starts a random trace. Returns `None` if it is not sampled at the rate `percent`.
pub(super) fn random_trace(percent: u8) -> Option<SpanContext> {
    let trace = TraceId::from(rng().random::<u128>().max(1));
    is_sampled_at(trace, percent).then(|| sampled(trace, random_span_id()))
}

pub(super) fn random_span_id() -> SpanId {
    SpanId::from(rng().random::<u64>().max(1))
}

fn is_sampled_at(trace: TraceId, percent: u8) -> bool {
    u128::from_be_bytes(trace.to_bytes()) % 100 < u128::from(percent)
}

fn sampled(trace: TraceId, span: SpanId) -> SpanContext {
    SpanContext::new(trace, span, TraceFlags::SAMPLED, false, TraceState::default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::model::time::LedgerTime;

    fn of(user: &str, id: &str, at: u64) -> DeliveryTrace {
        let window = WindowId::next(WindowId::default(), LedgerTime(at));
        DeliveryTrace::of(&UserId::parse(user).unwrap(), &EngagementId::parse(id).unwrap(), window)
    }

    #[test]
    fn trace_id_is_stable_and_unique_per_key() {
        assert_eq!(of("ann", "nps", 1), of("ann", "nps", 1));
        let others = [of("ann", "nps", 2), of("ann", "np", 1), of("annn", "ps", 1), of("bob", "nps", 1)];
        for other in others {
            assert_ne!(other.trace, of("ann", "nps", 1).trace);
        }
    }

    #[test]
    fn sampling_matches_percentage() {
        let count = |percent| (0..2_000).filter(|index| of("ann", &format!("e{index}"), 1).is_sampled_at(percent)).count();
        assert_eq!((count(0), count(100)), (0, 2_000));
        assert!((400..600).contains(&count(25)), "{}", count(25));
    }
}
