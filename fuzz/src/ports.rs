//! The interface types that appear in decoded messages.

#[path = "../../src/ports/calls.rs"]
pub mod calls;
#[path = "../../src/ports/members.rs"]
pub mod members;
#[path = "../../src/ports/network.rs"]
pub mod network;
#[path = "../../src/ports/owners.rs"]
pub mod owners;
#[path = "../../src/ports/peers.rs"]
pub mod peers;
#[path = "../../src/ports/session.rs"]
pub mod session;

/// A stub of the server's type, because the fuzz targets propose no commands.
pub enum ProposeError {
    Unavailable,
    Unknown,
    TooNew,
}
