//! Compact in-memory formats and serialization for the ledger.
//!
//! - `store`: the copy-on-write map of users. Start here.
//! - `cold_users`: compressed chunks of idle users.
//! - `settled_records`, `packed`, `device_names`: a user's settled deliveries.
//! - `content`: a packed engagement, shared by its deliveries.
//! - [`snapshot`]: writing and restoring a whole ledger.
//! - `extensible`: adding fields to a serialized struct without breaking older versions.
//! - [`notes`]: a small replicated key-value store for other modules.

pub(super) mod store;
pub(super) mod cold_users;
pub(super) mod packed;
pub(super) mod settled_records;
pub(super) mod device_names;
pub(super) mod content;
pub(crate) mod extensible;
pub mod snapshot;
pub mod notes;
