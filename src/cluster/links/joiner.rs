//! The client side of a joiner connection: authenticates at an address, learns which node is there, and sends one
//! request.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use tokio::net::{TcpStream, lookup_host};

use super::config::{LinkSecret, LinkTuning};
use super::connection::{Authenticated, Connection};
use super::frame::{FrameError, Kind};
use super::handshake::{DialRequest, HandshakeError, Me, Peer, Wire};
use super::hello::{HelloExtension, Identity, Role};
use super::inbox::InboxError;
use super::joiner_frame::{read, write};
use super::mismatch::Mismatch;
use super::rejection::LinkRejection;
use super::socket::{Duplex, connect, is_self_connection, tune};
use super::tls::LinkTls;
use super::unformed::SETTINGS_REQUEST;
use crate::interfaces::peers::{NodeId, Service};
use crate::ledger::model::ids::EdgeId;
use crate::util::local_address::is_local;

/// The identity and timeouts of a joiner.
#[derive(Clone, Debug)]
pub(crate) struct JoinerConfig {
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

impl JoinerConfig {
    /// Creates a configuration with the default timeouts.
    #[must_use]
    pub fn new(secret: LinkSecret, node_uuid: String, name: String) -> JoinerConfig {
        let LinkTuning { connect_timeout_ms, handshake_timeout_ms, guest_answer_ms, .. } = LinkTuning::default();
        // Wait a little longer than the host does, so that it can report its own timeout.
        let answer_timeout_ms = guest_answer_ms + connect_timeout_ms;
        JoinerConfig { secret, tls: None, node_uuid, name, listening: None, connect_timeout_ms, handshake_timeout_ms, answer_timeout_ms }
    }
}

/// The authenticated identity of a node that a joiner reached.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeInfo {
    /// Empty if the node belongs to no cluster.
    pub cluster_id: String,
    pub uuid: String,
    pub node: NodeId,
    pub name: String,
    /// The advertised address. If the node reports none, the dialed address is used instead.
    pub address: String,
}

/// Why a joiner got no response. The request was not sent, except with [`JoinerError::NoAnswer`].
#[derive(Debug, thiserror::Error)]
pub enum JoinerError {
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
    Refused { address: String, refusal: LinkRejection },
    /// This node rejected the peer.
    #[error("{address} was rejected: {refusal}")]
    Distrusted { address: String, refusal: LinkRejection },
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

impl JoinerError {
    /// Whether retrying is pointless without a configuration change.
    #[must_use]
    pub fn is_final(&self) -> bool {
        match self {
            JoinerError::Refused { refusal, .. } => *refusal != LinkRejection::Busy,
            JoinerError::Distrusted { .. } | JoinerError::NoNode { .. } | JoinerError::TooLong => true,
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
/// [`JoinerError`].
pub(crate) async fn send_join_request(address: &str, config: &JoinerConfig, body: Bytes) -> Result<Bytes, JoinerError> {
    let mut failed = None;
    let unreachable = |error| JoinerError::Unreachable { address: address.to_owned(), error };
    for resolved in resolve(address, config).await.map_err(unreachable)? {
        match request_at(resolved, address, config, body.clone()).await {
            Ok(response) => return Ok(response),
            Err(error) => failed = Some(error),
        }
    }
    Err(failed.unwrap_or_else(|| no_address_error(address)))
}

/// Authenticates at a member's address, and changes nothing there.
pub(super) async fn test_handshake(address: &str, config: &JoinerConfig) -> Result<(), JoinerError> {
    // The member would log a connection that closes without a request.
    send_join_request(address, config, Bytes::new()).await.map(drop)
}

/// The result of probing one resolved address.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ProbeResult {
    /// This node.
    Itself,
    /// A member of a cluster.
    Member(NodeInfo),
    /// A member that identifies itself but serves no requests yet.
    Starting(NodeInfo),
    /// A node without a cluster, with its report on other nodes and its settings. Both are empty if not provided.
    Unformed { host: NodeInfo, says: Bytes, settings: Bytes },
    /// No authenticated node responded. `why` is set if only a configuration change can fix that.
    Nobody { why: Option<String> },
}

/// One resolved address of a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ProbedAddress {
    pub address: SocketAddr,
    /// Whether the address belongs to this machine.
    pub is_here: bool,
    pub seen: ProbeResult,
}

/// Resolves a name and probes each of its addresses.
///
/// # Errors
/// The name could not be resolved.
pub(crate) async fn probe_address(address: &str, config: &JoinerConfig) -> io::Result<Vec<ProbedAddress>> {
    let addresses = resolve(address, config).await?;
    let is_one = addresses.len() == 1;
    let located = |host: NodeInfo, resolved: SocketAddr| {
        // A name with several addresses does not identify one node.
        let dialed = || if is_one { address.to_owned() } else { resolved.to_string() };
        NodeInfo { address: if host.address.is_empty() { dialed() } else { host.address }, ..host }
    };
    let probe_result = async |resolved: SocketAddr| match probe_one(resolved, address, config).await {
        Ok(ProbeResult::Member(host)) => ProbeResult::Member(located(host, resolved)),
        Ok(ProbeResult::Starting(host)) => ProbeResult::Starting(located(host, resolved)),
        Ok(seen) => seen,
        Err(JoinerError::Itself { .. }) => ProbeResult::Itself,
        Err(error) => ProbeResult::Nobody { why: error.is_final().then(|| error.to_string()) },
    };
    let to_probed = async |address: SocketAddr| ProbedAddress { address, is_here: is_local(address), seen: probe_result(address).await };
    Ok(join_all(addresses.into_iter().map(to_probed)).await)
}

/// Returns the members, other than this node, that are running at the addresses a name resolves to.
pub(crate) async fn members_at(address: &str, config: &JoinerConfig) -> Vec<NodeInfo> {
    let member = |probed: ProbedAddress| if let ProbeResult::Member(host) = probed.seen { Some(host) } else { None };
    probe_address(address, config).await.unwrap_or_default().into_iter().filter_map(member).collect()
}

async fn probe_one(resolved: SocketAddr, address: &str, config: &JoinerConfig) -> Result<ProbeResult, JoinerError> {
    let (mut stream, host) = connect_and_identify(resolved, address, config).await?;
    // The handshake identifies the node. An empty request gets an immediate response if the node is serving.
    let report = exchange(&mut stream, address, config, b"").await;
    if !host.cluster_id.is_empty() {
        return Ok(if report.is_ok() { ProbeResult::Member(host) } else { ProbeResult::Starting(host) });
    }
    let report = report?;
    // Earlier versions respond to only one request per connection.
    let settings = if report.is_empty() { Ok(Bytes::new()) } else { exchange(&mut stream, address, config, SETTINGS_REQUEST).await };
    Ok(ProbeResult::Unformed { host, says: report, settings: settings.unwrap_or_default() })
}

/// Resolves a name.
async fn resolve(address: &str, config: &JoinerConfig) -> io::Result<Vec<SocketAddr>> {
    let looked_up = tokio::time::timeout(Duration::from_millis(config.connect_timeout_ms), lookup_host(address)).await;
    Ok(looked_up.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))?.take(HOSTS_MAX).collect())
}

fn no_address_error(address: &str) -> JoinerError {
    JoinerError::Unreachable { address: address.to_owned(), error: io::ErrorKind::AddrNotAvailable.into() }
}

async fn request_at(resolved: SocketAddr, address: &str, config: &JoinerConfig, body: Bytes) -> Result<Bytes, JoinerError> {
    let (mut stream, _) = connect_and_identify(resolved, address, config).await?;
    exchange(&mut stream, address, config, &body).await
}

/// Connects and identifies the peer.
async fn connect_and_identify(
    resolved: SocketAddr,
    address: &str,
    config: &JoinerConfig,
) -> Result<(Box<dyn Duplex>, NodeInfo), JoinerError> {
    let to_owned = || address.to_owned();
    let stream = connect(&resolved.to_string(), config.connect_timeout_ms)
        .await
        .map_err(|error| JoinerError::Unreachable { address: to_owned(), error })?;
    if config.listening.is_some_and(|listening| is_self_connection(&stream, listening)) {
        return Err(JoinerError::Itself { address: to_owned() });
    }
    tune(&stream, &LinkTuning::default());
    let handshake_result = tokio::time::timeout(Duration::from_millis(config.handshake_timeout_ms), run_handshake(stream, address, config));
    handshake_result.await.map_err(|_| JoinerError::NoHandshake { address: to_owned() })?
}

async fn exchange<S: Wire>(stream: &mut S, address: &str, config: &JoinerConfig, body: &[u8]) -> Result<Bytes, JoinerError> {
    let response_future = tokio::time::timeout(Duration::from_millis(config.answer_timeout_ms), async {
        write(stream, Kind::Request, Service::Join as u8, body).await?;
        read(stream).await
    });
    match response_future.await {
        Ok(Ok((header, response))) if header.kind == Kind::Response => Ok(response),
        Ok(Err(InboxError::Frame(FrameError::TooLong))) => Err(JoinerError::TooLong),
        Ok(_) | Err(_) => Err(JoinerError::NoAnswer { address: address.to_owned() }),
    }
}

async fn run_handshake(stream: TcpStream, address: &str, config: &JoinerConfig) -> Result<(Box<dyn Duplex>, NodeInfo), JoinerError> {
    let to_owned = || address.to_owned();
    let connection = Connection::outgoing(stream, address, config.tls.as_ref())
        .await
        .map_err(|error| JoinerError::Tls { address: to_owned(), error })?;
    let identity = Identity {
        cluster_id: "",
        node: NodeId(0),
        uuid: &config.node_uuid,
        run: EdgeId(0),
        name: &config.name,
        extension: HelloExtension::default(),
    };
    let me = Me { identity, secret: &config.secret };
    let request = DialRequest { role: Role::Joiner, to: NodeId(0) };
    let mut cluster_id = String::new();
    let handshake_result = connection.dial(&me, request, |host, _| {
        host.cluster_id.clone_into(&mut cluster_id);
        Ok(())
    });
    match handshake_result.await {
        Ok(Authenticated { stream, peer: Peer { node, uuid, name, address, .. }, .. }) => {
            Ok((stream, NodeInfo { cluster_id, uuid, node, name, address }))
        }
        Err(HandshakeError::RejectedBy { rejection, .. }) => Err(JoinerError::Refused { address: to_owned(), refusal: rejection }),
        Err(HandshakeError::Rejected(LinkRejection::Broken)) => Err(JoinerError::NoNode { address: to_owned() }),
        Err(HandshakeError::Rejected(LinkRejection::Tls)) => Err(JoinerError::Tls {
            address: to_owned(),
            error: io::Error::other("the peer has cluster certificates, and this node has none"),
        }),
        Err(HandshakeError::Io(error)) if Mismatch::of_certificate(&error).is_some() => {
            Err(JoinerError::Tls { address: to_owned(), error })
        }
        Err(HandshakeError::Rejected(rejection)) => Err(JoinerError::Distrusted { address: to_owned(), refusal: rejection }),
        Err(HandshakeError::GivenUp | HandshakeError::Io(_)) => Err(JoinerError::NoHandshake { address: to_owned() }),
    }
}
