//! Endpoints for survey links and visitors.

use reqwest::Method;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{Api, ApiError, Credential, address};

/// The links of one request, in the order of its users.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Links {
    pub links: Vec<Link>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// A link with which one user can answer one campaign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Link {
    pub user: String,
    /// Contains the token. `None` unless the node has `http.public_url`.
    pub url: Option<Credential>,
    pub token: Credential,
}

/// A user who is not signed in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Visitor {
    pub user: String,
    pub token: Credential,
}

impl Api {
    /// Creates links for up to 10,000 users: `POST /v1/campaigns/{id}/links`. `expires` is a duration of up to `90d`,
    /// and defaults to `30d`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found` and `campaign_ended`.
    pub async fn create_links(&self, campaign: &str, users: &[String], expires: Option<&str>) -> Result<Links, ApiError> {
        let request = self.request(Method::POST, &format!("/v1/campaigns/{}/links", address::segment(campaign)));
        self.json_with_warnings(request.json(&json!({"users": users, "expires": expires})), |links: &mut Links| &mut links.warnings).await
    }

    /// Returns whether a campaign for visitors is running: `GET /v1/visitors`. Needs no key.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn has_visitor_campaign(&self) -> Result<bool, ApiError> {
        #[derive(Deserialize)]
        struct Status {
            active: bool,
        }
        self.json::<Status>(self.request(Method::GET, "/v1/visitors")).await.map(|status| status.active)
    }

    /// Gets a token for a new visitor: `POST /v1/visitors`. Needs no key.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `rate_limited`, and `not_found` while visitors are disabled.
    pub async fn create_visitor(&self) -> Result<Visitor, ApiError> {
        self.json(self.request(Method::POST, "/v1/visitors")).await
    }
}
