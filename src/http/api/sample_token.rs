//! `POST /v1/sample-token`: a client token for the console's sample page.

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use super::webhooks::NewSecret;
use crate::config::Secret;
use crate::http::problem::Problem;
use crate::http::state::Api;
use crate::ledger::model::ids::SAMPLE_USER;
use crate::util::clock;

/// A client token for the sample user.
#[derive(Serialize, ToSchema)]
pub(crate) struct SampleToken {
    /// Always `engage-sample-user`.
    pub user: String,
    #[schema(value_type = String)]
    pub token: NewSecret,
    /// When the token expires.
    pub expires_at: u64,
}

/// Create a token for the sample user
///
/// The console's sample page connects with it. It lasts 10 minutes, and works only for the user `engage-sample-user`.
/// Requires role `admin`.
#[utoipa::path(
    post, path = "/v1/sample-token", tag = "access", operation_id = "createSampleToken",
    responses((status = 200, description = "A new token.", body = SampleToken)),
)]
pub(crate) async fn create(api: web::Data<Api>) -> Result<HttpResponse, Problem> {
    let (token, expires_at) = api.signing_keys()?.sign_sample(clock::cluster_ms());
    let token = NewSecret(Secret::new(token));
    Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(SampleToken { user: SAMPLE_USER.to_owned(), token, expires_at }))
}
