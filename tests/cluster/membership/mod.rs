//! Forming a cluster, and adding, restarting and removing its nodes.

mod formation;
mod rolling;
pub mod scaling;
mod drains;
mod rebalance;
mod handover;
mod interrupted;
mod address_changes;
mod secrets;
mod rejoin;
mod zones;
