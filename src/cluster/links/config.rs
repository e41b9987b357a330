//! Link configuration: node identity, cluster secret, certificates, timeouts and limits.

use std::fmt;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError, RwLock};

use zeroize::Zeroizing;

use super::super::known_disks::KnownDisks;
use super::tls::LinkTls;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::EdgeId;

/// The cluster secret, or several during a rotation. A peer that proves any of them is accepted.
///
/// Secrets are zeroed when the last copy is dropped, and never appear in logs, errors or `Debug` output.
#[derive(Clone)]
pub struct LinkSecret(Arc<Secrets>);

/// A single secret.
pub(super) type Key = Arc<Zeroizing<Vec<u8>>>;

struct Secrets {
    /// Invariant: not empty.
    keys: RwLock<Vec<Key>>,
    /// Selects the key for the next dial. Incremented whenever a peer rejects the current key.
    turn: AtomicUsize,
}

impl LinkSecret {
    #[must_use]
    pub fn new(secret: impl Into<Vec<u8>>) -> LinkSecret {
        LinkSecret::of(vec![Arc::new(Zeroizing::new(secret.into()))])
    }

    pub(super) fn of(keys: Vec<Key>) -> LinkSecret {
        LinkSecret(Arc::new(Secrets { keys: RwLock::new(keys), turn: AtomicUsize::new(0) }))
    }

    /// Replaces the secrets for all clones. Established links stay up. An empty list is ignored.
    pub fn replace(&self, secrets: impl IntoIterator<Item = Vec<u8>>) {
        let keys: Vec<Key> = secrets.into_iter().map(|secret| Arc::new(Zeroizing::new(secret))).collect();
        if !keys.is_empty() {
            *self.0.keys.write().unwrap_or_else(PoisonError::into_inner) = keys;
            self.0.turn.store(0, Ordering::Relaxed);
        }
    }

    /// Returns the raw secrets. Never print them.
    pub(super) fn all(&self) -> Vec<Key> {
        self.0.keys.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns the key to use for the next proof.
    pub(super) fn current(&self) -> Key {
        let keys = self.all();
        Arc::clone(&keys[self.0.turn.load(Ordering::Relaxed) % keys.len()])
    }

    /// Switches to the next key after a peer rejected the current one.
    pub(super) fn try_next_key(&self) {
        self.0.turn.fetch_add(1, Ordering::Relaxed);
    }
}

impl fmt::Debug for LinkSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[redacted]")
    }
}

/// The identity and link settings of a node.
#[derive(Clone, Debug)]
pub struct LinkConfig {
    /// At most 64 bytes.
    pub cluster_id: String,
    pub me: NodeId,
    /// Generated with the data directory, at most 64 bytes. Distinguishes two nodes that use the same ID.
    pub node_uuid: String,
    /// Identifies this run of the node.
    pub run: EdgeId,
    /// At most 128 bytes.
    pub name: String,
    /// The advertised address, as `host:port`.
    pub address: String,
    /// Disk sync counts of this node and its peers.
    pub disks: Arc<KnownDisks>,
    pub secret: LinkSecret,
    /// Certificates that peers must present, in addition to proving the secret.
    pub tls: Option<LinkTls>,
    pub tuning: LinkTuning,
}

/// Queue limits for one lane of one link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LaneLimit {
    /// Includes headers. An empty lane accepts a frame of any size.
    pub bytes: usize,
    pub frames: usize,
}

/// Link timeouts and limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkTuning {
    pub connect_timeout_ms: u64,
    /// Covers the whole handshake: TLS, hello, proof and verdict.
    pub handshake_timeout_ms: u64,
    /// Upper limit of the first random delay before redialing. The limit doubles with each attempt.
    pub backoff_first_ms: u64,
    pub backoff_max_ms: u64,
    /// Ping interval on both sides.
    pub ping_ms: u64,
    /// A link that receives nothing for this long is closed.
    pub silent_ms: u64,
    /// `TCP_USER_TIMEOUT`: how long sent data may stay unacknowledged before the kernel drops the connection.
    pub user_timeout_ms: u32,
    /// How long a link may flush its queues during a graceful close.
    pub flush_ms: u64,
    /// Timeout for responding to a joiner.
    pub guest_answer_ms: u64,
    /// Maximum message size in either direction.
    pub frame_max_bytes: usize,
    pub raft_lane: LaneLimit,
    pub session_lane: LaneLimit,
    /// Applies separately to the lane's large responses and to its other messages.
    pub snapshot_lane: LaneLimit,
    /// Maximum pending requests per link.
    pub asks_max: usize,
    /// Maximum concurrent handshakes. A further connection evicts the oldest.
    pub handshakes_max: usize,
    /// Maximum joiners waiting for a response.
    pub guests_max: usize,
}

const MIB: usize = 1024 * 1024;

impl Default for LinkTuning {
    fn default() -> LinkTuning {
        LinkTuning {
            connect_timeout_ms: 1_000,
            handshake_timeout_ms: 3_000,
            backoff_first_ms: 50,
            backoff_max_ms: 1_000,
            ping_ms: 500,
            silent_ms: 5_000,
            user_timeout_ms: 10_000,
            flush_ms: 200,
            guest_answer_ms: 10_000,
            frame_max_bytes: 16 * MIB,
            raft_lane: LaneLimit { bytes: 32 * MIB, frames: 65_536 },
            session_lane: LaneLimit { bytes: 16 * MIB, frames: 65_536 },
            snapshot_lane: LaneLimit { bytes: 32 * MIB, frames: 1_024 },
            asks_max: 65_536,
            handshakes_max: 32,
            guests_max: 32,
        }
    }
}

impl LinkTuning {
    /// Returns the lane limits in the order of [`super::frame::LANES`].
    pub(super) const fn lane_limits(&self) -> [LaneLimit; 3] {
        [self.raft_lane, self.session_lane, self.snapshot_lane]
    }
}
