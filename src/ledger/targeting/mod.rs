//! The values and conditions that decide which users a campaign reaches, and when.
//!
//! A [`condition`] tests a user's [`attributes`] and token [`tags`], a [`device`]'s context, or an event's properties.
//! A [`trigger`] delays a campaign until the user has sent enough matching events. Their properties are dropped,
//! unless they are [`recorded`].

pub(crate) mod number;
pub mod attributes;
pub mod tags;
pub(crate) mod account;
pub mod condition;
pub mod device;
pub mod trigger;
pub mod recorded;

use serde::{Deserialize, Serialize};

/// How an update names its user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Identity {
    /// By `userId`, or in the path of a request.
    Known,
    /// By `anonymousId`.
    Anonymous,
    /// By an ID that was merged into the user.
    Merged,
}
