//! The access log. A line is written when the response has been sent or the client has disconnected. It never contains
//! the query, the body or any header other than `User-Agent`.

use std::net::IpAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Instant;

use actix_web::body::{BodySize, BoxBody, MessageBody};
use actix_web::dev::ServiceRequest;
use actix_web::http::header::USER_AGENT;
use actix_web::http::{Method, StatusCode};
use bytes::Bytes;
use tracing::info;

use super::request_id::RequestId;
use super::sender::Sender;
use crate::config::AccessLog;
use crate::http::request::sanitize::Sanitized;
use crate::http::survey_page;
use crate::util::clock;

/// Longest logged segment of an unrouted path. Keys and tokens pasted into a path by mistake are longer than this.
const STRAY_PART_MAX_BYTES: usize = 15;
const STRAY_PARTS_MAX: usize = 16;

/// Request details captured on arrival.
pub(crate) struct RequestInfo {
    id: RequestId,
    client: Option<IpAddr>,
    method: Method,
    path: String,
    agent: String,
    began: Instant,
}

impl RequestInfo {
    /// Captures the details of `request`.
    pub fn new(request: &ServiceRequest, id: &RequestId, sender: Sender) -> RequestInfo {
        let agent = request.headers().get(USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default();
        let path = request.uri().path();
        let is_known = request.match_pattern().is_some_and(|pattern| !survey_page::may_have_token(&pattern));
        let path = if is_known { Sanitized(path).to_string() } else { stray(path) };
        RequestInfo {
            id: id.clone(),
            client: sender.address,
            method: request.method().clone(),
            path,
            agent: Sanitized(agent).to_string(),
            began: clock::monotonic(),
        }
    }

    /// Returns the log line, or `None` if responses with this status are not logged.
    pub fn into_line(self, log: AccessLog, status: StatusCode) -> Option<Line> {
        let is_logged = match log {
            AccessLog::Off => false,
            AccessLog::Errors => status.as_u16() >= 400,
            AccessLog::All => true,
        };
        // Dropping a `Line` logs it, so only construct one when needed.
        is_logged.then(|| Line { request_info: self, status, bytes: 0 })
    }
}

/// Truncates a path and redacts the segments that are long enough to be secrets.
fn stray(path: &str) -> String {
    let shown = |part: &str| if part.len() > STRAY_PART_MAX_BYTES { "…".to_owned() } else { Sanitized(part).to_string() };
    path.split('/').take(STRAY_PARTS_MAX).map(shown).collect::<Vec<_>>().join("/")
}

/// An access log line, written on drop.
pub struct Line {
    request_info: RequestInfo,
    status: StatusCode,
    /// Body bytes sent so far.
    bytes: u64,
}

impl Line {
    /// Attaches the line to the response body.
    pub fn with(self, body: BoxBody) -> Logged {
        Logged { body, line: self }
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        let RequestInfo { id, client, method, path, agent, began } = &self.request_info;
        let ms = u64::try_from(clock::monotonic().saturating_duration_since(*began).as_millis()).unwrap_or(u64::MAX);
        let client = client.map_or_else(|| "unknown".to_owned(), |client| client.to_string());
        let (status, bytes) = (self.status.as_u16(), self.bytes);
        info!(target: "engage::access", %client, %method, %path, status, bytes, ms, request_id = %id, agent, "request");
    }
}

/// A response body that writes its access log line when dropped.
pub struct Logged {
    body: BoxBody,
    line: Line,
}

impl MessageBody for Logged {
    type Error = <BoxBody as MessageBody>::Error;

    fn size(&self) -> BodySize {
        self.body.size()
    }

    fn poll_next(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Option<Result<Bytes, Self::Error>>> {
        let next = Pin::new(&mut self.body).poll_next(task);
        if let Poll::Ready(Some(Ok(chunk))) = &next {
            self.line.bytes += chunk.len() as u64;
        }
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unrouted_path_redacts_long_segments() {
        assert_eq!(stray("/api/v1/users/ann"), "/api/v1/users/ann");
        assert_eq!(stray("/v1/0123456789abcdef/x"), "/v1/…/x");
    }
}
