//! Targeting routes: a user's attributes and events, tests of a campaign, and why campaigns are or are not shown.

use actix_web::{HttpRequest, HttpResponse, web};
use bytes::Bytes;
use serde::Serialize;
use serde_json::{Map, Value};
use utoipa::ToSchema;

use super::campaigns::to_problem;
use crate::http::middleware::auth::Caller;
use crate::http::problem::Problem;
use crate::http::request::{body, input};
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::Api;
use crate::interfaces::ReadError;
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::{AttributesReply, State, TestReply};
use crate::ledger::reads::explain::{Cause, Explanation};
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::targeting::attributes::{Attributes, AttributesError};
use crate::ledger::{Command, Reply};
use crate::protocol::api::fields::{BodyError, Fields};
use crate::protocol::api::targeting;
use crate::protocol::code::Code;
use crate::services::campaigns::{CampaignError, Campaigns};
use crate::services::tracking::EventError;

/// A user's stored attributes.
#[derive(Serialize, ToSchema)]
pub(crate) struct UserAttributes {
    pub user: String,
    #[schema(schema_with = enums::stored_attributes)]
    pub attributes: Map<String, Value>,
}

/// An accepted event.
#[derive(Serialize, ToSchema)]
pub(crate) struct TrackedEvent {
    pub user: String,
    pub event: String,
}

/// A test of a campaign.
#[derive(Serialize, ToSchema)]
pub(crate) struct StartedTest {
    pub user: String,
    pub id: String,
    /// `offered`, or `queued` if no device can take it now.
    #[schema(schema_with = enums::state)]
    pub state: State,
}

/// The status of every campaign for one user.
#[derive(Serialize, ToSchema)]
pub(crate) struct ExplainedCampaigns {
    /// Newest first. Deleted campaigns are omitted.
    pub campaigns: Vec<ExplainedCampaign>,
}

/// Why one campaign is or is not shown to a user.
#[derive(Serialize, ToSchema)]
pub(crate) struct ExplainedCampaign {
    pub id: String,
    pub name: Option<String>,
    #[schema(schema_with = enums::explain_reason)]
    pub reason: Cause,
    /// A sentence for support staff. Its wording may change.
    pub detail: String,
}

/// Get a user's attributes
#[utoipa::path(
    get, path = "/v1/users/{user}/attributes", tag = "users", operation_id = "getAttributes",
    params(schemas::UserPath),
    responses((status = 200, description = "The stored attributes, without token tags. Empty if the user is unknown.", body = UserAttributes)),
)]
pub async fn attributes(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let user = input::user(&request)?;
    let TargetingReply::Attributes(attributes) = query(&api, &user, TargetingQuery::Attributes).await? else {
        return Err(ReadError.into());
    };
    Ok(HttpResponse::Ok().json(UserAttributes { user: user.to_string(), attributes: attributes.to_json() }))
}

/// Change a user's attributes
///
/// Merges the object into the stored attributes. `null` removes a key and the keys below it, so `company` also removes
/// `company.plan`. A user has at most 64 keys and 4 KiB, which expire 400 days after the last change. A connected user
/// who starts to match a campaign is offered it immediately.
#[utoipa::path(
    patch, path = "/v1/users/{user}/attributes", tag = "users", operation_id = "setAttributes",
    params(schemas::UserPath),
    request_body(content = ref("#/components/schemas/AttributePatch"), example = json!({"plan": "pro", "seats": 12, "trial": null})),
    responses(
        (status = 200, description = "All stored attributes after the change.", body = UserAttributes),
        (status = 507, description = "`buffer_full`: the shard's ledger is nearly full, and its remaining capacity is reserved for deliveries."),
    ),
)]
pub(crate) async fn patch_attributes(
    api: web::Data<Api>,
    caller: Caller,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let user = input::publishes_to(&request)?;
    let patch = targeting::attribute_patch(&read(&api, &request, payload).await?)?;
    api.limits.publish(&caller)?;
    let attributes = changed_attributes(&api, api.call(Command::SetAttributes { user: user.clone(), patch }).await?.reply)?;
    Ok(HttpResponse::Ok().json(UserAttributes { user: user.to_string(), attributes: attributes.to_json() }))
}

/// Converts the reply to a change of attributes.
pub(crate) fn changed_attributes(api: &Api, reply: Reply) -> Result<Attributes, Problem> {
    match reply {
        Reply::Attributes(AttributesReply::Set(attributes)) => Ok(attributes),
        Reply::Attributes(AttributesReply::TooLarge) => Err(BodyError::from(AttributesError::TooLarge).into()),
        Reply::Attributes(AttributesReply::Full) => Err(event_problem(api, EventError::Full)),
        Reply::Erased => Err(event_problem(api, EventError::Erased)),
        _ => Err(Problem::new(Code::Internal, "unexpected ledger reply to a change of attributes")),
    }
}

/// Track an event
///
/// Counts the event towards the triggers and goals of campaigns. One that matches none is accepted and dropped. Only
/// the properties that a campaign lists in `record` are stored. An event sent again with the same name and `id` within
/// 24 hours counts once.
#[utoipa::path(
    post, path = "/v1/users/{user}/events", tag = "users", operation_id = "trackEvent",
    params(schemas::UserPath),
    request_body(content = schemas::UserEvent, example = json!({"event": "checkout", "properties": {"total": 80}, "id": "order-1042"})),
    responses(
        (status = 200, description = "The event's effect, if any, is committed.", body = TrackedEvent),
        (status = 507, description = "`buffer_full`: the shard's ledger is nearly full, and its remaining capacity is reserved for deliveries."),
    ),
)]
pub(crate) async fn track(
    api: web::Data<Api>,
    caller: Caller,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let user = input::publishes_to(&request)?;
    let event = targeting::event(&read(&api, &request, payload).await?)?;
    api.limits.publish(&caller)?;
    api.events.track(&user, &event, 0).await.map_err(|error| event_problem(&api, error))?;
    Ok(HttpResponse::Ok().json(TrackedEvent { user: user.to_string(), event: event.name.to_string() }))
}

pub(crate) fn event_problem(api: &Api, error: EventError) -> Problem {
    match error {
        EventError::Full => Problem::ledger_full(error.to_string()),
        EventError::SignedOut => Problem::new(Code::Unauthorized, error.to_string()),
        EventError::Erased => Problem::new(Code::BadRequest, error.to_string()),
        EventError::Call(error) => api.unavailable(error),
        EventError::Read(error) => error.into(),
    }
}

/// Explain which campaigns a user sees
///
/// Returns the main reason why each campaign is or is not shown. It also works for an unknown user.
#[utoipa::path(
    get, path = "/v1/users/{user}/campaigns", tag = "users", operation_id = "explainCampaigns",
    params(schemas::UserPath),
    responses((status = 200, description = "One entry per campaign.", body = ExplainedCampaigns)),
)]
pub async fn explain(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let TargetingReply::Explanations(explanations) = query(&api, &input::user(&request)?, TargetingQuery::Explain).await? else {
        return Err(ReadError.into());
    };
    let entry = |Explanation { id, name, cause, detail }| ExplainedCampaign { id: id.to_string(), name, reason: cause, detail };
    Ok(HttpResponse::Ok().json(ExplainedCampaigns { campaigns: explanations.into_iter().map(entry).collect() }))
}

/// Test a campaign on one user
///
/// Offers the campaign now, whatever its state, audience or trigger. If the user has no visible device, the test waits for
/// an hour. It replaces an open test, and affects no total, response, outcome or spacing.
#[utoipa::path(
    post, path = "/v1/campaigns/{id}/test", tag = "campaigns", operation_id = "testCampaign",
    params(schemas::CampaignPath),
    request_body(content = schemas::CampaignTest),
    responses(
        (status = 200, description = "The test is committed.", body = StartedTest),
        (status = 404, description = "`not_found`: the campaign does not exist or is deleted."),
    ),
)]
pub(crate) async fn test(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let id = input::campaign(&request)?;
    let body = read(&api, &request, payload).await?;
    let fields = Fields::read(&body, &["user", "variant"])?;
    let user = fields.id("user", UserId::parse)?;
    let command = match fields.text("variant")? {
        None => Command::Test { user: user.clone(), campaign: id.clone() },
        Some(name) => {
            let campaign = campaigns.settings(&id).await.map_err(|error| to_problem(&api, error))?;
            let variant = campaign.spec().options.variants.iter().find(|variant| variant.id.as_str() == name && !variant.is_control);
            let variant =
                variant.ok_or_else(|| BodyError::bad("variant", "must be one of the campaign's variants, and not the control"))?;
            Command::TestVariant { user: user.clone(), campaign: id.clone(), variant: variant.id.clone() }
        }
    };
    match api.call(command).await?.reply {
        Reply::Test(TestReply::Started(state)) => {
            Ok(HttpResponse::Ok().json(StartedTest { user: user.to_string(), id: id.to_string(), state }))
        }
        Reply::Test(TestReply::Unknown) => Err(to_problem(&api, CampaignError::NotFound)),
        Reply::Test(TestReply::Full(_)) => Err(Problem::storage_limit()),
        _ => Err(Problem::new(Code::Internal, "unexpected ledger reply to a test")),
    }
}

/// Runs a query about a user, or about the user that the ID was merged into.
pub(super) async fn query(api: &Api, user: &UserId, about: fn(UserId) -> TargetingQuery) -> Result<TargetingReply, Problem> {
    let user = api.now_known_as(user).await?;
    Ok(api.read.targeting(api.read.shard_of(&user), &about(user)).await?)
}

async fn read(api: &Api, request: &HttpRequest, payload: web::Payload) -> Result<Bytes, Problem> {
    body::read_json(request, payload, api.limits.bounds.body()).await
}
