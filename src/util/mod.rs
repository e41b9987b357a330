//! Small helpers for time, randomness, retries, blocking work and exports.

pub mod backoff;
pub mod blocking;
pub mod clock;
pub(crate) mod export;
pub mod in_flight;
pub(crate) mod outbound;
pub mod rng;
