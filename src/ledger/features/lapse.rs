//! How long a request lasts, and what becomes of its delivery afterwards (G15).

use super::checklists;
use super::requests::{self, DAY};
use crate::ledger::model::{DeviceId, Millis, State, WithdrawReason};
use crate::ledger::user::state::request::{Origin, Request, Stage};
use crate::ledger::user::state::settled::Times;
use crate::ledger::user::{Context, Delivery, Device, Settled, User};

/// A request lapses once its device has been away for this long.
const AWAY_MAX: Millis = Millis(10 * 60_000);

/// Converts the requests of rule version 9, and ends those whose device has been away for too long.
pub(crate) fn end_lapsed_requests(user: &mut User, context: &Context<'_>) {
    while let Some(index) = user.buffer.position(|delivery| delivery.has_old_request(context.settings.version)) {
        let mut delivery = user.buffer.remove(index);
        convert_stored_request(user, context, &mut delivery);
        user.buffer.insert(delivery);
    }
    let has_lapsed = |request: &Request| request.lapses_at.is_some_and(|at| at <= context.at) && !mutant!(RequestNeverLapses);
    user.buffer.iter_mut().filter(|delivery| delivery.request.as_deref().is_some_and(has_lapsed)).for_each(Delivery::end_request);
}

/// Follows the requesting devices as they leave, return and become visible.
pub(crate) fn update_requests(user: &mut User, context: &mut Context<'_>) {
    for index in 0..user.buffer.len() {
        update_request(user, context, index);
        if user.buffer.get(index).is_on_demand() {
            checklists::keep_opened(user, context, index);
        }
    }
}

fn update_request(user: &mut User, context: &mut Context<'_>, index: usize) {
    let delivery = user.buffer.get_mut(index);
    let Some(request) = &mut delivery.request else { return };
    let device = user.devices.get(&request.device).filter(|device| device.is_attached());
    request.lapses_at = device.is_none().then(|| request.lapses_at.unwrap_or(context.at.plus(AWAY_MAX)));
    let (requester, stage) = (request.device.clone(), request.stage);
    if stage == Stage::Inherited && !delivery.is_held_by(&requester) {
        delivery.end_request();
    } else if stage == Stage::Waiting && device.is_some_and(Device::is_visible) && !delivery.is_overdue(context.at) {
        clear_way_for(user, context, index, &requester);
    }
}

/// Takes a delivery from the holders that keep it from a visible device that has requested it.
pub(crate) fn clear_way_for(user: &mut User, context: &mut Context<'_>, index: usize, requester: &DeviceId) {
    let delivery = user.buffer.get_mut(index);
    for holder in delivery.holders().to_vec() {
        // A deferred delivery waits for its page, so the device needs a new offer that is marked as requested.
        let must_release = if holder.device == *requester { holder.deferral.is_some() } else { delivery.is_single_holder() };
        if must_release {
            if let Some(connection) = user.devices.connection_of(&holder.device) {
                context.send_withdraw(connection, delivery, WithdrawReason::Moved);
            }
            delivery.demote_holder(&holder.device);
        }
    }
    if delivery.is_held_by(requester) {
        delivery.serve_request(requester);
    }
}

/// Converts a request that rule version 9 stored, and restores the record that it superseded, if that still exists.
pub(crate) fn convert_stored_request(user: &mut User, context: &Context<'_>, delivery: &mut Delivery) {
    match delivery.holders().first() {
        Some(holder) => delivery.begin_request(holder.device.clone(), Stage::Inherited),
        None => delivery.end_request(),
    }
    delivery.origin = Origin::Request;
    user.evaluated_change.invalidate();
    let Some(campaign) = context.campaigns.get(&delivery.id()) else { return };
    let earlier =
        requests::records_of(&user.settled, campaign).filter(|record| record.state.is_done() && record.is_of_round(context, campaign));
    if let Some(record) = earlier.max_by_key(|record| (record.state == State::Completed, record.times.settled_at)) {
        let closes_at = context.campaigns.counts_until(&record, context.settings.version);
        user.remove_record(context, &record);
        user.store_record(&Settled { times: Times { closes_at, ..record.times }, reason: None, ..record }, context);
    } else if campaign.repeats_on_request() && delivery.published_at.plus(DAY) <= context.at {
        delivery.origin = Origin::Unknown;
    }
}
