//! The idempotency rule: an engagement ID is delivered to a user once per window.
//!
//! A delivery's *key* is its engagement ID and the ID of its window. A publish is a duplicate while the user has an
//! open delivery of that ID, or a record of one that still blocks it. Otherwise the publish gets a new key.
//!
//! A record blocks at least until the publish's `expires_at`. A retry of such a publish is thus either a duplicate or
//! too late, whenever it arrives.

use super::state::settled::{PROLONGED, Times, is_revised};
use super::{Context, Delivery, Settled, Spread, User};
use crate::ledger::model::{Content, Engagement, EngagementId, LedgerTime, Scope, Settings, State, Window, WindowId};

/// The existing delivery that makes a publish a duplicate.
pub(crate) struct Duplicate {
    pub window: WindowId,
    pub closes_at: LedgerTime,
    pub state: State,
    pub step: u32,
    /// `None` if the content is no longer compared.
    pub fingerprint: Option<u64>,
    /// `None` if the delivery is settled.
    pub open: Option<Content>,
}

impl User {
    /// Finds the existing delivery that a publish of `engagement` would duplicate.
    pub(super) fn find_duplicate(&self, context: &Context<'_>, engagement: &Engagement) -> Option<Duplicate> {
        self.duplicate_spread(engagement)
            .or_else(|| self.duplicate_delivery(context, engagement))
            .or_else(|| self.duplicate_record(context, engagement))
    }

    fn duplicate_delivery(&self, context: &Context<'_>, engagement: &Engagement) -> Option<Duplicate> {
        // A device that still shows the previous window's delivery must not block the next one for other devices.
        let is_over = |delivery: &Delivery| {
            let is_per_device = engagement.scope == Scope::Device && delivery.device().is_some();
            is_per_device && delivery.is_overdue(context.at) && context.settings.version.publish_ignores_overdue_deliveries()
        };
        let &Delivery { window, closes_at, state, step, ref content, .. } = self.buffer.of(&engagement.id).find(|own| !is_over(own))?;
        let fingerprint = Some(content.fingerprint());
        Some(Duplicate { window, closes_at, state, step: u32::from(step), fingerprint, open: Some(content.clone()) })
    }

    /// A record blocks a publish until its window closes, and during the carry.
    fn duplicate_record(&self, context: &Context<'_>, engagement: &Engagement) -> Option<Duplicate> {
        // A device-scoped record blocks a user-scoped publish, but not a device-scoped publish for the other devices.
        let in_scope = self.settled.of(&engagement.id).filter(|record| record.scope == Scope::User || engagement.scope == Scope::User);
        let blocking = in_scope.filter(|record| record.times.is_blocking(context.at, context.settings.window_carry));
        let Settled { window, times, state, step, fingerprint, .. } = blocking.last()?;
        let is_compared = times.is_in_open_window(context.at) && !is_revised(fingerprint, context.settings.version);
        let fingerprint = is_compared.then_some(fingerprint);
        Some(Duplicate { window, closes_at: times.closes_at, state, step: u32::from(step), fingerprint, open: None })
    }

    fn duplicate_spread(&self, engagement: &Engagement) -> Option<Duplicate> {
        let spread = self.spreads.iter().find(|spread| spread.is_of(&engagement.id))?;
        let (state, step) = self.spread_progress(spread);
        let fingerprint = Some(spread.content.fingerprint());
        let open = spread.ended.is_none().then(|| spread.content.clone());
        Some(Duplicate { window: spread.window, closes_at: spread.closes_at, state, step, fingerprint, open })
    }

    /// Returns the state and step of the first device to settle the spread, or else of the furthest open delivery, or
    /// else of the spread itself.
    fn spread_progress(&self, spread: &Spread) -> (State, u32) {
        let id = spread.id();
        let live = self.buffer.of(&id).filter(|delivery| delivery.window == spread.window).map(|d| (d.state, u32::from(d.step)));
        let settled = self.settled.of(&id).filter(|record| record.window == spread.window);
        let first = settled.min_by_key(|record| record.times.settled_at).map(|record| (record.state, u32::from(record.step)));
        let own = || (spread.ended.map_or(State::Queued, |(state, _)| state), 0);
        first.or_else(|| live.max()).unwrap_or_else(own)
    }

    /// Ensures that a duplicate stays a duplicate until its own `expires_at`. The record that blocks it may be that of
    /// a withdrawal or of an earlier revision, and end sooner.
    pub(super) fn keep_duplicate(&mut self, context: &Context<'_>, engagement: &Engagement) {
        let Some(expires_at) = engagement.expires_at else { return };
        let carry = context.settings.window_carry;
        let blocking = self.settled.of(&engagement.id).filter(|record| record.times.is_blocking(context.at, carry)).last();
        if let Some(record) = blocking {
            self.prolong_record(context, &record, expires_at);
        }
    }

    /// Makes the user-scoped record of a direct publish block until `until`, whatever the content of the next publish.
    /// Has no effect on any other record, or on one that blocks for that long.
    pub(crate) fn prolong_record(&mut self, context: &Context<'_>, record: &Settled, until: LedgerTime) {
        if record.scope == Scope::User && !record.is_of_campaign && record.times.closes_at < until {
            let times = Times { closes_at: until, ..record.times };
            let fingerprint = if record.is_prolonged() { record.fingerprint } else { PROLONGED };
            self.remove_record(context, record);
            self.store_record(&Settled { fingerprint, times, ..record.clone() }, context);
        }
    }

    /// Returns whether the engagement settled with the content of this fingerprint, or `None` if that is unknown.
    pub(crate) fn has_settled_content(&self, id: &EngagementId, fingerprint: u64) -> Option<bool> {
        match self.spreads.iter().find(|spread| spread.is_of(id)) {
            Some(spread) => Some(spread.content.fingerprint() == fingerprint),
            None => self.settled.of(id).max_by_key(|record| record.sequence)?.has_content(fingerprint),
        }
    }

    /// Returns whether a publish must wait, because a merge in progress may bring the same engagement.
    pub(crate) fn must_wait_for_merge(&self, context: &Context<'_>, engagement: &Engagement) -> bool {
        self.waits_for_merge(context) && self.find_duplicate(context, engagement).is_none()
    }

    /// Returns the window of a new delivery. No earlier delivery of the engagement has had its ID.
    pub(super) fn window_for(&mut self, context: &mut Context<'_>, engagement: &Engagement) -> Window {
        let session = self.ensure_window(context);
        let Settings { version, window_length, .. } = *context.settings;
        match engagement.window {
            Some(length) => Window::open(context.next_window(), context.at, length),
            None if version.delivery_shares_session_window() => session,
            // The delivery gets a full window length from now or from its `not_before`, and lasts at least until its
            // `expires_at`. Its key uses the current session window's ID.
            None => {
                // A session window opened under a longer `window_length` can outlast this delivery's record. Using its
                // ID would allow the same key to be issued twice.
                let outlives = session.closes_at > context.at.plus(window_length);
                let id = if outlives || self.reset_in == session.id { context.next_window() } else { session.id };
                let not_before = engagement.not_before.filter(|_| version.lifetime_starts_at_not_before());
                let window = Window::open(id, context.at.max(not_before.unwrap_or_default()), window_length);
                Window { closes_at: window.closes_at.max(engagement.expires_at.unwrap_or_default()), ..window }
            }
        }
    }

    /// Returns the session window, opening one if necessary.
    pub(crate) fn ensure_window(&mut self, context: &mut Context<'_>) -> Window {
        if let Some(window) = self.window {
            return window;
        }
        let window = Window::open(context.next_window(), context.at, context.settings.window_length);
        self.window = Some(window);
        window
    }
}
