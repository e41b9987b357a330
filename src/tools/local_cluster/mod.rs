//! Runs a local cluster of child processes for the demo and the benchmarks.
//!
//! Start with [`Fleet::start`], which takes a [`Plan`]. The nodes listen only on loopback and never outlive the parent
//! process, however it exits. This module controls them through the public HTTP API and does not use their internals.

mod error;
mod folder;
mod ports;
mod settings;
mod process;
mod health;
#[allow(clippy::module_inception, reason = "the module is named after its main type")]
mod fleet;

pub(crate) use error::FleetError;
pub(crate) use fleet::SLOW_NODE;
pub(crate) use fleet::{Fleet, Plan, Progress};
pub(crate) use health::{RESPONSE_TIMEOUT, is_ready};
pub(crate) use process::Process;
pub(crate) use settings::Settings;
