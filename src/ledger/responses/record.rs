//! Decides when a delivery creates, updates or removes its response.

use super::import::Import;
use super::{Cause, Response, ResponseChange, ResponseKey, ResponseRecord};
use crate::ledger::campaign::catalog::CatalogScope;
use crate::ledger::campaign::tags::Tags;
use crate::ledger::ledger::Ledger;
use crate::ledger::merge::is_blocking;
use crate::ledger::model::command::Ack;
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::{EngagementId, UserId, WindowId};
use crate::ledger::model::reply::State;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::user::context::Context;
use crate::ledger::user::delivery::{Delivery, Ending};
use crate::ledger::user::settled::Settled;
use crate::ledger::user::state::User;

/// The facts about a campaign that decide what is stored for it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Collector {
    pub campaign_number: u64,
    pub created_at: LedgerTime,
    pub asks_for_responses: bool,
    /// The revision that every user saw, or 0 if the engagement was edited.
    pub only_revision: u64,
}

impl Collector {
    /// Returns whether a record is stored. Progress without data is stored only if the campaign asks for responses, so
    /// that banners and tours do not fill the store.
    pub(super) fn stores(&self, record: &ResponseRecord) -> bool {
        let has_progress = record.step > 0 || matches!(record.state, State::Completed | State::Dismissed);
        record.data.is_some() || has_progress && self.asks_for_responses
    }
}

impl User {
    /// Stores the current answers of an open delivery.
    pub(crate) fn record_progress(&self, context: &mut Context<'_>, delivery: &Delivery, cause: Cause) {
        if let Some(response) = self.response_to(context, delivery, State::InProgress) {
            context.put_response(response, cause);
        }
    }

    /// Stores the final state of a delivery's response.
    pub(crate) fn record_ending(&self, context: &mut Context<'_>, delivery: &Delivery, ending: &Ending) {
        let is_lost = mutant!(ResponseEndNotStored) && ending.state == State::Completed;
        if ending.reason != Some(Reason::UserForgotten)
            && !is_lost
            && let Some(mut response) = self.response_to(context, delivery, ending.state)
        {
            response.record.is_superseded = ending.is_duplicate;
            let cause = match ending.by {
                None => Cause::Server,
                Some(_) if ending.has_new_data => Cause::User,
                Some(_) => context.closing_cause(),
            };
            context.put_response(response, cause);
        }
    }

    /// Stores the response of a delivery that a merge brings. It keeps the attributes and times of its entry in
    /// `originals`, if there is one.
    pub(crate) fn receive_response(&mut self, context: &mut Context<'_>, from: &UserId, delivery: &mut Delivery, originals: &[Response]) {
        let window = delivery.window;
        self.separate_response(context, delivery);
        let Some(Response { key, mut record }) = self.response_to(context, delivery, State::InProgress) else { return };
        if let Some(original) = originals.iter().find(|original| (original.key.campaign, original.key.window) == (key.campaign, window)) {
            record = record.after(original.record.clone(), Cause::Server);
        }
        if record.data.is_some() {
            self.add_move(context, key.campaign, (from.clone(), window), key.window);
        }
        context.put_response(Response { key, record }, Cause::Server);
    }

    /// Returns a delivery's response, unless nothing is stored for it.
    fn response_to(&self, context: &Context<'_>, delivery: &Delivery, state: State) -> Option<Response> {
        if !context.settings.version.stores_responses() || delivery.is_test {
            return None;
        }
        let collector = context.campaigns.collector_of(&delivery.content, context.settings.version)?;
        let record = ResponseRecord {
            step: u32::from(delivery.data_step()),
            data: delivery.data().cloned(),
            revision: delivery.data_revision(),
            variant: context.campaigns.variant_id(&delivery.id(), delivery.arm),
            ..ResponseRecord::new(state, context.at)
        };
        if collector.stores(&record) { self.response(context, &delivery.id(), delivery.window, record) } else { None }
    }

    /// Stores an answer that arrived after its delivery had settled.
    pub(crate) fn record_late(&self, context: &mut Context<'_>, settled: &Settled, ack: &Ack, revision: u64, is_duplicate: bool) {
        if context.campaigns.rejects_direct_responses(&settled.id, context.settings.version) {
            return;
        }
        let record = ResponseRecord {
            step: ack.step,
            data: ack.data.clone(),
            revision,
            is_superseded: is_duplicate,
            is_late: true,
            variant: context.campaigns.variant_id(&settled.id, settled.arm),
            ..ResponseRecord::new(settled.state, context.at)
        };
        if let Some(response) = self.response(context, &settled.id, settled.window, record) {
            context.put_response(response, Cause::User);
        }
    }

    /// Adds the key and the user's attributes to a record. Returns `None` if no campaign has this ID.
    fn response(&self, context: &Context<'_>, id: &EngagementId, window: WindowId, record: ResponseRecord) -> Option<Response> {
        let campaign = context.campaigns.get(id)?;
        let record = ResponseRecord { attributes: self.response_attributes(&campaign.spec().options.record), ..record };
        let key = ResponseKey { campaign: campaign.number, user: context.user.clone(), window };
        Some(Response { key, record })
    }

    /// Returns the token tags and the stored attributes with these names, as a JSON object. Tags take precedence.
    fn response_attributes(&self, names: &[String]) -> Option<Payload> {
        let tags = self.profile.as_ref()?.tags.as_ref();
        let stored = |name: &String| Some((name.clone(), self.targeting()?.attributes.get(name)?.to_json()));
        let mut object: serde_json::Map<_, _> = names.iter().filter_map(stored).collect();
        if object.is_empty() {
            return tags.map(Tags::to_json);
        }
        object.extend(tags.map(|tags| Attributes::from_tags(tags).to_json()).unwrap_or_default());
        Some(Payload(serde_json::Value::Object(object).to_string().into()))
    }

    /// Gives a delivery that a merge brings a new window if its response would replace this user's own. Two shards can
    /// issue the same window ID.
    fn separate_response(&self, context: &mut Context<'_>, incoming: &mut Delivery) {
        let (id, window) = (incoming.id(), incoming.window);
        let is_taken = || self.replay.of(&id).any(|own| own.window == window) || self.settled.of(&id).any(|own| own.window == window);
        // A delivery that stays open beside the record can still get answers.
        let stays_beside = |own: Settled| own.window == window && (incoming.is_exempt() || !is_blocking(context, &own));
        let may_answer =
            incoming.has_answers() || context.settings.version.merge_separates_records() && self.settled.of(&id).any(stays_beside);
        if context.settings.version.stores_responses() && incoming.is_of_campaign() && may_answer && is_taken() {
            incoming.window = context.next_window();
        }
    }

    /// Returns whether the user may still answer a campaign. The tags are then kept after the last device leaves,
    /// because the answer can arrive over HTTP or in the next hello.
    pub(crate) fn may_respond(&self) -> bool {
        self.replay.copies_count() > 0 && self.replay.iter().any(|delivery| delivery.is_of_campaign() && delivery.state > State::Queued)
    }
}

impl Delivery {
    pub(crate) fn has_answers(&self) -> bool {
        self.step > 0 || self.data().is_some()
    }
}

impl Context<'_> {
    fn put_response(&mut self, response: Response, cause: Cause) {
        self.campaigns.record_response(response.key.campaign);
        self.responses.push(ResponseChange::Put(response, cause));
    }

    /// Returns the cause for a completion or dismissal without new data.
    pub(crate) fn closing_cause(&self) -> Cause {
        if self.settings.version.closing_keeps_response_time() { Cause::Closing } else { Cause::User }
    }

    /// Removes the response of an open delivery that a merge has transferred. The target has stored its own copy.
    pub(crate) fn remove_moved_response(&mut self, delivery: &Delivery) {
        let has_response = self.settings.version.stores_responses() && delivery.has_answers();
        let collector = self.campaigns.collector_of(&delivery.content, self.settings.version);
        if let Some(Collector { campaign_number: campaign, .. }) = collector.filter(|_| has_response) {
            self.responses.push(ResponseChange::Remove(ResponseKey { campaign, user: self.user.clone(), window: delivery.window }));
        }
    }
}

impl Ledger {
    /// Queues a change to stored responses, unless the store has never held anything.
    pub(crate) fn change_responses(&mut self, change: ResponseChange) {
        if self.response_sequence > 0 || !self.storage_effects.responses.is_empty() {
            self.storage_effects.responses.push(change);
        }
    }

    /// Fills the store at the upgrade to rule version 7, from the retained outcomes and the open deliveries.
    pub(crate) fn import_responses(&mut self) {
        let campaigns = self.campaigns.collectors();
        if campaigns.is_empty() {
            return;
        }
        let is_answering = |user: &User| user.replay.iter().any(Delivery::has_answers);
        let answering: Vec<(UserId, User)> =
            self.users.iter_hot().filter(|(_, user)| is_answering(user)).map(|(id, user)| (id.clone(), user.clone())).collect();
        let open = answering.iter().flat_map(|(id, user)| user.replay.iter().map(|delivery| (id.clone(), delivery.window))).collect();
        self.storage_effects.responses.push(ResponseChange::Import(Box::new(Import { outcomes: self.outcomes.clone(), campaigns, open })));
        // The outcomes of an open delivery may have been evicted, and a snooze has none.
        for (id, user) in answering {
            self.with_context(&id, &mut Vec::new(), |context| {
                for delivery in user.replay.iter() {
                    if context.settings.version.import_dates_from_publish() {
                        context.at = delivery.published_at;
                    }
                    user.record_progress(context, delivery, Cause::Server);
                }
            });
        }
    }

    /// Returns whether answers exist only in an outcome log that is about to evict them. The shard should then upgrade
    /// its rules without waiting.
    #[must_use]
    pub fn may_evict_answers(&self) -> bool {
        let is_filling = self.outcomes.is_half_full(&self.settings);
        !self.settings.version.stores_responses()
            && is_filling
            && self.campaigns.collecting(CatalogScope::All).any(|(_, collects)| collects)
    }

    /// Returns the number of [`ResponseChange`]s that this ledger has emitted.
    #[must_use]
    pub fn response_sequence(&self) -> u64 {
        self.response_sequence
    }

    /// Returns whether the response store was reported as full.
    #[must_use]
    pub fn is_response_store_full(&self) -> bool {
        self.campaigns.collection.is_full
    }

    /// Returns whether the response store was reported as too full for visitors.
    #[must_use]
    pub fn blocks_visitor_responses(&self) -> bool {
        self.campaigns.collection.blocks_visitors
    }

    /// Returns the number of each stored campaign, and whether it collects responses.
    #[must_use]
    pub fn collecting_campaigns(&self, scope: CatalogScope) -> Vec<(u64, bool)> {
        self.campaigns.collecting(scope).collect()
    }
}
