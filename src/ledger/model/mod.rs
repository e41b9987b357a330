//! The data types that the ledger exchanges with the rest of the server.
//!
//! A [`command::Command`] goes in, and a [`reply::Reply`] and a list of [`effect::Effect`]s come out. Read-only queries
//! return the types in [`view`]. [`version`] defines the rule versions, and `replay_only` the gates of the old ones.
//! `classification` is the table of commands. `content` packs an engagement, `extensible` adds stored fields without
//! breaking older versions, and `retired` keeps the position of an unused variant. `repeats` removes equal payloads
//! from a list of commands.

pub mod command;
mod classification;
pub mod effect;
pub mod reply;
pub mod engagement;
pub mod ids;
pub mod limits;
pub mod time;
pub(crate) mod duration;
pub mod version;
mod replay_only;
pub(crate) mod retired;
pub mod view;
pub mod window;
pub(super) mod content;
pub(crate) mod extensible;
pub(crate) mod repeats;

// The names that most of the ledger uses.
pub(super) use self::command::{Ack, Attach, By, Command, Key};
pub(super) use self::content::Content;
pub(super) use self::effect::{Action, Effect, WithdrawReason};
pub(super) use self::engagement::{Engagement, Payload, Scope};
pub(super) use self::extensible::impl_extensible;
pub(super) use self::ids::{ConnectionId, DeviceId, EngagementId, UserId, VariantId, WindowId};
pub(super) use self::limits::Settings;
pub(super) use self::reply::{Reply, State};
pub(super) use self::retired::Retired;
pub(super) use self::time::{LedgerTime, Millis};
pub(super) use self::version::Version;
pub(super) use self::window::Window;
