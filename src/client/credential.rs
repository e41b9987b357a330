//! The credential that a client authenticates with.

pub use super::claims::Credential;
