//! The messages that a user actor receives, the commands it proposes, and the recipients of their results.

use actix::Message;
use std::sync::Arc;
use tokio::sync::oneshot;

use super::edge_sender::EdgeSender;
use super::mailbox::Mailbox;
use crate::interfaces::ProposeError;
use crate::interfaces::calls::CallError;
use crate::interfaces::peers::NodeId;
use crate::ledger::model::command::{Attach, Departure, Visibility};
use crate::ledger::model::effect::{Action, Effect};
use crate::ledger::model::engagement::{Payload, Targets};
use crate::ledger::model::ids::{ConnectionId, DeviceId, EngagementId};
use crate::ledger::{Applied, Command};
use crate::session::messages::{Attempt, DeviceMessage, Item, LinkRevocation};

/// A message to a user's actor.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub enum ToUser {
    /// An edge asks to attach a connection.
    Attach(Box<AttachRequest>),
    /// Messages from one frame of a connected device.
    Messages { attempt: Attempt, messages: Vec<DeviceMessage> },
    /// A connection ended.
    Gone { device: DeviceId, attempt: Attempt, departure: Departure },
    /// A command from a caller.
    Call(Box<Call>),
    /// The result of a proposed command.
    Result(Box<CommandResult>),
    /// Effects that no command of this actor caused.
    Effects(Vec<Effect>),
    /// A fire-and-forget engagement.
    Notice(Box<Notice>),
    /// Messages that a device posted outside its connection.
    Posted { device: DeviceId, messages: Vec<DeviceMessage> },
    /// A device posted a new token. `item` is forwarded to its connection.
    Renew { device: DeviceId, item: Item },
    /// This node no longer owns the shard.
    Disowned,
    /// The link to a node broke. That node's connections start their lease.
    EdgeLost(NodeId),
    /// An ID that was merged into this user was signed out or erased.
    RevokeLinks(Box<LinkRevocation>),
    /// Commands from one caller. If a full queue rejects one of them, the later ones are rejected too.
    Calls(Vec<Call>),
}

/// A request to attach a connection.
pub struct AttachRequest {
    /// The node that holds the socket.
    pub node: NodeId,
    pub sender: Arc<dyn EdgeSender>,
    /// The term in which this node owned the shard when the request arrived.
    pub term: u64,
    pub attempt: u32,
    pub attach: Attach,
    /// The messages that the device sent and that still await a response.
    pub messages: Vec<DeviceMessage>,
}

impl std::fmt::Debug for AttachRequest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "AttachRequest({} {})", self.attach.connection, self.attempt)
    }
}

/// A command whose caller waits for the result.
#[derive(Debug)]
pub struct Call {
    pub command: Command,
    pub responder: oneshot::Sender<Result<Applied, CallError>>,
}

/// A notice to send.
#[derive(Debug)]
pub struct Notice {
    pub id: EngagementId,
    pub payload: Payload,
    pub targets: Targets,
    /// Receives the number of devices that the notice was sent to.
    pub responder: oneshot::Sender<Result<u32, CallError>>,
}

/// A command waiting to be proposed.
#[derive(Debug)]
pub(crate) struct QueuedCommand {
    pub command: Command,
    /// The recipient of the result.
    pub reply_to: ReplyTo,
}

/// The result of a proposed command.
#[derive(Debug)]
pub struct CommandResult {
    /// The actor's ownership epoch when the command was proposed. It counts how often the node has lost the shard.
    pub epoch: u32,
    /// The recipient of the result.
    pub reply_to: ReplyTo,
    pub result: Result<Applied, ProposeError>,
}

/// The recipient of a command's result.
#[derive(Debug)]
pub enum ReplyTo {
    Attach {
        attempt: Attempt,
        /// The response to send if the ledger accepts the attach.
        response: AttachResponse,
    },
    /// A connected device that waits for the response to message `number`.
    Device {
        attempt: Attempt,
        device: DeviceId,
        number: u64,
    },
    Call {
        device: Option<PostingDevice>,
        responder: oneshot::Sender<Result<Applied, CallError>>,
    },
    /// A connection that ended. Retried until the ledger has recorded it.
    Gone {
        device: DeviceId,
        connection: ConnectionId,
        departure: Departure,
        tries: u32,
    },
    /// A visibility change. Retried until the ledger has the latest value.
    Visible {
        connection: ConnectionId,
        visibility: Visibility,
        tries: u32,
    },
    Nobody,
    /// A connected device that waits for the response to a request for a campaign.
    Request(CampaignRequest),
    /// A use. If it fails, the connection re-attaches, which reports the use again.
    Used(Attempt),
}

/// A connection's request for a campaign. Retried while the ledger waits for a merge.
#[derive(Debug)]
pub struct CampaignRequest {
    pub attempt: Attempt,
    pub number: u64,
    pub id: EngagementId,
    pub tries: u32,
}

/// The response that an edge gets for an accepted attach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AttachResponse {
    Welcome,
    Resumed,
}

/// A device that posted an ack or dismiss outside its connection.
#[derive(Debug)]
pub struct PostingDevice {
    pub device: DeviceId,
    pub is_dismiss: bool,
}

/// Ensures that the actor gets exactly one result per command. If dropped early, it reports [`ProposeError::Unknown`].
pub(crate) struct ReplyGuard {
    mailbox: Arc<Mailbox>,
    epoch: u32,
    reply_to: Option<ReplyTo>,
}

impl ReplyGuard {
    /// Creates the guard for a command that is about to be proposed. `epoch` becomes [`CommandResult::epoch`].
    pub fn new(mailbox: Arc<Mailbox>, epoch: u32, reply_to: ReplyTo) -> ReplyGuard {
        ReplyGuard { mailbox, epoch, reply_to: Some(reply_to) }
    }

    /// Sends the result to the actor. May be called on any thread.
    pub fn done(mut self, result: Result<Applied, ProposeError>) {
        self.report(result);
    }

    fn report(&mut self, result: Result<Applied, ProposeError>) {
        if let Some(reply_to) = self.reply_to.take() {
            if matches!((&reply_to, &result), (ReplyTo::Call { .. }, Err(ProposeError::Unavailable))) {
                self.mailbox.record_rejected_call();
            }
            self.mailbox.send(ToUser::Result(Box::new(CommandResult { epoch: self.epoch, reply_to, result })));
        }
    }
}

impl Drop for ReplyGuard {
    fn drop(&mut self) {
        self.report(Err(ProposeError::Unknown));
    }
}

/// The items that one actor step sends, grouped by connection.
#[derive(Debug, Default)]
pub(crate) struct StepOutput {
    /// One part per affected connection.
    pub parts: Vec<ConnectionItems>,
}

/// The items for one connection.
#[derive(Debug)]
pub(crate) struct ConnectionItems {
    pub connection: ConnectionId,
    pub items: Vec<Item>,
}

impl ConnectionItems {
    /// Whether the last item detaches the connection.
    pub fn is_end(&self) -> bool {
        self.items.last().is_some_and(is_end)
    }
}

impl StepOutput {
    /// Adds an item, unless an earlier item already detaches the connection.
    pub fn send(&mut self, connection: ConnectionId, item: Item) {
        match self.parts.iter_mut().find(|part| part.connection == connection) {
            Some(part) if part.is_end() => {}
            Some(part) => part.items.push(item),
            None => {
                // Most steps have one part with one item.
                self.parts.reserve_exact(1);
                self.parts.push(ConnectionItems { connection, items: vec![item] });
            }
        }
    }
}

fn is_end(item: &Item) -> bool {
    matches!(item, Item::Refused { .. } | Item::NotNow | Item::FollowMerge(_) | Item::Do(Action::Close(_)))
}
