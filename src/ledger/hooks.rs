//! The steps at which the delivery core in `user` calls the `features`, in the order of a delivery's life.
//!
//! An `index` is the delivery's position in the user's replay buffer.

use super::features::survey_answers::Combined;
use super::features::{
    cap, checklists, deliveries, device_tags, eligibility, event_values, experiments, follow_up, imports, lapse, moves, recording,
    requests, rounds, survey_answers, targeting, test_delivery, triggers, unfinished, visitors,
};
use super::model::effect::Offer;
use super::model::reply::Confirm;
use super::model::{Ack, Attach, DeviceId, EngagementId, LedgerTime, Payload, State};
use super::outcomes::outcome::Reason;
use super::responses::{Cause, ResponseKey, StoreChange};
use super::user::ack::{Contact, Progress};
use super::user::{Context, Delivery, Ending, Settled, User};

// Each of these steps concerns only one feature.
pub(super) use super::features::checklists::{keep_late_ticks, without_ended_items};
pub(super) use super::features::deliveries::personal_values;
pub(super) use super::features::device_tags::{
    of_sender as sender_tags, record_offer as record_offered_tags, review_screen, store as store_tags,
};
pub(super) use super::features::eligibility::{is_ineligible_for, is_still_targeted, withdraw_ineligible};
pub(super) use super::features::link_privacy::unmasked as unmasked_ack;
pub(super) use super::features::requests::{is_requested_again, may_access};
pub(super) use super::features::rounds::schedule_repeat;
pub(super) use super::features::survey_answers::{data_for_device, late_answer_to_store, was_offered_answers};
pub(super) use super::features::test_delivery::find_record as find_test_record;

pub(super) fn on_attach(user: &mut User, context: &Context<'_>, attach: &Attach) {
    if context.link_campaign(&attach.device).is_none() {
        targeting::mark_identified(user);
        targeting::mark_active(user, context);
        visitors::set_visited_at(user, attach.is_visitor.then_some(context.at));
    }
}

/// Updates the campaigns' deliveries, and creates those that the user should now get.
pub(super) fn before_offers(user: &mut User, context: &mut Context<'_>) {
    if user.buffer.campaign_count() > 0 {
        if !user.evaluated_change.is_complete_at(context.campaigns.changes()) {
            checklists::tick(user, context);
        }
        lapse::update_requests(user, context);
    }
    deliveries::join_campaigns(user, context);
}

/// Returns the devices whose token tags keep the delivery from them.
pub(super) fn excluded_devices(user: &User, context: &Context<'_>, delivery: &Delivery) -> Vec<DeviceId> {
    if !delivery.is_of_campaign() {
        return Vec::new();
    }
    device_tags::excluded_devices(user, &eligibility::subject_of(user, context), delivery)
}

pub(super) fn may_offer(user: &User, context: &Context<'_>, delivery: &Delivery) -> bool {
    context.campaigns.may_offer(&delivery.content, delivery.state)
        && !eligibility::is_postponed(context, delivery)
        && is_still_targeted(user, context, delivery)
        && cap::wait(user, context.campaigns, delivery, context.at, context.settings.version).is_none()
}

/// Returns whether a device that reconnects may keep a delivery which it shows but does not hold.
pub(super) fn may_hold(user: &User, context: &Context<'_>, delivery: &Delivery, device: &DeviceId) -> bool {
    cap::wait(user, context.campaigns, delivery, context.at, context.settings.version).is_none()
        && !is_ineligible_for(user, context, delivery, device)
}

/// What a hook asks of `make_offers`.
pub(super) struct AfterOffer {
    /// An offer can make the user eligible for a follow-up.
    pub(super) needs_another_pass: bool,
}

/// Runs just before an offer.
pub(super) fn on_offer(user: &mut User, context: &mut Context<'_>, index: usize) -> AfterOffer {
    experiments::switch_to_winner(user, context, index);
    let delivery = user.buffer.get(index);
    if delivery.state != State::Queued || !delivery.is_of_campaign() {
        return AfterOffer { needs_another_pass: false };
    }
    context.campaigns.count(&delivery.content, |totals| totals.moved(State::Queued, State::Offered));
    AfterOffer { needs_another_pass: follow_up::reevaluate(user, context.campaigns, &delivery.id()) }
}

/// Like [`on_offer`], for a delivery that expires instead.
pub(super) fn on_max_offers(user: &mut User, context: &Context<'_>, index: usize) -> AfterOffer {
    AfterOffer { needs_another_pass: follow_up::reevaluate(user, context.campaigns, &user.buffer.get(index).id()) }
}

pub(super) fn personalize_offer(user: &User, context: &Context<'_>, delivery: &Delivery, device: &DeviceId, offer: &mut Offer) {
    offer.values = personal_values(user, context, delivery, user.tags_of_id(device));
    offer.follows_tags = device_tags::view_depends_on_tags(user, context, delivery, device);
    offer.data =
        checklists::with_missing_ticks(user, context, delivery, delivery.data()).or_else(|| data_for_device(context, delivery, device));
    if let Some(payload) = without_ended_items(user, context, delivery) {
        offer.payload = payload;
    }
}

pub(super) fn after_offers(user: &mut User, context: &Context<'_>) {
    if user.buffer.campaign_count() > 0 {
        rounds::schedule_campaign_timers(user, context);
    }
    event_values::free_unneeded(user, context);
}

/// An ack that applies in place of the one that a device has sent.
pub(super) struct AmendedAck {
    pub ack: Ack,
    pub reason: Amendment,
}

/// Why an ack was amended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Amendment {
    /// A visitor has no capacity for its data.
    NoCapacity,
    /// It lacked some of a checklist's ticks.
    LackedTicks,
    /// See [`Combined::Continued`].
    Continued,
    /// See [`Combined::Filled`].
    Filled { is_sent_data: bool },
}

/// Combines an ack with a survey's stored answers or a checklist's ticks, and drops data for which a visitor has no
/// capacity.
pub(super) fn before_ack(
    user: &User,
    context: &Context<'_>,
    delivery: &Delivery,
    device: &DeviceId,
    contact: Contact,
    ack: &Ack,
) -> Option<AmendedAck> {
    if visitors::exceeds_limit(user, context, delivery, ack) {
        return Some(AmendedAck { ack: Ack { data: None, ..ack.clone() }, reason: Amendment::NoCapacity });
    }
    match survey_answers::combine(context, delivery, device, contact, ack) {
        Some(Combined::Continued(ack)) => return Some(AmendedAck { ack, reason: Amendment::Continued }),
        Some(Combined::Filled { ack, is_sent_data }) => return Some(AmendedAck { ack, reason: Amendment::Filled { is_sent_data } }),
        None => {}
    }
    let data = ack.data.as_ref()?;
    let mut ack = Ack { data: Some(checklists::with_missing_ticks(user, context, delivery, Some(data))?), ..ack.clone() };
    if visitors::exceeds_limit(user, context, delivery, &ack) {
        ack.data = None;
    }
    Some(AmendedAck { ack, reason: Amendment::LackedTicks })
}

/// Tells the sender about the amendment.
pub(super) fn after_amended_ack(
    user: &mut User,
    context: &mut Context<'_>,
    device: &DeviceId,
    sent: &Ack,
    amended: &AmendedAck,
    reply: &mut Confirm,
) {
    match amended.reason {
        Amendment::Filled { is_sent_data } => reply.stored = sent.data.as_ref().map(|_| is_sent_data),
        _ if amended.ack.data.is_none() => reply.stored = Some(false),
        _ => {}
    }
    let Some(index) = user.buffer.find(&sent.key(), device) else { return };
    match amended.reason {
        Amendment::LackedTicks => checklists::share_ticks(user, context, index),
        // The view has closed on that device, although the survey goes on.
        Amendment::Filled { .. } if user.buffer.get(index).is_closed_by(sent) => user.buffer.get_mut(index).release(device),
        _ => {}
    }
}

/// Updates the campaign's totals and the user's response after an ack.
pub(super) fn on_progress(user: &mut User, context: &mut Context<'_>, index: usize, progress: &Progress) {
    let delivery = user.buffer.get_mut(index);
    if progress.has_advanced || delivery.step == 0 || (delivery.is_target_missing && delivery.is_current_stop_seen(context)) {
        delivery.clear_missing(context, progress.step_before);
    }
    context.campaigns.count(&delivery.content, |totals| {
        totals.moved(progress.state_before, delivery.state);
        totals.shown += i64::from(!progress.was_seen);
        totals.stepped(progress.step_before, delivery.step);
    });
    let (campaign, window) = (delivery.content.campaign(), delivery.window);
    if progress.has_data {
        unfinished::count_once(user, context, campaign, window);
    }
    if progress.state != progress.state_before && campaign.is_some() {
        follow_up::reevaluate(user, context.campaigns, &user.buffer.get(index).id());
    }
    // `on_ending` stores the response of a delivery that settles.
    if !progress.state.is_settled() && (progress.has_advanced || progress.has_new_data) {
        recording::record_progress(user, context, user.buffer.get(index), Cause::User);
    }
}

/// Runs when the user sees a delivery for the first time.
pub(super) fn on_shown(user: &mut User, context: &mut Context<'_>, index: usize, device: &DeviceId) {
    let delivery = user.buffer.get(index);
    let (content, arm) = (delivery.content.clone(), delivery.arm);
    if context.keeps_ticks_of(delivery) {
        // A checklist can store the ticks of its offer now.
        user.evaluated_change.invalidate();
    }
    if !delivery.for_device(device).is_exempt() {
        cap::count_showing(user, context, &content);
    }
    triggers::finish(user, content.campaign());
    experiments::count_shown(&mut user.participations, context, content.campaign(), arm);
}

pub(super) fn on_dismiss(context: &mut Context<'_>, delivery: &mut Delivery) {
    delivery.clear_missing(context, delivery.step);
    let is_first_showing = !delivery.is_seen();
    context.campaigns.count(&delivery.content, |totals| totals.shown += i64::from(is_first_showing));
}

pub(super) fn on_dismiss_with_data(user: &mut User, context: &mut Context<'_>, index: usize, is_new_data: bool) {
    let delivery = user.buffer.get(index);
    unfinished::count_once(user, context, delivery.content.campaign(), delivery.window);
    let cause = if is_new_data { Cause::User } else { context.closing_cause() };
    recording::record_progress(user, context, user.buffer.get(index), cause);
}

/// Runs when a delivery settles, and when a merge discards one without a record.
pub(super) fn on_ending(user: &mut User, context: &mut Context<'_>, delivery: &Delivery, ending: &Ending) {
    context.campaigns.count(&delivery.content, |totals| totals.moved(delivery.state, ending.state));
    if delivery.is_target_missing && ending.reason == Some(Reason::Merged) {
        // The user continues with the other copy.
        context.campaigns.count(&delivery.content, |totals| totals.add_missing(delivery.step, -1));
    }
    recording::record_ending(user, context, delivery, ending);
    unfinished::keep(user, context, delivery, ending);
    // The user may receive the campaign again in its next window.
    if delivery.is_of_campaign() {
        user.evaluated_change.invalidate();
    }
}

/// Returns the record to store. A test's record is kept apart instead, because it must block nothing.
pub(super) fn record_to_store(user: &mut User, context: &Context<'_>, delivery: &Delivery, record: Settled) -> Option<Settled> {
    if delivery.is_test {
        test_delivery::store_record(user, delivery, record);
        return None;
    }
    Some(if delivery.is_on_demand() { requests::rank_against_earlier(user, context, record) } else { record })
}

pub(super) fn on_settled(user: &mut User, context: &mut Context<'_>, delivery: &Delivery, record: &Settled) {
    follow_up::remember_answers(user, context, record, delivery.data(), delivery.data_revision());
    survey_answers::keep_unfinished(user, context, delivery, record);
}

/// Stores the response for a late answer. `record` does not have the answer yet.
pub(super) fn before_late_answer(user: &mut User, context: &mut Context<'_>, record: &Settled, ack: &Ack, revision: u64) {
    let is_duplicate = unfinished::count_late_answer(user, context, record) || record.reason == Some(Reason::Merged);
    recording::record_late(user, context, record, ack, revision, is_duplicate);
}

pub(super) fn after_late_answer(user: &mut User, context: &mut Context<'_>, record: &Settled, data: &Payload, revision: u64) {
    experiments::count_shown(&mut user.participations, context, record.campaign_delivery.map(|past| past.campaign_number), record.arm);
    follow_up::remember_answers(user, context, record, Some(data), revision);
}

/// An ack has written deleted answers to the log again. Every `Delete` makes the node rewrite its log, and this one
/// removes no response, because no answer is earlier than its cutoff.
pub(super) fn on_answer_after_deletion(context: &mut Context<'_>, record: &Settled) {
    let campaign = record.campaign_delivery.map_or(0, |past| past.campaign_number);
    let key = ResponseKey { campaign, user: context.user.clone(), window: record.window };
    context.responses.push(StoreChange::Delete(key, Some(LedgerTime(0))));
}

/// Lets the user receive a campaign with this ID again.
pub(super) fn on_reset(user: &mut User, context: &mut Context<'_>, id: &EngagementId) {
    if let Some(number) = context.campaigns.get(id).map(|campaign| campaign.number) {
        imports::store(user, context, number, None);
        user.participations.update(number, |own| (own.result, own.unfinished) = (None, None));
    }
    user.evaluated_change.invalidate();
}

pub(super) fn on_erase(user: &mut User, context: &mut Context<'_>) {
    deliveries::leave_lists(user, context);
    experiments::leave_all(&mut user.participations, context);
}

pub(super) fn before_expiry(user: &mut User, context: &mut Context<'_>) {
    lapse::end_lapsed_requests(user, context);
    visitors::expire_if_idle(user, context);
}

pub(super) fn run_timers(user: &mut User, context: &mut Context<'_>) {
    rounds::process_due_repeats(user, context.at);
    triggers::pass_time(user, context);
}

/// Returns extended copies of the records that must stay.
pub(super) fn before_records_expire(user: &mut User, context: &Context<'_>) -> Vec<Settled> {
    follow_up::keep_followed_results(user, context);
    // A campaign that repeats in each window may be due again.
    user.evaluated_change.invalidate();
    rounds::extended_records(&user.settled, context)
}

pub(super) fn before_profile_expires(user: &mut User, context: &Context<'_>) {
    cap::extend_showings(user, context);
    moves::infer(user, context);
}
