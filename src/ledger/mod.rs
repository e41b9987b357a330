//! The ledger: the deterministic state machine that makes every delivery decision for one shard.
//!
//! [`Ledger::apply`] takes a [`Command`] and a time, and returns a [`Reply`] and the effects to send to connections.
//! This module imports nothing from the rest of the crate and has no clock, randomness, I/O or logging. The same
//! commands at the same times therefore produce the same state, byte for byte, on every replica.
//!
//! # Reading order
//!
//! Five files explain a delivery. On a first reading, skip the calls to `hooks`, which add campaigns to it.
//!
//! 1. `user/idempotency.rs`: an ID and a window decide whether a publish is a duplicate.
//! 2. `user/publish.rs`: a new delivery waits in the user's replay buffer.
//! 3. `user/offer.rs`: a device is offered the delivery.
//! 4. `user/ack.rs`: the device confirms that it has shown the delivery.
//! 5. `user/settle.rs`: the delivery leaves all other screens, and its record blocks a second showing.
//!
//! A command gets there through `Ledger::execute` in `apply/dispatch.rs`. `Ledger::with_user` in `ledger.rs` first runs
//! the user's expiries, then the command's rule, and then makes all possible offers.
//!
//! Two kinds of condition appear everywhere. A gate such as `version.keeps_ticks()` selects the behaviour of a
//! [rule version](model::version), so that replicas of different releases agree. `mutant!(…)` is `false`, except in a
//! build that tests the tests with a deliberate bug.
//!
//! # Layers
//!
//! Each part imports only the parts listed before it. `tests/tidy/imports.rs` enforces this, and lists the exceptions:
//! mainly, the core calls `hooks`, and a command or a user's state may contain any type. Each part's `mod.rs` is an
//! index of its files.
//!
//! | Part | Content |
//! |---|---|
//! | [`model`] | Commands, replies, effects, IDs, settings and rule versions |
//! | [`targeting`], [`personalize`] | Attributes, conditions and placeholders |
//! | [`outcomes`], [`audit`] | The logs behind the outcome feed and the audit log |
//! | [`responses`] | The format of stored answers, and how they are counted |
//! | [`campaign`] | The definitions and totals of engagements that go to many users |
//! | [`user`] | **The delivery core:** one user's state, and the rules that every engagement follows |
//! | [`capacity`], `features` | What campaigns add for one user, such as the cap, requests and experiments |
//! | `hooks` | The steps at which the core calls the features |
//! | [`merge`] | Merging two user IDs |
//! | [`storage`] | The shard's collections of users |
//! | [`ledger`], `apply` | The shard, and its part of each command |
//! | [`storage::snapshot`], `reads`, [`invariants`] | Snapshots, queries, and checks of the whole state |
//!
//! # Delivery states
//!
//! A delivery only moves to the right, and can skip states. The states in the last column are called settled.
//!
//! ```text
//! queued ─ offered ─ shown ─ in_progress ─┬─ completed   the last step was acked (or the first ack settles)
//!                                         ├─ dismissed   the user dismissed it
//!                                         ├─ expired     window_closed, ttl, max_offers, campaign_ended, spacing
//!                                         ├─ withdrawn   publisher, reset, merged, response_deleted
//!                                         └─ dropped     buffer_full, user_forgotten
//! ```
//!
//! # Terms
//!
//! `docs/reference/glossary.md` defines the product's terms, and `docs/spec/guarantees.md` the guarantees G1 to G17.
//!
//! - A **window** is the period in which an ID is delivered once. The user's **session window** is the default.
//! - An ack for **step 0** means "shown". It settles the delivery if the engagement has `settle_on: shown`.
//! - A **grant** lets a holder show a delivery that it has deferred. A **request** is a user's wish to open a campaign.
//! - The **replay buffer** holds a user's open deliveries.
//! - A **link** is a personal survey link, whose page connects as a device.
//! - A **spread** is a device-scoped engagement. Each device gets its own delivery of it.
//! - A **holder** is a device that has a delivery on screen. There are several only with `targets: all`.
//! - A **record** is what the ledger retains of a settled delivery, to block redelivery and confirm late acks.
//! - A **late record** is a record that has expired, and is kept only to store a late answer.
//! - The **carry** is the time after settling during which a record also blocks redelivery in the next window.

pub mod model;
pub mod targeting;
pub mod personalize;
pub mod outcomes;
pub mod audit;
pub mod responses;
pub mod campaign;
pub(crate) mod user;
pub mod capacity;
pub mod features;
mod hooks;
pub mod merge;
pub mod storage;
#[expect(clippy::module_inception, reason = "`Ledger` is the main type of this module")]
pub(crate) mod ledger;
pub mod apply;
pub mod reads;
pub(crate) mod invariants;

pub use ledger::Ledger;
pub use model::command::Command;
pub use model::reply::{Applied, Reply};
