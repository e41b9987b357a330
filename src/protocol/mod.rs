//! The wire formats for clients and publishers, kept separate from the ledger's types.
//!
//! - Client protocol: [`frame`] and [`client_message`] parse input. [`server_message`] and [`batch`] write output.
//!   [`token`] verifies JWTs.
//! - HTTP API: [`api`] parses request bodies, and [`kinds`] validates payloads for the built-in views.
//! - [`code`] lists all error codes.
//!
//! This module does no I/O, and parsing never panics on external input.

pub(crate) mod code;
pub(crate) mod json;
pub(crate) mod integers;
pub(crate) mod rejection;
pub mod client_message;
pub(crate) mod hello;
pub mod frame;
pub mod post;
pub mod server_message;
mod object;
pub mod batch;
pub mod token;
pub(crate) mod percent;
pub(crate) mod origin;
pub(crate) mod links;
pub(crate) mod kinds;
pub(crate) mod personalize;
pub(crate) mod api;
#[cfg(test)]
#[path = "../../tests/fuzz/checks/protocol.rs"]
mod fuzz_checks;

pub(crate) use crate::ledger::model::duration;
