//! The servers under test, and the options of a run.

use std::net::SocketAddr;
use std::time::Duration;

use engage::tools::bench::resources;

/// The servers under test, as started by `benches/peers/run`.
#[derive(Clone, Debug, Default)]
pub struct Servers {
    /// The addresses that users and publishers connect to.
    pub addresses: Vec<SocketAddr>,
    pub pids: Vec<u32>,
}

impl Servers {
    /// Returns the address for a user, assigned round-robin.
    pub fn address(&self, number: usize) -> SocketAddr {
        self.addresses[number % self.addresses.len()]
    }

    /// Returns the total CPU time of all servers.
    pub fn cpu_seconds(&self) -> f64 {
        self.pids.iter().filter_map(|pid| resources::cpu_seconds(*pid)).sum()
    }

    /// Returns the total resident memory of all servers.
    pub fn resident_bytes(&self) -> u64 {
        self.pids.iter().filter_map(|pid| resources::resident_bytes(*pid)).sum()
    }

    /// Returns the highest peak resident memory of any server.
    pub fn peak_bytes(&self) -> u64 {
        self.pids.iter().filter_map(|pid| resources::peak_bytes(*pid)).max().unwrap_or(0)
    }
}

/// The options of a run.
#[derive(Clone, Debug)]
pub struct Options {
    pub user_count: usize,
    /// The duration of the measurement.
    pub span: Duration,
    /// How long the load runs before the measurement.
    pub warm_up: Duration,
    /// A fixed rate of deliveries per second, or `None` for a closed loop.
    pub rate: Option<f64>,
    pub payload_bytes: usize,
    /// The number of messages queued for each user in `recover`.
    pub waiting_count: usize,
    /// How long to wait for work before reporting it as unfinished.
    pub timeout: Duration,
}
