//! The decoders of the owner.

#[path = "../../src/owner/payload_cache.rs"]
pub mod payload_cache;
#[path = "../../src/owner/session_message.rs"]
pub mod session_message;
