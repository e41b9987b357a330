//! Requests: a user opens a campaign, from the app or through a link.
//!
//! A request uses the user's open delivery if there is one. Otherwise it begins a delivery under a new key. The records
//! of the earlier deliveries stay in force until that one settles. `lapse` decides how long a request lasts.
//!
//! An open replay continues with its progress after `again`, as the new round's delivery. If an edit removes `repeat`,
//! the replay can be finished only until its request lapses, and then counts too.

use std::sync::Arc;

use super::selection::Criteria;
use super::{deliveries, eligibility, event_values, follow_up, imports, lapse, triggers};
use crate::ledger::campaign::options::OnRequest;
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::campaign::{Campaign, CampaignState};
use crate::ledger::model::reply::RequestReply;
use crate::ledger::model::{DeviceId, EngagementId, Key, LedgerTime, Millis, State};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::state::buffer::ReplayBuffer;
use crate::ledger::user::state::request::{Origin, Stage};
use crate::ledger::user::state::settled::{Standing, Times};
use crate::ledger::user::state::settled_records::SettledRecords;
use crate::ledger::user::{Context, Delivery, Device, Ending, Settled, User};

/// Maximum number of deliveries of one campaign that a user begins in a day.
const DAILY_MAX: usize = 20;
/// Superseded records are kept for this long, so that they can be counted.
pub(crate) const DAY: Millis = Millis(24 * 3_600_000);

impl Campaigns {
    /// Returns whether any campaign can still be opened through a link.
    pub(crate) fn may_have_links(&self) -> bool {
        self.active().any(|campaign| !campaign.is_withdrawn())
    }
}

impl Campaign {
    pub(crate) fn repeats_on_request(&self) -> bool {
        self.spec().options.on_request == Some(OnRequest::Repeat)
    }
}

impl Settled {
    /// Returns whether the delivery settled in a way that lets a request begin another.
    pub(crate) fn yields_to_request(&self, campaigns: &Campaigns) -> bool {
        let repeats = || campaigns.get(&self.id).is_some_and(|campaign| campaign.repeats_on_request());
        let is_unfinished = self.state == State::Dismissed || self.reason == Some(Reason::ResponseDeleted);
        self.campaign_delivery.is_some() && (is_unfinished || self.state == State::Completed && repeats())
    }

    /// Returns a copy that blocks nothing and expires after a day. Until then it confirms acks and takes late answers.
    pub(crate) fn superseded(&self, at: LedgerTime) -> Settled {
        Settled { times: Times { closes_at: at.plus(DAY), ..self.times }, ..self.voided() }
    }
}

/// Decides a request. The offer is made by the `make_offers` that follows.
pub(crate) fn request(user: &mut User, context: &mut Context<'_>, device: &DeviceId, id: &EngagementId) -> RequestReply {
    let Some(device) = user.devices.get(device).filter(|device| device.is_attached()).cloned() else {
        return RequestReply::NotAttached;
    };
    let Some(campaign) = context.campaigns.get(id).map(Arc::clone) else { return RequestReply::Unavailable };
    let requests_lapse = context.settings.version.requests_lapse();
    if !may_request(user, context, &device, &campaign) {
        let reports_completion = requests_lapse && !device.is_link && campaign.spec().options.on_request.is_some();
        let is_completed =
            reports_completion && campaign.state(context.at) == CampaignState::Ended && follow_up::has_completed(user, &campaign);
        return if is_completed { RequestReply::Completed } else { RequestReply::Unavailable };
    }
    // An edit may have ended `repeat` while a repeated delivery was open.
    if requests_lapse && !campaign.repeats_on_request() && is_completed(user, context, id) && !mutant!(RequestIgnoresCompletion) {
        return RequestReply::Completed;
    }
    if requests_lapse && !has_slot_for_request(&user.buffer, &device, id) {
        return RequestReply::Unavailable;
    }
    let is_open = |delivery: &Delivery| delivery.content.campaign() == Some(campaign.number);
    // A delivery whose window has closed can stay on a screen, but cannot move.
    if let Some(index) = user.buffer.position(|delivery| is_open(delivery) && delivery.is_overdue(context.at)) {
        let delivery = user.buffer.get(index);
        if delivery.is_held_by(&device.id) && (delivery.may_be_on_screen() || !requests_lapse) {
            return RequestReply::Offered;
        }
        user.settle(context, index, Ending::because(State::Expired, Reason::WindowClosed));
    }
    if !user.buffer.iter().any(is_open)
        && let Err(reply) = begin_requested(user, context, &campaign)
    {
        return reply;
    }
    // A user in the control group has no delivery.
    let Some(index) = user.buffer.position(is_open) else { return RequestReply::Unavailable };
    if user.buffer.get(index).state == State::Queued && context.campaigns.is_blocked_for(id, &eligibility::subject_of(user, context)) {
        return reply_without_capacity(user);
    }
    move_to_requester(user, context, index, &device);
    RequestReply::Offered
}

fn reply_without_capacity(user: &User) -> RequestReply {
    if user.is_visitor() { RequestReply::Busy } else { RequestReply::Unavailable }
}

fn may_request(user: &User, context: &Context<'_>, device: &Device, campaign: &Campaign) -> bool {
    if campaign.state(context.at) != CampaignState::Running {
        return false;
    }
    if device.is_link {
        return device.id.link_campaign() == Some(campaign.number);
    }
    let has_begun = user.buffer.of(campaign.id()).any(|delivery| delivery.is_seen() || delivery.is_exempt());
    campaign.spec().options.on_request.is_some()
        && context.campaigns.device_filter(campaign.id(), context.at, context.settings.version).accepts(&device.context)
        && (has_begun || eligibility::subject_of(user, context).with_tags(user.tags_of(device)).is_in_audience(Criteria::of(campaign)))
}

/// Returns whether the device can hold the campaign, with one delivery more than its `max_in_flight`.
fn has_slot_for_request(buffer: &ReplayBuffer, device: &Device, id: &EngagementId) -> bool {
    let takes_slot = |other: &&Delivery| other.is_held_by(&device.id) || other.waiting_requester() == Some(&device.id);
    buffer.iter().filter(|other| !other.is_of(id)).filter(takes_slot).count() <= usize::from(device.max_in_flight)
}

/// Returns the records that keep the campaign from the user.
pub(crate) fn records_in_force(settled: &SettledRecords, context: &Context<'_>, id: &EngagementId) -> impl Iterator<Item = Settled> {
    settled.of(id).filter(|record| record.blocks_campaign(context.campaigns, context.at, context.settings.version))
}

fn is_in_force(settled: &SettledRecords, context: &Context<'_>, id: &EngagementId, state: State) -> bool {
    records_in_force(settled, context, id).any(|record| record.state == state)
}

/// Returns whether a real or imported completion keeps the campaign from the user.
fn is_completed(user: &User, context: &Context<'_>, id: &EngagementId) -> bool {
    is_in_force(&user.settled, context, id, State::Completed) || imports::is_in_force(user, context.campaigns, id, context.at)
}

/// Returns whether the user has requested the delivery after a completion in this round.
pub(crate) fn is_requested_again(user: &User, context: &Context<'_>, delivery: &Delivery) -> bool {
    delivery.is_on_demand() && is_completed(user, context, &delivery.id())
}

/// Assigns the user and creates a delivery, unless an earlier delivery or a limit prevents it.
fn begin_requested(user: &mut User, context: &mut Context<'_>, campaign: &Campaign) -> Result<(), RequestReply> {
    let id = campaign.id();
    if is_completed(user, context, id) && !campaign.repeats_on_request() && !mutant!(RequestIgnoresCompletion) {
        return Err(RequestReply::Completed);
    }
    let is_withdrawn = records_in_force(&user.settled, context, id)
        .any(|record| record.reason == Some(Reason::Publisher) && !record.is_withdrawn_provisionally());
    let has_direct_publish = records_in_force(&user.settled, context, id).any(|record| !record.is_of_campaign)
        || user.buffer.of(id).next().is_some()
        || user.spreads.iter().any(|spread| spread.is_of(id));
    let begun_count = records_of(&user.settled, campaign).filter(|record| record.window.opened_at().plus(DAY) > context.at).count();
    if is_withdrawn || has_direct_publish || begun_count >= DAILY_MAX {
        return Err(RequestReply::Unavailable);
    }
    if context.campaigns.is_blocked_for(id, &eligibility::subject_of(user, context)) || user.reserve_campaign_delivery(context).is_err() {
        return Err(reply_without_capacity(user));
    }
    deliveries::create_campaign_delivery(user, context, id);
    event_values::assign_to_request(user, context, id);
    // Another campaign may require or exclude the variant that was just assigned.
    follow_up::reevaluate(user, context.campaigns, id);
    let Some(index) = user.buffer.position(|delivery| delivery.is_of(id)) else { return Ok(()) };
    if context.settings.version.requests_lapse() && !mutant!(RequestReplacesCompletion) {
        user.buffer.get_mut(index).origin = Origin::Request;
    } else {
        supersede_records(user, context, campaign, |_| true);
    }
    Ok(())
}

pub(super) fn records_of(settled: &SettledRecords, campaign: &Campaign) -> impl Iterator<Item = Settled> {
    settled.of(campaign.id()).filter(|record| record.campaign_delivery.is_some_and(|past| past.campaign_number == campaign.number))
}

pub(super) fn supersede_records(user: &mut User, context: &Context<'_>, campaign: &Campaign, is_selected: impl Fn(&Settled) -> bool) {
    let selected: Vec<Settled> = records_of(&user.settled, campaign).filter(is_selected).collect();
    selected.iter().for_each(|record| supersede(user, context, record));
}

/// Supersedes a stored record. One that was superseded earlier keeps its expiry.
pub(crate) fn supersede(user: &mut User, context: &Context<'_>, record: &Settled) {
    let superseded = record.superseded(context.at);
    if record.standing() == Standing::Current || record.times.closes_at > superseded.times.closes_at {
        user.remove_record(context, record);
        user.store_record(&superseded, context);
    }
}

/// Supersedes either the record of a delivery that a request began, or the earlier ones. A completion outranks a
/// dismissal, which outranks an expiry. Among equals, the later one stays in force.
pub(crate) fn rank_against_earlier(user: &mut User, context: &Context<'_>, record: Settled) -> Settled {
    let Some(campaign) = record.campaign_delivery.and_then(|past| context.campaigns.by_number(past.campaign_number)) else {
        return record;
    };
    let is_outranked = match record.state {
        State::Completed | State::Withdrawn => false,
        // A dismissal must outlast an import that is undone, so only a real completion outranks it.
        State::Dismissed => is_in_force(&user.settled, context, &record.id, State::Completed),
        _ => is_in_force(&user.settled, context, &record.id, State::Dismissed) || follow_up::has_completed(user, campaign),
    };
    if is_outranked {
        return record.superseded(context.at);
    }
    supersede_records(user, context, campaign, |earlier| record.state.is_done() || !earlier.state.is_done());
    record
}

/// Makes a delivery that a request began an ordinary one, because the campaign now selects the user anyway.
pub(super) fn make_ordinary(user: &mut User, context: &mut Context<'_>, id: &EngagementId) {
    let Some(index) = user.buffer.position(|delivery| delivery.is_of(id) && delivery.is_on_demand()) else { return };
    let delivery = user.buffer.get_mut(index);
    if delivery.origin == Origin::Request || context.campaigns.round_of(&delivery.content) > 0 {
        delivery.origin = Origin::Ordinary;
        let campaign = delivery.content.campaign();
        triggers::mark_delivered(user, campaign);
    }
}

/// Lifts the delivery's waits, and takes it from the holders that keep it from the requesting device.
fn move_to_requester(user: &mut User, context: &mut Context<'_>, index: usize, device: &Device) {
    let delivery = user.buffer.get_mut(index);
    delivery.is_requested = true;
    if context.settings.version.requests_lapse() {
        delivery.begin_request(device.id.clone(), Stage::Waiting);
    }
    // Any other wait comes from a merge, after which the delivery may still be on a lost device's screen.
    if delivery.was_snoozed {
        delivery.waits_until = delivery.waits_until.min(context.at);
    }
    if device.is_visible() {
        user.devices.put(device.clone());
        user.mark_used(context, &device.id);
        lapse::clear_way_for(user, context, index, &device.id);
    }
}

/// Returns whether `device` may refer to `key`. A survey link may refer only to the deliveries of its campaign.
pub(crate) fn may_access(user: &User, context: &Context<'_>, device: &DeviceId, key: &Key) -> bool {
    let open = || user.buffer.get(user.buffer.find(key, device)?).content.campaign();
    let settled = || Some(user.find_record(key, device)?.campaign_delivery?.campaign_number);
    context.link_campaign(device).is_none_or(|number| open().or_else(settled) == Some(number))
}
