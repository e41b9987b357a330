//! The interface types that appear in decoded messages.

#[path = "../../src/interfaces/calls.rs"]
pub mod calls;
#[path = "../../src/interfaces/health.rs"]
pub mod health;
#[path = "../../src/interfaces/members.rs"]
pub mod members;
#[path = "../../src/interfaces/network.rs"]
pub mod network;
#[path = "../../src/interfaces/owners.rs"]
pub mod owners;
#[path = "../../src/interfaces/peers.rs"]
pub mod peers;
#[path = "../../src/interfaces/read.rs"]
pub mod read;

/// A stub of the server's type, because the fuzz targets propose no commands.
pub enum ProposeError {
    Unavailable,
    Unknown,
    TooNew,
}

/// A stub of the server's type, because the fuzz targets run no shards.
pub struct ShardStatus;
