//! Streaming of response bodies of any length, with a timeout per chunk.

use std::time::Duration;

use bytes::Bytes;
use reqwest::header::CONTENT_TYPE;
use reqwest::{RequestBuilder, Response};

use super::api::header_warnings;
use super::{Api, ApiError};

/// Timeout for a whole streamed response. [`CHUNK_TIMEOUT`] detects a stalled node much sooner.
pub(super) const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(24 * 3_600);
/// Timeout for the next chunk.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(60);

/// A response body that is read one chunk at a time.
#[derive(Debug)]
pub struct Pieces {
    response: Response,
    url: String,
}

impl Pieces {
    /// Wraps a successful response from `url`.
    pub(super) fn of(response: Response, url: &str) -> Pieces {
        Pieces { response, url: url.to_owned() }
    }

    /// Returns the response's `Engage-Warning` headers.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        header_warnings(&self.response)
    }

    /// Returns the `after` of the next page, if the response is a page and not the last one.
    #[must_use]
    pub fn cursor(&self) -> Option<String> {
        self.response.headers().get("engage-cursor").map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned())
    }

    /// Returns whether the body has this media type. A node sends its default format if it lacks the requested one.
    #[must_use]
    pub fn has_media_type(&self, media_type: &str) -> bool {
        self.response.headers().get(CONTENT_TYPE).is_some_and(|value| value.as_bytes().starts_with(media_type.as_bytes()))
    }

    /// Returns the next chunk, or `None` at the end of the body.
    ///
    /// # Errors
    /// Returns [`ApiError::NoAnswer`] if the response is interrupted or no data arrives for a minute.
    pub async fn next(&mut self) -> Result<Option<Bytes>, ApiError> {
        match tokio::time::timeout(CHUNK_TIMEOUT, self.response.chunk()).await {
            Ok(Ok(chunk)) => Ok(chunk),
            Ok(Err(error)) => Err(ApiError::NoAnswer { url: self.url.clone(), cause: format!("response interrupted: {error}") }),
            Err(_) => Err(timeout_error(&self.url)),
        }
    }
}

impl Api {
    /// Sends a request with a streamed response. The headers must arrive within [`CHUNK_TIMEOUT`].
    pub(super) async fn pieces(&self, request: RequestBuilder) -> Result<Pieces, ApiError> {
        let response = tokio::time::timeout(CHUNK_TIMEOUT, self.send(request)).await.map_err(|_| timeout_error(self.url()))?;
        Ok(Pieces::of(response?, self.url()))
    }
}

fn timeout_error(url: &str) -> ApiError {
    ApiError::NoAnswer { url: url.to_owned(), cause: format!("no data received for {CHUNK_TIMEOUT:?}") }
}
