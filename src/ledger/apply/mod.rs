//! The shard's part of each command.
//!
//! `redirect` passes on the commands for a merged ID, `dispatch` routes the others to their rules, and `admission`
//! decides what a full ledger accepts. `advance` runs timed work, and `takeover` changes the leader or the rules.
//! `erase` removes a user, `deletion` a response, and `cleanup` the remains of a campaign. `revocations` lets a
//! restore repeat erasures, deletions and sign-outs.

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
mod revocations;
