//! Machine-readable API descriptions: [`openapi`] for the HTTP API and [`asyncapi`] for the client protocol.

pub mod openapi;
pub(crate) mod asyncapi;
