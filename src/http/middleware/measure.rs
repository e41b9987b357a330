//! Records request counts and latency by route pattern. Paths are never used as labels, because they contain user IDs.

use actix_web::body::MessageBody;
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::header::HeaderMap;
use actix_web::http::{Method, StatusCode};
use actix_web::middleware::Next;
use actix_web::{Error, HttpMessage as _};
use metrics::{counter, histogram};
use std::sync::Arc;

use crate::telemetry::names;
use crate::telemetry::traces::{self, RequestSpan};
use crate::util::clock;

/// Route label for paths that match no route.
const NO_ROUTE: &str = "none";

/// Middleware that records the metrics and the trace span of a request. It must be the outermost layer.
///
/// # Errors
/// Propagates errors from the inner service, after counting them.
pub(crate) async fn measure<B: MessageBody>(request: ServiceRequest, next: Next<B>) -> Result<ServiceResponse<B>, Error> {
    let started = clock::monotonic();
    let route = request.match_pattern().unwrap_or_else(|| NO_ROUTE.to_owned());
    let method = method_label(request.method());
    let span = span_of(&route, method, request.headers());
    if let Some(span) = &span {
        request.extensions_mut().insert(Arc::clone(span));
    }
    let result = next.call(request).await;
    let status = match &result {
        Ok(response) => response.status(),
        Err(error) => error.as_response_error().status_code(),
    };
    if let Some(span) = span {
        span.end(method, &route, status.as_u16());
    }
    histogram!(names::HTTP_REQUEST_SECONDS, "route" => route.clone()).record(clock::monotonic().saturating_duration_since(started));
    counter!(names::HTTP_REQUESTS_TOTAL, "route" => route, "method" => method, "status" => digits(status)).increment(1);
    result
}

/// Starts a span for every publish, and for any other API request that has a `traceparent`.
fn span_of(route: &str, method: &str, headers: &HeaderMap) -> Option<Arc<RequestSpan>> {
    if !traces::is_enabled() || !route.starts_with("/v1/") {
        return None;
    }
    let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let caller = traces::Caller { traceparent: text("traceparent"), tracestate: text("tracestate") };
    let publishes = method == "POST" && route.ends_with("/engagements");
    if publishes || caller.traceparent.is_some() { RequestSpan::begin(&caller) } else { None }
}

/// Returns the label for a method. Other methods share one label, because clients can invent any number of them.
fn method_label(method: &Method) -> &'static str {
    match *method {
        Method::GET => "GET",
        Method::POST => "POST",
        Method::PUT => "PUT",
        Method::DELETE => "DELETE",
        Method::HEAD => "HEAD",
        Method::OPTIONS => "OPTIONS",
        Method::PATCH => "PATCH",
        _ => "other",
    }
}

fn digits(status: StatusCode) -> String {
    status.as_str().to_owned()
}
