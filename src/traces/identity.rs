//! The ids of spans and traces: drawn for requests, and for deliveries made of their keys.

use opentelemetry::trace::{SpanContext, SpanId, TraceFlags, TraceId, TraceState};
use rand::RngExt as _;
use xxhash_rust::xxh3::Xxh3;

use crate::ledger::model::ids::{EngagementId, UserId, WindowId};
use crate::rng::rng;

/// The trace of one delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct DeliveryTrace {
    trace: TraceId,
    first: SpanId,
}

impl DeliveryTrace {
    /// Of this key: the same on every node.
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

    /// Whether it is one of so many in a hundred. All nodes say the same.
    pub fn is_among(&self, percent: u8) -> bool {
        is_among(self.trace, percent)
    }

    /// The publish, which all that follows belongs to.
    pub fn first(&self) -> SpanContext {
        sampled(self.trace, self.first)
    }

    /// A new span of it.
    pub fn next(&self) -> SpanContext {
        sampled(self.trace, draw_span())
    }
}

/// A new trace, if it is one of so many in a hundred.
pub(super) fn draw(percent: u8) -> Option<SpanContext> {
    let trace = TraceId::from(rng().random::<u128>().max(1));
    is_among(trace, percent).then(|| sampled(trace, draw_span()))
}

pub(super) fn draw_span() -> SpanId {
    SpanId::from(rng().random::<u64>().max(1))
}

fn is_among(trace: TraceId, percent: u8) -> bool {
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
    fn each_key_has_a_trace_of_its_own_and_always_the_same() {
        assert_eq!(of("ann", "nps", 1), of("ann", "nps", 1));
        let others = [of("ann", "nps", 2), of("ann", "np", 1), of("annn", "ps", 1), of("bob", "nps", 1)];
        for other in others {
            assert_ne!(other.trace, of("ann", "nps", 1).trace);
        }
    }

    #[test]
    fn about_so_many_in_a_hundred_are_traced() {
        let count = |percent| (0..2_000).filter(|index| of("ann", &format!("e{index}"), 1).is_among(percent)).count();
        assert_eq!((count(0), count(100)), (0, 2_000));
        assert!((400..600).contains(&count(25)), "{}", count(25));
    }
}
