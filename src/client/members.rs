//! The calls that change the members of a cluster, and those that copy its shards (CONTRACT §9).

use reqwest::header::LOCATION;
use reqwest::{Method, StatusCode};

pub use super::pieces::Pieces;
use super::pieces::WHOLE_TIMEOUT;
use super::{Api, ApiError, Credential, address};

/// What a node says when it is asked for a copy of a shard.
#[derive(Debug)]
pub enum Copied {
    /// It owns the shard.
    Here(Pieces),
    /// The node at this address does.
    Elsewhere(String),
}

impl Api {
    /// `POST /v1/cluster/nodes/{name}/drain`.
    ///
    /// # Errors
    /// [`ApiError`]; codes `not_found`, `last_node` and `loses_majority` among them.
    pub async fn drain(&self, node: &str) -> Result<(), ApiError> {
        self.send(self.request(Method::POST, &format!("/v1/cluster/nodes/{}/drain", address::segment(node)))).await.map(drop)
    }

    /// `DELETE /v1/cluster/nodes/{name}`.
    ///
    /// # Errors
    /// [`ApiError`]; codes `not_found`, `not_drained`, `last_node` and `loses_majority` among them.
    pub async fn remove(&self, node: &str) -> Result<(), ApiError> {
        self.send(self.request(Method::DELETE, &format!("/v1/cluster/nodes/{}", address::segment(node)))).await.map(drop)
    }

    /// `GET /v1/cluster/backup?shard=…`: a copy of a shard, or the address of the node that has it.
    ///
    /// # Errors
    /// [`ApiError`].
    pub async fn copy_shard(&self, shard: u32) -> Result<Copied, ApiError> {
        let request = self.request(Method::GET, &format!("/v1/cluster/backup?shard={shard}")).timeout(WHOLE_TIMEOUT);
        let response = request.send().await.map_err(|error| self.no_answer(&error))?;
        if response.status() != StatusCode::TEMPORARY_REDIRECT {
            return Ok(Copied::Here(Pieces::of(self.checked(response).await?, self.url())));
        }
        let location = response.headers().get(LOCATION).and_then(|location| location.to_str().ok()).unwrap_or_default();
        elsewhere(self.url(), location).map(Copied::Elsewhere)
    }

    /// The same API, with the same key, at another node of the cluster.
    ///
    /// # Errors
    /// As [`Api::new`].
    pub fn at(&self, url: &str) -> Result<Api, ApiError> {
        Api::new(url, self.key.as_ref().map(Credential::expose))
    }
}

/// The node that another one leads to. A key that came by TLS goes on by TLS alone.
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
    fn a_key_that_came_by_tls_is_not_led_on_without() {
        let led = |from: &str, to: &str| elsewhere(from, &format!("{to}/v1/cluster/backup?shard=3"));
        for (from, to) in
            [("https://n1:7400", "https://n2:7400"), ("http://n1:7400", "http://n2:7400"), ("http://n1:7400", "https://n2:7400")]
        {
            assert_eq!(led(from, to).unwrap(), to);
        }
        let refused = led("https://n1:7400", "http://n2:7400").unwrap_err();
        assert!(matches!(refused, ApiError::Unencrypted { .. }), "{refused}");
    }
}
