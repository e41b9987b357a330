//! One Raft group for each shard: it takes commands, has them committed by a majority, applies them to the shard's ledger, and hands on what came of them.
//!
//! openraft's types stay in this room, so that a change of its version touches nothing else. What others see is [`Shards`] and the traits of
//! [`crate::ports`] that it implements.
//!
//! A node keeps what it is in [`home`], and starts a group for every shard, and the meta group, in [`shards`]. Their replicas on other nodes are reached through
//! [`crate::ports::peers`]: [`network`] asks, [`service`] answers.
//!
//! The way of a command: [`shards`] finds the shard, [`queue`] holds it, [`proposer`] makes entries of what waits, openraft replicates, [`log`] keeps the
//! entries and [`committer`] syncs them, [`machine`] applies them, [`proposer`] hands the results on, in order.
//!
//! Rules: nothing blocks the Raft runtime; all writes of all groups go through the one committer, in order; nothing is answered before it is synced; what is
//! read from disk is checked, and what is damaged is never guessed at.

pub mod log;
pub mod snapshot;
pub mod replication;
pub mod group;
pub mod state;
pub mod backup;
pub mod data_dir;
pub mod config;
pub mod error;
pub mod hash;
pub mod shards;
pub mod alone;

mod types;
mod runtime;
mod throttle;
#[cfg(test)]
mod tests;
#[cfg(test)]
#[path = "../../tests/fuzz/checks/shard.rs"]
mod fuzz_checks;

pub use config::ShardsConfig;
pub use data_dir::home::Home;
pub use data_dir::identity::Identity;
pub use error::ShardError;
pub use group::meta_group::MetaGroup;
pub use group::shard_group::Owned;
pub use log::ram_disk::RamDisk;
pub use replication::changes::ChangeError;
pub use replication::members::{Follower, Members};
pub use replication::wipe::Leave;
pub use shards::{ShardPorts, Shards};
pub use state::replicated::{Replicated, SavedStateError};

// Module paths of version 0.1.0.
#[doc(hidden)]
pub use self::backup::{file as backup_file, restore};
#[doc(hidden)]
pub use self::data_dir::{home, identity, set_aside};
#[doc(hidden)]
pub use self::group::meta_group;
#[doc(hidden)]
pub use self::log::slow_disk;
#[doc(hidden)]
pub use self::replication::members;
#[doc(hidden)]
pub use self::shards::ShardPorts as Seams;
#[doc(hidden)]
pub use self::state::replicated;
