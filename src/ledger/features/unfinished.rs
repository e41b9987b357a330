//! What a person's unfinished deliveries of a campaign leave for the next one: responses that become duplicates once it
//! gets data, and a checklist's ticks (G15).
//!
//! A response that settled before a merge stays under its old ID, possibly on another shard. The ledger queues it as a
//! [`PendingDuplicate`], which the merge service passes on.
//!
//! A late answer that arrives after a new round has begun always counts.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::participation::Participations;
use super::requests;
use crate::ledger::campaign::Campaign;
use crate::ledger::model::{EngagementId, LedgerTime, State, UserId, WindowId};
use crate::ledger::responses::{PendingDuplicate, ResponseKey, StoreChange};
use crate::ledger::user::{Context, Delivery, Ending, Settled, User};

/// The leftovers of one round.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Unfinished {
    pub(crate) round: u32,
    /// The time from which the campaign's `window` counts.
    pub(crate) since: LedgerTime,
    /// The responses that count although they were not completed, with the merged ID that each is stored under. There
    /// are several only after a merge.
    pub(crate) responses: BTreeSet<(WindowId, Option<UserId>)>,
    /// The IDs of the ticked items.
    pub ticks: BTreeSet<String>,
}

impl Unfinished {
    pub(crate) fn is_of_round(&self, campaign: &Campaign, at: LedgerTime) -> bool {
        let engagement = &campaign.spec().engagement;
        self.round >= campaign.round && (engagement.is_forever || engagement.window.is_none_or(|window| self.since.plus(window) > at))
    }

    fn is_empty(&self) -> bool {
        self.responses.is_empty() && self.ticks.is_empty()
    }

    pub fn has_responses(&self) -> bool {
        !self.responses.is_empty()
    }

    pub fn has_response(&self, window: WindowId) -> bool {
        self.responses.iter().any(|(own, _)| *own == window)
    }

    /// Removes the response in this window, either the user's own or that of a merged ID. Returns whether it counted.
    pub fn remove_response(&mut self, window: WindowId, is_merged: bool) -> bool {
        let found = self.responses.iter().find(|(own, merged_id)| *own == window && merged_id.is_some() == is_merged).cloned();
        found.is_some_and(|response| self.responses.remove(&response))
    }
}

impl Settled {
    /// Returns whether the delivery belongs to the campaign's current round, even if it is superseded.
    pub(super) fn is_of_round(&self, context: &Context<'_>, campaign: &Campaign) -> bool {
        self.campaign_delivery.is_some_and(|past| past.campaign_number == campaign.number && past.round >= campaign.round)
            && context.campaigns.counts_until(self, context.settings.version) > context.at
    }

    pub(super) fn window_since(&self) -> LedgerTime {
        if self.state.is_done() { self.times.settled_at } else { self.window.opened_at() }
    }
}

impl Context<'_> {
    /// Returns the campaign with this number, if the ledger keeps its leftovers.
    pub(crate) fn tracked_campaign(&self, number: Option<u64>) -> Option<&Campaign> {
        let campaign = self.campaigns.by_number(number.filter(|_| self.settings.version.counts_person_once())?)?;
        campaign.keeps_user_state().then_some(campaign)
    }
}

/// Returns the leftovers of the current round. Rule version 9 did not store them, so the records stand in.
pub(crate) fn current(user: &User, context: &Context<'_>, campaign: &Campaign) -> Unfinished {
    let stored = user.participations.get(campaign.number).unfinished.filter(|own| own.is_of_round(campaign, context.at));
    stored.unwrap_or_else(|| {
        let mut derived = Unfinished { round: campaign.round, ..Unfinished::default() };
        let answered =
            requests::records_of(&user.settled, campaign).filter(|record| record.state != State::Completed && record.has_response(context));
        for record in answered.filter(|record| record.is_of_round(context, campaign) && !campaign.repeats_on_request()) {
            derived.since = derived.since.max(record.window_since());
            derived.responses.insert((record.window, None));
        }
        derived
    })
}

/// Changes the leftovers. An entry that becomes empty stays, because the records no longer tell what counts.
pub(crate) fn update(user: &mut User, context: &Context<'_>, campaign: &Campaign, since: LedgerTime, change: impl FnOnce(&mut Unfinished)) {
    let mut unfinished = current(user, context, campaign);
    let was_empty = unfinished.is_empty();
    unfinished.since = unfinished.since.max(since);
    change(&mut unfinished);
    if !was_empty || !unfinished.is_empty() {
        user.participations.update(campaign.number, |own| own.unfinished = Some(unfinished));
    }
}

/// Drops the leftovers, because a new round begins.
pub(crate) fn clear(participations: &mut Participations, context: &Context<'_>, id: &EngagementId) {
    if let Some(campaign) = context.campaigns.get(id).filter(|campaign| participations.get(campaign.number).unfinished.is_some()) {
        participations.update(campaign.number, |own| own.unfinished = None);
    }
}

/// Stores what a delivery that ends leaves behind.
pub(crate) fn keep(user: &mut User, context: &Context<'_>, delivery: &Delivery, ending: &Ending) {
    let Some(campaign) = context.tracked_campaign(delivery.content.campaign()) else { return };
    let since = if ending.state.is_done() { context.at } else { delivery.published_at };
    update(user, context, campaign, since, |own| {
        if ending.state == State::Completed {
            return own.ticks.clear();
        }
        if delivery.data().is_some() && !ending.has_duplicate_response && !campaign.repeats_on_request() {
            own.responses.insert((delivery.window, None));
        }
        if !mutant!(DismissalDropsTicks) {
            own.ticks.extend(context.campaigns.ticked_items(&delivery.id(), delivery.arm, delivery.data()));
        }
    });
}

/// Makes the person's earlier unfinished responses duplicates, because the delivery in `window` has data.
pub(crate) fn count_once(user: &mut User, context: &mut Context<'_>, campaign_number: Option<u64>, window: WindowId) {
    let Some(campaign) = context.tracked_campaign(campaign_number).filter(|_| !mutant!(EarlierResponseCounts)) else { return };
    let (campaign_number, mut earlier) = (campaign.number, BTreeSet::new());
    update(user, context, campaign, LedgerTime(0), |own| earlier = std::mem::take(&mut own.responses));
    earlier.remove(&(window, None));
    for (window, merged_id) in earlier {
        let key = ResponseKey { campaign: campaign_number, user: merged_id.unwrap_or_else(|| context.user.clone()), window };
        if key.user == *context.user {
            context.responses.push(StoreChange::MarkDuplicate(key, context.at));
        } else {
            context.campaigns.collection.pending_duplicates.insert(PendingDuplicate { key, user: context.user.clone() });
        }
    }
}

/// Lets a late answer count, unless a later or completed delivery has data. Returns whether it is a duplicate.
pub(crate) fn count_late_answer(user: &mut User, context: &mut Context<'_>, record: &Settled) -> bool {
    let number = record.campaign_delivery.map(|past| past.campaign_number);
    let counts_once = |campaign: &&Campaign| !campaign.repeats_on_request() && record.is_of_round(context, campaign);
    let Some(campaign) = context.tracked_campaign(number).filter(counts_once) else { return false };
    let (campaign_number, mut unfinished) = (campaign.number, current(user, context, campaign));
    if unfinished.responses.contains(&(record.window, None)) {
        return false;
    }
    let is_answered_completion =
        |other: Settled| other.state == State::Completed && other.has_response(context) && other.is_of_round(context, campaign);
    let is_duplicate = unfinished.responses.last().is_some_and(|(window, _)| *window > record.window)
        || user.buffer.of(&record.id).any(|open| open.data().is_some())
        || requests::records_of(&user.settled, campaign).any(is_answered_completion);
    if !is_duplicate {
        count_once(user, context, number, record.window);
        unfinished.responses = BTreeSet::from([(record.window, None)]);
    }
    // It is stored even if it is empty, or the record would pass for a response that counts.
    unfinished.since = unfinished.since.max(record.window_since());
    user.participations.update(campaign_number, |own| own.unfinished = Some(unfinished));
    is_duplicate
}
