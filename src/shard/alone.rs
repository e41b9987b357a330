//! No-op ports for tests, benchmarks and nodes without peers.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;

use super::shards::ShardPorts;
use super::state::replicated::{Replicated, SavedStateError};
use crate::interfaces::EffectSink;
use crate::interfaces::peers::{Lane, NodeId, PeerError, Peers, Service};

/// A [`Peers`] implementation that fails every send.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NoPeers;

#[async_trait]
impl Peers for NoPeers {
    fn tell(&self, _to: NodeId, _lane: Lane, _service: Service, _body: Bytes) -> Result<(), PeerError> {
        Err(PeerError::NotSent)
    }

    async fn ask(&self, _to: NodeId, _lane: Lane, _service: Service, _body: Bytes, _timeout: Duration) -> Result<Bytes, PeerError> {
        Err(PeerError::NotSent)
    }
}

/// An empty [`Replicated`] state.
#[derive(Clone, Copy, Debug)]
pub struct Nothing;

impl Replicated for Nothing {
    fn apply(&self, _command: &[u8]) -> Bytes {
        Bytes::new()
    }

    fn save(&self) -> Bytes {
        Bytes::new()
    }

    fn restore(&self, _saved: &[u8]) -> Result<(), SavedStateError> {
        Ok(())
    }
}

impl ShardPorts {
    /// Returns the ports for a node without peers.
    #[must_use]
    pub fn alone(effects: Arc<dyn EffectSink>) -> ShardPorts {
        ShardPorts { peers: Arc::new(NoPeers), effects, meta: Arc::new(Nothing) }
    }
}
