//! What a user's actor is told, and what it does about it: messages in, commands out, and for each command who asked.

use actix::Message;
use std::sync::Arc;
use tokio::sync::oneshot;

use super::edge_sender::EdgeSender;
use super::mailbox::Mailbox;
use crate::ledger::model::command::{Attach, Departure, Visibility};
use crate::ledger::model::effect::{Action, Effect};
use crate::ledger::model::engagement::{Payload, Targets};
use crate::ledger::model::ids::{ConnectionId, DeviceId, EngagementId};
use crate::ledger::{Applied, Command};
use crate::ports::ProposeError;
use crate::ports::calls::CallError;
use crate::ports::peers::NodeId;
use crate::ports::session::{Attempt, DeviceMessage, Item};

/// A message to a user's actor.
#[derive(Debug, Message)]
#[rtype(result = "()")]
pub enum ToUser {
    /// An edge asks to attach a connection.
    Attach(Box<AttachRequest>),
    /// A connected device said these things, in one frame.
    Said { attempt: Attempt, said: Vec<DeviceMessage> },
    /// A connection ended.
    Gone { device: DeviceId, attempt: Attempt, departure: Departure },
    /// A caller has a command for this user.
    Call(Box<Call>),
    /// The ledger answered.
    Decided(Box<Decided>),
    /// Effects that nobody here asked for.
    Effects(Vec<Effect>),
    /// A fire-and-forget engagement.
    Notice(Box<Notice>),
    /// A device said these things without its connection.
    Posted { device: DeviceId, said: Vec<DeviceMessage> },
    /// A device renewed its token without its connection, which is to be told this.
    Renew { device: DeviceId, item: Item },
    /// This node does not own the shard any more.
    Disowned,
    /// The link to this node broke: its connections are on a lease.
    EdgeLost(NodeId),
}

/// A connection that is to be attached.
pub struct AttachRequest {
    /// The node that holds it.
    pub node: NodeId,
    pub sender: Arc<dyn EdgeSender>,
    /// The term in which its shard was owned when it came.
    pub term: u64,
    /// Which attach of the connection it is.
    pub attempt: u32,
    pub attach: Attach,
    pub said: Vec<DeviceMessage>,
}

impl std::fmt::Debug for AttachRequest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "AttachRequest({} {})", self.attach.connection, self.attempt)
    }
}

/// A command of a caller who waits for the answer.
#[derive(Debug)]
pub struct Call {
    pub command: Command,
    pub answer: oneshot::Sender<Result<Applied, CallError>>,
}

/// A notice to send.
#[derive(Debug)]
pub struct Notice {
    pub id: EngagementId,
    pub payload: Payload,
    pub targets: Targets,
    /// To how many devices it was sent.
    pub answer: oneshot::Sender<Result<u32, CallError>>,
}

/// A command on its way to the ledger.
#[derive(Debug)]
pub struct Work {
    pub command: Command,
    pub asker: ReplyTo,
}

/// The ledger's answer to a command.
#[derive(Debug)]
pub struct Decided {
    /// In which reign over the shard it was proposed, as the actor counts them.
    pub reign: u32,
    pub asker: ReplyTo,
    pub result: Result<Applied, ProposeError>,
}

/// Who asked, and how to answer.
#[derive(Debug)]
pub enum ReplyTo {
    Attach {
        attempt: Attempt,
        word: AttachNotice,
    },
    /// A connected device that waits for the answer to what it numbered so.
    Device {
        attempt: Attempt,
        device: DeviceId,
        number: u64,
    },
    Call {
        device: Option<Poster>,
        answer: oneshot::Sender<Result<Applied, CallError>>,
    },
    /// A connection that ended: the ledger must be told, however long it takes.
    Gone {
        device: DeviceId,
        connection: ConnectionId,
        departure: Departure,
        tries: u32,
    },
    /// A device that shows or hides itself: the ledger must be told the last of it.
    Visible {
        connection: ConnectionId,
        visibility: Visibility,
        tries: u32,
    },
    Nobody,
}

/// What an edge is told when its attach was taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AttachNotice {
    Welcome,
    Resumed,
}

/// A device that acks or dismisses without its connection.
#[derive(Debug)]
pub struct Poster {
    pub device: DeviceId,
    pub is_dismiss: bool,
}

/// Brings one answer of the ledger back to the actor, whatever happens: dropped unanswered, the result is not known.
pub struct ReplyGuard {
    mailbox: Arc<Mailbox>,
    reign: u32,
    asker: Option<ReplyTo>,
}

impl ReplyGuard {
    /// For a command that is proposed now.
    pub fn new(mailbox: Arc<Mailbox>, reign: u32, asker: ReplyTo) -> ReplyGuard {
        ReplyGuard { mailbox, reign, asker: Some(asker) }
    }

    /// Hands the result on. Called on any thread.
    pub fn done(mut self, result: Result<Applied, ProposeError>) {
        self.report(result);
    }

    fn report(&mut self, result: Result<Applied, ProposeError>) {
        if let Some(asker) = self.asker.take() {
            self.mailbox.send(ToUser::Decided(Box::new(Decided { reign: self.reign, asker, result })));
        }
    }
}

impl Drop for ReplyGuard {
    fn drop(&mut self) {
        self.report(Err(ProposeError::Unknown));
    }
}

/// What is to be said.
#[derive(Debug, Default)]
pub struct Step {
    /// Few: one for each connection of a user that is concerned.
    pub parts: Vec<Part>,
}

/// What one connection is told.
#[derive(Debug)]
pub struct Part {
    pub connection: ConnectionId,
    pub items: Vec<Item>,
}

impl Part {
    /// Whether the connection ends by it.
    pub fn is_end(&self) -> bool {
        self.items.last().is_some_and(is_end)
    }
}

impl Step {
    /// Adds words; nothing follows an end.
    pub fn tell(&mut self, connection: ConnectionId, item: Item) {
        match self.parts.iter_mut().find(|part| part.connection == connection) {
            Some(part) if part.is_end() => {}
            Some(part) => part.items.push(item),
            None => {
                // Most steps have one part with one item.
                self.parts.reserve_exact(1);
                self.parts.push(Part { connection, items: vec![item] });
            }
        }
    }
}

fn is_end(item: &Item) -> bool {
    matches!(item, Item::Refused { .. } | Item::NotNow | Item::Do(Action::Close(_)))
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::{AttachNotice as AttachWord, ReplyGuard as Errand, ReplyTo as Asker};
