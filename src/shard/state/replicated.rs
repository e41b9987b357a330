//! The interface to the metadata group's state. This module treats its commands and snapshots as opaque bytes.

use std::io;
use std::sync::Arc;

use bytes::Bytes;

use super::content::{Content, DetachedState, Frozen, Proposed, Rebuild};
use crate::shard::snapshot::format::ReadError;
use crate::shard::types::{Data, Replies};

/// Size of a snapshot chunk.
const CHUNK_BYTES: usize = 256 * 1024;
/// Size limit for the state, which is kept entirely in memory.
const STATE_MAX_BYTES: usize = 256 * 1024 * 1024;

/// A replicated state. It must be deterministic: the same commands in the same order produce the same state and replies
/// on every node.
pub trait Replicated: Send + Sync + 'static {
    /// Applies a command. An undecodable command must produce an error reply, because it stays in the log permanently.
    fn apply(&self, command: &[u8]) -> Bytes;
    /// Serializes the whole state.
    fn save(&self) -> Bytes;
    /// Replaces the state with the output of `save` from any node.
    ///
    /// # Errors
    /// Returns [`SavedStateError`] if the state was written by an incompatible version.
    fn restore(&self, saved: &[u8]) -> Result<(), SavedStateError>;
}

/// A saved state cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("cannot read the saved state: {0}")]
pub struct SavedStateError(pub String);

/// Adapts a [`Replicated`] to [`Content`].
pub(crate) struct Opaque(pub Arc<dyn Replicated>);

impl Content for Opaque {
    fn apply(&self, data: Data, _: Proposed) -> io::Result<Replies> {
        match data {
            Data::Opaque(command) => Ok(Replies::Opaque(self.0.apply(&command))),
            Data::Commands(_) | Data::SharedPayloads(..) => Err(io::Error::other("metadata group log contains a shard entry")),
        }
    }

    fn applied(&self) {}

    fn freeze(&self) -> Box<dyn Frozen> {
        Box::new(Saved(self.0.save()))
    }

    fn rebuild(&self) -> Box<dyn Rebuild> {
        Box::new(OpaqueBuilder(Vec::new()))
    }

    fn replace(&self, state: DetachedState) -> io::Result<DetachedState> {
        let DetachedState::Opaque(saved) = state else {
            return Err(io::Error::other("expected a metadata group snapshot, found a shard snapshot"));
        };
        self.0.restore(&saved).map_err(io::Error::other)?;
        Ok(DetachedState::Opaque(saved))
    }

    fn is_broken(&self) -> bool {
        false
    }
}

struct Saved(Bytes);

impl Frozen for Saved {
    fn chunks(&self) -> Box<dyn Iterator<Item = Vec<u8>> + '_> {
        Box::new(self.0.chunks(CHUNK_BYTES).map(<[u8]>::to_vec))
    }
}

struct OpaqueBuilder(Vec<u8>);

impl Rebuild for OpaqueBuilder {
    fn push(&mut self, chunk: &[u8]) -> Result<(), ReadError> {
        if self.0.len() + chunk.len() > STATE_MAX_BYTES {
            return Err(ReadError::Encoding(format!("state exceeds {STATE_MAX_BYTES} bytes")));
        }
        self.0.extend_from_slice(chunk);
        Ok(())
    }

    fn finish(self: Box<Self>) -> Result<DetachedState, ReadError> {
        Ok(DetachedState::Opaque(self.0))
    }
}
