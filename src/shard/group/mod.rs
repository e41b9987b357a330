//! Group.

pub(super) mod shard_group;
pub(super) mod groups;
pub(super) mod raft_group;
pub mod meta_group;
pub(super) mod maintenance;
pub(super) mod ownership;
pub(super) mod proposer;
pub(super) mod queue;
pub(super) mod in_flight;
pub(super) mod read;
