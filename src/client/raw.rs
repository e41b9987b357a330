//! Untyped requests, for programs that proxy the API.

use bytes::Bytes;
use reqwest::Method;
use reqwest::header::{ACCEPT, CONTENT_TYPE};

use super::{Api, ApiError, address};

/// An unparsed HTTP response with any status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    pub status: u16,
    pub content_type: String,
    pub body: Bytes,
}

/// An HTTP method for [`Api::call`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    Get,
    Post,
    Delete,
}

impl Api {
    /// Sends a request with an optional JSON body. The path is built from `segments`, which are percent-encoded.
    ///
    /// # Errors
    /// Returns [`ApiError::NoAnswer`] if no response arrives. A response with an error status is returned as `Ok`.
    pub async fn call(&self, verb: Verb, segments: &[&str], body: Option<Bytes>) -> Result<Answer, ApiError> {
        let path: String = segments.iter().map(|segment| format!("/{}", address::segment(segment))).collect();
        let method = match verb {
            Verb::Get => Method::GET,
            Verb::Post => Method::POST,
            Verb::Delete => Method::DELETE,
        };
        let mut request = self.request(method, &path).header(ACCEPT, "application/json");
        if let Some(body) = body {
            request = request.header(CONTENT_TYPE, "application/json").body(body);
        }
        let response = request.send().await.map_err(|error| self.no_response(&error))?;
        let status = response.status().as_u16();
        let content_type = response.headers().get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default().to_owned();
        let body = response.bytes().await.map_err(|error| self.no_response(&error))?;
        Ok(Answer { status, content_type, body })
    }
}
