//! Engage is a clustered server that delivers surveys, tours and banners once per user, across devices and failovers.
//!
//! # Public API
//!
//! [`client`] is the only module meant for use outside this crate. It contains the Rust client for the HTTP API and the
//! device protocol.
//!
//! The other modules implement the server and its tools. They are public so that the binary, tests and benchmarks can
//! use them, and they are hidden from this documentation. Do not use them in new programs.

#[macro_use]
#[doc(hidden)]
pub mod mutant;
#[doc(hidden)]
pub mod ledger;
#[doc(hidden)]
pub mod util;
#[doc(hidden)]
pub mod interfaces;
#[doc(hidden)]
pub mod protocol;
#[doc(hidden)]
pub mod shard;
#[doc(hidden)]
pub mod cluster;
#[doc(hidden)]
pub mod owner;
#[doc(hidden)]
pub mod edge;
#[doc(hidden)]
pub mod services;
#[doc(hidden)]
pub mod backup;
#[doc(hidden)]
pub mod http;
#[doc(hidden)]
pub mod config;
#[doc(hidden)]
pub mod telemetry;
#[doc(hidden)]
pub mod node;
pub mod client;
#[doc(hidden)]
pub mod tools;
#[doc(hidden)]
pub mod cli;
#[cfg(test)]
#[path = "../tests/fuzz/checks/corpus.rs"]
mod fuzz_corpus;
#[cfg(test)]
#[path = "../tests/support/seeded.rs"]
mod seeded;

mod compat;
#[doc(hidden)]
pub use compat::*;
