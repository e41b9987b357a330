//! Selects seeds, runs each in its own process and summarises the results.

pub mod arguments;
pub mod seeds;
pub mod child;
pub mod watchdog;
pub mod summary;
