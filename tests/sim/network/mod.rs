//! The simulated network between nodes, and between clients and nodes.

pub mod net;
pub mod message;
pub mod peers;
pub mod client_net;
pub mod pending;
