//! Replies to commands. A reply is sent before the effects of its command.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::command::Command;
use super::effect::Effect;
use super::extensible::impl_extensible;
use super::ids::{EngagementId, UserId, WindowId};
use super::time::LedgerTime;
use super::window::Window;
use crate::ledger::campaign::CampaignReply;
use crate::ledger::campaign::team::TeamSettings;
use crate::ledger::features::picker::PickerView;
use crate::ledger::merge::Part;
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::responses::deletion::DeletionReply;
use crate::ledger::storage::notes::NoteReply;
use crate::ledger::targeting::attributes::Attributes;

/// The result of applying one command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Applied {
    /// Ledger time of the command.
    pub at: LedgerTime,
    pub reply: Reply,
    /// The effects, in execution order.
    pub effects: Vec<Effect>,
}

/// The reply to a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    Publish(PublishReply),
    Attach(AttachReply),
    Ack(AckReply),
    /// `None` if the delivery is unknown.
    Withdraw(Option<EndState>),
    Done,
    /// A limit was reached.
    Full,
    Note(NoteReply),
    Campaign(CampaignReply),
    List(ListReply),
    Merge(MergeReply),
    /// The user was merged into another ID. The caller should submit this command, which is addressed to that ID.
    Merged(Box<Command>),
    /// A merge is in progress, so the command had no effect. The caller should retry.
    NotYet,
    Attributes(AttributesReply),
    Track(TrackReply),
    Test(TestReply),
    /// `None` if the user has no picker.
    Picker(Option<PickerView>),
    /// The stored settings, or `None` if they did not have the expected revision.
    TeamSettings(Option<Arc<TeamSettings>>),
    Request(RequestReply),
    Deleted(DeletionReply),
    Import(ImportReply),
    /// The message or event is from before the user's erasure, and was skipped.
    Erased,
    /// A withdrawal before the publish could not be stored.
    Exceeded(ExceededLimit),
}

/// The result of changing an imported completion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImportReply {
    Changed,
    /// The change was already made, or the user has seen the campaign here.
    Unchanged,
    /// There is no such campaign.
    Unknown,
    Ended,
    Full,
    /// Like `Changed`, and the new time is before that of the import which it replaced. From rule version 13.
    Backdated,
}

/// The result of a user's request to open a campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RequestReply {
    /// The device has the delivery, or is offered it as soon as it can show it.
    Offered,
    /// The user has completed the campaign, and it does not repeat.
    Completed,
    Unavailable,
    /// The device has no attached connection. The caller should retry once it has one.
    NotAttached,
    /// Like `Unavailable`, for a visitor while the ledger or the response store has no capacity for visitors.
    Busy,
}

/// The result of changing a user's attributes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AttributesReply {
    /// The attributes after the change.
    Set(Attributes),
    /// The result would exceed the limits for one user.
    TooLarge,
    /// The ledger's [`crate::ledger::capacity::Capacity`] does not allow the growth.
    Full,
    /// An `identify` was applied, except for this many values that exceed the limits for one user.
    Identified { dropped_count: u32 },
}

/// The result of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrackReply {
    /// The event is counted, possibly by an earlier command, or no running campaign needs it.
    Done,
    /// The event was not tested against one of this shard's triggers. The caller should test it again and retry.
    Stale,
    /// The ledger's [`crate::ledger::capacity::Capacity`] does not allow the growth.
    Full,
    /// The user signed out after the token was issued.
    SignedOut,
}

/// The result of testing a campaign.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TestReply {
    /// The test is queued or offered.
    Started(State),
    /// There is no such campaign.
    Unknown,
    Full(ExceededLimit),
}

/// The result of a merge step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MergeReply {
    /// The number of items transferred so far.
    Taken(u32),
    /// The next items to transfer.
    Part(Arc<Part>),
    Done,
    /// The user was already merged into this ID.
    Into(UserId),
    /// The ID is the target of another merge in progress, or is being erased.
    Busy,
    /// The user has reached the limit on merged IDs, or the shard is full.
    Full,
    /// The merge does not exist. It has finished, or the user was erased.
    Unknown,
}

/// The result of adding a user to a campaign's list, or of removing one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ListReply {
    Listed,
    /// The user was already listed.
    Duplicate,
    /// There is no such campaign.
    Unknown,
    /// The campaign has ended.
    Ended,
    /// The campaign's audience is not `listed`.
    NotByName,
    /// The user is on too many lists, or the shard is full.
    Full,
    Removed,
    /// The user to remove was not on the list.
    NotListed,
}

/// The result of a publish.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PublishReply {
    /// The key is new and the engagement was accepted.
    Queued { window: WindowId, state: State, closes_at: LedgerTime },
    /// The key exists and nothing changed. `window` is that of the first publish.
    Duplicate { window: WindowId, state: State, step: u32, closes_at: LedgerTime },
    /// The key exists with different content. The first publish stays in effect.
    Different { window: WindowId, state: State },
    /// A limit was reached.
    Full(ExceededLimit),
    /// A higher revision replaced the content of the open delivery.
    Updated { window: WindowId, state: State, step: u32, closes_at: LedgerTime },
    /// The key is new, but `expires_at` has passed. Nothing was stored.
    Expired,
}

/// The limit that was reached. Each variant corresponds to a configuration key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExceededLimit {
    /// `buffer.max_deliveries`
    BufferDeliveries,
    /// `buffer.max_bytes`
    BufferBytes,
    /// `limits.records_per_user`
    Records,
    /// `limits.ledger_bytes_per_shard`
    Ledger,
}

/// The result of a hello.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AttachReply {
    /// The device is attached. `acks` has one reply for each ack in the hello, in order.
    Attached { window: Window, acks: Vec<AckReply> },
    /// `limits.connections_per_user` was reached. The acks were still applied.
    TooManyDevices { acks: Vec<AckReply> },
    /// `limits.ledger_bytes_per_shard` was reached.
    Full,
    /// The edge reattached a connection that a newer connection of the device has replaced.
    Replaced,
    /// The device opened another connection after this hello was sent.
    Late,
    /// The user signed out after the token was issued.
    SignedOut,
}

/// The result of an ack or dismiss.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AckReply {
    /// The ack is recorded, possibly by an earlier command.
    Confirm(Confirm),
    /// The delivery is unknown.
    Unknown { id: EngagementId, window: WindowId },
    /// The step is outside the range 0 to `steps`.
    OutOfRange { id: EngagementId, window: WindowId, steps: u8 },
    /// The user signed out after the token was issued.
    SignedOut { id: EngagementId, window: WindowId },
}

impl AckReply {
    /// Replaces the window ID with the one that the device used.
    pub(crate) fn about(mut self, requested: WindowId) -> AckReply {
        match &mut self {
            AckReply::Confirm(Confirm { window, .. })
            | AckReply::Unknown { window, .. }
            | AckReply::OutOfRange { window, .. }
            | AckReply::SignedOut { window, .. } => *window = requested,
        }
        self
    }
}

/// Confirmation that an ack is recorded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Confirm {
    pub id: EngagementId,
    pub window: WindowId,
    pub step: u32,
    pub steps: u8,
    pub state: State,
    /// Whether this device's ack settled the delivery.
    pub yours: bool,
    pub at: LedgerTime,
    /// Whether the delivery has the message's data. `None` for a message without data, and before rule version 8.
    #[serde(default)]
    pub stored: Option<bool>,
}
impl_extensible!(Confirm, released: 7, first: &'de str, as_released: |confirm| confirm.stored.is_none());

/// The final state of a delivery. It may have settled before the withdrawal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndState {
    pub state: State,
    pub reason: Option<Reason>,
    pub step: u32,
}

/// The states of a delivery, in lifecycle order. See `docs/reference/delivery-rules.md`.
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
    /// Returns whether the state is final.
    #[must_use]
    pub fn is_settled(self) -> bool {
        self >= State::Completed
    }

    /// Returns whether the user has settled the delivery.
    pub(crate) fn is_done(self) -> bool {
        matches!(self, State::Completed | State::Dismissed)
    }
}
