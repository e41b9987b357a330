//! A publish that is no duplicate becomes a delivery in the user's *replay buffer*.
//!
//! The buffer keeps each delivery until it settles, so a device that connects later is still offered it.

use super::device_filter::DeviceFilter;
use super::idempotency::Duplicate;
use super::state::delivery::buffered_bytes;
use super::{Context, Delivery, OutcomeSubject, Settled, Spread, User};
use crate::ledger::model::reply::PublishReply;
use crate::ledger::model::{Content, Engagement, Scope, State, Window};
use crate::ledger::outcomes::outcome::OutcomeKind;

impl User {
    /// Decides a publish: it is a duplicate, comes too late, exceeds a limit, or queues a new delivery.
    pub fn publish(&mut self, context: &mut Context<'_>, engagement: &Engagement) -> PublishReply {
        if let Some(duplicate) = self.find_duplicate(context, engagement) {
            let reply = self.publish_again(context, engagement, &duplicate);
            if matches!(reply, PublishReply::Duplicate { .. }) {
                self.keep_duplicate(context, engagement);
            }
            return reply;
        }
        if engagement.has_expired(context.at) {
            return PublishReply::Expired;
        }
        let content = Content::published_at(engagement, context.at);
        if let Err(limit) = self.reserve_buffer_space(context, buffered_bytes(&content), context.settings.buffer()) {
            return PublishReply::Full(limit);
        }
        let window = self.window_for(context, engagement);
        self.queue(context, engagement, window, content);
        // Offer first, so that the reply has the delivery's current state.
        self.make_offers(context);
        let state = self.buffer.of(&engagement.id).find(|own| own.window == window.id).map_or(State::Queued, |own| own.state);
        PublishReply::Queued { window: window.id, state, closes_at: window.closes_at }
    }

    /// The first publish wins, unless a later one has a higher revision.
    fn publish_again(&mut self, context: &mut Context<'_>, engagement: &Engagement, duplicate: &Duplicate) -> PublishReply {
        if let Some(reply) = self.revise(context, engagement, duplicate) {
            return reply;
        }
        if mutant!(LastPublishWins)
            && let Some(index) = self.buffer.position(|delivery| delivery.is_of(&engagement.id))
        {
            let first = self.buffer.remove(index);
            self.buffer.insert(Delivery { content: Content::of(engagement), ..first });
        }
        let Duplicate { window, state, step, closes_at, fingerprint, .. } = *duplicate;
        match fingerprint {
            Some(first) if first != engagement.fingerprint => PublishReply::Different { window, state },
            _ => PublishReply::Duplicate { window, state, step, closes_at },
        }
    }

    fn queue(&mut self, context: &mut Context<'_>, engagement: &Engagement, window: Window, content: Content) {
        self.last_sequence += 1;
        context.report(OutcomeKind::Published, OutcomeSubject::engagement(engagement.id.clone(), Some(window.id)));
        let ttl_ends_at = content.ttl().map_or(window.closes_at, |ttl| context.at.plus(ttl));
        // A spread is the template of a delivery. A user-scoped publish uses it once, and does not keep it.
        let spread = Spread {
            sequence: self.last_sequence,
            window: window.id,
            published_at: context.at,
            closes_at: window.closes_at,
            expires_at: ttl_ends_at.min(window.closes_at),
            has_deliveries: false,
            ended: None,
            content: context.recent.share(content),
        };
        match engagement.scope {
            Scope::Device => self.spreads.push(spread),
            Scope::User => self.buffer.insert(spread.into_delivery()),
        }
    }

    /// Creates the delivery of every open spread for each attached device that it targets.
    pub(crate) fn expand_spreads(&mut self, context: &mut Context<'_>) {
        for index in 0..self.spreads.len() {
            if self.spreads[index].ended.is_some() {
                continue;
            }
            let filter = DeviceFilter::of(&self.spreads[index].content, context);
            let targeted = self.devices.iter().filter(|device| device.is_attached() && filter.selects(device));
            let devices: Vec<_> = targeted.map(|device| device.id.clone()).collect();
            for device in devices {
                let spread = &self.spreads[index];
                let id = spread.id();
                let is_live = self.buffer.of(&id).any(|delivery| delivery.device() == Some(&device));
                let carry = context.settings.window_carry;
                let is_done = |record: Settled| record.times.is_blocking(context.at, carry) && record.device.as_ref() == Some(&device);
                if is_live || self.settled.of(&id).any(is_done) {
                    continue;
                }
                let delivery = spread.delivery(&device);
                // Without a record, the device could receive the delivery twice, so skip it.
                if self.reserve_record(context).is_err() {
                    continue;
                }
                self.spreads[index].has_deliveries = true;
                self.insert_or_drop(context, delivery, self.buffer_limits(context.settings));
            }
        }
    }
}
