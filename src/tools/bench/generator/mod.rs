//! The load generator: worker threads, their simulated users, and lightweight HTTP and WebSocket clients.

pub(super) mod workers;
pub(super) mod worker_context;
pub(super) mod simulated_user;
pub(super) mod dispatch;
pub(super) mod socket;
pub(super) mod server_message;
pub(super) mod publisher;
pub(super) mod batcher;
pub(super) mod body;
