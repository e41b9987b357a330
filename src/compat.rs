//! The top-level module paths of released versions. Only other programs use them.
//!
//! The released names inside a module are at the end of that module's file. `tests/core/public_api.rs` checks both.

pub use crate::interfaces as ports;
pub use crate::services::{campaigns, merges, outcome_feed as feed, tracking as events, webhooks as hooks};
pub use crate::telemetry::traces;
pub use crate::tools::{bench, demo, history, local_cluster as fleet};
pub use crate::util::{backoff, blocking, clock, in_flight as in_progress, rng, rng as dice};
