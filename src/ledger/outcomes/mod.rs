//! Outcomes.

pub mod outcome;
pub mod log;
pub(super) mod segment;
pub(super) mod dictionary;
pub mod readers;
pub mod past;
