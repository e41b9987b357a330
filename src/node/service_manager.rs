//! Readiness notifications for systemd (`Type=notify`).

use std::io;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::{Arc, Mutex, PoisonError};

use sd_notify::NotifyState;
use tracing::warn;

use super::bootstrap::ALL_UP;
use crate::interfaces::joining::{Progress, Watcher};

/// The unit's status line. It is set only if startup was reported as complete before the node served.
static STATUS: Mutex<Option<String>> = Mutex::new(None);

/// Wraps `watcher` so that startup completes as soon as the node has to wait for other bootstrap nodes. Otherwise
/// `systemctl start` would block an operator who starts the machines one after another.
///
/// Any other node reports readiness only when it has caught up, which rolling restarts rely on.
pub(super) fn report_bootstrap(watcher: Watcher) -> Watcher {
    Arc::new(move |progress: Progress| {
        match &progress {
            Progress::Waiting { why } if why != ALL_UP => report_waiting(format!("not serving yet: {}", why.replace('\n', " "))),
            _ => replace_status("joining the cluster"),
        }
        watcher(progress);
    })
}

/// Reports that the node is serving.
pub(super) fn report_serving() {
    replace_status("serving");
    notify(NotifyState::Ready);
}

fn report_waiting(text: String) {
    let mut status = STATUS.lock().unwrap_or_else(PoisonError::into_inner);
    if status.as_ref() != Some(&text) {
        notify(NotifyState::Status(&text));
        if status.replace(text).is_none() {
            notify(NotifyState::Ready);
        }
    }
}

/// Updates the status line, if there is one.
fn replace_status(text: &str) {
    let mut status = STATUS.lock().unwrap_or_else(PoisonError::into_inner);
    if status.as_deref().is_some_and(|status| status != text) {
        notify(NotifyState::Status(text));
        *status = Some(text.to_owned());
    }
}

/// Sends a notification. Does nothing if `NOTIFY_SOCKET` is unset.
pub(super) fn notify(state: NotifyState<'_>) {
    let socket = std::env::var("NOTIFY_SOCKET").unwrap_or_default();
    let result = match socket.strip_prefix('@') {
        Some(name) => notify_abstract_socket(name, &state),
        None => sd_notify::notify(&[state]),
    };
    if let Err(error) = result {
        warn!(%error, "cannot notify the service manager; hint: check NOTIFY_SOCKET");
    }
}

/// Sends to an abstract socket, as used in containers. `sd_notify` supports only socket files.
fn notify_abstract_socket(name: &str, state: &NotifyState<'_>) -> io::Result<()> {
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
        notify_abstract_socket(&name, &NotifyState::Ready).unwrap();
        let mut buffer = [0; 16];
        let count = listening.recv(&mut buffer).unwrap();
        assert_eq!(&buffer[..count], b"READY=1\n");
    }
}
