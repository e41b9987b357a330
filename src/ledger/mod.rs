//! The ledger: the deterministic state machine that makes every delivery decision for one shard.
//!
//! [`Ledger::apply`] takes a [`Command`] and a time, and returns a [`Reply`] and the effects to send to connections.
//! This module imports nothing from the rest of the crate and has no clock, randomness, I/O or logging. The same
//! commands at the same times therefore produce the same state, byte for byte, on every replica.
//!
//! # Where decisions are made
//!
//! Start with `Ledger::execute` in `dispatch.rs`. For a command about a user, `Ledger::with_user` in `ledger.rs`
//! applies campaign changes and expiries, runs the command's handler, and then makes any offers that are possible.
//!
//! | Decision | Function | File |
//! |---|---|---|
//! | Is a publish new, a duplicate or over a limit? | `User::publish` | `user/state.rs` |
//! | Which device is offered which delivery? | `User::fill`, `User::find_candidate` | `user/offer.rs` |
//! | Does an ack or dismiss advance or settle a delivery? | `User::ack`, `User::dismiss` | `user/ack.rs` |
//! | Is stale or late data stored? | `Delivery::accept_data`, `User::store_late_answer` | `user/answers.rs` |
//! | Is a connection accepted, and what is it sent? | `User::attach` | `user/attach.rs` |
//! | How is a delivery withdrawn or settled? | `User::withdraw`, `User::settle` | `user/state.rs` |
//! | When does a delivery or lease expire? | `User::pass_time` | `user/due.rs` |
//! | Which campaigns does a user receive? | `deliveries::join_campaigns` | `campaign/deliveries.rs` |
//! | Does a campaign select a user? | `Subject::exclusions` | `campaign/selection.rs` |
//! | What does a request or a link open? | `requests::request` | `campaign/request.rs` |
//! | When does a request lapse? | `lapse::update_requests` | `user/requested.rs` |
//! | Which of a person's responses counts? | `unfinished::count_once` | `campaign/unfinished.rs` |
//! | When is a campaign's offer withdrawn? | `eligibility::withdraw_ineligible` | `campaign/eligibility.rs` |
//! | When does an event trigger a campaign? | `triggers::track` | `targeting/progress.rs` |
//! | Which variant does a user get, and who converts? | `experiments::assign`, `experiments::convert` | `campaign/assignment.rs` |
//! | Which answers are stored? | `User::record` | `responses/record.rs` |
//!
//! # Layout
//!
//! - [`model`]: commands, replies, effects, IDs, settings and rule versions.
//! - [`user`]: the state of one user and the delivery rules.
//! - [`campaign`]: engagements that go to many users.
//! - [`targeting`]: attributes, conditions, triggers and tests of campaigns.
//! - [`personalize`]: substituting a user's values into a payload.
//! - [`audit`]: the log of administrative requests.
//! - [`capacity`]: which data a nearly full ledger still accepts.
//! - [`merge`]: merging two user IDs.
//! - [`outcomes`]: the log behind the outcome feed.
//! - [`responses`]: what users answered to campaigns.
//! - [`privacy`]: erasing and exporting a user.
//! - [`storage`]: compact in-memory formats and snapshots.
//! - [`invariants`]: checks of the properties that hold after every command.
//!
//! # Delivery states
//!
//! A delivery only moves to the right. The final states are called settled.
//!
//! ```text
//! queued ─ offered ─ shown ─ in_progress ─┬─ completed   the last step was acked (or the first ack settles)
//!                                         ├─ dismissed   the user dismissed it
//!                                         ├─ expired     window_closed, ttl, max_offers, campaign_ended, spacing
//!                                         ├─ withdrawn   publisher, reset, merged
//!                                         └─ dropped     buffer_full, user_forgotten
//! ```
//!
//! # Terms
//!
//! See also `docs/concepts/overview.md`.
//!
//! - A **spread** is a device-scoped engagement. Each device gets its own delivery of it.
//! - A **holder** is a device that has a delivery on screen.
//! - A **record** is what the ledger retains of a settled delivery, to block redelivery and confirm late acks.
//! - The **carry** is the time after settling during which a record also blocks redelivery in the next window.

pub mod model;
pub mod targeting;
pub mod personalize;
pub mod outcomes;
pub mod audit;
pub mod responses;
pub mod campaign;
pub mod user;
pub mod capacity;
pub(crate) mod features;
mod hooks;
pub mod merge;
pub mod storage;
#[expect(clippy::module_inception, reason = "`Ledger` is the main type of this module")]
pub mod ledger;
pub(crate) mod apply;
pub(crate) mod reads;
pub mod invariants;

pub use ledger::Ledger;
pub use model::command::Command;
pub use model::reply::{Applied, Reply};

// Names of released versions.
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
#[doc(hidden)]
pub use self::{apply::advance, reads::search};
#[doc(hidden)]
pub mod privacy {
    pub use super::reads::export;
}
