//! A user's targeting state: attributes, the progress of triggers, recent tests and showings.

use serde::{Deserialize, Serialize};

use super::cap::Showings;
use super::event_values::EventValues;
use super::picker::PickerView;
use super::requests::DAY;
use super::test_delivery::TEST_LIFETIME;
use super::triggers::{CountedEvents, Progress};
use super::visitors::VISITOR_RETENTION;
use super::writes::{Editor, Identify, MessageKind, WriteTimes};
use crate::ledger::capacity::Capacity;
use crate::ledger::model::reply::AttributesReply;
use crate::ledger::model::{LedgerTime, Millis, Version, impl_extensible};
use crate::ledger::targeting::Identity;
use crate::ledger::targeting::attributes::{AttributePatch, Attributes};
use crate::ledger::user::{Context, Settled, User};

/// A user's targeting state.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Targeting {
    pub attributes: Attributes,
    /// When the attributes were last updated.
    pub(crate) updated_at: LedgerTime,
    /// At most one entry per campaign.
    pub progress: Vec<Progress>,
    pub(crate) counted: CountedEvents,
    /// The records of recent tests, oldest first. They confirm repeated acks and block nothing.
    pub(crate) tests: Box<[Settled]>,
    /// Whether the user is known only as the `anonymousId` of attributes and events.
    #[serde(default)]
    is_anonymous: bool,
    #[serde(default)]
    pub(crate) write_times: WriteTimes,
    /// The newest settled picker. Invariant: its record is in `tests`.
    #[serde(default)]
    pub(crate) picker: Option<Box<PickerView>>,
    /// Set only while a cap counts them.
    #[serde(default)]
    pub showings: Option<Box<Showings>>,
    /// When a visitor was last active. `None` for any other user. [`Targeting::is_empty`] ignores it.
    #[serde(default)]
    pub visited_at: Option<LedgerTime>,
    #[serde(default)]
    pub event_values: Vec<EventValues>,
    /// About when a user with attributes last connected or caused an event, if that was after `updated_at`. Otherwise
    /// 0.
    #[serde(default)]
    active_at: LedgerTime,
}
impl_extensible!(
    Targeting,
    released: 0,
    first: u64,
    as_released: |_| false,
    until 5: |targeting| targeting.version() == Version::TARGETING,
    until 8: |targeting| targeting.showings.is_none() && targeting.visited_at.is_none() && targeting.fits_10_fields(),
    until 10: Targeting::fits_10_fields,
    until 11: |targeting| targeting.active_at == LedgerTime(0)
);

impl Targeting {
    fn fits_10_fields(&self) -> bool {
        self.event_values.is_empty() && self.active_at == LedgerTime(0)
    }

    /// Returns about when the user last connected or caused an event, if that is recorded.
    pub(crate) fn last_active_at(&self) -> Option<LedgerTime> {
        (self.active_at > LedgerTime(0)).then_some(self.active_at)
    }

    pub(crate) fn retention(&self) -> Millis {
        if self.is_anonymous { ANONYMOUS_RETENTION } else { RETENTION }
    }

    /// Returns the lowest rule version that can decode this state.
    pub fn version(&self) -> Version {
        if self.active_at > LedgerTime(0) {
            Version::ACTIVITY
        } else if !self.event_values.is_empty() || self.progress.iter().any(|progress| progress.values.is_some()) {
            Version::EVENT_VALUES
        } else if self.visited_at.is_some() {
            Version::REQUESTS
        } else if self.showings.is_some() {
            Version::CAP
        } else if self.picker.is_some() {
            Version::PICKER
        } else if self.is_anonymous || !self.write_times.is_empty() {
            Version::TIMED_WRITES
        } else {
            Version::TARGETING
        }
    }

    /// Returns when the attributes and their write times expire, if there are any.
    fn attributes_due(&self) -> Option<LedgerTime> {
        match self.attributes.is_empty() {
            true => self.write_times.has_removals().then(|| self.updated_at.plus(REMOVALS_RETENTION)),
            false => Some(self.updated_at.max(self.active_at).plus(self.retention())),
        }
    }

    pub fn is_empty(&self) -> bool {
        let has_lists = !self.progress.is_empty() || !self.counted.is_empty() || !self.tests.is_empty() || !self.event_values.is_empty();
        self.attributes_due().is_none() && !has_lists && self.showings.is_none()
    }

    /// Returns the approximate memory use.
    pub fn bytes(&self) -> u64 {
        let triggers: usize = self.progress.iter().map(Progress::bytes).chain(self.event_values.iter().map(EventValues::bytes)).sum();
        let lists = triggers + self.tests.len() * TEST_RECORD_BYTES + self.counted.bytes();
        let picked = self.picker.as_ref().and_then(|picker| picker.data.as_ref()).map_or(0, |data| data.0.len());
        let shown = self.showings.as_ref().map_or(0, |showings| SHOWINGS_BYTES + size_of_val(&*showings.times));
        (TARGETING_BYTES + lists + shown + picked + self.attributes.bytes() + self.write_times.bytes()) as u64
    }

    /// Removes expired entries. `triggers::pass_time` handles the timers of triggers.
    pub(crate) fn pass_time(&mut self, at: LedgerTime) {
        if self.attributes_due().is_some_and(|due| due <= at) {
            (self.attributes, self.write_times) = Default::default();
        }
        self.counted.pass_time(at);
        self.showings.take_if(|showings| showings.expires_at <= at);
        self.tests = self.tests.iter().filter(|record| record.times.settled_at.plus(TEST_LIFETIME) > at).cloned().collect();
        self.prune_picker();
    }

    /// Returns the next time at which an entry expires or a trigger's timer fires.
    pub fn next_due(&self) -> Option<LedgerTime> {
        let tests = self.tests.first().map(|record| record.times.settled_at.plus(TEST_LIFETIME));
        let progress = self
            .progress
            .iter()
            .map(|progress| progress.due(self.retention()))
            .chain(self.event_values.iter().filter_map(EventValues::due));
        let showings = self.showings.as_ref().map(|showings| showings.expires_at);
        let visitor = self.visited_at.map(|at| at.plus(VISITOR_RETENTION));
        progress.chain(self.attributes_due()).chain(visitor).chain(showings).chain(tests).chain(self.counted.next_due()).min()
    }

    /// Adds the state of a merged ID. This user's attributes take precedence.
    pub(crate) fn absorb(&mut self, other: Targeting, version: Version) {
        let updated_at = self.updated_at.max(other.updated_at);
        if version.keeps_write_times() {
            let mut editor = Editor::new(Some(self), updated_at);
            if version.stores_accounts() {
                editor.absorb_with_one_account(&other);
            } else {
                editor.absorb(&other);
            }
            (self.attributes, self.write_times) = editor.finish();
        } else {
            self.attributes = self.attributes.with_defaults(&other.attributes);
        }
        self.updated_at = updated_at;
        self.active_at = self.active_at.max(other.active_at);
        self.counted.absorb(other.counted);
        self.event_values.extend(other.event_values);
        if let Some(showings) = other.showings {
            self.showings.get_or_insert_default().absorb(*showings);
        }
        for progress in other.progress {
            match self.progress.iter_mut().find(|own| own.campaign_number == progress.campaign_number) {
                Some(own) => own.absorb(progress),
                None => self.progress.push(progress),
            }
        }
    }
}

/// Returns the targeting state for an update. Only an update that creates the user makes the user anonymous.
pub(super) fn targeting_for_update(user: &mut User, identity: Identity) -> &mut Targeting {
    let is_new = user.is_empty();
    let targeting = user.ensure_targeting();
    targeting.is_anonymous = identity == Identity::Anonymous && (is_new || targeting.is_anonymous);
    targeting
}

/// Gives an anonymous user the normal retention, after a connection or a merge.
pub(crate) fn mark_identified(user: &mut User) {
    if let Some(targeting) = user.targeting_mut() {
        targeting.is_anonymous = false;
    }
}

/// Postpones the expiry of the attributes of a user who is active. It does so once a day at most, so that a page view
/// does not move the user's timer.
pub(crate) fn mark_active(user: &mut User, context: &Context<'_>) {
    let Some(targeting) = user.targeting_mut().filter(|targeting| !targeting.attributes.is_empty()) else { return };
    if context.settings.version.activity_keeps_attributes() && context.at >= targeting.updated_at.max(targeting.active_at).plus(DAY) {
        targeting.active_at = context.at;
    }
}

/// Applies a patch to the stored attributes, unless the result would exceed a limit.
pub(crate) fn set_attributes(user: &mut User, context: &Context<'_>, patch: AttributePatch, capacity: Capacity) -> AttributesReply {
    let result = if context.settings.version.keeps_write_times() {
        let write = Identify { patch, identity: Identity::Known, occurred_at: None };
        let mut editor = Editor::new(user.targeting(), context.at);
        (editor.apply(&write) == 0).then(|| editor.finish())
    } else {
        let before = user.targeting().map(|targeting| targeting.attributes.clone()).unwrap_or_default();
        before.patched(&patch).map(|attributes| (attributes, WriteTimes::default()))
    };
    let Some((attributes, write_times)) = result else { return AttributesReply::TooLarge };
    let reply = AttributesReply::Set(attributes.clone());
    if store_attributes(user, context, attributes, write_times, Identity::Known, capacity) { reply } else { AttributesReply::Full }
}

/// Returns whether a patch would change no value, and need not postpone the expiry yet. An anonymous user's attributes
/// always expire too soon for that, so the patch still gives them the normal retention.
pub(crate) fn is_redundant(user: &User, patch: &AttributePatch, at: LedgerTime) -> bool {
    let Some(targeting) = user.targeting().filter(|targeting| !targeting.attributes.is_empty()) else {
        return patch.iter().all(|(_, value)| value.is_none());
    };
    let expires_soon = targeting.attributes_due().is_none_or(|due| due <= at.plus(RENEWAL_PERIOD));
    !expires_soon && !targeting.attributes.is_changed_by(patch)
}

/// Applies the changes of an `identify` or a `group` that are not outdated and that fit the limits for one user.
pub(crate) fn identify(
    user: &mut User,
    context: &Context<'_>,
    identify: &Identify,
    kind: MessageKind,
    capacity: Capacity,
) -> AttributesReply {
    let mut editor = Editor::new(user.targeting(), context.at);
    let dropped_count = match kind {
        MessageKind::Identify => editor.apply(identify),
        MessageKind::Group => editor.apply_group(identify),
    };
    let (attributes, write_times) = editor.finish();
    let is_stored = store_attributes(user, context, attributes, write_times, identify.identity, capacity);
    if is_stored { AttributesReply::Identified { dropped_count } } else { AttributesReply::Full }
}

/// Stores the result of an update, or returns `false` if the ledger has no capacity for its growth.
fn store_attributes(
    user: &mut User,
    context: &Context<'_>,
    attributes: Attributes,
    mut write_times: WriteTimes,
    identity: Identity,
    capacity: Capacity,
) -> bool {
    let can_grow = capacity.accepts_targeting(user);
    let bytes_before = user.targeting().map_or(0, |targeting| targeting.attributes.bytes());
    if attributes.bytes() as u64 > bytes_before as u64 + if can_grow { context.bytes_left } else { 0 } {
        return false;
    }
    let targeting = targeting_for_update(user, identity);
    if !can_grow {
        // A removal must succeed in a full ledger, and must not use memory there.
        write_times.limit_removals(&targeting.write_times);
    }
    (targeting.attributes, targeting.write_times, targeting.updated_at) = (attributes, write_times, context.at);
    user.evaluated_change.invalidate();
    true
}

/// The size of a test's record under rule version 7. It is a constant for the same reason.
const TEST_RECORD_BYTES: usize = 120;

const SHOWINGS_BYTES: usize = 32;

/// The size of a [`Targeting`]. It is a constant because replicas of different releases must count the same bytes.
const TARGETING_BYTES: usize = 96;

/// How long the times of removals keep a user who has no attributes left.
const REMOVALS_RETENTION: Millis = Millis(30 * 24 * 3_600_000);

/// The retention for an anonymous visitor. Most of them never return.
const ANONYMOUS_RETENTION: Millis = Millis(30 * 24 * 3_600_000);

/// How long attributes are kept after their last update or the user's last activity, and a trigger's count after its
/// last event.
const RETENTION: Millis = Millis(400 * 24 * 3_600_000);

/// For this long before attributes expire, a bulk request writes them even if they are unchanged.
const RENEWAL_PERIOD: Millis = Millis(RETENTION.0 / 2);
