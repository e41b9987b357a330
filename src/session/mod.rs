//! The session protocol, which connects a client on any node to the ledger of its user.
//!
//! The *edge* is the node that holds the client's socket. The *owner* is the node that leads the user's shard. An edge
//! *attaches* each connection to the owner, and attaches it again whenever messages may have been lost.
//!
//! | Part | Content |
//! |---|---|
//! | [`messages`] | The messages between the two sides. Start reading here. |
//! | `edge` | The edge's side: one state machine per connection |
//! | [`owner`] | The owner's side: one actor per user |
//! | `lease` | The owner of each shard, and the time for which an edge may rely on it |
//! | [`wire`], `payload_cache`, `service` | The encoding and dispatch of messages between nodes |
//! | [`limits`] | The limits and timeouts of both sides |

pub mod messages;
pub mod wire;
pub(crate) mod payload_cache;
pub(crate) mod lease;
pub mod limits;
pub mod owner;
pub(crate) mod edge;
pub(crate) mod service;
#[cfg(test)]
pub(crate) mod testing;
