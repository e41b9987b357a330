//! What two nodes say of themselves before a link stands, as bytes. A stranger's bytes are read where they lie, in a buffer of fixed size: nothing is set aside for them.

use serde::{Deserialize, Serialize};

use super::refusal::LinkRefusal;
use crate::ledger::model::ids::EdgeId;
use crate::ledger::model::version::Version;
use crate::ports::peers::NodeId;

/// The protocol that this build speaks. A new one goes up by one, and keeps the old ones going for a release.
///
/// It goes up with the version of the ledger's rules, so that a node knows by it what the others would understand.
pub const VERSION: u16 = Version::NEWEST.0;
/// The oldest that it still speaks.
pub const OLDEST_VERSION: u16 = 1;
/// How the first message starts, for ever: whatever the version, this much can be read.
pub const PREFIX_BYTES: usize = 16;
/// Longest body of a hello, or of a verdict.
pub const BODY_MAX_BYTES: usize = 512;
/// Length of a challenge.
pub const CHALLENGE_BYTES: usize = 48;
pub const NONCE_BYTES: usize = 32;

const MAGIC: &[u8; 8] = b"engage\x00L";
const ID_MAX_BYTES: usize = 64;
const NAME_MAX_BYTES: usize = 128;

/// A number that was never used before.
pub type Nonce = [u8; NONCE_BYTES];

/// What a dialer wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Role {
    /// A link.
    Member,
    /// To be dialed: of a pair, the node with the higher id dials. The one with the lower id knocks when it has no link, and learns in this way that it was removed.
    Knock,
    /// To ask one question of [`crate::ports::peers::Service::Join`].
    Guest,
}

/// Who a node is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Identity<'a> {
    /// Empty for a guest.
    pub cluster_id: &'a str,
    /// 0 for a guest.
    pub node: NodeId,
    pub uuid: &'a str,
    pub run: EdgeId,
    pub name: &'a str,
    /// Stands behind all else that a node says.
    #[serde(skip)]
    pub postscript: HelloExtension<'a>,
}

impl Identity<'_> {
    /// Whether its texts are in bounds, and can stand in a log.
    fn is_sound(&self) -> bool {
        let is_plain = |text: &str| !text.contains(char::is_control);
        self.cluster_id.len() <= ID_MAX_BYTES
            && (1..=ID_MAX_BYTES).contains(&self.uuid.len())
            && (1..=NAME_MAX_BYTES).contains(&self.name.len())
            && [self.cluster_id, self.uuid, self.name, self.postscript.address, self.postscript.other].into_iter().all(is_plain)
    }
}

/// The first message, from the dialer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hello<'a> {
    pub role: Role,
    /// The node that is expected to answer; 0 for a guest, who knows an address only.
    pub to: NodeId,
    #[serde(borrow)]
    pub from: Identity<'a>,
    pub nonce: Nonce,
}

/// What a node says behind its hello, and behind its verdict. An earlier version passes over it and says nothing there; a later one may say more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HelloExtension<'a> {
    /// How far its disk was when this run began; 0 where it counts nothing.
    pub began_at: u64,
    /// How far it is now; 0 while the process takes part in no group.
    pub sync_count: u64,
    /// Where other nodes reach it now. Empty where it does not say, or that is too long.
    pub address: &'a str,
    /// With a refusal: where the process runs that is heard instead. Else empty.
    pub other: &'a str,
}

impl HelloExtension<'_> {
    /// Writes it behind what stands in the buffer already; without the addresses where there is no room for them.
    fn write(&self, buffer: &mut [u8], len: usize) -> usize {
        let bare = HelloExtension { address: "", other: "", ..*self };
        let written = [self, &bare].into_iter().find_map(|postscript| {
            let written = postcard::to_slice(postscript, &mut buffer[len..]).ok()?;
            Some(written.len())
        });
        len + written.unwrap_or(0)
    }
}

/// Reads a body, and what stands behind it.
fn read_body<'a, T: Deserialize<'a>>(body: &'a [u8]) -> Result<(T, HelloExtension<'a>), LinkRefusal> {
    let (read, rest) = postcard::take_from_bytes(body).map_err(|_| LinkRefusal::Broken)?;
    if rest.is_empty() {
        return Ok((read, HelloExtension::default()));
    }
    Ok((read, postcard::from_bytes(rest).map_err(|_| LinkRefusal::Broken)?))
}

impl<'a> Hello<'a> {
    /// The bytes of a hello, prefix included.
    ///
    /// # Errors
    /// [`LinkRefusal::TooLong`]: a name or an id of this node is too long.
    pub fn write(&self, buffer: &mut [u8; PREFIX_BYTES + BODY_MAX_BYTES]) -> Result<usize, LinkRefusal> {
        let (prefix, body) = buffer.split_at_mut(PREFIX_BYTES);
        let len = write_body(self, &self.from, body)?;
        prefix.fill(0);
        prefix[..8].copy_from_slice(MAGIC);
        prefix[8..10].copy_from_slice(&VERSION.to_le_bytes());
        prefix[10..12].copy_from_slice(&OLDEST_VERSION.to_le_bytes());
        prefix[12..14].copy_from_slice(&u16::try_from(len).unwrap_or(u16::MAX).to_le_bytes());
        Ok(PREFIX_BYTES + len)
    }

    /// Reads the body behind a prefix.
    ///
    /// # Errors
    /// [`LinkRefusal::Broken`].
    pub fn read(body: &'a [u8]) -> Result<Hello<'a>, LinkRefusal> {
        let (mut hello, postscript): (Hello<'a>, _) = read_body(body)?;
        hello.from.postscript = postscript;
        if hello.from.is_sound() { Ok(hello) } else { Err(LinkRefusal::Broken) }
    }
}

/// Writes what a node says of itself, with its identity in it.
///
/// # Errors
/// [`LinkRefusal::TooLong`], [`LinkRefusal::Broken`].
fn write_body(body: &impl Serialize, identity: &Identity<'_>, buffer: &mut [u8]) -> Result<usize, LinkRefusal> {
    if !identity.is_sound() {
        return Err(LinkRefusal::Broken);
    }
    let len = postcard::to_slice(body, buffer).map(|written| written.len()).map_err(|_| LinkRefusal::TooLong)?;
    Ok(identity.postscript.write(buffer, len))
}

/// Reads the start of a hello: the version to speak, if there is one, and how long the body is.
///
/// # Errors
/// [`LinkRefusal::Broken`], [`LinkRefusal::TooLong`]; [`LinkRefusal::Version`] for the version alone.
pub fn read_prefix(prefix: &[u8; PREFIX_BYTES]) -> Result<(Result<u16, LinkRefusal>, usize), LinkRefusal> {
    if &prefix[..8] != MAGIC {
        return Err(LinkRefusal::Broken);
    }
    let newest = u16::from_le_bytes([prefix[8], prefix[9]]);
    let oldest = u16::from_le_bytes([prefix[10], prefix[11]]);
    let len = usize::from(u16::from_le_bytes([prefix[12], prefix[13]]));
    if len > BODY_MAX_BYTES {
        return Err(LinkRefusal::TooLong);
    }
    let version = newest.min(VERSION);
    let is_spoken = version >= oldest && version >= OLDEST_VERSION;
    Ok((if is_spoken { Ok(version) } else { Err(LinkRefusal::Version) }, len))
}

/// The second message: the acceptor goes on with this version and nonce, or refuses. It says nothing of itself yet.
pub fn write_challenge(version: u16, answer: Result<&Nonce, LinkRefusal>) -> [u8; CHALLENGE_BYTES] {
    let mut bytes = [0; CHALLENGE_BYTES];
    bytes[..8].copy_from_slice(MAGIC);
    bytes[8..10].copy_from_slice(&version.to_le_bytes());
    match answer {
        Ok(nonce) => bytes[CHALLENGE_BYTES - NONCE_BYTES..].copy_from_slice(nonce),
        Err(refusal) => bytes[10] = refusal as u8,
    }
    bytes
}

/// Reads a challenge: whether the acceptor goes on.
///
/// # Errors
/// What the acceptor refuses for, on the outside; what is wrong with its bytes, within.
pub fn read_challenge(bytes: &[u8; CHALLENGE_BYTES]) -> Result<Result<u16, LinkRefusal>, LinkRefusal> {
    if &bytes[..8] != MAGIC {
        return Err(LinkRefusal::Broken);
    }
    if bytes[10] != 0 {
        return Ok(Err(LinkRefusal::of(bytes[10])));
    }
    let version = u16::from_le_bytes([bytes[8], bytes[9]]);
    if (OLDEST_VERSION..=VERSION).contains(&version) { Ok(Ok(version)) } else { Err(LinkRefusal::Version) }
}

/// Writes who the acceptor is, for a verdict.
///
/// # Errors
/// [`LinkRefusal::TooLong`], [`LinkRefusal::Broken`].
pub fn write_identity(identity: &Identity<'_>, buffer: &mut [u8; BODY_MAX_BYTES]) -> Result<usize, LinkRefusal> {
    write_body(identity, identity, buffer)
}

/// Reads who the acceptor is.
///
/// # Errors
/// [`LinkRefusal::Broken`].
pub fn read_identity(body: &[u8]) -> Result<Identity<'_>, LinkRefusal> {
    let (mut identity, postscript): (Identity<'_>, _) = read_body(body)?;
    identity.postscript = postscript;
    if identity.is_sound() { Ok(identity) } else { Err(LinkRefusal::Broken) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity(name: &str) -> Identity<'_> {
        let postscript = HelloExtension { began_at: 7, sync_count: u64::MAX, address: "10.0.0.1:7401", other: "" };
        Identity { cluster_id: "c", node: NodeId(2), uuid: "u", run: EdgeId(u64::MAX), name, postscript }
    }

    #[test]
    fn what_an_earlier_version_says_is_read_without_a_postscript() {
        let hello = Hello { role: Role::Member, to: NodeId(1), from: identity("n1"), nonce: [7; 32] };
        let earlier = Hello { from: Identity { postscript: HelloExtension::default(), ..hello.from }, ..hello };
        let bytes = postcard::to_stdvec(&hello).unwrap();
        assert_eq!(Hello::read(&bytes), Ok(earlier));
    }

    #[test]
    fn an_address_that_is_too_long_is_left_out_and_the_rest_is_said() {
        let (name, address) = ("n".repeat(128), "a".repeat(400));
        let mut from = identity(&name);
        from.postscript.address = &address;
        let mut buffer = [0; PREFIX_BYTES + BODY_MAX_BYTES];
        let len = Hello { role: Role::Member, to: NodeId(1), from, nonce: [255; 32] }.write(&mut buffer).unwrap();
        let read = Hello::read(&buffer[PREFIX_BYTES..len]).unwrap();
        assert_eq!(read.from.postscript, HelloExtension { began_at: 7, sync_count: u64::MAX, address: "", other: "" });
    }

    #[test]
    fn a_hello_is_read_as_it_was_written() {
        let name = "n".repeat(128);
        let hello = Hello { role: Role::Member, to: NodeId(1), from: identity(&name), nonce: [255; 32] };
        let mut buffer = [0; PREFIX_BYTES + BODY_MAX_BYTES];
        let len = hello.write(&mut buffer).unwrap();
        let (version, body_len) = read_prefix(buffer.first_chunk().unwrap()).unwrap();
        assert_eq!((version, body_len), (Ok(VERSION), len - PREFIX_BYTES));
        assert_eq!(Hello::read(&buffer[PREFIX_BYTES..len]), Ok(hello));
    }

    #[test]
    fn nodes_agree_on_the_newest_version_that_both_speak() {
        let prefix = |newest: u16, oldest: u16| {
            let mut bytes = [0; PREFIX_BYTES];
            bytes[..8].copy_from_slice(MAGIC);
            bytes[8..10].copy_from_slice(&newest.to_le_bytes());
            bytes[10..12].copy_from_slice(&oldest.to_le_bytes());
            read_prefix(&bytes).unwrap().0
        };
        assert_eq!(prefix(VERSION + 3, VERSION), Ok(VERSION));
        assert_eq!(prefix(VERSION + 3, VERSION + 1), Err(LinkRefusal::Version));
        assert_eq!(prefix(OLDEST_VERSION - 1, OLDEST_VERSION - 1), Err(LinkRefusal::Version));
    }

    #[test]
    fn names_that_could_forge_a_log_line_are_refused() {
        let forged = Hello { role: Role::Member, to: NodeId(1), from: identity("n1\nn2"), nonce: [0; 32] };
        let bytes = postcard::to_stdvec(&forged).unwrap();
        assert_eq!(Hello::read(&bytes), Err(LinkRefusal::Broken));
    }
}
