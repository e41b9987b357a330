//! The shard's part of each command. Start with `dispatch`, which routes every command to its rule.

mod dispatch;
mod redirect;
mod admission;
pub mod advance;
mod takeover;
mod campaigns;
pub(super) mod cleanup;
mod merges;
mod responses;
mod deletion;
mod erase;
