//! A campaign's definition and revisions, and the entity tags with which a PUT detects a concurrent edit.

use std::collections::BTreeMap;

use actix_web::http::header::{CACHE_CONTROL, ETAG, HeaderName, IF_MATCH, IF_NONE_MATCH};
use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Number, Value};
use utoipa::ToSchema;

use crate::ledger::campaign::revisions::{Precondition, Revision};
use crate::ledger::campaign::{Campaign, CampaignSpec};
use crate::ledger::model::engagement::{SettleOn, Targets};
use crate::protocol::api::publish::{FOREVER, campaign_defaults};
use crate::protocol::code::Code;
use crate::services::campaigns::Campaigns;

use super::bodies::{AudienceBody, CampaignEngagement, GoalBody, TriggerBody, VariantBody, percent, stop_after};
use super::to_problem;
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::input;
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Maximum number of entity tags in `If-Match`.
const TAGS_MAX: usize = 16;

/// A body for PUT. Defaults are left out, so that they follow the payload when someone edits it.
#[derive(Clone, Debug, Serialize)]
pub struct Definition {
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    draft: Option<bool>,
    audience: AudienceBody,
    #[serde(skip_serializing_if = "Option::is_none")]
    percent: Option<Number>,
    #[serde(skip_serializing_if = "Option::is_none")]
    trigger: Option<TriggerBody>,
    #[serde(skip_serializing_if = "Option::is_none")]
    starts_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ends_at: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stop_after: Option<BTreeMap<&'static str, u64>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    record: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    remember: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    personalize: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    goal: Option<GoalBody>,
    /// Raw values keep the payload's text.
    engagement: BTreeMap<String, Box<RawValue>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    variants: Vec<VariantBody>,
}

/// A campaign's stored revisions.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = RevisionsAnswer)]
pub struct RevisionsBody {
    /// Newest first.
    pub revisions: Vec<RevisionBody>,
}

/// The settings that one PUT saved.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = RevisionAnswer)]
pub struct RevisionBody {
    pub revision: u64,
    /// When it was saved. If `by` is `null`, this is when the campaign was created.
    pub at: u64,
    /// The name of the API key that saved it. `null` for a revision from before the upgrade to 0.3.0.
    pub by: Option<String>,
    #[schema(value_type = schemas::Campaign)]
    pub definition: Definition,
}

impl From<&CampaignSpec> for Definition {
    fn from(spec: &CampaignSpec) -> Definition {
        let all = serde_json::to_string(&CampaignEngagement::of(&spec.engagement)).expect("an engagement serializes");
        let mut engagement: BTreeMap<String, Box<RawValue>> = serde_json::from_str(&all).expect("an engagement is a JSON object");
        let (steps, settle_on): (Option<u8>, Option<SettleOn>) = campaign_defaults(&spec.engagement).unzip();
        let defaults = serde_json::json!({
            "steps": steps, "settle_on": settle_on, "targets": Targets::Active, "window": FOREVER, "priority": 0, "max_offers": 0,
        });
        engagement.retain(|name, value| name == "payload" || value.get() != Value::to_string(&defaults[name]));
        Definition {
            name: spec.options.name.clone(),
            draft: spec.options.is_draft.then_some(true),
            audience: AudienceBody::from(&spec.audience),
            percent: spec.options.rollout.and_then(percent),
            trigger: spec.options.trigger.as_ref().map(TriggerBody::from),
            starts_at: spec.starts_at.map(|at| at.0),
            ends_at: spec.ends_at.map(|at| at.0),
            stop_after: stop_after(spec),
            record: spec.options.record.clone(),
            variants: spec.options.variants.iter().map(VariantBody::from).collect(),
            goal: spec.options.goal.as_ref().map(GoalBody::from),
            remember: spec.options.remember.clone(),
            personalize: spec.options.personalize.clone(),
            engagement,
        }
    }
}

/// Returns the `ETag` header of a campaign's definition.
pub(super) fn entity_tag(campaign: &Campaign) -> (HeaderName, String) {
    (ETAG, format!("\"{}-{}\"", campaign.number, campaign.revision))
}

/// Reads `If-Match` and `If-None-Match`. A tag that this server did not issue matches nothing.
pub(super) fn precondition(request: &HttpRequest) -> Result<Precondition, Problem> {
    let items = |name: HeaderName| -> Vec<String> {
        let values = request.headers().get_all(name).map(|value| String::from_utf8_lossy(value.as_bytes()));
        values.flat_map(|value| value.split(',').map(|item| item.trim().to_owned()).collect::<Vec<_>>()).collect()
    };
    let bad = |header: &str, must: &str| Err(Problem::new(Code::BadRequest, format!("the header `{header}` {must}")).field(header));
    let parse = |tag: &String| {
        // A proxy that compresses a response marks its tag as weak, and a shell removes the quotes.
        let (number, revision) = tag.trim_start_matches("W/").trim_matches('"').split_once('-')?;
        Some((number.parse().ok()?, revision.parse().ok()?))
    };
    match (&items(IF_MATCH)[..], &items(IF_NONE_MATCH)[..]) {
        ([], []) => Ok(Precondition::None),
        ([], [any]) if any == "*" => Ok(Precondition::Missing),
        ([], _) => bad("If-None-Match", "must be *; hint: use `If-Match` to require a revision"),
        ([any], []) if any == "*" => Ok(Precondition::Exists),
        (tags, []) if tags.len() > TAGS_MAX => bad("If-Match", &format!("must have at most {TAGS_MAX} entity tags")),
        (tags, []) => Ok(Precondition::Unchanged(tags.iter().filter_map(parse).collect())),
        _ => bad("If-None-Match", "cannot be combined with `If-Match`"),
    }
}

/// Get a campaign's definition
///
/// Returns a body that PUT accepts and that changes nothing. It leaves out `again` and settings that have their default.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/definition", tag = "campaigns", operation_id = "campaignDefinition",
    params(schemas::CampaignPath),
    responses(
        (status = 200, description = "The definition.", body = schemas::Campaign,
            headers(("ETag" = String, description = "Send it as `If-Match`, so that a PUT does not overwrite another edit."))),
        (status = 404, description = "`not_found`: the campaign does not exist or was deleted."),
    ),
)]
pub async fn definition(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let campaign = campaigns.settings(&input::campaign(&request)?).await.map_err(|error| to_problem(&api, error))?;
    if campaign.is_taken_back() {
        // A PUT of its definition would create a campaign.
        return Err(Problem::new(Code::NotFound, "the campaign was deleted; hint: its revisions still have its definition"));
    }
    // A `warnings` field would make the body invalid for a PUT.
    warnings::keep_body(&request);
    Ok(HttpResponse::Ok()
        .insert_header(entity_tag(&campaign))
        .insert_header((CACHE_CONTROL, "no-store"))
        .json(Definition::from(campaign.spec())))
}

/// List a campaign's revisions
///
/// Up to 100 revisions are kept per campaign, and 16 MiB for all campaigns. To restore one, PUT its `definition`.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/revisions", tag = "campaigns", operation_id = "campaignRevisions",
    params(schemas::CampaignPath),
    responses(
        (status = 200, description = "The revisions, newest first.", body = RevisionsBody),
        (status = 404, description = "`not_found`: the campaign does not exist."),
    ),
)]
pub async fn revisions(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let campaign = campaigns.settings(&input::campaign(&request)?).await.map_err(|error| to_problem(&api, error))?;
    let body = |saved: &Revision| RevisionBody {
        revision: saved.revision,
        at: saved.at.0,
        by: saved.author.clone(),
        definition: Definition::from(&saved.spec),
    };
    let revisions = campaigns.revisions(&campaign).await?.iter().map(|saved| body(saved)).collect();
    Ok(HttpResponse::Ok().json(RevisionsBody { revisions }))
}
