//! Engage is a clustered server that delivers surveys, tours and banners once per user, across devices and failovers.
//!
//! # Public API
//!
//! [`client`] is the only module meant for use outside this crate. It contains the Rust client for the HTTP API and the
//! device protocol.
//!
//! The other modules implement the server and its tools. They are public so that the binary, tests and benchmarks can
//! use them, and they are hidden from this documentation. They can change in any release.
//!
//! # Features
//!
//! `server` is on by default, and builds those other modules and the `engage` binary. A program that only uses
//! [`client`] should set `default-features = false`, which leaves out more than half of the dependencies.

#[macro_use]
#[cfg(feature = "server")]
#[doc(hidden)]
pub(crate) mod mutant;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod ledger;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod util;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod runtime;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod interfaces;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod protocol;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod shard;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod cluster;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod session;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod edge;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod services;
#[cfg(feature = "server")]
#[doc(hidden)]
pub(crate) mod lists;
#[cfg(feature = "server")]
#[doc(hidden)]
pub(crate) mod backup;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod http;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod config;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod telemetry;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod node;
pub mod client;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod tools;
#[cfg(feature = "server")]
#[doc(hidden)]
pub mod cli;
// Only the benchmarks use Criterion, but a dev-dependency cannot be optional.
#[cfg(feature = "benchmarks")]
use criterion as _;

#[cfg(test)]
#[path = "../tests/fuzz/checks/corpus.rs"]
mod fuzz_corpus;
#[cfg(test)]
#[path = "../tests/support/seeded.rs"]
mod seeded;
