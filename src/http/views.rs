//! Serves the built-in views (`/engage-ui.js`), their element picker and the JSON Schema of their payloads. The files are
//! static, need no authentication and can be loaded from any origin.

use actix_web::middleware::Compress;
use actix_web::{HttpRequest, web};

use super::asset::{self, Asset};
use super::problem;
use crate::util::bundles;

/// Pages load the script on every visit, so browsers may cache it briefly and use a stale copy while revalidating.
const HEADERS: &[(&str, &str)] = &[
    ("access-control-allow-origin", "*"),
    ("cross-origin-resource-policy", "cross-origin"),
    ("x-content-type-options", "nosniff"),
    ("cache-control", "public, max-age=300, stale-while-revalidate=86400"),
];

const SCHEMA: &str = include_str!("../../web/engagement.schema.json");

/// Registers the routes.
pub fn routes(app: &mut web::ServiceConfig) {
    let bundles = bundles::get();
    for (path, text) in [("/engage-ui.js", bundles.views), ("/engage-picker.js", bundles.picker), ("/schemas/engagement.json", SCHEMA)] {
        let respond = move |request: HttpRequest| async move { asset::respond(&Asset::new(path, text), request.headers(), HEADERS) };
        let resource = web::resource(path).wrap(Compress::default()).default_service(problem::other_methods("GET"));
        app.service(resource.route(web::get().to(respond)));
    }
}

#[cfg(test)]
mod tests {
    use actix_web::App;
    use actix_web::http::header::{ACCEPT_ENCODING, ETAG, IF_NONE_MATCH};
    use actix_web::test::{TestRequest, call_service, init_service, read_body_json};
    use serde_json::Value;

    use super::*;

    #[actix_web::test]
    async fn script_allows_any_origin_and_revalidates() {
        let app = init_service(App::new().configure(routes)).await;
        let get = || TestRequest::get().uri("/engage-ui.js").insert_header((ACCEPT_ENCODING, "gzip"));
        let first = call_service(&app, get().to_request()).await;
        assert_eq!(first.status(), 200);
        assert_eq!(first.headers().get("access-control-allow-origin").expect("the CORS header is set"), "*");
        assert!(first.headers().get("content-type").is_some_and(|it| it.to_str().is_ok_and(|it| it.starts_with("text/javascript"))));
        let tag = first.headers().get(ETAG).expect("the response has an ETag").clone();
        let again = call_service(&app, get().insert_header((IF_NONE_MATCH, tag)).to_request()).await;
        assert_eq!(again.status(), 304);
    }

    #[actix_web::test]
    async fn schema_lists_all_kinds() {
        let app = init_service(App::new().configure(routes)).await;
        let schema: Value = read_body_json(call_service(&app, TestRequest::get().uri("/schemas/engagement.json").to_request()).await).await;
        assert_eq!(schema["properties"]["kind"]["enum"].as_array().map(Vec::len), Some(6));
    }
}
