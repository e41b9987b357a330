//! Replication.

pub(super) mod network;
pub(super) mod service;
pub(super) mod wire;
pub(super) mod postpone;
pub(super) mod deferred_follower;
pub(super) mod changes;
pub mod members;
pub(super) mod transfer;
pub(super) mod hand_over;
pub(super) mod succession;
pub(super) mod rejoin_guard;
pub(super) mod wipe;
