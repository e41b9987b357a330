//! Small helpers for time, randomness, retries and blocking work.

pub mod backoff;
pub mod blocking;
pub mod clock;
pub mod in_flight;
pub(crate) mod outbound;
pub mod rng;
