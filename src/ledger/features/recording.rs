//! Decides when a delivery creates, updates or removes its response.

use super::{device_tags, event_values};
use crate::ledger::model::{Ack, EngagementId, Payload, State, Version, WindowId};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::responses::{Cause, Response, ResponseKey, ResponseRecord, StoreChange};
use crate::ledger::targeting::attributes::Attributes;
use crate::ledger::targeting::recorded::EVENT_PREFIX;
use crate::ledger::targeting::tags::Tags;
use crate::ledger::user::{Context, Delivery, Ending, Settled, User};

/// Stores the current answers of an open delivery.
pub(crate) fn record_progress(user: &User, context: &mut Context<'_>, delivery: &Delivery, cause: Cause) {
    if let Some(response) = response_to(user, context, delivery, State::InProgress) {
        context.put_response(response, cause);
    }
}

/// Stores the final state of a delivery's response.
pub(crate) fn record_ending(user: &User, context: &mut Context<'_>, delivery: &Delivery, ending: &Ending) {
    let is_lost = mutant!(ResponseEndNotStored) && ending.state == State::Completed;
    if ending.reason != Some(Reason::UserForgotten)
        && !is_lost
        && let Some(mut response) = response_to(user, context, delivery, ending.state)
    {
        response.record.is_superseded = ending.has_duplicate_response;
        let cause = match ending.by {
            None => Cause::Server,
            Some(_) if ending.has_new_data => Cause::User,
            Some(_) => context.closing_cause(),
        };
        context.put_response(response, cause);
    }
}

/// Returns a delivery's response, unless nothing is stored for it.
pub(crate) fn response_to(user: &User, context: &Context<'_>, delivery: &Delivery, state: State) -> Option<Response> {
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
    if !collector.stores(&record) {
        return None;
    }
    with_key_and_attributes(user, context, &delivery.id(), delivery.window, user.last_offered_tags(delivery), record)
}

/// Stores an answer that arrived after its delivery had settled.
pub(crate) fn record_late(user: &User, context: &mut Context<'_>, settled: &Settled, ack: &Ack, revision: u64, is_duplicate: bool) {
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
    if let Some(response) = with_key_and_attributes(user, context, &settled.id, settled.window, user.shared_tags(), record) {
        context.put_response(response, Cause::User);
    }
}

/// Adds the key and the user's attributes to a record. `tags` apply unless an ack has brought its sender's. Returns
/// `None` if no campaign has this ID.
fn with_key_and_attributes(
    user: &User,
    context: &Context<'_>,
    id: &EngagementId,
    window: WindowId,
    tags: Option<&Tags>,
    record: ResponseRecord,
) -> Option<Response> {
    let campaign = context.campaigns.get(id)?;
    let tags = context.sender_tags.as_ref().or(tags).filter(|tags| !tags.is_empty());
    let value = |name: &str| match name.strip_prefix(EVENT_PREFIX).filter(|_| context.settings.version >= Version::EVENT_VALUES) {
        Some(property) => event_values::find(user, id, window)?.get(property),
        None if device_tags::hides_attribute(tags, name, context.settings.version) => None,
        None => user.targeting()?.attributes.get(name),
    };
    // No result lists a record without data, and nobody can delete it. `ResponseRecord::after` adds the values later.
    let withholds_event_values = record.data.is_none() && context.settings.version.withholds_event_values();
    let recorded = campaign.spec().options.record.iter().filter_map(|name| {
        let value = value(name)?;
        let is_withheld = withholds_event_values && name.starts_with(EVENT_PREFIX);
        Some((name.clone(), if is_withheld { serde_json::Value::Null } else { value.to_json() }))
    });
    let record = ResponseRecord { attributes: with_tags(tags, recorded.collect()), ..record };
    let key = ResponseKey { campaign: campaign.number, user: context.user.clone(), window };
    Some(Response { key, record })
}

/// Adds the token tags to the recorded values. Tags take precedence.
fn with_tags(tags: Option<&Tags>, mut object: serde_json::Map<String, serde_json::Value>) -> Option<Payload> {
    if object.is_empty() {
        return tags.map(Tags::to_json);
    }
    object.extend(tags.map(|tags| Attributes::from_tags(tags).to_json()).unwrap_or_default());
    Some(Payload(serde_json::Value::Object(object).to_string().into()))
}

impl Context<'_> {
    pub(crate) fn put_response(&mut self, response: Response, cause: Cause) {
        self.campaigns.record_response(response.key.campaign);
        let cause = if cause == Cause::User && self.sender_tags.is_some() { Cause::UserWithSenderTags } else { cause };
        self.responses.push(StoreChange::Put(response, cause));
    }

    /// Returns the cause for a completion or dismissal without new data.
    pub(crate) fn closing_cause(&self) -> Cause {
        if self.settings.version.closing_keeps_response_time() { Cause::Closing } else { Cause::User }
    }
}
