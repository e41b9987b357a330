//! The global cap: a user is shown a limited number of new campaigns per period (G14).
//!
//! The cap delays offers and grants. It never prevents a delivery or an assignment.

use serde::{Deserialize, Serialize};

use super::context::Context;
use super::delivery::Delivery;
use super::state::User;
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::campaign::team::CAP_MAX;
use crate::ledger::ledger::Ledger;
use crate::ledger::model::ids::EngagementId;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::storage::content::Content;

/// Maximum number of connected users that an estimate examines.
const SAMPLED_MAX: usize = 256;

/// When the user was last shown campaigns that count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Showings {
    /// Oldest first. At most [`CAP_MAX`], which is enough for any cap.
    pub times: Vec<LedgerTime>,
    /// When the newest one leaves its period.
    pub expires_at: LedgerTime,
}

impl Showings {
    /// Adds more showings, such as those of a merged ID.
    pub fn absorb(&mut self, other: Showings) {
        self.times.extend(other.times);
        self.times.sort_unstable();
        self.times.drain(..self.times.len().saturating_sub(usize::from(CAP_MAX)));
        self.expires_at = self.expires_at.max(other.expires_at);
    }
}

/// The cap holds a delivery back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CapWait {
    /// When enough showings have left the period. `None` if open offers alone fill the cap.
    pub until: Option<LedgerTime>,
}

impl User {
    /// Returns whether the cap prevents an offer or a grant at `at`.
    pub fn cap_wait(&self, campaigns: &Campaigns, delivery: &Delivery, at: LedgerTime) -> Option<CapWait> {
        let cap_of = |any: &Delivery| campaigns.cap_of(&any.content).filter(|_| !any.is_seen() && !any.is_requested);
        let cap = cap_of(delivery).filter(|_| !delivery.may_be_on_screen())?;
        // An offer counts before its ack, or all offers would leave at once. A lost device may still show its offer.
        let is_pending = |other: &&Delivery| {
            let may_be_shown = other.may_be_on_screen() || !self.is_off_other_screens(other);
            may_be_shown && other.sequence != delivery.sequence && cap_of(other).is_some()
        };
        let pending_count = if mutant!(CapIgnoresOffers) { 0 } else { self.replay.iter().filter(is_pending).count() };
        let Some(shown_max) = usize::from(cap.max).checked_sub(pending_count + 1) else { return Some(CapWait { until: None }) };
        let until = self.targeting()?.showings.as_ref()?.times.iter().rev().nth(shown_max)?.plus(cap.per);
        (until > at).then_some(CapWait { until: Some(until) })
    }

    /// Counts the first showing of a delivery.
    pub(super) fn count_towards_cap(&mut self, context: &Context<'_>, content: &Content) {
        if let Some(cap) = context.campaigns.cap_of(content) {
            let showing = Showings { times: vec![context.at], expires_at: context.at.plus(cap.per) };
            self.ensure_targeting().showings.get_or_insert_default().absorb(showing);
        }
    }

    /// Returns whether the user has no delivery that the cap does not hold back, and no device has one.
    pub fn has_nothing_to_show(&self, campaigns: &Campaigns, at: LedgerTime) -> bool {
        self.replay.iter().all(|delivery| delivery.holders().is_empty() && self.cap_wait(campaigns, delivery, at).is_some())
    }
}

impl Ledger {
    /// Estimates how many connected users the cap keeps from seeing a campaign now.
    #[must_use]
    pub fn held_by_cap(&self, campaign: &EngagementId, at: LedgerTime) -> u64 {
        let is_held = |user: &User| {
            user.replay.of(campaign).any(|delivery| delivery.needs_turn() && user.cap_wait(&self.campaigns, delivery, at).is_some())
        };
        let sampled = self.connected.iter().take(SAMPLED_MAX).filter_map(|(_, id)| self.users.hot(id));
        let held_count = sampled.filter(|user| is_held(user)).count();
        (held_count * self.connected.len() / self.connected.len().clamp(1, SAMPLED_MAX)) as u64
    }
}
