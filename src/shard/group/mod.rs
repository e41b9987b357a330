//! The running Raft groups of a node.
//!
//! `raft_group::RaftGroup` wraps one openraft instance. `shard_group::Group` adds a shard's ledger, `queue` and
//! `proposer`; [`meta_group::MetaGroup`] adds the cluster metadata. `read` serves linearizable reads, and `maintenance`
//! triggers snapshots and detects failures. Start at `proposer` to follow a command.

pub(super) mod shard_group;
pub(super) mod groups;
pub(super) mod raft_group;
pub mod meta_group;
pub(super) mod maintenance;
mod truncate;
pub(super) mod ownership;
pub(super) mod proposer;
pub(super) mod advance_pace;
mod sweep_rate;
pub(super) mod queue;
pub(super) mod commit_clock;
pub(super) mod in_flight;
pub(super) mod read;
