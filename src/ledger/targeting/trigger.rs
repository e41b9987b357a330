//! Triggers and the events that they count.
//!
//! The node that receives an event tests its properties, and only the results are committed. A property reaches the
//! log only if a campaign records it.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use super::attributes::Attributes;
use super::condition::{Comparison, Condition, Inputs};
use crate::ledger::model::ids::{EventId, EventName};
use crate::ledger::model::{LedgerTime, Millis, impl_extensible};

/// The events after which a campaign is offered to a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Trigger {
    pub event: EventName,
    /// A test of the event's properties.
    pub condition: Option<Condition>,
    /// The number of matching events needed, at least 1.
    pub count: u32,
    /// The time from the last needed event until the offer.
    pub delay: Millis,
    /// The time after the delay within which the campaign must be shown.
    pub expires: Millis,
    /// Whether `expires` is the default, so that a publisher's event waits [`VISIT_WAIT`] for a user who is not in the
    /// app.
    #[serde(default)]
    pub waits_for_visit: bool,
}
impl_extensible!(Trigger, released: 0, first: u64, as_released: |_| false, until 5: |trigger| !trigger.waits_for_visit);

/// How long a trigger without `expires` waits for a user who was not in the app when a publisher's event fired it.
pub const VISIT_WAIT: Millis = Millis(7 * 24 * 3_600_000);

impl Trigger {
    /// Returns a hash that is equal for triggers that count the same events.
    #[must_use]
    pub fn fingerprint(&self) -> u64 {
        xxh3_64_with_seed(self.event.as_bytes(), self.condition.as_ref().map_or(0, Condition::fingerprint))
    }
}

/// Something that a user did.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    pub name: EventName,
    /// Makes it safe to send the event again.
    pub id: Option<EventId>,
    pub properties: Attributes,
    /// How long before its arrival the event happened.
    pub age: Millis,
}

impl Event {
    /// Returns the hash under which the event is deduplicated, if it has an ID.
    #[must_use]
    pub fn key(&self) -> Option<u64> {
        self.id.as_ref().map(|id| xxh3_64_with_seed(id.as_bytes(), xxh3_64(self.name.as_bytes())))
    }

    /// Tests the event against the triggers that name it.
    #[must_use]
    pub(crate) fn evaluate<'a>(
        &self,
        triggers: impl IntoIterator<Item = &'a Trigger>,
        now: LedgerTime,
        comparison: Comparison,
    ) -> Vec<Evaluation> {
        let inputs = &Inputs::new(None, Some(&self.properties), now).compared(comparison);
        let evaluation = |trigger: &Trigger| Evaluation {
            trigger: trigger.fingerprint(),
            is_match: trigger.condition.as_ref().is_none_or(|condition| condition.matches(inputs)),
        };
        triggers.into_iter().filter(|trigger| trigger.event == self.name).map(evaluation).collect()
    }
}

/// Whether an event matches the trigger with this fingerprint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Evaluation {
    pub trigger: u64,
    pub is_match: bool,
}

/// An event as it is committed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Track {
    pub event: EventName,
    /// See [`Event::key`]. An event without an ID gets a random key, so that internal retries count once.
    pub key: u64,
    pub evaluations: Vec<Evaluation>,
    /// The issue time of the client's token in Unix seconds, or 0 for an event from a publisher.
    pub issued_at: u64,
    /// Whether the user is the `anonymousId` of an analytics SDK.
    #[serde(default)]
    pub is_anonymous: bool,
    /// The event's time, if its sender reported it. `None` means the time of the command.
    #[serde(default)]
    pub occurred_at: Option<LedgerTime>,
    /// Whether the client's token is a visitor's.
    #[serde(default)]
    pub is_visitor: bool,
}
impl_extensible!(Track, released: 0, first: u64, as_released: |_| false, until 4: Track::fits_4_fields, until 6: |track| !track.is_visitor);

impl Track {
    /// Returns whether the event matches a trigger, or `None` if it was not tested against that trigger.
    pub(crate) fn matches(&self, trigger: &Trigger) -> Option<bool> {
        let fingerprint = trigger.fingerprint();
        self.evaluations.iter().find(|evaluation| evaluation.trigger == fingerprint).map(|evaluation| evaluation.is_match)
    }

    /// Returns whether rule version 7 can represent the event.
    pub(crate) fn fits_4_fields(&self) -> bool {
        !self.is_anonymous && self.occurred_at.is_none() && !self.is_visitor
    }
}
