//! The state of one user and the delivery rules that apply to it.
//!
//! Start with `User` in `state`. It owns a replay buffer (`replay`) of unsettled deliveries (`delivery`), records of
//! settled ones (`settled`), device-scoped engagements (`spread`), devices (`device`) and an optional [`profile`]. Its
//! methods are split across files by topic, and most take a `Context` with the command's time and outputs:
//!
//! - `state`: publish, withdraw, reset, sign-out, erase and settle.
//! - `offer`, `groups`: which device is offered which delivery.
//! - `defer`: deliveries that a device holds but does not show.
//! - `requested`: how long a request lasts.
//! - `missing`: tour stops whose target did not appear.
//! - `ack`: acks, dismissals and snoozes.
//! - `answers`: stale and late data.
//! - `attach`, `screen`, `detach`: connections, and reconciling what they show.
//! - `due`: expiry and other timed work.
//! - `revise`: publishing a new revision.
//! - `visitor`: the limits and expiry of users who have not signed in.
//! - `view`: read-only copies for status queries.

pub(super) mod state;
pub(super) mod ack;
pub(super) mod answers;
pub(super) mod attach;
pub(super) mod detach;
pub(super) mod device;
pub(super) mod delivery;
pub(super) mod due;
pub(super) mod offer;
pub(super) mod groups;
pub(super) mod defer;
pub(super) mod requested;
pub(super) mod cap;
mod missing;
pub(super) mod revise;
pub(super) mod screen;
pub(super) mod replay;
pub(super) mod spread;
pub mod profile;
pub(super) mod settled;
pub(super) mod context;
pub(super) mod view;
pub(super) mod visitor;
