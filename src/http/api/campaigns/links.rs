//! `POST /v1/campaigns/{id}/links`: signs a link per user. Nothing is stored.

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use super::{Size, read, to_problem};
use crate::config::Secret;
use crate::edge::issued_tokens::Invitation;
use crate::http::api::webhooks::NewSecret;
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::input;
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;
use crate::ledger::campaign::{Campaign, CampaignSpec, CampaignState};
use crate::ledger::model::duration;
use crate::ledger::model::ids::UserId;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::targeting::recorded::EVENT_PREFIX;
use crate::protocol::api::campaign;
use crate::protocol::code::Code;
use crate::services::campaigns::{CampaignError, Campaigns, is_survey};
use crate::util::{blocking, clock};

/// The links, in request order.
#[derive(Serialize, ToSchema)]
pub struct Links {
    pub links: Vec<Link>,
}

/// One user's link.
#[derive(Serialize, ToSchema)]
pub struct Link {
    pub user: String,
    /// `http.public_url`, `/s#` and the token. `null` without that setting.
    #[schema(required = true)]
    pub url: Option<String>,
    /// Lets its holder answer this campaign as the user, and do nothing else. With a user ID of up to 36 bytes, it has at
    /// most 160 characters.
    #[schema(value_type = String)]
    pub token: NewSecret,
}

/// Create survey links
///
/// A link opens the same delivery as the app does, whatever the campaign's audience. It is valid until it expires, or
/// until its user is signed out or erased. Nothing is stored, so a link cannot be read again. Requires role
/// `publish`, because a link can answer as its user. `auth.editors_create_links` also allows `editor`.
///
/// One invalid user ID fails the request. A draft, or a payload that is not a built-in survey, gives a warning. So do
/// links that outlast the trigger of a campaign that records its event's properties.
#[utoipa::path(
    post, path = "/v1/campaigns/{id}/links", tag = "campaigns", operation_id = "createLinks",
    params(schemas::CampaignPath),
    request_body(content = schemas::CampaignLinks),
    responses(
        (status = 200, description = "One link per user, in order.", body = Links),
        (status = 404, description = "`not_found`: the campaign does not exist."),
        (status = 409, description = "`campaign_ended`: the campaign has ended or was deleted."),
    ),
)]
pub(crate) async fn create(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let permit = api.limits.batches.enter()?;
    let id = input::campaign(&request)?;
    let (users, lifetime) = campaign::links(&read(&api, &request, payload, Size::BulkPublish).await?)?;
    let campaign = campaigns.settings(&id).await.map_err(|error| to_problem(&api, error))?;
    if campaign.is_deleted() {
        return Err(Problem::new(Code::CampaignEnded, "the campaign was deleted; hint: PUT it again, and then create its links"));
    }
    let state = campaign.state(LedgerTime(clock::cluster_ms()));
    if state == CampaignState::Ended {
        return Err(to_problem(&api, CampaignError::Ended));
    }
    let mut all_warnings = obstacles(&campaign, state);
    all_warnings.extend(event_values_warning(campaign.spec(), lifetime));
    warnings::warn(&request, all_warnings);

    let invitation = Invitation { campaign_number: campaign.number, lifetime };
    let (keys, public_url, now_ms) = (api.signing_keys()?, api.public_url.clone(), clock::cluster_ms());
    let sign = move |user: &UserId| {
        let token = keys.sign_link(user, &invitation, now_ms);
        let url = public_url.as_ref().map(|base| format!("{base}/s#{token}"));
        Link { user: user.as_str().to_owned(), url, token: NewSecret(Secret::new(token)) }
    };
    let signing = blocking::run(move || {
        // The work keeps its permit if the caller disconnects.
        let _permit = permit;
        serde_json::to_vec(&Links { links: users.iter().map(sign).collect() }).expect("strings always serialize")
    });
    let body = signing.await.map_err(|error| Problem::new(Code::Internal, format!("cannot sign the links: {error}")))?;
    Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).content_type("application/json").body(body))
}

/// Returns a warning for each reason why a link would not show the campaign now.
fn obstacles(campaign: &Campaign, state: CampaignState) -> Vec<String> {
    let not_running = match state {
        CampaignState::Draft => Some("the campaign is a draft; hint: launch it before you send the links"),
        CampaignState::Scheduled => Some("the campaign is scheduled; hint: send the links once it has started"),
        CampaignState::Paused => Some("the campaign is paused; hint: resume it before you send the links"),
        CampaignState::Running | CampaignState::Ended => None,
    };
    let other_kind = (!is_survey(campaign)).then_some("the payload is not a built-in survey, so the page at /s cannot show it");
    not_running.into_iter().chain(other_kind).map(str::to_owned).collect()
}

/// Returns a warning if a link with this lifetime can be opened after the trigger has dropped its recorded values.
pub(super) fn event_values_warning(spec: &CampaignSpec, link_lifetime: Millis) -> Option<String> {
    let trigger = spec.options.trigger.as_ref().filter(|trigger| trigger.expires < link_lifetime)?;
    let name = spec.options.record.iter().find(|name| name.starts_with(EVENT_PREFIX))?;
    Some(format!(
        "the trigger expires after {}, so a response from a link or request that is opened later lacks the event's values, such as `{name}`; \
         hint: raise `trigger.expires` to the time that users have to answer, up to 30d",
        duration::format(trigger.expires)
    ))
}
