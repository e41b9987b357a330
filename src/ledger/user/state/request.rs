//! The request by which a device has asked for a delivery. `features::requests` has the rules.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use crate::ledger::model::{DeviceId, LedgerTime, Version};
use crate::ledger::user::Delivery;

/// Why a delivery exists.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Origin {
    /// The user would have it without asking.
    #[default]
    Ordinary,
    /// Only a request or a link has opened it.
    Request,
    /// Like `Request`, and possibly requested after a completion that rule version 9 has forgotten.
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
    pub(crate) fn is_on_demand(&self) -> bool {
        self.origin != Origin::Ordinary
    }

    /// Returns whether the user's request exempts the delivery from eligibility, groups, the cap and `max_offers`.
    pub fn is_exempt(&self) -> bool {
        self.is_requested || self.is_on_demand()
    }

    /// Returns whether the delivery is offered to no device until the next request.
    pub(crate) fn waits_for_request(&self) -> bool {
        self.is_on_demand() && !self.is_requested
    }

    /// Under rule version 9, a request applies to every device.
    pub(crate) fn is_requested_by(&self, device: &DeviceId) -> bool {
        self.is_requested && self.request.as_ref().is_none_or(|request| request.device == *device)
    }

    /// Returns whether the request was stored under rule version 9, and has yet to be converted.
    pub(crate) fn has_old_request(&self, version: Version) -> bool {
        self.is_requested && self.request.is_none() && version.requests_lapse()
    }

    /// Returns the delivery without another device's request.
    pub(crate) fn for_device(&self, device: &DeviceId) -> Cow<'_, Delivery> {
        if !self.is_requested || self.is_requested_by(device) {
            return Cow::Borrowed(self);
        }
        Cow::Owned(Delivery { is_requested: false, request: None, ..self.clone() })
    }

    /// Returns the device that has requested the delivery and has yet to get it.
    pub(crate) fn waiting_requester(&self) -> Option<&DeviceId> {
        self.request.as_ref().filter(|request| request.stage == Stage::Waiting).map(|request| &request.device)
    }

    pub(crate) fn begin_request(&mut self, device: DeviceId, stage: Stage) {
        self.is_requested = true;
        self.request = Some(Box::new(Request { device, stage, lapses_at: None }));
    }

    pub(crate) fn end_request(&mut self) {
        self.is_requested = false;
        self.request = None;
    }

    /// Records that `device` has the delivery on screen.
    pub(crate) fn serve_request(&mut self, device: &DeviceId) {
        if let Some(request) = self.request.as_mut().filter(|request| request.stage == Stage::Waiting && request.device == *device) {
            request.stage = Stage::Served;
        }
    }

    /// Takes over the request and the origin of the other copy in a merge.
    pub(crate) fn inherit_request(&mut self, other: &Delivery) {
        if !other.is_on_demand() {
            self.origin = Origin::Ordinary;
        }
        if let Some(request) = other.request.as_ref().filter(|_| self.request.is_none()) {
            self.is_requested = true;
            self.request = Some(Box::new(Request { stage: Stage::Waiting, ..Request::clone(request) }));
        }
    }
}
