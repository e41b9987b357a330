//! Endpoints for cluster membership and shard backups.

use reqwest::header::LOCATION;
use reqwest::{Method, StatusCode};
use serde::Deserialize;

use super::pieces::DOWNLOAD_TIMEOUT;
pub use super::pieces::Pieces;
use super::{Api, ApiError, Credential, address};

/// The result of [`Api::copy_shard`].
#[derive(Debug)]
pub enum Copied {
    /// The node owns the shard and is streaming the copy.
    Here(Pieces),
    /// The node at this URL owns the shard. Repeat the request there with [`Api::at`].
    Elsewhere(String),
}

impl Api {
    /// Starts draining a node: `POST /v1/cluster/nodes/{name}/drain`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`, `last_node` and `loses_majority`.
    pub async fn drain(&self, node: &str) -> Result<(), ApiError> {
        self.send(self.request(Method::POST, &format!("/v1/cluster/nodes/{}/drain", address::segment(node)))).await.map(drop)
    }

    /// Asks up to `count` clients of a node to reconnect: `POST /v1/cluster/nodes/{name}/shed`. Returns how many were
    /// asked. Each call closes more connections, so a retry is not idempotent.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found` and `unavailable`.
    pub async fn shed(&self, node: &str, count: u64) -> Result<u64, ApiError> {
        #[derive(serde::Deserialize)]
        struct Shed {
            closed: u64,
        }
        let path = format!("/v1/cluster/nodes/{}/shed?count={count}", address::segment(node));
        self.json::<Shed>(self.request(Method::POST, &path)).await.map(|shed| shed.closed)
    }

    /// Removes a node from the cluster: `DELETE /v1/cluster/nodes/{name}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`, `not_drained`, `last_node` and `loses_majority`.
    pub async fn remove(&self, node: &str) -> Result<(), ApiError> {
        self.send(self.request(Method::DELETE, &format!("/v1/cluster/nodes/{}", address::segment(node)))).await.map(drop)
    }

    /// Returns warnings about draining or removing a node, without changing anything.
    ///
    /// # Errors
    /// Returns [`ApiError`] if a request fails.
    pub async fn warnings_without(&self, node: &str) -> Result<Vec<String>, ApiError> {
        #[derive(Deserialize)]
        struct DryRun {
            #[serde(default)]
            warnings: Vec<String>,
        }
        // All warnings concern zones, and a version without zones does not support this dry run.
        if !self.cluster_status().await?.zones.iter().any(|zone| zone.nodes.iter().any(|name| name == node)) {
            return Ok(Vec::new());
        }
        let request = self.request(Method::POST, &format!("/v1/cluster/nodes/{}/drain?dry_run=true", address::segment(node)));
        Ok(self.json::<DryRun>(request).await?.warnings)
    }

    /// Returns the response of `GET /v1/cluster` with all its fields.
    #[cfg(feature = "server")]
    pub(crate) async fn cluster_json(&self) -> Result<serde_json::Value, ApiError> {
        self.json(self.request(Method::GET, "/v1/cluster")).await
    }

    /// Returns the response of `GET /v1/cluster/formats`.
    #[cfg(feature = "server")]
    pub(crate) async fn formats_json(&self) -> Result<serde_json::Value, ApiError> {
        self.json(self.request(Method::GET, "/v1/cluster/formats")).await
    }

    /// Requests a backup of one shard: `GET /v1/cluster/backup?shard=…`.
    ///
    /// # Errors
    /// Returns [`ApiError`], including [`ApiError::Unencrypted`] for a redirect from HTTPS to HTTP.
    pub async fn copy_shard(&self, shard: u32) -> Result<Copied, ApiError> {
        self.copy_shard_of_cut(shard, None).await
    }

    /// Like [`Api::copy_shard`], but the shards that are requested in order with the same `cut` are consistent.
    ///
    /// # Errors
    /// See [`Api::copy_shard`].
    pub async fn copy_shard_of_cut(&self, shard: u32, cut: Option<u64>) -> Result<Copied, ApiError> {
        let cut = cut.map(|cut| format!("cut={cut}&")).unwrap_or_default();
        let request = self.request(Method::GET, &format!("/v1/cluster/backup?{cut}shard={shard}")).timeout(DOWNLOAD_TIMEOUT);
        let response = request.send().await.map_err(|error| self.no_response(&error))?;
        if response.status() != StatusCode::TEMPORARY_REDIRECT {
            return Ok(Copied::Here(Pieces::of(self.checked(response).await?, self.url())));
        }
        let location = response.headers().get(LOCATION).and_then(|location| location.to_str().ok()).unwrap_or_default();
        elsewhere(self.url(), location).map(Copied::Elsewhere)
    }

    /// Creates a client for another node, with the same API key.
    ///
    /// # Errors
    /// See [`Api::new`].
    pub fn at(&self, url: &str) -> Result<Api, ApiError> {
        Api::new(url, self.key.as_ref().map(Credential::expose))
    }
}

/// Returns the base URL of a redirect target. Rejects a downgrade from HTTPS, which would expose the API key.
fn elsewhere(from: &str, location: &str) -> Result<String, ApiError> {
    let (url, _) = location.split_once("/v1/").unwrap_or((location, ""));
    let to = address::base(url)?;
    if from.starts_with("https:") && to.starts_with("http:") {
        return Err(ApiError::Unencrypted { from: from.to_owned(), to });
    }
    Ok(to)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn redirect_from_https_to_http_is_rejected() {
        let redirect = |from: &str, to: &str| elsewhere(from, &format!("{to}/v1/cluster/backup?shard=3"));
        for (from, to) in
            [("https://n1:7400", "https://n2:7400"), ("http://n1:7400", "http://n2:7400"), ("http://n1:7400", "https://n2:7400")]
        {
            assert_eq!(redirect(from, to).unwrap(), to);
        }
        let error = redirect("https://n1:7400", "http://n2:7400").unwrap_err();
        assert!(matches!(error, ApiError::Unencrypted { .. }), "{error}");
    }
}
