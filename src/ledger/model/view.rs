//! Read-only copies of ledger state, returned by status queries.

use serde::{Deserialize, Serialize};

use super::engagement::{Payload, Scope, Targets};
use super::extensible::impl_extensible;
use super::ids::{ConnectionId, DeviceId, EngagementId, NoteName, ReaderName, UserId, VariantId, WindowId};
use super::reply::State;
use super::time::LedgerTime;
use super::window::Window;
use crate::ledger::outcomes::log::OutcomeLog;
use crate::ledger::outcomes::outcome::{Outcome, Reason};
use crate::ledger::outcomes::readers::Reader;
use crate::ledger::storage::notes::Note;

/// A user, as returned by `GET /v1/users/{user}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserView {
    /// The session window, while one is open.
    pub window: Option<Window>,
    /// Devices that are attached or on a lease.
    pub devices: Vec<DeviceView>,
    /// The number of unsettled deliveries.
    pub buffered_count: u64,
    pub buffered_bytes: u64,
}

/// The extent of a shard's outcome log, with its readers and the shard's notes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedState {
    /// The sequence number before the oldest retained outcome.
    pub before_oldest: u64,
    pub last: u64,
    /// The number of outcomes ever appended.
    pub ever: u64,
    /// Approximate size of the retained outcomes.
    pub bytes: u64,
    pub bytes_max: u64,
    pub readers: Vec<(ReaderName, Reader)>,
    pub notes: Vec<(NoteName, Note)>,
}

impl FeedState {
    /// Returns the number of retained outcomes after `position`.
    #[must_use]
    pub(crate) fn kept_after(&self, position: u64) -> u64 {
        self.last.saturating_sub(position.max(self.before_oldest))
    }

    /// Looks up a reader by name.
    #[must_use]
    pub fn reader(&self, name: &ReaderName) -> Option<&Reader> {
        self.readers.iter().find(|(known, _)| known == name).map(|(_, reader)| reader)
    }
}

/// A merge in progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MergeView {
    pub into: UserId,
    pub from: UserId,
    /// The number of items transferred so far.
    pub taken: u32,
    /// Whether the user was erased during the merge. If so, `from` must be erased too.
    pub is_forgotten: bool,
}

/// A device of a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct DeviceView {
    pub device: DeviceId,
    pub connection: ConnectionId,
    pub visible: bool,
    pub connected_at: LedgerTime,
    /// When the lease expires, if the device lost its connection.
    pub lease_until: Option<LedgerTime>,
    /// Its token tags, as a JSON object. `None` if it has none, and before rule version 14.
    #[serde(default)]
    pub tags: Option<Payload>,
}
impl_extensible!(DeviceView, released: 5, first: &'de str, as_released: |device| device.tags.is_none());

/// A delivery, as returned by the HTTP API.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct DeliveryView {
    /// The position in the user's publish order. Also the cursor for listings.
    pub sequence: u64,
    pub id: EngagementId,
    pub window: WindowId,
    /// The device of a device-scoped delivery. `None` until a device connects.
    pub device: Option<DeviceId>,
    pub scope: Scope,
    pub state: State,
    pub reason: Option<Reason>,
    pub step: u32,
    pub steps: u8,
    /// `None` once the delivery is settled.
    pub open: Option<OpenView>,
    pub settled_at: Option<LedgerTime>,
    /// Why the delivery would not be offered now, even to a connected device.
    #[serde(default)]
    pub waits: Option<Waits>,
    /// The user's variant, if the campaign has variants.
    #[serde(default)]
    pub variant: Option<VariantId>,
}
impl_extensible!(
    DeliveryView,
    released: 11,
    first: u64,
    as_released: |view| view.waits.is_none() && view.variant.is_none(),
    until 12: |view| view.variant.is_none()
);

/// The reason that a delivery is held back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Waits {
    /// Its `not_before` time has not arrived.
    NotBefore(LedgerTime),
    /// It is snoozed until this time.
    Snooze(LedgerTime),
    /// Another engagement of its group was shown too recently.
    Spacing(LedgerTime),
    /// Another engagement of its group is on screen.
    Group,
    /// Every holder has deferred it: it waits for its page or for the app.
    App,
    /// The global cap is reached, until this time if it is known.
    Cap(Option<LedgerTime>),
}

/// Details of an unsettled delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenView {
    pub targets: Targets,
    pub priority: i8,
    pub data: Option<Payload>,
    pub offers: u32,
    /// The holders that have not deferred the delivery.
    pub holders: Vec<DeviceId>,
    pub published_at: LedgerTime,
    pub expires_at: LedgerTime,
    /// The earliest time of the next offer, set by `not_before` or a snooze.
    pub waits_until: Option<LedgerTime>,
}

/// All deliveries of one engagement ID, with their retained outcomes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EngagementView {
    /// One delivery, or one per device, in publish order.
    pub deliveries: Vec<DeliveryView>,
    /// Oldest first.
    pub timeline: Vec<Outcome>,
}

impl EngagementView {
    /// Builds the view. The timeline covers only `deliveries`, so outcomes from before an erase do not reappear.
    #[must_use]
    pub fn new(deliveries: Vec<DeliveryView>, outcomes: &OutcomeLog, user: &UserId, id: &EngagementId) -> EngagementView {
        let is_shown = |outcome: &Outcome| deliveries.iter().any(|delivery| outcome.window == Some(delivery.window));
        let timeline = outcomes.of(user, id).into_iter().filter(is_shown).collect();
        EngagementView { deliveries, timeline }
    }
}

/// Totals for one shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    pub users: u64,
    /// Devices that are attached or on a lease.
    pub devices: u64,
    pub buffered_deliveries: u64,
    pub buffered_bytes: u64,
    /// Approximate memory use of all users.
    pub ledger_bytes: u64,
}
