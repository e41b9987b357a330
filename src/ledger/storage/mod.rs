//! The shard's collections, and their serialization.
//!
//! - `store`: the copy-on-write map of users. Start here.
//! - `cold_users`: compressed chunks of idle users, in the same `encoding` as a snapshot.
//! - `due_index`: users by the time of their next timed work.
//! - `sign_outs`: keeps an erased user's tokens invalid without keeping the ID.
//! - [`notes`]: a small replicated key-value store for other modules.
//! - [`snapshot`]: writing and restoring a whole ledger.

pub(super) mod store;
mod cold_users;
mod encoding;
pub(super) mod due_index;
pub(super) mod sign_outs;
pub(crate) mod notes;
pub mod snapshot;
