//! The environment that a node runs in: its IP address, launcher command and extra variables. The default is loopback.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use super::ports::reserve_port;

/// The ports of nodes that have their own IP address.
const HTTP_PORT: u16 = 7400;
const CLUSTER_PORT: u16 = 7401;

/// A simulated machine for one node.
#[derive(Clone, Debug)]
pub struct Host {
    ip: IpAddr,
    /// A command prefix that executes the binary in the same process. May be empty.
    pub launcher: Vec<String>,
    /// Environment variables in addition to the node's configuration.
    pub environment: BTreeMap<String, String>,
}

impl Host {
    /// Returns a host that shares the loopback address.
    pub fn on_loopback() -> Host {
        Host { ip: Ipv4Addr::LOCALHOST.into(), launcher: Vec::new(), environment: BTreeMap::new() }
    }

    /// Returns a host with its own IP address, which the launcher gives access to.
    pub fn at(ip: IpAddr, launcher: Vec<String>) -> Host {
        Host { ip, launcher, environment: BTreeMap::new() }
    }

    pub fn launched_by(mut self, launcher: Vec<String>) -> Host {
        self.launcher = launcher;
        self
    }

    /// Adds an environment variable.
    pub fn with(mut self, variable: &str, value: &str) -> Host {
        self.environment.insert(variable.to_owned(), value.to_owned());
        self
    }

    /// Adds a library to `LD_PRELOAD`.
    pub fn preload(mut self, library: &str) -> Host {
        let libraries = self.environment.entry("LD_PRELOAD".to_owned()).or_default();
        if !libraries.is_empty() {
            libraries.push(':');
        }
        libraries.push_str(library);
        self
    }

    /// Returns the HTTP and cluster addresses for a node on this host.
    pub fn addresses(&self) -> (SocketAddr, SocketAddr) {
        let ports = if self.ip.is_loopback() { (reserve_port(), reserve_port()) } else { (HTTP_PORT, CLUSTER_PORT) };
        (SocketAddr::new(self.ip, ports.0), SocketAddr::new(self.ip, ports.1))
    }
}
