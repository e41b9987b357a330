//! Tests of the console routes.

use actix_web::body::to_bytes;
use actix_web::http::header::IF_NONE_MATCH;
use actix_web::test::{TestRequest, call_service, init_service};
use actix_web::{App, dev::ServiceResponse};

use super::*;

async fn send(request: TestRequest) -> ServiceResponse {
    let app = App::new().configure(routes).default_service(web::to(problem::no_route));
    call_service(&init_service(app).await, request.to_request()).await.map_into_boxed_body()
}

fn header<'a>(response: &'a ServiceResponse, name: &str) -> &'a str {
    response.headers().get(name).unwrap_or_else(|| panic!("missing header {name}")).to_str().unwrap()
}

#[actix_web::test]
async fn assets_have_content_type_and_strict_policy() {
    let parts = bundles::get().console.iter().map(|(name, _)| format!("/console/{name}"));
    for path in parts.chain(["/console".to_owned()]) {
        let response = send(TestRequest::with_uri(&path)).await;
        assert_eq!(response.status(), 200, "{path}");
        let policy = header(&response, "content-security-policy");
        for rule in [
            "default-src 'none';",
            "script-src 'self';",
            "style-src 'self';",
            "connect-src 'self';",
            "img-src 'self' data: https:;",
            "base-uri 'none';",
            "form-action 'none';",
            "frame-ancestors 'none';",
        ] {
            assert!(policy.contains(rule), "{path}: {policy}");
        }
        assert!(!policy.contains("unsafe"), "{policy}");
        assert_eq!(header(&response, "x-content-type-options"), "nosniff");
        assert_eq!(header(&response, "referrer-policy"), "no-referrer");
        let is_hashed = !["/console", "/console/index.html", "/console/licenses.txt"].contains(&path.as_str());
        assert_eq!(header(&response, "cache-control"), if is_hashed { "public, max-age=31536000, immutable" } else { "no-cache" });
        let kind = header(&response, "content-type");
        assert!(
            ["text/html", "text/css", "text/javascript", "text/plain", "image/svg+xml"].iter().any(|known| kind.starts_with(known)),
            "{path}: {kind}"
        );
        assert!(!to_bytes(response.into_body()).await.unwrap().is_empty(), "{path}");
    }
}

#[actix_web::test]
async fn matching_etag_returns_304() {
    let tag = header(&send(TestRequest::with_uri("/console")).await, "etag").to_owned();
    for tags in [tag.clone(), format!("\"another\", W/{tag}")] {
        let again = send(TestRequest::with_uri("/console").insert_header((IF_NONE_MATCH, tags))).await;
        assert_eq!((again.status().as_u16(), header(&again, "etag")), (304, tag.as_str()));
        assert!(again.headers().contains_key("content-security-policy"));
        assert!(to_bytes(again.into_body()).await.unwrap().is_empty());
    }
    let other = send(TestRequest::with_uri("/console/licenses.txt").insert_header((IF_NONE_MATCH, tag))).await;
    assert_eq!(other.status(), 200, "each file has its own ETag");
}

#[actix_web::test]
async fn only_embedded_files_are_served() {
    for path in ["/console/package.json", "/console/../Cargo.toml", "/console/%2e%2e/main.rs", "/console/index.html/", "/consoles"] {
        let response = send(TestRequest::with_uri(path)).await;
        assert_eq!((response.status().as_u16(), header(&response, "content-type")), (404, "application/problem+json"), "{path}");
    }
    let posted = send(TestRequest::post().uri("/console")).await;
    assert_eq!((posted.status().as_u16(), header(&posted, "allow")), (405, "GET, HEAD"));
    let slash = send(TestRequest::with_uri("/console/")).await;
    assert_eq!((slash.status().as_u16(), header(&slash, "location")), (308, "../console"));
}
