//! Replicated storage: one Raft group per shard, plus the metadata group.
//!
//! A shard's group commits commands on a quorum, applies them to the shard's ledger and returns the results. Start
//! reading at [`Shards`], which starts all groups and implements the traits in [`crate::interfaces`]. [`Home`] holds the
//! node's data directory and identity. No openraft type leaves this module, so upgrading openraft affects nothing else.
//!
//! # Reading order
//!
//! A command takes this path:
//!
//! 1. [`Shards`] finds the user's shard and adds the command to its `group::queue`.
//! 2. `group::proposer` batches queued commands into a log entry.
//! 3. openraft replicates the entry through [`replication`], and `log::committer` syncs it to disk.
//! 4. `machine` applies the committed entry to the ledger, and the ledger's response changes to the store in
//!    `responses`.
//! 5. The proposer returns the results in order.
//!
//! # Layers
//!
//! Each part imports only the parts listed before it, which `tests/tidy/imports.rs` enforces. Each part's `mod.rs` is
//! an index of its files.
//!
//! | Part | Content |
//! |---|---|
//! | `raft_runtime`, `types`, [`error`], [`config`], [`timeouts`], [`hash`], `files` | Definitions and helpers |
//! | [`log`] | The Raft logs of all groups |
//! | [`data_dir`], `erasure` | The data directory, the node's identity, and the marker of pending erasures |
//! | [`state`] with `snapshot::format` | The replicated state in memory, and its encoding |
//! | `responses` | The response store |
//! | [`snapshot`] | A group's stored snapshot |
//! | [`backup`] | Backup files and restores, which need no running group |
//! | `machine` | openraft's state machine, which applies entries and installs snapshots |
//! | [`replication`] | The traffic between the replicas of a group |
//! | [`group`] | A running group: proposals, membership and leadership |
//! | [`shards`], [`alone`] | All groups of a node. Only this layer knows [`Shards`]. |
//!
//! # Invariants
//!
//! - openraft runs on the consensus lane, and nothing there takes a ledger's lock. The proposer and the ledger run on
//!   the apply lane. See [`crate::runtime`].
//! - One committer performs the log writes of all groups, in order.
//! - No write is acknowledged before it is synced.
//! - Data read from disk is verified. Damage is reported and never repaired by guessing.

pub(crate) mod log;
pub(crate) mod snapshot;
pub(crate) mod replication;
pub(crate) mod group;
pub(crate) mod state;
mod responses;
mod erasure;
pub(crate) mod revocations;
mod machine;
pub(crate) mod files;
pub(crate) mod backup;
pub(crate) mod data_dir;
pub(crate) mod config;
pub(crate) mod error;
pub mod timeouts;
pub mod hash;
pub mod shards;
pub mod alone;

mod types;
mod raft_runtime;
#[cfg(test)]
mod tests;
#[cfg(test)]
#[path = "../../tests/fuzz/checks/shard.rs"]
mod fuzz_checks;

pub use config::ShardsConfig;
pub use data_dir::home::Home;
pub use data_dir::identity::Identity;
pub(crate) use error::ShardError;
pub(crate) use group::changes::ChangeError;
pub use log::ram_disk::RamDisk;
pub(crate) use replication::backlog::BacklogSize;
pub use replication::members::Members;
pub(crate) use replication::wire::{GroupRejection, encode_rejection};
pub use shards::wipe::Leave;
pub use shards::{ShardPorts, Shards};
pub(crate) use state::replicated::{Replicated, SavedStateError};
