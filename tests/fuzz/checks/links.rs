//! Fuzz checks for the cluster port: the handshake, link frames, and the single frame of a joining node. Decoding must
//! never panic, and must not allocate memory for a length that an unauthenticated peer claims.

use std::io;
use std::pin::Pin;
use std::sync::atomic::AtomicU64;
use std::task::{Context, Poll, Waker};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::config::LinkSecret;
use super::frame::{FRAGMENT_MAX_BYTES, Header, Rest};
use super::handshake::{self, DialRequest, HandshakeError, Me, Peer};
use super::hello::{
    BODY_MAX_BYTES, CHALLENGE_BYTES, Hello, HelloExtension, Identity, PREFIX_BYTES, Role, read_challenge, read_identity, read_prefix,
    write_identity,
};
use super::inbox::{Inbox, InboxError};
use super::joiner_frame;
use super::proof::{PROOF_BYTES, Side, prove};
use super::rejection::LinkRejection;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::ids::EdgeId;

/// The size limit for link messages in these checks.
const MESSAGE_MAX_BYTES: usize = 100_000;

/// Checks that the frames after the handshake yield the same messages however they are chunked, and that the messages
/// survive a round trip.
pub fn link_frame(data: &[u8]) {
    let unchunked = messages(data, usize::MAX);
    let chunk_bytes = usize::from(data.first().copied().unwrap_or(1)) % 29 + 1;
    assert_eq!(messages(data, chunk_bytes), unchunked);
    let mut encoded = Vec::new();
    for (header, body) in &unchunked.0 {
        let fragments: Vec<&[u8]> = if body.is_empty() { vec![&[]] } else { body.chunks(FRAGMENT_MAX_BYTES).collect() };
        for (at, fragment) in fragments.iter().enumerate() {
            let rest = if at + 1 < fragments.len() { Rest::Follows } else { Rest::None };
            Header { len_bytes: fragment.len(), rest, ..*header }.write(fragment, &mut encoded);
        }
    }
    assert_eq!(messages(&encoded, usize::MAX).0, unchunked.0);
    let mut joining = ScriptedPeer::of(data);
    if let Ok((header, body)) = poll_once(joiner_frame::read(&mut joining)) {
        assert_eq!(header.len_bytes, body.len());
    }
}

/// Returns all messages in `data`, and the error that ended the stream.
fn messages(data: &[u8], chunk_bytes: usize) -> (Vec<(Header, Vec<u8>)>, String) {
    let mut inbox = Inbox::new(ScriptedPeer { chunk_bytes, ..ScriptedPeer::of(data) }, MESSAGE_MAX_BYTES);
    let last_received_ms = AtomicU64::new(0);
    let mut decoded_messages = Vec::new();
    loop {
        match poll_once(inbox.next(&last_received_ms)) {
            Ok(message) => {
                assert!(message.body.len() <= MESSAGE_MAX_BYTES);
                let header = Header {
                    kind: message.kind,
                    lane: message.lane,
                    service: message.service,
                    id: message.id,
                    len_bytes: 0,
                    rest: Rest::None,
                };
                decoded_messages.push((header, message.body.to_vec()));
            }
            Err(end @ (InboxError::Closed | InboxError::Io(_) | InboxError::Frame(_))) => return (decoded_messages, end.to_string()),
        }
    }
}

/// Checks both sides of the handshake, with and without a valid proof from the peer.
pub fn handshake(data: &[u8]) {
    read_parts(data);
    let secret = LinkSecret::new("the secret of the cluster");
    let identity =
        Identity { cluster_id: "c1", node: NodeId(1), uuid: "u1", run: EdgeId(5), name: "n1", extension: HelloExtension::default() };
    let me = Me { identity, secret: &secret };
    for proves in [None, Some(Side::Dialer)] {
        let mut stream = ScriptedPeer { proves, ..ScriptedPeer::of(data) };
        match poll_once(accept(&mut stream, &me)) {
            Ok((role, peer)) => assert!(proves.is_some() && !peer.name.is_empty() && (role != Role::Joiner || peer.node == NodeId(0))),
            Err(error) => check_error(&error),
        }
        assert!(stream.written.len() <= CHALLENGE_BYTES + 4 + PROOF_BYTES + BODY_MAX_BYTES);
    }
    for proves in [None, Some(Side::Acceptor)] {
        let mut stream = ScriptedPeer { proves, ..ScriptedPeer::of(data) };
        match poll_once(dial(&mut stream, &me)) {
            Ok(peer) => assert!(proves.is_some() && !peer.name.is_empty()),
            Err(error) => check_error(&error),
        }
    }
}

async fn accept(stream: &mut ScriptedPeer<'_>, me: &Me<'_>) -> Result<(Role, Peer), HandshakeError> {
    let opening = handshake::receive_hello(stream).await?;
    handshake::finish_accept(stream, me, &opening, |_, _| Ok(None)).await
}

async fn dial(stream: &mut ScriptedPeer<'_>, me: &Me<'_>) -> Result<Peer, HandshakeError> {
    let opening = handshake::send_hello(stream, me, DialRequest { role: Role::Member, to: NodeId(2) }).await?;
    handshake::finish_dial(stream, me, &opening, |_, _| Ok(())).await
}

fn check_error(error: &HandshakeError) {
    assert!(!error.to_string().is_empty());
}

fn read_parts(data: &[u8]) {
    if let Some(prefix) = data.first_chunk::<PREFIX_BYTES>() {
        if let Ok((_, len)) = read_prefix(prefix) {
            assert!(len <= BODY_MAX_BYTES);
        }
        if let Ok(hello) = Hello::read(&data[PREFIX_BYTES..]) {
            let mut buffer = [0; PREFIX_BYTES + BODY_MAX_BYTES];
            match hello.write(&mut buffer) {
                Ok(len) => {
                    let decoded = Hello::read(&buffer[PREFIX_BYTES..len]).expect("an encoded hello decodes");
                    assert_eq!(decoded.from.extension.sync_count, hello.from.extension.sync_count);
                    // Addresses are omitted if they do not fit.
                    let from = Identity { extension: hello.from.extension, ..decoded.from };
                    assert_eq!(Hello { from, ..decoded }, hello);
                }
                Err(rejection) => assert_eq!(rejection, LinkRejection::TooLong),
            }
        }
    }
    if let Some(challenge) = data.first_chunk::<CHALLENGE_BYTES>() {
        read_challenge(challenge).ok();
    }
    if let Ok(identity) = read_identity(data) {
        let mut buffer = [0; BODY_MAX_BYTES];
        let len = write_identity(&identity, &mut buffer).expect("a decoded identity fits");
        let decoded = read_identity(&buffer[..len]).expect("an encoded identity decodes");
        assert_eq!(Identity { extension: identity.extension, ..decoded }, identity);
    }
}

/// A fake peer that sends `data` and then closes. If `proves` is set, it inserts a valid proof at the right point.
struct ScriptedPeer<'d> {
    data: &'d [u8],
    transcript: Vec<u8>,
    written: Vec<u8>,
    chunk_bytes: usize,
    proves: Option<Side>,
}

impl<'d> ScriptedPeer<'d> {
    fn of(data: &'d [u8]) -> ScriptedPeer<'d> {
        ScriptedPeer { data, transcript: Vec::new(), written: Vec::new(), chunk_bytes: usize::MAX, proves: None }
    }

    /// Returns the proof, once all the bytes that it covers have been exchanged.
    fn proof(&self) -> Option<Vec<u8>> {
        let secret = LinkSecret::new("the secret of the cluster");
        match self.proves? {
            Side::Dialer if self.written.len() == CHALLENGE_BYTES => {
                Some(prove(&secret, Side::Dialer, &[&self.transcript, &self.written]).to_vec())
            }
            Side::Dialer => None,
            Side::Acceptor => {
                let (challenge, head) = self.transcript.split_at_checked(CHALLENGE_BYTES).filter(|(_, head)| head.len() == 4)?;
                let hello = self.written.get(..self.written.len().checked_sub(PROOF_BYTES)?)?;
                let len = usize::from(u16::from_le_bytes([head[2], head[3]]));
                let body = self.data.get(..len)?;
                Some(prove(&secret, Side::Acceptor, &[hello, challenge, head, body]).to_vec())
            }
        }
    }
}

impl AsyncRead for ScriptedPeer<'_> {
    fn poll_read(mut self: Pin<&mut Self>, _: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if buffer.remaining() == PROOF_BYTES
            && let Some(proof) = self.proof()
        {
            self.proves = None;
            buffer.put_slice(&proof);
            return Poll::Ready(Ok(()));
        }
        let count = buffer.remaining().min(self.chunk_bytes).min(self.data.len());
        let (now, later) = self.data.split_at(count);
        buffer.put_slice(now);
        self.transcript.extend_from_slice(now);
        self.data = later;
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for ScriptedPeer<'_> {
    fn poll_write(mut self: Pin<&mut Self>, _: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.written.extend_from_slice(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

/// Returns the output of a future that must be ready on its first poll.
fn poll_once<T>(future: impl Future<Output = T>) -> T {
    match std::pin::pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => value,
        Poll::Pending => panic!("the future is pending, but nothing can wake it"),
    }
}

#[cfg(test)]
mod tests {
    use super::super::frame::Kind;
    use super::super::hello::{NONCE_BYTES, write_challenge};
    use super::*;
    use crate::fuzz_corpus::walk;
    use crate::interfaces::peers::Lane;

    fn frame(header: Header, fragment: &[u8]) -> Vec<u8> {
        let mut out = Vec::new();
        Header { len_bytes: fragment.len(), ..header }.write(fragment, &mut out);
        out
    }

    fn hello_of(role: Role, node: u64, cluster_id: &str) -> Vec<u8> {
        let from =
            Identity { cluster_id, node: NodeId(node), uuid: "u2", run: EdgeId(9), name: "n2", extension: HelloExtension::default() };
        let mut buffer = [0; PREFIX_BYTES + BODY_MAX_BYTES];
        let len = Hello { role, to: NodeId(1), from, nonce: [3; NONCE_BYTES] }.write(&mut buffer).unwrap();
        buffer[..len].to_vec()
    }

    #[test]
    fn link_frame_corpus_passes() {
        let request = Header { lane: Lane::Session, service: 4, ..Header::bare(Kind::Request, 7) };
        let first = frame(Header { rest: Rest::Follows, ..request }, b"one ");
        let other = frame(Header { lane: Lane::Raft, ..request }, b"in between");
        let last = frame(request, b"two");
        let mut oversized = frame(Header::bare(Kind::Message, 1), b"");
        oversized[..4].copy_from_slice(&u32::MAX.to_le_bytes());
        let samples = vec![
            ("fragments", [first.clone(), other, last].concat()),
            ("ping", frame(Header::bare(Kind::Ping, 3), b"")),
            ("a_fragment_of_another_message", [first, frame(Header { id: 8, ..request }, b"x")].concat()),
            ("claims_four_gigabytes", oversized),
            ("goodbye", frame(Header::bare(Kind::Goodbye, 5), b"")),
        ];
        walk("link_frame", samples, link_frame);
    }

    #[test]
    fn handshake_corpus_passes() {
        let mut identity = [0; BODY_MAX_BYTES];
        let from =
            Identity { cluster_id: "c1", node: NodeId(2), uuid: "u2", run: EdgeId(9), name: "n2", extension: HelloExtension::default() };
        let len = write_identity(&from, &mut identity).unwrap();
        let head = [0, 0, u8::try_from(len).unwrap(), 0];
        let verdict = [&write_challenge(1, Ok(&[4; NONCE_BYTES]))[..], &head, &identity[..len]].concat();
        let samples = vec![
            ("member", [hello_of(Role::Member, 2, "c1"), vec![0]].concat()),
            ("knock", hello_of(Role::Knock, 2, "c1")),
            ("guest", hello_of(Role::Joiner, 0, "")),
            ("of_another_cluster", hello_of(Role::Member, 2, "c2")),
            ("acceptor", verdict),
            ("refusal", write_challenge(1, Err(LinkRejection::Removed)).to_vec()),
            ("identity", identity[..len].to_vec()),
        ];
        for (name, bytes) in &samples[..2] {
            let secret = LinkSecret::new("the secret of the cluster");
            let me = Me { identity: Identity { node: NodeId(1), name: "n1", uuid: "u1", ..from }, secret: &secret };
            let mut stream = ScriptedPeer { proves: Some(Side::Dialer), ..ScriptedPeer::of(bytes) };
            assert!(poll_once(accept(&mut stream, &me)).is_ok(), "{name}: the scripted peer's proof was rejected");
        }
        walk("handshake", samples, handshake);
    }
}
