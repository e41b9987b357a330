//! Ledger time and durations. The ledger never reads a clock; each command is applied with a time.

use serde::{Deserialize, Serialize};

/// A due time that never arrives.
pub(crate) const NEVER: LedgerTime = LedgerTime(u64::MAX);

/// Milliseconds since the Unix epoch, stamped on every log entry by the shard's leader. It never decreases.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LedgerTime(pub u64);

/// A duration of ledger time, in milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Millis(pub u64);

impl LedgerTime {
    /// Adds `span`, saturating on overflow.
    #[must_use]
    pub fn plus(self, span: Millis) -> LedgerTime {
        LedgerTime(self.0.saturating_add(span.0))
    }

    /// Subtracts `span`, saturating at zero.
    #[must_use]
    pub fn before(self, span: Millis) -> LedgerTime {
        LedgerTime(self.0.saturating_sub(span.0))
    }

    /// Returns the time elapsed since `earlier`, or zero if `earlier` is later.
    #[must_use]
    pub fn since(self, earlier: LedgerTime) -> Millis {
        Millis(self.0.saturating_sub(earlier.0))
    }
}
