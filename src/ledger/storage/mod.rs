//! Storage.

pub(super) mod store;
pub(super) mod cold_users;
pub(super) mod packed;
pub(super) mod settled_records;
pub(super) mod device_names;
pub(super) mod content;
pub(super) mod extensible;
pub mod snapshot;
pub mod notes;
