//! Chaos tests: real processes in their own network, with clients and publishers on real sockets. Faults include kills,
//! partitions, pauses, packet loss, wrong clocks, and slow or lost disks. Each scenario ends with all faults healed,
//! all accepted deliveries settled and its history checked by [`engage::tools::history`].
//!
//! The long scenarios take minutes and need the machine to themselves, as benchmarks do. They are therefore built only
//! with the `benchmarks` feature, and `tests/chaos/run` runs them.

#![cfg_attr(not(feature = "benchmarks"), allow(dead_code, reason = "only the long scenarios use some of the faults"))]

#[path = "../support/mod.rs"]
#[allow(dead_code, reason = "each test binary uses only part of the harness")]
mod support;

#[path = "../cluster/load/mod.rs"]
#[allow(dead_code, reason = "each test binary uses only part of the load")]
mod load;

mod output;
mod namespaces;
mod clocks;
mod disks;
mod fault_kind;
mod active_faults;
mod injector;
mod report;
mod scenario;
#[cfg(feature = "benchmarks")]
mod links;
#[cfg(feature = "benchmarks")]
mod membership;

mod damage;
mod smoke;
mod formation;
mod js_clients;
mod leases;
mod ledger_time;
#[cfg(feature = "benchmarks")]
mod full;

const UNAVAILABLE: &str = "this machine cannot run the test; hint: see \"Requirements\" in tests/README.md";
