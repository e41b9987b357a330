//! Admin.

pub mod backup;
pub mod cluster;
pub mod metrics;
pub mod health;
pub mod replicas;
