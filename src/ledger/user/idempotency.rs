//! The idempotency rule: which publish is a duplicate.

use super::state::settled::REVISED;
use super::{Context, Delivery, Settled, Spread, User};
use crate::ledger::model::content::Content;
use crate::ledger::model::engagement::{Engagement, Scope};
use crate::ledger::model::ids::WindowId;
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;

/// An existing delivery with the same key as a publish.
pub(crate) struct MatchedDelivery {
    pub window: WindowId,
    pub closes_at: LedgerTime,
    pub state: State,
    pub step: u32,
    /// `None` if the content is no longer compared.
    pub(crate) fingerprint: Option<u64>,
    /// `None` if the delivery is settled.
    pub open: Option<Content>,
}

impl User {
    /// Finds the existing delivery that a publish of `engagement` would duplicate.
    pub(crate) fn find_duplicate(&self, context: &Context<'_>, engagement: &Engagement) -> Option<MatchedDelivery> {
        let id = &engagement.id;
        if let Some(spread) = self.spreads.iter().find(|spread| spread.is_of(id)) {
            let (state, step) = self.spread_progress(spread);
            let fingerprint = Some(spread.content.fingerprint());
            let open = spread.ended.is_none().then(|| spread.content.clone());
            return Some(MatchedDelivery { window: spread.window, closes_at: spread.closes_at, state, step, fingerprint, open });
        }
        // A device that still shows the previous window's delivery must not block the next one for other devices.
        let is_over = |delivery: &Delivery| {
            let is_per_device = engagement.scope == Scope::Device && delivery.device().is_some();
            is_per_device && delivery.is_overdue(context.at) && context.settings.version.publish_ignores_overdue_deliveries()
        };
        if let Some(delivery) = self.buffer.of(id).find(|delivery| !is_over(delivery)) {
            let Delivery { window, closes_at, state, step, .. } = *delivery;
            let content = delivery.content.clone();
            return Some(MatchedDelivery {
                window,
                closes_at,
                state,
                step: u32::from(step),
                fingerprint: Some(content.fingerprint()),
                open: Some(content),
            });
        }
        let carry = context.settings.window_carry;
        // A device-scoped record blocks a user-scoped publish, but not a device-scoped publish for the other devices.
        let is_blocking_record = |record: &Settled| {
            record.times.is_blocking(context.at, carry) && (record.scope == Scope::User || engagement.scope == Scope::User)
        };
        let Settled { window, times, state, step, fingerprint, .. } = self.settled.of(id).filter(is_blocking_record).last()?;
        let is_open = times.is_in_open_window(context.at);
        let fingerprint = is_open.then_some(fingerprint).filter(|fingerprint| *fingerprint != REVISED);
        Some(MatchedDelivery { window, closes_at: times.closes_at, state, step: u32::from(step), fingerprint, open: None })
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

    /// Returns whether a publish must wait, because a merge in progress may bring the same engagement.
    pub fn must_wait_for_merge(&self, context: &Context<'_>, engagement: &Engagement) -> bool {
        let is_merge_pending = context.settings.version.publish_waits_for_merge()
            && self.merge_wait_until(context.settings).is_some_and(|until| until > context.at);
        is_merge_pending && self.find_duplicate(context, engagement).is_none()
    }
}
