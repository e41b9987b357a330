//! Targeting: which users a campaign reaches, and when.
//!
//! A [`condition`] tests a user's [`attributes`] and token tags, or an event's properties. A [`trigger`] delays a
//! campaign until the user has sent enough matching events, and `progress` counts them. `test_delivery` shows a campaign
//! to one user without targeting. [`device`] selects among a user's devices. [`query`] serves the reads, and
//! [`usage`] counts the attributes in use. This file defines the state that a user needs for all of these.

pub mod number;
pub mod attributes;
pub mod condition;
pub mod device;
pub mod trigger;
pub(super) mod progress;
mod test_delivery;
pub mod query;
pub mod usage;

use serde::{Deserialize, Serialize};

use self::attributes::{AttributePatch, Attributes};
use self::progress::{CountedEvents, Progress};
use self::test_delivery::TEST_LIFETIME;
use super::capacity::Capacity;
use super::model::reply::AttributesReply;
use super::model::time::{LedgerTime, Millis};
use super::storage::extensible::impl_extensible;
use super::user::context::Context;
use super::user::settled::Settled;
use super::user::state::User;

/// How long attributes are kept after their last update, and a trigger's count after its last event.
const RETENTION: Millis = Millis(400 * 24 * 3_600_000);
/// The retention for an anonymous visitor. Most of them never return.
const ANONYMOUS_RETENTION: Millis = Millis(30 * 24 * 3_600_000);
/// The size of a [`Targeting`]. It is a constant because replicas of different releases must count the same bytes.
const TARGETING_BYTES: usize = 96;

/// A user's targeting state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Targeting {
    pub attributes: Attributes,
    /// When the attributes were last updated.
    updated_at: LedgerTime,
    /// At most one entry per campaign.
    pub progress: Vec<Progress>,
    counted: CountedEvents,
    /// The records of recent tests, oldest first. They confirm repeated acks and block nothing.
    tests: Vec<Settled>,
    /// Whether the user is known only as the `anonymousId` of attributes and events.
    #[serde(default)]
    is_anonymous: bool,
}
impl_extensible!(Targeting, released: 0, first: u64, as_released: |_| false, until 5: |targeting| !targeting.is_anonymous);

impl Targeting {
    fn retention(&self) -> Millis {
        if self.is_anonymous { ANONYMOUS_RETENTION } else { RETENTION }
    }

    pub fn is_empty(&self) -> bool {
        self.attributes.is_empty() && self.progress.is_empty() && self.counted.is_empty() && self.tests.is_empty()
    }

    /// Returns the approximate memory use.
    pub fn bytes(&self) -> u64 {
        let lists = size_of_val(&*self.progress) + size_of_val(&*self.tests) + self.counted.bytes();
        (TARGETING_BYTES + lists + self.attributes.bytes()) as u64
    }

    /// Removes expired entries. `User::pass_triggers` handles the timers of triggers.
    pub fn pass_time(&mut self, at: LedgerTime) {
        if !self.attributes.is_empty() && self.updated_at.plus(self.retention()) <= at {
            self.attributes = Attributes::default();
        }
        self.counted.pass_time(at);
        self.tests.retain(|record| record.times.settled_at.plus(TEST_LIFETIME) > at);
    }

    /// Returns the next time at which an entry expires or a trigger's timer fires.
    pub fn next_due(&self) -> Option<LedgerTime> {
        let attributes = (!self.attributes.is_empty()).then(|| self.updated_at.plus(self.retention()));
        let tests = self.tests.first().map(|record| record.times.settled_at.plus(TEST_LIFETIME));
        let progress = self.progress.iter().map(|progress| progress.due(self.retention()));
        progress.chain(attributes).chain(tests).chain(self.counted.next_due()).min()
    }

    /// Adds the state of a merged ID. This user's attributes take precedence.
    pub fn absorb(&mut self, other: Targeting) {
        self.attributes = self.attributes.with_defaults(&other.attributes);
        self.updated_at = self.updated_at.max(other.updated_at);
        self.counted.absorb(other.counted);
        for progress in other.progress {
            match self.progress.iter_mut().find(|own| own.campaign_number == progress.campaign_number) {
                Some(own) => own.absorb(progress),
                None => self.progress.push(progress),
            }
        }
    }
}

/// How an update names its user: by `userId` or by `anonymousId`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Identity {
    Known,
    Anonymous,
}

impl User {
    pub(crate) fn targeting(&self) -> Option<&Targeting> {
        self.profile.as_ref()?.targeting.as_deref()
    }

    fn targeting_mut(&mut self) -> Option<&mut Targeting> {
        self.profile.as_mut()?.targeting.as_deref_mut()
    }

    /// Returns the targeting state, creating it if necessary. `User::tidy` removes it if it stays empty.
    pub(crate) fn ensure_targeting(&mut self) -> &mut Targeting {
        self.profile.get_or_insert_default().targeting.get_or_insert_default()
    }

    /// Returns the targeting state for an update. Only an update that creates the user makes the user anonymous.
    fn targeting_for_update(&mut self, identity: Identity) -> &mut Targeting {
        let is_new = self.is_empty();
        let targeting = self.ensure_targeting();
        targeting.is_anonymous = identity == Identity::Anonymous && (is_new || targeting.is_anonymous);
        targeting
    }

    /// Gives an anonymous user the normal retention, after a connection or a merge.
    pub(crate) fn mark_identified(&mut self) {
        if let Some(targeting) = self.targeting_mut() {
            targeting.is_anonymous = false;
        }
    }

    /// Applies a patch to the stored attributes, unless the result would exceed a limit.
    pub(crate) fn set_attributes(
        &mut self,
        context: &Context<'_>,
        patch: &AttributePatch,
        identity: Identity,
        capacity: Capacity,
    ) -> AttributesReply {
        let before = self.targeting().map(|targeting| targeting.attributes.clone()).unwrap_or_default();
        let Some(attributes) = before.patched(patch) else { return AttributesReply::TooLarge };
        let growth_max = if capacity.accepts_targeting(self) { context.bytes_left } else { 0 };
        if attributes.bytes() as u64 > before.bytes() as u64 + growth_max {
            return AttributesReply::Full;
        }
        let targeting = self.targeting_for_update(identity);
        (targeting.attributes, targeting.updated_at) = (attributes.clone(), context.at);
        self.evaluated_change = 0;
        AttributesReply::Set(attributes)
    }
}
