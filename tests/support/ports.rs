//! Loopback ports for nodes whose address must be known before they start, and must stay the same across restarts.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Mutex;

use socket2::{Domain, Socket, Type};

/// Binds port 0 and returns the port that the kernel chose. The port stays reserved until the test process exits.
///
/// The reserving socket never listens. Linux does not give its port to another `bind(0)` or to an outgoing connection,
/// but lets a node listen on it, because both sockets set `SO_REUSEADDR`. While no node listens, connections are refused.
pub fn reserve_port() -> u16 {
    static RESERVED: Mutex<Vec<Socket>> = Mutex::new(Vec::new());
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("create a socket");
    socket.set_reuse_address(true).expect("set SO_REUSEADDR");
    socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into()).expect("bind port 0");
    let port = socket.local_addr().expect("read the bound address").as_socket().expect("an IP address").port();
    // Other systems do not share an address in this way, so there the port is released.
    if cfg!(target_os = "linux") {
        RESERVED.lock().expect("the lock is not poisoned").push(socket);
    }
    port
}
