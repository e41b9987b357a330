//! Moves a user's assignments, results, imports and unfinished responses in a merge.

use std::collections::BTreeSet;

use super::MergeItem;
use crate::ledger::campaign::assignment::{Assignment, CurrentDelivery};
use crate::ledger::features::participation::{Participation, Participations};
use crate::ledger::features::unfinished::{self, Unfinished};
use crate::ledger::features::{experiments, imports, moves, recording};
use crate::ledger::model::{EngagementId, LedgerTime, State, UserId, WindowId};
use crate::ledger::responses::import::Collector;
use crate::ledger::responses::{Cause, Response, ResponseKey, StoreChange};
use crate::ledger::user::state::settled::is_blocking;
use crate::ledger::user::{Context, Delivery, Settled, User};

fn current_delivery(user: &User, context: &Context<'_>, number: u64) -> Option<CurrentDelivery> {
    let id = context.campaigns.by_number(number)?.id();
    if let Some(open) = user.buffer.of(id).find(|open| open.content.campaign() == Some(number)) {
        return Some(CurrentDelivery { arm: open.arm, window: open.window, is_seen: open.is_seen(), done_at: None });
    }
    let record = user.settled.of(id).filter(|record| is_blocking(context, record)).last()?;
    let done_at = record.state.is_done().then_some(record.times.settled_at);
    Some(CurrentDelivery { arm: record.arm, window: record.window, is_seen: record.campaign_delivery?.was_seen, done_at })
}

/// Returns the participations as items of a merge, which must follow the deliveries and records.
pub(super) fn moved_participations(user: &User, context: &Context<'_>) -> Vec<MergeItem> {
    let moved = |participation: Participation| MergeItem::Participation {
        window: current_delivery(user, context, participation.campaign_number).map(|current| current.window),
        participation,
    };
    user.participations.iter().map(moved).collect()
}

/// Takes over a participation of a merged ID, whose delivery had this window.
pub(super) fn receive_participation(user: &mut User, context: &mut Context<'_>, mut other: Participation, window: Option<WindowId>) {
    let number = other.campaign_number;
    let import = user.participations.get(number).import.max(other.import.filter(|_| !mutant!(MergeDropsImport)));
    imports::store(user, context, number, import);
    let survivor = current_delivery(user, context, number);
    let both = other
        .assignment
        .zip(experiments::assignment_of(&user.participations, number))
        .filter(|_| context.settings.version.counts_first_assignment());
    if let Some((source, target)) = both {
        let goal = context.campaigns.by_number(number).and_then(|campaign| campaign.spec().options.goal.as_ref());
        let merged = Assignment::merged(source, target, survivor, goal);
        experiments::set_assignment(&mut user.participations, context, number, merged);
    }
    user.participations.update(number, |own| {
        let takes_other = match (own.assignment.zip(other.assignment), survivor) {
            _ if both.is_some() => false,
            (None, _) => own.assignment.is_none(),
            // Under rule version 8, the surviving delivery's assignment stays, or else the earlier one.
            (Some((own, other)), Some(survivor)) if own.arm != other.arm => survivor.arm == other.arm,
            (Some(_), Some(survivor)) => Some(survivor.window) == window,
            (Some((own, other)), None) => other.at < own.at,
        };
        if takes_other {
            std::mem::swap(&mut own.assignment, &mut other.assignment);
        }
        own.moves.append(&mut other.moves);
        other.result.iter_mut().flat_map(|result| &mut result.source).for_each(|source| source.is_from_merged_id = true);
        // Remembered answers stay with the surviving record.
        let done_at = survivor.and_then(|survivor| survivor.done_at);
        let results = [other.result.take(), own.result.take()];
        own.merge_results(results.into_iter().flatten().filter(|result| done_at.is_none_or(|at| result.at == at)), context);
    });
    if !mutant!(MergeCountsBothVariants) {
        other.subtract(context);
    }
    if let Some(survivor) = survivor.filter(|survivor| survivor.is_seen) {
        experiments::count_shown(&mut user.participations, context, Some(number), survivor.arm);
    }
}

/// Stores the leftovers that only records tell of, before a merge drops some of those.
pub(super) fn store_unfinished(user: &mut User, context: &Context<'_>) {
    let answered = user.settled.iter().filter(|record| record.state != State::Completed && record.has_answers());
    let numbers: BTreeSet<Option<u64>> = answered.map(|record| record.campaign_delivery.map(|past| past.campaign_number)).collect();
    for campaign in numbers.into_iter().filter_map(|number| context.tracked_campaign(number)) {
        unfinished::update(user, context, campaign, LedgerTime(0), |_| ());
    }
}

/// Removes the leftovers, and returns them as items of a merge, which must precede the deliveries and records.
pub(super) fn move_unfinished(user: &mut User, context: &Context<'_>) -> Vec<MergeItem> {
    store_unfinished(user, context);
    let mut items = Vec::new();
    for own in Vec::from_iter(user.participations.iter()) {
        let Some(unfinished) = own.unfinished else { continue };
        let responses = unfinished.responses.into_iter().map(|(window, merged_id)| (window, merged_id.or(Some(context.user.clone()))));
        let unfinished = Unfinished { responses: responses.collect(), ..unfinished };
        items.push(MergeItem::Unfinished { campaign_number: own.campaign_number, unfinished });
        user.participations.update(own.campaign_number, |own| own.unfinished = None);
    }
    items
}

/// Adds the leftovers of a merged ID.
pub(super) fn receive_unfinished(user: &mut User, context: &Context<'_>, campaign_number: u64, mut other: Unfinished) {
    // The campaign may not have reached this shard yet.
    if let Some(campaign) = context.campaigns.by_number(campaign_number) {
        if !other.is_of_round(campaign, context.at) {
            return;
        }
        let own = unfinished::current(user, context, campaign);
        other.since = other.since.max(own.since);
        other.responses.extend(own.responses);
        other.ticks.extend(own.ticks);
    }
    user.participations.update(campaign_number, |own| own.unfinished = Some(other));
}

/// Removes a merged ID that is being erased from the leftovers and moves.
pub(super) fn forget_merged_id(participations: &mut Participations, erased: &UserId) {
    let mut all = Vec::from_iter(participations.iter());
    for unfinished in all.iter_mut().filter_map(|own| own.unfinished.as_mut()) {
        unfinished.responses.retain(|(_, merged_id)| merged_id.as_ref() != Some(erased));
    }
    all.iter_mut().for_each(|own| own.moves.retain(|step| !step.names(erased)));
    *participations = all.into_iter().filter(|own| !own.is_empty()).collect();
}

/// Stores the response of a delivery that a merge brings. It keeps the attributes and times of its entry in
/// `originals`, if there is one.
pub(super) fn receive_response(user: &mut User, context: &mut Context<'_>, from: &UserId, delivery: &mut Delivery, originals: &[Response]) {
    let window = delivery.window;
    separate_response(user, context, delivery);
    let Some(Response { key, mut record }) = recording::response_to(user, context, delivery, State::InProgress) else { return };
    if let Some(original) = originals.iter().find(|original| (original.key.campaign, original.key.window) == (key.campaign, window)) {
        record = record.after(original.record.clone(), Cause::Server);
    }
    if record.data.is_some() {
        moves::add(&mut user.participations, context, key.campaign, (from.clone(), window), key.window);
    }
    context.put_response(Response { key, record }, Cause::Server);
}

/// Returns whether the user has a delivery or record with this key. Two shards can issue the same window ID.
pub(super) fn is_key_taken(user: &User, id: &EngagementId, window: WindowId) -> bool {
    user.buffer.of(id).any(|own| own.window == window) || user.settled.of(id).any(|own| own.window == window)
}

/// Gives a delivery that a merge brings a new window if its response would replace this user's own.
fn separate_response(user: &User, context: &mut Context<'_>, incoming: &mut Delivery) {
    let (id, window) = (incoming.id(), incoming.window);
    // A delivery that stays open beside the record can still get answers.
    let stays_beside = |own: Settled| own.window == window && (incoming.is_exempt() || !is_blocking(context, &own));
    let may_answer = incoming.has_answers() || context.settings.version.merge_separates_records() && user.settled.of(&id).any(stays_beside);
    if context.settings.version.stores_responses() && incoming.is_of_campaign() && may_answer && is_key_taken(user, &id, window) {
        incoming.window = context.next_window();
    }
}

impl Context<'_> {
    /// Removes the response of an open delivery that a merge has transferred. The target has stored its own copy.
    pub(super) fn remove_moved_response(&mut self, delivery: &Delivery) {
        let has_response = self.settings.version.stores_responses() && delivery.has_answers();
        let collector = self.campaigns.collector_of(&delivery.content, self.settings.version);
        if let Some(Collector { campaign_number: campaign, .. }) = collector.filter(|_| has_response) {
            self.responses.push(StoreChange::Remove(ResponseKey { campaign, user: self.user.clone(), window: delivery.window }));
        }
    }
}
