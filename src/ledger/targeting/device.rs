//! Device conditions: an engagement's `show_on` selects devices by the context in their hello.

use std::sync::LazyLock;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

use super::attributes::Attributes;
use super::condition::{Comparison, Condition, Inputs};
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::storage::content::Content;
use crate::ledger::user::context::Context;
use crate::ledger::user::delivery::Delivery;
use crate::ledger::user::device::{Device, Devices};
use crate::ledger::user::requested::{Request, Stage};

/// Maximum number of keys in a device's context.
pub const CONTEXT_KEYS_MAX: usize = 8;
/// Maximum size of a device's context, as compact JSON.
pub const CONTEXT_MAX_BYTES: usize = 256;
/// Maximum size of a `show_on` condition. It is small because that of a direct publish is parsed for every evaluation.
pub const SHOW_ON_MAX_BYTES: usize = 1024;

/// The default context. As a condition, it is the default `show_on` of a tour or checklist.
const WEB: &str = r#"{"platform":"web"}"#;
static WEB_CONTEXT: LazyLock<Attributes> =
    LazyLock::new(|| Attributes::from_properties(&serde_json::from_str(WEB).expect("the default context is an object")));

/// The properties of a device, such as its platform. The default context is stored as empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct DeviceContext(Attributes);

impl DeviceContext {
    /// Reads a JSON object. `platform` defaults to `web`.
    #[must_use]
    pub fn from_json(object: &Map<String, Json>) -> DeviceContext {
        let values = Attributes::from_properties(object).with_defaults(&WEB_CONTEXT);
        if values == *WEB_CONTEXT { DeviceContext::default() } else { DeviceContext(values) }
    }

    /// Returns whether this is the default context.
    #[must_use]
    pub fn is_default(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the approximate memory use.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.0.bytes()
    }
}

/// Returns the default `show_on` of a campaign whose payload is a tour or checklist.
pub(crate) fn web_only() -> Condition {
    static WEB_ONLY: LazyLock<Condition> = LazyLock::new(|| Condition::parse(WEB).expect("the default context is a valid condition"));
    Condition::clone(&WEB_ONLY)
}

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
    pub at: LedgerTime,
    pub version: Version,
}

impl DeviceFilter {
    pub fn new(show_on: Option<Condition>, at: LedgerTime, version: Version) -> DeviceFilter {
        DeviceFilter { show_on, link: None, request: None, is_on_demand: false, at, version }
    }

    pub fn of(content: &Content, context: &Context<'_>) -> DeviceFilter {
        match content.campaign() {
            Some(_) => context.campaigns.device_filter(&content.id(), context.at, context.settings.version),
            None => DeviceFilter::new(content.show_on(), context.at, context.settings.version),
        }
    }

    /// Like [`DeviceFilter::of`], and follows the delivery's request, which may come from the campaign's link.
    pub fn of_delivery(delivery: &Delivery, context: &Context<'_>) -> DeviceFilter {
        DeviceFilter {
            link: delivery.content.campaign().filter(|_| delivery.is_requested),
            request: delivery.request.clone(),
            is_on_demand: delivery.is_on_demand(),
            ..DeviceFilter::of(&delivery.content, context)
        }
    }

    /// Returns the values that `show_on` tests.
    pub fn inputs(&self, device: &DeviceContext) -> Inputs {
        let context = if device.is_default() { &WEB_CONTEXT } else { &device.0 };
        Inputs::new(None, Some(context), self.at).compared(Comparison::of(self.version))
    }

    pub fn accepts(&self, device: &DeviceContext) -> bool {
        mutant!(ShowOnIgnored) || self.show_on.as_ref().is_none_or(|show_on| show_on.matches(&self.inputs(device)))
    }

    pub fn selects(&self, device: &Device) -> bool {
        match &self.request {
            Some(request) if device.is_link || self.is_on_demand => request.device == device.id,
            None if self.is_on_demand => false,
            None if device.is_link => device.id.link_campaign() == self.link,
            _ => self.accepts(&device.context),
        }
    }

    /// Returns whether any attached device matches.
    pub fn accepts_any(&self, devices: &Devices) -> bool {
        devices.iter().any(|device| device.is_attached() && self.selects(device))
    }

    /// Returns the visible, matching device that waits for its request, or else the one that became visible last.
    pub fn active<'a>(&self, devices: &'a Devices) -> Option<&'a Device> {
        let waits =
            |device: &Device| self.request.as_ref().is_some_and(|request| request.stage == Stage::Waiting && request.device == device.id);
        devices
            .iter()
            .filter(|device| device.is_visible() && self.selects(device))
            .max_by_key(|device| (waits(device), device.visible_order))
    }
}
