//! The edge's side of a session, on the node that holds the socket.
//!
//! - [`session`] is the state machine of one connection. It tracks held deliveries and pending requests, translates the
//!   owner's messages, and re-attaches when the owner changes. Start reading here.
//! - [`session_handle`] gives shared access to a session, and [`sessions`] is the table of all sessions.
//! - [`schedule`] decides which session needs attention next, and [`routes`] sends its messages to the owner.
//! - Every attach first waits for its `turn`.
//! - A session starts from a [`hello`], and writes to its client through an [`outbox`].

pub(crate) mod hello;
pub(crate) mod outbox;
pub(crate) mod routes;
pub(crate) mod schedule;
pub(crate) mod session;
pub(crate) mod session_handle;
pub(crate) mod sessions;
mod turn;
pub(crate) mod visitor_limits;
