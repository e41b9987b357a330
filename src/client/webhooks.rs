//! The endpoints that manage webhooks, including Slack and Teams notifications.

use reqwest::Method;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

use super::{Api, ApiError, Credential, address};

/// The settings of a webhook. Start from `default()` and set at least `url`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WebhookSettings {
    /// The path and query are returned masked. Sending the masked form keeps the stored URL.
    pub url: String,
    /// `slack` or `teams`. `None` sends signed JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub format: Option<String>,
    /// Empty means all, or responses for Slack and Teams. Deleted responses are sent only with `response_deleted`.
    pub outcomes: Vec<String>,
    /// How long an unfinished response must be idle before it is posted, such as `10m`. Only for Slack and Teams
    /// without `outcomes`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partial_after: Option<String>,
    /// Empty means all.
    pub campaigns: Vec<String>,
    /// A condition on `answer.<question>`.
    #[serde(rename = "match", skip_serializing_if = "Option::is_none")]
    pub condition: Option<Map<String, Value>>,
    /// The maximum number of outcomes in a message.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub batch: Option<u16>,
    /// The signing secret. Only the request that sets it returns it.
    #[serde(default, deserialize_with = "read_secret", skip_serializing_if = "Option::is_none")]
    pub secret: Option<Credential>,
}

fn read_secret<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Credential>, D::Error> {
    Ok(Option::<String>::deserialize(deserializer)?.map(Credential::new))
}

/// A webhook's settings and progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WebhookDetails {
    pub name: String,
    #[serde(flatten)]
    pub settings: WebhookSettings,
    /// `active`, `failing` or `ended`.
    pub state: String,
    /// The number of outcomes that wait to be sent.
    pub behind: u64,
    /// If false, `behind` is an upper limit.
    #[serde(default)]
    pub behind_exact: bool,
    /// The number of outcomes delivered.
    pub sent: u64,
    pub error: Option<String>,
    /// The number of chat messages that were rejected and skipped.
    #[serde(default)]
    pub rejected: u64,
    pub last_rejection: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// The result of a test message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct WebhookTest {
    pub delivered: bool,
    pub status: Option<u16>,
    pub error: Option<String>,
    pub took_ms: u64,
}

impl Api {
    /// Lists the webhooks that the key may manage, with their settings: `GET /v1/webhooks`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn webhook_details(&self) -> Result<Vec<WebhookDetails>, ApiError> {
        #[derive(Deserialize)]
        struct List {
            webhooks: Vec<WebhookDetails>,
        }
        self.json::<List>(self.request(Method::GET, "/v1/webhooks")).await.map(|list| list.webhooks)
    }

    /// Creates a webhook or replaces its settings: `PUT /v1/webhooks/{name}`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn put_webhook(&self, name: &str, settings: &WebhookSettings) -> Result<WebhookDetails, ApiError> {
        self.json(self.request(Method::PUT, &path(name)).json(settings)).await
    }

    /// Sends a test message: `POST /v1/webhooks/{name}/test`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request to the node fails. A receiver's failure is part of the result.
    pub async fn test_webhook(&self, name: &str) -> Result<WebhookTest, ApiError> {
        self.json(self.request(Method::POST, &format!("{}/test", path(name)))).await
    }

    /// Deletes a webhook: `DELETE /v1/webhooks/{name}`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn delete_webhook(&self, name: &str) -> Result<(), ApiError> {
        self.send(self.request(Method::DELETE, &path(name))).await.map(drop)
    }
}

fn path(name: &str) -> String {
    format!("/v1/webhooks/{}", address::segment(name))
}
