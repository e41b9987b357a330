//! The decoders of the session protocol.

#[path = "../../src/session/lease.rs"]
pub mod lease;
#[path = "../../src/session/messages.rs"]
pub mod messages;
#[path = "../../src/session/payload_cache.rs"]
pub mod payload_cache;
#[path = "../../src/session/wire.rs"]
pub mod wire;
