//! Streaming of response bodies of any length, with a timeout per chunk.

use std::time::Duration;

use bytes::Bytes;
use reqwest::{RequestBuilder, Response};

use super::api::header_warnings;
use super::{Api, ApiError};

/// Timeout for a whole streamed response. [`PIECE_TIMEOUT`] detects a stalled node much sooner.
pub(super) const WHOLE_TIMEOUT: Duration = Duration::from_secs(24 * 3_600);
/// Timeout for the next chunk.
const PIECE_TIMEOUT: Duration = Duration::from_secs(60);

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

    /// Returns the next chunk, or `None` at the end of the body.
    ///
    /// # Errors
    /// Returns [`ApiError::NoAnswer`] if the response is interrupted or no data arrives for a minute.
    pub async fn next(&mut self) -> Result<Option<Bytes>, ApiError> {
        match tokio::time::timeout(PIECE_TIMEOUT, self.response.chunk()).await {
            Ok(Ok(piece)) => Ok(piece),
            Ok(Err(error)) => Err(ApiError::NoAnswer { url: self.url.clone(), cause: format!("response interrupted: {error}") }),
            Err(_) => Err(silent(&self.url)),
        }
    }
}

impl Api {
    /// Sends a request with a streamed response. The headers must arrive within [`PIECE_TIMEOUT`].
    pub(super) async fn pieces(&self, request: RequestBuilder) -> Result<Pieces, ApiError> {
        let response = tokio::time::timeout(PIECE_TIMEOUT, self.send(request)).await.map_err(|_| silent(self.url()))?;
        Ok(Pieces::of(response?, self.url()))
    }
}

fn silent(url: &str) -> ApiError {
    ApiError::NoAnswer { url: url.to_owned(), cause: format!("no data received for {PIECE_TIMEOUT:?}") }
}
