//! `GET` and `PUT /v1/settings`: the team's theme, the global cap and the retention of responses.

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
use super::campaigns::to_problem;
use super::delivery_responses::raw_json;
use crate::config::Role;
use crate::http::export;
use crate::http::middleware::auth::Caller;
use crate::http::middleware::{audit, warnings};
use crate::http::problem::Problem;
use crate::http::request::body;
use crate::http::request::input::Query;
use crate::http::state::Api;
use crate::ledger::model::time::Millis;
use crate::protocol::api::settings::KEEP_RESPONSES;

/// An entity tag has the form of a campaign's, with this number, which no campaign has.
const TAG_NUMBER: u64 = 0;

/// The team's settings. A PUT replaces `theme` and `cap`.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Settings)]
pub(crate) struct SettingsBody {
    /// The console's starting point for new campaigns. It has the fields of a payload's `theme`.
    #[schema(value_type = Option<Object>)]
    pub theme: Option<Box<RawValue>>,
    /// `null` turns the cap off.
    pub cap: Option<CapBody>,
    /// Responses are deleted this long after their last answer, at least `30d`. Absent while retention is off. Only an
    /// admin can change it. A PUT that omits it keeps it, and `null` turns it off.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "365d")]
    pub keep_responses: Option<String>,
}

/// The effect of a retention period.
#[derive(Serialize, ToSchema)]
pub(crate) struct ExpiringResponses {
    /// The number of responses that would be deleted now, including duplicates.
    pub responses: usize,
}

/// A user is shown at most `max` new campaigns in any period of `per`.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = Cap)]
pub(crate) struct CapBody {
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
pub(crate) async fn get(campaigns: web::Data<Campaigns>) -> Result<HttpResponse, Problem> {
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
    caller: Caller,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let expected = expected_revisions(&request)?;
    let mut settings = settings::read(&body::read_json(&request, payload, api.limits.bounds.body()).await?)?;
    let stored = campaigns.team_settings().await?.retention.map_or(Millis(0), |retention| retention.period);
    settings.retention.take_if(|retention| retention.period == stored);
    if let Some(retention) = settings.retention {
        if caller.role != Role::Admin {
            return Err(Problem::new(Code::Forbidden, "only an admin can change `keep_responses`").field(KEEP_RESPONSES));
        }
        let period = if retention.period == Millis(0) { "off".to_owned() } else { duration::format(retention.period) };
        audit::set_target(&request, &format!("{KEEP_RESPONSES}={period}"));
    }
    warnings::warn(&request, Vec::from_iter(campaigns.cap_warning(settings.cap).await?));
    let saved = campaigns.save_team_settings(settings, expected).await.map_err(|error| api.unavailable(error))?;
    let conflict = "the settings were changed since you read them; hint: get them again, and repeat your change on that";
    saved.map(|saved| respond(&saved)).ok_or_else(|| Problem::new(Code::PreconditionFailed, conflict))
}

/// Count the responses that a retention period would delete
///
/// Scans all responses, and changes nothing.
#[utoipa::path(
    get, path = "/v1/settings/expiring", tag = "campaigns", operation_id = "countExpiringResponses",
    params(("keep_responses" = Option<String>, Query, example = "365d",
        description = "The period, at least `30d`. Defaults to the current setting, which gives 0 while retention is off.")),
    responses((status = 200, description = "The count.", body = ExpiringResponses)),
)]
pub(crate) async fn expiring(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let _permit = api.limits.feeds.enter()?;
    let period = match Query::read(&request, &[KEEP_RESPONSES])?.text(KEEP_RESPONSES) {
        Some(text) => Some(settings::period(text)?),
        None => campaigns.team_settings().await?.retention.map(|retention| retention.period),
    };
    let responses = match period {
        Some(period) => export::scan(async { campaigns.count_expired(period).await.map_err(|error| to_problem(&api, error)) }).await?,
        None => 0,
    };
    Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(ExpiringResponses { responses }))
}

/// Returns the revisions that the request's precondition allows, or `None` if it allows all.
pub(super) fn expected_revisions(request: &HttpRequest) -> Result<Option<Vec<u64>>, Problem> {
    Ok(match precondition(request)? {
        Precondition::None | Precondition::Exists => None,
        // The settings and the topics always exist.
        Precondition::Missing => Some(Vec::new()),
        Precondition::Unchanged(tags) => Some(tags.into_iter().filter(|(number, _)| *number == TAG_NUMBER).map(|(_, own)| own).collect()),
    })
}

pub(super) fn entity_tag(revision: u64) -> String {
    format!("\"{TAG_NUMBER}-{revision}\"")
}

fn respond(TeamSettings { revision, theme, cap, retention }: &TeamSettings) -> HttpResponse {
    let cap = cap.map(|cap| CapBody { max: cap.max, per: duration::format(cap.per) });
    let body = SettingsBody {
        theme: theme.as_ref().and_then(raw_json),
        cap,
        keep_responses: retention.map(|retention| duration::format(retention.period)),
    };
    HttpResponse::Ok().insert_header((ETAG, entity_tag(*revision))).insert_header((CACHE_CONTROL, "no-store")).json(body)
}
