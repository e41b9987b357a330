//! Replication between nodes, membership and leadership.
//!
//! - Messages (start here): `network` sends, `service` receives, and `wire` defines the encoding.
//! - Batching: `postpone` delays messages that no commit is waiting for. Every follower gets each entry immediately,
//!   even if the quorum does not need it, so that a stalled follower delays no commit and the third copy does not lag.
//! - Membership: [`members`] reports it and `changes` modifies it. `unsynced` detects a member with a stalled disk.
//!   `wipe` deletes a removed replica, and `rejoin_guard` keeps that replica safe if it rejoins.
//! - Leadership: `transfer` moves it on request, `hand_over` before a shutdown, and `succession` after the leader's
//!   process exits.

pub(super) mod network;
pub(super) mod service;
pub(super) mod wire;
pub(super) mod postpone;
pub(super) mod changes;
pub mod members;
pub(super) mod unsynced;
pub(super) mod transfer;
pub(super) mod hand_over;
pub(super) mod succession;
pub(super) mod rejoin_guard;
pub(super) mod wipe;
