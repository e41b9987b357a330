//! `engage bench`: generates load against a cluster and reports throughput, latency and resource usage.
//!
//! Start with [`run()`], which runs one [`options::Job`] and returns a [`Report`]. Each simulated user has one device
//! on one socket. An *exchange* is one publish → offer → ack → confirm. Reports call it a round.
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
pub mod resources;
mod generator;
pub mod frames;
pub mod waits;
pub mod tally;
mod jobs;
mod syncs;
mod in_process;
mod report;
mod plot;
mod run;

pub(crate) use error::BenchError;
pub(crate) use jobs::accounts::run_accounts;
pub(crate) use jobs::campaign::{run_acked, run_personalized};
pub(crate) use jobs::experiment::run_experiment;
pub(crate) use jobs::freeing::run_freeing;
pub(crate) use jobs::history::run_history;
pub(crate) use jobs::visitors::{Crowd, run_visitors};
pub(crate) use report::Report;
pub(crate) use run::{Stage, draw, run, run_answers, run_conditions, run_waiting_survey, run_with_pids};
