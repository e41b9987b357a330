//! The client side of a guest connection: authenticates at an address, learns which node is there, and sends one
//! request.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use tokio::net::{TcpStream, lookup_host};

use super::config::{LinkSecret, LinkTuning};
use super::frame::{FrameError, Kind};
use super::guest_frame::{read, write};
use super::handshake::{self, DialRequest, HandshakeError, Me, Peer, Wire};
use super::hello::{HelloExtension, Identity, Role};
use super::inbox::InboxError;
use super::refusal::LinkRefusal;
use super::socket::{Duplex, connect, is_here, is_self_connection, secure_dialed, tune};
use super::tls::LinkTls;
use super::unformed::SETTINGS_QUESTION;
use crate::ledger::model::ids::EdgeId;
use crate::ports::peers::{NodeId, Service};

/// The identity and timeouts of a guest.
#[derive(Clone, Debug)]
pub struct GuestConfig {
    pub secret: LinkSecret,
    pub tls: Option<LinkTls>,
    pub node_uuid: String,
    pub name: String,
    /// This node's own listen address, which is never queried.
    pub listening: Option<SocketAddr>,
    pub connect_timeout_ms: u64,
    pub handshake_timeout_ms: u64,
    pub answer_timeout_ms: u64,
}

impl GuestConfig {
    /// Creates a configuration with the default timeouts.
    #[must_use]
    pub fn new(secret: LinkSecret, node_uuid: String, name: String) -> GuestConfig {
        let LinkTuning { connect_timeout_ms, handshake_timeout_ms, guest_answer_ms, .. } = LinkTuning::default();
        // Wait a little longer than the host does, so that it can report its own timeout.
        let answer_timeout_ms = guest_answer_ms + connect_timeout_ms;
        GuestConfig { secret, tls: None, node_uuid, name, listening: None, connect_timeout_ms, handshake_timeout_ms, answer_timeout_ms }
    }
}

/// The authenticated identity of a node that a guest reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Host {
    /// Empty if the node belongs to no cluster.
    pub cluster_id: String,
    pub uuid: String,
    pub node: NodeId,
    pub name: String,
    /// The advertised address. Earlier versions do not report one; the dialed address is used instead.
    pub address: String,
}

/// Why a guest got no response. The request was not sent, except with [`GuestError::NoAnswer`].
#[derive(Debug, thiserror::Error)]
pub enum GuestError {
    /// A DNS name with several records may resolve to another node later.
    #[error("{address} is this node's own address; hint: use the address of another member")]
    Itself { address: String },
    /// Safe to retry.
    #[error("{address} is unreachable: {error}; hint: use the cluster.advertise address of a member")]
    Unreachable { address: String, error: io::Error },
    #[error("TLS handshake with {address} failed: {error}; hint: set matching cluster.tls_cert, tls_key and tls_ca on all nodes")]
    Tls { address: String, error: io::Error },
    /// The peer rejected this node.
    #[error("{address} rejected this node: {refusal}")]
    Refused { address: String, refusal: LinkRefusal },
    /// This node rejected the peer.
    #[error("{address} was rejected: {refusal}")]
    Distrusted { address: String, refusal: LinkRefusal },
    /// The peer is not an Engage node.
    #[error(
        "{address} does not speak the cluster protocol; hint: use the port of cluster.listen (7401 by default), not that of http.listen"
    )]
    NoNode { address: String },
    /// The peer does not speak the link protocol, or is not ready. Safe to retry.
    #[error("{address} did not finish the handshake; hint: use the cluster.advertise address of a member")]
    NoHandshake { address: String },
    #[error("the request is too long")]
    TooLong,
    /// The request may have been processed. Whether a retry is safe depends on the service.
    #[error("{address} did not respond")]
    NoAnswer { address: String },
}

impl GuestError {
    /// Whether retrying is pointless without a configuration change.
    #[must_use]
    pub fn is_final(&self) -> bool {
        match self {
            GuestError::Refused { refusal, .. } => *refusal != LinkRefusal::Busy,
            GuestError::Distrusted { .. } | GuestError::NoNode { .. } | GuestError::TooLong => true,
            _ => false,
        }
    }
}

/// Maximum number of resolved addresses used per name.
const HOSTS_MAX: usize = 128;

/// Dials a member, authenticates, and sends one request to [`Service::Join`]. Request and response are limited to 64
/// KiB each. If the name resolves to several nodes, the first response is returned.
///
/// # Errors
/// [`GuestError`].
pub async fn ask_as_guest(address: &str, config: &GuestConfig, body: Bytes) -> Result<Bytes, GuestError> {
    let mut failed = None;
    let unreachable = |error| GuestError::Unreachable { address: address.to_owned(), error };
    for place in places(address, config).await.map_err(unreachable)? {
        match ask(place, address, config, body.clone()).await {
            Ok(answer) => return Ok(answer),
            Err(error) => failed = Some(error),
        }
    }
    Err(failed.unwrap_or_else(|| nobody(address)))
}

/// The result of probing one resolved address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Seen {
    /// This node.
    Itself,
    /// A member of a cluster.
    Member(Host),
    /// A member that identifies itself but serves no requests yet.
    Starting(Host),
    /// A node without a cluster, with its report on other nodes and its settings. Both are empty if not provided.
    Unformed { host: Host, says: Bytes, settings: Bytes },
    /// No authenticated node responded. `why` is set if only a configuration change can fix that.
    Nobody { why: Option<String> },
}

/// One resolved address of a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    pub address: SocketAddr,
    /// Whether the address belongs to this machine.
    pub is_here: bool,
    pub seen: Seen,
}

/// Resolves a name and probes each of its addresses.
///
/// # Errors
/// The name could not be resolved.
pub async fn look_at(address: &str, config: &GuestConfig) -> io::Result<Vec<Place>> {
    let places = places(address, config).await?;
    let is_one = places.len() == 1;
    let located = |host: Host, place: SocketAddr| {
        // A name with several addresses does not identify one node.
        let asked = || if is_one { address.to_owned() } else { place.to_string() };
        Host { address: if host.address.is_empty() { asked() } else { host.address }, ..host }
    };
    let seen_at = async |place: SocketAddr| match see(place, address, config).await {
        Ok(Seen::Member(host)) => Seen::Member(located(host, place)),
        Ok(Seen::Starting(host)) => Seen::Starting(located(host, place)),
        Ok(seen) => seen,
        Err(GuestError::Itself { .. }) => Seen::Itself,
        Err(error) => Seen::Nobody { why: error.is_final().then(|| error.to_string()) },
    };
    let look = async |address: SocketAddr| Place { address, is_here: is_here(address), seen: seen_at(address).await };
    Ok(join_all(places.into_iter().map(look)).await)
}

/// Returns the members, other than this node, that are running at the addresses a name resolves to.
pub async fn hosts_at(address: &str, config: &GuestConfig) -> Vec<Host> {
    let member = |place: Place| if let Seen::Member(host) = place.seen { Some(host) } else { None };
    look_at(address, config).await.unwrap_or_default().into_iter().filter_map(member).collect()
}

async fn see(place: SocketAddr, address: &str, config: &GuestConfig) -> Result<Seen, GuestError> {
    let (mut stream, host) = meet(place, address, config).await?;
    // The handshake identifies the node. An empty request gets an immediate response if the node is serving.
    let says = question(&mut stream, address, config, b"").await;
    if !host.cluster_id.is_empty() {
        return Ok(if says.is_ok() { Seen::Member(host) } else { Seen::Starting(host) });
    }
    let says = says?;
    // Earlier versions respond to only one request per connection.
    let settings = if says.is_empty() { Ok(Bytes::new()) } else { question(&mut stream, address, config, SETTINGS_QUESTION).await };
    Ok(Seen::Unformed { host, says, settings: settings.unwrap_or_default() })
}

/// Resolves a name.
async fn places(address: &str, config: &GuestConfig) -> io::Result<Vec<SocketAddr>> {
    let looked_up = tokio::time::timeout(Duration::from_millis(config.connect_timeout_ms), lookup_host(address)).await;
    Ok(looked_up.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))?.take(HOSTS_MAX).collect())
}

fn nobody(address: &str) -> GuestError {
    GuestError::Unreachable { address: address.to_owned(), error: io::ErrorKind::AddrNotAvailable.into() }
}

async fn ask(place: SocketAddr, address: &str, config: &GuestConfig, body: Bytes) -> Result<Bytes, GuestError> {
    let (mut stream, _) = meet(place, address, config).await?;
    question(&mut stream, address, config, &body).await
}

/// Connects and identifies the peer.
async fn meet(place: SocketAddr, address: &str, config: &GuestConfig) -> Result<(Box<dyn Duplex>, Host), GuestError> {
    let to_owned = || address.to_owned();
    let stream = connect(&place.to_string(), config.connect_timeout_ms)
        .await
        .map_err(|error| GuestError::Unreachable { address: to_owned(), error })?;
    if config.listening.is_some_and(|listening| is_self_connection(&stream, listening)) {
        return Err(GuestError::Itself { address: to_owned() });
    }
    tune(&stream, &LinkTuning::default());
    let shaken = tokio::time::timeout(Duration::from_millis(config.handshake_timeout_ms), shake_hands(stream, address, config));
    shaken.await.map_err(|_| GuestError::NoHandshake { address: to_owned() })?
}

async fn question<S: Wire>(stream: &mut S, address: &str, config: &GuestConfig, body: &[u8]) -> Result<Bytes, GuestError> {
    let asked = tokio::time::timeout(Duration::from_millis(config.answer_timeout_ms), async {
        write(stream, (Kind::Ask, Service::Join as u8), body).await?;
        read(stream).await
    });
    match asked.await {
        Ok(Ok((header, answer))) if header.kind == Kind::Answer => Ok(answer),
        Ok(Err(InboxError::Frame(FrameError::TooLong))) => Err(GuestError::TooLong),
        Ok(_) | Err(_) => Err(GuestError::NoAnswer { address: address.to_owned() }),
    }
}

async fn shake_hands(stream: TcpStream, address: &str, config: &GuestConfig) -> Result<(Box<dyn Duplex>, Host), GuestError> {
    let to_owned = || address.to_owned();
    let mut stream =
        secure_dialed(stream, address, config.tls.as_ref()).await.map_err(|error| GuestError::Tls { address: to_owned(), error })?;
    let identity = Identity {
        cluster_id: "",
        node: NodeId(0),
        uuid: &config.node_uuid,
        run: EdgeId(0),
        name: &config.name,
        postscript: HelloExtension::default(),
    };
    let me = Me { identity, secret: &config.secret };
    let request = DialRequest { role: Role::Guest, to: NodeId(0) };
    let mut cluster_id = String::new();
    let shaken = handshake::dial(&mut stream, &me, request, |host| {
        host.cluster_id.clone_into(&mut cluster_id);
        Ok(())
    });
    match shaken.await {
        Ok(Peer { node, uuid, name, address, .. }) => Ok((stream, Host { cluster_id, uuid, node, name, address })),
        Err(HandshakeError::RefusedBy { refusal, .. }) => Err(GuestError::Refused { address: to_owned(), refusal }),
        Err(HandshakeError::Refused(LinkRefusal::Broken)) => Err(GuestError::NoNode { address: to_owned() }),
        Err(HandshakeError::Refused(refusal)) => Err(GuestError::Distrusted { address: to_owned(), refusal }),
        Err(HandshakeError::GivenUp | HandshakeError::Io(_)) => Err(GuestError::NoHandshake { address: to_owned() }),
    }
}
