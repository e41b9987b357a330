//! The link handshake, over any stream. Message sizes are limited here; the caller sets the timeout and decides which
//! peers to admit.
//!
//! 1. The dialer sends a hello.
//! 2. The acceptor sends a challenge. These two messages are the [`Opening`], after which `connection` starts TLS.
//! 3. The dialer proves the secret.
//! 4. The acceptor sends its verdict, proof and identity.
//! 5. The dialer confirms that it is ready.
//!
//! Each proof covers the opening and the TLS session. So nobody on the network path can lower the version to one without
//! encryption, or pass a proof on from one TLS session to another.
//!
//! The dialer proves first, so that an attacker who can reach the port gets no material for guessing the secret
//! offline. A rejection that stops a node permanently (`removed`) is only trusted if it carries a proof.

use rand::RngExt as _;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::config::LinkSecret;
use super::hello::{
    BODY_MAX_BYTES, CHALLENGE_BYTES, Hello, HistoryCheck, Identity, Nonce, PREFIX_BYTES, Role, read_challenge, read_identity, read_prefix,
    write_challenge, write_identity,
};
use super::proof::{PROOF_BYTES, Proof, Side, matching_secret, prove, verify};
use super::rejection::LinkRejection;
use crate::cluster::known_disks::DiskState;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::EdgeId;
use crate::util::rng::rng;

const VERDICT_HEAD_BYTES: usize = 4;
const READY: u8 = 0;
/// The first byte of a TLS alert, which is how a node with certificates responds to a plain hello.
const TLS_ALERT: u8 = 0x15;

/// Why a handshake failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum HandshakeError {
    /// This node rejected the peer.
    #[error("rejected: {0}")]
    Rejected(LinkRejection),
    /// The peer rejected this node. Without a proof, the rejection may be forged.
    #[error("peer rejected this node: {rejection}")]
    RejectedBy { rejection: LinkRejection, proof: Proven, by: RejectingPeer },
    /// The dialer sent its hello but disconnected before it was admitted.
    #[error("the dialer aborted the handshake")]
    GivenUp,
    #[error("connection failed: {0}")]
    Io(#[from] std::io::Error),
}

/// Whether a message from the peer is authenticated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Proven {
    Yes,
    No,
}

/// Details of a peer that rejected this node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RejectingPeer {
    /// The peer's run, if reported.
    pub run: Option<EdgeId>,
    /// The address of the process that the peer accepts in place of this one, or empty.
    pub other: String,
}

/// An authenticated peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Peer {
    pub node: NodeId,
    pub uuid: String,
    pub run: EdgeId,
    pub name: String,
    /// The address that the peer advertises, or empty.
    pub address: String,
    /// The newest protocol version that both sides support.
    pub version: u16,
    pub disk_state: DiskState,
}

impl Peer {
    fn of(identity: &Identity<'_>, version: u16) -> Peer {
        let Identity { node, uuid, run, name, extension, .. } = *identity;
        Peer {
            node,
            uuid: uuid.to_owned(),
            run,
            name: name.to_owned(),
            address: extension.address.to_owned(),
            version,
            disk_state: identity.disk_state(),
        }
    }
}

/// The rejection of an authenticated dialer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RejectedDialer {
    pub rejection: LinkRejection,
    /// The address of the process that is accepted in place of the dialer, or empty.
    pub other: String,
}

impl From<LinkRejection> for RejectedDialer {
    fn from(rejection: LinkRejection) -> RejectedDialer {
        RejectedDialer { rejection, other: String::new() }
    }
}

/// A stream that can carry a handshake.
pub trait Wire: AsyncRead + AsyncWrite + Unpin + Send {}
impl<S: AsyncRead + AsyncWrite + Unpin + Send> Wire for S {}

/// This node's identity and secret.
pub struct Me<'a> {
    pub identity: Identity<'a>,
    pub secret: &'a LinkSecret,
}

/// The role and target of a dial.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DialRequest {
    pub role: Role,
    /// The expected node, or 0 for any node.
    pub to: NodeId,
}

/// A value that both ends of one TLS session know, and no other session has.
pub(crate) type SessionBinding = [u8; 32];

/// The hello and the challenge of a handshake.
pub(crate) struct Opening {
    hello: [u8; PREFIX_BYTES + BODY_MAX_BYTES],
    hello_len: usize,
    challenge: [u8; CHALLENGE_BYTES],
    role: Role,
    /// The newest protocol version that both sides support.
    pub version: u16,
    /// Set if TLS has started after the challenge.
    pub session: Option<SessionBinding>,
}

impl Opening {
    /// Returns the bytes that a proof covers, which end with `message`.
    fn transcript<'a>(&'a self, message: &[&'a [u8]]) -> Vec<&'a [u8]> {
        let mut parts: Vec<&[u8]> = vec![&self.hello[..self.hello_len], &self.challenge];
        if let Some(session) = &self.session
            && !mutant!(ProofIgnoresSession)
        {
            parts.push(session);
        }
        parts.extend(message);
        parts
    }
}

/// Sends the dialer's hello, and reads the challenge.
///
/// # Errors
/// [`HandshakeError`].
pub(crate) async fn send_hello<S: Wire>(stream: &mut S, me: &Me<'_>, request: DialRequest) -> Result<Opening, HandshakeError> {
    let mut buffer = [0; PREFIX_BYTES + BODY_MAX_BYTES];
    let hello = Hello { role: request.role, to: request.to, from: me.identity, nonce: rng().random::<Nonce>() };
    let hello_len = hello.write(&mut buffer).map_err(HandshakeError::Rejected)?;
    stream.write_all(&buffer[..hello_len]).await?;
    stream.flush().await?;

    let mut challenge = [0; CHALLENGE_BYTES];
    challenge[0] = stream.read_u8().await?;
    if challenge[0] == TLS_ALERT {
        return Err(HandshakeError::Rejected(LinkRejection::Tls));
    }
    stream.read_exact(&mut challenge[1..]).await?;
    let version = read_challenge(&challenge).map_err(HandshakeError::Rejected)?.map_err(|rejection| HandshakeError::RejectedBy {
        rejection,
        proof: Proven::No,
        by: RejectingPeer::default(),
    })?;
    Ok(Opening { hello: buffer, hello_len, challenge, role: request.role, version, session: None })
}

/// Runs the rest of the dialer's side. `check_peer` gets the acceptor and the negotiated version.
///
/// # Errors
/// [`HandshakeError`].
pub(crate) async fn finish_dial<S: Wire>(
    stream: &mut S,
    me: &Me<'_>,
    opening: &Opening,
    check_peer: impl FnOnce(&Identity<'_>, u16) -> Result<(), LinkRejection> + Send,
) -> Result<Peer, HandshakeError> {
    let version = opening.version;
    stream.write_all(&prove(me.secret, Side::Dialer, &opening.transcript(&[]))).await?;
    stream.flush().await?;

    let mut body = [0; BODY_MAX_BYTES];
    let identity = read_verdict(stream, me, opening, &mut body).await.inspect_err(|error| {
        if matches!(error, HandshakeError::RejectedBy { rejection: LinkRejection::WrongSecret, .. }) {
            me.secret.try_next_key();
        }
    })?;
    if let Err(rejection) = check_peer(&identity, version) {
        // Send the reason so that the peer can log it. If that fails, closing the connection is enough.
        let _ = stream.write_all(&[rejection as u8]).await;
        let _ = stream.flush().await;
        return Err(HandshakeError::Rejected(rejection));
    }
    if opening.role == Role::Member {
        stream.write_all(&[READY]).await?;
        stream.flush().await?;
    }
    Ok(Peer::of(&identity, version))
}

async fn read_verdict<'b, S: Wire>(
    stream: &mut S,
    me: &Me<'_>,
    opening: &Opening,
    body: &'b mut [u8; BODY_MAX_BYTES],
) -> Result<Identity<'b>, HandshakeError> {
    let mut head = [0; VERDICT_HEAD_BYTES];
    let mut proof: Proof = [0; PROOF_BYTES];
    stream.read_exact(&mut head).await?;
    stream.read_exact(&mut proof).await?;
    let len = usize::from(u16::from_le_bytes([head[2], head[3]]));
    let body = body.get_mut(..len).ok_or(HandshakeError::Rejected(LinkRejection::TooLong))?;
    stream.read_exact(body).await?;
    let is_proven = verify(me.secret, Side::Acceptor, &opening.transcript(&[&head, body]), &proof);
    if head[0] != 0 {
        let (proof, by) = match read_identity(body) {
            Ok(identity) if is_proven => {
                (Proven::Yes, RejectingPeer { run: Some(identity.run), other: identity.extension.other.to_owned() })
            }
            _ if is_proven => (Proven::Yes, RejectingPeer::default()),
            _ => (Proven::No, RejectingPeer::default()),
        };
        return Err(HandshakeError::RejectedBy { rejection: LinkRejection::of(head[0]), proof, by });
    }
    if !is_proven {
        return Err(HandshakeError::Rejected(LinkRejection::WrongSecret));
    }
    read_identity(body).map_err(HandshakeError::Rejected)
}

/// Reads a dialer's hello, and sends the challenge.
///
/// # Errors
/// [`HandshakeError`].
pub(crate) async fn receive_hello<S: Wire>(stream: &mut S) -> Result<Opening, HandshakeError> {
    let mut buffer = [0; PREFIX_BYTES + BODY_MAX_BYTES];
    let (version, hello_len) = match read_hello(stream, &mut buffer).await? {
        Ok(read) => read,
        Err(rejection) => return reject_hello(stream, rejection).await,
    };
    let role = match Hello::read(&buffer[PREFIX_BYTES..hello_len]) {
        Ok(hello) if hello.role == Role::Joiner && hello.from.node != NodeId(0) => {
            return reject_hello(stream, LinkRejection::Broken).await;
        }
        Ok(hello) => hello.role,
        Err(rejection) => return reject_hello(stream, rejection).await,
    };
    let challenge = write_challenge(version, Ok(&rng().random::<Nonce>()));
    // The dialer may have timed out, for example while this node was not yet accepting.
    stream.write_all(&challenge).await.map_err(|_| HandshakeError::GivenUp)?;
    stream.flush().await.map_err(|_| HandshakeError::GivenUp)?;
    Ok(Opening { hello: buffer, hello_len, challenge, role, version, session: None })
}

/// Runs the rest of the acceptor's side. `check_peer` gets the negotiated version and an authenticated dialer, which may
/// belong to another cluster. It returns the history check to send to an admitted member.
///
/// # Errors
/// [`HandshakeError`].
pub(crate) async fn finish_accept<S: Wire>(
    stream: &mut S,
    me: &Me<'_>,
    opening: &Opening,
    check_peer: impl FnOnce(&Hello<'_>, u16) -> Result<Option<HistoryCheck>, RejectedDialer> + Send,
) -> Result<(Role, Peer), HandshakeError> {
    let version = opening.version;
    let hello = Hello::read(&opening.hello[PREFIX_BYTES..opening.hello_len]).map_err(HandshakeError::Rejected)?;
    let mut proof: Proof = [0; PROOF_BYTES];
    stream.read_exact(&mut proof).await.map_err(|_| HandshakeError::GivenUp)?;
    let Some(secret) = matching_secret(me.secret, Side::Dialer, &opening.transcript(&[]), &proof) else {
        // Another cluster normally has another secret too, and the address is the more likely mistake.
        let is_foreign = hello.role != Role::Joiner && ![hello.from.cluster_id, ""].contains(&me.identity.cluster_id);
        let rejection = if is_foreign { LinkRejection::WrongCluster } else { LinkRejection::WrongSecret };
        // Send no proof: an unauthenticated peer could use it to guess the secret.
        let mut verdict = [0; VERDICT_HEAD_BYTES + PROOF_BYTES];
        verdict[0] = rejection as u8;
        stream.write_all(&verdict).await?;
        stream.flush().await?;
        return Err(HandshakeError::Rejected(rejection));
    };

    let mut identity = me.identity;
    let rejected = check_peer(&hello, version).map(|check| identity.extension.history_check = check).err();
    write_verdict(stream, &Me { identity, secret: &secret }, opening, rejected.as_ref()).await?;
    if let Some(RejectedDialer { rejection, .. }) = rejected {
        return Err(HandshakeError::Rejected(rejection));
    }
    if hello.role == Role::Member {
        // Wait for confirmation, so that an abandoned attempt cannot replace the dialer's newer link.
        match stream.read_u8().await.map_err(|_| HandshakeError::GivenUp)? {
            READY => {}
            number => {
                let rejection = LinkRejection::of(number);
                let by = RejectingPeer { run: Some(hello.from.run), other: String::new() };
                return Err(HandshakeError::RejectedBy { rejection, proof: Proven::Yes, by });
            }
        }
    }
    Ok((hello.role, Peer::of(&hello.from, version)))
}

async fn read_hello<S: Wire>(
    stream: &mut S,
    buffer: &mut [u8; PREFIX_BYTES + BODY_MAX_BYTES],
) -> Result<Result<(u16, usize), LinkRejection>, HandshakeError> {
    let (prefix, body) = buffer.split_first_chunk_mut::<PREFIX_BYTES>().expect("invariant: the buffer is longer than a prefix");
    stream.read_exact(prefix).await?;
    let (version, len) = match read_prefix(prefix) {
        Ok(read) => read,
        Err(rejection) => return Ok(Err(rejection)),
    };
    // Read the body even if the version is rejected: closing with unread data would discard the response.
    stream.read_exact(&mut body[..len]).await?;
    Ok(version.map(|version| (version, PREFIX_BYTES + len)))
}

async fn reject_hello<S: Wire, T>(stream: &mut S, rejection: LinkRejection) -> Result<T, HandshakeError> {
    // A peer that does not speak this protocol could not parse the response.
    if rejection != LinkRejection::Broken {
        stream.write_all(&write_challenge(0, Err(rejection))).await?;
        stream.flush().await?;
    }
    Err(HandshakeError::Rejected(rejection))
}

async fn write_verdict<S: Wire>(
    stream: &mut S,
    me: &Me<'_>,
    opening: &Opening,
    rejected: Option<&RejectedDialer>,
) -> Result<(), HandshakeError> {
    let mut buffer = [0; BODY_MAX_BYTES];
    let mut identity = me.identity;
    identity.extension.other = rejected.map_or("", |rejected| &rejected.other);
    let len = write_identity(&identity, &mut buffer).map_err(HandshakeError::Rejected)?;
    let body = &buffer[..len];
    let [low, high] = u16::try_from(len).unwrap_or(u16::MAX).to_le_bytes();
    let head = [rejected.map_or(0, |rejected| rejected.rejection as u8), 0, low, high];
    let proof = prove(me.secret, Side::Acceptor, &opening.transcript(&[&head, body]));
    let mut verdict = [0; VERDICT_HEAD_BYTES + PROOF_BYTES + BODY_MAX_BYTES];
    verdict[..VERDICT_HEAD_BYTES].copy_from_slice(&head);
    verdict[VERDICT_HEAD_BYTES..VERDICT_HEAD_BYTES + PROOF_BYTES].copy_from_slice(&proof);
    verdict[VERDICT_HEAD_BYTES + PROOF_BYTES..][..len].copy_from_slice(body);
    stream.write_all(&verdict[..VERDICT_HEAD_BYTES + PROOF_BYTES + len]).await?;
    stream.flush().await?;
    Ok(())
}
