//! A duplicate socket handle, used to close a connection whose task is stalled because the client is not reading.
//!
//! Each handle uses a file descriptor, so their number is limited. The kernel closes a stalled connection without a
//! handle after the write timeout.

use std::io;
use std::net::Shutdown;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

#[cfg(target_os = "linux")]
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use socket2::{SockRef, Socket};

/// Creates handles, up to a limit.
#[derive(Clone, Debug)]
pub(crate) struct SocketHandles {
    in_use: Arc<AtomicUsize>,
    count_max: usize,
}

impl SocketHandles {
    /// Allows at most `count_max` handles at a time.
    #[must_use]
    pub fn new(count_max: usize) -> SocketHandles {
        SocketHandles { in_use: Arc::default(), count_max }
    }

    /// Duplicates a socket. Returns `None` if the limit is reached.
    ///
    /// # Errors
    /// The OS error, for example if no file descriptors are left.
    pub fn second(&self, socket: &SockRef<'_>) -> io::Result<Option<SocketHandle>> {
        if self.in_use.fetch_add(1, Relaxed) >= self.count_max {
            self.in_use.fetch_sub(1, Relaxed);
            return Ok(None);
        }
        // Create the guard first, so that the slot is released if cloning fails.
        let slot = SlotGuard { in_use: Arc::clone(&self.in_use) };
        Ok(Some(SocketHandle { socket: socket.try_clone()?, _slot: slot }))
    }
}

/// A duplicate handle to a connection's socket.
#[derive(Debug)]
pub struct SocketHandle {
    socket: Socket,
    _slot: SlotGuard,
}

impl SocketHandle {
    /// Shuts the socket down for all of its handles.
    pub(crate) fn shut(&self) {
        // This fails if the peer closed first, which is fine.
        let _ = self.socket.shutdown(Shutdown::Both);
    }

    /// Makes the socket send a reset and discard unsent data when its last handle is dropped.
    ///
    /// # Errors
    /// The OS error.
    pub(crate) fn reset_on_close(&self) -> io::Result<()> {
        self.socket.set_linger(Some(Duration::ZERO))
    }

    /// Reverts [`SocketHandle::reset_on_close`].
    ///
    /// # Errors
    /// The OS error.
    pub(crate) fn close_normally(&self) -> io::Result<()> {
        self.socket.set_linger(None)
    }

    /// Whether the peer has closed its side, even if earlier data is still unread.
    #[cfg(target_os = "linux")]
    #[must_use]
    pub(crate) fn is_left(&self) -> bool {
        let mut fds = [PollFd::new(&self.socket, PollFlags::RDHUP)];
        poll(&mut fds, Some(&Timespec { tv_sec: 0, tv_nsec: 0 })).is_ok_and(|count| count > 0)
    }

    /// Always `false`, because other systems report this only through a read.
    #[cfg(not(target_os = "linux"))]
    #[must_use]
    pub(crate) fn is_left(&self) -> bool {
        false
    }
}

#[derive(Debug)]
struct SlotGuard {
    in_use: Arc<AtomicUsize>,
}

impl Drop for SlotGuard {
    fn drop(&mut self) {
        self.in_use.fetch_sub(1, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;
    use std::net::{TcpListener, TcpStream};

    #[test]
    fn handles_are_limited_and_released() {
        let listener = TcpListener::bind(("127.0.0.1", 0)).unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let handles = SocketHandles::new(1);
        let second = || handles.second(&SockRef::from(&stream)).unwrap();
        let first = second().expect("a handle is available");
        assert!(second().is_none());
        drop(first);
        assert!(second().is_some());
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn peer_close_is_detected_with_unread_data() {
        let listener = TcpListener::bind(("127.0.0.1", 0)).unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let socket = SocketHandles::new(1).second(&SockRef::from(&listener.accept().unwrap().0)).unwrap().unwrap();
        client.write_all(b"hello").unwrap();
        assert!(!socket.is_left());
        client.shutdown(Shutdown::Write).unwrap();
        assert!(socket.is_left());
    }
}
