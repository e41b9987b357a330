//! `/s/api/preview`: the part of a survey that the page shows before a click. It writes nothing, and is the same for
//! every user.

use std::collections::BTreeMap;

use actix_web::http::header::{CACHE_CONTROL, VARY};
use actix_web::{HttpRequest, HttpResponse, web};
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use utoipa::ToSchema;

use crate::edge::authentication;
use crate::http::clients::edge::{ClientEdge, reject};
use crate::http::problem::Problem;
use crate::http::request::input::Query;
use crate::http::state::Api;
use crate::ledger::campaign::Campaign;
use crate::ledger::model::ids::EngagementId;
use crate::ledger::personalize;
use crate::ledger::reads::link::LinkQuery;
use crate::protocol::client_message::Token;
use crate::protocol::code::Code;
use crate::protocol::kinds::languages::Languages;
use crate::protocol::token::Claims;
use crate::services::campaigns::{Campaigns, LinkError, is_survey};

/// The fields of a survey that its first screen shows, besides the question. `thanks` may have a voucher.
const SURVEY_FIELDS: [&str; 5] = ["theme", "title", "text", "lang", "format"];
/// The fields that are shown before the user has a variant.
const EXPERIMENT_FIELDS: [&str; 1] = ["theme"];

/// An object whose values stay as they were written, because the order of a text's translations matters.
type RawObject = BTreeMap<String, Box<RawValue>>;

/// The start of a survey.
#[derive(Serialize, ToSchema)]
pub(crate) struct SurveyPreview {
    /// The campaign's ID, which the page requests after the click.
    pub campaign: String,
    /// A survey's payload with its theme, title, text and first question. Placeholders show their fallbacks. For a
    /// campaign with variants, it has only the theme, and no question.
    #[schema(value_type = Object)]
    pub survey: RawObject,
}

/// A link to preview. Unknown fields are ignored.
#[derive(Deserialize, ToSchema)]
struct PreviewRequest {
    /// The link's token.
    #[schema(value_type = String)]
    token: Token,
}

/// Preview a link's survey, or a public survey without a token
///
/// Returns the first screen of the survey page. Send a link's token as `Authorization: Bearer`, or name a public survey
/// in `campaign`. Nothing is changed, and nothing about the user is returned.
#[utoipa::path(
    get, path = "/s/api/preview", tag = "clients", operation_id = "previewSurvey",
    params(("campaign" = Option<String>, Query, description = "The ID of a survey that has a public page.")),
    responses(
        (status = 200, description = "The start of the survey.", body = SurveyPreview),
        (status = 401, description = "`token_expired`: the link has expired. `unauthorized`: it is invalid or revoked."),
        (status = 404, description = "The request has neither a token nor `campaign`.", body = String, content_type = "text/html"),
        (status = 409, description = "`campaign_ended`: the campaign is not running, not a built-in survey, or not public."),
        (status = 429, description = "`rate_limited`: `limits.requests` previews are in flight."),
        (status = 503, description = "`unavailable`: the campaign cannot be read."),
    ),
)]
pub(crate) async fn get(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    clients: web::Data<ClientEdge>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let query = Query::read_some(&request, &["campaign"])?;
    if let Some(id) = query.text("campaign") {
        let id = EngagementId::parse(id).ok().filter(|_| api.visitors.is_some()).ok_or(LinkError::Unavailable)?;
        let campaign = campaigns.running_public_survey(&id).await?.ok_or(LinkError::Unavailable)?;
        return respond(&campaign);
    }
    match clients.bearer(&request).await? {
        Some(claims) => preview_link(&api, &campaigns, claims).await,
        None => Ok(super::unknown_page(request).await),
    }
}

/// Preview a link's survey, with the token in the body
///
/// The survey page uses this form, because some CDNs remove `Authorization` from a GET. Nothing is changed.
#[utoipa::path(
    post, path = "/s/api/preview", tag = "clients", operation_id = "previewLink",
    request_body(content = PreviewRequest),
    responses(
        (status = 200, description = "The start of the survey.", body = SurveyPreview),
        (status = 401, description = "`token_expired`: the link has expired. `unauthorized`: it is invalid or revoked."),
        (status = 409, description = "`campaign_ended`: the campaign is not running, or not a built-in survey."),
        (status = 429, description = "`rate_limited`: `limits.requests` previews are in flight."),
        (status = 503, description = "`unavailable`: the campaign cannot be read."),
    ),
)]
pub(crate) async fn post(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    clients: web::Data<ClientEdge>,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    // The parser's message could quote the token.
    let PreviewRequest { token } = serde_json::from_slice(&clients.body(payload).await?)
        .map_err(|_| Problem::new(Code::BadRequest, "the body must be a JSON object with the link's `token`"))?;
    let claims = clients.verify(&token.0).await.map_err(|error| reject(authentication::refusal(error)))?;
    preview_link(&api, &campaigns, claims).await
}

async fn preview_link(api: &Api, campaigns: &Campaigns, claims: Claims) -> Result<HttpResponse, Problem> {
    let campaign_number = claims.access.link_campaign().ok_or_else(|| Problem::new(Code::Unauthorized, "the token is not a link's"))?;
    let _permit = api.limits.previews.enter()?;
    let campaign = campaigns.of_link(LinkQuery { user: claims.user, issued_at: claims.issued_at, campaign_number }).await?;
    respond(&campaign)
}

fn respond(campaign: &Campaign) -> Result<HttpResponse, Problem> {
    let preview = SurveyPreview { campaign: campaign.id().to_string(), survey: first_screen(campaign).ok_or(LinkError::Unavailable)? };
    Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).insert_header((VARY, "authorization")).json(preview))
}

/// Returns `None` if the page cannot show the campaign.
fn first_screen(campaign: &Campaign) -> Option<RawObject> {
    let spec = campaign.spec();
    let has_variants = !spec.options.variants.is_empty();
    if !has_variants && !is_survey(campaign) {
        return None;
    }
    let payload = personalize::fill(&spec.engagement.payload, &spec.fallback_values());
    let mut survey: RawObject = serde_json::from_slice(&payload.0).unwrap_or_default();
    let questions = survey.get("questions").and_then(|questions| serde_json::from_str::<Vec<RawObject>>(questions.get()).ok());
    let mut question = questions.into_iter().flatten().next().filter(|_| !has_variants);
    if let Some(question) = &mut question {
        question.remove("next");
    }
    // The text that decides the original language may not be on the first screen.
    if let Some(original) = Languages::of(&payload.0).original() {
        survey.insert("lang".to_owned(), to_raw(original));
    }
    let fields: &[&str] = if has_variants { &EXPERIMENT_FIELDS } else { &SURVEY_FIELDS };
    survey.retain(|name, _| fields.contains(&name.as_str()));
    survey.extend([("kind".to_owned(), to_raw("survey")), ("questions".to_owned(), to_raw(question.as_slice()))]);
    Some(survey)
}

fn to_raw<T: Serialize + ?Sized>(value: &T) -> Box<RawValue> {
    to_raw_value(value).expect("strings and raw values serialize")
}

impl From<LinkError> for Problem {
    fn from(error: LinkError) -> Problem {
        match error {
            LinkError::Revoked => Problem::new(Code::Unauthorized, error.to_string()),
            LinkError::Unavailable => Problem::new(Code::CampaignEnded, error.to_string()),
            LinkError::Read(error) => error.into(),
        }
    }
}
