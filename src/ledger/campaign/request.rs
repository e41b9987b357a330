//! Requests: a user opens a campaign, from the app or through a link.
//!
//! A request uses the user's open delivery if there is one. Otherwise it begins a delivery under a new key, which
//! supersedes the records of the earlier ones.

use std::sync::Arc;

use super::options::OnRequest;
use super::registry::Campaigns;
use super::selection::Criteria;
use super::{Campaign, CampaignState};
use crate::ledger::model::effect::{Action, WithdrawReason};
use crate::ledger::model::ids::{DeviceId, EngagementId};
use crate::ledger::model::reply::{RequestReply, State};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::context::Context;
use crate::ledger::user::delivery::{Delivery, Ending};
use crate::ledger::user::device::Device;
use crate::ledger::user::settled::{Settled, Times};
use crate::ledger::user::state::User;

/// Maximum number of deliveries of one campaign that a user begins in a day.
const DAILY_MAX: usize = 20;
/// Superseded records are kept for this long, so that they can be counted.
const DAY: Millis = Millis(24 * 3_600_000);

impl Campaigns {
    /// Returns whether any campaign can still be opened through a link.
    pub(crate) fn may_have_links(&self) -> bool {
        self.active().any(|campaign| !campaign.is_withdrawn())
    }
}

impl Campaign {
    fn repeats_on_request(&self) -> bool {
        self.spec().options.on_request == Some(OnRequest::Repeat)
    }
}

impl Settled {
    /// Returns whether the user settled the delivery in a way that lets a request begin another.
    pub(crate) fn yields_to_request(&self, campaigns: &Campaigns) -> bool {
        let repeats = || campaigns.get(&self.id).is_some_and(|campaign| campaign.repeats_on_request());
        self.campaign_delivery.is_some() && (self.state == State::Dismissed || self.state == State::Completed && repeats())
    }

    /// Returns a copy that blocks nothing and expires after a day. Until then it confirms acks and takes late answers.
    pub(crate) fn superseded(&self, at: LedgerTime) -> Settled {
        Settled { times: Times { closes_at: at.plus(DAY), ..self.times }, reason: Some(Reason::Reset), ..self.clone() }
    }
}

impl User {
    /// Decides a request. The offer is made by the `fill` that follows.
    pub(crate) fn request(&mut self, context: &mut Context<'_>, device: &DeviceId, id: &EngagementId) -> RequestReply {
        let Some(device) = self.devices.get(device).filter(|device| device.is_attached()).cloned() else {
            return RequestReply::NotAttached;
        };
        let campaign = context.campaigns.get(id).filter(|campaign| self.may_request(context, &device, campaign));
        let Some(campaign) = campaign.map(Arc::clone) else { return RequestReply::Unavailable };
        let is_open = |delivery: &Delivery| delivery.content.campaign() == Some(campaign.number);
        // A delivery whose window has closed can stay on a screen, but cannot move.
        if let Some(index) = self.replay.position(|delivery| is_open(delivery) && delivery.is_overdue(context.at)) {
            if self.replay.get(index).is_held_by(&device.id) {
                return RequestReply::Offered;
            }
            self.settle(context, index, Ending::because(State::Expired, Reason::WindowClosed));
        }
        if !self.replay.iter().any(is_open)
            && let Err(reply) = self.begin_requested(context, &campaign)
        {
            return reply;
        }
        // A user in the control group has no delivery.
        let Some(index) = self.replay.position(is_open) else { return RequestReply::Unavailable };
        if self.replay.get(index).state == State::Queued && context.campaigns.is_blocked_for(id, &self.subject(context)) {
            return RequestReply::Unavailable;
        }
        self.move_to_requester(context, index, &device);
        RequestReply::Offered
    }

    fn may_request(&self, context: &Context<'_>, device: &Device, campaign: &Campaign) -> bool {
        if campaign.state(context.at) != CampaignState::Running {
            return false;
        }
        if device.is_link {
            return device.id.link_campaign() == Some(campaign.number);
        }
        let has_begun = self.replay.of(campaign.id()).any(|delivery| delivery.is_seen() || delivery.is_requested);
        campaign.spec().options.on_request.is_some()
            && context.campaigns.device_filter(campaign.id(), context.at, context.settings.version).accepts(&device.context)
            && (has_begun || self.subject(context).is_in_audience(Criteria::of(campaign)))
    }

    /// Assigns the user and creates a delivery, unless an earlier delivery or a limit prevents it.
    fn begin_requested(&mut self, context: &mut Context<'_>, campaign: &Campaign) -> Result<(), RequestReply> {
        let id = campaign.id();
        let records: Vec<Settled> = self.settled.of(id).collect();
        let blocking = || records.iter().filter(|record| record.blocks_campaign(context.campaigns, context.at, context.settings.version));
        let is_completed = blocking().any(|record| record.state == State::Completed) && !mutant!(RequestIgnoresCompletion);
        if is_completed && !campaign.repeats_on_request() {
            return Err(RequestReply::Completed);
        }
        let is_withdrawn = blocking().any(|record| record.reason == Some(Reason::Publisher));
        let has_direct_publish = blocking().any(|record| !record.is_of_campaign)
            || self.replay.of(id).next().is_some()
            || self.spreads.iter().any(|spread| spread.is_of(id));
        let is_own = |record: &&Settled| record.campaign_delivery.is_some_and(|past| past.campaign_number == campaign.number);
        let begun_count = records.iter().filter(is_own).filter(|record| record.window.opened_at().plus(DAY) > context.at).count();
        let is_blocked = context.campaigns.is_blocked_for(id, &self.subject(context));
        if is_withdrawn || has_direct_publish || begun_count >= DAILY_MAX || is_blocked || self.reserve_campaign_delivery(context).is_err()
        {
            return Err(RequestReply::Unavailable);
        }
        self.create_campaign_delivery(context, id);
        // Another campaign may require or exclude the variant that was just assigned.
        self.reevaluate_follow_ups(context.campaigns, id);
        if self.replay.of(id).next().is_some() {
            let earlier: Vec<Settled> = self.settled.of(id).filter(|record| is_own(&record)).collect();
            earlier.iter().for_each(|record| self.supersede(context, record));
        }
        Ok(())
    }

    /// Supersedes a stored record. One that was superseded earlier keeps its expiry.
    pub(crate) fn supersede(&mut self, context: &Context<'_>, record: &Settled) {
        let superseded = record.superseded(context.at);
        if record.reason != Some(Reason::Reset) || record.times.closes_at > superseded.times.closes_at {
            self.remove_record(context, record);
            self.remember(&superseded, context);
        }
    }

    /// Lifts the delivery's waits, and takes it from the holders that keep it from the requesting device.
    fn move_to_requester(&mut self, context: &mut Context<'_>, index: usize, device: &Device) {
        if device.is_visible() {
            self.devices.put(device.clone());
        }
        let delivery = self.replay.get_mut(index);
        delivery.is_requested = true;
        // Any other wait comes from a merge, after which the delivery may still be on a lost device's screen.
        if delivery.was_snoozed {
            delivery.waits_until = delivery.waits_until.min(context.at);
        }
        for holder in delivery.holders().to_vec() {
            // A deferred delivery waits for its page, so the device needs a new offer that is marked as requested.
            let must_release = if holder.device == device.id { holder.deferral.is_some() } else { delivery.is_single_holder() };
            if must_release && device.is_visible() {
                if let Some(connection) = self.devices.connection_of(&holder.device) {
                    let (id, window, at) = (delivery.id(), delivery.window, context.at);
                    context.send(connection, Action::Withdraw { id, window, reason: WithdrawReason::Moved, at });
                }
                delivery.demote_holder(&holder.device);
            }
        }
    }
}
