//! Tests of links without certificates, through a relay that stands for the network between two nodes.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

use super::super::handshake::{HandshakeError, Proven};
use super::super::hello::{CHALLENGE_BYTES, OLDEST_VERSION, PREFIX_BYTES};
use super::super::*;
use super::support::{Forged, Node, SOON, config, reserve_port};

/// The place of the version in a hello and in a challenge.
const VERSION_BYTES: std::ops::Range<usize> = 8..10;

/// Accepts one connection, connects to `target`, and runs `relay` on the two. Returns the address to dial.
async fn relay_to<F>(target: SocketAddr, relay: impl FnOnce(TcpStream, TcpStream) -> F + Send + 'static) -> SocketAddr
where
    F: Future<Output = ()> + Send,
{
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        let (dialer, _) = listener.accept().await.unwrap();
        relay(dialer, TcpStream::connect(target).await.unwrap()).await;
    });
    address
}

/// Passes on the hello, after `edit` has changed it, and then the challenge.
async fn pass_opening(dialer: &mut TcpStream, acceptor: &mut TcpStream, edit: impl FnOnce(&mut [u8])) {
    let mut hello = vec![0; PREFIX_BYTES];
    dialer.read_exact(&mut hello).await.unwrap();
    hello.resize(PREFIX_BYTES + usize::from(u16::from_le_bytes([hello[12], hello[13]])), 0);
    dialer.read_exact(&mut hello[PREFIX_BYTES..]).await.unwrap();
    edit(&mut hello);
    acceptor.write_all(&hello).await.unwrap();
    let mut challenge = [0; CHALLENGE_BYTES];
    acceptor.read_exact(&mut challenge).await.unwrap();
    dialer.write_all(&challenge).await.unwrap();
}

async fn copy_and_record(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin, recorded: &Mutex<Vec<u8>>) {
    let mut buffer = [0; 4096];
    while let Ok(len @ 1..) = from.read(&mut buffer).await {
        recorded.lock().unwrap().extend_from_slice(&buffer[..len]);
        if to.write_all(&buffer[..len]).await.is_err() {
            return;
        }
    }
}

async fn assert_no_link(node: &Node, relay: SocketAddr) {
    node.links.know(NodeId(9), reserve_port().to_string());
    let error = Forged::MEMBER.dial(relay).await.map(|(_, peer)| peer).unwrap_err();
    assert!(matches!(error, HandshakeError::RejectedBy { rejection: LinkRejection::WrongSecret, proof: Proven::No, .. }), "{error}");
    assert!(node.links.up().is_empty());
    assert!(Forged::MEMBER.dial(node.address).await.is_ok(), "the same member links without the relay");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn network_cannot_read_messages() {
    const TEXT: &[u8] = b"ann@example.com";
    let (one, two) = (Node::start(config(1)), Node::start(config(2)));
    let carried = Arc::new(Mutex::new(Vec::new()));
    let recorded = Arc::clone(&carried);
    let relay = relay_to(one.address, async move |mut dialer, mut acceptor| {
        let (from_dialer, to_dialer) = dialer.split();
        let (from_acceptor, to_acceptor) = acceptor.split();
        tokio::join!(copy_and_record(from_dialer, to_acceptor, &recorded), copy_and_record(from_acceptor, to_dialer, &recorded));
    });
    one.links.know(NodeId(2), reserve_port().to_string());
    two.links.know(NodeId(1), relay.await.to_string());
    two.until_linked(1).await;

    let message = TEXT.repeat(1_000);
    assert!(two.ask(1, &message, SOON).await.unwrap() == message);
    let carried = carried.lock().unwrap();
    assert!(carried.len() > 2 * message.len(), "the relay carried the request and its echo");
    assert!(!carried.windows(TEXT.len()).any(|bytes| bytes == TEXT));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn relay_that_terminates_tls_gets_no_link() {
    let node = Node::start(config(1));
    let relay = relay_to(node.address, async |mut dialer, mut acceptor| {
        pass_opening(&mut dialer, &mut acceptor, |_| {}).await;
        let mut dialer = ephemeral_tls::accept(Box::new(dialer)).await.unwrap().stream;
        let mut acceptor = ephemeral_tls::connect(Box::new(acceptor)).await.unwrap().stream;
        let _ = copy_bidirectional(&mut dialer, &mut acceptor).await;
    });
    assert_no_link(&node, relay.await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn relay_cannot_force_the_unencrypted_version() {
    let node = Node::start(config(1));
    let relay = relay_to(node.address, async |mut dialer, mut acceptor| {
        pass_opening(&mut dialer, &mut acceptor, |hello| hello[VERSION_BYTES].copy_from_slice(&OLDEST_VERSION.to_le_bytes())).await;
        let _ = copy_bidirectional(&mut dialer, &mut acceptor).await;
    });
    assert_no_link(&node, relay.await).await;
}
