//! Commands that the ledger applies. They are safe to retry, except that a repeated `Notice`, `Test` or `StartPicker`
//! runs again.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::engagement::{Engagement, Payload};
use super::extensible::impl_extensible;
use super::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, NoteName, ReaderName, UserId, VariantId, WindowId};
use super::limits::Settings;
use super::time::{LedgerTime, Millis};
use crate::ledger::audit::AuditEntry;
use crate::ledger::campaign::team::TeamSettings;
use crate::ledger::campaign::{Campaign, Change};
use crate::ledger::features::writes::Identify;
use crate::ledger::merge::MergeStep;
use crate::ledger::outcomes::outcome::NoticeOutcome;
use crate::ledger::responses::deletion::{Deletion, Expiry};
use crate::ledger::targeting::attributes::AttributePatch;
use crate::ledger::targeting::device::DeviceContext;
use crate::ledger::targeting::recorded::RecordedValues;
use crate::ledger::targeting::tags::Tags;
use crate::ledger::targeting::trigger::Track;

/// An input to the ledger. A command with a `user` field changes only that user.
///
/// The first five variants carry an ordinary delivery, so read those first. A variant's position is its number in the
/// log, so new ones go at the end, even if they extend an earlier one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    // Delivery.
    /// Publishes an engagement to a user. Returns [`super::reply::Reply::Publish`].
    Publish { user: UserId, engagement: Arc<Engagement> },
    /// Attaches a device after its hello. Returns [`super::reply::Reply::Attach`].
    Attach { user: UserId, attach: Attach },
    /// Reports that a connection ended. Returns [`super::reply::Reply::Done`].
    Detach { user: UserId, device: DeviceId, connection: ConnectionId, departure: Departure },
    /// Reports that a device became visible or hidden. Returns [`super::reply::Reply::Done`].
    Visible { user: UserId, device: DeviceId, connection: ConnectionId, visibility: Visibility },
    /// Acks a step of a delivery, or dismisses it. Returns [`super::reply::Reply::Ack`].
    Ack { user: UserId, by: By, ack: Ack },

    // Other changes to one user.
    /// A dismiss in the form that rule versions before 8 decode. Returns [`super::reply::Reply::Ack`].
    Dismiss { user: UserId, by: By, id: EngagementId, window: WindowId },
    /// Withdraws an engagement. Returns [`super::reply::Reply::Withdraw`].
    Withdraw { user: UserId, id: EngagementId },
    /// Erases a user. Returns [`super::reply::Reply::Done`].
    Forget { user: UserId },
    /// Appends the outcome of a fire-and-forget notice to the outcome feed. Returns [`super::reply::Reply::Done`].
    Notice { user: UserId, id: EngagementId, device: Option<DeviceId>, outcome: NoticeOutcome },

    // Time, leadership and upgrades.
    /// Runs timed work for at most [`crate::ledger::apply::advance::ADVANCE_USERS_MAX`] users. Returns
    /// [`super::reply::Reply::Done`].
    Advance,
    /// A leader's first entry, created by [`Command::take_over`]. Installs the settings and gives every device a new
    /// lease in which to reattach. Existing leases restart too, because they were based on another leader's clock.
    ///
    /// `edges` is always empty. It remains because rule version 1 decodes it.
    Takeover { settings: Settings, edges: Vec<EdgeId> },
    /// Restarts running leases after the leader's clock jumped ahead, so that the jump does not expire them. Returns
    /// [`super::reply::Reply::Done`].
    RenewLeases,
    /// Raises the rule version to the one in `settings`. Returns [`super::reply::Reply::Done`].
    Upgrade { settings: Settings },

    // Answers, readers, resets and notes.
    /// A `Dismiss` that includes the user's answers. Returns [`super::reply::Reply::Ack`].
    DismissWithData { user: UserId, by: By, key: Key, data: Payload },
    /// Stores a named reader's position in this shard's outcomes, or deletes the reader if `after` is `None`. Returns
    /// [`super::reply::Reply::Done`], or `Full` if there are too many readers.
    Reader { name: ReaderName, after: Option<u64> },
    /// Allows an engagement to be delivered to the user again. Returns [`super::reply::Reply::Done`].
    Reset { user: UserId, id: EngagementId },
    /// Writes or deletes a note if its revision is still `seen`. Returns [`super::reply::Reply::Note`].
    Note { name: NoteName, seen: u64, text: Option<Payload> },

    // Campaigns.
    /// Changes a campaign on the shard that decides campaign changes. Returns [`super::reply::Reply::Campaign`].
    ChangeCampaign { id: EngagementId, change: Change },
    /// Copies a changed campaign to one of the other shards. Returns [`super::reply::Reply::Done`].
    #[serde(rename = "BringCampaign")]
    CopyCampaign(Arc<Campaign>),
    /// Removes a campaign that was withdrawn long ago, if it still has this number. Returns
    /// [`super::reply::Reply::Done`].
    DropCampaign { id: EngagementId, number: u64 },
    /// Adds a user to a campaign's list. Returns [`super::reply::Reply::List`].
    List { user: UserId, campaign: EngagementId },

    // Sign-outs, merges, storage limits and deferrals.
    /// Rejects the user's tokens issued before `before`, in Unix seconds. Returns [`super::reply::Reply::Done`] or
    /// `Full`.
    SignOut { user: UserId, before: u64 },
    /// Applies one step of a merge to `user`. Returns [`super::reply::Reply::Merge`].
    Merge { user: UserId, other: UserId, step: MergeStep },
    /// Blocks or unblocks the campaigns that collect responses. The ledger cannot tell by itself, because the limit
    /// applies to all shards together. Returns [`super::reply::Reply::Done`].
    ResponseStore { is_full: bool },
    /// Defers a delivery that the device holds, or asks to resume it. Returns [`super::reply::Reply::Done`].
    Defer { user: UserId, device: DeviceId, connection: ConnectionId, defer: Defer },

    // Targeting, and tools for the team.
    /// Changes the user's stored attributes. Returns [`super::reply::Reply::Attributes`].
    SetAttributes { user: UserId, patch: AttributePatch },
    /// Counts an event towards the triggers that it matches. Returns [`super::reply::Reply::Track`].
    Track { user: UserId, track: Track },
    /// Shows a campaign to the user as a test. Returns [`super::reply::Reply::Test`].
    Test { user: UserId, campaign: EngagementId },
    /// Appends an entry to the audit log. Returns [`super::reply::Reply::Done`].
    Audit(Box<AuditEntry>),
    /// Applies the traits that an analytics SDK sent. Returns [`super::reply::Reply::Attributes`].
    Identify { user: UserId, identify: Identify },
    /// Sends the element picker to the user. Returns [`super::reply::Reply::Picker`] or `Full`.
    StartPicker { user: UserId },
    /// Withdraws the user's element picker if it is open. Returns [`super::reply::Reply::Picker`].
    WithdrawPicker { user: UserId },
    /// A `Test` of one variant, which must not be a control.
    TestVariant { user: UserId, campaign: EngagementId, variant: VariantId },
    /// Changes the team's settings on the shard that decides campaign changes, if they have an `expected` revision.
    /// Returns [`super::reply::Reply::TeamSettings`].
    SaveTeamSettings { settings: Arc<TeamSettings>, expected: Option<Vec<u64>> },
    /// Copies the team's settings to another shard. Returns [`super::reply::Reply::Done`].
    CopyTeamSettings(Arc<TeamSettings>),

    // Requests, visitors and results.
    /// Opens a campaign on the device that asks for it. Returns [`super::reply::Reply::Request`].
    Request { user: UserId, device: DeviceId, id: EngagementId },
    /// Like `ResponseStore`, for visitors only. Returns [`super::reply::Reply::Done`].
    VisitorResponses { is_blocked: bool },
    /// Deletes responses of this shard's users. With `expiry`, it also clears the data of some expired outcomes. Returns
    /// [`super::reply::Reply::Deleted`] or `NotYet`.
    DeleteResponses { deletions: Vec<Deletion>, expiry: Option<Expiry> },
    /// Stores or removes a completion from another tool. Returns [`super::reply::Reply::Import`] or `NotYet`.
    Import { user: UserId, campaign: EngagementId, change: ImportChange },
    /// A `Track` with the properties that campaigns record.
    TrackWithValues { user: UserId, track: Track, values: RecordedValues },

    // The device that the user used last.
    /// An `Attach` of a client that reports use. `idle` is the time since the user last used the device.
    AttachWithUse { user: UserId, attach: Attach, idle: Millis },
    /// Reports that the user used a device, which had this visibility. Returns [`super::reply::Reply::Done`].
    Used { user: UserId, device: DeviceId, connection: ConnectionId, visibility: Visibility },

    // Jobs that run out of order.
    /// A `Withdraw` that also makes a later publish a duplicate. Returns [`super::reply::Reply::Withdraw`], `Exceeded`
    /// or `NotYet`.
    WithdrawBeforePublish { user: UserId, id: EngagementId },

    // Lists.
    /// Removes a user from a campaign's list. Returns [`super::reply::Reply::List`] or `NotYet`.
    Unlist { user: UserId, campaign: EngagementId },

    // Accounts.
    /// An `Identify` of `account.*` attributes, which replace those of another account. Returns
    /// [`super::reply::Reply::Attributes`].
    Group { user: UserId, identify: Identify },
}

/// A change of a user's imported completion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImportChange {
    /// Without a time, that of an earlier import applies, or else that of the command.
    Mark(Option<LedgerTime>),
    Undo,
    /// A `Mark` that keeps a later time. A `Mark` that follows a merge becomes one, because a merge does the same.
    MarkUnlessLater(LedgerTime),
}

impl Command {
    /// Creates the first command of a new leader.
    #[must_use]
    pub fn take_over(settings: Settings) -> Command {
        Command::Takeover { settings, edges: Vec::new() }
    }
}

/// The contents of a hello.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Attach {
    /// The connecting device. Any earlier connection of this device is replaced.
    pub device: DeviceId,
    /// The connection that receives effects.
    pub connection: ConnectionId,
    pub visibility: Visibility,
    /// Maximum number of unsettled offers that the connection holds at a time, from 1 to 256.
    pub max_in_flight: u16,
    /// The acks and then the dismisses that the client has no confirm for. They are applied before any offer (G9).
    pub acks: Vec<Ack>,
    /// The deliveries that the client has on screen.
    pub open: Vec<Key>,
    /// Whether this is a new hello or the edge is reattaching an existing connection.
    pub greeting: Greeting,
    /// Time between the client's hello and this command. The ledger uses it to date the connection, because a delayed
    /// hello or a reattach must not appear newer than a connection that the device opened since.
    #[serde(default)]
    pub waited: Millis,
    /// The device's tags from the token.
    #[serde(default)]
    pub tags: Tags,
    /// The token's issue time in Unix seconds, or 0 if unknown.
    #[serde(default)]
    pub issued_at: u64,
    /// The payload revision that the client has for each key in `open`. Missing entries count as 0.
    #[serde(default)]
    pub revisions: Vec<u64>,
    #[serde(default)]
    pub context: DeviceContext,
    /// Whether the token is a visitor's.
    #[serde(default)]
    pub is_visitor: bool,
}
impl_extensible!(
    Attach,
    released: 7,
    first: &'de str,
    as_released: Attach::is_as_released,
    until 11: Attach::fits_11_fields,
    until 12: |attach| !attach.is_visitor
);

impl Attach {
    /// Creates a hello with the protocol's default for every optional field.
    #[must_use]
    pub fn new(device: DeviceId, connection: ConnectionId) -> Attach {
        Attach {
            device,
            connection,
            visibility: Visibility::Visible,
            max_in_flight: 16,
            acks: Vec::new(),
            open: Vec::new(),
            greeting: Greeting::Hello,
            waited: Millis(0),
            tags: Tags::default(),
            issued_at: 0,
            revisions: Vec::new(),
            context: DeviceContext::default(),
            is_visitor: false,
        }
    }

    fn fits_11_fields(&self) -> bool {
        self.context.is_default() && !self.is_visitor
    }

    /// Returns whether rule version 1 can represent all fields.
    fn is_as_released(&self) -> bool {
        self.waited == Millis(0) && self.tags.is_empty() && self.issued_at == 0 && self.revisions.is_empty() && self.fits_11_fields()
    }
}

/// The origin of an attach.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Greeting {
    /// The client sent a hello on a new connection.
    Hello,
    /// The edge reattaches an existing connection after an owner change or a link failure. The edge knows exactly what
    /// it wrote to the connection, so the ledger sends only what is missing.
    Again {
        /// The last session window sent to the connection.
        window: Option<WindowId>,
        /// The highest step sent to the connection, for each key in `open`.
        steps: Vec<u32>,
        /// Whether the connection has already received `CaughtUp`.
        is_caught_up: bool,
    },
}

/// Identifies a delivery, given the user and the device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key {
    pub id: EngagementId,
    pub window: WindowId,
}

/// The sender of an ack or dismiss.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct By {
    pub device: DeviceId,
    /// The connection that carried the message and receives the confirm. `None` if the message was posted over HTTP or
    /// included in a hello. If the device has reconnected since, the new connection must be notified of the change.
    pub connection: Option<ConnectionId>,
    /// The issue time of the sender's token in Unix seconds. 0 if unknown or if the message came on a connection.
    #[serde(default)]
    pub issued_at: u64,
}
impl_extensible!(By, released: 2, first: &'de str, as_released: |by| by.issued_at == 0);

impl By {
    /// Creates a sender for a message that did not arrive on the device's connection and gets its own response.
    #[must_use]
    pub fn posted(device: DeviceId) -> By {
        By { device, connection: None, issued_at: 0 }
    }
}

/// A device's report that a delivery was shown or dismissed, or that a step was finished.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Ack {
    pub id: EngagementId,
    pub window: WindowId,
    /// 0 means shown. `k` means that steps 1 to `k` are finished. The step of a dismiss only ranks its data.
    pub step: u32,
    /// JSON text that replaces the delivery's data. `None` leaves the data unchanged.
    pub data: Option<Payload>,
    /// The revision that was on screen, or 0 if the client did not report it.
    #[serde(default)]
    pub revision: u64,
    #[serde(default)]
    pub is_dismiss: bool,
}
impl_extensible!(Ack, released: 4, first: &'de str, as_released: Ack::is_as_released);

impl Ack {
    /// Creates an ack without a revision.
    #[must_use]
    pub fn new(id: EngagementId, window: WindowId, step: u32, data: Option<Payload>) -> Ack {
        Ack { id, window, step, data, revision: 0, is_dismiss: false }
    }

    /// Creates a dismiss without a step or a revision.
    #[must_use]
    pub fn dismiss(Key { id, window }: Key, data: Option<Payload>) -> Ack {
        Ack { is_dismiss: true, ..Ack::new(id, window, 0, data) }
    }

    #[must_use]
    pub fn key(&self) -> Key {
        Key { id: self.id.clone(), window: self.window }
    }

    pub(super) fn is_as_released(&self) -> bool {
        self.revision == 0 && !self.is_dismiss
    }
}

/// A holder's request to defer a delivery or to resume it. Repeating a request is harmless.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Defer {
    pub id: EngagementId,
    pub window: WindowId,
    /// `false` asks to resume.
    pub is_deferred: bool,
    /// Chosen by the client and echoed in the grant, so that a late grant is not mistaken for a newer one.
    pub request: u32,
    /// The step, starting at 1, whose target did not appear. 0 if the request reports none.
    #[serde(default)]
    pub missing_step: u8,
}
impl_extensible!(Defer, released: 4, first: &'de str, as_released: |defer| defer.missing_step == 0);

impl Defer {
    /// Creates a request to defer that reports no missing target.
    #[must_use]
    pub fn new(Key { id, window }: Key, request: u32) -> Defer {
        Defer { id, window, is_deferred: true, request, missing_step: 0 }
    }

    #[must_use]
    pub fn key(&self) -> Key {
        Key { id: self.id.clone(), window: self.window }
    }
}

/// Whether the user can see a device's app.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Visibility {
    Visible,
    Hidden,
    /// Hidden, and without a grace period, because the app gives up its deliveries.
    Released,
}

impl Visibility {
    /// Returns the visibility after a report of `next`. A release lasts until the device is visible again.
    pub(crate) fn followed_by(self, next: Visibility) -> Visibility {
        if self == Visibility::Released && next == Visibility::Hidden { self } else { next }
    }

    /// Turns a release into `Hidden`.
    pub(crate) fn without_release(self) -> Visibility {
        if self == Visibility::Released { Visibility::Hidden } else { self }
    }
}

/// How a connection ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Departure {
    /// The client closed the connection. The device's deliveries are released, after its grace period if it has one.
    Closed,
    /// The connection broke or the server closed it. The device keeps its deliveries until its lease expires.
    Lost,
    /// Like `Lost`, but without a grace period, because the client missed a probe.
    Unresponsive,
}
