//! Chooses node ports below the ephemeral range, so that a killed node finds its port free when it restarts.

use std::io;
use std::net::{Ipv4Addr, TcpListener};

use rand::RngExt as _;

use super::FleetError;
use crate::util::rng::rng;

/// The range from which a random first port is chosen.
const START_RANGE: std::ops::Range<u16> = 10_000..30_000;
/// Number of ports to try before giving up.
const TRIED_MAX: u16 = 10_000;

/// Returns a random port at which to start the search.
pub(super) fn random_start() -> u16 {
    rng().random_range(START_RANGE)
}

/// Finds `count` free ports, starting at `first`.
pub(super) fn free(first: u16, count: usize) -> Result<Vec<u16>, FleetError> {
    // Keep each listener open until all are found, so that no port is returned twice.
    let mut held = Vec::with_capacity(count);
    let mut last = io::Error::from(io::ErrorKind::AddrInUse);
    for port in first..first.saturating_add(TRIED_MAX) {
        match TcpListener::bind((Ipv4Addr::LOCALHOST, port)) {
            Ok(listener) => held.push((port, listener)),
            Err(error) => last = error,
        }
        if held.len() == count {
            return Ok(held.into_iter().map(|(port, _)| port).collect());
        }
    }
    Err(FleetError::NoPorts(last))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn free_ports_are_free_and_different() {
        let mut ports = free(20_000, 6).expect("enough free ports");
        assert!(ports.iter().all(|port| *port >= 20_000));
        ports.dedup();
        assert_eq!(ports.len(), 6);
    }
}
