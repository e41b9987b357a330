//! Serves the built-in views (`/engage-ui.js`), their element picker and the JSON Schema of their payloads. The files are
//! static, need no authentication and can be loaded from any origin.

use actix_web::middleware::Compress;
use actix_web::{HttpRequest, HttpResponse, web};

use super::asset::{self, Asset};
use super::problem;

/// Pages load the script on every visit, so browsers may cache it briefly and use a stale copy while revalidating.
const HEADERS: &[(&str, &str)] = &[
    ("access-control-allow-origin", "*"),
    ("cross-origin-resource-policy", "cross-origin"),
    ("x-content-type-options", "nosniff"),
    ("cache-control", "public, max-age=300, stale-while-revalidate=86400"),
];

static SCRIPT: Asset = Asset::new("engage-ui.js", include_str!("../../web/generated/engage-ui.js"));
static PICKER: Asset = Asset::new("engage-picker.js", include_str!("../../web/generated/engage-picker.js"));
static SCHEMA: Asset = Asset::new("engagement.json", include_str!("../../web/engagement.schema.json"));

/// Registers the routes.
pub fn routes(app: &mut web::ServiceConfig) {
    let only_get = |path: &str| web::resource(path).wrap(Compress::default()).default_service(problem::other_methods("GET"));
    app.service(only_get("/engage-ui.js").route(web::get().to(async |request: HttpRequest| respond(&SCRIPT, &request))))
        .service(only_get("/engage-picker.js").route(web::get().to(async |request: HttpRequest| respond(&PICKER, &request))))
        .service(only_get("/schemas/engagement.json").route(web::get().to(async |request: HttpRequest| respond(&SCHEMA, &request))));
}

fn respond(asset: &Asset, request: &HttpRequest) -> HttpResponse {
    asset::respond(asset, request.headers(), HEADERS)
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
