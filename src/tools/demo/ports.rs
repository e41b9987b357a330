//! Chooses the port of the demo page.

use std::io;
use std::net::{Ipv4Addr, TcpListener};

use super::DemoError;

/// The default port of the page.
pub(super) const PAGE_PORT: u16 = 7480;

/// Returns where to search for node ports: directly after the page's port, if that is the default. Only one demo can
/// hold the default port, so a second demo does not take the ports of a node that is temporarily down.
pub(super) fn beside(page: u16) -> Option<u16> {
    (page == PAGE_PORT).then_some(PAGE_PORT + 1)
}

/// Binds the requested port or fails. Without a request, binds the default port or else any free port.
pub(super) fn listen(requested: Option<u16>) -> Result<TcpListener, DemoError> {
    let port = requested.unwrap_or(PAGE_PORT);
    match (bind(port), requested) {
        (Ok(listener), _) => Ok(listener),
        (Err(error), Some(port)) => Err(DemoError::Port { port, error }),
        (Err(_), None) => bind(0).map_err(DemoError::NoPort),
    }
}

fn bind(port: u16) -> io::Result<TcpListener> {
    TcpListener::bind((Ipv4Addr::LOCALHOST, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requested_port_has_no_fallback() {
        let taken = bind(0).expect("a free port");
        let port = taken.local_addr().expect("an address").port();
        assert!(matches!(listen(Some(port)), Err(DemoError::Port { port: refused, .. }) if refused == port));
    }
}
