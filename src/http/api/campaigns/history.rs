//! A campaign's definition and revisions, and the entity tags with which a PUT detects a concurrent edit.

use actix_web::http::header::{CACHE_CONTROL, ETAG, HeaderName, IF_MATCH, IF_NONE_MATCH};
use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::ledger::campaign::Campaign;
use crate::ledger::campaign::revisions::{Precondition, Revision};
use crate::protocol::code::Code;
use crate::services::campaigns::Campaigns;

use super::definition::Definition;
use super::to_problem;
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::input;
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

/// Maximum number of entity tags in `If-Match`.
const TAGS_MAX: usize = 16;

/// A campaign's stored revisions.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = RevisionsAnswer)]
pub(crate) struct RevisionsBody {
    /// Newest first.
    pub revisions: Vec<RevisionBody>,
}

/// The settings that one PUT saved.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = RevisionAnswer)]
pub(crate) struct RevisionBody {
    pub revision: u64,
    /// When it was saved. If `by` is `null`, this is when the campaign was created.
    pub at: u64,
    /// The name of the API key that saved it. `null` if the current revision was dropped, or predates version 0.3.0.
    pub by: Option<String>,
    pub definition: Definition,
}

/// Returns the `ETag` header of a campaign's definition.
pub(super) fn entity_tag(campaign: &Campaign) -> (HeaderName, String) {
    (ETAG, format!("\"{}-{}\"", campaign.number, campaign.revision))
}

/// Reads `If-Match` and `If-None-Match`. A tag that this server did not issue matches nothing.
pub(in crate::http::api) fn precondition(request: &HttpRequest) -> Result<Precondition, Problem> {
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
        (status = 200, description = "The definition.", body = Definition,
            headers(("ETag" = String, description = "Send it as `If-Match`, so that a PUT does not overwrite another edit."))),
        (status = 404, description = "`not_found`: the campaign does not exist or was deleted."),
    ),
)]
pub(crate) async fn definition(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
) -> Result<HttpResponse, Problem> {
    let campaign = campaigns.settings(&input::campaign(&request)?).await.map_err(|error| to_problem(&api, error))?;
    if campaign.is_deleted() {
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
