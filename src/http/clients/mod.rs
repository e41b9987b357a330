//! Clients.

pub mod edge;
pub mod connect;
pub mod messages;
pub mod stream;
