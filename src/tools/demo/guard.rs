//! Accepts requests only from the demo's own page.
//!
//! Other websites must not be able to kill nodes or read tokens. The `Origin` check blocks direct requests to
//! 127.0.0.1, and the `Host` check blocks DNS rebinding.

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::http::Method;
use actix_web::http::header::{self, HeaderMap, HeaderName, HeaderValue};
use actix_web::middleware::Next;
use actix_web::{Error, HttpRequest, ResponseError as _, web};

use super::problem::Problem;

/// The accepted host names and the page's content security policy.
pub(super) struct Guard {
    /// `127.0.0.1:7480` and `localhost:7480`.
    hosts: [String; 2],
    content_security_policy: HeaderValue,
}

impl Guard {
    /// Creates a guard for a page on `port` that may connect to the URLs in `connect_urls`.
    pub(super) fn new(port: u16, connect_urls: &[String]) -> Guard {
        let sockets = connect_urls.iter().map(|url| url.replacen("http://", "ws://", 1));
        let connect_urls: Vec<String> = connect_urls.iter().cloned().chain(sockets).collect();
        // `frame-src` is needed because each device is an iframe.
        let policy = format!(
            "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self' {}; frame-src 'self'; frame-ancestors 'self'; \
             base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
            connect_urls.join(" ")
        );
        let content_security_policy = HeaderValue::from_str(&policy).expect("the policy is a valid header value");
        Guard { hosts: hosts(port), content_security_policy }
    }

    fn check(&self, request: &HttpRequest) -> Result<(), Problem> {
        let headers = request.headers();
        let host = only(headers, &header::HOST);
        if !host.is_some_and(|host| self.hosts.iter().any(|own| own == host)) {
            return Err(Problem::foreign("the demo only accepts requests for 127.0.0.1 and localhost"));
        }
        let is_own = |origin: &str| origin.strip_prefix("http://") == host;
        // Browsers send `Origin` with every method other than GET and HEAD.
        let may_omit_origin = [Method::GET, Method::HEAD].contains(request.method());
        let is_from_here = match only(headers, &header::ORIGIN) {
            Some(origin) => is_own(origin),
            None => may_omit_origin && !headers.contains_key(header::ORIGIN),
        };
        // Other sites may link to the page but must not fetch data.
        let site = headers.get("sec-fetch-site").and_then(|value| value.to_str().ok());
        let is_same_site = matches!(site, None | Some("same-origin" | "none")) || request.path() == "/";
        if is_from_here && is_same_site {
            return Ok(());
        }
        Err(Problem::foreign("the demo only accepts requests from its own page"))
    }

    fn add_security_headers(&self, headers: &mut HeaderMap) {
        let mut set = |name: HeaderName, value: &'static str| headers.insert(name, HeaderValue::from_static(value));
        set(header::X_CONTENT_TYPE_OPTIONS, "nosniff");
        set(header::REFERRER_POLICY, "no-referrer");
        set(header::CACHE_CONTROL, "no-store");
        set(HeaderName::from_static("cross-origin-resource-policy"), "same-origin");
        set(HeaderName::from_static("cross-origin-opener-policy"), "same-origin");
        headers.insert(header::CONTENT_SECURITY_POLICY, self.content_security_policy.clone());
    }
}

/// Returns the browser origins of a demo on `port`.
pub(super) fn origins(port: u16) -> Vec<String> {
    hosts(port).iter().map(|host| format!("http://{host}")).collect()
}

fn hosts(port: u16) -> [String; 2] {
    [format!("127.0.0.1:{port}"), format!("localhost:{port}")]
}

/// Returns a header's value, or `None` if it is missing or repeated.
fn only<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    let mut values = headers.get_all(name);
    let first = values.next()?.to_str().ok()?;
    values.next().is_none().then_some(first)
}

/// Middleware that checks the request and adds security headers to the response.
pub(super) async fn middleware(
    guard: web::Data<Guard>,
    request: ServiceRequest,
    next: Next<impl MessageBody + 'static>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let mut response = match guard.check(request.request()) {
        Ok(()) => next.call(request).await?.map_into_boxed_body(),
        Err(problem) => request.into_response(problem.error_response()),
    };
    guard.add_security_headers(response.headers_mut());
    Ok(response)
}

#[cfg(test)]
mod tests {
    use actix_web::test::TestRequest;

    use super::*;

    fn passes(request: TestRequest) -> bool {
        Guard::new(7480, &["http://127.0.0.1:7481".to_owned()]).check(&request.to_http_request()).is_ok()
    }

    fn get(host: &str) -> TestRequest {
        TestRequest::get().uri("/demo/state").insert_header((header::HOST, host))
    }

    fn post(host: &str) -> TestRequest {
        TestRequest::post().uri("/demo/token").insert_header((header::HOST, host))
    }

    #[test]
    fn same_origin_requests_pass() {
        for host in ["127.0.0.1:7480", "localhost:7480"] {
            assert!(passes(get(host)));
            assert!(passes(get(host).insert_header(("sec-fetch-site", "same-origin"))));
            assert!(passes(post(host).insert_header((header::ORIGIN, format!("http://{host}")))));
        }
    }

    #[test]
    fn cross_origin_requests_are_rejected() {
        let own = "127.0.0.1:7480";
        for origin in ["https://evil.example", "http://127.0.0.1:7481", "http://localhost:7480", "null", "https://127.0.0.1:7480", ""] {
            assert!(!passes(post(own).insert_header((header::ORIGIN, origin))), "{origin}");
            assert!(!passes(get(own).insert_header((header::ORIGIN, origin))), "{origin}");
        }
        assert!(!passes(post(own)), "a POST without an origin");
        let both = post(own).insert_header((header::ORIGIN, format!("http://{own}")));
        assert!(!passes(both.append_header((header::ORIGIN, "https://evil.example"))));
        for site in ["cross-site", "same-site"] {
            assert!(!passes(get(own).insert_header(("sec-fetch-site", site))), "{site}");
        }
        let link = TestRequest::get().uri("/").insert_header((header::HOST, own)).insert_header(("sec-fetch-site", "cross-site"));
        assert!(passes(link), "any site may link to the page");
    }

    #[test]
    fn unknown_hosts_are_rejected() {
        for host in ["evil.example", "evil.example:7480", "127.0.0.1:7481", "127.0.0.1", "localhost", "127.0.0.1:7480.evil.example"] {
            assert!(!passes(get(host)), "{host}");
            assert!(!passes(post(host).insert_header((header::ORIGIN, format!("http://{host}")))), "{host}");
        }
        assert!(!passes(TestRequest::get().uri("/")), "no host at all");
    }
}
