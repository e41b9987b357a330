//! A user must stay eligible for a campaign until its delivery is shown.
//!
//! Otherwise the offer is withdrawn. The delivery stays open, because a device may have shown it before the withdraw
//! arrived, and because the user may become eligible again. The same applies to a user who has not begun to answer when
//! the campaign's quota is filled, and to a campaign whose start has moved into the future.

use super::device_tags;
use super::selection::Subject;
use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::registry::{Campaigns, has_started};
use crate::ledger::model::engagement::CHECKLIST_KIND;
use crate::ledger::model::{Content, DeviceId, LedgerTime, Version, WithdrawReason};
use crate::ledger::responses::stops::has_only_stops;
use crate::ledger::user::state::buffer::ReplayBuffer;
use crate::ledger::user::{Context, Delivery, User};

impl Delivery {
    /// Returns the reason for taking the delivery from a device while it stays open.
    pub(crate) fn release_reason(&self, context: &Context<'_>) -> WithdrawReason {
        if context.campaigns.is_surplus(self, context.settings.version) { WithdrawReason::QuotaFilled } else { WithdrawReason::Moved }
    }

    /// Returns whether the delivery's data only records a tour's stops, which takes no action of the user.
    pub(crate) fn has_only_stops(&self, version: Version) -> bool {
        version.separates_stops_from_answers() && self.data().is_some_and(has_only_stops)
    }

    pub(super) fn is_begun(&self, version: Version) -> bool {
        self.step > 0 || (self.data().is_some() && !self.has_only_stops(version))
    }

    /// Returns whether this is a campaign delivery that the user has neither seen nor requested.
    pub(super) fn depends_on_eligibility(&self) -> bool {
        self.is_of_campaign() && !self.is_seen() && !self.is_exempt()
    }
}

pub(crate) fn subject_of<'a>(user: &'a User, context: &'a Context<'_>) -> Subject<'a> {
    Subject::of(context.user, user, context.campaigns, context.at, context.settings.version)
}

/// Returns whether a delivery may still be offered. Once the user has begun it, the user may always finish it.
pub(crate) fn is_still_targeted(user: &User, context: &Context<'_>, delivery: &Delivery) -> bool {
    is_targeted(&subject_of(user, context), context, delivery)
}

/// Returns whether the device may not keep the delivery.
pub(crate) fn is_ineligible_for(user: &User, context: &Context<'_>, delivery: &Delivery, device: &DeviceId) -> bool {
    context.settings.version.requires_eligibility_until_shown() && !may_keep(user, &subject_of(user, context), context, delivery, device)
}

fn may_keep(user: &User, subject: &Subject<'_>, context: &Context<'_>, delivery: &Delivery, device: &DeviceId) -> bool {
    is_targeted(subject, context, delivery) && !device_tags::excluded_devices(user, subject, delivery).contains(device)
}

/// Returns whether the user has an unseen delivery that waits for the campaign's trigger, after an edit of the
/// trigger.
pub(crate) fn waits_for_trigger(user: &User, context: &Context<'_>, campaign: &Campaign) -> bool {
    context.settings.version.requires_eligibility_until_shown()
        && user.buffer.of(campaign.id()).any(Delivery::depends_on_eligibility)
        && !subject_of(user, context).is_triggered(campaign)
}

/// Withdraws the offers that the user is no longer eligible for, and schedules the next check that depends on time.
///
/// A holder on a lease cannot receive a withdraw. It is checked when it reattaches.
pub(crate) fn withdraw_ineligible(user: &mut User, context: &mut Context<'_>) {
    let may_hold_offers = user.buffer.campaign_count() > 0 && user.devices.attached_count() > 0;
    if !may_hold_offers || !context.settings.version.requires_eligibility_until_shown() {
        return;
    }
    let subject = subject_of(user, context);
    let mut ineligible = Vec::new();
    for (index, delivery) in user.buffer.iter().enumerate() {
        let holders = delivery.holders().iter().filter(|holder| !may_keep(user, &subject, context, delivery, &holder.device));
        ineligible.extend(holders.map(|holder| (index, holder.device.clone())));
    }
    if let Some(at) = next_eligibility_change(&user.buffer, &subject, context) {
        user.evaluate_campaigns_at(at);
    }
    for (index, device) in ineligible {
        let Some(connection) = user.devices.connection_of(&device) else { continue };
        let delivery = user.buffer.get_mut(index);
        context.send_withdraw(connection, delivery, delivery.release_reason(context));
        delivery.demote_holder(&device);
    }
}

/// Returns whether the start of the delivery's campaign has moved into the future.
pub(crate) fn is_postponed(context: &Context<'_>, delivery: &Delivery) -> bool {
    delivery.is_of_campaign()
        && context.settings.version.follows_schedule_edits()
        && context.campaigns.starts_at(&delivery.content).is_some_and(|starts_at| starts_at > context.at)
        && !mutant!(PostponedCampaignShown)
}

/// Returns whether the user is in the middle of the delivery. Messages and checklists have no steps to finish.
fn may_be_finished_early(context: &Context<'_>, delivery: &Delivery) -> bool {
    let has_steps =
        context.campaigns.of(&delivery.content).is_some_and(|stored| !stored.is_message() && !stored.has_kind(&[CHECKLIST_KIND]));
    has_steps && delivery.may_be_on_screen() && delivery.is_begun(context.settings.version)
}

fn next_eligibility_change(buffer: &ReplayBuffer, subject: &Subject<'_>, context: &Context<'_>) -> Option<LedgerTime> {
    // A shown delivery still waits for a device whose tags were not among those of its offers.
    let affected = buffer.iter().filter(|delivery| delivery.depends_on_eligibility() || delivery.offered_tags.is_some());
    affected.filter_map(|delivery| subject.next_audience_change(&context.campaigns.of(&delivery.content)?.snapshot.campaign)).min()
}

fn is_targeted(subject: &Subject<'_>, context: &Context<'_>, delivery: &Delivery) -> bool {
    let is_manual = || context.campaigns.of(&delivery.content).is_some_and(|stored| stored.snapshot.campaign.spec().options.is_manual);
    if context.campaigns.is_surplus(delivery, context.settings.version) || delivery.was_snoozed && !delivery.is_exempt() && is_manual() {
        return false;
    }
    if is_postponed(context, delivery) && !may_be_finished_early(context, delivery) {
        return false;
    }
    let ignores_edits = !delivery.depends_on_eligibility();
    ignores_edits || mutant!(CampaignEditIgnored) || context.campaigns.targets_user(&delivery.content, subject)
}

impl Campaigns {
    /// Returns whether a delivery's campaign has all the answers that its quota asks for, and the user has not begun
    /// it.
    pub(crate) fn is_surplus(&self, delivery: &Delivery, version: Version) -> bool {
        let is_filled = self.has_filled && self.of(&delivery.content).is_some_and(|stored| stored.snapshot.campaign.is_filled);
        is_filled && !delivery.is_begun(version)
    }

    /// Returns whether a delivery's campaign has started and still targets the user.
    pub(crate) fn targets_user(&self, content: &Content, subject: &Subject<'_>) -> bool {
        self.of(content).map(|stored| &stored.snapshot.campaign).is_some_and(|campaign| {
            let is_launched = has_started(campaign, subject.at) && !campaign.spec().options.is_draft;
            is_launched && subject.stays_eligible(campaign)
        })
    }
}
