//! Endpoints for user attributes, events and campaign explanations.

use reqwest::Method;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{Api, ApiError, address};

/// A user's stored attributes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct UserAttributes {
    pub user: String,
    pub attributes: Map<String, Value>,
}

/// The result of [`Api::import_attributes`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ImportedAttributes {
    pub updated: u64,
    /// The number of users who already had the values.
    pub unchanged: u64,
    pub rejected: Vec<RejectedAttributes>,
}

/// An item that is invalid or exceeds a limit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct RejectedAttributes {
    /// The item's position in the request, starting at 0.
    pub index: usize,
    pub code: String,
    pub detail: String,
}

/// An event for [`Api::track`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Track {
    /// The event's name.
    pub event: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub properties: Option<Map<String, Value>>,
    /// Makes retries safe: the same name and ID count once within 24 hours.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The time since the event happened, if it is sent late.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub age_ms: Option<u64>,
}

impl Track {
    /// Creates an event without properties or an ID.
    #[must_use]
    pub fn new(event: &str) -> Track {
        Track { event: event.to_owned(), properties: None, id: None, age_ms: None }
    }
}

/// The result of [`Api::track`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Tracked {
    pub user: String,
    pub event: String,
}

/// The reason why a campaign is or is not shown to a user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CampaignExplanation {
    /// The campaign's ID.
    pub id: String,
    #[serde(default)]
    pub name: Option<String>,
    /// A stable code, such as `audience`, `trigger` or `settled`.
    pub reason: String,
    /// A sentence for display.
    pub detail: String,
}

/// The response of `POST /v1/batch`.
#[cfg(feature = "server")]
#[derive(Debug, Deserialize)]
pub(crate) struct BatchResult {
    pub(crate) accepted: u64,
    #[serde(default)]
    pub(crate) errors: Vec<BatchError>,
}

/// The reason why one batch item was rejected.
#[cfg(feature = "server")]
#[derive(Debug, Deserialize)]
pub(crate) struct BatchError {
    pub(crate) detail: String,
}

fn path(user: &str, resource: &str) -> String {
    format!("/v1/users/{}/{resource}", address::segment(user))
}

impl Api {
    /// Returns a user's stored attributes, which are empty for an unknown user: `GET /v1/users/{user}/attributes`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn attributes(&self, user: &str) -> Result<UserAttributes, ApiError> {
        self.json(self.request(Method::GET, &path(user, "attributes"))).await
    }

    /// Merges `changes` into a user's attributes, where `null` removes one: `PATCH /v1/users/{user}/attributes`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `too_large`.
    pub async fn set_attributes(&self, user: &str, changes: &Map<String, Value>) -> Result<UserAttributes, ApiError> {
        self.json(self.request(Method::PATCH, &path(user, "attributes")).json(changes)).await
    }

    /// Like [`Api::set_attributes`], for up to 10,000 pairs of a user and a JSON object: `PATCH /v1/attributes`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the whole request fails. It is then safe to send it again.
    pub async fn import_attributes<A: Serialize>(&self, items: &[(&str, A)]) -> Result<ImportedAttributes, ApiError> {
        #[derive(Serialize)]
        struct Items<'a, A> {
            items: Vec<Item<'a, A>>,
        }
        #[derive(Serialize)]
        struct Item<'a, A> {
            user: &'a str,
            attributes: &'a A,
        }
        let body = Items { items: items.iter().map(|(user, attributes)| Item { user, attributes }).collect() };
        self.json(self.request(Method::PATCH, "/v1/attributes").json(&body)).await
    }

    /// Sends an event, which may trigger campaigns: `POST /v1/users/{user}/events`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails. A retry may count twice unless the event has an ID.
    pub async fn track(&self, user: &str, track: &Track) -> Result<Tracked, ApiError> {
        self.json(self.request(Method::POST, &path(user, "events")).json(track)).await
    }

    /// Explains why each campaign is or is not shown to a user, newest first: `GET /v1/users/{user}/campaigns`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn explain_campaigns(&self, user: &str) -> Result<Vec<CampaignExplanation>, ApiError> {
        #[derive(Deserialize)]
        struct Explanations {
            campaigns: Vec<CampaignExplanation>,
        }
        self.json::<Explanations>(self.request(Method::GET, &path(user, "campaigns"))).await.map(|all| all.campaigns)
    }

    /// Sends a JSON body in Segment's format: `POST /v1/batch`.
    #[cfg(feature = "server")]
    pub(crate) async fn batch(&self, body: bytes::Bytes) -> Result<BatchResult, ApiError> {
        self.json(self.request(Method::POST, "/v1/batch").header(reqwest::header::CONTENT_TYPE, "application/json").body(body)).await
    }
}
