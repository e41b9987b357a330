//! Creates, edits and launches a campaign.

use actix_web::http::StatusCode;
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse, web};
use rand::RngExt as _;

use crate::ledger::campaign::registry::KNOWN_MAX;
use crate::ledger::campaign::revisions::{Edit, Precondition};
use crate::ledger::campaign::{Campaign, CampaignState, Change, Fixed};
use crate::ledger::model::ids::EngagementId;
use crate::ledger::model::time::LedgerTime;
use crate::protocol::api::campaign;
use crate::protocol::kinds::Fault;
use crate::protocol::personalize;
use crate::services::campaigns::{CampaignError, Campaigns, PutOutcome, Saved};
use crate::util::clock;
use crate::util::rng::rng;

use super::bodies::CampaignBody;
use super::definition::Definition;
use super::edit_warnings::Comparison;
use super::history::{entity_tag, precondition};
use super::view_warnings::view_warnings;
use super::{Size, read, to_problem};
use crate::http::api::webhooks::rights;
use crate::http::middleware::auth::Caller;
use crate::http::middleware::{audit, warnings};
use crate::http::problem::Problem;
use crate::http::request::input::{self, Run};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// The number of stored campaigns from which a PUT warns about evictions.
const EVICTION_WARNING_COUNT: usize = 900;
const VISITORS_DISABLED: &str = "`visitors` has no effect, because visitors are disabled; hint: set visitors.enabled on every node";
const VISITORS_USE_QUOTA: &str = "`stop_after` also counts visitors, so anyone can use up this quota and end the campaign for all users; hint: use `ends_at`, or a separate campaign for visitors";

/// Create or edit a campaign
///
/// The response is sent once all shards have applied the change. Repeating the last PUT changes nothing. A PUT to a
/// deleted campaign creates a new campaign, which is offered to all of its users again. This removes the deleted
/// campaign's responses and returns a warning. A PUT also warns if it restarts an ended campaign by omitting `ends_at`
/// or `stop_after`. An edit can add questions to a survey, and nobody is asked again. If it omits `steps`, they follow
/// from the payload until the first offer or assignment, and stay unchanged afterwards.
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
    let edited = before.as_ref().filter(|before| !before.campaign.is_deleted());
    if let Some(before) = edited {
        campaign::inherit_tuning(&body, &mut spec, before.campaign.spec());
    }
    let draft = edited.map(|before| &before.campaign).filter(|before| before.spec().options.is_draft);
    let is_launch = draft.is_some() && !spec.options.is_draft;
    if let Some(draft) = draft.filter(|_| is_launch && precondition == Precondition::None)
        && let Some((completed, kept)) = campaign::complete_launch(&body, &spec, draft.spec())
    {
        spec = completed;
        warnings::warn_in_header(&request, kept_warning(&kept));
    }
    if let Some(before) = edited
        && campaigns.is_fixed(before, Fixed::Steps).await?
    {
        campaign::inherit_steps(&body, &mut spec, before.campaign.spec());
    }
    faults.extend(personalize::warnings(&spec));
    faults.extend(view_warnings(&campaigns, &spec).await?);
    match &before {
        Some(before) if before.campaign.is_deleted() => {
            warnings::warn_in_header(&request, replacement_warning(campaigns.storage().await?.responses_of(&before.campaign)));
        }
        Some(before) => {
            let comparison = Comparison { campaigns: &campaigns, read: api.read.as_ref(), rights: rights(&request), before, spec: &spec };
            faults.extend(comparison.warnings().await?);
        }
        None => {}
    }
    let follow_ups = campaigns.follow_up_warnings(&spec.audience).await?;
    let about_visitors = [(api.visitors.is_none(), VISITORS_DISABLED), (!spec.stop_after.is_empty(), VISITORS_USE_QUOTA)]
        .map(|(applies, warning)| (applies && spec.options.is_for_visitors).then(|| warning.to_owned()));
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
    faults.extend(before.and_then(|before| restart_warning(&before.campaign, &view.campaign)));
    let short_ttl = campaigns.ttl_warning(&view.campaign).await?;
    warnings::warn(
        &request,
        faults.iter().map(ToString::to_string).chain(follow_ups).chain(about_visitors.into_iter().flatten()).chain(short_ttl).collect(),
    );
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

/// Returns the warning for a launch that keeps the fields which it left out.
fn kept_warning(fields: &[&str]) -> String {
    format!(
        "the launch keeps the draft's `{}`, which the request left out; hint: upgrade the client, or send null to remove a field",
        fields.join("`, `")
    )
}

/// Returns the warning for an edit that restarts a campaign by leaving out the limit that ended it. Raising the limit
/// is the intended way to restart.
fn restart_warning(before: &Campaign, after: &Campaign) -> Option<Fault> {
    let now = LedgerTime(clock::cluster_ms());
    if before.is_deleted() || before.state(now) != CampaignState::Ended || after.state(now) == CampaignState::Ended {
        return None;
    }
    let omissions = [
        ("ends_at", before.spec().ends_at.is_some_and(|ends_at| ends_at <= now) && after.spec().ends_at.is_none()),
        ("stop_after", before.ended.is_some() && after.spec().stop_after.is_empty()),
    ];
    let (field, _) = omissions.into_iter().find(|(_, is_omitted)| *is_omitted)?;
    let must = "is left out, which restarts the ended campaign; hint: to keep it ended, save it with the previous value";
    Some(Fault { field: field.to_owned(), must: must.to_owned() })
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
