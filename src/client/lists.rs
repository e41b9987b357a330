//! The endpoint that checks a list of users.

use std::collections::{BTreeSet, HashSet};

use reqwest::Method;
use serde::Deserialize;
use serde_json::json;

use super::{Api, ApiError};

#[derive(Deserialize)]
struct KnownIds {
    known: HashSet<String>,
}

impl Api {
    /// Returns those of up to 10,000 IDs that the cluster knows: `POST /v1/lists/known`.
    pub(crate) async fn known_users(&self, ids: &BTreeSet<String>) -> Result<HashSet<String>, ApiError> {
        let request = self.request(Method::POST, "/v1/lists/known").json(&json!({ "users": ids }));
        self.json::<KnownIds>(request).await.map(|response| response.known)
    }
}
