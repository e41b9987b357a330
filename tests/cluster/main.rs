//! Black-box cluster tests with real processes on loopback, real HTTP and real WebSockets. Faults are injected with
//! signals and a network proxy. Each load scenario ends with all deliveries settled and its history checked by
//! [`engage::tools::history`].

#[path = "../support/mod.rs"]
#[allow(dead_code, reason = "each test binary uses only part of the harness")]
mod support;

#[allow(dead_code, reason = "each test binary uses only part of the load")]
mod load;
#[path = "../chaos/disks.rs"]
#[allow(dead_code, reason = "only the chaos tests break disks")]
mod disks;
mod probe;
mod outages;

mod machine_stalls;
mod network_proxy;
mod single_node;
mod features;
mod storage;
mod membership;
mod faults;
mod released;
mod monitoring;
