//! Request handling shared by all routes.
//!
//! The server wraps every request in `measure` (metrics and traces), `deadline` (body timeout) and [`exchange`]
//! (request ID, sender, warnings, access log), in that order. API routes then apply [`limits`], [`auth`],
//! `revocation` and `audit`, and client routes apply [`origin`]. `write_key` authenticates a batch by its body.

pub(super) mod access;
pub(super) mod audit;
pub(crate) mod address_rate;
pub mod auth;
pub(super) mod deadline;
pub mod exchange;
pub(crate) mod limits;
pub(super) mod measure;
pub(crate) mod origin;
pub(super) mod request_id;
pub(super) mod revocation;
pub(crate) mod sender;
mod unchunked;
pub(super) mod warnings;
pub(super) mod write_key;
