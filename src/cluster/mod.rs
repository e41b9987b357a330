//! Coordinates the nodes of a cluster: membership, shard ownership and replica placement. It never inspects a ledger.
//!
//! - [`links`] carries all traffic between nodes.
//! - [`meta`] holds the replicated metadata: members, settings and placement. Start reading here.
//! - [`membership`] joins, drains and removes nodes.
//! - [`balancer`] computes the placement and moves replicas and leaders to match it.
//! - [`directory`] tracks shard owners and their leases from heartbeats.
//! - [`forward`] routes calls to the owner of a shard.
//! - [`known_disks`] detects a disk that was rolled back or copied.
//! - [`wall_clocks`] detects a wall clock that is off.
//! - [`shed`] routes requests to close client connections during a rebalance.
//! - [`status`] and [`metrics`](mod@self::metrics) report on the whole cluster.
//!
//! # Terms
//!
//! - A **group** is the Raft group of a shard, or the metadata group.
//! - A **run** is one lifetime of a node's process, identified by an `EdgeId`.
//! - A node's **status** (`standing` in code) is its membership stage in the metadata. Its **state** is the readiness
//!   that it reports in heartbeats.

pub mod known_disks;
pub(crate) mod run_history;
pub mod links;
mod format;
pub(crate) mod meta;
pub(crate) mod balancer;
pub(crate) mod directory;
pub(crate) mod forward;
pub(crate) mod membership;
pub(crate) mod wall_clocks;
pub(crate) mod status;
mod health;
mod zone_risk;
pub(crate) mod metrics;
pub(crate) mod shed;
pub(crate) mod event_names;
#[cfg(test)]
mod testing;
#[cfg(test)]
#[path = "../../tests/fuzz/checks/cluster.rs"]
mod fuzz_checks;
