//! The team's settings, and the sessions of its members.

use reqwest::header::{ETAG, IF_MATCH};
use reqwest::{Method, RequestBuilder};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::pieces::DOWNLOAD_TIMEOUT;
use super::{Api, ApiError, address};

/// The defaults and limits that apply to all campaigns.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct TeamSettings {
    /// The console's starting point for new campaigns.
    pub theme: Option<Value>,
    pub cap: Option<Cap>,
    /// Responses are deleted this long after their last answer, such as `365d`. Saving `None` keeps the stored period.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep_responses: Option<String>,
    /// Identifies the stored settings that these are based on.
    #[serde(skip)]
    pub etag: Option<String>,
    /// Warnings about the settings that were just saved.
    #[serde(default, skip_serializing)]
    pub warnings: Vec<String>,
}

/// A user is shown at most `max` new campaigns in any period of `per`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cap {
    pub max: u8,
    /// A duration, such as `1d`.
    pub per: String,
}

impl Api {
    /// Returns the team's settings: `GET /v1/settings`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn settings(&self) -> Result<TeamSettings, ApiError> {
        self.tagged_settings(self.request(Method::GET, "/v1/settings")).await
    }

    /// Replaces the team's settings: `PUT /v1/settings`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. The code is `precondition_failed` if the stored settings no longer have `settings.etag`.
    pub async fn put_settings(&self, settings: &TeamSettings) -> Result<TeamSettings, ApiError> {
        self.tagged_settings(self.settings_request(settings).json(settings)).await
    }

    /// Like [`Api::put_settings`], but turns `keep_responses` off.
    ///
    /// # Errors
    /// Returns [`ApiError`]. The code is `forbidden` if retention is on and the key is not an admin's.
    pub async fn put_settings_without_retention(&self, settings: &TeamSettings) -> Result<TeamSettings, ApiError> {
        let body = json!({"theme": settings.theme, "cap": settings.cap, "keep_responses": null});
        self.tagged_settings(self.settings_request(settings).json(&body)).await
    }

    /// Returns the number of responses that a value of `keep_responses` would delete now: `GET /v1/settings/expiring`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn expiring_responses(&self, period: &str) -> Result<u64, ApiError> {
        #[derive(Deserialize)]
        struct Count {
            responses: u64,
        }
        let path = address::with_query("/v1/settings/expiring", &[("keep_responses", Some(period))]);
        let response = self.send(self.request(Method::GET, &path).timeout(DOWNLOAD_TIMEOUT)).await?;
        Ok(self.parsed::<Count>(response).await?.responses)
    }

    /// Ends a person's single sign-on sessions: `POST /v1/sso/sign-out`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn end_sso_sessions(&self, name: &str) -> Result<(), ApiError> {
        self.end_sso_sessions_with_warnings(name).await.map(drop)
    }

    /// Like [`Api::end_sso_sessions`], but returns the warnings, such as for the name of an API key.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn end_sso_sessions_with_warnings(&self, name: &str) -> Result<Vec<String>, ApiError> {
        let response = self.send(self.request(Method::POST, "/v1/sso/sign-out").json(&json!({"name": name}))).await?;
        let body: Value = self.parsed(response).await?;
        Ok(body["warnings"].as_array().into_iter().flatten().filter_map(Value::as_str).map(str::to_owned).collect())
    }

    fn settings_request(&self, settings: &TeamSettings) -> RequestBuilder {
        settings.etag.iter().fold(self.request(Method::PUT, "/v1/settings"), |request, etag| request.header(IF_MATCH, etag))
    }

    async fn tagged_settings(&self, request: RequestBuilder) -> Result<TeamSettings, ApiError> {
        let response = self.send(request).await?;
        let etag = response.headers().get(ETAG).and_then(|etag| etag.to_str().ok()).map(str::to_owned);
        Ok(TeamSettings { etag, ..self.parsed(response).await? })
    }
}
