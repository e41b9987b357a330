//! What an edge and an owner say to each other about one connection. The edge holds the socket, and knows what it wrote to it; the owner's user actor holds the truth. On
//! one node they call each other; between nodes, this goes over a link, a message a frame.
//!
//! Every attach of a connection has its own attempt number, counted by the edge: what an owner says to an earlier attempt means nothing.

use serde::{Deserialize, Serialize};

use crate::ledger::Command;
use crate::ledger::campaign::tags::Tags;
use crate::ledger::model::command::{Ack, Attach, By, Departure, Key, Visibility};
use crate::ledger::model::effect::Action;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{ConnectionId, DeviceId, EngagementId, ShardId, UserId};
use crate::ledger::model::reply::AckReply;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::version::Version;
use crate::ledger::model::window::Window;

/// Which attach of a connection is meant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    pub connection: ConnectionId,
    pub number: u32,
}

/// What a device says after its hello.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DeviceMessage {
    /// Wants an answer with this number, which the edge counts up over a connection.
    Ack {
        ack: Ack,
        number: u64,
    },
    /// The same.
    Dismiss {
        key: Key,
        number: u64,
    },
    Visible(Visibility),
    Seen(EngagementId),
    /// A dismiss with what the person said to it.
    DismissWithData {
        key: Key,
        data: Payload,
        number: u64,
    },
}

impl DeviceMessage {
    /// A dismiss, not numbered yet.
    #[must_use]
    pub fn dismiss(key: Key, data: Option<Payload>) -> DeviceMessage {
        match data {
            Some(data) => DeviceMessage::DismissWithData { key, data, number: 0 },
            None => DeviceMessage::Dismiss { key, number: 0 },
        }
    }

    /// Its number; none of what wants no answer.
    #[must_use]
    pub fn number(&self) -> Option<u64> {
        match self {
            DeviceMessage::Ack { number, .. } | DeviceMessage::Dismiss { number, .. } | DeviceMessage::DismissWithData { number, .. } => {
                Some(*number)
            }
            DeviceMessage::Visible(_) | DeviceMessage::Seen(_) => None,
        }
    }

    /// Sets its number, where it has one.
    pub fn set_number(&mut self, new: u64) {
        if let DeviceMessage::Ack { number, .. } | DeviceMessage::Dismiss { number, .. } | DeviceMessage::DismissWithData { number, .. } =
            self
        {
            *number = new;
        }
    }

    /// The delivery that is acked or dismissed.
    #[must_use]
    pub fn key(&self) -> Option<Key> {
        match self {
            DeviceMessage::Ack { ack, .. } => Some(Key { id: ack.id.clone(), window: ack.window }),
            DeviceMessage::Dismiss { key, .. } | DeviceMessage::DismissWithData { key, .. } => Some(key.clone()),
            DeviceMessage::Visible(_) | DeviceMessage::Seen(_) => None,
        }
    }

    /// What an ack or a dismiss is for the ledger; none of what wants no answer.
    #[must_use]
    pub fn command(self, user: UserId, by: By) -> Option<Command> {
        Some(match self {
            DeviceMessage::Ack { ack, .. } => Command::Ack { user, by, ack },
            DeviceMessage::Dismiss { key: Key { id, window }, .. } => Command::Dismiss { user, by, id, window },
            DeviceMessage::DismissWithData { key, data, .. } => Command::DismissWithData { user, by, key, data },
            DeviceMessage::Visible(_) | DeviceMessage::Seen(_) => return None,
        })
    }

    /// How long its data is.
    #[must_use]
    pub fn data_bytes(&self) -> usize {
        match self {
            DeviceMessage::Ack { ack, .. } => ack.data.as_ref().map_or(0, |data| data.0.len()),
            DeviceMessage::DismissWithData { data, .. } => data.0.len(),
            DeviceMessage::Dismiss { .. } | DeviceMessage::Visible(_) | DeviceMessage::Seen(_) => 0,
        }
    }
}

/// From an edge to an owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ToOwner {
    /// A connection wants to be attached. What was said and is not answered yet comes along: behind a first hello, before a later attach, so that acks come first (G9).
    Attach { user: UserId, attempt: Attempt, attach: Box<Attach>, said: Vec<DeviceMessage> },
    /// A connected device said these things, in this order.
    Said { user: UserId, attempt: Attempt, said: Vec<DeviceMessage> },
    /// A connection ended. Names its device, because the owner may have let go of this connection before, and the ledger not.
    Gone { user: UserId, device: DeviceId, attempt: Attempt, departure: Departure },
    /// A device said these things without its connection; none of them wants an answer.
    Posted { user: UserId, device: DeviceId, said: Vec<DeviceMessage> },
    /// A device brought a new token without its connection: its connection, if it has one, is good until then. Of a node that can't say more of the token.
    Renew { user: UserId, device: DeviceId, expires_at_ms: u64 },
    /// The same, with all that the token says.
    NewToken { user: UserId, device: DeviceId, token: NewToken },
}

/// What a newer token says of a person who has a connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewToken {
    pub expires_at_ms: u64,
    pub tags: Tags,
    /// When it was made, in seconds since the epoch; 0: it does not say.
    pub issued_at: u64,
}

impl ToOwner {
    /// The user whom it concerns.
    #[must_use]
    pub fn user(&self) -> &UserId {
        match self {
            ToOwner::Attach { user, .. }
            | ToOwner::Said { user, .. }
            | ToOwner::Gone { user, .. }
            | ToOwner::Posted { user, .. }
            | ToOwner::Renew { user, .. }
            | ToOwner::NewToken { user, .. } => user,
        }
    }
}

impl ToOwner {
    /// The same, as far as this version understands it: of a new token there is only its end, and the released version gets a dismiss without its data.
    #[must_use]
    pub fn for_version(mut self, version: Version) -> ToOwner {
        if version >= Version::FOURTH {
            return self;
        }
        if let ToOwner::NewToken { user, device, token } = self {
            return ToOwner::Renew { user, device, expires_at_ms: token.expires_at_ms };
        }
        if version > Version::RELEASED {
            return self;
        }
        if let ToOwner::Attach { user, attempt, attach, said } = self {
            self = ToOwner::Attach { user, attempt, attach: Box::new(attach.as_released()), said };
        }
        if let ToOwner::Attach { said, .. } | ToOwner::Said { said, .. } | ToOwner::Posted { said, .. } = &mut self {
            for said in said {
                if let DeviceMessage::DismissWithData { key, number, .. } = said {
                    *said = DeviceMessage::Dismiss { key: key.clone(), number: *number };
                }
            }
        }
        self
    }

    /// The same, so much later than it was said.
    #[must_use]
    pub fn after(mut self, span: Millis) -> ToOwner {
        if let ToOwner::Attach { attach, .. } = &mut self {
            attach.waited = Millis(attach.waited.0.saturating_add(span.0));
        }
        self
    }
}

/// From an owner to an edge: all that one answer of the ledger, or one event, has to say to one connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ToEdge {
    pub attempt: Attempt,
    pub shard: ShardId,
    /// The term in which the owner leads. What comes from an older one than is known is dropped.
    pub term: u64,
    /// In the order in which they are to be told.
    pub items: Vec<Item>,
}

/// One thing to tell a connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Item {
    /// The first hello was taken. `acks` answers its acks, in their order.
    Welcome { window: Window, at: LedgerTime, acks: Vec<AckReply> },
    /// A later attach was taken: what is missing on the connection follows.
    Resumed,
    /// The attach was turned down; the connection ends.
    Refused { why: AttachRefused, acks: Vec<AckReply> },
    /// The owner is not, or is no more, in a state to serve this attempt: the edge attaches anew, in a while or to another owner.
    NotNow,
    /// The answer to an ack or a dismiss.
    Answer { number: u64, reply: AckReply },
    /// An ack or a dismiss that was not taken: too much waits for this user.
    NotTaken { number: u64 },
    /// The device acked or dismissed this without its connection, and was answered there: nothing is told, but the edge's books must have it.
    Noted { key: Key, step: u32, hold: Hold },
    /// An effect.
    Do(Action),
    /// A fire-and-forget engagement.
    Notice { id: EngagementId, payload: Payload, at: LedgerTime },
    /// The device brought a new token elsewhere; it is good until then.
    Renew { expires_at_ms: u64 },
    /// The same, with all that the token says.
    NewToken(NewToken),
    /// The device said elsewhere whether it can be seen. The owner tells the ledger.
    Visible(Visibility),
}

/// Whether a device still holds what it acked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Hold {
    Kept,
    /// It is settled, or put off.
    Over,
}

/// Why an attach was turned down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AttachRefused {
    /// The user has as many devices as one may.
    TooManyDevices,
    /// The shard holds as much as it may.
    Full,
    /// A later connection of the device has taken its place.
    Replaced,
    /// Too much waits for this user.
    Overloaded,
    /// The device has connected anew since this connection said hello, as far as times tell: a client that is there may come again.
    Late,
    /// The person has signed out since the token was made.
    SignedOut,
    /// The person goes by another id. The acks were taken for that one.
    Merged,
}

// Type names of version 0.1.0.
#[doc(hidden)]
pub use self::DeviceMessage as Said;
