//! Small helpers for time, randomness, retries, blocking work, exports and embedded files.

pub mod backoff;
pub(crate) mod batches;
pub(crate) mod blocking;
pub(crate) mod bundles;
pub mod clock;
pub(crate) mod export;
pub(crate) mod in_flight;
pub(crate) mod input;
pub(crate) mod json_text;
pub(crate) mod local_address;
pub(crate) mod outbound;
pub(crate) mod plural;
pub mod rng;
pub(crate) mod throttle;
