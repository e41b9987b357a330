//! The state machine's interface to a group's state: a shard's ledger or opaque metadata. All replicas apply the same
//! entries in the same order.

use std::io;

use crate::ledger::Ledger;
use crate::shard::snapshot::format::ReadError;
use crate::shard::types::{Data, Replies};

/// The process that proposed an entry. Counting only local proposals counts each entry once across the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Proposed {
    /// This process.
    Here,
    /// Another node, or an earlier run of this node.
    Elsewhere,
}

/// An immutable view of the state, from which a snapshot is written.
pub trait Frozen: Send + Sync {
    /// Encodes the view in chunks. Do not iterate on the apply thread.
    fn chunks(&self) -> Box<dyn Iterator<Item = Vec<u8>> + '_>;
}

/// The state of a group. The state machine makes one call at a time, but readers may access the state concurrently.
pub trait Content: Send + Sync + 'static {
    /// Applies an entry's payload. `proposed` affects only this process's metrics.
    ///
    /// # Errors
    /// Fails if the entry belongs to the other kind of group, which means that the log is invalid.
    fn apply(&self, data: Data, proposed: Proposed) -> io::Result<Replies>;
    /// Called after a batch of entries has been applied.
    fn applied(&self);
    /// Returns a view of the current state. Cheap.
    fn freeze(&self) -> Box<dyn Frozen>;
    /// Returns a builder that decodes a snapshot without touching the live state.
    fn rebuild(&self) -> Box<dyn Rebuild>;
    /// Replaces the state. Returns a value for the caller to drop, which may be slow.
    ///
    /// # Errors
    /// Fails if the state was written by an incompatible version.
    fn replace(&self, state: DetachedState) -> io::Result<DetachedState>;
    /// Whether an apply has panicked. The state may then be inconsistent and must not be used.
    fn is_broken(&self) -> bool;
}

/// Builds a state from snapshot chunks.
pub trait Rebuild: Send {
    /// Adds the next chunk.
    ///
    /// # Errors
    /// Returns [`ReadError`] if the chunk is invalid or the state is too large.
    fn push(&mut self, chunk: &[u8]) -> Result<(), ReadError>;
    /// Returns the finished state.
    ///
    /// # Errors
    /// Returns [`ReadError`] if chunks are missing.
    fn finish(self: Box<Self>) -> Result<DetachedState, ReadError>;
}

/// A complete state that no group is using.
pub enum DetachedState {
    Ledger(Box<Ledger>),
    Opaque(Vec<u8>),
}
