//! The messages between hosts, and the queue that holds them while they are in flight. All communication passes through
//! this queue, so the seed determines its order.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use bytes::Bytes;
use engage::interfaces::network::{IdentityRejection, LinkUp};
use engage::interfaces::peers::{Lane, NodeId, Service};
use engage::services::webhooks::{Outgoing, Received};

use crate::determinism::trace;
use crate::network::client_net::{Request, Response, SocketEvent};

/// Identifies one process. `run` counts the starts of the machine, so a restarted node gets no stale messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Address {
    pub machine: usize,
    pub run: u64,
}

/// The host on which all clients, publishers and operators run.
pub const CLIENT_HOST: Address = Address { machine: usize::MAX, run: 0 };

/// Identifies a client's WebSocket connection.
pub type SocketId = u64;

/// A message from one host to another.
pub enum Message {
    /// A message between nodes. It is lost if its link breaks.
    Peer {
        link: u64,
        from: NodeId,
        payload: PeerMessage,
    },
    LinkUp(LinkUp),
    LinkDown {
        node: NodeId,
        link: u64,
    },
    /// A redial has shown that this member's process has exited.
    ProcessExited {
        node: NodeId,
    },
    /// A member reports that the receiver was removed from the cluster.
    Removed,
    /// A member has rejected the receiver, because of a copied or rolled-back disk.
    Rejected(IdentityRejection),
    JoinRequest {
        from: Address,
        id: u64,
        body: Bytes,
    },
    JoinResponse {
        id: u64,
        body: Bytes,
    },
    HttpRequest {
        id: u64,
        request: Request,
    },
    HttpResponse {
        id: u64,
        response: Option<Response>,
    },
    Open {
        socket: SocketId,
    },
    Opened {
        socket: SocketId,
        is_open: bool,
    },
    ClientFrame {
        socket: SocketId,
        text: String,
    },
    ToClient {
        socket: SocketId,
        event: SocketEvent,
    },
    /// The client has disconnected. `is_closed` is true if it sent a Close frame.
    ClientGone {
        socket: SocketId,
        is_closed: bool,
    },
    WebhookRequest {
        from: Address,
        id: u64,
        outgoing: Outgoing,
    },
    /// `received` is `None` if the connection failed.
    WebhookResponse {
        id: u64,
        received: Option<Received>,
    },
    /// Requests a graceful stop.
    Stop,
}

/// The payload of a message between nodes.
pub enum PeerMessage {
    OneWay { service: Service, body: Bytes },
    Request { service: Service, lane: Lane, id: u64, body: Bytes },
    Response { id: u64, body: Bytes },
}

impl Message {
    /// Adds the message to the trace. Changing a label changes the trace hashes.
    fn trace(&self, to: Address) {
        let trace_body = |kind: &str, body: &[u8]| trace::record(kind, body);
        let trace_number = |kind: &str, number: u64| trace::record(kind, format!("{number} to {}", to.machine).as_bytes());
        match self {
            Message::Peer { payload: PeerMessage::OneWay { body, .. }, .. } => trace_body("tell", body),
            Message::Peer { payload: PeerMessage::Request { body, .. }, .. } => trace_body("ask", body),
            Message::Peer { payload: PeerMessage::Response { body, .. }, .. } => trace_body("answer", body),
            Message::LinkUp(up) => trace_number("link_up", up.link),
            Message::LinkDown { link, .. } => trace_number("link_down", *link),
            Message::ProcessExited { node } => trace_number("process_ended", node.0),
            Message::Removed => trace_number("removed", 0),
            Message::Rejected(_) => trace_number("unheard", 0),
            Message::JoinRequest { body, .. } => trace_body("guest_asks", body),
            Message::JoinResponse { body, .. } => trace_body("guest_answer", body),
            Message::HttpRequest { request, .. } => trace_body("call", request.path.as_bytes()),
            Message::HttpResponse { response, .. } => trace_body("answered", response.as_ref().map_or(&[][..], |response| &response.body)),
            Message::Open { socket } => trace_number("open", *socket),
            Message::Opened { socket, .. } => trace_number("opened", *socket),
            Message::ClientFrame { text, .. } => trace_body("say", text.as_bytes()),
            Message::ToClient { event: SocketEvent::Text(text), .. } => trace_body("hear", text.as_bytes()),
            Message::ToClient { socket, .. } => trace_number("ended", *socket),
            Message::ClientGone { socket, .. } => trace_number("hang", *socket),
            Message::WebhookRequest { outgoing, .. } => trace_body("hook", &outgoing.body),
            Message::WebhookResponse { id, .. } => trace_number("hook_answer", *id),
            Message::Stop => trace_number("stop", 0),
        }
    }
}

struct Scheduled {
    due_us: u64,
    number: u64,
    to: Address,
    message: Message,
}

impl PartialEq for Scheduled {
    fn eq(&self, other: &Self) -> bool {
        self.number == other.number
    }
}

impl Eq for Scheduled {}

impl PartialOrd for Scheduled {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Scheduled {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        (self.due_us, self.number).cmp(&(other.due_us, other.number))
    }
}

/// The messages in flight, ordered by arrival time and then by send order.
#[derive(Default)]
pub struct MessageQueue {
    in_flight: BinaryHeap<Reverse<Scheduled>>,
    next_number: u64,
}

impl MessageQueue {
    /// Schedules a message to arrive at `due_us`.
    pub fn send(&mut self, to: Address, due_us: u64, message: Message) {
        self.next_number += 1;
        self.in_flight.push(Reverse(Scheduled { due_us, number: self.next_number, to, message }));
    }

    /// Removes and returns the next message that is due by `by_us`.
    pub fn next_due(&mut self, by_us: u64) -> Option<(Address, Message)> {
        self.in_flight.peek().filter(|Reverse(next)| next.due_us <= by_us)?;
        let Reverse(scheduled) = self.in_flight.pop()?;
        trace::enter(scheduled.due_us, "mail");
        scheduled.message.trace(scheduled.to);
        Some((scheduled.to, scheduled.message))
    }
}
