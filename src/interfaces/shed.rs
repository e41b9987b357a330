//! Sheds client connections: a node asks some of its clients to reconnect, so that they can land on other nodes.

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

/// Maximum number of connections that one request may close.
pub(crate) const SHED_COUNT_MAX: u64 = 1_000;

/// Why a request to shed connections failed. Sent between nodes, so new variants go last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
pub enum ShedError {
    #[error("the cluster has no node with this name")]
    Unknown,
    #[error("too many requests to shed connections are in flight; hint: run one rebalance at a time")]
    Busy,
    #[error("the node is unreachable; hint: check `engage status`")]
    Unreachable,
    /// The node may have closed the connections. A link reports an unknown service in the same way as a timeout.
    #[error("the node did not respond; hint: run engage status")]
    NoResponse,
}

/// Sheds connections of any member. Works on any node.
#[async_trait]
pub trait Shed: Send + Sync {
    /// Asks up to `count` clients of the node `name` to reconnect, and returns how many were asked. Not idempotent.
    ///
    /// # Errors
    /// [`ShedError`].
    async fn shed(&self, name: &str, count: u64) -> Result<u64, ShedError>;
}

/// Sheds connections of this node.
pub(crate) trait ShedLocal: Send + Sync {
    /// Asks up to `count` clients to reconnect, and returns how many were asked. Does not wait for them to close.
    fn shed(&self, count: u64) -> u64;
}
