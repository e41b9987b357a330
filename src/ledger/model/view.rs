//! What a reader may see of the ledger: plain copies, made under the reader's own time, for status calls.

use serde::{Deserialize, Serialize};

use super::engagement::{Payload, Scope, Targets};
use super::ids::{ConnectionId, DeviceId, EngagementId, NoteName, ReaderName, UserId, WindowId};
use super::reply::State;
use super::time::LedgerTime;
use super::window::Window;
use crate::ledger::outcomes::log::OutcomeLog;
use crate::ledger::outcomes::outcome::{Outcome, Reason};
use crate::ledger::outcomes::readers::Reader;
use crate::ledger::storage::extensible::grown;
use crate::ledger::storage::notes::Note;

/// A user, as `GET /v1/users/{user}` shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserView {
    /// The session window, while one is open.
    pub window: Option<Window>,
    /// Attached devices, and those on a lease.
    pub devices: Vec<DeviceView>,
    /// Unsettled deliveries, and their bytes.
    pub buffered_count: u64,
    pub buffered_bytes: u64,
}

/// How far a shard's outcomes go, who reads them, and the notes of the shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedState {
    /// The sequence number before the oldest that is kept.
    pub before_oldest: u64,
    pub last: u64,
    /// How many there ever were.
    pub ever: u64,
    /// About what they take, and the most that they may.
    pub bytes: u64,
    pub bytes_max: u64,
    pub readers: Vec<(ReaderName, Reader)>,
    pub notes: Vec<(NoteName, Note)>,
}

impl FeedState {
    /// How many are kept behind a position.
    #[must_use]
    pub fn kept_after(&self, position: u64) -> u64 {
        self.last.saturating_sub(position.max(self.before_oldest))
    }

    /// The place of a reader, if it is known.
    #[must_use]
    pub fn reader(&self, name: &ReaderName) -> Option<&Reader> {
        self.readers.iter().find(|(known, _)| known == name).map(|(_, reader)| reader)
    }
}

/// A merge of two ids that is not over.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MergeView {
    pub into: UserId,
    pub from: UserId,
    /// How much was taken.
    pub taken: u32,
    /// The person was forgotten since: so is to be all that stands under the other id.
    pub is_forgotten: bool,
}

/// A device of a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceView {
    pub device: DeviceId,
    pub connection: ConnectionId,
    pub visible: bool,
    pub connected_at: LedgerTime,
    /// It lost its connection and keeps what it holds until then.
    pub lease_until: Option<LedgerTime>,
}

/// A delivery, as the delivery routes show it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct DeliveryView {
    /// The order of publishes within a user; the cursor of a listing.
    pub sequence: u64,
    pub id: EngagementId,
    pub window: WindowId,
    /// The device of a delivery of `scope: "device"`; none while no device has connected.
    pub device: Option<DeviceId>,
    pub scope: Scope,
    pub state: State,
    pub reason: Option<Reason>,
    pub step: u32,
    pub steps: u8,
    /// These are gone once it is settled.
    pub open: Option<OpenView>,
    /// When it settled.
    pub settled_at: Option<LedgerTime>,
    /// Why it is not offered now though somebody is there.
    #[serde(default)]
    pub waits: Option<Waits>,
}
grown!(DeliveryView, released: 11, first: u64, as_released: |view| view.waits.is_none());

/// What a delivery waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Waits {
    /// Its `not_before`.
    NotBefore(LedgerTime),
    /// It was put off until then.
    Snooze(LedgerTime),
    /// Another of its group was shown too short a time ago.
    Spacing(LedgerTime),
    /// Another of its group is on a screen.
    Group,
}

/// What is known of a delivery that is not settled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenView {
    pub targets: Targets,
    pub priority: i8,
    pub data: Option<Payload>,
    pub offers: u32,
    pub holders: Vec<DeviceId>,
    pub published_at: LedgerTime,
    pub expires_at: LedgerTime,
    /// It is not offered before then (`not_before`, or a snooze).
    pub waits_until: Option<LedgerTime>,
}

/// All deliveries of one engagement id, with what happened to them as far as it is kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EngagementView {
    /// One, or one for each device; in order of publish.
    pub deliveries: Vec<DeliveryView>,
    /// Oldest first.
    pub timeline: Vec<Outcome>,
}

impl EngagementView {
    /// Looks the timeline up: that of the deliveries shown, so that what came before a user was forgotten is not shown again.
    #[must_use]
    pub fn new(deliveries: Vec<DeliveryView>, outcomes: &OutcomeLog, user: &UserId, id: &EngagementId) -> EngagementView {
        let is_shown = |outcome: &Outcome| deliveries.iter().any(|delivery| outcome.window == Some(delivery.window));
        let timeline = outcomes.of(user, id).into_iter().filter(is_shown).collect();
        EngagementView { deliveries, timeline }
    }
}

/// How much a shard holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    pub users: u64,
    /// Attached, or on a lease.
    pub devices: u64,
    pub buffered_deliveries: u64,
    pub buffered_bytes: u64,
    /// About what all of it takes.
    pub ledger_bytes: u64,
}
