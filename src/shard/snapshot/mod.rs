//! The format and storage of Raft snapshots.
//!
//! Start at `format`, which defines the byte stream. `store::SnapshotStore` keeps a group's current snapshot.

pub(super) mod format;
pub(super) mod data;
pub(super) mod store;
