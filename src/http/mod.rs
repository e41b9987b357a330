//! The edge over HTTP (CONTRACT §7, §8): takes a request or a client's connection, hands it to the user's actor or reads the ledger, and words the answer. It decides
//! nothing about deliveries.
//!
//! [`routes`] is the table of who may call what; [`state`] holds what the publishers' routes share, [`client_edge`] what the clients' routes share. Every error is a [`problem`].

pub mod middleware;
pub mod request;
pub mod api;
pub mod admin;
pub mod clients;
pub mod spec;
pub mod server;
pub mod asset;
pub mod console;
pub mod kit;
pub mod routes;
pub mod state;
pub mod problem;
#[cfg(test)]
mod tests;

// Module paths of version 0.1.0.
#[doc(hidden)]
pub use self::admin::{backup, cluster, health, metrics as figures, replicas};
#[doc(hidden)]
pub use self::api::{bulk as many, delivery_responses as delivery_answers, outcomes, publish, responses as answers, user_search, users};
#[doc(hidden)]
pub use self::clients::{connect, edge as client_edge, messages, stream};
#[doc(hidden)]
pub use self::middleware::{auth, exchange, limits, origin, sender};
#[doc(hidden)]
pub use self::request::{body, input};
#[doc(hidden)]
pub use self::server::{socket, tls};
#[doc(hidden)]
pub use self::spec::{asyncapi, openapi};
