//! What a publisher says, and what it is answered.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

/// A publish. Only `id` and `payload` are needed; the server knows the defaults of the rest. Durations are strings like `"24h"`.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Publish {
    pub id: String,
    /// Goes out as it was written: who shows it may heed the order of its fields.
    pub payload: Box<RawValue>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub steps: Option<u8>,
    /// `shown` or `completed`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub settle_on: Option<String>,
    /// `user` or `device`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub scope: Option<String>,
    /// `active` or `all`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub targets: Option<String>,
    /// `standard` or `fire_and_forget`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub window: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<String>,
    /// Ms since the epoch, by the server's clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_before: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub priority: Option<i8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_offers: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub snooze: Option<String>,
    /// A higher one replaces the payload of what is open.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spacing: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unseen_after: Option<String>,
}

impl Publish {
    /// The least that can be published.
    #[must_use]
    pub fn new(id: impl Into<String>, payload: impl IntoPayload) -> Self {
        Publish { id: id.into(), payload: payload.into_payload(), ..Publish::default() }
    }
}

/// Two publishes are equal if they serialize to the same request body.
impl PartialEq for Publish {
    fn eq(&self, other: &Publish) -> bool {
        serde_json::to_string(self).ok() == serde_json::to_string(other).ok()
    }
}

/// JSON that [`Publish::new`] accepts as a payload.
pub trait IntoPayload {
    /// Returns the JSON text to send.
    fn into_payload(self) -> Box<RawValue>;
}

impl IntoPayload for Box<RawValue> {
    fn into_payload(self) -> Box<RawValue> {
        self
    }
}

impl IntoPayload for Value {
    fn into_payload(self) -> Box<RawValue> {
        to_raw_value(&self).expect("invariant: a JSON value always serializes")
    }
}

/// What became of a publish.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "status", rename_all = "snake_case")]
pub enum Published {
    /// It is the first of its key, and committed (201).
    Queued {
        user: String,
        id: String,
        window: String,
        state: String,
        closes_at: u64,
        /// What the ready-made views would not draw as it was meant.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        warnings: Vec<String>,
    },
    /// The key was known; nothing changed, and this is how the first one is (200).
    Duplicate {
        user: String,
        id: String,
        window: String,
        state: String,
        step: u32,
        /// None: never.
        #[serde(default)]
        closes_at: Option<u64>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        warnings: Vec<String>,
    },
    /// The payload of what is open is this one now (200).
    Updated {
        user: String,
        id: String,
        window: String,
        state: String,
        step: u32,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        warnings: Vec<String>,
    },
    /// Fire-and-forget: sent to so many devices (202).
    Sent { devices: u64 },
}

impl Published {
    /// The window of the delivery; none for fire-and-forget.
    #[must_use]
    pub fn window(&self) -> Option<&str> {
        match self {
            Published::Queued { window, .. } | Published::Duplicate { window, .. } | Published::Updated { window, .. } => Some(window),
            Published::Sent { .. } => None,
        }
    }

    /// What the ready-made views would not draw as it was meant.
    #[must_use]
    pub fn warnings(&self) -> &[String] {
        match self {
            Published::Queued { warnings, .. } | Published::Duplicate { warnings, .. } | Published::Updated { warnings, .. } => warnings,
            Published::Sent { .. } => &[],
        }
    }
}

/// What became of one item of a publish to many.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ManyItem {
    /// None, where the item's user can't be read.
    pub user: Option<String>,
    pub id: Option<String>,
    /// `queued`, `duplicate`, `sent`, or `error`: then `code` and `detail` say which.
    pub status: String,
    #[serde(default)]
    pub window: Option<String>,
    #[serde(default)]
    pub state: Option<String>,
    #[serde(default)]
    pub code: Option<String>,
    #[serde(default)]
    pub detail: Option<String>,
}
