//! Creates, edits and launches a campaign.

use actix_web::http::StatusCode;
use actix_web::{HttpMessage as _, HttpRequest, HttpResponse, web};
use rand::RngExt as _;

use crate::ledger::campaign::revisions::Edit;
use crate::ledger::campaign::{Campaign, CampaignSpec, CampaignState, Change, Fixed};
use crate::ledger::model::engagement::Payload;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::protocol::api::fields::BodyError;
use crate::protocol::api::{campaign, mistakes};
use crate::protocol::code::Code;
use crate::protocol::kinds::is_built_in;
use crate::protocol::kinds::languages::{CountryCode, Languages};
use crate::services::campaigns::{CampaignError, Campaigns, HOME, PutOutcome};
use crate::util::clock;
use crate::util::rng::rng;

use super::applied;
use super::bodies::CampaignBody;
use super::definition::Definition;
use super::history::{entity_tag, precondition};
use super::put_warnings::PutWarnings;
use super::to_problem;
use super::view_warnings::payloads_of;
use crate::http::middleware::audit;
use crate::http::middleware::auth::Caller;
use crate::http::problem::Problem;
use crate::http::request::body;
use crate::http::request::input::{self, Run};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Create or edit a campaign
///
/// The response is sent once all shards have applied the change. Repeating the last PUT changes nothing. A PUT to a
/// deleted campaign creates a new campaign, which is offered to all of its users again. This removes the deleted
/// campaign's responses and returns a warning. To restart a campaign that has reached `ends_at` or `stop_after`,
/// raise that limit or set it to `null`. An edit can add questions to a survey, and nobody is asked again. If it omits
/// `steps`, they follow from the payload until the first offer or assignment, and stay unchanged afterwards.
#[utoipa::path(
    put, path = "/v1/campaigns/{id}", tag = "campaigns", operation_id = "putCampaign",
    params(
        schemas::CampaignPath,
        ("dry_run" = Option<bool>, Query, description = "If `true`, returns the response, warnings and errors that the PUT would get, without changing anything. A `read` key may send a dry run."),
        ("from_file" = Option<bool>, Query, description = "If `true`, records the resulting revision as the last applied one, even if nothing changes. `engage campaign apply` sets it."),
        ("If-Match" = Option<String>, Header, description = "The `ETag` of the definition that this edit is based on."),
        ("If-None-Match" = Option<String>, Header, description = "`*` only creates a campaign, and never edits one."),
    ),
    request_body(content = Definition, example = json!({"audience": "everyone", "engagement": {"payload": {"title": "How do you like it?"}}})),
    responses(
        (status = 201, description = "The campaign was created. Unless it is a draft, it starts immediately or at `starts_at`.", body = CampaignBody,
            headers(("ETag" = String, description = "Identifies the saved definition. A dry run has none."))),
        (status = 200, description = "The campaign was updated or already matched. Devices that are showing it receive the new payload.", body = CampaignBody,
            headers(("ETag" = String, description = "Identifies the saved definition. A dry run has none."))),
        (status = 409, description = "`different_engagement`: `steps`, `settle_on` and `targets` cannot change after the first offer, nor can the campaign become a draft. The `goal` and the variants' IDs and weights cannot change after the first assignment. `field` names the one that differs. `too_many`: the limit on active or stored campaigns is reached. `campaign_ended`: the campaign was ended or archived with PATCH and cannot be edited, or the PUT omits the `ends_at` or `stop_after` that has ended it."),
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
    let body = body::read_definition(&request, payload, api.limits.bounds.body()).await?;
    let is_from_file = applied::is_from_file(&api, &request).await?;
    let (mut spec, mut faults) = campaign::read(&body, &id, &api.link_schemes)?;
    let before = match campaigns.get(&id).await {
        Err(CampaignError::NotFound) => None,
        before => Some(before.map_err(|error| to_problem(&api, error))?),
    };
    let edited = before.as_ref().filter(|before| !before.campaign.is_deleted());
    let stored = edited.map(|before| before.campaign.spec());
    check_country_codes(&spec, stored)?;
    for mistake in mistakes::check_campaign(&spec, stored)? {
        faults.retain(|fault| fault.field != mistake.field);
        faults.push(mistake);
    }
    if let Some(before) = edited {
        campaign::inherit_formatting(&mut spec, before.campaign.spec());
        campaign::inherit_tuning(&body, &mut spec, before.campaign.spec());
        check_restart(&body, &before.campaign, &spec)
            .map_err(|problem| if run == Run::Dry { problem.with("dry_run", true) } else { problem })?;
    }
    if let Some(trigger) = spec.options.trigger.as_mut().filter(|trigger| trigger.waits_for_visit) {
        trigger.waits_for_visit = api.rules(HOME).await? >= Version::WAITING_TRIGGERS;
    }
    let is_launch = edited.is_some_and(|before| before.campaign.spec().options.is_draft) && !spec.options.is_draft;
    if let Some(before) = edited
        && campaigns.is_fixed(before, Fixed::Steps).await?
    {
        campaign::inherit_steps(&body, &mut spec, before.campaign.spec());
    }
    let mut warnings = PutWarnings { campaigns: &campaigns, request: &request, before: before.as_ref(), faults, others: Vec::new() };
    warnings.check(&api, &spec).await?;
    let edit = Edit { id: rng().random(), spec, author: author(&request), precondition, is_replacement: false, is_from_file };
    let change = Change::Edit(Box::new(edit));
    let saved = match run {
        Run::Real => campaigns.commit(&id, change).await.map_err(|error| to_problem(&api, error))?,
        Run::Dry => campaigns.try_change(&id, change).await.map_err(|error| to_problem(&api, error).with("dry_run", true))?,
    };
    let (status, action) = match saved.outcome {
        PutOutcome::Created => (StatusCode::CREATED, "campaign.create"),
        PutOutcome::Existing => (StatusCode::OK, if is_launch { "campaign.launch" } else { "campaign.update" }),
    };
    audit::set_action(&request, action);
    let storage = campaigns.storage().await?;
    warnings.report(&saved, storage.campaign_count()).await?;
    let mut response = HttpResponse::build(status);
    if run == Run::Real {
        response.insert_header(entity_tag(&saved.view.campaign));
    }
    let body = CampaignBody::new(saved.view, &storage);
    Ok(response.json(CampaignBody { dry_run: (run == Run::Dry).then_some(true), ..body }))
}

/// Rejects a country code that a built-in view uses as a language. A code that the stored campaign already has is only
/// a warning, so that the campaign can still be edited.
fn check_country_codes(spec: &CampaignSpec, stored: Option<&CampaignSpec>) -> Result<(), BodyError> {
    let known: Vec<CountryCode> = stored.into_iter().flat_map(CampaignSpec::payloads).flat_map(country_codes).collect();
    for (path, payload) in payloads_of(spec) {
        if let Some(code) = country_codes(payload).into_iter().find(|code| known.iter().all(|known| known.tag != code.tag)) {
            return Err(BodyError::bad(code.fault.field, code.fault.must).under(&path));
        }
    }
    Ok(())
}

fn country_codes(Payload(payload): &Payload) -> Vec<CountryCode> {
    let is_view = serde_json::from_slice::<serde_json::Value>(payload).is_ok_and(|payload| is_built_in(&payload));
    if is_view { Languages::of(payload).country_codes() } else { Vec::new() }
}

/// Rejects an edit that would restart an ended campaign only because it omits the limit that ended it.
fn check_restart(body: &[u8], stored: &Campaign, spec: &CampaignSpec) -> Result<(), Problem> {
    let now = LedgerTime(clock::cluster_ms());
    let has_passed = |spec: &CampaignSpec| spec.ends_at.is_some_and(|ends_at| ends_at <= now);
    let is_at_quota = stored.ended.is_some();
    let stays_ended = has_passed(spec) || is_at_quota && spec.stop_after == stored.spec().stop_after;
    if stored.is_withdrawn() || stored.state(now) != CampaignState::Ended || stays_ended {
        return Ok(());
    }
    let limits = [("ends_at", has_passed(stored.spec())), ("stop_after", is_at_quota)];
    let Some((field, _)) = limits.into_iter().find(|(field, is_reached)| *is_reached && !campaign::has_field(body, field)) else {
        return Ok(());
    };
    let hint = "repeat its value to keep the campaign ended; to restart it, raise the value or set it to null";
    Err(Problem::new(Code::CampaignEnded, format!("the campaign has reached its `{field}`, which this edit omits; hint: {hint}"))
        .field(field))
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
pub(crate) async fn launch(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let (id, precondition) = (input::campaign(&request)?, precondition(&request)?);
    let view = campaigns.launch(&id, &author(&request), &precondition).await.map_err(|error| to_problem(&api, error))?;
    Ok(HttpResponse::Ok().insert_header(entity_tag(&view.campaign)).json(CampaignBody::new(view, &campaigns.storage().await?)))
}

fn author(request: &HttpRequest) -> String {
    request.extensions().get::<Caller>().map(|caller| caller.name.clone()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{campaign, check_country_codes};
    use crate::ledger::model::ids::EngagementId;

    #[test]
    fn stored_country_code_does_not_block_an_edit() {
        let id = EngagementId::parse("hello").expect("the ID is valid");
        let spec = |tag: &str, text: &str| {
            let body = json!({"audience": "everyone", "engagement": {"payload": {"kind": "banner", "title": {"en": "Hi", tag: text}}}});
            campaign::read(body.to_string().as_bytes(), &id, &[]).expect("the body is valid").0
        };
        let stored = spec("ua", "before");
        assert!(check_country_codes(&spec("ua", "after"), Some(&stored)).is_ok());
        assert!(check_country_codes(&spec("jp", "after"), Some(&stored)).is_err());
        assert!(check_country_codes(&stored, None).is_err());
    }
}
