//! Test helpers: nodes that run only links, a recording service, and a forged peer.

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use tokio::net::{TcpSocket, TcpStream};

use super::super::connection::Connection;
use super::super::handshake::{DialRequest, HandshakeError, Me, Peer};
use super::super::hello::{HelloExtension, Identity, Role};
use super::super::socket::Duplex;
use super::super::*;
use crate::cluster::known_disks::KnownDisks;
use crate::interfaces::peers::PeerResponder;
use crate::ledger::model::ids::EdgeId;
use crate::runtime::Runtime;
use crate::util::clock;

pub(crate) const SECRET: &str = "a cluster's secret";
pub(crate) const SOON: Duration = Duration::from_secs(30);
/// Replaces every timeout that a test is not about. It exceeds [`SOON`], so no such timeout can satisfy a wait.
pub(crate) const LONG: Duration = Duration::from_secs(60);
const LONG_MS: u64 = LONG.as_secs() * 1_000;

/// Waits until a condition holds; fails after [`SOON`].
pub(crate) async fn until(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = clock::monotonic() + SOON;
    while !condition() {
        assert!(clock::monotonic() < deadline, "timed out waiting for {what}");
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

/// Returns the link configuration of a test node.
pub fn config(node: u64) -> LinkConfig {
    LinkConfig {
        cluster_id: "cluster".to_owned(),
        me: NodeId(node),
        node_uuid: format!("uuid-{node}"),
        run: EdgeId(rand::random()),
        name: format!("n{node}"),
        address: format!("the address of n{node}"),
        disks: Arc::new(KnownDisks::new(EdgeId(node), BTreeMap::new())),
        secret: LinkSecret::new(SECRET),
        tls: None,
        tuning: LinkTuning {
            connect_timeout_ms: LONG_MS,
            handshake_timeout_ms: LONG_MS,
            silent_ms: LONG_MS,
            user_timeout_ms: u32::try_from(LONG_MS).unwrap(),
            flush_ms: LONG_MS,
            guest_answer_ms: LONG_MS,
            ..LinkTuning::default()
        },
    }
}

/// Settings of a joining node.
pub(crate) fn joiner(secret: &str) -> JoinerConfig {
    let config = JoinerConfig::new(LinkSecret::new(secret), "uuid-g".to_owned(), "newcomer".to_owned());
    JoinerConfig { connect_timeout_ms: LONG_MS, handshake_timeout_ms: LONG_MS, answer_timeout_ms: LONG_MS, ..config }
}

/// Reserves a loopback port until the test's runtime ends. The port refuses connections while no node listens on it,
/// and the kernel does not assign it to another test.
pub(crate) fn reserve_port() -> SocketAddr {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind(SocketAddr::from(([127, 0, 0, 1], 0))).unwrap();
    let address = socket.local_addr().unwrap();
    tokio::spawn(async move {
        let _reserved = socket;
        std::future::pending::<()>().await;
    });
    address
}

/// Lets a timeout of [`LONG`] expire in paused time. Needs a single-threaded runtime.
pub(crate) async fn skip_long_timeout() {
    tokio::time::pause();
    tokio::time::sleep(LONG + Duration::from_secs(1)).await;
    tokio::time::resume();
}

/// Records one-way messages and echoes requests, except for [`KEEP`] and [`DROP`].
#[derive(Default)]
pub struct Recorder {
    pub messages: Mutex<Vec<(NodeId, Bytes)>>,
    pub kept: Mutex<Vec<PeerResponder>>,
}

pub(crate) const KEEP: &[u8] = b"keep this question";
pub(crate) const DROP: &[u8] = b"drop this question";

impl Serve for Recorder {
    fn told(&self, from: NodeId, body: Bytes) {
        self.messages.lock().unwrap().push((from, body));
    }

    fn asked(&self, _: NodeId, body: Bytes, responder: PeerResponder) {
        match &body[..] {
            KEEP => self.kept.lock().unwrap().push(responder),
            DROP => {}
            _ => responder.send(body),
        }
    }
}

/// A link event: the node, the link number, and whether the link came up.
pub type LinkEvent = (NodeId, u64, bool);

/// Records link events and ended processes.
#[derive(Default)]
pub struct Watcher(pub Mutex<Vec<LinkEvent>>, pub Mutex<Vec<NodeId>>);

impl LinkWatch for Watcher {
    fn up(&self, link: LinkUp) {
        self.0.lock().unwrap().push((link.node, link.link, true));
    }

    fn down(&self, node: NodeId, link: u64) {
        self.0.lock().unwrap().push((node, link, false));
    }

    fn ended(&self, node: NodeId) {
        self.1.lock().unwrap().push(node);
    }
}

/// A node that runs only links.
pub struct Node {
    pub links: Arc<Links>,
    pub address: SocketAddr,
    pub raft: Arc<Recorder>,
    pub session: Arc<Recorder>,
    pub join: Arc<Recorder>,
    pub watcher: Arc<Watcher>,
}

impl Node {
    pub fn start(config: LinkConfig) -> Node {
        Node::start_at(config, reserve_port())
    }

    pub fn start_at(config: LinkConfig, address: SocketAddr) -> Node {
        // The previous listener on this port may still be closing.
        let deadline = clock::monotonic() + SOON;
        let listener = loop {
            match TcpListener::bind(address) {
                Ok(listener) => break listener,
                Err(error) => assert!(clock::monotonic() < deadline, "{address}: {error}"),
            }
            std::thread::yield_now();
        };
        let address = listener.local_addr().unwrap();
        let links = Links::new(config, Runtime::current());
        let [raft, session, join] = [(); 3].map(|()| Arc::new(Recorder::default()));
        links.serve(Service::Raft, Arc::clone(&raft) as Arc<dyn Serve>);
        links.serve(Service::Session, Arc::clone(&session) as Arc<dyn Serve>);
        links.serve(Service::Join, Arc::clone(&join) as Arc<dyn Serve>);
        let watcher = Arc::new(Watcher::default());
        links.on_change(Arc::clone(&watcher) as Arc<dyn LinkWatch>);
        links.listen(listener);
        Node { links, address, raft, session, join, watcher }
    }

    pub(crate) fn is_linked_to(&self, node: u64) -> bool {
        self.links.up().iter().any(|up| up.node == NodeId(node))
    }

    pub(crate) async fn until_rejected(&self, rejection: LinkRejection) {
        until(rejection.word(), || self.links.refused_count(rejection) > 0).await;
    }

    /// Waits until the watcher has seen exactly these events.
    pub(crate) async fn until_seen(&self, seen: &[LinkEvent]) {
        until("the link events", || *self.watcher.0.lock().unwrap() == seen).await;
    }

    pub(crate) async fn until_linked(&self, node: u64) {
        until("a link", || self.is_linked_to(node)).await;
    }

    pub async fn ask(&self, to: u64, body: &[u8], timeout: Duration) -> Result<Bytes, PeerError> {
        self.links.ask(NodeId(to), Lane::Raft, Service::Raft, Bytes::copy_from_slice(body), timeout).await
    }
}

/// Starts nodes 1 and 2 and waits for their link.
pub(crate) async fn pair() -> (Node, Node) {
    linked(config(1), config(2)).await
}

pub(crate) async fn linked(one: LinkConfig, two: LinkConfig) -> (Node, Node) {
    let (one, two) = (Node::start(one), Node::start(two));
    one.links.know(NodeId(2), two.address.to_string());
    two.links.know(NodeId(1), one.address.to_string());
    one.until_linked(2).await;
    two.until_linked(1).await;
    (one, two)
}

/// The handshake parameters of a forged peer.
#[derive(Clone, Debug)]
pub(crate) struct Forged {
    pub cluster_id: &'static str,
    pub node: u64,
    pub uuid: &'static str,
    pub secret: &'static str,
    pub role: Role,
    pub to: u64,
    /// Identifies the process.
    pub run: u64,
    pub sync_count: u64,
    pub address: &'static str,
}

impl Forged {
    /// A valid node 9 that dials node 1.
    pub const MEMBER: Forged = Forged {
        cluster_id: "cluster",
        node: 9,
        uuid: "uuid-9",
        secret: SECRET,
        role: Role::Member,
        to: 1,
        run: 1,
        sync_count: 0,
        address: "",
    };
    pub const JOINER: Forged =
        Forged { cluster_id: "", node: 0, uuid: "uuid-g", secret: SECRET, role: Role::Joiner, to: 0, run: 1, sync_count: 0, address: "" };

    /// Connects and runs the handshake.
    pub async fn dial(&self, address: SocketAddr) -> Result<(Box<dyn Duplex>, Peer), HandshakeError> {
        let connection = Connection::outgoing(TcpStream::connect(address).await?, "", None).await?;
        let secret = LinkSecret::new(self.secret);
        let extension =
            HelloExtension { began_at: self.sync_count, sync_count: self.sync_count, address: self.address, ..HelloExtension::default() };
        let identity = Identity {
            cluster_id: self.cluster_id,
            node: NodeId(self.node),
            uuid: self.uuid,
            run: EdgeId(self.run),
            name: "forged",
            extension,
        };
        let me = Me { identity, secret: &secret };
        let authenticated = connection.dial(&me, DialRequest { role: self.role, to: NodeId(self.to) }, |_, _| Ok(())).await?;
        Ok((authenticated.stream, authenticated.peer))
    }
}
