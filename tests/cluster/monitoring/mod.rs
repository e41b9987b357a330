//! Metrics, traces and health.

mod metrics;
mod traces;
mod health;
