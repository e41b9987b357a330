//! A checklist's ticks only grow: through stale acks, a dismissal, a request and a merge (G15).
//!
//! The ticks are the item IDs that are `true` in the delivery's data. The ledger ticks an item with `request` itself
//! once the user has completed that campaign, and an item with `done` once its placeholder yields true.
//!
//! If the requested campaign has a `window`, a completion whose window closed before the checklist was saved may be
//! gone, and then gives no tick.

use std::collections::BTreeMap;

use serde_json::value::{RawValue, to_raw_value};

use super::{deliveries, follow_up, recording, requests, unfinished};
use crate::ledger::campaign::CampaignState;
use crate::ledger::campaign::checklist::Item;
use crate::ledger::campaign::experiment::Arm;
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::model::{EngagementId, Payload, State};
use crate::ledger::personalize;
use crate::ledger::responses::Cause;
use crate::ledger::user::state::request::Origin;
use crate::ledger::user::{Context, Delivery, Settled, User};

type Fields = BTreeMap<String, Box<RawValue>>;

impl Item {
    fn is_ticked_in(&self, fields: &Fields) -> bool {
        fields.get(&self.id).is_some_and(|value| value.get() == "true")
    }
}

/// Returns `None` if the data is not an object.
fn fields_of(data: Option<&Payload>) -> Option<Fields> {
    data.map_or(Some(Fields::new()), |data| serde_json::from_slice(&data.0).ok())
}

impl Campaigns {
    fn items(&self, id: &EngagementId, arm: Option<Arm>) -> &[Item] {
        let items = self.by_id.get(id).and_then(|stored| stored.checklist_items.get(arm.map_or(0, |arm| arm.index() + 1)));
        items.map_or(&[], Vec::as_slice)
    }

    /// Returns the IDs of the checklist's items that `data` ticks.
    pub(super) fn ticked_items(&self, id: &EngagementId, arm: Option<Arm>, data: Option<&Payload>) -> Vec<String> {
        let items = self.items(id, arm);
        let fields = fields_of(data.filter(|_| !items.is_empty())).unwrap_or_default();
        items.iter().filter(|item| item.is_ticked_in(&fields)).map(|item| item.id.clone()).collect()
    }
}

impl Context<'_> {
    /// Returns whether the delivery is a checklist whose ticks the ledger keeps.
    pub(crate) fn keeps_ticks_of(&self, delivery: &Delivery) -> bool {
        self.settings.version.keeps_ticks() && self.campaigns.is_checklist(&delivery.content, self.settings.version)
    }
}

/// Adds the ticks that the user has earned to `data`. Returns `None` if it has them all.
pub(crate) fn with_missing_ticks(user: &User, context: &Context<'_>, delivery: &Delivery, data: Option<&Payload>) -> Option<Payload> {
    let campaign = context.keeps_ticks_of(delivery).then(|| context.tracked_campaign(delivery.content.campaign()))??;
    let (mut fields, stored) = (fields_of(data)?, fields_of(delivery.data()).unwrap_or_default());
    let kept = unfinished::current(user, context, campaign).ticks;
    let is_completed = |id: &EngagementId| context.campaigns.get(id).is_some_and(|other| follow_up::has_completed(user, other));
    // Released views take such a tick as proof of a showing. Until the showing, they read `done` from the payload.
    let ticks_done = context.settings.version.ticks_done_items() && delivery.is_seen();
    let values = ticks_done.then(|| deliveries::personal_values(user, context, delivery, user.last_offered_tags(delivery))).flatten();
    let is_done = |done: &str| values.as_ref().is_some_and(|values| personalize::yields_true(done, values));
    let is_earned = |item: &&Item| {
        item.is_ticked_in(&stored)
            || kept.contains(&item.id)
            || item.request.as_ref().is_some_and(is_completed)
            || item.done.as_deref().is_some_and(is_done)
    };
    let items = context.campaigns.items(campaign.id(), delivery.arm);
    let missing: Vec<&Item> = items.iter().filter(|item| !item.is_ticked_in(&fields)).filter(is_earned).collect();
    if missing.is_empty() {
        return None;
    }
    let tick = to_raw_value(&true).ok()?;
    fields.extend(missing.into_iter().map(|item| (item.id.clone(), tick.clone())));
    serde_json::to_vec(&fields).ok().map(|json| Payload(json.into()))
}

/// Returns a checklist's payload without the items that nobody can tick any more, because their campaigns have ended.
/// Returns `None` if it has none of those, or no others.
pub(crate) fn without_ended_items(user: &User, context: &Context<'_>, delivery: &Delivery) -> Option<Payload> {
    if !delivery.is_of_campaign() || !context.settings.version.omits_ended_items() {
        return None;
    }
    let has_ended = |id: &EngagementId| context.campaigns.get(id).is_some_and(|other| other.state(context.at) == CampaignState::Ended);
    let items = context.campaigns.items(&delivery.id(), delivery.arm);
    let mut ended: Vec<&Item> = items.iter().filter(|item| item.request.as_ref().is_some_and(has_ended)).collect();
    if ended.is_empty() {
        return None;
    }
    let data = with_missing_ticks(user, context, delivery, delivery.data());
    let ticks = fields_of(data.as_ref().or(delivery.data())).unwrap_or_default();
    ended.retain(|item| !item.is_ticked_in(&ticks));
    if ended.is_empty() || ended.len() == items.len() {
        return None;
    }
    let mut payload: serde_json::Value = serde_json::from_slice(&delivery.content.payload().0).ok()?;
    payload.get_mut("items")?.as_array_mut()?.retain(|item| ended.iter().all(|ended| item["id"] != ended.id));
    Some(Payload(payload.to_string().into()))
}

/// Stores the missing ticks of each checklist that the user has seen, and sends them to its holders. An unseen one
/// gets them only in its offers, so that it has no response.
pub(crate) fn tick(user: &mut User, context: &mut Context<'_>) {
    for index in 0..user.buffer.len() {
        let delivery = user.buffer.get(index);
        let Some(data) = delivery.is_seen().then(|| with_missing_ticks(user, context, delivery, delivery.data())).flatten() else {
            continue;
        };
        let delivery = user.buffer.get_mut(index);
        delivery.set_data(&data);
        let (campaign, window) = (delivery.content.campaign(), delivery.window);
        unfinished::count_once(user, context, campaign, window);
        recording::record_progress(user, context, user.buffer.get(index), Cause::User);
        share_ticks(user, context, index);
    }
}

/// Sends ticks that came from no single device to all holders. One that is offline gets them when it reconnects.
pub(crate) fn share_ticks(user: &mut User, context: &mut Context<'_>, index: usize) {
    user.buffer.get_mut(index).source = None;
    user.send_progress(context, index, None);
}

/// Keeps the ticks that arrive after a checklist was dismissed elsewhere or has expired.
pub(crate) fn keep_late_ticks(user: &mut User, context: &Context<'_>, record: &Settled, data: &Payload) {
    let Some(campaign) = context.tracked_campaign(record.campaign_delivery.map(|past| past.campaign_number)) else { return };
    let ticks = context.campaigns.ticked_items(&record.id, record.arm, Some(data));
    if !ticks.is_empty() && record.state != State::Completed && record.is_of_round(context, campaign) {
        unfinished::update(user, context, campaign, record.window_since(), |own| own.ticks.extend(ticks));
        user.evaluated_change.invalidate();
    }
}

/// Makes a checklist that a request has opened an ordinary delivery, at its first tick or when the request lapses.
pub(super) fn keep_opened(user: &mut User, context: &Context<'_>, index: usize) {
    let delivery = user.buffer.get(index);
    let is_opened = delivery.is_seen() && (delivery.data().is_some() || !delivery.is_requested);
    if is_opened
        && context.keeps_ticks_of(delivery)
        && !requests::is_requested_again(user, context, delivery)
        && let Some(campaign) = context.tracked_campaign(delivery.content.campaign())
    {
        user.buffer.get_mut(index).origin = Origin::Ordinary;
        unfinished::update(user, context, campaign, context.at, |_| ());
        requests::supersede_records(user, context, campaign, |record| record.state != State::Completed);
    }
}
