//! The edge: client connections and their state. It forwards client messages to owners and carries out the owners'
//! instructions. It makes no delivery decisions.
//!
//! From the socket inwards:
//!
//! - [`connection`] reads and writes a WebSocket.
//! - [`client_handler`] handles the client's messages and drains the outgoing [`client_queue`].
//! - [`session`] tracks held deliveries and pending requests, translates the owner's messages, and re-attaches when the
//!   owner changes. Start reading here.
//! - [`session_handle`] gives shared access to a session, and [`sessions`] is the table of all sessions.
//!
//! [`connections`] enforces timeouts from outside, because a connection whose client stops reading is not polled, and
//! neither are its timers.

#[cfg(test)]
pub(crate) mod testing;

use std::sync::Arc;

use crate::owner::limits::Limits;
use crate::services::merges::Merges;
use crate::services::tracking::Events;

pub(crate) mod outbox;
pub mod socket_handle;
pub mod client_queue;
pub mod connections;
pub(crate) mod rate;
mod connect_rate;
pub(crate) mod visitor_limits;
pub(crate) mod admission;
pub mod wire;
pub(crate) mod assembler;
pub mod frames;
pub mod socket;
pub(crate) mod session;
pub(crate) mod routes;
pub(crate) mod schedule;
pub(crate) mod session_handle;
pub(crate) mod sessions;
pub(crate) mod shed;
mod sign_in;
pub mod client_handler;
pub(crate) mod tracking;
pub(crate) mod connection;
pub(crate) mod stream;
pub(crate) mod service;
pub(crate) mod token_keys;
pub(crate) mod issued_tokens;
#[cfg(test)]
#[path = "../../tests/fuzz/checks/edge.rs"]
mod fuzz_checks;

/// State shared by all connections of this node.
pub struct Edge {
    pub sessions: Arc<sessions::Sessions>,
    pub connections: Arc<connections::Connections>,
    pub keys: token_keys::TokenKeys,
    pub limits: Arc<Limits>,
    pub events: Arc<Events>,
    pub merges: Arc<Merges>,
}
