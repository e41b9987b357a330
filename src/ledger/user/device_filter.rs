//! Selects the devices that may be offered an engagement, by its `show_on`, their tags and the device that requested it.

use super::state::device::Devices;
use super::state::request::{Request, Stage};
use super::{Context, Delivery, Device, User};
use crate::ledger::campaign::registry::Campaigns;
use crate::ledger::hooks;
use crate::ledger::model::engagement::CHECKLIST_KIND;
use crate::ledger::model::{Content, DeviceId, EngagementId, LedgerTime, Version};
use crate::ledger::targeting::condition::{Comparison, Condition, Inputs};
use crate::ledger::targeting::device::{DeviceContext, web_only};

/// Selects the devices that may be offered an engagement.
pub(crate) struct DeviceFilter {
    /// `None` selects all devices.
    pub show_on: Option<Condition>,
    /// The number of the campaign whose link is selected too.
    pub link: Option<u64>,
    /// The device whose request is in force.
    pub request: Option<Box<Request>>,
    /// Whether no other device is selected.
    pub is_on_demand: bool,
    /// The devices whose token tags are outside the campaign's audience.
    pub excluded: Vec<DeviceId>,
    pub at: LedgerTime,
    pub version: Version,
}

impl DeviceFilter {
    pub fn new(show_on: Option<Condition>, at: LedgerTime, version: Version) -> DeviceFilter {
        DeviceFilter { show_on, link: None, request: None, is_on_demand: false, excluded: Vec::new(), at, version }
    }

    pub fn of(content: &Content, context: &Context<'_>) -> DeviceFilter {
        match content.campaign() {
            Some(_) => context.campaigns.device_filter(&content.id(), context.at, context.settings.version),
            None => DeviceFilter::new(content.show_on(), context.at, context.settings.version),
        }
    }

    /// Like [`DeviceFilter::ignoring_tags`], and leaves out the devices whose tags keep the delivery from them.
    pub(crate) fn of_delivery(user: &User, delivery: &Delivery, context: &Context<'_>) -> DeviceFilter {
        DeviceFilter { excluded: hooks::excluded_devices(user, context, delivery), ..DeviceFilter::ignoring_tags(delivery, context) }
    }

    /// Like [`DeviceFilter::of`], and follows the delivery's request, which may come from the campaign's link.
    pub(crate) fn ignoring_tags(delivery: &Delivery, context: &Context<'_>) -> DeviceFilter {
        DeviceFilter {
            link: delivery.content.campaign().filter(|_| delivery.is_requested),
            request: delivery.request.clone(),
            is_on_demand: delivery.is_on_demand(),
            ..DeviceFilter::of(&delivery.content, context)
        }
    }

    /// Returns the values that `show_on` tests.
    pub fn inputs(&self, device: &DeviceContext) -> Inputs {
        Inputs::new(None, Some(device.values()), self.at).compared(Comparison::of(self.version))
    }

    pub fn accepts(&self, device: &DeviceContext) -> bool {
        mutant!(ShowOnIgnored) || self.show_on.as_ref().is_none_or(|show_on| show_on.matches(&self.inputs(device)))
    }

    pub(crate) fn selects(&self, device: &Device) -> bool {
        match &self.request {
            Some(request) if device.is_link || self.is_on_demand => request.device == device.id,
            None if self.is_on_demand => false,
            None if device.is_link => device.id.link_campaign() == self.link,
            _ => !self.excluded.contains(&device.id) && self.accepts(&device.context),
        }
    }

    /// Returns whether any attached device matches.
    pub(crate) fn accepts_any(&self, devices: &Devices) -> bool {
        devices.iter().any(|device| device.is_attached() && self.selects(device))
    }

    /// Returns the visible, matching device that waits for its request, or else the one that was used last.
    /// Returns `None` while it is the turn of a device in its grace period.
    pub fn active<'a>(&self, devices: &'a Devices) -> Option<&'a Device> {
        let waits =
            |device: &Device| self.request.as_ref().is_some_and(|request| request.stage == Stage::Waiting && request.device == device.id);
        devices
            .iter()
            .filter(|device| (device.is_visible() || device.is_in_grace_period()) && self.selects(device))
            .max_by_key(|device| (waits(device), device.use_order()))
            .filter(|device| device.is_visible())
    }
}

impl Campaigns {
    /// Returns the filter for the devices that may be offered a campaign.
    pub(crate) fn device_filter(&self, id: &EngagementId, at: LedgerTime, version: Version) -> DeviceFilter {
        let show_on = self.by_id.get(id).and_then(|stored| {
            stored.show_on.clone().or_else(|| (version.knows_checklists() && stored.has_kind(&[CHECKLIST_KIND])).then(web_only))
        });
        DeviceFilter::new(show_on, at, version)
    }
}
