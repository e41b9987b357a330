//! What the ledger answers to the one who asked. A reply is sent before the effects of its command.

use serde::{Deserialize, Serialize};
use std::sync::Arc;

use super::command::Command;
use super::effect::Effect;
use super::ids::{EngagementId, UserId, WindowId};
use super::time::LedgerTime;
use super::window::Window;
use crate::ledger::campaign::CampaignReply;
use crate::ledger::merge::Part;
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::storage::notes::NoteReply;

/// All that came of one command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Applied {
    /// Ledger time of the command.
    pub at: LedgerTime,
    pub reply: Reply,
    /// In the order in which they are to be carried out.
    pub effects: Vec<Effect>,
}

/// One variant for each kind of question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    Publish(PublishReply),
    Attach(AttachReply),
    Ack(AckReply),
    /// `None`: the ledger knows no such delivery.
    Withdraw(Option<EndState>),
    Done,
    /// There are as many of these as may be.
    Full,
    Note(NoteReply),
    Campaign(CampaignReply),
    List(ListReply),
    Merge(MergeReply),
    /// The person goes by another id: this is the command for that one. An id that was merged is asked no more.
    Merged(Box<Command>),
    /// It can't be said yet, since the person is just taking in another id. Nothing was done.
    NotYet,
}

/// What became of a step of a merge.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MergeReply {
    /// So much was taken.
    Taken(u32),
    /// What is to be taken next.
    Part(Arc<Part>),
    Done,
    /// It goes by this id.
    Into(UserId),
    /// It is taking in others itself, or is being forgotten.
    Busy,
    /// The person has had as many ids as one may, or the shard is full.
    Full,
    /// There is no such merge: it is over, or the person was forgotten.
    Unknown,
}

/// What became of naming a person for a campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ListReply {
    Listed,
    /// The person was named before.
    Duplicate,
    /// There is no such campaign.
    Unknown,
    /// It has ended.
    Ended,
    /// It is for others than those who are named.
    NotByName,
    /// The person, or the shard, has as much as may be.
    Full,
}

/// What became of a publish.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PublishReply {
    /// It is the first of its key.
    Queued { window: WindowId, state: State, closes_at: LedgerTime },
    /// The key is known; nothing changed. `window` is the first one's.
    Duplicate { window: WindowId, state: State, step: u32, closes_at: LedgerTime },
    /// The key is known, with other content; the first stays.
    Different { window: WindowId, state: State },
    /// Some bound is reached.
    Full(Bound),
    /// The payload of the open delivery is this one from now on.
    Updated { window: WindowId, state: State, step: u32, closes_at: LedgerTime },
}

/// Which bound was reached, by the name of its configuration key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Bound {
    /// `buffer.max_deliveries`
    BufferDeliveries,
    /// `buffer.max_bytes`
    BufferBytes,
    /// `limits.records_per_user`
    Records,
    /// `limits.ledger_bytes_per_shard`
    Ledger,
}

/// What became of a hello.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AttachReply {
    /// The device is attached. `acks` answers the hello's, in their order.
    Attached { window: Window, acks: Vec<AckReply> },
    /// `limits.connections_per_user` is reached; `acks` were taken all the same.
    TooManyDevices { acks: Vec<AckReply> },
    /// `limits.ledger_bytes_per_shard` is reached.
    Full,
    /// An edge reported a connection again, and a later one of the device has taken its place.
    Replaced,
    /// The device has connected anew since this connection said hello.
    Late,
    /// The person has signed out since the token was made.
    SignedOut,
}

/// What became of an ack or a dismiss.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AckReply {
    /// It is recorded, or was before.
    Confirm(Confirm),
    /// The ledger knows no such delivery.
    Unknown { id: EngagementId, window: WindowId },
    /// Steps go from 0 to `steps`.
    OutOfRange { id: EngagementId, window: WindowId, steps: u8 },
    /// The person has signed out since the token was made.
    SignedOut { id: EngagementId, window: WindowId },
}

impl AckReply {
    /// The same, about the window that was asked for.
    pub(crate) fn about(mut self, asked: WindowId) -> AckReply {
        match &mut self {
            AckReply::Confirm(Confirm { window, .. })
            | AckReply::Unknown { window, .. }
            | AckReply::OutOfRange { window, .. }
            | AckReply::SignedOut { window, .. } => *window = asked,
        }
        self
    }
}

/// The server's word that the ack is recorded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Confirm {
    pub id: EngagementId,
    pub window: WindowId,
    pub step: u32,
    pub steps: u8,
    pub state: State,
    /// Whether this device's ack settled it.
    pub yours: bool,
    pub at: LedgerTime,
}

/// In which state a delivery ended, or ended before.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndState {
    pub state: State,
    pub reason: Option<Reason>,
    pub step: u32,
}

/// The states of a delivery, in the order in which they are passed (CONTRACT §4).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Queued,
    Offered,
    Shown,
    InProgress,
    Completed,
    Dismissed,
    Expired,
    Withdrawn,
    Dropped,
}

impl State {
    /// Whether it is final.
    #[must_use]
    pub fn is_settled(self) -> bool {
        self >= State::Completed
    }
}
