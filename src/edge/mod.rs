//! The edge: the sockets of clients, and what is known of each. It hands on what clients say, and carries out what owners say. It decides nothing.
//!
//! A [`connection`] reads a socket and writes to it; its [`conversation`] takes what the client says, and gives what waits in its [`client_queue`]; its [`session`] knows
//! what was told to it and what waits for an answer, makes messages of what the owner says, and attaches anew where the owner changes. A [`session_handle`] is how all
//! others get at a session, and all of them are the [`sessions`]. [`connections`] watches all queues from outside, because a connection whose client doesn't read
//! stands still, timers included.

#[cfg(test)]
pub(crate) mod testing;

use std::sync::Arc;

use crate::owner::limits::Limits;

pub mod outbox;
pub mod socket_handle;
pub mod client_queue;
pub mod connections;
pub mod rate;
pub mod admission;
pub mod wire;
pub mod assembler;
pub mod frames;
pub mod socket;
pub mod session;
pub mod routes;
pub mod session_handle;
pub mod sessions;
pub mod conversation;
pub mod connection;
pub mod stream;
pub mod service;
pub mod token_keys;
#[cfg(test)]
#[path = "../../tests/fuzz/checks/edge.rs"]
mod fuzz_checks;

/// What every connection of this node shares.
pub struct Edge {
    pub sessions: Arc<sessions::Sessions>,
    pub connections: Arc<connections::Connections>,
    pub keys: token_keys::TokenKeys,
    pub limits: Arc<Limits>,
}
