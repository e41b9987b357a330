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
//!
//! # A failover
//!
//! 1. The shard elects a leader. `shard::timeouts` has the times. Until a new owner is known, an edge keeps its
//!    clients' acks, and their deliveries stay on screen.
//! 2. The new leader commits `Takeover`, which gives every device a new lease in the ledger. Its next node heartbeat
//!    tells the edges that it is the owner.
//! 3. Each edge queues the shard's sessions in `runtime::admission::attaches`: first those with acks, then those that
//!    hold a delivery, then the idle ones, and last new hellos.
//! 4. In its turn, a session sends an attach with its pending acks and the deliveries that its client holds.
//! 5. The owner applies the acks and then the attach. The ledger responds with only what the connection has missed.
//!
//! The edge withdraws a held delivery if step 5 has not happened when the old owner's lease ends. That lease ends
//! before the one of step 2, so two devices never hold a delivery together.
//!
//! An edge drops messages from an earlier attach attempt, another term or an owner whose lease has expired. If the
//! lease expires or a snooze is confirmed while an attach is in flight, that attach lists deliveries that the client no
//! longer holds. The edge then attaches again.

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
