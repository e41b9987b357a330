//! Campaign endpoints and types.

use reqwest::header::ACCEPT;
use reqwest::{Method, RequestBuilder};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::pieces::{Pieces, WHOLE_TIMEOUT};
use super::{Api, ApiError, ManyItem, address};

/// A campaign's settings, state and totals.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Campaign {
    pub id: String,
    /// `scheduled`, `running`, `paused` or `ended`.
    pub state: String,
    pub revision: u64,
    /// `"everyone"`, `"listed"` or `{"tags":…}`.
    pub audience: Value,
    /// The engagement as stored, so that it can be sent in another `PUT`. `None` in lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engagement: Option<Box<RawValue>>,
    #[serde(default)]
    pub starts_at: Option<u64>,
    #[serde(default)]
    pub ends_at: Option<u64>,
    #[serde(default)]
    pub stop_after: Option<Value>,
    #[serde(default)]
    pub ended_by: Option<String>,
    pub created_at: u64,
    pub totals: CampaignTotals,
    /// Warnings about settings that may be mistakes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// Counts of a campaign's deliveries by state and progress.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CampaignTotals {
    pub listed: i64,
    pub waiting: i64,
    pub open: i64,
    pub offered: i64,
    pub shown: i64,
    pub completed: i64,
    pub dismissed: i64,
    pub expired: i64,
    pub withdrawn: i64,
    pub dropped: i64,
    pub steps: Vec<i64>,
}

fn path(id: &str) -> String {
    format!("/v1/campaigns/{}", address::segment(id))
}

impl Api {
    /// Creates or edits a campaign: `PUT /v1/campaigns/{id}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `different_engagement`.
    pub async fn put_campaign(&self, id: &str, wanted: &RawValue) -> Result<Campaign, ApiError> {
        self.json(self.request(Method::PUT, &path(id)).json(wanted)).await
    }

    /// Pauses or resumes a campaign: `PATCH /v1/campaigns/{id}` with a body such as `{"paused":true}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found` and `campaign_ended`.
    pub async fn patch_campaign(&self, id: &str, change: &Value) -> Result<Campaign, ApiError> {
        self.json(self.request(Method::PATCH, &path(id)).json(change)).await
    }

    /// Ends a campaign and withdraws its open deliveries: `DELETE /v1/campaigns/{id}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn end_campaign(&self, id: &str) -> Result<Campaign, ApiError> {
        self.json(self.request(Method::DELETE, &path(id))).await
    }

    /// Returns one campaign: `GET /v1/campaigns/{id}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn campaign(&self, id: &str) -> Result<Campaign, ApiError> {
        self.json(self.request(Method::GET, &path(id))).await
    }

    /// Lists campaigns, newest first: `GET /v1/campaigns`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn campaigns(&self) -> Result<Vec<Campaign>, ApiError> {
        #[derive(Deserialize)]
        struct Campaigns {
            campaigns: Vec<Campaign>,
        }
        self.json::<Campaigns>(self.request(Method::GET, "/v1/campaigns")).await.map(|all| all.campaigns)
    }

    /// Adds up to 10,000 users to a `"listed"` audience: `POST /v1/campaigns/{id}/users`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the whole request fails. Each [`ManyItem`] reports its own result.
    pub async fn list_people(&self, id: &str, users: &[String]) -> Result<Vec<ManyItem>, ApiError> {
        #[derive(Deserialize)]
        struct Results {
            results: Vec<ManyItem>,
        }
        let request = self.request(Method::POST, &format!("{}/users", path(id))).json(&json!({ "users": users }));
        self.json::<Results>(request).await.map(|answer| answer.results)
    }

    /// Streams a campaign's answers: `GET /v1/campaigns/{id}/answers`.
    ///
    /// `form` is the media type: `application/x-ndjson`, or `text/csv` for one column per question.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn campaign_answers(&self, id: &str, form: &str) -> Result<Pieces, ApiError> {
        self.pieces(self.ask_for_answers(id, form)).await
    }

    fn ask_for_answers(&self, id: &str, form: &str) -> RequestBuilder {
        self.request(Method::GET, &format!("{}/answers?columns=questions", path(id))).header(ACCEPT, form).timeout(WHOLE_TIMEOUT)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn answers_request_has_a_long_timeout() {
        let api = Api::new("http://127.0.0.1:7400", None).unwrap();
        let request = api.ask_for_answers("nps", "text/csv").build().unwrap();
        assert!(request.timeout().is_some_and(|timeout| *timeout > Duration::from_secs(3_600)), "{:?}", request.timeout());
    }
}
