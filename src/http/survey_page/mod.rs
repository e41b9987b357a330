//! Serves the survey page: `/s` for links, whose token is in the fragment, and `/s/{id}` for visitors. The page has the
//! console's content security policy.
//!
//! Link protectors encode the `#`, which moves the token into the path. Every address under `/s` therefore gets the
//! page, which looks for the token itself.

pub(super) mod preview;

use actix_web::http::StatusCode;
use actix_web::http::header::ContentType;
use actix_web::middleware::Compress;
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse, web};

use super::asset::{self, Asset};
use super::request::input;
use super::state::Api;
use super::{console, problem};
use crate::services::campaigns::Campaigns;
use crate::util::bundles;

/// Stands for the path of the assets. That path is relative, so that a proxy can serve the node under a prefix.
const ASSETS_PLACEHOLDER: &str = "%ASSETS%";

/// `/s/`, and links whose `#` or `?` was encoded once or more.
const ENCODED_LINK_PATTERN: &str = "/s{encoded:/?(?:[#?%].*)?}";

/// Returns whether the paths of a route pattern may have a link's token.
pub(super) fn may_have_token(pattern: &str) -> bool {
    pattern.starts_with("/s{") || pattern.starts_with("/s/{")
}

/// Registers the routes.
pub fn routes(app: &mut web::ServiceConfig) {
    let resource =
        |path: &str, methods: &'static str| web::resource(path).wrap(Compress::default()).default_service(problem::other_methods(methods));
    let only_get = |path: &str| resource(path, "GET");
    app.service(only_get("/s").route(web::get().to(link_page)))
        .service(only_get("/s/assets/survey.js").route(web::get().to(script)))
        .service(only_get("/s/assets/survey.css").route(web::get().to(styles)))
        .service(resource("/s/api/preview", "GET, POST").route(web::get().to(preview::get)).route(web::post().to(preview::post)))
        .service(only_get(ENCODED_LINK_PATTERN).route(web::get().to(link_page)))
        .service(only_get("/s/{id}").route(web::get().to(public_page)))
        .service(only_get("/s/{id}/").route(web::get().to(public_page)))
        .service(only_get("/s/{other:.*}").route(web::get().to(unknown_page)));
}

/// Open a survey link
///
/// The page reads the link's token from the URL's fragment, and connects only after a click. It also finds the token if
/// a mail tool has appended parameters or encoded the `#`.
#[utoipa::path(
    get, path = "/s", tag = "node", operation_id = "linkPage",
    params(("answer" = Option<String>, Query, description = "Preselects the answer to the first question.")),
    responses((status = 200, description = "The survey page. Its assets are under `/s/assets/`.", body = String, content_type = "text/html")),
)]
pub(crate) async fn link_page(request: HttpRequest) -> HttpResponse {
    page(&request, StatusCode::OK)
}

/// Open a public survey
#[utoipa::path(
    get, path = "/s/{id}", tag = "node", operation_id = "publicPage",
    params(
        ("id" = String, Path, description = "The ID of a launched survey with `visitors` and `on_request`."),
        ("answer" = Option<String>, Query, description = "Preselects the answer to the first question."),
    ),
    responses(
        (status = 200, description = "The survey page.", body = String, content_type = "text/html"),
        (status = 404, description = "Visitors are disabled, or the campaign is not such a survey or has ended.", body = String, content_type = "text/html"),
    ),
)]
pub(crate) async fn public_page(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> HttpResponse {
    let is_public = match input::public_campaign(&request) {
        // During an outage the page is served, because it can report the failure and retry.
        Ok(id) if api.visitors.is_some() => campaigns.is_public_survey(&id).await.unwrap_or(true),
        _ => false,
    };
    page(&request, if is_public { StatusCode::OK } else { StatusCode::NOT_FOUND })
}

async fn unknown_page(request: HttpRequest) -> HttpResponse {
    page(&request, StatusCode::NOT_FOUND)
}

fn page(request: &HttpRequest, status: StatusCode) -> HttpResponse {
    let assets_path = match request.path().strip_prefix("/s/") {
        Some(rest) => format!("{}assets", "../".repeat(rest.matches('/').count())),
        None => format!("{}s/assets", "../".repeat(request.path().matches('/').count().saturating_sub(1))),
    };
    request.extensions_mut().insert(input::RouteParameters(&["answer"]));
    let mut response = HttpResponse::build(status);
    for header in headers() {
        response.insert_header(header);
    }
    response.insert_header(ContentType::html()).body(bundles::get().survey_page.replace(ASSETS_PLACEHOLDER, &assets_path))
}

async fn script(request: HttpRequest) -> HttpResponse {
    asset::respond_compressed(&Asset::new("survey.js", bundles::get().survey_script), &request, &headers()).await
}

async fn styles(request: HttpRequest) -> HttpResponse {
    asset::respond_compressed(&Asset::new("survey.css", bundles::get().survey_styles), &request, &headers()).await
}

fn headers() -> Vec<(&'static str, &'static str)> {
    [console::HEADERS, &[("x-robots-tag", "noindex"), ("cache-control", "no-cache")]].concat()
}
