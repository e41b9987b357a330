//! Builds the read-only views of a user.

use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::features::cap;
use crate::ledger::model::command::Visibility;
use crate::ledger::model::view::{DeliveryView, DeviceView, OpenView, UserView, Waits};
use crate::ledger::model::{Content, EngagementId, LedgerTime, Scope, Version};
use crate::ledger::targeting::tags::Tags;
use crate::ledger::user::groups::GroupWait;
use crate::ledger::user::{Delivery, Settled, Spread, User};

pub(super) fn user_view(user: &User, version: Version) -> UserView {
    let devices = user.devices.iter().filter(|device| !device.is_link).map(|device| DeviceView {
        device: device.id.clone(),
        connection: device.connection,
        visible: device.visibility == Visibility::Visible,
        connected_at: device.connected_at,
        lease_until: device.lease_until,
        tags: user.tags_of(device).filter(|_| version.tags_belong_to_devices()).map(Tags::to_json),
    });
    UserView {
        window: user.window,
        devices: devices.collect(),
        buffered_count: user.buffered_count(),
        buffered_bytes: user.buffered_bytes(),
    }
}

/// Returns the deliveries in open windows, in publish order.
pub(super) fn delivery_views(user: &User, campaigns: &Campaigns, at: LedgerTime, version: Version) -> Vec<DeliveryView> {
    views(user, campaigns, at, version, |record| record.times.is_in_open_window(at), |_| true)
}

/// Returns all stored deliveries, in publish order.
pub(super) fn all_delivery_views(user: &User, campaigns: &Campaigns, at: LedgerTime, version: Version) -> Vec<DeliveryView> {
    let mut views = views(user, campaigns, at, version, |_| true, |_| true);
    views.extend(user.late_records.records().map(|record| settled_view(record, campaigns)));
    views.sort_by_key(|view| view.sequence);
    views
}

/// Returns all stored deliveries of one engagement ID, in publish order.
pub(super) fn engagement_views(
    user: &User,
    campaigns: &Campaigns,
    id: &EngagementId,
    at: LedgerTime,
    version: Version,
) -> Vec<DeliveryView> {
    views(user, campaigns, at, version, |record| record.id == *id, |content| content.is_of(id))
}

fn views(
    user: &User,
    campaigns: &Campaigns,
    at: LedgerTime,
    version: Version,
    of_settled: impl Fn(&Settled) -> bool,
    of_open: impl Fn(&Content) -> bool,
) -> Vec<DeliveryView> {
    let settled = user.settled.iter().filter(|record| of_settled(record)).map(|record| settled_view(record, campaigns));
    let open = user.buffer.iter().filter(|delivery| !delivery.is_test && of_open(&delivery.content));
    let open = open.map(|delivery| DeliveryView {
        waits: waits(user, campaigns, delivery, at, version),
        variant: campaigns.variant_id(&delivery.id(), delivery.arm),
        ..open_view(delivery, at)
    });
    // A spread is listed itself until a device gets a delivery of it.
    let spreads =
        user.spreads.iter().filter(|spread| !spread.has_deliveries && of_open(&spread.content)).map(|spread| spread_view(spread, at));
    let mut views: Vec<DeliveryView> = settled.chain(open).chain(spreads).collect();
    views.sort_by(|one, other| (one.sequence, &one.device).cmp(&(other.sequence, &other.device)));
    views
}

/// Returns why a delivery is held back.
pub(super) fn waits(user: &User, campaigns: &Campaigns, delivery: &Delivery, at: LedgerTime, version: Version) -> Option<Waits> {
    if !delivery.needs_turn() {
        return (!delivery.may_be_on_screen()).then_some(Waits::App);
    }
    let until = delivery.waits_until;
    if delivery.is_waiting(at) {
        return Some(if delivery.offers == 0 { Waits::NotBefore(until) } else { Waits::Snooze(until) });
    }
    let cap = cap::wait(user, campaigns, delivery, at, version).map(|wait| Waits::Cap(wait.until));
    cap.or(user.group_wait(delivery, at).map(|wait| match wait {
        GroupWait::OnScreen => Waits::Group,
        GroupWait::Spacing(until) => Waits::Spacing(until),
    }))
}

fn settled_view(record: Settled, campaigns: &Campaigns) -> DeliveryView {
    // A later campaign with the same ID has other variants.
    let variant = record.campaign_delivery.and_then(|past| campaigns.by_number(past.campaign_number)?.variant(record.arm));
    let reason = record.reason.filter(|_| !record.is_superseded());
    DeliveryView {
        sequence: record.sequence,
        id: record.id,
        window: record.window,
        device: record.device.filter(|_| record.scope == Scope::Device),
        scope: record.scope,
        state: record.state,
        reason,
        step: u32::from(record.step),
        steps: record.steps,
        open: None,
        settled_at: Some(record.times.settled_at),
        waits: None,
        variant: variant.map(|variant| variant.id.clone()),
    }
}

fn open_view(delivery: &Delivery, at: LedgerTime) -> DeliveryView {
    DeliveryView {
        sequence: delivery.sequence,
        id: delivery.id(),
        window: delivery.window,
        device: delivery.device().cloned(),
        scope: delivery.content.scope(),
        state: delivery.state,
        reason: None,
        step: u32::from(delivery.step),
        steps: delivery.content.steps(),
        open: Some(OpenView {
            targets: delivery.content.targets(),
            priority: delivery.content.priority(),
            data: delivery.data().cloned(),
            offers: delivery.offers,
            holders: delivery.holders().iter().filter(|holder| holder.deferral.is_none()).map(|holder| holder.device.clone()).collect(),
            published_at: delivery.published_at,
            expires_at: delivery.expires_at,
            waits_until: delivery.is_waiting(at).then_some(delivery.waits_until),
        }),
        settled_at: None,
        waits: None,
        variant: None,
    }
}

fn spread_view(spread: &Spread, at: LedgerTime) -> DeliveryView {
    let view = open_view(&spread.clone().into_delivery(), at);
    match spread.ended {
        None => view,
        Some((state, reason)) => DeliveryView { state, reason: Some(reason), open: None, ..view },
    }
}
