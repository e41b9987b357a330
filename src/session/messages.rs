//! Messages between an edge and an owner about one connection.
//!
//! The edge holds the socket and tracks what it has written. The owner's user actor is authoritative. On the same node
//! they call each other directly. Between nodes, each message is one frame on a link.
//!
//! The edge numbers each attach of a connection, and ignores messages for an earlier attempt.

use serde::{Deserialize, Serialize};

use crate::ledger::Command;
use crate::ledger::model::command::{Ack, Attach, By, Defer, Departure, Key, Visibility};
use crate::ledger::model::effect::Action;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{ConnectionId, DeviceId, EngagementId, ShardId, UserId};
use crate::ledger::model::reply::{AckReply, RequestReply};
use crate::ledger::model::retired::Retired;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::window::Window;
use crate::ledger::targeting::tags::Tags;

/// Identifies one attach of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    pub connection: ConnectionId,
    pub number: u32,
}

/// A message that a device sends after its hello.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeviceMessage {
    /// An ack or dismiss. Expects a response with the same `number`, which the edge increments per connection.
    Ack {
        ack: Ack,
        number: u64,
    },
    Dismiss(Retired),
    Visible(Visibility),
    Seen(EngagementId),
    DismissWithData(Retired),
    /// Not retried by the edge or the owner. The client repeats it until the grant arrives.
    Defer(Defer),
    /// A request for a campaign. Numbered like `Ack`.
    Request {
        id: EngagementId,
        number: u64,
    },
    /// The user has used the device.
    Used,
    /// The time since the user last used the device. Every attach of a client that reports use has it, and nothing else.
    Idle(Millis),
}

impl DeviceMessage {
    /// Creates a dismiss that is not numbered yet.
    #[must_use]
    pub fn dismiss(key: Key, data: Option<Payload>) -> DeviceMessage {
        DeviceMessage::Ack { ack: Ack::dismiss(key, data), number: 0 }
    }

    /// Returns the number of a message that expects a response.
    #[must_use]
    pub fn number(&self) -> Option<u64> {
        match self {
            DeviceMessage::Ack { number, .. } | DeviceMessage::Request { number, .. } => Some(*number),
            _ => None,
        }
    }

    /// Sets the number of a message that expects a response. Other messages are unchanged.
    pub(crate) fn set_number(&mut self, new: u64) {
        if let DeviceMessage::Ack { number, .. } | DeviceMessage::Request { number, .. } = self {
            *number = new;
        }
    }

    /// Whether this is a request for a campaign.
    pub(crate) fn is_request(&self) -> bool {
        matches!(self, DeviceMessage::Request { .. })
    }

    /// Returns the time of an `Idle` message.
    pub(crate) fn idle(&self) -> Option<Millis> {
        if let DeviceMessage::Idle(idle) = self { Some(*idle) } else { None }
    }

    /// Returns the delivery that is acked or dismissed.
    #[must_use]
    pub fn key(&self) -> Option<Key> {
        if let DeviceMessage::Ack { ack, .. } = self { Some(ack.key()) } else { None }
    }

    /// Converts an ack or dismiss into a ledger command. Returns `None` for other messages.
    #[must_use]
    pub fn command(self, user: UserId, by: By) -> Option<Command> {
        if let DeviceMessage::Ack { ack, .. } = self { Some(Command::Ack { user, by, ack }) } else { None }
    }

    /// Returns the length of the message's data.
    #[must_use]
    pub fn data_bytes(&self) -> usize {
        match self {
            DeviceMessage::Ack { ack, .. } => ack.data.as_ref().map_or(0, |data| data.0.len()),
            _ => 0,
        }
    }
}

/// From an edge to an owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ToOwner {
    /// Attaches a connection. `messages` holds its pending messages. They are applied after a first hello. On a re-attach,
    /// acks come first, so that they are committed before the ledger decides what to offer.
    Attach {
        user: UserId,
        attempt: Attempt,
        attach: Box<Attach>,
        messages: Vec<DeviceMessage>,
    },
    /// Messages from a connected device, in order.
    Messages {
        user: UserId,
        attempt: Attempt,
        messages: Vec<DeviceMessage>,
    },
    /// A connection ended. Includes the device, because the ledger may still have a connection that the actor has
    /// already dropped.
    Gone {
        user: UserId,
        device: DeviceId,
        attempt: Attempt,
        departure: Departure,
    },
    /// Messages that a device posted outside its connection. None of them expects a response.
    Posted {
        user: UserId,
        device: DeviceId,
        messages: Vec<DeviceMessage>,
    },
    Renew(Retired),
    /// A device posted a new token, which extends its connection, if any.
    NewToken {
        user: UserId,
        device: DeviceId,
        token: NewToken,
    },
    /// Passes a revocation to the connections of `user`'s links.
    RevokeLinks {
        user: UserId,
        revocation: LinkRevocation,
    },
}

/// The sign-out or erasure of a merged ID. Its ledger cannot close its links' connections, which have moved to the
/// merge target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkRevocation {
    pub merged_id: UserId,
    /// Links that were issued before this time, in Unix seconds, are revoked.
    pub before: u64,
}

/// The claims of a renewed token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewToken {
    pub expires_at_ms: u64,
    pub tags: Tags,
    /// The `iat` claim in seconds since the epoch, or 0 if absent.
    pub issued_at: u64,
}

impl ToOwner {
    #[must_use]
    pub fn user(&self) -> &UserId {
        match self {
            ToOwner::Attach { user, .. }
            | ToOwner::Messages { user, .. }
            | ToOwner::Gone { user, .. }
            | ToOwner::Posted { user, .. }
            | ToOwner::NewToken { user, .. }
            | ToOwner::RevokeLinks { user, .. } => user,
            ToOwner::Renew(retired) => match *retired {},
        }
    }

    /// Returns the device's messages.
    #[must_use]
    pub fn messages(&self) -> &[DeviceMessage] {
        match self {
            ToOwner::Attach { messages, .. } | ToOwner::Messages { messages, .. } | ToOwner::Posted { messages, .. } => messages,
            ToOwner::Gone { .. } | ToOwner::Renew(_) | ToOwner::NewToken { .. } | ToOwner::RevokeLinks { .. } => &[],
        }
    }

    /// Adds a transit delay to the age of an attach, and to its idle time.
    #[must_use]
    pub fn after(mut self, delay: Millis) -> ToOwner {
        if let ToOwner::Attach { attach, messages, .. } = &mut self {
            attach.waited = Millis(attach.waited.0.saturating_add(delay.0));
            for message in messages {
                if let DeviceMessage::Idle(idle) = message {
                    *idle = Millis(idle.0.saturating_add(delay.0));
                }
            }
        }
        self
    }
}

/// From an owner to an edge: everything that one ledger result or event produces for one connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ToEdge {
    pub attempt: Attempt,
    pub shard: ShardId,
    /// The owner's term. The edge drops messages from a term older than the newest it knows.
    pub term: u64,
    /// In delivery order.
    pub items: Vec<Item>,
}

/// One instruction or response for a connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Item {
    /// The hello was accepted. `acks` has one reply per ack and dismiss that the ledger received, in order.
    Welcome {
        window: Window,
        at: LedgerTime,
        acks: Vec<AckReply>,
    },
    /// A re-attach was accepted. The items that the connection missed follow.
    Resumed,
    /// The attach was rejected, and the connection ends.
    Refused {
        why: AttachRefused,
        acks: Vec<AckReply>,
    },
    /// The owner cannot serve this attempt. The edge re-attaches after a backoff or to another owner.
    NotNow,
    /// The response to an ack or dismiss.
    Answer {
        number: u64,
        reply: AckReply,
    },
    /// An ack, dismiss or request was rejected because the user's queue is full.
    NotTaken {
        number: u64,
    },
    /// The device posted an ack or dismiss outside its connection and already has the response. The edge only updates
    /// its record of held deliveries.
    Noted {
        key: Key,
        step: u32,
        hold: Hold,
    },
    /// A ledger effect.
    Do(Action),
    /// A fire-and-forget engagement.
    Notice {
        id: EngagementId,
        payload: Payload,
        at: LedgerTime,
    },
    Renew(Retired),
    /// The device posted a new token.
    NewToken(NewToken),
    /// The device posted a visibility change. The owner reports it to the ledger.
    Visible(Visibility),
    /// Nothing is waiting for this hello, so the client may be welcomed before its commit. A `Welcome` still follows.
    EarlyWelcome {
        window: Window,
        at: LedgerTime,
    },
    /// Another device could show this one's deliveries. If this one holds any, it must prove that it is still there.
    Probe,
    /// The response to a request for a campaign.
    Requested {
        number: u64,
        reply: RequestReply,
    },
    /// The ID of this link was merged into the given user. The edge attaches the connection to that user.
    FollowMerge(UserId),
    /// Closes the connection if its link is revoked.
    RevokeLink(LinkRevocation),
    /// The device posted a use. The owner reports it to the ledger.
    Used,
}

/// Whether a device still holds a delivery after its ack or dismiss.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Hold {
    Kept,
    /// The delivery is settled or snoozed.
    Over,
}

/// Why an attach was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AttachRefused {
    /// The user has reached the device limit.
    TooManyDevices,
    /// The shard has reached its size limit.
    Full,
    /// A newer connection of the device has replaced this one.
    Replaced,
    /// The user's queue is full.
    Overloaded,
    /// Timestamps suggest that the device has reconnected since this hello was sent. The client may retry.
    Late,
    /// The user signed out after the token was issued.
    SignedOut,
    /// The user was merged into another ID. The acks were applied to that ID.
    Merged,
}
