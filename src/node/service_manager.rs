//! Readiness notifications for systemd (`Type=notify`).

use std::io;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use sd_notify::NotifyState;
use tracing::warn;

/// Sends a notification. Does nothing if `NOTIFY_SOCKET` is unset.
pub(super) fn tell(state: NotifyState<'_>) {
    let socket = std::env::var("NOTIFY_SOCKET").unwrap_or_default();
    let told = match socket.strip_prefix('@') {
        Some(name) => tell_at(name, &state),
        None => sd_notify::notify(&[state]),
    };
    if let Err(error) = told {
        warn!(%error, "cannot notify the service manager; hint: check NOTIFY_SOCKET");
    }
}

/// Sends to an abstract socket, as used in containers. `sd_notify` supports only socket files.
fn tell_at(name: &str, state: &NotifyState<'_>) -> io::Result<()> {
    let address = SocketAddr::from_abstract_name(name)?;
    UnixDatagram::unbound()?.send_to_addr(format!("{state}\n").as_bytes(), &address).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notification_reaches_abstract_socket() {
        let name = format!("engage-test-{}", std::process::id());
        let listening = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name).unwrap()).unwrap();
        tell_at(&name, &NotifyState::Ready).unwrap();
        let mut said = [0; 16];
        let count = listening.recv(&mut said).unwrap();
        assert_eq!(&said[..count], b"READY=1\n");
    }
}
