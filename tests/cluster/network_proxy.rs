//! Tests the harness's network proxy, which the partition tests depend on.

use std::net::SocketAddr;
use std::time::Duration;

use engage::util::clock;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::support::network::{LinkState, Network};
use crate::support::wait::within;

/// How long a cut is watched to see that nothing gets through.
const WATCH_FOR: Duration = Duration::from_millis(300);

/// Starts an echo server that acts as a node.
async fn echo() -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("an address");
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                let (mut read, mut write) = stream.split();
                let _ = tokio::io::copy(&mut read, &mut write).await;
            });
        }
    });
    address
}

/// Sends a byte and waits for its echo.
async fn round_trip(stream: &mut TcpStream) -> u8 {
    stream.write_all(b"x").await.expect("the write succeeds");
    within("the echo", stream.read_u8()).await.expect("the connection is open")
}

#[tokio::test]
async fn proxy_cuts_heals_delays_and_breaks_links() {
    let network = Network::new();
    // The test itself is node 0, which dials node 1.
    network.set_process(0, std::process::id());
    let address = network.add_proxy(1, echo().await);
    let mut stream = TcpStream::connect(address).await.expect("the proxy listens");
    assert_eq!(round_trip(&mut stream).await, b'x');
    for (from, to) in [(0, 1), (1, 0)] {
        network.set(from, to, LinkState::Cut);
        stream.write_all(b"x").await.expect("the write succeeds");
        assert!(tokio::time::timeout(WATCH_FOR, stream.read_u8()).await.is_err(), "data crossed the cut from {from} to {to}");
        network.heal();
        let late = within("the delayed echo", stream.read_u8()).await.expect("the connection stayed open");
        assert_eq!(late, b'x');
    }
    network.set_both(2, 1, LinkState::Cut);
    assert_eq!(round_trip(&mut stream).await, b'x', "a cut between other nodes must not affect this link");
    network.set(0, 1, LinkState::Slow(Duration::from_millis(100)));
    let start = clock::monotonic();
    assert_eq!(round_trip(&mut stream).await, b'x');
    assert!(clock::monotonic() - start >= Duration::from_millis(100));
    network.break_links(1, 0);
    assert!(within("the end of the connection", stream.read_u8()).await.is_err(), "the connection breaks");
}
