//! The client side of the network. Clients, publishers and operators use it to send HTTP requests and open WebSocket
//! connections to the nodes.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use engage::services::webhooks::{Outgoing, Received};
use engage::tools::history::record::Tags;
use jsonwebtoken::{Algorithm, EncodingKey, Header};
use serde_json::{Value, json};
use tokio::sync::{mpsc, oneshot};

use crate::determinism::time::now_us;
use crate::network::message::{Address, CLIENT_HOST, Message, SocketId};
use crate::network::net::Net;

/// Signs the tokens of all clients.
pub const JWT_SECRET: &str = "a secret of the simulation, 32 bytes at least";
/// The API key of all callers.
pub const ADMIN_KEY: &str = "a key of the simulation, 32 bytes or more";
/// The timeout of an HTTP request or a connection attempt.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The token expiry, as a Unix time beyond any run and its clock jumps.
const TOKEN_EXPIRES_S: u64 = 4_000_000_000;

/// An HTTP request.
#[derive(Clone, Debug)]
pub struct Request {
    pub method: &'static str,
    pub path: String,
    pub body: Option<Value>,
}

/// An HTTP response.
#[derive(Clone, Debug)]
pub struct Response {
    pub status: u16,
    pub body: Vec<u8>,
}

/// No response arrived. The request may or may not have taken effect.
#[derive(Clone, Copy, Debug)]
pub struct Lost;

/// An event on a client's socket.
#[derive(Clone, Debug)]
pub enum SocketEvent {
    Text(String),
    Closed(u16),
    Lost,
}

/// A shared handle to the client side of the network.
#[derive(Clone)]
pub struct ClientNet(Rc<Inner>);

/// The target of a request, and the channel of the waiting caller.
type PendingRequest = (Address, oneshot::Sender<Option<Response>>);

struct Inner {
    net: Net,
    /// The name of each machine's node, and its address while it is serving.
    nodes: RefCell<Vec<(String, Option<Address>)>>,
    requests: RefCell<BTreeMap<u64, PendingRequest>>,
    opening: RefCell<BTreeMap<SocketId, oneshot::Sender<bool>>>,
    sockets: RefCell<BTreeMap<SocketId, mpsc::UnboundedSender<SocketEvent>>>,
    /// The channel from the nodes to the webhook receiver.
    webhook: (mpsc::UnboundedSender<WebhookRequest>, RefCell<Option<mpsc::UnboundedReceiver<WebhookRequest>>>),
    next: Cell<u64>,
}

/// The sender, the request ID and the request.
pub type WebhookRequest = (Address, u64, Outgoing);

impl ClientNet {
    pub fn new(net: Net) -> ClientNet {
        let (webhook, webhook_requests) = mpsc::unbounded_channel();
        let inner = Inner {
            net,
            nodes: RefCell::default(),
            requests: RefCell::default(),
            opening: RefCell::default(),
            sockets: RefCell::default(),
            webhook: (webhook, RefCell::new(Some(webhook_requests))),
            next: Cell::new(1),
        };
        ClientNet(Rc::new(inner))
    }

    /// Virtual time since the start of the run, microseconds.
    pub fn now_us(&self) -> u64 {
        now_us()
    }

    /// Returns the number of machines, including those that are down or removed.
    pub fn node_count(&self) -> usize {
        self.0.nodes.borrow().len()
    }

    pub fn name(&self, machine: usize) -> String {
        self.0.nodes.borrow()[machine].0.clone()
    }

    /// Returns the address of a machine's node, if it is serving.
    pub fn address(&self, machine: usize) -> Option<Address> {
        self.0.nodes.borrow()[machine].1
    }

    /// Updates a machine's address. `None` means that its node is not serving.
    pub fn set_node(&self, machine: usize, name: &str, address: Option<Address>) {
        let mut nodes = self.0.nodes.borrow_mut();
        if nodes.len() <= machine {
            nodes.resize(machine + 1, (String::new(), None));
        }
        nodes[machine] = (name.to_owned(), address);
    }

    /// Opens a WebSocket connection. Returns `None` if the node is down, rejects it, or does not respond.
    pub async fn connect(&self, machine: usize) -> Option<Socket> {
        let (Some(node), id) = (self.address(machine), self.next_id()) else {
            tokio::time::sleep(Duration::from_millis(5)).await;
            return None;
        };
        let (opened, is_opened) = oneshot::channel();
        let (sender, events) = mpsc::unbounded_channel();
        self.0.opening.borrow_mut().insert(id, opened);
        self.0.sockets.borrow_mut().insert(id, sender);
        self.0.net.send_on_socket(id, (CLIENT_HOST, node), Message::Open { socket: id });
        // Create the socket before waiting, so that a failed attempt drops it and notifies the node.
        let socket = Socket { client_net: self.clone(), id, node, events, is_ended: false };
        let is_open = matches!(tokio::time::timeout(TIMEOUT, is_opened).await, Ok(Ok(true)));
        self.0.opening.borrow_mut().remove(&id);
        is_open.then_some(socket)
    }

    /// Sends an HTTP request to a node and waits for the response.
    pub async fn call(&self, machine: usize, request: Request) -> Result<Response, Lost> {
        let Some(node) = self.address(machine) else {
            tokio::time::sleep(Duration::from_millis(5)).await;
            return Err(Lost);
        };
        let id = self.next_id();
        let (sender, receiver) = oneshot::channel();
        self.0.requests.borrow_mut().insert(id, (node, sender));
        self.0.net.send_unordered((CLIENT_HOST, node), Message::HttpRequest { id, request });
        let result = tokio::time::timeout(TIMEOUT, receiver).await;
        self.0.requests.borrow_mut().remove(&id);
        match result {
            Ok(Ok(Some(response))) => Ok(response),
            _ => Err(Lost),
        }
    }

    /// Returns the stream of webhook requests. Can be called only once.
    pub fn take_webhook_requests(&self) -> mpsc::UnboundedReceiver<WebhookRequest> {
        self.0.webhook.1.borrow_mut().take().expect("there is only one webhook receiver")
    }

    pub fn respond_to_webhook(&self, (to, id): (Address, u64), received: Option<Received>) {
        self.0.net.send_unordered((CLIENT_HOST, to), Message::WebhookResponse { id, received });
    }

    /// Fails all pending requests to a process that has exited, as its kernel would.
    pub fn fail_requests(&self, node: Address) {
        self.0.requests.borrow_mut().retain(|_, (target, _)| *target != node);
    }

    /// Handles a message from a node.
    pub fn handle(&self, message: Message) {
        match message {
            Message::HttpResponse { id, response } => {
                let call = self.0.requests.borrow_mut().remove(&id);
                if let Some((_, call)) = call {
                    let _ = call.send(response);
                }
            }
            Message::Opened { socket, is_open } => {
                let opening = self.0.opening.borrow_mut().remove(&socket);
                if let Some(opening) = opening {
                    let _ = opening.send(is_open);
                }
            }
            Message::ToClient { socket, event } => {
                if let Some(sender) = self.0.sockets.borrow().get(&socket) {
                    let _ = sender.send(event);
                }
            }
            Message::WebhookRequest { from, id, outgoing } => {
                let _ = self.0.webhook.0.send((from, id, outgoing));
            }
            _ => {}
        }
    }

    fn next_id(&self) -> u64 {
        self.0.next.replace(self.0.next.get() + 1)
    }
}

/// The client's end of a WebSocket connection. Dropping it disconnects without a Close frame.
pub struct Socket {
    client_net: ClientNet,
    id: SocketId,
    node: Address,
    events: mpsc::UnboundedReceiver<SocketEvent>,
    is_ended: bool,
}

impl Socket {
    pub fn send_text(&self, text: String) {
        self.send(Message::ClientFrame { socket: self.id, text });
    }

    pub async fn receive(&mut self) -> SocketEvent {
        let event = self.events.recv().await.unwrap_or(SocketEvent::Lost);
        self.is_ended |= !matches!(event, SocketEvent::Text(_));
        event
    }

    /// Closes the connection with a Close frame.
    pub fn close(mut self) {
        self.is_ended = true;
        self.send(Message::ClientGone { socket: self.id, is_closed: true });
    }

    fn send(&self, message: Message) {
        self.client_net.0.net.send_on_socket(self.id, (CLIENT_HOST, self.node), message);
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        if !self.is_ended {
            self.send(Message::ClientGone { socket: self.id, is_closed: false });
        }
        self.client_net.0.sockets.borrow_mut().remove(&self.id);
    }
}

/// Returns a user token that is valid for the whole run.
pub fn token(user: &str) -> String {
    sign(&json!({"sub": user, "exp": TOKEN_EXPIRES_S}))
}

/// Like [`token`], with tags.
pub fn tagged_token(user: &str, tags: &Tags) -> String {
    sign(&json!({"sub": user, "exp": TOKEN_EXPIRES_S, "tags": tags}))
}

fn sign(claims: &Value) -> String {
    let key = EncodingKey::from_secret(JWT_SECRET.as_bytes()).expect("the secret is not empty");
    jsonwebtoken::encode(&Header::new(Algorithm::HS256), claims, &key).expect("failed to sign a token")
}
