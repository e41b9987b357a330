//! `engage bench`: generates load against a cluster and reports throughput, latency and resource usage.
//!
//! Start with [`run()`], which runs one [`options::Job`] and returns a [`Report`]. Each simulated user has one device
//! on one socket. A *round* is one publish → offer → ack → confirm.
//!
//! - The generator shares the machine with the nodes, so it must be cheap. It uses raw sockets, runs many per thread,
//!   and parses only the fields that it needs.
//! - Latency is measured from the *intended* start time, which avoids coordinated omission.
//! - Every job with connected users reports offers that arrive after their confirm.
//! - All queues and connection pools have limits.
//!
//! The hidden public modules are used by `benches/peers` to measure Socket.IO in the same way.

pub mod options;
mod error;
mod target_nodes;
#[doc(hidden)]
pub mod resources;
mod socket;
#[doc(hidden)]
pub mod frames;
mod server_message;
mod publisher;
mod batcher;
mod body;
#[doc(hidden)]
pub mod waits;
#[doc(hidden)]
pub mod tally;
mod simulated_user;
mod worker_context;
mod workers;
mod dispatch;
mod recover;
mod failover;
mod idle;
mod absent;
mod experiment;
mod answers;
mod response_store;
mod survey;
mod growth;
mod syncs;
mod deliver;
mod page_views;
mod campaign;
mod targeting;
mod commit;
mod in_process;
mod report;
mod plot;
mod run;

pub use campaign::run_personalized;
pub use error::BenchError;
pub use experiment::run_experiment;
pub use report::Report;
pub use run::{Show, Stage, draw, run, run_answers, run_conditions};
