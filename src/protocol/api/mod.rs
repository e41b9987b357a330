//! Strict parsing of HTTP API request bodies. An error names the unknown field or the allowed range.
//!
//! Start with [`publish`], which parses a single publish. [`bulk`] parses batch publishes, and [`campaign`] parses
//! campaigns. All three use the object reader in [`fields`] and hash the content with [`fingerprint`]. [`cursor`]
//! encodes positions in the outcome feed.

pub(crate) mod fields;
pub(crate) mod fingerprint;
pub mod flow;
pub(crate) mod publish;
pub(crate) mod bulk;
pub(crate) mod campaign;
pub(crate) mod targeting;
pub(crate) mod attribute_import;
pub(crate) mod mistakes;
mod operands;
pub(crate) mod settings;
pub(crate) mod topics;
mod experiment;
pub(crate) mod estimate;
pub(crate) mod cursor;
pub(crate) mod analytics;
mod message_time;
#[cfg(test)]
mod tests;
