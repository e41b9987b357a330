//! A running Raft group.
//!
//! `raft_group::RaftGroup` wraps one openraft instance. `shard_group::Group` adds a shard's ledger, `queue` and
//! `proposer`; [`meta_group::MetaGroup`] adds the cluster metadata. Start at `proposer` to follow a command.
//!
//! `maintenance` triggers snapshots and detects failures. `changes` modifies the membership. `transfer` moves the
//! leadership on request, and `succession` after the leader's process exits.

pub(super) mod shard_group;
pub(super) mod groups;
pub(super) mod raft_group;
pub(crate) mod meta_group;
pub(super) mod maintenance;
mod truncate;
pub(super) mod proposer;
pub(super) mod advance_pace;
pub(super) mod queue;
pub(super) mod commit_clock;
pub(super) mod in_flight;
pub(super) mod changes;
mod transfer;
mod succession;
mod hold;
