//! Serves the console at `/console`. The binary embeds its bundle, which is built from `web/console`.
//!
//! The files are static and contain no data. The page calls the API with the user's key. It runs under a strict
//! content security policy, so it must not use inline scripts, inline styles or external resources other than images.

use actix_web::http::header::LOCATION;
use actix_web::{HttpRequest, HttpResponse, web};

use super::asset::{self, Asset};
use super::problem::{self, Problem};
use crate::util::bundles;

/// The file that is served at `/console`.
const PAGE: &str = "index.html";

/// Content security policy. It allows only the console's own files and requests to the same node, and it forbids inline
/// code, form submission and framing. The exception is HTTPS images, which previews of campaigns need.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data: https:; base-uri 'none'; form-action 'none'; \
    frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

/// Headers sent with every file.
pub(super) const HEADERS: &[(&str, &str)] = &[
    ("content-security-policy", POLICY),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "no-referrer"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("permissions-policy", "camera=(), geolocation=(), microphone=()"),
];

/// Registers the console routes.
pub fn routes(app: &mut web::ServiceConfig) {
    let only_get = |path: &str| web::resource(path).default_service(problem::other_methods("GET"));
    app.service(only_get("/console").route(web::get().to(file)))
        .service(only_get("/console/").route(web::get().to(to_page)))
        .service(only_get("/console/{part:.*}").route(web::get().to(file)));
}

async fn file(request: HttpRequest) -> Result<HttpResponse, Problem> {
    let name = request.match_info().get("part").unwrap_or(PAGE);
    let Some(&(name, text)) = bundles::get().console.iter().find(|(file, _)| *file == name) else {
        return problem::no_route(request).await;
    };
    // A name such as `index-B2x9.js` contains a hash of the content.
    let caching = if name.contains('-') { "public, max-age=31536000, immutable" } else { "no-cache" };
    Ok(asset::respond_compressed(&Asset::new(name, text), &request, &[HEADERS, &[("cache-control", caching)]].concat()).await)
}

/// Redirects `/console/` to `/console`. The page uses relative URLs, so that a proxy can serve the node under a path
/// prefix.
async fn to_page() -> Result<HttpResponse, Problem> {
    Ok(HttpResponse::PermanentRedirect().insert_header((LOCATION, "../console")).finish())
}

#[cfg(test)]
mod tests;
