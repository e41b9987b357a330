//! The global cap: a user is shown a limited number of new campaigns per period (G14).
//!
//! The cap delays offers and grants. It never prevents a delivery or an assignment.
//!
//! The cap counts from when it is set. A longer period applies to the showings that were still within the previous one.

use serde::{Deserialize, Serialize};

use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::campaign::team::CAP_MAX;
use crate::ledger::model::{Content, LedgerTime, Version};
use crate::ledger::user::{Context, Delivery, User};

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
    pub(crate) fn absorb(&mut self, other: Showings) {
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

/// Returns whether the cap prevents an offer or a grant at `at`.
pub(crate) fn wait(user: &User, campaigns: &Campaigns, delivery: &Delivery, at: LedgerTime, version: Version) -> Option<CapWait> {
    let may_wait = !delivery.is_seen() && !delivery.is_exempt() && !delivery.may_be_on_screen();
    let cap = campaigns.cap_of(&delivery.content, version).filter(|_| may_wait)?;
    let pending_count = if mutant!(CapIgnoresOffers) { 0 } else { pending_offers(user, campaigns, delivery, version).count() };
    let Some(shown_max) = usize::from(cap.max).checked_sub(pending_count + 1) else { return Some(CapWait { until: None }) };
    let until = user.targeting()?.showings.as_ref()?.times.iter().rev().nth(shown_max)?.plus(cap.per);
    (until > at).then_some(CapWait { until: Some(until) })
}

/// Returns the other offers that count towards the cap. An offer counts before its ack, or all offers would leave
/// at once. A lost device may still show its offer.
pub(crate) fn pending_offers<'a>(
    user: &'a User,
    campaigns: &Campaigns,
    waiting: &Delivery,
    version: Version,
) -> impl Iterator<Item = &'a Delivery> {
    user.buffer.iter().filter(move |other| {
        let may_be_shown = other.may_be_on_screen() || !user.is_off_other_screens(other);
        let is_exempt = || other.is_exempt() && other.holders().iter().all(|holder| other.for_device(&holder.device).is_exempt());
        let is_capped = || !other.is_seen() && !is_exempt() && campaigns.cap_of(&other.content, version).is_some();
        may_be_shown && other.sequence != waiting.sequence && is_capped()
    })
}

/// Keeps the showings for as long as the current period counts them.
pub(crate) fn extend_showings(user: &mut User, context: &Context<'_>) {
    let cap = context.campaigns.team.cap.filter(|_| context.settings.version.cap_follows_edits());
    if let Some((cap, showings)) = cap.zip(user.targeting_mut().and_then(|targeting| targeting.showings.as_mut())) {
        showings.expires_at = showings.times.last().map_or(showings.expires_at, |last| last.plus(cap.per).max(showings.expires_at));
    }
}

/// Counts the first showing of a delivery.
pub(crate) fn count_showing(user: &mut User, context: &Context<'_>, content: &Content) {
    if let Some(cap) = context.campaigns.cap_of(content, context.settings.version) {
        let showing = Showings { times: vec![context.at], expires_at: context.at.plus(cap.per) };
        user.ensure_targeting().showings.get_or_insert_default().absorb(showing);
    }
}
