//! The delivery core: the rules that every engagement follows for one user.
//!
//! `state` has the data. The other files add methods to its `User`, and most take a `Context` with the command's time
//! and outputs. Read `idempotency`, `publish`, `offer`, `ack` and `settle` first. The others refine them:
//!
//! - `attach`, `screen`, `detach`: connections, and reconciling what they show.
//! - `candidates`, `device_filter`, `usage`, `tags`: which device gets an offer.
//! - `groups`, `defer`: deliveries that wait for their turn or their page.
//! - `dismiss`, `answers`, `late`, `aliases`: snoozes, stale and late data, and keys that a merge has replaced.
//! - `revise`, `withdraw`: a publisher changes, ends or resets a delivery.
//! - `revoke`: a publisher signs out or erases the user.
//! - `due`, `limits`: expiry, and a full replay buffer.

pub(crate) mod state;
pub(super) mod context;
pub(super) mod idempotency;
mod publish;
mod offer;
pub(super) mod ack;
pub(super) mod settle;
mod attach;
mod screen;
mod detach;
mod usage;
mod tags;
mod candidates;
pub(super) mod device_filter;
pub(super) mod groups;
mod defer;
mod dismiss;
pub(super) mod answers;
mod late;
pub(super) mod aliases;
mod revise;
mod withdraw;
mod revoke;
mod due;
mod limits;

pub(crate) use self::context::{Context, OutcomeSubject};
pub(crate) use self::settle::Ending;
pub(crate) use self::state::{User, delivery::Delivery, device::Device, settled::Settled, spread::Spread};
