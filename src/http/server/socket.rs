//! Socket options applied to every accepted connection before it is read.

use actix_tls::accept::rustls_0_23::TlsStream;
use actix_web::dev::Extensions;
use actix_web::rt::net::TcpStream;
use socket2::SockRef;
use std::any::Any;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tracing::debug;

use crate::edge::socket_handle::{SocketHandle, SocketHandles};
use crate::session::limits::Limits;

/// Limit on connections that get a duplicate socket handle. Each costs a file descriptor, and a node with 10,000
/// connections must fit in the 20,000 descriptors that some systems allow.
const SECOND_HANDLES_MAX: usize = 4_096;

/// Returns the hook for new connections. It limits kernel buffering for clients that do not read, and attaches a
/// duplicate socket handle through which another task can close the connection.
pub fn on_connect(limits: &Limits) -> impl Fn(&dyn Any, &mut Extensions) + Send + Sync + 'static {
    let handles = SocketHandles::new(SECOND_HANDLES_MAX);
    let (send_buffer_bytes, write_timeout) = (limits.send_buffer_bytes, Duration::from_millis(limits.write_timeout_ms));
    move |io, data| {
        let tcp = io.downcast_ref::<TcpStream>().or_else(|| io.downcast_ref::<TlsStream<TcpStream>>().map(|tls| tls.get_ref().0));
        let Some(tcp) = tcp else { return };
        let prepared = prepare(tcp, send_buffer_bytes, write_timeout).and_then(|socket| handles.second(&socket));
        match prepared {
            Ok(Some(handle)) => {
                data.insert::<Arc<SocketHandle>>(Arc::new(handle));
            }
            Ok(None) => {}
            // The client may already have disconnected, which the connection will detect.
            Err(error) => debug!(%error, "failed to configure socket"),
        }
    }
}

fn prepare(tcp: &TcpStream, send_buffer_bytes: usize, write_timeout: Duration) -> io::Result<SockRef<'_>> {
    let socket = SockRef::from(tcp);
    socket.set_tcp_nodelay(true)?;
    socket.set_send_buffer_size(send_buffer_bytes)?;
    // This also closes a connection whose client keeps its TCP receive window at zero.
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(write_timeout))?;
    #[cfg(not(target_os = "linux"))]
    let _ = write_timeout;
    Ok(socket)
}
