//! The client protocol and its checks.

pub use super::server_protocol::*;
#[path = "../../tests/fuzz/checks/protocol.rs"]
pub mod checks;
