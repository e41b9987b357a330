//! Response bodies for deliveries and outcomes, built from ledger views. The OpenAPI schemas derive from these types.

use serde::Serialize;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::ledger::model::engagement::{Payload, Scope, Targets};
use crate::ledger::model::ids::{DeviceId, EngagementId, UserId, VariantId, WindowId};
use crate::ledger::model::reply::State;
use crate::ledger::model::view::{DeliveryView, Waits};
use crate::ledger::outcomes::outcome::{Outcome, Reason};

use crate::http::spec::openapi::enums;

/// A delivery. Fields that are unknown or no longer retained are omitted.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = DeliveryAnswer)]
pub struct DeliveryBody {
    #[schema(value_type = String)]
    pub id: EngagementId,
    pub window: String,
    /// Present with scope `device` once a device has connected. For a delivery that the ledger no longer retains, this
    /// is the device on which it ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub device: Option<String>,
    #[schema(schema_with = enums::scope)]
    pub scope: Scope,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::targets)]
    pub targets: Option<Targets>,
    #[schema(schema_with = enums::state)]
    pub state: State,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::reason)]
    pub reason: Option<Reason>,
    /// The highest confirmed step.
    pub step: u32,
    /// Number of steps. For a delivery that the ledger no longer retains, this is the highest step in its outcomes.
    pub steps: u8,
    /// The most recently confirmed data.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::any_json)]
    pub data: Option<Box<RawValue>>,
    /// Number of times the delivery was offered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub offers: Option<u32>,
    /// Devices that hold the delivery and have not deferred it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub holders: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub priority: Option<i8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub published_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<u64>,
    /// The delivery is not offered before this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits_until: Option<u64>,
    /// Why the delivery is held back, even if a device is connected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits: Option<WaitsBody>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub settled_at: Option<u64>,
    /// The user's variant. Present if the campaign has variants.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
}

/// Why a delivery is held back.
///
/// `app` means that it is deferred: it waits for its page or for the app. Delays that a campaign's state or audience
/// causes are not reported.
#[derive(Clone, Copy, Debug, Serialize, ToSchema)]
#[schema(as = WaitsAnswer)]
pub struct WaitsBody {
    /// `not_before` or `snooze`: the delivery is not due yet. `spacing`: another engagement of its group was shown too
    /// recently. `group`: another engagement of its group is on screen. `app`: a device has deferred the delivery
    /// until its page opens or the app is ready.
    #[schema(schema_with = enums::waits_for)]
    pub r#for: &'static str,
    /// End of the wait, or `null` if unknown.
    pub until: Option<u64>,
}

impl From<Waits> for WaitsBody {
    fn from(waits: Waits) -> WaitsBody {
        let (r#for, until) = match waits {
            Waits::NotBefore(at) => ("not_before", Some(at.0)),
            Waits::Snooze(at) => ("snooze", Some(at.0)),
            Waits::Spacing(at) => ("spacing", Some(at.0)),
            Waits::Group => ("group", None),
            Waits::App => ("app", None),
            Waits::Cap(until) => ("cap", until.map(|at| at.0)),
        };
        WaitsBody { r#for, until }
    }
}

impl From<&DeliveryView> for DeliveryBody {
    fn from(view: &DeliveryView) -> DeliveryBody {
        let open = view.open.as_ref();
        DeliveryBody {
            id: view.id.clone(),
            window: view.window.to_string(),
            device: view.device.as_ref().map(ToString::to_string),
            scope: view.scope,
            targets: open.filter(|_| view.scope == Scope::User).map(|open| open.targets),
            state: view.state,
            reason: view.reason,
            step: view.step,
            steps: view.steps,
            data: open.and_then(|open| open.data.as_ref()).and_then(raw_json),
            offers: open.map(|open| open.offers),
            holders: open.map(|open| open.holders.iter().map(ToString::to_string).collect()),
            priority: open.map(|open| open.priority),
            published_at: open.map(|open| open.published_at.0),
            expires_at: open.map(|open| open.expires_at.0),
            waits_until: open.and_then(|open| open.waits_until).map(|at| at.0),
            waits: view.waits.map(WaitsBody::from),
            settled_at: view.settled_at.map(|at| at.0),
            variant: view.variant.as_ref().map(ToString::to_string),
        }
    }
}

/// Returns the payload as raw JSON. Payloads are validated on input. If one is invalid anyway, it is omitted.
pub(crate) fn raw_json(payload: &Payload) -> Option<Box<RawValue>> {
    let Payload(bytes) = payload;
    serde_json::from_slice::<&RawValue>(bytes).ok().map(ToOwned::to_owned)
}

/// A page of deliveries.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Deliveries {
    pub deliveries: Vec<DeliveryBody>,
    /// Pass this as `after` to get the next page. `null` on the last page.
    pub cursor: Option<String>,
}

/// A user's engagement: its newest delivery and its timeline.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = EngagementAnswer)]
pub(crate) struct EngagementBody {
    #[serde(flatten)]
    pub newest: DeliveryBody,
    /// All deliveries of the engagement, one per device or window. Present only if there can be several.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deliveries: Option<Vec<DeliveryBody>>,
    /// Retained events, oldest first.
    pub timeline: Vec<Event>,
}

/// A timeline event.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Event {
    pub at: u64,
    #[schema(schema_with = enums::outcome)]
    pub outcome: &'static str,
    pub device: Option<String>,
    pub step: u32,
    #[schema(schema_with = enums::reason)]
    pub reason: Option<Reason>,
}

impl From<&Outcome> for Event {
    fn from(outcome: &Outcome) -> Event {
        Event {
            at: outcome.at.0,
            outcome: outcome.what.as_str(),
            device: outcome.device.as_ref().map(ToString::to_string),
            step: outcome.step,
            reason: outcome.reason,
        }
    }
}

/// An entry in the outcome feed.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct OutcomeLine<'a> {
    /// Cursor to resume from. The part before the dot uniquely identifies this outcome.
    pub cursor: String,
    pub at: u64,
    #[schema(schema_with = enums::outcome)]
    pub outcome: &'static str,
    /// `null` if the user was erased.
    #[schema(value_type = Option<String>)]
    pub user: Option<&'a UserId>,
    pub device: Option<&'a str>,
    #[schema(value_type = String)]
    pub id: &'a EngagementId,
    /// `null` for a notice.
    pub window: Option<String>,
    pub step: u32,
    #[schema(schema_with = enums::reason)]
    pub reason: Option<Reason>,
    /// The user's answers so far, or `null` if there are none.
    #[schema(schema_with = enums::any_json)]
    pub data: Option<Box<RawValue>>,
    /// The user's variant. Present if the campaign has variants.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variant: Option<&'a str>,
}

impl<'a> OutcomeLine<'a> {
    /// Creates the feed entry for an outcome.
    #[must_use]
    pub fn new(cursor: String, outcome: &'a Outcome) -> OutcomeLine<'a> {
        OutcomeLine {
            cursor,
            at: outcome.at.0,
            outcome: outcome.what.as_str(),
            user: (!outcome.is_anonymous).then_some(&outcome.user),
            device: outcome.device.as_ref().map(DeviceId::as_str),
            id: &outcome.id,
            window: outcome.window.as_ref().map(WindowId::to_string),
            step: outcome.step,
            reason: outcome.reason,
            data: outcome.data.as_ref().and_then(raw_json),
            variant: outcome.variant.as_ref().map(VariantId::as_str),
        }
    }
}
