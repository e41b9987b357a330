//! What a node can do at an address where it does not know who lives: prove the secret, learn who that is, and ask one question.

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
use super::socket::{Duplex, comes_home, connect, is_here, secure_dialed, tune};
use super::tls::LinkTls;
use super::unformed::SETTINGS_QUESTION;
use crate::ledger::model::ids::EdgeId;
use crate::ports::peers::{NodeId, Service};

/// Who asks.
#[derive(Clone, Debug)]
pub struct GuestConfig {
    pub secret: LinkSecret,
    pub tls: Option<LinkTls>,
    pub node_uuid: String,
    pub name: String,
    /// Where this node listens itself: there it asks nobody.
    pub listening: Option<SocketAddr>,
    pub connect_timeout_ms: u64,
    pub handshake_timeout_ms: u64,
    pub answer_timeout_ms: u64,
}

impl GuestConfig {
    /// With the default timeouts.
    #[must_use]
    pub fn new(secret: LinkSecret, node_uuid: String, name: String) -> GuestConfig {
        let LinkTuning { connect_timeout_ms, handshake_timeout_ms, guest_answer_ms, .. } = LinkTuning::default();
        // A little longer than the other side waits, so that it can say that there is no answer.
        let answer_timeout_ms = guest_answer_ms + connect_timeout_ms;
        GuestConfig { secret, tls: None, node_uuid, name, listening: None, connect_timeout_ms, handshake_timeout_ms, answer_timeout_ms }
    }
}

/// A node that a guest has reached, by its own proven word.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Host {
    /// Empty: it belongs to none.
    pub cluster_id: String,
    pub uuid: String,
    pub node: NodeId,
    pub name: String,
    /// Where it is reached. A node of an earlier version does not say so; then it is where it was asked.
    pub address: String,
}

/// Why a guest got no answer.
#[derive(Debug, thiserror::Error)]
pub enum GuestError {
    /// Not asked. It may be another node's some day, where it is a name that stands for many.
    #[error("{address} is the address of this node itself; hint: name another member")]
    Itself { address: String },
    /// Not asked. Safe to try again.
    #[error("{address} can't be reached: {error}; hint: it is the cluster.advertise address of a member")]
    Unreachable { address: String, error: io::Error },
    /// Not asked.
    #[error("no TLS with {address}: {error}; hint: cluster.tls_cert, tls_key and tls_ca must be set on all nodes, and fit")]
    Tls { address: String, error: io::Error },
    /// Not asked: the other node does not let this one in.
    #[error("{address} refused this node: {refusal}")]
    Refused { address: String, refusal: LinkRefusal },
    /// Not asked: this node does not trust the other one.
    #[error("{address} was refused: {refusal}")]
    Distrusted { address: String, refusal: LinkRefusal },
    /// Not asked: who answers there is no node.
    #[error(
        "{address} does not answer as a node does; hint: is it the port of cluster.listen (7401 by default), and not that of http.listen?"
    )]
    NoNode { address: String },
    /// Not asked: what is at that address does not speak the protocol of links, or not now. Safe to try again.
    #[error("{address} did not finish the handshake; hint: it is the cluster.advertise address of a member")]
    NoHandshake { address: String },
    /// Not asked.
    #[error("the question is too long")]
    TooLong,
    /// It may have been done. Whether to ask again is the service's to say.
    #[error("{address} gave no answer")]
    NoAnswer { address: String },
}

impl GuestError {
    /// Whether the same question will get no other answer before something is changed.
    #[must_use]
    pub fn is_final(&self) -> bool {
        match self {
            GuestError::Refused { refusal, .. } => *refusal != LinkRefusal::Busy,
            GuestError::Distrusted { .. } | GuestError::NoNode { .. } | GuestError::TooLong => true,
            _ => false,
        }
    }
}

/// Most nodes that one name is taken to stand for.
const HOSTS_MAX: usize = 128;

/// Dials a member, proves the secret, asks [`Service::Join`], and reads the answer. Question and answer have up to 64 KiB. Where a name stands for several nodes, the first
/// that answers counts.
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

/// Who is at one of the places that a name stands for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Seen {
    /// This node.
    Itself,
    /// A member of a cluster.
    Member(Host),
    /// A member that says who it is, and answers nothing: its links don't listen yet.
    Starting(Host),
    /// A node that belongs to none, what it says of the others, and the settings that it wants. Both are empty where it does not say.
    Unformed { host: Host, says: Bytes, settings: Bytes },
    /// Nobody who answers and has the secret; and why not, where only a change of the settings helps.
    Nobody { why: Option<String> },
}

/// One of the places that a name stands for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    pub address: SocketAddr,
    /// It is on this machine.
    pub is_here: bool,
    pub seen: Seen,
}

/// Tells who is at each place that a name stands for.
///
/// # Errors
/// Why it stands for none.
pub async fn look_at(address: &str, config: &GuestConfig) -> io::Result<Vec<Place>> {
    let places = places(address, config).await?;
    let is_one = places.len() == 1;
    let located = |host: Host, place: SocketAddr| {
        // A name for many would lead to any of them.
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

/// The members that live at an address now, this node apart: several where it is a name that stands for many.
pub async fn hosts_at(address: &str, config: &GuestConfig) -> Vec<Host> {
    let member = |place: Place| if let Seen::Member(host) = place.seen { Some(host) } else { None };
    look_at(address, config).await.unwrap_or_default().into_iter().filter_map(member).collect()
}

async fn see(place: SocketAddr, address: &str, config: &GuestConfig) -> Result<Seen, GuestError> {
    let (mut stream, host) = meet(place, address, config).await?;
    // The handshake tells it all, and an empty question is answered at once.
    let says = question(&mut stream, address, config, b"").await;
    if !host.cluster_id.is_empty() {
        return Ok(if says.is_ok() { Seen::Member(host) } else { Seen::Starting(host) });
    }
    let says = says?;
    // A node of an earlier version answers once.
    let settings = if says.is_empty() { Ok(Bytes::new()) } else { question(&mut stream, address, config, SETTINGS_QUESTION).await };
    Ok(Seen::Unformed { host, says, settings: settings.unwrap_or_default() })
}

/// The places that a name stands for.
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

/// Connects, and learns who is there.
async fn meet(place: SocketAddr, address: &str, config: &GuestConfig) -> Result<(Box<dyn Duplex>, Host), GuestError> {
    let to_owned = || address.to_owned();
    let stream = connect(&place.to_string(), config.connect_timeout_ms)
        .await
        .map_err(|error| GuestError::Unreachable { address: to_owned(), error })?;
    if config.listening.is_some_and(|listening| comes_home(&stream, listening)) {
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
    let wish = DialRequest { role: Role::Guest, to: NodeId(0) };
    let mut cluster_id = String::new();
    let shaken = handshake::dial(&mut stream, &me, wish, |host| {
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
