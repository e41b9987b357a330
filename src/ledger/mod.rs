//! The core: every decision that the contract speaks of is taken here, in [`ledger::Ledger::apply`].
//!
//! Commands go in; a reply and effects come out. The room imports nothing from the rest of the crate, reads no clock, draws no random number, does no IO and
//! writes no log: the same commands at the same times give the same state, byte for byte, on every replica.
//!
//! A delivery's states (CONTRACT §4), always to the right:
//!
//! ```text
//! queued ─ offered ─ shown ─ in_progress ─┬─ completed   the last step, or the showing, was acked
//!                                         ├─ dismissed   the person did not want it
//!                                         ├─ expired     window_closed, ttl, max_offers, campaign_ended, spacing
//!                                         ├─ withdrawn   publisher, reset, merged
//!                                         └─ dropped     buffer_full, user_forgotten
//! ```
//!
//! What always holds stands in [`invariants`], as code. Beside the contract's words the room has two of its own: a **spread** is an engagement of scope device, of
//! which every device gets a delivery; a **place** is the room that an attached device has for offers.

pub mod model;
pub mod user;
pub mod outcomes;
pub mod storage;
pub mod campaign;
pub mod merge;
#[expect(clippy::module_inception, reason = "the ledger is the main type of the room")]
pub mod ledger;
pub mod search;
pub mod invariants;

pub use ledger::Ledger;
pub use model::command::Command;
pub use model::reply::{Applied, Reply};

// Module paths of version 0.1.0.
#[doc(hidden)]
pub use self::campaign::{registry as campaigns, tags, totals};
#[doc(hidden)]
pub use self::model::{command, effect, engagement, ids, limits, reply, time, version, view, window};
#[doc(hidden)]
pub use self::outcomes::{log as outcome_log, outcome, past, readers};
#[doc(hidden)]
pub use self::storage::{notes, snapshot};
#[doc(hidden)]
pub use self::user::profile as person;
