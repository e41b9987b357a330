//! Shared state and route table of the client protocol. These routes accept user tokens, not API keys.

use actix_web::http::{Method, header};
use actix_web::{HttpRequest, web};
use bytes::Bytes;
use metrics::counter;
use std::sync::Arc;

use super::{connect, messages, stream};
use crate::edge::Edge;
use crate::edge::authentication;
use crate::edge::connections::AdmissionError;
use crate::edge::rate::Buckets;
use crate::http::middleware::origin;
use crate::http::middleware::origin::Allowed;
use crate::http::problem::{self, Problem};
use crate::http::request::body;
use crate::interfaces::calls::{CallError, Users};
use crate::ledger::model::ids::UserId;
use crate::protocol::code::Code;
use crate::protocol::rejection::Rejection;
use crate::protocol::token::{Claims, TokenError};
use crate::session::messages::{LinkRevocation, ToOwner};
use crate::telemetry::names;
use crate::util::clock;

/// State of the client routes, shared by all workers. Handlers receive it as `web::Data<ClientEdge>`.
pub(crate) struct ClientEdge {
    pub(crate) edge: Arc<Edge>,
    pub(crate) allowed_origins: Allowed,
    /// Receives acks and requests posted to `/v1/messages`.
    pub(crate) users: Arc<dyn Users>,
    pub(crate) posts: Buckets,
}

impl ClientEdge {
    /// Creates the state. `allowed_origins` lists the origins that may connect in addition to the node's own.
    #[must_use]
    pub fn new(edge: Arc<Edge>, users: Arc<dyn Users>, allowed_origins: Vec<String>) -> ClientEdge {
        let posts = Buckets::new(edge.limits.messages_per_second);
        ClientEdge { edge, allowed_origins: Allowed::new(&allowed_origins), users, posts }
    }

    /// Verifies the token in the `Authorization` header, if there is one.
    pub(crate) async fn bearer(&self, request: &HttpRequest) -> Result<Option<Claims>, Problem> {
        let mut values = request.headers().get_all(header::AUTHORIZATION);
        let Some(value) = values.next() else { return Ok(None) };
        // Multiple headers are ambiguous, so treat them as invalid.
        let value = if values.next().is_none() { value.to_str().unwrap_or_default() } else { "" };
        let claims = match value.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer")) {
            Some((_, token)) => self.verify(token.trim()).await,
            None => Err(TokenError::Malformed),
        };
        claims.map(Some).map_err(|error| reject(authentication::refusal(error)))
    }

    /// Verifies a token. If its signing key is unknown, this first waits for the key set to refresh.
    pub(crate) async fn verify(&self, token: &str) -> Result<Claims, TokenError> {
        if let Some(refreshed) = self.edge.keys.until_known(token) {
            refreshed.await;
        }
        self.edge.keys.verify(token, clock::cluster_ms())
    }

    /// Closes the connections of links that have followed a merge to `user`.
    pub(crate) fn revoke_links(&self, user: UserId, revocation: LinkRevocation) -> Result<(), CallError> {
        self.edge.sessions.post(ToOwner::RevokeLinks { user, revocation })
    }

    /// Reads a request body, up to the frame size limit.
    pub(crate) async fn body(&self, payload: web::Payload) -> Result<Bytes, Problem> {
        let most = self.edge.limits.frame_max_bytes;
        match payload.to_bytes_limited(most).await {
            Ok(Ok(body)) => Ok(body::without_mark(body)),
            Ok(Err(error)) => Err(Problem::new(Code::BadMessage, format!("cannot read the body: {error}"))),
            Err(_) => Err(Problem::new(Code::TooLarge, format!("the body is larger than {most} bytes"))),
        }
    }
}

/// Counts a rejected token and converts the rejection to a problem.
pub(crate) fn reject(rejection: Rejection) -> Problem {
    counter!(names::REFUSED_CREDENTIALS_TOTAL, "kind" => "token").increment(1);
    rejection.into()
}

impl From<Rejection> for Problem {
    fn from(rejection: Rejection) -> Problem {
        Problem::new(rejection.code, rejection.message)
    }
}

impl From<AdmissionError> for Problem {
    fn from(error: AdmissionError) -> Problem {
        let code = if error == AdmissionError::Draining { Code::Draining } else { Code::Unavailable };
        Problem::new(code, error.to_string())
    }
}

/// Registers the client protocol routes. The app data must contain a `web::Data<ClientEdge>`.
pub fn routes(app: &mut web::ServiceConfig) {
    let resource = |path: &str, allow: &str| web::resource(path).default_service(problem::other_methods(allow));
    let preflight = || web::method(Method::OPTIONS).to(origin::preflight);
    app.service(resource("/v1/connect", "GET").route(web::get().to(connect::connect)))
        .service(resource("/v1/stream", "POST, OPTIONS").route(web::post().to(stream::stream)).route(preflight()))
        .service(resource("/v1/messages", "POST, OPTIONS").route(web::post().to(messages::messages)).route(preflight()));
}

#[cfg(test)]
mod tests;
