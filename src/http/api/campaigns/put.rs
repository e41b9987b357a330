//! Creates, edits and launches a campaign, and warns about the effects of an edit.

use actix_web::http::StatusCode;
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse, web};
use rand::RngExt as _;
use serde_json::Value;

use crate::ledger::campaign::registry::{CampaignView, KNOWN_MAX};
use crate::ledger::campaign::revisions::{Edit, Precondition};
use crate::ledger::campaign::{CampaignSpec, Change};
use crate::ledger::model::engagement::Engagement;
use crate::ledger::model::ids::EngagementId;
use crate::ledger::responses::pairing::{LayoutChange, LayoutWarning};
use crate::protocol::api::campaign;
use crate::protocol::kinds::{self, Fault};
use crate::services::campaigns::{CampaignError, Campaigns, PutOutcome, Saved};
use crate::util::rng::rng;

use super::bodies::CampaignBody;
use super::definition::Definition;
use super::history::{entity_tag, precondition};
use super::{Size, read, to_problem};
use crate::http::middleware::auth::Caller;
use crate::http::middleware::{audit, warnings};
use crate::http::problem::Problem;
use crate::http::request::input::{self, Run};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// The number of stored campaigns from which a PUT warns about evictions.
const EVICTION_WARNING_COUNT: usize = 900;

const DROPPED_LAYOUT: &str = "has changed its questions or buttons so often that an earlier version is dropped, and its answers are read against the version before it; hint: continue with another campaign ID";

/// Create or edit a campaign
///
/// The response is sent once all shards have applied the change. Repeating the last PUT changes nothing. A PUT to a
/// deleted campaign creates a new campaign, which is offered to all of its users again. This removes the deleted
/// campaign's responses and returns a warning.
#[utoipa::path(
    put, path = "/v1/campaigns/{id}", tag = "campaigns", operation_id = "putCampaign",
    params(
        schemas::CampaignPath,
        ("dry_run" = Option<bool>, Query, description = "If `true`, returns the response, warnings and errors that the PUT would get, without changing anything."),
        ("If-Match" = Option<String>, Header, description = "The `ETag` of the definition that this edit is based on."),
        ("If-None-Match" = Option<String>, Header, description = "`*` only creates a campaign, and never edits one."),
    ),
    request_body(content = Definition, example = json!({"audience": "everyone", "engagement": {"payload": {"title": "How do you like it?"}}})),
    responses(
        (status = 201, description = "The campaign was created. Unless it is a draft, it starts immediately or at `starts_at`.", body = CampaignBody,
            headers(("ETag" = String, description = "Identifies the saved definition. A dry run has none."))),
        (status = 200, description = "The campaign was updated or already matched. Devices that are showing it receive the new payload.", body = CampaignBody,
            headers(("ETag" = String, description = "Identifies the saved definition. A dry run has none."))),
        (status = 409, description = "`different_engagement`: `steps`, `settle_on` and `targets` cannot change after the first offer, nor can the campaign become a draft. The `goal` and the variants' IDs and weights cannot change after the first assignment. `field` names the one that differs. `too_many`: the limit on active or stored campaigns is reached. `campaign_ended`: the campaign was ended or archived with PATCH and cannot be edited."),
        (status = 412, description = "`precondition_failed`: the campaign has changed since `If-Match`, or exists despite `If-None-Match`."),
    ),
)]
pub async fn put(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let (id, run, precondition) = (input::campaign(&request)?, Run::read(&request)?, precondition(&request)?);
    let body = read(&api, &request, payload, Size::One).await?;
    let (mut spec, mut faults) = campaign::read_with_schemes(&body, &id, &api.link_schemes)?;
    let before = match campaigns.get(&id).await {
        Err(CampaignError::NotFound) => None,
        before => Some(before.map_err(|error| to_problem(&api, error))?),
    };
    let draft = before.as_ref().map(|before| &before.campaign).filter(|before| before.spec().options.is_draft && !before.is_deleted());
    let is_launch = draft.is_some() && !spec.options.is_draft;
    if let Some(draft) = draft.filter(|_| is_launch && precondition == Precondition::None)
        && let Some((completed, kept)) = campaign::complete_launch(&body, &spec, draft.spec())
    {
        spec = completed;
        warnings::warn_in_header(&request, kept_warning(&kept));
    }
    let edit_faults = match &before {
        Some(before) => compare(&campaigns, &request, before, &spec).await.map_err(|error| to_problem(&api, error))?,
        None => Vec::new(),
    };
    faults.extend(edit_faults);
    let follow_ups = campaigns.follow_up_warnings(&spec.audience).await?;
    warnings::warn(&request, faults.iter().map(ToString::to_string).chain(follow_ups).collect());
    let change = Change::Edit(Box::new(Edit { id: rng().random(), spec, author: author(&request), precondition, is_replacement: false }));
    let Saved { outcome, view, evicted } = match run {
        Run::Real => campaigns.commit(&id, change).await.map_err(|error| to_problem(&api, error))?,
        Run::Dry => campaigns.try_change(&id, change).await.map_err(|error| to_problem(&api, error).with("dry_run", true))?,
    };
    let (status, action) = match outcome {
        PutOutcome::Created => (StatusCode::CREATED, "campaign.create"),
        PutOutcome::Existing => (StatusCode::OK, if is_launch { "campaign.launch" } else { "campaign.update" }),
    };
    audit::set_action(&request, action);
    let mut response = HttpResponse::build(status);
    if run == Run::Real {
        response.insert_header(entity_tag(&view.campaign));
    }
    let storage = campaigns.storage().await?;
    if let Some(warning) = eviction_warning(evicted, storage.campaign_count()) {
        warnings::warn_in_header(&request, warning);
    }
    let body = CampaignBody::new(view, &storage);
    Ok(response.json(CampaignBody { dry_run: (run == Run::Dry).then_some(true), ..body }))
}

/// Launch a draft
///
/// Changes nothing else. The response is sent once all shards have applied the change. Idempotent.
#[utoipa::path(
    post, path = "/v1/campaigns/{id}/launch", tag = "campaigns", operation_id = "launchCampaign",
    params(
        schemas::CampaignPath,
        ("If-Match" = Option<String>, Header, description = "The `ETag` of the definition to launch."),
    ),
    responses(
        (status = 200, description = "The campaign is no longer a draft. It starts immediately or at `starts_at`.", body = CampaignBody,
            headers(("ETag" = String, description = "Identifies the saved definition."))),
        (status = 404, description = "`not_found`: the campaign does not exist."),
        (status = 409, description = "`campaign_ended`: the campaign has ended or was deleted."),
        (status = 412, description = "`precondition_failed`: the campaign has changed since `If-Match`."),
    ),
)]
pub async fn launch(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let (id, precondition) = (input::campaign(&request)?, precondition(&request)?);
    let view = campaigns.launch(&id, &author(&request), &precondition).await.map_err(|error| to_problem(&api, error))?;
    Ok(HttpResponse::Ok().insert_header(entity_tag(&view.campaign)).json(CampaignBody::new(view, &campaigns.storage().await?)))
}

fn author(request: &HttpRequest) -> String {
    request.extensions().get::<Caller>().map(|caller| caller.name.clone()).unwrap_or_default()
}

/// Compares a spec with the stored campaign, and returns the warnings about the edit.
async fn compare(
    campaigns: &Campaigns,
    request: &HttpRequest,
    before: &CampaignView,
    spec: &CampaignSpec,
) -> Result<Vec<Fault>, CampaignError> {
    let campaign = &before.campaign;
    if campaign.is_deleted() {
        warnings::warn_in_header(request, replacement_warning(campaigns.storage().await?.responses_of(campaign)));
        return Ok(Vec::new());
    }
    let mut faults = order_warnings(before, spec);
    if !campaign.spec().options.is_draft {
        let mut layouts = campaigns.layouts(campaign).await?;
        if layouts.record(&spec.engagement.payload, campaign.revision + 1, campaign.created_at) {
            faults.extend(layouts.pair().1.into_iter().map(layout_warning));
            faults.extend(layouts.shrink().then(|| Fault { field: "payload".to_owned(), must: DROPPED_LAYOUT.to_owned() }));
        }
    }
    let faults = faults.into_iter().map(|fault| Fault { field: format!("engagement.{}", fault.field), ..fault });
    Ok(faults.collect())
}

/// Returns the warning for a launch that keeps the fields which it left out.
fn kept_warning(fields: &[&str]) -> String {
    format!(
        "the launch keeps the draft's `{}`, which the request left out; hint: upgrade the client, or send null to remove a field",
        fields.join("`, `")
    )
}

/// Returns the warning about an eviction that removed results, or about those to come.
fn eviction_warning(evicted: Option<EngagementId>, stored_count: usize) -> Option<String> {
    let hint = "hint: delete the campaigns that you no longer need";
    match evicted {
        Some(id) => Some(format!("the limit of {KNOWN_MAX} stored campaigns is reached, so `{id}` is evicted with its results; {hint}")),
        None => (stored_count >= EVICTION_WARNING_COUNT).then(|| {
            format!("{stored_count} of {KNOWN_MAX} campaigns are stored; at the limit, a new one evicts an ended one that has no responses; {hint}")
        }),
    }
}

/// Returns the warning for a PUT that replaces a deleted campaign.
fn replacement_warning(response_count: Option<u64>) -> String {
    let removed = match response_count {
        Some(1) => "its 1 response is".to_owned(),
        Some(count) => format!("its {count} responses are"),
        None => "its results are".to_owned(),
    };
    format!("this campaign replaces a deleted campaign with the same ID, and {removed} removed")
}

/// Returns warnings for an edit that reorders questions while users are taking the survey, or that replaces questions
/// which users have answered.
fn order_warnings(CampaignView { campaign, totals }: &CampaignView, spec: &CampaignSpec) -> Vec<Fault> {
    let payload_of = |engagement: &Engagement| serde_json::from_slice::<Value>(&engagement.payload.0).unwrap_or_default();
    let now = payload_of(&spec.engagement);
    if now.get("kind").is_none_or(|kind| *kind != "survey") {
        return Vec::new();
    }
    let before = payload_of(&campaign.spec().engagement);
    let reordered = kinds::reordered(&before, &now).filter(|_| totals.open > 0);
    let replaced = kinds::replaced(&before, &now).filter(|_| totals.steps.iter().any(|count| *count > 0));
    reordered.into_iter().chain(replaced).collect()
}

fn layout_warning(LayoutWarning { field, id, change }: LayoutWarning) -> Fault {
    let must = match change {
        LayoutChange::Incompatible(key) => format!(
            "changes the scale or type of `{id}`, so earlier answers are not counted or averaged with new ones; results report them as `{key}`"
        ),
        LayoutChange::ReusedId(key) => format!(
            "reuses the removed ID `{id}` with another text, so it starts without answers; results report the earlier answers as `{key}`; hint: choose a new ID"
        ),
        LayoutChange::Restored => {
            format!(
                "reuses the removed ID `{id}` with the same text, so its earlier answers count for it again; hint: if it is new, choose a new ID"
            )
        }
    };
    Fault { field: format!("payload.{field}"), must }
}
