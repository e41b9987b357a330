//! Serves the built-in views (`/engage-ui.js`), their element picker and the JSON Schema of their payloads. The files are
//! static, need no authentication and can be loaded from any origin.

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
        let respond =
            move |request: HttpRequest| async move { asset::respond_compressed(&Asset::new(path, text), &request, HEADERS).await };
        let resource = web::resource(path).default_service(problem::other_methods("GET"));
        app.service(resource.route(web::get().to(respond)));
    }
}

#[cfg(test)]
mod tests {
    use std::io::read_to_string;

    use actix_web::App;
    use actix_web::body::MessageBody as _;
    use actix_web::http::header::{ACCEPT_ENCODING, CONTENT_ENCODING, ETAG, IF_NONE_MATCH, VARY};
    use actix_web::test::{TestRequest, call_service, init_service, read_body_json};
    use flate2::bufread::GzDecoder;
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
    async fn script_is_compressed_once_for_clients_that_accept_gzip() {
        let app = init_service(App::new().configure(routes)).await;
        let mut bodies = Vec::new();
        for (accepted, is_gzip) in [("gzip", true), ("br, gzip, deflate", true), ("gzip;q=0", false), ("br", false)] {
            let request = TestRequest::get().uri("/engage-ui.js").insert_header((ACCEPT_ENCODING, accepted));
            let response = call_service(&app, request.to_request()).await;
            assert_eq!(response.headers().contains_key(CONTENT_ENCODING), is_gzip, "{accepted}");
            assert_eq!(response.headers().get(VARY).unwrap(), "accept-encoding");
            bodies.push(response.into_body().try_into_bytes().unwrap());
        }
        assert_eq!(bodies[0].as_ptr(), bodies[1].as_ptr(), "both responses share one buffer");
        assert!(read_to_string(GzDecoder::new(&bodies[0][..])).unwrap() == bundles::get().views);
        assert!(bodies[2] == bundles::get().views);
    }

    #[actix_web::test]
    async fn schema_lists_all_kinds() {
        let app = init_service(App::new().configure(routes)).await;
        let schema: Value = read_body_json(call_service(&app, TestRequest::get().uri("/schemas/engagement.json").to_request()).await).await;
        assert_eq!(schema["properties"]["kind"]["enum"].as_array().map(Vec::len), Some(6));
    }
}
