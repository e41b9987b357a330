//! Publish requests and their results.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::{RawValue, to_raw_value};

/// A request to publish an engagement.
///
/// Only `id` and `payload` are required. The server applies defaults for the other fields. Durations are strings such
/// as `"24h"`.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Publish {
    pub id: String,
    /// Sent verbatim, because the app that renders the payload may depend on its field order.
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
    /// Earliest time of the first offer, in milliseconds since the Unix epoch on the server's clock.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_before: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub priority: Option<i8>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_offers: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub snooze: Option<String>,
    /// Publishing again with a higher revision replaces the payload of an unsettled delivery.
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
    /// Creates a request with only the required fields.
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

/// The result of a publish.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "status", rename_all = "snake_case")]
pub enum Published {
    /// A new delivery was created and committed (201).
    Queued {
        user: String,
        id: String,
        window: String,
        state: String,
        closes_at: u64,
        /// See [`Published::warnings`].
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        warnings: Vec<String>,
    },
    /// The delivery already exists and is unchanged (200). The fields describe the existing delivery.
    Duplicate {
        user: String,
        id: String,
        window: String,
        state: String,
        step: u32,
        /// `None` if the window never closes.
        #[serde(default)]
        closes_at: Option<u64>,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        warnings: Vec<String>,
    },
    /// A higher revision replaced the payload of the unsettled delivery (200).
    Updated {
        user: String,
        id: String,
        window: String,
        state: String,
        step: u32,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        warnings: Vec<String>,
    },
    /// A fire-and-forget engagement was sent to this many devices (202).
    Sent { devices: u64 },
}

/// The result of [`super::Api::publish_until`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "status", rename_all = "snake_case")]
pub enum PublishedOrExpired {
    /// The time has passed, so nothing was stored or shown (200).
    Expired {
        user: String,
        id: String,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        warnings: Vec<String>,
    },
    /// The publish came in time, or is a duplicate of one that did.
    #[serde(untagged)]
    Published(Published),
}

impl Published {
    /// Returns the delivery's window ID, or `None` for fire-and-forget.
    #[must_use]
    pub fn window(&self) -> Option<&str> {
        match self {
            Published::Queued { window, .. } | Published::Duplicate { window, .. } | Published::Updated { window, .. } => Some(window),
            Published::Sent { .. } => None,
        }
    }

    /// Returns likely mistakes, such as a payload that the built-in views cannot render, or a revision without effect.
    #[must_use]
    pub fn warnings(&self) -> &[String] {
        match self {
            Published::Queued { warnings, .. } | Published::Duplicate { warnings, .. } | Published::Updated { warnings, .. } => warnings,
            Published::Sent { .. } => &[],
        }
    }
}

/// The response to a bulk publish.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BulkPublished {
    /// One result per item, in order.
    pub results: Vec<BulkItem>,
    /// Warnings about the whole request, including a shared engagement.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl BulkPublished {
    pub(super) fn without_warnings(self) -> Vec<ManyItem> {
        self.results.into_iter().map(|item| item.result).collect()
    }
}

/// The result for one item of a bulk publish, with its warnings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BulkItem {
    #[serde(flatten)]
    pub result: ManyItem,
    /// Warnings about this item only, such as for a publish after a withdrawal.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// The result for one item of a batch request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ManyItem {
    /// `None` if the item's user ID could not be parsed.
    pub user: Option<String>,
    pub id: Option<String>,
    /// For example `queued`, `duplicate`, `sent` or `error`. For `error`, see `code` and `detail`.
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
