//! The contract's chapters on several nodes (§2, §5, §9), tested from outside: real processes on loopback, real HTTP, real WebSockets, faults by signals and by a network that
//! can be cut. Every scenario under load ends with everything settled, and its history judged by [`engage::history`].

#[path = "../support/mod.rs"]
#[allow(dead_code, reason = "each test binary uses its part of the harness")]
mod support;

#[allow(dead_code, reason = "each test binary uses its part of the load")]
mod load;
#[path = "../chaos/disks.rs"]
#[allow(dead_code, reason = "only the chaos tests break disks")]
mod disks;
mod probe;
mod outages;

mod harness;
mod one;
mod campaigns;
mod responses;
mod healing;
mod triggers;
mod formation;
mod kills;
mod pauses;
mod rolling;
mod growth;
mod drains;
mod rebalance;
mod handover;
mod majority;
mod amnesia;
mod copies;
mod healthy;
mod ended;
mod failover;
mod interrupted;
mod moves;
mod secrets;
mod released;
mod returns;
mod partitions;
mod figures;
mod traces;
mod backups;
mod zones;
mod verdict;
