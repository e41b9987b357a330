//! Tests of the console routes.

use std::collections::BTreeSet;

use actix_web::body::to_bytes;
use actix_web::http::header::IF_NONE_MATCH;
use actix_web::test::{TestRequest, call_service, init_service};
use actix_web::{App, dev::ServiceResponse};
use serde_json::Value;

use super::*;
use crate::http::spec::openapi;

async fn send(request: TestRequest) -> ServiceResponse {
    let app = App::new().configure(routes).default_service(web::to(problem::no_route));
    call_service(&init_service(app).await, request.to_request()).await.map_into_boxed_body()
}

fn header<'a>(response: &'a ServiceResponse, name: &str) -> &'a str {
    response.headers().get(name).unwrap_or_else(|| panic!("missing header {name}")).to_str().unwrap()
}

#[actix_web::test]
async fn assets_have_content_type_and_strict_policy() {
    let parts = PARTS.iter().map(|asset| format!("/console/{}", asset.name()));
    for path in parts.chain(["/console".to_owned()]) {
        let response = send(TestRequest::with_uri(&path)).await;
        assert_eq!(response.status(), 200, "{path}");
        let policy = header(&response, "content-security-policy");
        for rule in [
            "default-src 'none';",
            "script-src 'self';",
            "style-src 'self';",
            "connect-src 'self';",
            "img-src 'self' data:;",
            "base-uri 'none';",
            "form-action 'none';",
            "frame-ancestors 'none';",
        ] {
            assert!(policy.contains(rule), "{path}: {policy}");
        }
        assert!(!policy.contains("unsafe"), "{policy}");
        assert_eq!(header(&response, "x-content-type-options"), "nosniff");
        assert_eq!(header(&response, "referrer-policy"), "no-referrer");
        assert_eq!(header(&response, "cache-control"), "no-cache");
        let kind = header(&response, "content-type");
        assert!(
            ["text/html", "text/css", "text/javascript", "image/svg+xml"].iter().any(|known| kind.starts_with(known)),
            "{path}: {kind}"
        );
        assert!(!to_bytes(response.into_body()).await.unwrap().is_empty(), "{path}");
    }
}

#[actix_web::test]
async fn matching_etag_returns_304() {
    let tag = header(&send(TestRequest::with_uri("/console/main.js")).await, "etag").to_owned();
    for tags in [tag.clone(), format!("\"another\", W/{tag}")] {
        let again = send(TestRequest::with_uri("/console/main.js").insert_header((IF_NONE_MATCH, tags))).await;
        assert_eq!((again.status().as_u16(), header(&again, "etag")), (304, tag.as_str()));
        assert!(again.headers().contains_key("content-security-policy"));
        assert!(to_bytes(again.into_body()).await.unwrap().is_empty());
    }
    let other = send(TestRequest::with_uri("/console").insert_header((IF_NONE_MATCH, tag))).await;
    assert_eq!(other.status(), 200, "each file has its own ETag");
}

#[actix_web::test]
async fn only_embedded_files_are_served() {
    for path in ["/console/package.json", "/console/../Cargo.toml", "/console/%2e%2e/main.rs", "/console/main.js/", "/consoles"] {
        let response = send(TestRequest::with_uri(path)).await;
        assert_eq!((response.status().as_u16(), header(&response, "content-type")), (404, "application/problem+json"), "{path}");
    }
    let posted = send(TestRequest::post().uri("/console")).await;
    assert_eq!((posted.status().as_u16(), header(&posted, "allow")), (405, "GET, HEAD"));
    let slash = send(TestRequest::with_uri("/console/")).await;
    assert_eq!((slash.status().as_u16(), header(&slash, "location")), (308, "../console"));
}

#[test]
fn all_console_files_are_embedded() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/web/console");
    let names = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    // `package.json` only configures Node.js for the unit tests.
    let there: BTreeSet<String> = names.filter(|name| name != "package.json").collect();
    let known = PARTS.iter().map(|asset| asset.name().to_owned()).chain(["index.html".to_owned()]);
    assert_eq!(known.collect::<BTreeSet<_>>(), there);
}

/// The content security policy would silently block inline code and external files.
#[test]
fn console_has_no_inline_or_external_code() {
    let page = include_str!("../../../web/console/index.html");
    for forbidden in ["<style", " style=", " onclick=", " onload=", "http://", "https://", "//cdn"] {
        assert!(!page.contains(forbidden), "{forbidden}");
    }
    assert!(page.matches("<script").count() == page.matches("<script type=\"module\" src=\"").count(), "the page has an inline script");
    for asset in PARTS {
        let name = asset.name();
        let text = String::from_utf8(asset.body().to_vec()).unwrap();
        let text = text.replace("http://www.w3.org/", "");
        for forbidden in ["innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval(", "localStorage", "@import", "url(http"]
        {
            assert!(!text.contains(forbidden), "{name}: {forbidden}");
        }
    }
}

/// Editing a webhook in the console would drop any outcome type that the console does not list.
#[actix_web::test]
async fn console_lists_all_outcome_types() {
    let document = to_bytes(openapi::serve().await.into_body()).await.unwrap();
    let document: Value = serde_json::from_slice(&document).unwrap();
    let outcomes = document["components"]["schemas"]["Outcome"]["enum"].as_array().unwrap();
    let described: BTreeSet<&str> = outcomes.iter().filter_map(Value::as_str).collect();
    let (_, list) = include_str!("../../../web/console/outcome-table.js").split_once("export const OUTCOMES = [").unwrap();
    let known = list.split(']').next().unwrap().split('"').skip(1).step_by(2);
    assert_eq!(known.collect::<BTreeSet<_>>(), described);
}
