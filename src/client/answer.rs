//! Response types for deliveries, users, outcomes and the cluster. Unknown fields are ignored.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// The state of a delivery. Optional fields are `None` if the value is unknown or no longer retained.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Delivery {
    pub id: String,
    pub window: String,
    /// The device, if the delivery has `scope: "device"`.
    #[serde(default)]
    pub device: Option<String>,
    pub scope: String,
    #[serde(default)]
    pub targets: Option<String>,
    pub state: String,
    #[serde(default)]
    pub reason: Option<String>,
    /// The highest confirmed step.
    pub step: u32,
    pub steps: u32,
    #[serde(default)]
    pub data: Option<Value>,
    /// Number of times the delivery has been offered.
    #[serde(default)]
    pub offers: Option<u32>,
    #[serde(default)]
    pub holders: Option<Vec<String>>,
    #[serde(default)]
    pub priority: Option<i8>,
    #[serde(default)]
    pub published_at: Option<u64>,
    #[serde(default)]
    pub expires_at: Option<u64>,
    /// The delivery is not offered before this time.
    #[serde(default)]
    pub waits_until: Option<u64>,
    #[serde(default)]
    pub settled_at: Option<u64>,
}

/// One page of a user's deliveries, newest last.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Deliveries {
    pub deliveries: Vec<Delivery>,
    /// Cursor for the next page, or `None` on the last page.
    #[serde(default)]
    pub cursor: Option<String>,
}

/// A user's engagement and its event history.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Timeline {
    /// The newest delivery.
    #[serde(flatten)]
    pub newest: Delivery,
    /// All deliveries of the engagement, if there can be several.
    #[serde(default)]
    pub deliveries: Option<Vec<Delivery>>,
    /// Oldest first.
    pub timeline: Vec<Event>,
}

/// An event in a [`Timeline`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    pub at: u64,
    /// The outcome kind, named as in the outcome feed.
    pub outcome: String,
    #[serde(default)]
    pub device: Option<String>,
    #[serde(default)]
    pub step: u32,
    #[serde(default)]
    pub reason: Option<String>,
}

/// Another name for [`WithdrawnEnd`].
pub type Ended = WithdrawnEnd;

/// The final state of a delivery after a withdraw request. It may have settled before the request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WithdrawnEnd {
    pub state: String,
    #[serde(default)]
    pub reason: Option<String>,
    pub step: u32,
}

/// A user's shard, owner, session window, connected devices and replay buffer usage.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct User {
    pub user: String,
    pub shard: u32,
    #[serde(default)]
    pub owner: Option<String>,
    #[serde(default)]
    pub window: Option<super::Window>,
    pub devices: Vec<UserDevice>,
    pub buffered: Buffered,
}

/// A connected device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserDevice {
    pub device: String,
    #[serde(default)]
    pub node: Option<String>,
    pub visible: bool,
    pub connected_at: u64,
}

/// The size of a user's replay buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Buffered {
    pub deliveries: u64,
    pub bytes: u64,
}

/// A named reader of the outcome feed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reader {
    pub name: String,
    pub behind: u64,
    pub at_risk: bool,
}

/// The status of a webhook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    pub name: String,
    pub state: String,
    pub behind: u64,
    #[serde(default)]
    pub error: Option<String>,
}

/// An entry in the outcome feed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    pub cursor: String,
    pub at: u64,
    pub outcome: String,
    /// `None` if the user has been erased.
    #[serde(default)]
    pub user: Option<String>,
    #[serde(default)]
    pub device: Option<String>,
    pub id: String,
    #[serde(default)]
    pub window: Option<String>,
    #[serde(default)]
    pub step: Option<u32>,
    #[serde(default)]
    pub reason: Option<String>,
}

/// An [`Outcome`] and its variant.
///
/// New fields go here, because adding one to [`Outcome`] would break programs that construct or destructure it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OutcomeDetails {
    #[serde(flatten)]
    pub outcome: Outcome,
    /// The user's variant, if the campaign has variants.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub variant: Option<String>,
}

/// The nodes and shards of a cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cluster {
    pub cluster_id: String,
    pub nodes: Vec<ClusterNode>,
    pub shards: Vec<Shard>,
}

/// A [`Cluster`] and the responding node's warnings.
///
/// New fields go here, because adding one to [`Cluster`] would break programs that construct or destructure it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ClusterStatus {
    #[serde(flatten)]
    pub cluster: Cluster,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub advice: Vec<String>,
    /// Empty if no node has a zone.
    #[serde(default)]
    pub zones: Vec<Zone>,
    /// `None` if the responding node is too old to report it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health: Option<super::ClusterHealth>,
    /// A fingerprint of the responding node's secrets, if it generated them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub generated_secrets: Option<String>,
}

/// A zone, and what its loss would stop.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Zone {
    pub name: String,
    pub nodes: Vec<String>,
    /// The shards that would lose their quorum.
    pub shards_at_risk: Vec<u32>,
    /// Whether the metadata group would lose its quorum.
    pub metadata_at_risk: bool,
}

/// A node's status, as seen by the responding node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ClusterNode {
    pub name: String,
    pub id: Value,
    #[serde(default)]
    pub http: Option<String>,
    #[serde(default)]
    pub cluster: Option<String>,
    pub state: String,
    pub leaders: u64,
    pub replicas: u64,
    /// Number of connected devices, if reported.
    #[serde(default)]
    pub connections: Option<u64>,
    /// How far the node's wall clock is ahead of the cluster's agreed time, if reported.
    #[serde(default)]
    pub clock_offset_ms: Option<i64>,
}

/// A shard's status, as seen by the responding node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shard {
    pub shard: u32,
    #[serde(default)]
    pub leader: Option<String>,
    pub term: u64,
    #[serde(default)]
    pub voters: Vec<String>,
    #[serde(default)]
    pub learners: Vec<String>,
    pub applied_index: u64,
    pub users: u64,
    /// Lag of the slowest replica in log entries, if reported.
    #[serde(default)]
    pub lag: Option<u64>,
}
