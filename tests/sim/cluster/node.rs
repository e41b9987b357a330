//! One process of a simulated node. It runs the production node, HTTP handlers and client sessions, but takes its input
//! from an inbox instead of sockets.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use actix_web::dev::{Service, ServiceResponse};
use actix_web::{App, body, test};
use async_trait::async_trait;
use bytes::Bytes;
use engage::cluster::links::JoinerError;
use engage::config::{Config, Storage};
use engage::edge::client_handler::{ClientHandler, Closing};
use engage::edge::client_queue::{Kind, Outgoing};
use engage::interfaces::network::IdentityRejection;
use engage::interfaces::peers::PeerResponder;
use engage::ledger::model::ids::EdgeId;
use engage::node::NodeError;
use engage::node::core::{CoreInputs, JoinTransport, Joining, NodeCore};
use engage::runtime::Runtime;
use engage::session::owner::registry::ActorThread;
use engage::shard::{Home, RamDisk};
use engage::util::rng::rng;
use futures_util::future::LocalBoxFuture;
use rand::RngExt;
use serde_json::json;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;

use crate::coverage;
use crate::network::client_net::{ADMIN_KEY, Request, Response, SocketEvent};
use crate::network::message::{Address, CLIENT_HOST, Message, SocketId};
use crate::network::net::Net;
use crate::network::peers::SimPeers;
use crate::network::pending::PendingRequests;
use crate::workloads::response_copy::CHANGES_PATH;
use crate::workloads::webhook::SimWebhookClient;

/// How long the node waits for the client's reply to a Close frame.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(500);
/// The number of log entries that are kept after a snapshot. A run writes more than this.
const KEEP_LOG_ENTRIES: u64 = 500;
/// The interval at which a node checks whether one of its Raft groups has failed.
const HEALTH_CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// How long a single node listens for former peers before it serves.
const FORMER_PEERS_WAIT_US: u64 = 2_000_000;

/// The inputs of a node's process.
pub struct NodeSpec {
    pub address: Address,
    pub config: Config,
    pub disk: RamDisk,
    /// Whether to join an existing cluster, unless the node is already a member.
    pub joins: bool,
    /// The amount of log that is kept after a snapshot.
    pub keep_log_bytes: u64,
    /// Set if the disk is a copy from before any other node joined.
    pub lone_copy: Option<LoneCopy>,
    pub net: Net,
    pub status: Rc<RefCell<Status>>,
}

/// A rolled-back disk that starts as a single node. The guarantees do not cover what it serves while no peer can reach
/// it, so it gets its own publisher instead of the checked clients, joins and webhook receiver.
#[derive(Clone, Copy)]
pub struct LoneCopy {
    /// The sync count that the original disk had reached.
    pub original_sync_count: u64,
}

/// The state of a process, as the world sees it.
#[derive(Default)]
pub struct Status {
    pub inner: Option<Rc<NodeCore>>,
    /// Whether a [`LoneCopy`] has started to serve.
    pub serves_alone: bool,
    pub exit: Option<Exit>,
}

/// The reason why a process exited. Its `Debug` output is part of the trace.
#[derive(Clone, Debug)]
pub enum Exit {
    /// The node was stopped gracefully.
    Stopped,
    /// The node was removed from its cluster.
    Removed,
    /// The other members rejected the process.
    Unheard(IdentityRejection),
    /// The node did not start, because an earlier run was rejected.
    StillRejected,
    /// The node failed to start, or one of its Raft groups failed.
    Failed(String),
}

/// Routes incoming messages to the parts of the node.
struct Node {
    address: Address,
    net: Net,
    is_lone_copy: bool,
    peers: RefCell<Option<Arc<SimPeers>>>,
    join_client: Arc<SimJoinClient>,
    webhook_client: Arc<SimWebhookClient>,
    app: RefCell<Option<Rc<dyn Handler>>>,
    inner: RefCell<Option<Rc<NodeCore>>>,
    clients: RefCell<BTreeMap<SocketId, UnboundedSender<FromClient>>>,
    stop: RefCell<Option<oneshot::Sender<()>>>,
}

enum FromClient {
    Text(String),
    Gone { is_closed: bool },
}

/// A type-erased HTTP service.
pub trait Handler {
    fn handle(&self, request: Request) -> LocalBoxFuture<'static, Option<Response>>;
}

impl<S, B> Handler for Rc<S>
where
    S: Service<actix_http::Request, Response = ServiceResponse<B>, Error = actix_web::Error> + 'static,
    B: body::MessageBody + 'static,
{
    fn handle(&self, request: Request) -> LocalBoxFuture<'static, Option<Response>> {
        let service = Rc::clone(self);
        Box::pin(async move {
            let method = request.method.parse().expect("a valid HTTP method");
            let builder = test::TestRequest::with_uri(&request.path).method(method).peer_addr(SocketAddr::from(([127, 0, 0, 1], 9)));
            // This route takes the user's token in the body instead of an API key.
            let is_client = request.path == "/v1/messages";
            let builder = if is_client { builder } else { builder.insert_header(("authorization", format!("Bearer {ADMIN_KEY}"))) };
            // A simulated response has no headers, so the feed's cursor must be in the body.
            let builder =
                if request.path.starts_with(CHANGES_PATH) { builder.insert_header(("accept", "application/json")) } else { builder };
            let builder = match &request.body {
                Some(body) => builder.set_json(body),
                None => builder,
            };
            match service.call(builder.to_request()).await {
                Ok(response) => read_response(response.status().as_u16(), response.into_body()).await,
                Err(error) => {
                    let response = error.error_response();
                    read_response(response.status().as_u16(), response.into_body()).await
                }
            }
        })
    }
}

/// Reads a whole response. Returns `None` if the stream fails, because a real server then aborts the connection.
async fn read_response(status: u16, body: impl body::MessageBody) -> Option<Response> {
    Some(Response { status, body: body::to_bytes(body).await.ok()?.to_vec() })
}

/// Sends join requests to a random member.
struct SimJoinClient {
    net: Net,
    address: Address,
    pending: PendingRequests<Bytes>,
}

#[async_trait]
impl JoinTransport for SimJoinClient {
    async fn ask(&self, _: &str, body: Bytes) -> Result<Bytes, JoinerError> {
        let unreachable = || JoinerError::Unreachable { address: "any".to_owned(), error: io::Error::other("nobody is there") };
        let member = self.net.random_peer_except(self.address.machine).ok_or_else(unreachable)?;
        let send = |id| self.net.send_unordered((self.address, member), Message::JoinRequest { from: self.address, id, body });
        let response = self.pending.request(send, Duration::from_secs(5)).await;
        response.ok_or_else(|| JoinerError::NoAnswer { address: "any".to_owned() })
    }
}

/// Runs the node's actors on the host's thread.
struct LocalActorThread(UnboundedSender<Box<dyn FnOnce() + Send>>);

impl ActorThread for LocalActorThread {
    fn start(&self, start: Box<dyn FnOnce() + Send>) {
        let _ = self.0.send(start);
    }

    fn is_alive(&self) -> bool {
        !self.0.is_closed()
    }
}

fn spawn_actor_thread() -> LocalActorThread {
    let (sender, mut starts) = unbounded_channel::<Box<dyn FnOnce() + Send>>();
    tokio::task::spawn_local(async move {
        while let Some(start) = starts.recv().await {
            start();
        }
    });
    LocalActorThread(sender)
}

/// Runs the node until it exits, and stores the reason in its status.
pub async fn run(spec: NodeSpec, messages: UnboundedReceiver<Message>) {
    let status = Rc::clone(&spec.status);
    let exit = match start_and_serve(spec, messages).await {
        Ok(exit) => exit,
        Err(NodeError::Removed { .. }) => Exit::Removed,
        Err(NodeError::DiskWentBack { .. }) => Exit::StillRejected,
        Err(error) => Exit::Failed(error.to_string()),
    };
    let mut status = status.borrow_mut();
    status.inner = None;
    status.exit = Some(exit);
}

async fn start_and_serve(spec: NodeSpec, messages: UnboundedReceiver<Message>) -> Result<Exit, NodeError> {
    let NodeSpec { address, config, disk, joins, keep_log_bytes, lone_copy, net, status } = spec;
    let join_client = Arc::new(SimJoinClient { net: net.clone(), address, pending: PendingRequests::default() });
    let post = SimWebhookClient::new(net.clone(), address, lone_copy.is_none());
    let (stop, is_stopped) = oneshot::channel();
    let node = Rc::new(Node {
        address,
        net: net.clone(),
        is_lone_copy: lone_copy.is_some(),
        peers: RefCell::default(),
        join_client: Arc::clone(&join_client),
        webhook_client: Arc::clone(&post),
        app: RefCell::default(),
        inner: RefCell::default(),
        clients: RefCell::default(),
        stop: RefCell::new(Some(stop)),
    });
    tokio::task::spawn_local(Rc::clone(&node).dispatch(messages));
    let joining = joins.then(|| Joining { peer: "any".to_owned(), progress: Arc::new(|_| {}), guest: join_client.clone() });
    let home = match config.node.storage {
        Storage::Disk => {
            std::fs::create_dir_all(&config.node.data_dir).expect("failed to create a directory");
            Home::simulated(&config.node.data_dir, disk)?
        }
        Storage::Memory => Home::open(None)?,
    };
    let run = EdgeId(rng().random());
    let foundation = CoreInputs {
        config: &config,
        run,
        http: socket_address(10_000, address.machine),
        cluster: socket_address(20_000, address.machine),
        home,
        post,
        runtime: Runtime::current(),
        network: &mut |identity, disks| {
            net.register(identity.node_id, address, (run, config.node.name.clone(), Arc::clone(disks)));
            let peers = SimPeers::new(net.clone(), (identity.node_id, address.machine));
            *node.peers.borrow_mut() = Some(Arc::clone(&peers));
            Ok(peers)
        },
        tune: &|tuning| {
            tuning.keep_log_bytes = keep_log_bytes;
            tuning.keep_log_entries = KEEP_LOG_ENTRIES;
        },
    };
    let inner = Rc::new(NodeCore::start(foundation, joining.as_ref()).await?);
    // The first node starts as with `join --expect`, which listens for former peers before the run begins.
    let alone_after_us = if address.run == 1 { 0 } else { FORMER_PEERS_WAIT_US };
    if let Err(reason) = net.wait_until_accepted((inner.shards.node_id(), address.machine), inner.rejection(), alone_after_us).await {
        Arc::clone(&inner.shards).stop().await;
        return Ok(Exit::Unheard(reason));
    }
    inner.place(spawn_actor_thread());
    let app = http_handler(&inner).await;
    if let Some(lone_copy) = lone_copy {
        status.borrow_mut().serves_alone = true;
        tokio::task::spawn_local(overtake_original(app, inner.shards.sync_count().expect("a copied disk counts its syncs"), lone_copy));
    } else {
        *node.app.borrow_mut() = Some(app);
        *node.inner.borrow_mut() = Some(Rc::clone(&inner));
        status.borrow_mut().inner = Some(Rc::clone(&inner));
    }
    Ok(serve_until_exit(&inner, &config, is_stopped).await)
}

/// Publishes to a lone copy until it has synced more often than the original disk.
async fn overtake_original(app: Rc<dyn Handler>, sync_count: Arc<AtomicU64>, lone_copy: LoneCopy) {
    for number in 0_u64.. {
        if sync_count.load(Ordering::Relaxed) > lone_copy.original_sync_count {
            return coverage::count("lone_copy_overtook");
        }
        let body = Some(json!({"id": "lost", "payload": "x"}));
        app.handle(Request { method: "POST", path: format!("/v1/users/alone-{number}/engagements"), body }).await;
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

/// Creates a node's HTTP handlers.
pub async fn http_handler(inner: &NodeCore) -> Rc<dyn Handler> {
    Rc::new(Rc::new(test::init_service(App::new().configure(inner.served())).await))
}

async fn serve_until_exit(inner: &NodeCore, config: &Config, is_stopped: oneshot::Receiver<()>) -> Exit {
    let (mut removed, mut rejection) = (inner.obey(&config.limits), inner.rejection());
    let failed = async {
        while inner.shards.is_sound() {
            tokio::time::sleep(HEALTH_CHECK_INTERVAL).await;
        }
    };
    let exit = tokio::select! {
        biased;
        _ = is_stopped => Exit::Stopped,
        Ok(_) = removed.wait_for(|removed| *removed) => Exit::Removed,
        () = failed => return Exit::Failed("a group has failed for good".to_owned()),
        Ok(reason) = rejection.wait_for(Option::is_some) => return Exit::Unheard(reason.clone().expect("the value was awaited above")),
    };
    inner.give_away().await;
    inner.send_away(&config.limits).await;
    Arc::clone(&inner.shards).stop().await;
    exit
}

fn socket_address(base: u16, machine: usize) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], base + u16::try_from(machine).expect("the machine index fits in a port number")))
}

/// Returns a machine's data directory, which holds everything except the log.
pub fn data_dir(root: &std::path::Path, machine: usize) -> PathBuf {
    root.join(format!("place-{machine}"))
}

impl Node {
    async fn dispatch(self: Rc<Self>, mut messages: UnboundedReceiver<Message>) {
        while let Some(message) = messages.recv().await {
            self.handle(message);
        }
    }

    fn handle(self: &Rc<Self>, message: Message) {
        match message {
            Message::JoinRequest { from, id, body } => self.handle_join_request(from, id, body),
            Message::JoinResponse { id, body } => self.join_client.pending.complete(id, body),
            Message::WebhookResponse { id, received } => self.webhook_client.complete(id, received),
            Message::HttpRequest { id, request } => self.handle_http(id, request),
            Message::Open { socket } => self.open(socket),
            Message::ClientFrame { socket, text } => self.forward_to_session(socket, FromClient::Text(text)),
            Message::ClientGone { socket, is_closed } => self.forward_to_session(socket, FromClient::Gone { is_closed }),
            Message::Stop => {
                if let Some(stop) = self.stop.borrow_mut().take() {
                    let _ = stop.send(());
                }
            }
            other => {
                let peers = self.peers.borrow().clone();
                if let Some(peers) = peers {
                    peers.handle(other);
                }
            }
        }
    }

    fn handle_join_request(&self, from: Address, id: u64, body: Bytes) {
        let Some(peers) = self.peers.borrow().clone().filter(|_| !self.is_lone_copy) else { return };
        let (net, me) = (self.net.clone(), self.address);
        let responder = PeerResponder::new(move |body| net.send_unordered((me, from), Message::JoinResponse { id, body }));
        peers.handle_join_request(body, responder);
    }

    fn handle_http(self: &Rc<Self>, id: u64, request: Request) {
        let app = self.app.borrow().clone();
        let node = Rc::clone(self);
        tokio::task::spawn_local(async move {
            // The request fails if the node is not serving yet.
            let response = match app {
                Some(app) => app.handle(request).await,
                None => None,
            };
            node.net.send_unordered((node.address, CLIENT_HOST), Message::HttpResponse { id, response });
        });
    }

    fn forward_to_session(&self, socket: SocketId, event: FromClient) {
        let sender = self.clients.borrow().get(&socket).cloned();
        if let Some(sender) = sender {
            let _ = sender.send(event);
        }
    }

    fn send_to_client(&self, socket: SocketId, message: Message) {
        self.net.send_on_socket(socket, (self.address, CLIENT_HOST), message);
    }

    fn open(self: &Rc<Self>, socket: SocketId) {
        let inner = self.inner.borrow().clone();
        let opened = inner.and_then(|inner| Some((inner.edge.connections.open(Kind::WebSocket, None).ok()?, Arc::clone(&inner.edge))));
        self.send_to_client(socket, Message::Opened { socket, is_open: opened.is_some() });
        let Some((open, edge)) = opened else { return self.net.close_socket(socket) };
        let (sender, incoming) = unbounded_channel();
        self.clients.borrow_mut().insert(socket, sender);
        let node = Rc::clone(self);
        tokio::task::spawn_local(async move {
            node.run_session(socket, ClientHandler::new(edge, open, None), incoming).await;
            node.clients.borrow_mut().remove(&socket);
            node.net.close_socket(socket);
        });
    }

    /// Relays a client's frames in both directions until the connection ends.
    async fn run_session(&self, socket: SocketId, mut conversation: ClientHandler, mut incoming: UnboundedReceiver<FromClient>) {
        enum Next {
            Incoming(Option<FromClient>),
            Outgoing(Outgoing),
        }
        loop {
            let next = tokio::select! {
                biased;
                incoming = incoming.recv() => Next::Incoming(incoming),
                outgoing = poll_fn(|task| conversation.poll_next(task)) => Next::Outgoing(outgoing),
            };
            match next {
                Next::Incoming(Some(FromClient::Text(text))) => conversation.text(&text),
                Next::Incoming(Some(FromClient::Gone { is_closed: true })) => {
                    if conversation.closed_by_client() == Closing::Client {
                        self.send_to_client(socket, Message::ToClient { socket, event: SocketEvent::Closed(1000) });
                    }
                    return;
                }
                Next::Incoming(_) => return,
                Next::Outgoing(Outgoing::Frame(text)) => {
                    self.send_to_client(socket, Message::ToClient { socket, event: SocketEvent::Text(text.to_string()) })
                }
                // Browsers reply to pings automatically.
                Next::Outgoing(Outgoing::Ping) => conversation.heard(),
                Next::Outgoing(Outgoing::End(ending)) => {
                    self.send_to_client(socket, Message::ToClient { socket, event: SocketEvent::Closed(ending.close) });
                    let _ = tokio::time::timeout(CLOSE_TIMEOUT, incoming.recv()).await;
                    return;
                }
                Next::Outgoing(Outgoing::Cut) => {
                    self.send_to_client(socket, Message::ToClient { socket, event: SocketEvent::Lost });
                    return;
                }
            }
        }
    }
}
