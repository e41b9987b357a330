//! The feed that keeps a copy of all responses equal to the store.

use reqwest::Method;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Api, ApiError, address};

/// A change to a copy of the responses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "change", rename_all = "snake_case")]
pub enum ResponseChange {
    /// Store `response`, which is the row of an export, under `key`.
    Put { key: String, campaign: String, response: Value },
    /// Remove `key`, if the copy has it.
    Delete { key: String },
}

/// One page of changes, in the order in which to apply them.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ResponseChanges {
    pub changes: Vec<ResponseChange>,
    /// The `after` of the next page. Store it even if this page is empty.
    pub cursor: String,
    /// Whether more changes are available immediately.
    pub more: bool,
}

impl Api {
    /// Reads the changes after a cursor: `GET /v1/responses/changes`. Without one, starts with every stored response.
    ///
    /// # Errors
    /// Returns [`ApiError`]. After `cursor_expired`, delete the copy and start again without a cursor.
    pub async fn response_changes(&self, after: Option<&str>, limit: Option<u32>) -> Result<ResponseChanges, ApiError> {
        let limit = limit.map(|limit| limit.to_string());
        let path = address::with_query("/v1/responses/changes", &[("after", after), ("limit", limit.as_deref())]);
        let response = self.send(self.request(Method::GET, &path)).await?;
        let header = |name: &str| response.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default().to_owned();
        let cursor = header("engage-cursor");
        let more = header("engage-more") == "true";
        Ok(ResponseChanges { changes: self.parsed_lines(response).await?, cursor, more })
    }
}
