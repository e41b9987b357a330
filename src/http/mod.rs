//! The HTTP server, the HTTP API and the transports of the client protocol.
//!
//! Handlers validate a request, pass it to the user's actor or read the ledger, and build the response. The delivery
//! rules are in [`crate::ledger`].
//!
//! Start with [`routes`], the table of API routes and their required roles. API handlers share [`state::Api`], and
//! client handlers share [`clients::edge::ClientEdge`]. Every error is a [`problem::Problem`]. See
//! `docs/reference/http-api.md` and `docs/reference/client-protocol.md` for the external behaviour.

pub mod middleware;
pub(crate) mod request;
pub(crate) mod api;
mod export;
pub(crate) mod admin;
pub mod clients;
pub mod spec;
pub mod server;
pub(crate) mod asset;
pub(crate) mod console;
pub(crate) mod sso;
pub(crate) mod views;
pub(crate) mod survey_page;
pub(crate) mod visitors;
pub mod routes;
pub(crate) mod state;
pub mod problem;
#[cfg(test)]
mod tests;
