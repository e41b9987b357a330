//! Revisions: publishing an ID again with a higher revision replaces the content of its open deliveries.

use super::idempotency::Duplicate;
use super::state::delivery::buffered_bytes;
use super::{Context, Delivery, User};
use crate::ledger::hooks;
use crate::ledger::model::reply::{ExceededLimit, PublishReply};
use crate::ledger::model::{Action, Content, DeviceId, Engagement};

impl User {
    /// Decides a publish of an existing key by its revision. Returns `None` if the caller must compare the content.
    pub(crate) fn revise(&mut self, context: &mut Context<'_>, engagement: &Engagement, known: &Duplicate) -> Option<PublishReply> {
        let Duplicate { window, state, step, closes_at, .. } = *known;
        let duplicate = PublishReply::Duplicate { window, state, step, closes_at };
        let Some(before) = &known.open else {
            // A settled delivery cannot be revised.
            return (engagement.revision > 0).then_some(duplicate);
        };
        if engagement.revision < before.revision() {
            return Some(duplicate);
        }
        if engagement.revision == before.revision() {
            return None;
        }
        if engagement.has_expired(context.at) {
            return Some(duplicate);
        }
        let has_same_flow = (before.steps(), before.settle_on(), before.scope(), before.targets())
            == (engagement.steps, engagement.settle_on, engagement.scope, engagement.targets);
        // A campaign's delivery changes only through an edit of the campaign.
        if !has_same_flow || before.campaign().is_some() {
            return Some(PublishReply::Different { window, state });
        }
        // A revision does not change the delivery's times, including its `ttl`. A later `expires_at` only keeps the ID
        // a duplicate for longer.
        let expires_at = before.expires_at().max(engagement.expires_at);
        let content = Content::of(&Engagement { ttl: before.ttl(), expires_at, ..engagement.clone() });
        // Per-device deliveries are counted through their spread, which a merge may have dropped. The old content may
        // therefore not be in the total.
        let bytes = self.buffered_bytes().saturating_sub(buffered_bytes(before)) + buffered_bytes(&content);
        if bytes > context.settings.buffer_bytes_max && buffered_bytes(&content) > buffered_bytes(before) {
            return Some(PublishReply::Full(ExceededLimit::BufferBytes));
        }
        let content = context.recent.share(content);
        for spread in self.spreads.iter_mut().filter(|spread| spread.is_of(&engagement.id)) {
            spread.content = content.clone();
        }
        // A delivery from the previous window that is still on screen keeps its content.
        let (at, version) = (context.at, context.settings.version);
        let is_earlier =
            |delivery: &Delivery| delivery.window != window && delivery.is_overdue(at) && version.publish_ignores_overdue_deliveries();
        let is_edited = |delivery: &Delivery| delivery.is_of(&engagement.id) && delivery.content != content && !is_earlier(delivery);
        while let Some(index) = self.buffer.position(is_edited) {
            let mut delivery = self.buffer.remove(index);
            delivery.replace_content(content.clone(), version);
            self.send_update(context, &mut delivery);
            self.buffer.insert(delivery);
        }
        Some(PublishReply::Updated { window, state, step, closes_at })
    }

    /// Sends the delivery's current payload to its holders.
    pub(crate) fn send_update(&self, context: &mut Context<'_>, delivery: &mut Delivery) {
        let holders = delivery.holders().iter().filter_map(|holder| self.devices.get(&holder.device));
        let attached: Vec<_> = holders.filter(|device| device.is_attached()).collect();
        for device in attached.into_iter().filter(|_| !mutant!(UpdateNotSent)) {
            context.send(device.connection, self.update_of(context, delivery, &device.id));
            delivery.mark_content_sent();
        }
    }

    /// Builds a holder's update message for a delivery whose payload changed.
    pub(crate) fn update_of(&self, context: &Context<'_>, delivery: &Delivery, device: &DeviceId) -> Action {
        let (id, window, revision) = (delivery.id(), delivery.window, delivery.content.revision());
        let payload = hooks::without_ended_items(self, context, delivery).unwrap_or_else(|| delivery.content.payload());
        match hooks::personal_values(self, context, delivery, self.tags_of_id(device)) {
            Some(values) => Action::PersonalUpdate { id, window, payload, revision, values: Box::new(values) },
            None => Action::Update { id, window, payload, revision },
        }
    }
}
