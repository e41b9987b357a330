//! Strict parsing of HTTP API request bodies. An error names the unknown field or the allowed range.
//!
//! Start with [`publish`], which parses a single publish. [`bulk`] parses batch publishes, and [`campaign`] parses
//! campaigns. All three use the object reader in [`fields`] and hash the content with [`fingerprint`]. [`cursor`]
//! encodes positions in the outcome feed.

pub mod fields;
pub mod fingerprint;
pub mod publish;
pub mod bulk;
pub mod campaign;
pub mod targeting;
pub(crate) mod settings;
pub(crate) mod topics;
mod experiment;
pub(crate) mod estimate;
pub mod cursor;
pub(crate) mod analytics;
mod message_time;
#[cfg(test)]
mod tests;
