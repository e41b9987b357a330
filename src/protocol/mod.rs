//! The wire formats for clients and publishers, kept separate from the ledger's types.
//!
//! - Client protocol: [`frame`] and [`client_message`] parse input. [`server_message`] and [`batch`] write output.
//!   [`token`] verifies JWTs.
//! - HTTP API: [`api`] parses request bodies, and [`kinds`] validates payloads for the built-in views.
//! - [`code`] lists all error codes.
//!
//! This module does no I/O, and parsing never panics on external input.

pub mod code;
pub mod json;
pub(crate) mod integers;
pub mod rejection;
pub mod client_message;
pub mod hello;
pub mod frame;
pub mod post;
pub mod server_message;
mod object;
pub mod batch;
pub mod token;
pub mod percent;
pub mod origin;
pub(crate) mod links;
pub mod kinds;
pub mod personalize;
pub mod api;
#[cfg(test)]
#[path = "../../tests/fuzz/checks/protocol.rs"]
mod fuzz_checks;

pub use crate::ledger::model::duration;
