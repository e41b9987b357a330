//! The Raft logs of all groups, stored in one database per node.
//!
//! Start at `raft_log::GroupLog`, which implements openraft's storage traits and keeps recent entries in a
//! `tail::Tail`. The `committer` batches the writes of all groups into a `store::LogStore`: `disk::Disk` in production,
//! `ram_disk::RamDisk` in the simulation. At startup, `recovery` verifies each `record`, and `high_water` detects a log
//! that has lost synced entries. `journal` removes a torn write, `presence` detects deleted files, and `swap` replaces
//! the database with a rewritten copy.
//!
//! Besides its entries, each group stores three *marks*: its vote, its last committed log ID and its last purged log
//! ID.

pub(super) mod raft_log;
pub(super) mod committer;
pub(super) mod disk;
pub(super) mod ram_disk;
pub(crate) mod slow_disk;
pub(super) mod record;
pub(super) mod recovery;
pub(super) mod sizes;
pub(super) mod store;
pub(super) mod swap;
pub(super) mod tail;
pub(super) mod high_water;
mod disk_thread;
mod journal;
mod presence;
