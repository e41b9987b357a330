//! `GET /v1/key`: describes the caller's API key. The console uses it to decide which pages to show.

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::http::middleware::auth::Caller;
use crate::http::state::Api;

/// The caller's API key.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct KeyInfo {
    /// The key's name in the configuration, or the person's name after single sign-on.
    pub name: String,
    /// `read`, `editor`, `publish` or `admin`.
    #[schema(value_type = String)]
    pub role: &'static str,
    /// The node's `http.manual_url`, to which the console links. Absent if it is not set.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub manual_url: Option<String>,
    /// The node's `http.public_url` without a trailing slash, with which links begin. Absent if it is not set.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub public_url: Option<String>,
    /// The node's `visitors.enabled`. Absent if it is false.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub visitors_enabled: Option<bool>,
    /// The node's `auth.editors_create_links`. Absent if it is false.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub editors_create_links: Option<bool>,
}

/// Get the caller's key name and role
#[utoipa::path(
    get, path = "/v1/key", tag = "access", operation_id = "getKey",
    responses((status = 200, description = "The key that authenticated this request.", body = KeyInfo)),
)]
pub(crate) async fn get(api: web::Data<Api>, caller: Caller) -> HttpResponse {
    let info = KeyInfo {
        name: caller.name,
        role: caller.role.as_str(),
        manual_url: api.manual_url.clone(),
        public_url: api.public_url.clone(),
        visitors_enabled: api.visitors.is_some().then_some(true),
        editors_create_links: api.editors_create_links.then_some(true),
    };
    HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(info)
}
