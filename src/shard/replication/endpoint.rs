//! The receiving side of a replica.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use super::network::Network;
use super::rejoin_guard::RejoinGuard;
use crate::shard::machine::Raft;
use crate::shard::snapshot::store::SnapshotStore;

/// The parts of a group that handle incoming messages.
#[derive(Clone)]
pub struct GroupEndpoint {
    pub raft: Raft,
    pub snapshots: Arc<SnapshotStore>,
    pub guard: Arc<RejoinGuard>,
    pub network: Network,
    pub leader_messages: Arc<AtomicU64>,
}
