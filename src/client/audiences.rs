//! Endpoints for audience estimates and the attributes in use.

use reqwest::Method;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{Api, ApiError};

/// The size of an audience.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AudienceEstimate {
    /// The number of known users who match. With a percentage, the expected share of them.
    pub users: u64,
    /// The number of users that the cluster knows.
    pub known: u64,
    /// Whether every known user was tested, instead of a sample.
    pub exact: bool,
    /// Whether `users` may be wrong, because the audience tests token tags and some users are offline.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_tags: bool,
    /// Warnings, such as about an attribute that no sampled user has.
    pub warnings: Vec<String>,
}

/// The attributes and token tags of a sample of the known users.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AttributesInUse {
    /// Sorted by name.
    pub attributes: Vec<AttributeInUse>,
    /// The number of users that the cluster knows.
    pub known: u64,
    /// Whether the sample had every known user.
    pub exact: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// An attribute or token tag that at least one sampled user has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AttributeInUse {
    pub name: String,
    /// One or more of `string`, `number`, `boolean` and `list`.
    pub types: Vec<String>,
    /// The values and list elements that at least five sampled users share, most common first.
    pub values: Vec<Value>,
}

impl Api {
    /// Estimates how many known users a campaign with this `audience` and `percent` would select:
    /// `POST /v1/audiences/estimate`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `bad_request` for an invalid audience.
    pub async fn estimate_audience(&self, audience: &Value, percent: Option<f64>) -> Result<AudienceEstimate, ApiError> {
        self.json(self.request(Method::POST, "/v1/audiences/estimate").json(&json!({"audience": audience, "percent": percent}))).await
    }

    /// Lists the attributes in use, with their types and common values: `GET /v1/attributes`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn attributes_in_use(&self) -> Result<AttributesInUse, ApiError> {
        self.json(self.request(Method::GET, "/v1/attributes")).await
    }
}
