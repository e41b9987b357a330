//! Snapshot.

pub(super) mod format;
pub(super) mod data;
pub(super) mod receiver;
pub(super) mod sender;
pub(super) mod store;
pub(super) mod in_transit;
