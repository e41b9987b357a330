//! A user's campaign deliveries.
//!
//! They are ordinary deliveries that are created when a campaign reaches the user, updated in place when it is edited,
//! and withdrawn when it is withdrawn.

use super::{device_tags, eligibility, event_values, experiments, follow_up, imports, requests, triggers, unfinished};
use crate::ledger::campaign::registry::{Campaigns, Due, KNOWN_MAX, Listable};
use crate::ledger::capacity::BulkRoom;
use crate::ledger::model::effect::PersonalValues;
use crate::ledger::model::reply::ListReply;
use crate::ledger::model::{Content, EngagementId, LedgerTime, Millis, Settings, State, Version};
use crate::ledger::outcomes::outcome::{OutcomeKind, Reason};
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::targeting::recorded::EVENT_PREFIX;
use crate::ledger::targeting::tags::Tags;
use crate::ledger::user::state::buffer::ReplayBuffer;
use crate::ledger::user::state::evaluated_change::EvaluatedChange;
use crate::ledger::user::state::profile::Listing;
use crate::ledger::user::{Context, Delivery, Ending, OutcomeSubject, Settled, Spread, User};

/// Returns the maximum number of campaigns that list one user. A campaign that ended by time or quota keeps its list,
/// because an edit can reopen it.
fn listings_max(version: Version) -> usize {
    if version.exempts_ended_campaigns() { KNOWN_MAX } else { 256 }
}

/// Applies campaign edits and withdrawals to the user's listings and open deliveries.
pub(crate) fn apply_campaign_changes(user: &mut User, context: &mut Context<'_>) {
    if !user.evaluated_change.is_complete_at(context.campaigns.changes())
        && let Some(profile) = &mut user.profile
    {
        profile.listed.retain(|listing| context.campaigns.is_current(&listing.id, listing.campaign_number));
    }
    let mut index = 0;
    while user.buffer.campaign_count() > 0 && index < user.buffer.len() {
        let delivery = user.buffer.get(index);
        match context.campaigns.due_of(delivery) {
            // The first offer raced with an edit that assumed there was none, so the user starts again.
            Some(due) if !due.is_deliverable || delivery.state > State::Queued && !has_same_flow(&delivery.content, &due.content) => {
                user.settle(context, index, Ending::because(State::Withdrawn, Reason::Reset));
            }
            Some(due) if delivery.is_of_campaign() && !is_up_to_date(delivery, &due, context.settings.window_length) => {
                let mut delivery = user.buffer.remove(index);
                let has_new_content = delivery.content.revision() != due.content.revision();
                let unseen_after = delivery.content.unseen_after();
                (delivery.closes_at, delivery.expires_at) = ends(&due, delivery.published_at, context.settings.window_length);
                delivery.replace_content(due.content, context.settings.version);
                delivery.reschedule_unseen(unseen_after, context.at);
                if has_new_content {
                    user.send_update(context, &mut delivery);
                }
                user.buffer.insert(delivery);
                // A new priority may have reordered the buffer.
                index = 0;
            }
            None if delivery.is_of_campaign() => user.settle(context, index, Ending::because(State::Withdrawn, Reason::Publisher)),
            _ => index += 1,
        }
    }
}

/// Returns whether a campaign change may affect the user and has not been applied yet.
pub(crate) fn is_behind_campaigns(user: &User, campaigns: &Campaigns, settings: &Settings, at: LedgerTime) -> bool {
    let may_get_more = !user.evaluated_change.is_complete_at(campaigns.changes())
        && (user.devices.is_present() || has_pending_listing(user, campaigns, at, settings.version));
    let has_old_request = user.buffer.iter().any(|delivery| delivery.has_old_request(settings.version));
    may_get_more || has_old_request || has_outdated_deliveries(&user.buffer, campaigns, settings.window_length)
}

/// Returns whether a listing needs work while the user is offline: its campaign is due for delivery, or is gone and
/// the listing can be removed.
fn has_pending_listing(user: &User, campaigns: &Campaigns, at: LedgerTime, version: Version) -> bool {
    let mut listed = user.profile.iter().flat_map(|profile| &profile.listed);
    listed.any(|Listing { id, campaign_number, .. }| {
        let runs = || campaigns.is_running_with_list(id, at) && !has_received(user, campaigns, at, version, id);
        !campaigns.is_current(id, *campaign_number) || runs()
    })
}

/// Marks a connected user as visited even if a delivery has to wait, so that the sweep moves on to other users.
pub(crate) fn mark_visited(user: &mut User, context: &Context<'_>) {
    let changes = context.campaigns.changes();
    if !user.devices.is_empty() && !user.evaluated_change.is_complete_at(changes) {
        user.evaluated_change = EvaluatedChange::incomplete(changes);
    }
}

/// Returns whether any campaign delivery differs from the current state of its campaign.
pub(crate) fn has_outdated_deliveries(buffer: &ReplayBuffer, campaigns: &Campaigns, window_length: Millis) -> bool {
    let is_outdated = |delivery: &Delivery| {
        delivery.is_of_campaign() && campaigns.due_of(delivery).is_none_or(|due| !is_up_to_date(delivery, &due, window_length))
    };
    buffer.campaign_count() > 0 && buffer.iter().any(is_outdated)
}

/// Creates a delivery for each running campaign that targets the user and has not been delivered yet.
pub(crate) fn join_campaigns(user: &mut User, context: &mut Context<'_>) {
    if user.evaluated_change.is_complete_at(context.campaigns.changes()) || !user.may_get_campaigns() {
        return;
    }
    // Wait for a merge in progress, because the old ID may already have settled these campaigns.
    if user.waits_for_merge(context) {
        return;
    }
    let (mut selected, bytes_before) = (context.campaigns.for_user(&eligibility::subject_of(user, context)), user.participations.bytes());
    selected.sort_by_key(|id| !context.campaigns.followed.contains(id));
    for id in selected {
        if !may_receive(user, context.campaigns, context.at, context.settings.version, &id) {
            continue;
        }
        if user.buffer.of(&id).next().is_some() {
            requests::make_ordinary(user, context, &id);
            continue;
        }
        // Every attach repeats this evaluation. A listed user's delivery waits for a matching device instead.
        let is_listed = context.campaigns.is_running_with_list(&id, context.at);
        if !is_listed && !has_device_for(user, context, &id) {
            continue;
        }
        // Retry on the next command, when there may be room.
        if user.reserve_campaign_delivery(context).is_err() {
            return;
        }
        if !imports::continues_round(user, context, &id) {
            unfinished::clear(&mut user.participations, context, &id);
        }
        create_campaign_delivery(user, context, &id);
        // Another campaign may require or exclude the variant that was just assigned.
        if user.participations.bytes() > bytes_before && context.campaigns.followed.contains(&id) {
            return join_campaigns(user, context);
        }
    }
    follow_up::schedule(user, context);
    imports::schedule(user, context);
    user.evaluated_change = EvaluatedChange::complete(context.campaigns.changes());
}

/// Returns whether one attached device passes both the `show_on` and the audience of a campaign that selects the user.
fn has_device_for(user: &User, context: &Context<'_>, id: &EngagementId) -> bool {
    let mut filter = context.campaigns.device_filter(id, context.at, context.settings.version);
    if user.has_mixed_tags()
        && let Some(campaign) = context.campaigns.get(id)
    {
        filter.excluded = device_tags::devices_outside_audience(user, &eligibility::subject_of(user, context), campaign);
    }
    filter.accepts_any(&user.devices)
}

/// Returns whether an open delivery, a record of this ID, an import or the control group blocks the campaign.
fn has_received(user: &User, campaigns: &Campaigns, at: LedgerTime, version: Version, id: &EngagementId) -> bool {
    user.buffer.of(id).next().is_some() || !may_receive(user, campaigns, at, version, id)
}

/// The opposite of [`has_received`], except that a delivery which only a request has opened blocks nothing.
pub(crate) fn may_receive(user: &User, campaigns: &Campaigns, at: LedgerTime, version: Version, id: &EngagementId) -> bool {
    let is_blocked = user.spreads.iter().any(|spread| spread.is_of(id))
        || user.buffer.of(id).any(|delivery| !delivery.is_on_demand())
        || user.settled.of(id).any(|record| record.blocks_campaign(campaigns, at, version))
        || imports::is_in_force(user, campaigns, id, at) && !mutant!(ImportIgnored)
        || !user.participations.is_empty()
            && campaigns.get(id).is_some_and(|campaign| experiments::is_in_control(&user.participations, campaign));
    !is_blocked
}

/// Removes the record of a delivery that ended before the user's turn. Returns its state and whether it had been
/// offered, or `None` if there is no such record.
fn remove_premature_record(user: &mut User, context: &mut Context<'_>, due: &Due) -> Option<(State, bool)> {
    let id = due.content.id();
    let is_early = |record: &Settled| {
        record.campaign_delivery.is_some_and(|past| due.content.campaign() == Some(past.campaign_number))
            && context.campaigns.expired_prematurely(&id, record)
    };
    let early = user.settled.of(&id).find(is_early)?;
    user.retire_records(context, |record| *record == early, |user| user.remove_record(context, &early));
    if early.data.is_some_and(|data| data.is_target_missing) {
        context.campaigns.count(&due.content, |totals| totals.add_missing(early.step, -1));
    }
    early.campaign_delivery.map(|past| (early.state, past.was_offered))
}

/// Ends the wait for a campaign, for a user who is in its control group or has finished it elsewhere.
pub(super) fn hold_back(user: &mut User, context: &mut Context<'_>, content: &Content) {
    triggers::finish(user, content.campaign());
    let mut listed = user.profile.iter_mut().flat_map(|profile| &mut profile.listed);
    if let Some(listing) = listed.find(|listing| content.campaign() == Some(listing.campaign_number) && listing.is_waiting) {
        listing.is_waiting = false;
        context.campaigns.count(content, |totals| totals.waiting -= 1);
    }
}

/// Assigns the user and creates the delivery. Control users pass the same checks first, so the arms are comparable.
pub(super) fn create_campaign_delivery(user: &mut User, context: &mut Context<'_>, id: &EngagementId) {
    let experiment = context.campaigns.get(id).filter(|campaign| campaign.is_experiment()).cloned();
    let arm = experiment.and_then(|campaign| experiments::assign(&mut user.participations, context, &campaign));
    let Some(due) = context.campaigns.due(id, arm) else { return };
    if !due.is_deliverable {
        return hold_back(user, context, &due.content);
    }
    let ended_early = remove_premature_record(user, context, &due);
    user.last_sequence += 1;
    let window = context.next_window();
    let (closes_at, expires_at) = ends(&due, context.at, context.settings.window_length);
    let spread = Spread {
        sequence: user.last_sequence,
        window,
        published_at: context.at,
        closes_at,
        expires_at,
        has_deliveries: false,
        ended: None,
        content: due.content.clone(),
    };
    user.buffer.insert(Delivery { arm, ..spread.into_delivery() });
    triggers::mark_delivered(user, due.content.campaign());
    context.report(OutcomeKind::Published, OutcomeSubject { arm, ..OutcomeSubject::engagement(id.clone(), Some(window)) });
    let listing = user.profile.as_mut().and_then(|profile| {
        profile.listed.iter_mut().find(|listing| due.content.campaign() == Some(listing.campaign_number) && listing.is_waiting)
    });
    // A listed user has counted as waiting since being listed.
    let was_waiting = listing.is_some_and(|listing| std::mem::take(&mut listing.is_waiting));
    context.campaigns.count(&due.content, |totals| {
        totals.waiting += i64::from(!was_waiting);
        // Replace the earlier delivery in the totals, so that the user is counted once.
        if let Some((state, was_offered)) = ended_early {
            *totals.counter_mut(state) -= 1;
            totals.offered -= i64::from(was_offered);
        }
    });
}

/// Returns the number of a campaign whose list can change, or else the reply to the change.
fn changeable_list(context: &Context<'_>, id: &EngagementId) -> Result<u64, ListReply> {
    match context.campaigns.listing(id, context.at) {
        Listable::Number(campaign_number) => Ok(campaign_number),
        Listable::Unknown => Err(ListReply::Unknown),
        Listable::Ended => Err(ListReply::Ended),
        Listable::NotByName => Err(ListReply::NotByName),
    }
}

/// Adds the user to a campaign's list.
pub(crate) fn list(user: &mut User, context: &mut Context<'_>, id: &EngagementId, room: BulkRoom) -> ListReply {
    let campaign_number = match changeable_list(context, id) {
        Ok(campaign_number) => campaign_number,
        Err(reply) => return reply,
    };
    let is_waiting = !has_received(user, context.campaigns, context.at, context.settings.version, id);
    let profile = user.profile.get_or_insert_default();
    if profile.is_listed(campaign_number) {
        return ListReply::Duplicate;
    }
    if room == BulkRoom::Reserved || profile.listed.len() >= listings_max(context.settings.version) {
        return ListReply::Full;
    }
    if profile.listed.is_empty() {
        // Most users are on one list, and a push would allocate for four.
        profile.listed.reserve_exact(1);
    }
    profile.listed.push(Listing { id: id.clone(), campaign_number, is_waiting });
    context.campaigns.count_of(id, campaign_number, |totals| {
        totals.listed += 1;
        totals.waiting += i64::from(is_waiting);
    });
    user.evaluated_change.invalidate();
    ListReply::Listed
}

/// Removes the user from a campaign's list. The user can finish a delivery that they have seen or requested.
pub(crate) fn unlist(user: &mut User, context: &mut Context<'_>, id: &EngagementId) -> ListReply {
    let campaign_number = match changeable_list(context, id) {
        Ok(campaign_number) => campaign_number,
        Err(reply) => return reply,
    };
    let Some(profile) = &mut user.profile else { return ListReply::NotListed };
    let Some(index) = profile.listed.iter().position(|listing| listing.campaign_number == campaign_number) else {
        return ListReply::NotListed;
    };
    if mutant!(RemovedUserStaysListed) {
        return ListReply::Removed;
    }
    let Listing { is_waiting, .. } = profile.listed.remove(index);
    context.campaigns.count_of(id, campaign_number, |totals| {
        totals.listed -= 1;
        totals.waiting -= i64::from(is_waiting);
    });
    withdraw_unseen(user, context, campaign_number);
    ListReply::Removed
}

/// Withdraws an unseen delivery in such a way that the user can get the campaign again.
fn withdraw_unseen(user: &mut User, context: &mut Context<'_>, campaign_number: u64) {
    let is_unseen = |delivery: &Delivery| delivery.content.campaign() == Some(campaign_number) && delivery.depends_on_eligibility();
    let Some(index) = user.buffer.position(is_unseen) else { return };
    let ending = Ending { is_provisional: true, ..Ending::because(State::Withdrawn, Reason::Publisher) };
    let has_aliases = user.profile.as_ref().is_some_and(|profile| !profile.key_aliases.is_empty());
    if user.buffer.get(index).state > State::Queued || has_aliases {
        // A device may have shown it, and a late answer needs the record.
        return user.settle(context, index, ending);
    }
    // Nothing stays, so that a list which changes every night does not grow with everyone who was ever on it.
    let delivery = user.buffer.remove(index);
    user.end_without_record(context, &delivery, &ending);
    context.campaigns.count(&delivery.content, |totals| totals.withdrawn -= 1);
}

/// Takes over a listing from a merged ID.
pub(crate) fn receive_listing(user: &mut User, context: &mut Context<'_>, Listing { id, campaign_number, is_waiting }: Listing) {
    let has_received = has_received(user, context.campaigns, context.at, context.settings.version, &id);
    let profile = user.profile.get_or_insert_default();
    let is_new = !profile.is_listed(campaign_number) && profile.listed.len() < listings_max(context.settings.version);
    let still_waits = is_waiting && is_new && !has_received;
    if is_waiting && !still_waits {
        context.campaigns.count_of(&id, campaign_number, |totals| totals.moved(State::Queued, State::Withdrawn));
    }
    if is_new {
        profile.listed.push(Listing { id, campaign_number, is_waiting: still_waits });
    } else if context.settings.version.counts_list_exactly() {
        context.campaigns.count_of(&id, campaign_number, |totals| totals.listed -= 1);
    }
}

/// Removes an erased user from all lists, and counts waiting listings as dropped.
pub(crate) fn leave_lists(user: &mut User, context: &mut Context<'_>) {
    let listed = user.profile.as_mut().map(|profile| std::mem::take(&mut profile.listed));
    for Listing { id, campaign_number, is_waiting } in listed.into_iter().flatten() {
        if context.settings.version.counts_list_exactly() {
            context.campaigns.count_of(&id, campaign_number, |totals| totals.listed -= 1);
        }
        if is_waiting {
            context.campaigns.count_of(&id, campaign_number, |totals| totals.moved(State::Queued, State::Dropped));
        }
    }
}

/// Returns the values for a device with these tags, if the delivery's campaign is personalised. A tag overrides an
/// attribute. A `$event` name has a value only from the delivery's event.
pub(crate) fn personal_values(user: &User, context: &Context<'_>, delivery: &Delivery, tags: Option<&Tags>) -> Option<PersonalValues> {
    let stored = (delivery.is_of_campaign() || delivery.is_test).then(|| context.campaigns.by_id.get(&delivery.id()))??;
    let names = &stored.snapshot.campaign.spec().options.personalize;
    let unlisted = if context.settings.version.fills_unlisted_placeholders() { stored.unlisted_names.as_slice() } else { &[] };
    if names.is_empty() && unlisted.is_empty() {
        return None;
    }
    let tag_values = tags.map(Attributes::from_tags);
    let value = |name: &str| match name.strip_prefix(EVENT_PREFIX).filter(|_| context.settings.version.fills_event_placeholders()) {
        Some(property) => event_values::find(user, &delivery.id(), delivery.window)?.get(property).cloned(),
        None if device_tags::hides_attribute(tags, name, context.settings.version) => None,
        None => tag_values.as_ref().and_then(|values| values.get(name)).or_else(|| user.targeting()?.attributes.get(name)).cloned(),
    };
    // Only the listed attributes may reach a device, so the others have no value.
    let values = names.iter().map(|name| (name.clone(), value(name))).chain(unlisted.iter().map(|name| (name.clone(), None)));
    Some(PersonalValues(values.collect()))
}

/// Returns `closes_at` and `expires_at` for a campaign delivery.
fn ends(due: &Due, published_at: LedgerTime, window_length: Millis) -> (LedgerTime, LedgerTime) {
    let content: &Content = &due.content;
    let closes_at = published_at.plus(content.window().unwrap_or(window_length)).min(due.ends_at.unwrap_or(LedgerTime(u64::MAX)));
    let expires_at = content.ttl().map_or(closes_at, |ttl| published_at.plus(ttl));
    (closes_at, expires_at.min(closes_at))
}

/// Returns whether two contents agree in the fields that progress and holders depend on.
fn has_same_flow(one: &Content, other: &Content) -> bool {
    (one.steps(), one.settle_on(), one.targets()) == (other.steps(), other.settle_on(), other.targets())
}

/// Returns whether a delivery matches its campaign's current content and end time.
fn is_up_to_date(delivery: &Delivery, due: &Due, window_length: Millis) -> bool {
    delivery.content.revision() == due.content.revision() && delivery.closes_at == ends(due, delivery.published_at, window_length).0
}

impl Campaigns {
    /// Returns the current content and end time for a delivery, or `None` if its campaign was withdrawn.
    pub(crate) fn due_of(&self, delivery: &Delivery) -> Option<Due> {
        self.of(&delivery.content).map(|stored| stored.due(delivery.arm))
    }
}
