//! A line in the log for a request, written when its answer has been sent, or its client is gone. No query stands in it, no header but the client's name for itself, and nothing of a body.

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
use crate::clock;
use crate::config::AccessLog;
use crate::http::request::sanitize::Sanitized;

/// What a part of a path that no route has may be long: a key, or a token, that got there by mistake is longer.
const STRAY_PART_MAX_BYTES: usize = 15;
const STRAY_PARTS_MAX: usize = 16;

/// What is noted of a request when it comes.
pub struct Note {
    id: RequestId,
    client: Option<IpAddr>,
    method: Method,
    path: String,
    agent: String,
    began: Instant,
}

impl Note {
    /// Notes it.
    pub fn new(request: &ServiceRequest, id: &RequestId, sender: Sender) -> Note {
        let agent = request.headers().get(USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default();
        let path = request.uri().path();
        let path = if request.match_pattern().is_some() { Sanitized(path).to_string() } else { stray(path) };
        Note {
            id: id.clone(),
            client: sender.address,
            method: request.method().clone(),
            path,
            agent: Sanitized(agent).to_string(),
            began: clock::monotonic(),
        }
    }

    /// The line that it is to have by its answer; none where such requests get none.
    pub fn of_answer(self, log: AccessLog, status: StatusCode) -> Option<Line> {
        let is_wanted = match log {
            AccessLog::Off => false,
            AccessLog::Errors => status.as_u16() >= 400,
            AccessLog::All => true,
        };
        // A line that is made is written, at the latest when it is dropped.
        is_wanted.then(|| Line { note: self, status, bytes: 0 })
    }
}

/// The beginning of a path without a route, each part of it only where it can be no secret.
fn stray(path: &str) -> String {
    let shown = |part: &str| if part.len() > STRAY_PART_MAX_BYTES { "…".to_owned() } else { Sanitized(part).to_string() };
    path.split('/').take(STRAY_PARTS_MAX).map(shown).collect::<Vec<_>>().join("/")
}

/// The line of a request, written when this is dropped.
pub struct Line {
    note: Note,
    status: StatusCode,
    /// Of the body, as far as it was sent.
    bytes: u64,
}

impl Line {
    /// The answer's body, which takes the line along.
    pub fn with(self, body: BoxBody) -> Logged {
        Logged { body, line: self }
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        let Note { id, client, method, path, agent, began } = &self.note;
        let ms = u64::try_from(clock::monotonic().saturating_duration_since(*began).as_millis()).unwrap_or(u64::MAX);
        let client = client.map_or_else(|| "unknown".to_owned(), |client| client.to_string());
        let (status, bytes) = (self.status.as_u16(), self.bytes);
        info!(target: "engage::access", %client, %method, %path, status, bytes, ms, request_id = %id, agent, "request");
    }
}

/// An answer's body whose end is logged.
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
    fn a_path_without_a_route_shows_no_long_part() {
        assert_eq!(stray("/api/v1/users/ann"), "/api/v1/users/ann");
        assert_eq!(stray("/v1/0123456789abcdef/x"), "/v1/…/x");
    }
}
