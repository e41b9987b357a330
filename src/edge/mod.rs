//! The edge's transports: sockets, event streams and tokens. It passes each client's messages to its
//! [session](crate::session), and writes the session's output. It makes no delivery decisions.
//!
//! From the socket inwards:
//!
//! - [`connection`] reads and writes a WebSocket.
//! - [`client_handler`] handles the client's messages and drains the outgoing [`client_queue`]. Start reading here.
//! - `authentication` verifies the hello, and `open_session` starts its session.
//!
//! [`connections`] enforces timeouts from outside, because a connection whose client stops reading is not polled, and
//! neither are its timers.

use std::sync::Arc;

use crate::services::merges::Merges;
use crate::services::tracking::Events;
use crate::session::edge::sessions::Sessions;
use crate::session::limits::Limits;

pub mod socket_handle;
pub mod client_queue;
pub mod connections;
pub(crate) mod rate;
mod connect_rate;
pub(crate) mod authentication;
mod open_session;
pub mod wire;
pub(crate) mod assembler;
pub mod frames;
pub mod socket;
pub(crate) mod shed;
mod sign_in;
pub mod client_handler;
pub(crate) mod tracking;
pub(crate) mod connection;
pub(crate) mod stream;
pub(crate) mod token_keys;
pub(crate) mod issued_tokens;
#[cfg(test)]
#[path = "../../tests/fuzz/checks/edge.rs"]
mod fuzz_checks;

/// State shared by all connections of this node.
pub struct Edge {
    pub sessions: Arc<Sessions>,
    pub connections: Arc<connections::Connections>,
    pub keys: token_keys::TokenKeys,
    pub limits: Arc<Limits>,
    pub events: Arc<Events>,
    pub merges: Arc<Merges>,
}
