//! Encodes and decodes handshake messages. Unauthenticated input is parsed in a fixed-size buffer, without allocating.

use serde::{Deserialize, Serialize};

use super::rejection::LinkRejection;
use crate::cluster::known_disks::DiskState;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::EdgeId;
use crate::ledger::model::version::Version;

/// The protocol version of this build. Each new version adds one, and older ones stay supported for a release.
///
/// It equals the ledger's rule version, so it also shows which rules a peer supports.
pub(crate) const VERSION: u16 = Version::NEWEST.0;
/// The oldest supported protocol version, which is that of 0.8.0.
pub(crate) const OLDEST_VERSION: u16 = Version::OLDEST_SERVED.0;
/// Size of the hello prefix. Its layout is the same in every version and must never change.
pub(crate) const PREFIX_BYTES: usize = 16;
/// Maximum body size of a hello or verdict.
pub(crate) const BODY_MAX_BYTES: usize = 512;
pub(crate) const CHALLENGE_BYTES: usize = 48;
pub(crate) const NONCE_BYTES: usize = 32;

const MAGIC: &[u8; 8] = b"engage\x00L";
const ID_MAX_BYTES: usize = 64;
const NAME_MAX_BYTES: usize = 128;

/// A random value that is used once.
pub type Nonce = [u8; NONCE_BYTES];

/// The purpose of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Role {
    /// Establish a link.
    Member,
    /// Ask to be dialed. The node with the lower ID knocks while it has no link, which is also how it learns that it
    /// was removed.
    Knock,
    /// Send one request to [`crate::interfaces::peers::Service::Join`].
    Joiner,
}

/// The identity of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity<'a> {
    /// Empty for a joiner.
    pub cluster_id: &'a str,
    /// 0 for a joiner.
    pub node: NodeId,
    pub uuid: &'a str,
    pub run: EdgeId,
    pub name: &'a str,
    /// Encoded separately, after the rest of the message.
    #[serde(skip)]
    pub extension: HelloExtension<'a>,
}

impl Identity<'_> {
    /// The state of this node's disk.
    pub fn disk_state(&self) -> DiskState {
        DiskState { run: self.run, began_at: self.extension.began_at, sync_count: self.extension.sync_count }
    }

    /// The state of the receiver's disk that this node last saw.
    pub fn last_seen(&self) -> Option<DiskState> {
        self.extension.history_check?.last_seen
    }

    /// Whether the strings are within their limits and safe to log.
    fn is_valid(&self) -> bool {
        let is_plain = |text: &str| !text.contains(char::is_control);
        self.cluster_id.len() <= ID_MAX_BYTES
            && (1..=ID_MAX_BYTES).contains(&self.uuid.len())
            && (1..=NAME_MAX_BYTES).contains(&self.name.len())
            && [self.cluster_id, self.uuid, self.name, self.extension.address, self.extension.other].into_iter().all(is_plain)
    }
}

/// The first message, from the dialer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello<'a> {
    pub role: Role,
    /// The expected node. A joiner knows only an address and sends 0.
    pub to: NodeId,
    #[serde(borrow)]
    pub from: Identity<'a>,
    pub nonce: Nonce,
}

/// Fields appended to a hello or verdict. Later versions may add more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HelloExtension<'a> {
    /// The disk sync count at the start of this run, or 0 if syncs are not counted.
    pub began_at: u64,
    /// The current sync count, or 0 while the process takes part in no group.
    pub sync_count: u64,
    /// The advertised address. Empty if unknown or too long.
    pub address: &'a str,
    /// In a rejection, the address of the process that is accepted instead. Otherwise empty.
    pub other: &'a str,
    /// Encoded separately, after the other fields. `None` to and from joiners.
    #[serde(skip)]
    pub history_check: Option<HistoryCheck>,
}

/// Asks the peer to check its run history.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryCheck {
    /// The last state of the peer's disk that the sender saw.
    pub last_seen: Option<DiskState>,
}

impl HelloExtension<'_> {
    /// Writes the extension at offset `len`, omitting the addresses if they do not fit. Returns the new length.
    fn write(&self, buffer: &mut [u8], len: usize) -> usize {
        let bare = HelloExtension { address: "", other: "", ..*self };
        let written = [self, &bare].into_iter().find_map(|extension| {
            let written = match self.history_check {
                Some(check) => postcard::to_slice(&(extension, check), &mut buffer[len..]),
                None => postcard::to_slice(extension, &mut buffer[len..]),
            };
            Some(written.ok()?.len())
        });
        len + written.unwrap_or(0)
    }
}

/// Parses a body and its extension.
fn read_body<'a, T: Deserialize<'a>>(body: &'a [u8]) -> Result<(T, HelloExtension<'a>), LinkRejection> {
    let (read, rest) = postcard::take_from_bytes(body).map_err(|_| LinkRejection::Broken)?;
    let (mut extension, rest): (HelloExtension<'a>, _) = postcard::take_from_bytes(rest).map_err(|_| LinkRejection::Broken)?;
    if !rest.is_empty() {
        extension.history_check = Some(postcard::from_bytes(rest).map_err(|_| LinkRejection::Broken)?);
    }
    Ok((read, extension))
}

impl<'a> Hello<'a> {
    /// Encodes the hello with its prefix and returns the length.
    ///
    /// # Errors
    /// [`LinkRejection::TooLong`] if this node's name or ID is too long.
    pub fn write(&self, buffer: &mut [u8; PREFIX_BYTES + BODY_MAX_BYTES]) -> Result<usize, LinkRejection> {
        let (prefix, body) = buffer.split_at_mut(PREFIX_BYTES);
        let len = write_body(self, &self.from, body)?;
        prefix.fill(0);
        prefix[..8].copy_from_slice(MAGIC);
        prefix[8..10].copy_from_slice(&VERSION.to_le_bytes());
        prefix[10..12].copy_from_slice(&OLDEST_VERSION.to_le_bytes());
        prefix[12..14].copy_from_slice(&u16::try_from(len).unwrap_or(u16::MAX).to_le_bytes());
        Ok(PREFIX_BYTES + len)
    }

    /// Parses the body that follows the prefix.
    ///
    /// # Errors
    /// [`LinkRejection::Broken`].
    pub fn read(body: &'a [u8]) -> Result<Hello<'a>, LinkRejection> {
        let (mut hello, extension): (Hello<'a>, _) = read_body(body)?;
        hello.from.extension = extension;
        if hello.from.is_valid() { Ok(hello) } else { Err(LinkRejection::Broken) }
    }
}

/// Encodes a body, followed by the extension of `identity`.
///
/// # Errors
/// [`LinkRejection::TooLong`], [`LinkRejection::Broken`].
fn write_body(body: &impl Serialize, identity: &Identity<'_>, buffer: &mut [u8]) -> Result<usize, LinkRejection> {
    if !identity.is_valid() {
        return Err(LinkRejection::Broken);
    }
    let len = postcard::to_slice(body, buffer).map(|written| written.len()).map_err(|_| LinkRejection::TooLong)?;
    Ok(identity.extension.write(buffer, len))
}

/// Parses the hello prefix into the negotiated version and the body length.
///
/// # Errors
/// [`LinkRejection::Broken`] or [`LinkRejection::TooLong`]. The inner result is [`LinkRejection::Version`] if there is
/// no common version.
pub(crate) fn read_prefix(prefix: &[u8; PREFIX_BYTES]) -> Result<(Result<u16, LinkRejection>, usize), LinkRejection> {
    if &prefix[..8] != MAGIC {
        return Err(LinkRejection::Broken);
    }
    let newest = u16::from_le_bytes([prefix[8], prefix[9]]);
    let oldest = u16::from_le_bytes([prefix[10], prefix[11]]);
    let len = usize::from(u16::from_le_bytes([prefix[12], prefix[13]]));
    if len > BODY_MAX_BYTES {
        return Err(LinkRejection::TooLong);
    }
    let version = newest.min(VERSION);
    let is_supported = version >= oldest && version >= OLDEST_VERSION;
    Ok((if is_supported { Ok(version) } else { Err(LinkRejection::Version) }, len))
}

/// Encodes the second message: the acceptor's version and nonce, or a rejection. It does not identify the acceptor.
pub(crate) fn write_challenge(version: u16, result: Result<&Nonce, LinkRejection>) -> [u8; CHALLENGE_BYTES] {
    let mut bytes = [0; CHALLENGE_BYTES];
    bytes[..8].copy_from_slice(MAGIC);
    bytes[8..10].copy_from_slice(&version.to_le_bytes());
    match result {
        Ok(nonce) => bytes[CHALLENGE_BYTES - NONCE_BYTES..].copy_from_slice(nonce),
        Err(rejection) => bytes[10] = rejection as u8,
    }
    bytes
}

/// Parses a challenge into the negotiated version.
///
/// # Errors
/// The outer error means that the challenge is invalid. The inner error is the acceptor's rejection.
pub(crate) fn read_challenge(bytes: &[u8; CHALLENGE_BYTES]) -> Result<Result<u16, LinkRejection>, LinkRejection> {
    if &bytes[..8] != MAGIC {
        return Err(LinkRejection::Broken);
    }
    if bytes[10] != 0 {
        return Ok(Err(LinkRejection::of(bytes[10])));
    }
    let version = u16::from_le_bytes([bytes[8], bytes[9]]);
    if (OLDEST_VERSION..=VERSION).contains(&version) { Ok(Ok(version)) } else { Err(LinkRejection::Version) }
}

/// Encodes the acceptor's identity for a verdict.
///
/// # Errors
/// [`LinkRejection::TooLong`], [`LinkRejection::Broken`].
pub(crate) fn write_identity(identity: &Identity<'_>, buffer: &mut [u8; BODY_MAX_BYTES]) -> Result<usize, LinkRejection> {
    write_body(identity, identity, buffer)
}

/// Parses the acceptor's identity.
///
/// # Errors
/// [`LinkRejection::Broken`].
pub(crate) fn read_identity(body: &[u8]) -> Result<Identity<'_>, LinkRejection> {
    let (mut identity, extension): (Identity<'_>, _) = read_body(body)?;
    identity.extension = extension;
    if identity.is_valid() { Ok(identity) } else { Err(LinkRejection::Broken) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity(name: &str) -> Identity<'_> {
        let history_check = Some(HistoryCheck { last_seen: Some(DiskState { run: EdgeId(u64::MAX), began_at: 3, sync_count: 9 }) });
        let extension = HelloExtension { began_at: 7, sync_count: u64::MAX, address: "10.0.0.1:7401", other: "", history_check };
        Identity { cluster_id: "c", node: NodeId(2), uuid: "u", run: EdgeId(u64::MAX), name, extension }
    }

    #[test]
    fn joiner_sends_no_history_check() {
        let mut hello = Hello { role: Role::Joiner, to: NodeId(1), from: identity("n1"), nonce: [7; 32] };
        let bytes = postcard::to_vec(&(hello, 7_u64, u64::MAX, "10.0.0.1:7401", "")).unwrap();
        hello.from.extension.history_check = None;
        assert_eq!(Hello::read(&bytes), Ok(hello));
    }

    #[test]
    fn oversized_address_is_omitted() {
        let (name, address) = ("n".repeat(128), "a".repeat(400));
        let mut from = identity(&name);
        from.extension.address = &address;
        let mut buffer = [0; PREFIX_BYTES + BODY_MAX_BYTES];
        let len = Hello { role: Role::Member, to: NodeId(1), from, nonce: [255; 32] }.write(&mut buffer).unwrap();
        let read = Hello::read(&buffer[PREFIX_BYTES..len]).unwrap();
        assert_eq!(read.from.extension, HelloExtension { address: "", ..from.extension });
    }

    #[test]
    fn hello_round_trips() {
        let name = "n".repeat(128);
        let hello = Hello { role: Role::Member, to: NodeId(1), from: identity(&name), nonce: [255; 32] };
        let mut buffer = [0; PREFIX_BYTES + BODY_MAX_BYTES];
        let len = hello.write(&mut buffer).unwrap();
        let (version, body_len) = read_prefix(buffer.first_chunk().unwrap()).unwrap();
        assert_eq!((version, body_len), (Ok(VERSION), len - PREFIX_BYTES));
        assert_eq!(Hello::read(&buffer[PREFIX_BYTES..len]), Ok(hello));
    }

    #[test]
    fn negotiation_picks_newest_common_version() {
        let prefix = |newest: u16, oldest: u16| {
            let mut bytes = [0; PREFIX_BYTES];
            bytes[..8].copy_from_slice(MAGIC);
            bytes[8..10].copy_from_slice(&newest.to_le_bytes());
            bytes[10..12].copy_from_slice(&oldest.to_le_bytes());
            read_prefix(&bytes).unwrap().0
        };
        assert_eq!(prefix(VERSION + 3, VERSION), Ok(VERSION));
        assert_eq!(prefix(VERSION + 3, VERSION + 1), Err(LinkRejection::Version));
        assert_eq!(prefix(OLDEST_VERSION - 1, OLDEST_VERSION - 1), Err(LinkRejection::Version));
    }

    #[test]
    fn names_with_control_characters_are_rejected() {
        let forged = Hello { role: Role::Member, to: NodeId(1), from: identity("n1\nn2"), nonce: [0; 32] };
        let bytes = postcard::to_vec(&(forged, forged.from.extension)).unwrap();
        assert_eq!(Hello::read(&bytes), Err(LinkRejection::Broken));
    }
}
