//! The outcome log: the history of deliveries that publishers read through the outcome feed.
//!
//! [`outcome`] defines the events. Start with [`log::OutcomeLog`], which appends, retains and reads them. Older
//! outcomes are compressed into segments (`segment`, `dictionary`). [`readers`] tracks named readers.

pub mod outcome;
pub(crate) mod log;
pub(super) mod segment;
pub(super) mod dictionary;
pub(crate) mod readers;
