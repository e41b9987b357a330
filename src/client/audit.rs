//! The audit log endpoint.

use reqwest::Method;
use serde::{Deserialize, Serialize};

use super::{Api, ApiError, address};

/// One successful administrative request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct AuditEntry {
    pub at: u64,
    /// The name of the API key.
    pub key: String,
    /// The action, such as `campaign.launch`.
    pub action: String,
    /// The object of the action, such as a campaign ID.
    pub target: String,
    pub request_id: String,
    /// The number of requests that the entry represents. The other fields describe the first.
    #[serde(default = "one")]
    pub count: u64,
}

fn one() -> u64 {
    1
}

impl Api {
    /// Returns the audit log, newest first: `GET /v1/audit`. Without a limit, it returns all retained entries.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn audit(&self, limit: Option<u32>) -> Result<Vec<AuditEntry>, ApiError> {
        #[derive(Deserialize)]
        struct Log {
            entries: Vec<AuditEntry>,
        }
        let limit = limit.map(|limit| limit.to_string());
        let path = address::with_query("/v1/audit", &[("limit", limit.as_deref())]);
        self.json::<Log>(self.request(Method::GET, &path)).await.map(|log| log.entries)
    }
}
