//! Chaos tests: real processes in their own network, with clients and publishers on real sockets. Faults include kills,
//! partitions, pauses, packet loss, wrong clocks, and slow or lost disks. Each scenario ends with all faults healed,
//! all accepted deliveries settled and its history checked by [`engage::tools::history`].
//!
//! `cargo test` runs a short set and `tests/chaos/run` runs everything. A test that cannot run on this machine is
//! skipped, and prints the reason to stderr even when output is captured.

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
mod links;
mod membership;

mod damage;
mod smoke;
mod formation;
mod js_clients;
mod leases;
mod ledger_time;
mod full;
