//! The traffic between the replicas of one group.
//!
//! - Messages (start here): `network` sends, an `endpoint` receives, and `wire` defines the encoding.
//! - Failure detection: `silence` keeps a node's own stall from causing an election, and quiets a leader without a
//!   quorum.
//! - Batching: `postpone` delays messages that no commit is waiting for. Every follower gets each entry immediately,
//!   even if the quorum does not need it, so that a stalled follower delays no commit and the third copy does not lag.
//! - Catching up: `backlog` keeps old entries out of the way of live traffic, and `chunk_size` adapts to the link.
//! - Snapshots: `snapshot_sender` and `snapshot_receiver` transfer one in chunks, and `in_transit` tracks transfers so
//!   that the log is not purged too early.
//! - Progress: [`members`] reports it, and `unsynced` detects a member with a stalled disk. `rejoin_guard` keeps a
//!   wiped replica safe if it rejoins. `lost_entries` detects a member whose disk was rolled back.

pub(super) mod network;
pub(super) mod wire;
pub(super) mod postpone;
pub(crate) mod members;
pub(super) mod unsynced;
pub(super) mod lost_entries;
pub(super) mod rejoin_guard;
pub(super) mod silence;
pub(super) mod endpoint;
pub(super) mod snapshot_sender;
pub(super) mod snapshot_receiver;
pub(super) mod in_transit;
pub(super) mod backlog;
mod chunk_size;
