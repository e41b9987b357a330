//! A publish is edited: the same id with a higher revision replaces the payload of what is open.

use super::context::Context;
use super::delivery::{Delivery, buffered_bytes};
use super::state::{MatchedDelivery, User};
use crate::ledger::model::engagement::Engagement;
use crate::ledger::model::reply::{Bound, PublishReply};
use crate::ledger::model::version::Version;
use crate::ledger::storage::content::Content;

impl User {
    /// Takes a publish of a known key by its revision. `None`: revisions say nothing here, and the contents are to be compared.
    pub fn revise(&mut self, context: &mut Context<'_>, engagement: &Engagement, known: &MatchedDelivery) -> Option<PublishReply> {
        let MatchedDelivery { window, state, step, closes_at, .. } = *known;
        let duplicate = PublishReply::Duplicate { window, state, step, closes_at };
        let Some(before) = &known.open else {
            // What is settled stays as it was.
            return (engagement.revision > 0).then_some(duplicate);
        };
        if engagement.revision < before.revision() {
            return Some(duplicate);
        }
        if engagement.revision == before.revision() {
            return None;
        }
        let stays = (before.steps(), before.settle_on(), before.scope(), before.targets())
            == (engagement.steps, engagement.settle_on, engagement.scope, engagement.targets);
        // A campaign is edited as a whole.
        if !stays || before.campaign().is_some() {
            return Some(PublishReply::Different { window, state });
        }
        // Times stay, and a ttl is one.
        let ttl = if context.settings.version >= Version::THIRD { before.ttl() } else { engagement.ttl };
        let content = Content::of(&Engagement { ttl, ..engagement.clone() });
        // Copies for single devices count with their engagement, and nothing where a merge has left that behind.
        let bytes = self.buffered_bytes().saturating_sub(buffered_bytes(before)) + buffered_bytes(&content);
        if bytes > context.settings.buffer_bytes_max && buffered_bytes(&content) > buffered_bytes(before) {
            return Some(PublishReply::Full(Bound::BufferBytes));
        }
        let content = context.lately.share(content);
        for spread in self.spreads.iter_mut().filter(|spread| spread.is_of(&engagement.id)) {
            spread.content = content.clone();
        }
        // What a device still shows of the one before stays as it is.
        let (at, version) = (context.at, context.settings.version);
        let is_earlier = |delivery: &Delivery| delivery.window != window && delivery.is_past_its_time(at) && version >= Version::FIFTH;
        let is_edited = |delivery: &Delivery| delivery.is_of(&engagement.id) && delivery.content != content && !is_earlier(delivery);
        while let Some(index) = self.replay.position(is_edited) {
            let mut delivery = self.replay.remove(index);
            delivery.content = content.clone();
            self.tell_update(context, &delivery);
            self.replay.insert(delivery);
        }
        Some(PublishReply::Updated { window, state, step, closes_at })
    }
}
