//! What pages and tools take from a node: the kit of ready-made views at `/engage-ui.js`, and the schema of the payloads that it draws. Open to anyone and to pages of any origin: both are
//! the same for everybody.

use actix_web::middleware::Compress;
use actix_web::{HttpRequest, HttpResponse, web};

use super::asset::{self, Asset};
use super::problem;

/// Pages ask for it at each visit, so it may be kept for a moment, and used once more while the browser looks for a newer one.
const HEADERS: &[(&str, &str)] = &[
    ("access-control-allow-origin", "*"),
    ("cross-origin-resource-policy", "cross-origin"),
    ("x-content-type-options", "nosniff"),
    ("cache-control", "public, max-age=300, stale-while-revalidate=86400"),
];

static SCRIPT: Asset = Asset::new("engage-ui.js", include_str!("../../web/generated/engage-ui.js"));
static SCHEMA: Asset = Asset::new("engagement.json", include_str!("../../web/engagement.schema.json"));

/// Adds both.
pub fn routes(app: &mut web::ServiceConfig) {
    let only_get = |path: &str| web::resource(path).wrap(Compress::default()).default_service(problem::other_methods("GET"));
    app.service(only_get("/engage-ui.js").route(web::get().to(async |request: HttpRequest| answer(&SCRIPT, &request))))
        .service(only_get("/schemas/engagement.json").route(web::get().to(async |request: HttpRequest| answer(&SCHEMA, &request))));
}

fn answer(asset: &Asset, request: &HttpRequest) -> HttpResponse {
    asset::answer(asset, request.headers(), HEADERS)
}

#[cfg(test)]
mod tests {
    use actix_web::App;
    use actix_web::http::header::{ACCEPT_ENCODING, ETAG, IF_NONE_MATCH};
    use actix_web::test::{TestRequest, call_service, init_service, read_body_json};
    use serde_json::Value;

    use super::*;

    #[actix_web::test]
    async fn a_page_of_any_origin_may_load_the_kit_and_keeps_what_it_has() {
        let app = init_service(App::new().configure(routes)).await;
        let get = || TestRequest::get().uri("/engage-ui.js").insert_header((ACCEPT_ENCODING, "gzip"));
        let first = call_service(&app, get().to_request()).await;
        assert_eq!(first.status(), 200);
        assert_eq!(first.headers().get("access-control-allow-origin").expect("it is there"), "*");
        assert!(first.headers().get("content-type").is_some_and(|it| it.to_str().is_ok_and(|it| it.starts_with("text/javascript"))));
        let tag = first.headers().get(ETAG).expect("it has one").clone();
        let again = call_service(&app, get().insert_header((IF_NONE_MATCH, tag)).to_request()).await;
        assert_eq!(again.status(), 304);
    }

    #[actix_web::test]
    async fn the_schema_is_json_and_names_all_kinds() {
        let app = init_service(App::new().configure(routes)).await;
        let schema: Value = read_body_json(call_service(&app, TestRequest::get().uri("/schemas/engagement.json").to_request()).await).await;
        assert_eq!(schema["properties"]["kind"]["enum"].as_array().map(Vec::len), Some(5));
    }
}
