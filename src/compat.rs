//! The top-level module paths of released versions. Only other programs use them.
//!
//! Released names inside a module are in one block, after that module's code. `tests/core/public_api.rs` checks both.

pub use crate::interfaces as ports;
pub use crate::services::{campaigns, merges, outcome_feed as feed, tracking as events, webhooks as hooks};
pub use crate::telemetry::traces;
pub use crate::tools::{bench, demo, history, local_cluster as fleet};
pub use crate::util::{backoff, blocking, clock, in_flight as in_progress, rng, rng as dice};
