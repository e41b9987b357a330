//! A fake peer for the cluster port, which can also send invalid data. It implements the link protocol from its
//! description, independently of the node's code. It speaks the version of 0.8.0, whose handshake has no TLS.

use hmac::{Hmac, KeyInit as _, Mac as _};
use serde::Serialize;
use sha2::Sha256;

use crate::raw::Raw;

const MAGIC: &[u8; 8] = b"engage\x00L";
const VERSION: u16 = engage::ledger::model::version::Version::OLDEST_SERVED.0;
const CHALLENGE_BYTES: usize = 48;
const VERDICT_HEAD_BYTES: usize = 4;
const PROOF_BYTES: usize = 32;

/// Service IDs in request frames.
pub const RAFT: u8 = 1;
pub const META: u8 = 6;
pub const JOIN: u8 = 7;

/// The purpose of a connection.
#[derive(Clone, Copy, Serialize)]
pub enum Role {
    Member,
    Knock,
    Joining,
}

#[derive(Serialize)]
struct Identity<'a> {
    cluster_id: &'a str,
    node: u64,
    uuid: &'a str,
    run: u64,
    name: &'a str,
}

#[derive(Serialize)]
struct Hello<'a> {
    role: Role,
    to: u64,
    from: Identity<'a>,
    nonce: [u8; 32],
}

/// The identity that a peer claims in its hello.
#[derive(Clone, Copy)]
pub struct Claims<'a> {
    pub role: Role,
    pub node: u64,
    pub cluster_id: &'a str,
}

impl Claims<'_> {
    /// A node that asks to join the cluster.
    pub const JOINING: Claims<'static> = Claims { role: Role::Joining, node: 0, cluster_id: "" };

    /// Encodes the hello.
    pub fn hello(&self) -> Vec<u8> {
        let from = Identity { cluster_id: self.cluster_id, node: self.node, uuid: "a-uuid", run: 7, name: "stranger" };
        let hello = Hello { role: self.role, to: u64::from(self.node != 0), from, nonce: rand::random() };
        // Two sync counts and two addresses follow the hello.
        let extension = (0_u64, 0_u64, "", "");
        let body = postcard::to_vec(&(hello, extension)).expect("the hello serializes");
        let mut bytes = prefix(u16::try_from(body.len()).expect("the length fits in a u16"));
        bytes.extend(body);
        bytes
    }
}

/// Encodes the fixed prefix of a hello, with the given body length.
pub fn prefix(claimed_bytes: u16) -> Vec<u8> {
    let mut bytes = MAGIC.to_vec();
    for number in [VERSION, VERSION, claimed_bytes, 0] {
        bytes.extend(number.to_le_bytes());
    }
    bytes
}

/// The result of a handshake.
pub struct Verdict {
    /// Zero if the peer was accepted, otherwise the code of the rejection reason.
    pub reason: u8,
    /// The bytes that the dialer sent, for replaying.
    pub sent: Vec<u8>,
    pub connection: Raw,
}

/// Connects and runs the handshake with `secret`. Returns `None` if the connection closes before a verdict.
pub async fn dial(address: &str, claims: &Claims<'_>, secret: &str) -> Option<Verdict> {
    let mut connection = Raw::to(address).await;
    let hello = claims.hello();
    connection.send(&hello).await;
    let challenge = connection.bytes(CHALLENGE_BYTES).await?;
    if challenge[10] != 0 {
        return Some(Verdict { reason: challenge[10], sent: hello, connection });
    }
    let proof = prove(secret, &hello, &challenge);
    connection.send(&proof).await;
    let sent = [hello, proof].concat();
    let head = connection.bytes(VERDICT_HEAD_BYTES).await?;
    connection.bytes(PROOF_BYTES + usize::from(u16::from_le_bytes([head[2], head[3]]))).await?;
    Some(Verdict { reason: head[0], sent, connection })
}

fn prove(secret: &str, hello: &[u8], challenge: &[u8]) -> Vec<u8> {
    let mut mac = Hmac::<Sha256>::new_from_slice(secret.as_bytes()).expect("a key of any length");
    for part in [b"engage link 1, the dialer".as_slice(), hello, challenge] {
        mac.update(&u64::try_from(part.len()).expect("the length fits in a u64").to_le_bytes());
        mac.update(part);
    }
    mac.finalize().into_bytes().to_vec()
}

/// Encodes a request frame whose header declares a body of `claimed_bytes`.
pub fn request_frame(service: u8, body: &[u8], claimed_bytes: u32) -> Vec<u8> {
    const REQUEST: u8 = 2;
    const SESSION_LANE: u8 = 1;
    let mut head = claimed_bytes.to_le_bytes().to_vec();
    head.extend([REQUEST, SESSION_LANE, service, 0]);
    head.extend(1_u64.to_le_bytes());
    let u64_at = |at: usize| u64::from_le_bytes(head[at..at + 8].try_into().expect("eight bytes"));
    let checksum = xxhash_rust::xxh3::xxh3_64_with_seed(body, u64_at(0) ^ u64_at(8).rotate_left(32));
    [head, checksum.to_le_bytes().to_vec(), body.to_vec()].concat()
}
