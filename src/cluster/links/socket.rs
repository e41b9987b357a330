//! TCP setup for links: the connect timeout and socket options.

use socket2::{SockRef, TcpKeepalive};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;
use tracing::debug;

use super::config::LinkTuning;

/// Limit on unsent data in the kernel, and so on how much can be ahead of an urgent message there.
const UNSENT_MAX_BYTES: u32 = 128 * 1024;
const KEEP_ALIVE_AFTER: Duration = Duration::from_secs(5);
const KEEP_ALIVE_EVERY: Duration = Duration::from_secs(2);

pub type Reading = Box<dyn AsyncRead + Send + Unpin>;
pub type Writing = Box<dyn AsyncWrite + Send + Unpin>;

/// A bidirectional connection.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {
    /// Splits the connection for use by two tasks.
    fn halves(self: Box<Self>) -> (Reading, Writing);
}

impl Duplex for TcpStream {
    fn halves(self: Box<Self>) -> (Reading, Writing) {
        let (reading, writing) = self.into_split();
        (Box::new(reading), Box::new(writing))
    }
}

impl<S: AsyncRead + AsyncWrite + Send + Unpin + 'static> Duplex for TlsStream<S> {
    fn halves(self: Box<Self>) -> (Reading, Writing) {
        let (reading, writing) = tokio::io::split(*self);
        (Box::new(reading), Box::new(writing))
    }
}

/// Connects to `host:port`, within the timeout.
///
/// # Errors
/// The address cannot be resolved, or the connection fails or times out.
pub async fn connect(address: &str, timeout_ms: u64) -> io::Result<TcpStream> {
    match tokio::time::timeout(Duration::from_millis(timeout_ms), TcpStream::connect(address)).await {
        Ok(connected) => connected,
        Err(_) => Err(io::Error::new(io::ErrorKind::TimedOut, "connection timed out")),
    }
}

/// Whether a connection leads back to this node's own listener.
pub(crate) fn is_self_connection(stream: &TcpStream, listening: SocketAddr) -> bool {
    let (Ok(from), Ok(to)) = (stream.local_addr(), stream.peer_addr()) else { return false };
    let [from_ip, to_ip, own_ip] = [from, to, listening].map(|address| address.ip().to_canonical());
    let is_own_ip = if own_ip.is_unspecified() { to_ip == from_ip || to_ip.is_loopback() } else { to_ip == own_ip };
    is_own_ip && to.port() == listening.port()
}

/// Sets socket options for latency and failure detection. The link still works if one cannot be set.
pub(crate) fn tune(stream: &TcpStream, tuning: &LinkTuning) {
    let socket = SockRef::from(stream);
    let keep_alive = TcpKeepalive::new().with_time(KEEP_ALIVE_AFTER).with_interval(KEEP_ALIVE_EVERY);
    let mut set = socket.set_tcp_nodelay(true).and(socket.set_tcp_keepalive(&keep_alive));
    #[cfg(target_os = "linux")]
    {
        set = set
            .and(socket.set_tcp_user_timeout(Some(Duration::from_millis(u64::from(tuning.user_timeout_ms)))))
            .and(socket.set_tcp_notsent_lowat(UNSENT_MAX_BYTES));
    }
    if let Err(error) = set {
        debug!(%error, "failed to set a socket option on a link");
    }
}
