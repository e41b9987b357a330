//! Log.

pub(super) mod raft_log;
pub(super) mod committer;
pub(super) mod disk;
pub(super) mod ram_disk;
pub mod slow_disk;
pub(super) mod record;
pub(super) mod recovery;
pub(super) mod sizes;
pub(super) mod store;
pub(super) mod tail;
pub(super) mod high_water;
