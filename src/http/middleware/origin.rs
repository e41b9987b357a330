//! Origin checks and CORS for the client routes.
//!
//! A request without an `Origin` header does not come from a web page and is allowed. Otherwise the origin must be the
//! node's own host, be listed in `http.allowed_origins`, or be a loopback page that calls a loopback node.

use std::sync::{Mutex, PoisonError};

use actix_web::http::header::{self, HeaderValue};
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse, HttpResponseBuilder, web};
use metrics::counter;
use tracing::warn;

use super::exchange::Exchange;
use crate::edge::rate::{Bucket, Rate, Verdict};
use crate::http::clients::edge::ClientEdge;
use crate::http::problem::Problem;
use crate::http::request::sanitize::Sanitized;
use crate::protocol::code::Code;
use crate::protocol::origin::{self, Origin as Page};
use crate::telemetry::names;
use crate::util::clock;

/// The origin that browsers send for local files and other opaque origins.
const NULL: &str = "null";
/// Rate limit for logging rejected origins, since unauthenticated clients can trigger the message.
const LINES: Rate = Rate { per_second: 1, burst: 10, owed_max: 0 };

/// The origins that may connect in addition to the node's own.
pub(crate) struct Allowed {
    pages: Vec<Page>,
    lines: Mutex<Bucket>,
}

impl Allowed {
    /// Creates the list from origins that the configuration has already validated.
    #[must_use]
    pub fn new(origins: &[String]) -> Allowed {
        let lines = Mutex::new(Bucket::new(LINES, clock::monotonic_ms()));
        Allowed { pages: origins.iter().filter_map(|origin| Page::parse(origin)).collect(), lines }
    }

    fn lists(&self, origin: &str) -> bool {
        let origin = if origin == NULL { Page::FILE } else { origin };
        Page::parse(origin).is_some_and(|page| self.pages.contains(&page))
    }

    /// Rejects an origin and logs the setting that would allow it.
    fn reject(&self, origin: &str, request: &HttpRequest) -> Problem {
        counter!(names::REFUSED_CREDENTIALS_TOTAL, "kind" => "origin").increment(1);
        let line = self.lines.lock().unwrap_or_else(PoisonError::into_inner).take(clock::monotonic_ms());
        if line == Verdict::Taken {
            let exchange = request.extensions().get::<Exchange>().cloned();
            let request_id = exchange.map(|exchange| exchange.id.to_string());
            let origin = Sanitized(origin).to_string();
            let set = if origin == NULL { Page::FILE } else { &origin };
            warn!(
                origin,
                request_id,
                set,
                "origin not allowed; hint: add the value of `set` to http.allowed_origins, or configure http.trusted_proxies if this is the node's own site behind a proxy"
            );
        }
        Problem::new(Code::Forbidden, "this origin is not allowed; hint: add it to http.allowed_origins")
    }
}

/// Returns whether the origin is the requested host, or whether page, client and node are all on loopback. The second
/// case is safe because a local program could connect without a page anyway.
fn is_own(origin: &str, request: &HttpRequest) -> bool {
    // Some non-browser clients send the origin in the case that their user typed.
    let Some(page) = Page::parse(&origin.to_ascii_lowercase()) else { return false };
    let sender = request.extensions().get::<Exchange>().map(|exchange| exchange.sender).unwrap_or_default();
    let mut hosts = sender.hosts(request.headers());
    hosts.any(|host| page.is_at(host) || (sender.is_local && page.is_loopback() && origin::is_loopback_host(host)))
}

/// The request's origin, if any, after it has passed [`check`].
#[derive(Clone, Debug)]
pub struct Origin(Option<HeaderValue>);

/// Checks the request's `Origin` header.
///
/// # Errors
/// [`Code::Forbidden`].
pub(crate) fn check(request: &HttpRequest, allowed: &Allowed) -> Result<Origin, Problem> {
    let mut origins = request.headers().get_all(header::ORIGIN);
    let Some(value) = origins.next() else { return Ok(Origin(None)) };
    // Browsers send exactly one header. Multiple headers are ambiguous, so reject them.
    let origin = if origins.next().is_none() { value.to_str().unwrap_or_default() } else { "" };
    if allowed.lists(origin) || is_own(origin, request) {
        return Ok(Origin(Some(value.clone())));
    }
    Err(allowed.reject(origin, request))
}

impl Origin {
    /// Adds the CORS headers that let the page read the response.
    pub fn allow(&self, response: &mut HttpResponseBuilder) {
        response.insert_header((header::VARY, "Origin"));
        if let Some(origin) = &self.0 {
            response.insert_header((header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone()));
        }
    }

    /// Builds an error response with the same CORS headers.
    pub(crate) fn allow_error(&self, problem: &Problem) -> HttpResponse {
        use actix_web::ResponseError as _;
        let mut response = problem.error_response();
        let headers = response.headers_mut();
        headers.insert(header::VARY, HeaderValue::from_static("Origin"));
        if let Some(origin) = &self.0 {
            headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
        }
        response
    }
}

/// Responds to a CORS preflight request.
///
/// # Errors
/// [`Code::Forbidden`].
pub(crate) async fn preflight(request: HttpRequest, edge: web::Data<ClientEdge>) -> Result<HttpResponse, Problem> {
    let origin = check(&request, &edge.allowed_origins)?;
    let mut response = HttpResponse::NoContent();
    origin.allow(&mut response);
    response.insert_header((header::ACCESS_CONTROL_ALLOW_METHODS, "POST"));
    response.insert_header((header::ACCESS_CONTROL_ALLOW_HEADERS, "authorization, content-type"));
    response.insert_header((header::ACCESS_CONTROL_MAX_AGE, "600"));
    Ok(response.finish())
}
