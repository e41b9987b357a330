//! Response bodies for publishes and users, built from ledger replies and views. The OpenAPI schemas derive from these
//! types. See [`super::delivery_responses`] for deliveries and outcomes.

use serde::Serialize;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::reply::{EndState, State};
use crate::ledger::model::window::Window;
use crate::ledger::outcomes::outcome::Reason;

use crate::http::spec::openapi::enums;

/// Result of a publish.
#[derive(Clone, Debug, Default, PartialEq, Serialize, ToSchema)]
pub struct Published {
    /// `null` for a bulk item whose user ID is invalid.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub user: Option<UserId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub id: Option<EngagementId>,
    /// `queued`: committed. `duplicate`: already published, nothing changed. `updated`: the payload was replaced.
    /// `expired`: `expires_at` has passed. `sent`: passed to the connected devices. `error`: see `code`.
    #[schema(schema_with = enums::publish_status)]
    pub status: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub window: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::state)]
    pub state: Option<State>,
    /// The highest confirmed step of the existing delivery.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step: Option<u32>,
    /// When the delivery's window closes, in milliseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub closes_at: Option<u64>,
    /// Number of devices that a fire-and-forget publish was sent to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub devices: Option<u32>,
    /// `true` for a dry run, in which nothing is written or sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dry_run: Option<bool>,
    /// Likely mistakes: parts of the payload that the built-in views cannot render, a publish or revision that has no
    /// effect, or a schedule that leaves little time. Warnings do not change the status.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// Result of one item of a bulk publish.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ItemResult {
    /// `null` if the item's user ID is invalid.
    #[schema(value_type = Option<String>)]
    pub user: Option<UserId>,
    /// `null` if the item's engagement ID is invalid.
    #[schema(value_type = Option<String>)]
    pub id: Option<EngagementId>,
    #[serde(flatten)]
    pub outcome: ItemOutcome,
}

/// The result or error of one bulk item.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(untagged)]
pub(crate) enum ItemOutcome {
    Published(Published),
    Refused {
        /// Always `error`.
        status: &'static str,
        /// Stable error code, as in a problem document.
        code: &'static str,
        detail: String,
        /// Path of the offending field in the request body.
        #[serde(skip_serializing_if = "Option::is_none")]
        field: Option<String>,
        /// Seconds to wait before retrying. Present only if a retry can succeed.
        #[serde(skip_serializing_if = "Option::is_none")]
        retry_after: Option<u64>,
    },
}

/// Response to a bulk publish, with one result per item, in order.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Results {
    pub results: Vec<ItemResult>,
    /// `true` for a dry run, in which nothing is written or sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dry_run: Option<bool>,
}

/// Result of a reset. The engagement can be shown to the user again.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct WasReset {
    #[schema(value_type = String)]
    pub user: UserId,
    #[schema(value_type = String)]
    pub id: EngagementId,
    /// Always `reset`.
    pub status: &'static str,
}

/// Result of a sign-out.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct WasSignedOut {
    #[schema(value_type = String)]
    pub user: UserId,
    /// Always `signed_out`.
    pub status: &'static str,
    /// Tokens issued before this time are rejected. Always a whole second, which is the precision of tokens.
    pub before: u64,
}

/// Result of a merge.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct WasMerged {
    /// The user's current ID. This is the ID in the path, unless that ID was itself merged into another.
    #[schema(value_type = String)]
    pub user: UserId,
    #[schema(value_type = String)]
    pub from: UserId,
    /// Always `merged`.
    pub status: &'static str,
}

/// Final state of a delivery after a withdraw request.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Withdrawn {
    #[schema(schema_with = enums::state)]
    pub state: State,
    #[schema(schema_with = enums::reason)]
    pub reason: Option<Reason>,
    pub step: u32,
}

impl From<EndState> for Withdrawn {
    fn from(ended: EndState) -> Withdrawn {
        Withdrawn { state: ended.state, reason: ended.reason, step: ended.step }
    }
}

/// A session window.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
#[schema(as = WindowAnswer)]
pub(crate) struct WindowBody {
    pub id: String,
    pub opened_at: u64,
    pub closes_at: u64,
}

impl From<Window> for WindowBody {
    fn from(window: Window) -> WindowBody {
        WindowBody { id: window.id.to_string(), opened_at: window.opened_at.0, closes_at: window.closes_at.0 }
    }
}

/// Users whose IDs match a search.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct FoundUsers {
    #[schema(value_type = Vec<String>)]
    pub users: Vec<UserId>,
    /// Whether there are more matches.
    pub more: bool,
}

/// A user's state in the ledger.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = UserAnswer)]
pub(crate) struct UserBody {
    #[schema(value_type = String)]
    pub user: UserId,
    pub shard: u16,
    /// The node that owns the user, if known.
    pub owner: Option<String>,
    /// The open session window, if any.
    pub window: Option<WindowBody>,
    pub devices: Vec<DeviceBody>,
    pub buffered: Buffered,
    /// The ID that this user was merged into.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub merged_into: Option<UserId>,
}

/// A device that is connected, or that recently lost its connection and still has a lease.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = DeviceAnswer)]
pub(crate) struct DeviceBody {
    pub device: String,
    /// The node that the device is connected to.
    pub node: Option<String>,
    pub visible: bool,
    pub connected_at: u64,
    /// Present if the connection was lost. The device keeps its deliveries until this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease_until: Option<u64>,
    /// The tags of the device's token. Absent if it has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::attributes)]
    pub tags: Option<Box<RawValue>>,
}

/// Size of a user's replay buffer.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct Buffered {
    pub deliveries: u64,
    pub bytes: u64,
}
