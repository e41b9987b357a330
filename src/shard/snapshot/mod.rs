//! Raft snapshots: format, storage and transfer between nodes.
//!
//! Start at `format`, which defines the byte stream. `store::SnapshotStore` keeps a group's current snapshot. `sender`
//! and `receiver` transfer a snapshot in chunks, and `in_transit` tracks transfers so that the log is not purged too
//! early.

pub(super) mod format;
pub(super) mod data;
pub(super) mod receiver;
pub(super) mod sender;
pub(super) mod store;
pub(super) mod in_transit;
