//! Serves the operator console at `/console`, from files embedded in the binary.
//!
//! The files are static and contain no data. The page calls the API with the operator's key. It runs under a strict
//! content security policy, so it must not use inline scripts, inline styles or external resources.

mod files;

use actix_web::http::header::{HeaderMap, LOCATION};
use actix_web::{HttpRequest, HttpResponse, web};

use super::asset::{self, Asset};
use super::problem::{self, Problem};
use files::{PAGE, PARTS};

/// Content security policy. It allows only the console's own files and requests to the same node, and it forbids inline
/// code, form submission and framing.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'; \
    frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

/// Headers sent with every file. `no-cache` makes browsers revalidate, so that they never mix files from two versions
/// after an upgrade.
const HEADERS: &[(&str, &str)] = &[
    ("content-security-policy", POLICY),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "no-referrer"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("permissions-policy", "camera=(), geolocation=(), microphone=()"),
    ("cache-control", "no-cache"),
];

/// Registers the console routes.
pub fn routes(app: &mut web::ServiceConfig) {
    let only_get = |path: &str| web::resource(path).default_service(problem::other_methods("GET"));
    app.service(only_get("/console").route(web::get().to(page)))
        .service(only_get("/console/").route(web::get().to(to_page)))
        .service(only_get("/console/{part:.*}").route(web::get().to(part)));
}

async fn page(request: HttpRequest) -> HttpResponse {
    respond(&PAGE, request.headers())
}

async fn part(request: HttpRequest) -> Result<HttpResponse, Problem> {
    let asset = PARTS.iter().find(|asset| Some(asset.name()) == request.match_info().get("part"));
    match asset {
        Some(asset) => Ok(respond(asset, request.headers())),
        None => problem::no_route(request).await,
    }
}

/// Redirects `/console/` to `/console`. The page uses relative URLs, so that a proxy can serve the node under a path
/// prefix.
async fn to_page() -> Result<HttpResponse, Problem> {
    Ok(HttpResponse::PermanentRedirect().insert_header((LOCATION, "../console")).finish())
}

fn respond(asset: &Asset, headers: &HeaderMap) -> HttpResponse {
    asset::respond(asset, headers, HEADERS)
}

#[cfg(test)]
mod tests;
