//! `GET` and `PUT /v1/settings`: the team's theme and the global cap.

use actix_web::http::header::{CACHE_CONTROL, ETAG};
use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::ledger::campaign::revisions::Precondition;
use crate::ledger::campaign::team::TeamSettings;
use crate::protocol::api::settings;
use crate::protocol::code::Code;
use crate::protocol::duration;
use crate::services::campaigns::Campaigns;

use super::campaigns::history::precondition;
use super::delivery_responses::raw_json;
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::body;
use crate::http::state::Api;

/// An entity tag has the form of a campaign's, with this number, which no campaign has.
const TAG_NUMBER: u64 = 0;

/// The team's settings. A PUT replaces all of them.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Settings)]
pub struct SettingsBody {
    /// The console's starting point for new campaigns. It has the fields of a payload's `theme`.
    #[schema(value_type = Option<Object>)]
    pub theme: Option<Box<RawValue>>,
    /// `null` turns the cap off.
    pub cap: Option<CapBody>,
}

/// A user is shown at most `max` new campaigns in any period of `per`.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Cap)]
pub struct CapBody {
    #[schema(minimum = 1, maximum = 20)]
    pub max: u8,
    /// A duration from `1s` to `365d`.
    #[schema(example = "1d")]
    pub per: String,
}

/// Get the team's settings
#[utoipa::path(
    get, path = "/v1/settings", tag = "campaigns", operation_id = "getSettings",
    responses((status = 200, description = "The settings.", body = SettingsBody,
        headers(("ETag" = String, description = "Identifies these settings.")))),
)]
pub async fn get(campaigns: web::Data<Campaigns>) -> Result<HttpResponse, Problem> {
    Ok(respond(&*campaigns.team_settings().await?))
}

/// Replace the team's settings
///
/// The response is sent once all shards have applied the change. Idempotent.
#[utoipa::path(
    put, path = "/v1/settings", tag = "campaigns", operation_id = "putSettings",
    params(("If-Match" = Option<String>, Header, description = "The `ETag` of the settings that this change is based on.")),
    request_body(content = SettingsBody, example = json!({"theme": {"accent": "#0a7d55"}, "cap": {"max": 2, "per": "1d"}})),
    responses(
        (status = 200, description = "The saved settings. A warning names the campaigns whose `ttl` the cap can outlast.", body = SettingsBody,
            headers(("ETag" = String, description = "Identifies these settings."))),
        (status = 412, description = "`precondition_failed`: the settings have changed since `If-Match`."),
    ),
)]
pub async fn put(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let expected = match precondition(&request)? {
        Precondition::None | Precondition::Exists => None,
        // The settings always exist.
        Precondition::Missing => Some(Vec::new()),
        Precondition::Unchanged(tags) => Some(tags.into_iter().filter(|(number, _)| *number == TAG_NUMBER).map(|(_, own)| own).collect()),
    };
    let limits = body::BodyLimits { max_bytes: api.limits.bounds.body_max_bytes, timeout: api.limits.bounds.body_timeout };
    let settings = settings::read(&body::read_json(&request, payload, limits).await?)?;
    warnings::warn(&request, Vec::from_iter(campaigns.cap_warning(settings.cap).await?));
    let saved = campaigns.save_team_settings(settings, expected).await.map_err(|error| api.unavailable(error))?;
    let conflict = "the settings were changed since you read them; hint: get them again, and repeat your change on that";
    saved.map(|saved| respond(&saved)).ok_or_else(|| Problem::new(Code::PreconditionFailed, conflict))
}

fn respond(TeamSettings { revision, theme, cap }: &TeamSettings) -> HttpResponse {
    let cap = cap.map(|cap| CapBody { max: cap.max, per: duration::format(cap.per) });
    let body = SettingsBody { theme: theme.as_ref().and_then(raw_json), cap };
    HttpResponse::Ok().insert_header((ETAG, format!("\"{TAG_NUMBER}-{revision}\""))).insert_header((CACHE_CONTROL, "no-store")).json(body)
}
