//! The contents of a publish. The API validates them, and the ledger accepts them unchecked.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use super::extensible::impl_extensible;
use super::ids::{EngagementId, GroupName};
use super::time::{LedgerTime, Millis};
use super::version::Version;
use crate::ledger::targeting::condition::Condition;

/// The `kind` of a checklist's payload. The prefix avoids the payloads that apps call `checklist`.
pub(crate) const CHECKLIST_KIND: &str = "engage.checklist";

/// The kinds of payload that the built-in views render.
pub(crate) const BUILT_IN_KINDS: [&str; 6] = ["banner", "toast", "modal", "survey", "tour", CHECKLIST_KIND];

/// Maximum number of steps in an engagement.
pub(crate) const STEPS_MAX: u8 = 100;
/// Maximum size of a payload, in bytes of JSON text.
pub(crate) const PAYLOAD_MAX_BYTES: usize = 16 * 1024;
/// Maximum size of an ack's data, in bytes of JSON text.
pub(crate) const DATA_MAX_BYTES: usize = 4 * 1024;

/// Content to show to a user once, with the options shared by all of its deliveries.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Engagement {
    /// The ID chosen by the publisher.
    pub id: EngagementId,
    /// Opaque JSON text. It is shared between clones and never logged.
    pub payload: Payload,
    /// A hash of the content. Two publishes of a key with the same fingerprint are duplicates.
    pub fingerprint: u64,
    /// 1 to [`STEPS_MAX`].
    pub steps: u8,
    pub settle_on: SettleOn,
    pub scope: Scope,
    /// Ignored with [`Scope::Device`].
    pub targets: Targets,
    /// The length of its own window, which opens at the publish. `None` uses the session window.
    pub window: Option<Millis>,
    /// Time from the publish until it expires, unless its window closes first.
    pub ttl: Option<Millis>,
    /// The earliest time of the first offer.
    pub not_before: Option<LedgerTime>,
    /// -100 to 100; higher is offered first.
    pub priority: i8,
    /// The delivery expires instead of being offered more often than this. 0 means no limit.
    pub max_offers: u32,
    /// How long a dismiss snoozes the delivery. With `None`, a dismiss settles it.
    pub snooze: Option<Millis>,
    /// Whether later publishes of this ID are duplicates until the user is erased or the engagement is reset.
    #[serde(default)]
    pub is_forever: bool,
    /// A publish with a higher revision replaces the content of an open delivery. 0 means none.
    #[serde(default)]
    pub revision: u64,
    /// The number of its campaign, or 0 for a direct publish.
    #[serde(default)]
    pub campaign: u64,
    /// Only one engagement of a group is on a user's screens at a time.
    #[serde(default)]
    pub group: Option<GroupName>,
    /// Minimum time since another engagement of the group was shown.
    #[serde(default)]
    pub spacing: Option<Millis>,
    /// An `unseen` outcome is reported if the delivery is not shown within this time of becoming eligible.
    #[serde(default)]
    pub unseen_after: Option<Millis>,
    /// Only devices whose context matches are offered the engagement.
    #[serde(default)]
    pub show_on: Option<Condition>,
    /// An absolute `ttl` of a direct publish. The ID stays a duplicate at least until then.
    #[serde(default)]
    pub expires_at: Option<LedgerTime>,
}
impl_extensible!(
    Engagement,
    released: 13,
    first: &'de str,
    as_released: Engagement::is_as_released,
    until 19: |engagement| engagement.show_on.is_none() && engagement.expires_at.is_none(),
    until 20: |engagement| engagement.expires_at.is_none()
);

impl Engagement {
    /// Creates an engagement with the API's default for every optional field.
    #[must_use]
    pub fn new(id: EngagementId, payload: Payload) -> Engagement {
        Engagement {
            id,
            payload,
            fingerprint: 0,
            steps: 1,
            settle_on: SettleOn::Shown,
            scope: Scope::User,
            targets: Targets::Active,
            window: None,
            ttl: None,
            not_before: None,
            priority: 0,
            max_offers: 0,
            snooze: None,
            is_forever: false,
            revision: 0,
            campaign: 0,
            group: None,
            spacing: None,
            unseen_after: None,
            show_on: None,
            expires_at: None,
        }
    }

    /// Returns whether `expires_at` has passed by `at`.
    pub(crate) fn has_expired(&self, at: LedgerTime) -> bool {
        self.expires_at.is_some_and(|expires_at| expires_at <= at)
    }

    /// Returns whether rule version 1 can represent all fields.
    #[must_use]
    pub(crate) fn is_as_released(&self) -> bool {
        self.version() == Version::FIRST
    }

    /// Returns the lowest rule version that can decode the engagement.
    #[must_use]
    pub fn version(&self) -> Version {
        let Engagement { is_forever, revision, campaign, group, spacing, unseen_after, show_on, expires_at, .. } = self;
        match *is_forever || *revision > 0 || *campaign > 0 || group.is_some() || spacing.is_some() || unseen_after.is_some() {
            _ if expires_at.is_some() => Version::QUEUED_JOBS,
            _ if show_on.is_some() => Version::DEVICE_CONDITIONS,
            true => Version::SIXTH,
            false => Version::FIRST,
        }
    }
}

/// JSON text. `Debug` prints only the length, so that payloads never reach a log.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Payload(pub Bytes);

impl std::fmt::Debug for Payload {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "<{} bytes>", self.0.len())
    }
}

/// Which ack settles a delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SettleOn {
    /// The first ack, which reports that it was shown.
    Shown,
    /// The ack of the last step.
    Completed,
}

/// Whether an engagement is delivered once per user or once per device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Scope {
    /// One delivery for the user.
    User,
    /// One delivery for each device.
    Device,
}

/// The devices that are offered a delivery of [`Scope::User`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Targets {
    /// One holder at a time: the visible device that the user used last.
    Active,
    /// Every connected device; the first settling ack wins.
    All,
}

pub(crate) fn hash_of(data: &Payload) -> u32 {
    (xxh3_64(&data.0) as u32).max(1)
}
