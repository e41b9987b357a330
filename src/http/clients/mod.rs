//! HTTP transports of the client protocol: a WebSocket ([`connect`]), or server-sent events ([`stream`]) combined with
//! posted messages ([`messages`]).
//!
//! Start with [`edge::ClientEdge`], the state that these routes share. [`crate::edge`] manages a connection once it is
//! open.

pub(crate) mod edge;
pub mod connect;
pub(crate) mod messages;
pub(crate) mod stream;
mod ordered_calls;
