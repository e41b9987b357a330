//! Endpoints that read a campaign's list, and remove users from it.

use reqwest::Method;
use reqwest::header::ACCEPT;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::campaign::path;
use super::pieces::{DOWNLOAD_TIMEOUT, Pieces};
use super::{Api, ApiError, ManyItem};

/// A user on a campaign's list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ListedUser {
    pub user: String,
    /// The IDs that were merged into the user, who may have been added under one of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub merged: Vec<String>,
}

impl Api {
    /// Streams a campaign's list: `GET /v1/campaigns/{id}/users`.
    ///
    /// `form` is the media type: `application/x-ndjson` or `text/csv`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found` and `campaign_ended`.
    pub async fn campaign_users(&self, id: &str, form: &str) -> Result<Pieces, ApiError> {
        self.pieces(self.request(Method::GET, &format!("{}/users", path(id))).header(ACCEPT, form).timeout(DOWNLOAD_TIMEOUT)).await
    }

    /// Like [`Api::campaign_users`], but returns the whole list.
    ///
    /// # Errors
    /// See [`Api::campaign_users`].
    pub async fn listed_users(&self, id: &str) -> Result<Vec<ListedUser>, ApiError> {
        let mut pieces = self.campaign_users(id, "application/x-ndjson").await?;
        let mut body = Vec::new();
        while let Some(chunk) = pieces.next().await? {
            body.extend_from_slice(&chunk);
        }
        let users: Result<Vec<ListedUser>, serde_json::Error> =
            serde_json::Deserializer::from_slice(&body).into_iter::<ListedUser>().collect();
        users.map_err(|error| ApiError::Unreadable { status: 200, cause: error.to_string() })
    }

    /// The opposite of [`Api::list_people`]. Each status is `removed`, `unchanged` or `error`.
    ///
    /// # Errors
    /// See [`Api::list_people`].
    pub async fn unlist_people(&self, id: &str, users: &[String]) -> Result<Vec<ManyItem>, ApiError> {
        self.change_list(id, &json!({ "users": users, "undo": true })).await
    }

    pub(super) async fn change_list(&self, id: &str, body: &Value) -> Result<Vec<ManyItem>, ApiError> {
        #[derive(Deserialize)]
        struct Results {
            results: Vec<ManyItem>,
        }
        let request = self.request(Method::POST, &format!("{}/users", path(id))).json(body);
        self.json::<Results>(request).await.map(|response| response.results)
    }
}
