//! How long a request lasts, and what becomes of its delivery afterwards (G15). `campaign::request` decides requests.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use super::context::Context;
use super::delivery::Delivery;
use super::device::Device;
use super::state::User;
use crate::ledger::model::effect::{Action, WithdrawReason};
use crate::ledger::model::ids::DeviceId;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::model::version::Version;

/// A request lapses once its device has been away for this long.
const AWAY_MAX: Millis = Millis(10 * 60_000);

/// Why a delivery exists.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Origin {
    /// The user would have it without asking.
    #[default]
    Ordinary,
    /// Only a request or a link has opened it.
    Request,
    /// Like `Request`, and possibly a replay whose completion rule version 9 has forgotten.
    Unknown,
}

/// The request that is in force for a delivery.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Request {
    pub device: DeviceId,
    pub stage: Stage,
    /// Set while the device is away.
    pub lapses_at: Option<LedgerTime>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    /// The device has yet to get the delivery.
    Waiting,
    Served,
    /// Rule version 9 stored the request without its device. It lasts while this device holds the delivery.
    Inherited,
}

impl Delivery {
    /// Returns whether the delivery is offered only on request.
    pub fn is_on_demand(&self) -> bool {
        self.origin != Origin::Ordinary
    }

    /// Returns whether the user's request exempts the delivery from eligibility, groups, the cap and `max_offers`.
    pub fn is_exempt(&self) -> bool {
        self.is_requested || self.is_on_demand()
    }

    /// Returns whether the delivery is offered to no device until the next request.
    pub fn waits_for_request(&self) -> bool {
        self.is_on_demand() && !self.is_requested
    }

    /// Under rule version 9, a request applies to every device.
    pub fn is_requested_by(&self, device: &DeviceId) -> bool {
        self.is_requested && self.request.as_ref().is_none_or(|request| request.device == *device)
    }

    /// Returns whether the request was stored under rule version 9, and has yet to be converted.
    pub fn has_old_request(&self, version: Version) -> bool {
        self.is_requested && self.request.is_none() && version.requests_lapse()
    }

    /// Returns the delivery without another device's request.
    pub fn for_device(&self, device: &DeviceId) -> Cow<'_, Delivery> {
        if !self.is_requested || self.is_requested_by(device) {
            return Cow::Borrowed(self);
        }
        Cow::Owned(Delivery { is_requested: false, request: None, ..self.clone() })
    }

    /// Returns the device that has requested the delivery and has yet to get it.
    pub fn waiting_requester(&self) -> Option<&DeviceId> {
        self.request.as_ref().filter(|request| request.stage == Stage::Waiting).map(|request| &request.device)
    }

    pub fn begin_request(&mut self, device: DeviceId, stage: Stage) {
        self.is_requested = true;
        self.request = Some(Box::new(Request { device, stage, lapses_at: None }));
    }

    pub fn end_request(&mut self) {
        self.is_requested = false;
        self.request = None;
    }

    /// Records that `device` has the delivery on screen.
    pub fn serve_request(&mut self, device: &DeviceId) {
        if let Some(request) = self.request.as_mut().filter(|request| request.stage == Stage::Waiting && request.device == *device) {
            request.stage = Stage::Served;
        }
    }

    /// Takes over the request and the origin of the other copy in a merge.
    pub fn inherit_request(&mut self, other: &Delivery) {
        if !other.is_on_demand() {
            self.origin = Origin::Ordinary;
        }
        if let Some(request) = other.request.as_ref().filter(|_| self.request.is_none()) {
            self.is_requested = true;
            self.request = Some(Box::new(Request { stage: Stage::Waiting, ..Request::clone(request) }));
        }
    }
}

impl User {
    /// Converts the requests of rule version 9, and ends those whose device has been away for too long.
    pub(super) fn lapse_requests(&mut self, context: &Context<'_>) {
        while let Some(index) = self.replay.position(|delivery| delivery.has_old_request(context.settings.version)) {
            let mut delivery = self.replay.remove(index);
            self.convert_stored_request(context, &mut delivery);
            self.replay.insert(delivery);
        }
        let has_lapsed = |request: &Request| request.lapses_at.is_some_and(|at| at <= context.at) && !mutant!(RequestNeverLapses);
        self.replay.iter_mut().filter(|delivery| delivery.request.as_deref().is_some_and(has_lapsed)).for_each(Delivery::end_request);
    }

    /// Follows the requesting devices as they leave, return and become visible.
    pub(super) fn update_requests(&mut self, context: &mut Context<'_>) {
        for index in 0..self.replay.len() {
            self.update_request(context, index);
            if self.replay.get(index).is_on_demand() {
                self.keep_opened_checklist(context, index);
            }
        }
    }

    fn update_request(&mut self, context: &mut Context<'_>, index: usize) {
        let delivery = self.replay.get_mut(index);
        let Some(request) = &mut delivery.request else { return };
        let device = self.devices.get(&request.device).filter(|device| device.is_attached());
        request.lapses_at = device.is_none().then(|| request.lapses_at.unwrap_or(context.at.plus(AWAY_MAX)));
        let (requester, stage) = (request.device.clone(), request.stage);
        if stage == Stage::Inherited && !delivery.is_held_by(&requester) {
            delivery.end_request();
        } else if stage == Stage::Waiting && device.is_some_and(Device::is_visible) && !delivery.is_overdue(context.at) {
            self.clear_way_for(context, index, &requester);
        }
    }

    /// Takes a delivery from the holders that keep it from a visible device that has requested it.
    pub(crate) fn clear_way_for(&mut self, context: &mut Context<'_>, index: usize, requester: &DeviceId) {
        let delivery = self.replay.get_mut(index);
        for holder in delivery.holders().to_vec() {
            // A deferred delivery waits for its page, so the device needs a new offer that is marked as requested.
            let must_release = if holder.device == *requester { holder.deferral.is_some() } else { delivery.is_single_holder() };
            if must_release {
                if let Some(connection) = self.devices.connection_of(&holder.device) {
                    let (id, window, at) = (delivery.id(), delivery.window, context.at);
                    context.send(connection, Action::Withdraw { id, window, reason: WithdrawReason::Moved, at });
                }
                delivery.demote_holder(&holder.device);
            }
        }
        if delivery.is_held_by(requester) {
            delivery.serve_request(requester);
        }
    }
}
