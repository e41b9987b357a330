//! Which pages may talk to the client routes. A request without an `Origin` comes from no page; one with it must come from the node's own host, from a listed origin, or from this
//! machine to this machine.

use std::sync::{Mutex, PoisonError};

use actix_web::http::header::{self, HeaderValue};
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse, HttpResponseBuilder, web};
use metrics::counter;
use tracing::warn;

use super::exchange::Exchange;
use crate::clock;
use crate::edge::rate::{Bucket, Rate, Verdict};
use crate::http::clients::edge::ClientEdge;
use crate::http::problem::Problem;
use crate::http::request::sanitize::Sanitized;
use crate::protocol::code::Code;
use crate::protocol::origin::{self, Origin as Page};
use crate::telemetry::names;

/// What browsers call the origin of a file, and of whatever else has none to speak of.
const NULL: &str = "null";
/// Lines about refused pages: as many at once, and then one a second. Anybody can make them.
const LINES: Rate = Rate { per_second: 1, burst: 10, owed_max: 0 };

/// The pages that may connect, beside the node's own.
pub struct Allowed {
    pages: Vec<Page>,
    lines: Mutex<Bucket>,
}

impl Allowed {
    /// Takes the origins of the configuration, which has checked them.
    #[must_use]
    pub fn new(origins: &[String]) -> Allowed {
        let lines = Mutex::new(Bucket::new(LINES, clock::monotonic_ms()));
        Allowed { pages: origins.iter().filter_map(|origin| Page::parse(origin)).collect(), lines }
    }

    fn lists(&self, origin: &str) -> bool {
        let origin = if origin == NULL { Page::FILE } else { origin };
        Page::parse(origin).is_some_and(|page| self.pages.contains(&page))
    }

    /// Refuses a page, and tells whoever runs the node what would let it in.
    fn refuse(&self, origin: &str, request: &HttpRequest) -> Problem {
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
                "a page may not connect; hint: add what is set here to http.allowed_origins, or http.trusted_proxies if it is the node's own site behind a proxy"
            );
        }
        Problem::new(Code::Forbidden, "pages of this origin may not connect; hint: list it in http.allowed_origins")
    }
}

/// Whether a page comes from where the node is: from the host that it asked for, or from a program of the machine on which both it and the node are. The latter needs no page to connect.
fn is_own(origin: &str, request: &HttpRequest) -> bool {
    // Some programs that are no browsers write their user's letters.
    let Some(page) = Page::parse(&origin.to_ascii_lowercase()) else { return false };
    let sender = request.extensions().get::<Exchange>().map(|exchange| exchange.sender).unwrap_or_default();
    let mut hosts = sender.hosts(request.headers());
    hosts.any(|host| page.is_at(host) || (sender.is_local && page.is_loopback() && origin::is_loopback_host(host)))
}

/// The origin that an answer is readable for, if the request has one.
#[derive(Clone, Debug)]
pub struct Origin(Option<HeaderValue>);

/// Checks where a request comes from.
///
/// # Errors
/// [`Code::Forbidden`].
pub fn check(request: &HttpRequest, allowed: &Allowed) -> Result<Origin, Problem> {
    let mut origins = request.headers().get_all(header::ORIGIN);
    let Some(value) = origins.next() else { return Ok(Origin(None)) };
    // A browser sends one. Of two, nobody could say which page asks.
    let origin = if origins.next().is_none() { value.to_str().unwrap_or_default() } else { "" };
    if allowed.lists(origin) || is_own(origin, request) {
        return Ok(Origin(Some(value.clone())));
    }
    Err(allowed.refuse(origin, request))
}

impl Origin {
    /// Lets the page read the answer.
    pub fn allow(&self, answer: &mut HttpResponseBuilder) {
        answer.insert_header((header::VARY, "Origin"));
        if let Some(origin) = &self.0 {
            answer.insert_header((header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone()));
        }
    }

    /// The same, for an error.
    pub fn allow_error(&self, problem: &Problem) -> HttpResponse {
        use actix_web::ResponseError as _;
        let mut answer = problem.error_response();
        let headers = answer.headers_mut();
        headers.insert(header::VARY, HeaderValue::from_static("Origin"));
        if let Some(origin) = &self.0 {
            headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
        }
        answer
    }
}

/// Answers a browser that asks whether a page may post here.
///
/// # Errors
/// [`Code::Forbidden`].
pub async fn preflight(request: HttpRequest, edge: web::Data<ClientEdge>) -> Result<HttpResponse, Problem> {
    let origin = check(&request, &edge.allowed_origins)?;
    let mut answer = HttpResponse::NoContent();
    origin.allow(&mut answer);
    answer.insert_header((header::ACCESS_CONTROL_ALLOW_METHODS, "POST"));
    answer.insert_header((header::ACCESS_CONTROL_ALLOW_HEADERS, "authorization, content-type"));
    answer.insert_header((header::ACCESS_CONTROL_MAX_AGE, "600"));
    Ok(answer.finish())
}
