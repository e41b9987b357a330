//! The bodies of the API's answers on publishes and users, made of what the ledger replies and shows; `delivery_answers` holds those on deliveries. `openapi`
//! describes them from here.

use serde::Serialize;
use utoipa::ToSchema;

use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::reply::{EndState, State};
use crate::ledger::model::window::Window;
use crate::ledger::outcomes::outcome::Reason;

use crate::http::spec::openapi::words;

/// What became of one publish.
#[derive(Clone, Debug, Default, PartialEq, Serialize, ToSchema)]
pub struct Published {
    /// `null` in the answer to an item whose user can't be read.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub user: Option<UserId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub id: Option<EngagementId>,
    /// `queued`: it is committed. `duplicate`: it was before, nothing changed. `updated`: its payload is another one now. `sent`: it was handed to connected devices. `error`: see `code`.
    #[schema(schema_with = words::publish_status)]
    pub status: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub window: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = words::state)]
    pub state: Option<State>,
    /// The highest confirmed step, of a duplicate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub step: Option<u32>,
    /// When its window closes, in ms since the epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub closes_at: Option<u64>,
    /// To how many devices a fire-and-forget publish was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub devices: Option<u32>,
    /// `true`: nothing was written or sent, see the parameter `dry_run`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dry_run: Option<bool>,
    /// What the ready-made views can't draw of it, where its payload has a `kind` of theirs. It is published all the same.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// What became of one item of a publish to many.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct ItemResult {
    /// `null`, when the item's user can't be read.
    #[schema(value_type = Option<String>)]
    pub user: Option<UserId>,
    /// `null`, when the item's id can't be read.
    #[schema(value_type = Option<String>)]
    pub id: Option<EngagementId>,
    #[serde(flatten)]
    pub outcome: ItemOutcome,
}

/// An item stands for itself: it has its own answer, or its own error.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[serde(untagged)]
pub enum ItemOutcome {
    Published(Published),
    Refused {
        /// Always `error`.
        status: &'static str,
        /// The stable word, as in a problem document.
        code: &'static str,
        detail: String,
        /// The field that it is about, by its path in the body.
        #[serde(skip_serializing_if = "Option::is_none")]
        field: Option<String>,
        /// In how many seconds it may be sent again as it is; only where that helps.
        #[serde(skip_serializing_if = "Option::is_none")]
        retry_after: Option<u64>,
    },
}

/// The answer to a publish to many: a result for each item, in order.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Results {
    pub results: Vec<ItemResult>,
    /// `true`: nothing was written or sent, see the parameter `dry_run`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dry_run: Option<bool>,
}

/// An engagement that may be shown to a user again.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct WasReset {
    #[schema(value_type = String)]
    pub user: UserId,
    #[schema(value_type = String)]
    pub id: EngagementId,
    /// Always `reset`.
    pub status: &'static str,
}

/// A user whose tokens of before count no more.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct WasSignedOut {
    #[schema(value_type = String)]
    pub user: UserId,
    /// Always `signed_out`.
    pub status: &'static str,
    /// Tokens that were made before then are refused; a whole second, as tokens have them.
    pub before: u64,
}

/// Two ids that are one person.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct WasMerged {
    /// The id that the person goes by: that of the path, unless it was merged into another one itself.
    #[schema(value_type = String)]
    pub user: UserId,
    #[schema(value_type = String)]
    pub from: UserId,
    /// Always `merged`.
    pub status: &'static str,
}

/// In which state a withdrawn delivery ended.
#[derive(Clone, Debug, PartialEq, Serialize, ToSchema)]
pub struct Withdrawn {
    #[schema(schema_with = words::state)]
    pub state: State,
    #[schema(schema_with = words::reason)]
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
pub struct WindowAnswer {
    pub id: String,
    pub opened_at: u64,
    pub closes_at: u64,
}

impl From<Window> for WindowAnswer {
    fn from(window: Window) -> WindowAnswer {
        WindowAnswer { id: window.id.to_string(), opened_at: window.opened_at.0, closes_at: window.closes_at.0 }
    }
}

/// Users whose ids hold what was looked for.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct FoundUsers {
    #[schema(value_type = Vec<String>)]
    pub users: Vec<UserId>,
    /// There are others.
    pub more: bool,
}

/// A user, as the ledger knows it.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct UserAnswer {
    #[schema(value_type = String)]
    pub user: UserId,
    pub shard: u16,
    /// The node that owns the user, if one is known to.
    pub owner: Option<String>,
    /// The session window, while one is open.
    pub window: Option<WindowAnswer>,
    pub devices: Vec<DeviceAnswer>,
    pub buffered: Buffered,
    /// The person goes by this id now.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub merged_into: Option<UserId>,
}

/// A device that is connected, or that lost its connection a moment ago and has a lease.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct DeviceAnswer {
    pub device: String,
    /// The node that holds its connection.
    pub node: Option<String>,
    pub visible: bool,
    pub connected_at: u64,
    /// It lost its connection, and keeps what it holds until then.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease_until: Option<u64>,
}

/// What waits in the replay buffer.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct Buffered {
    pub deliveries: u64,
    pub bytes: u64,
}
