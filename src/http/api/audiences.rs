//! Routes that help to write an audience: its estimated size, its users, the attributes in use, and lookups.

use std::collections::BTreeSet;

use actix_web::{HttpRequest, HttpResponse, web};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;

use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::body::{self, BodyLimits};
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::Api;
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::reads::usage::ValueType;
use crate::protocol::api::estimate::{self, EstimateRequest, LookupKey, LookupRequest, UsersRequest};
use crate::protocol::api::fields::BodyError;
use crate::services::audiences::{self, AttributeList, Estimate, ListedAttribute, SearchPosition};
use crate::services::campaigns::Campaigns;

/// Enough for the longest values.
const LOOKUP_MAX_BYTES: usize = 4 * 1024 * 1024;

/// The size of an audience.
#[derive(Serialize, ToSchema)]
pub(crate) struct AudienceEstimate {
    /// The number of known users who match. With `percent`, the expected share of them.
    pub users: u64,
    /// The number of users that the cluster knows, without merged IDs and erased users.
    pub known: u64,
    /// Whether every known user was tested. Always true up to 10,000 known users.
    pub exact: bool,
    /// Present if some users are offline, and the audience tests a name that only their tokens can supply. `users` may
    /// then be too low or too high.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub needs_tags: bool,
    // The last field, so that the middleware can fill it in.
    pub warnings: Vec<String>,
}

/// The attributes and token tags in use.
#[derive(Serialize, ToSchema)]
pub(crate) struct AttributesInUse {
    /// Sorted by name.
    pub attributes: Vec<AttributeInUse>,
    /// The number of users that the cluster knows, without merged IDs and erased users.
    pub known: u64,
    /// Whether the sample had every known user. Always true up to 10,000 known users.
    pub exact: bool,
}

/// An attribute or token tag that at least one sampled user has.
#[derive(Serialize, ToSchema)]
pub(crate) struct AttributeInUse {
    pub name: String,
    #[schema(schema_with = enums::value_types)]
    pub types: BTreeSet<ValueType>,
    #[schema(schema_with = enums::shared_values)]
    pub values: Vec<Value>,
}

/// Estimate an audience
///
/// Tests a sample of the known users against an audience, as a campaign would. Token tags count only while they are
/// known, which is usually while the user is connected. Nothing is changed.
#[utoipa::path(
    post, path = "/v1/audiences/estimate", tag = "campaigns", operation_id = "estimateAudience",
    request_body(content = schemas::EstimateRequest, example = json!({"audience": {"match": {"plan": "pro"}}, "percent": 10})),
    responses((status = 200, description = "The estimate. It warns about each name that no sampled user has.", body = AudienceEstimate)),
)]
pub(crate) async fn estimate(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let body = body::read_definition(&request, payload, api.limits.bounds.body()).await?;
    let EstimateRequest { audience, rollout, warnings: faults } = estimate::read(&body)?;
    let Estimate { user_count, known, needs_tags, warnings: findings } = audiences::estimate(api.read.as_ref(), &audience, rollout).await?;
    let follow_ups = campaigns.follow_up_warnings(&audience).await?;
    warnings::warn(&request, faults.iter().map(ToString::to_string).chain(follow_ups).chain(findings).collect());
    Ok(HttpResponse::Ok().json(AudienceEstimate {
        users: user_count,
        known: known.count,
        exact: known.is_exact,
        needs_tags,
        warnings: Vec::new(),
    }))
}

/// Some of the users in an audience.
#[derive(Serialize, ToSchema)]
pub(crate) struct AudienceUsers {
    #[schema(value_type = Vec<String>)]
    pub users: Vec<UserId>,
    /// The `after` of the next page, or `null` once all users are tested.
    pub next: Option<String>,
}

/// List the users in an audience
///
/// One call tests at most 60,000 known users, so a page may be empty although more users match. Nothing is changed.
#[utoipa::path(
    post, path = "/v1/audiences/users", tag = "users", operation_id = "listAudienceUsers",
    request_body(content = schemas::AudienceUsersRequest, example = json!({"audience": {"match": {"email": "ann@example.com"}}})),
    responses((status = 200, description = "The next users who match, in no particular order.", body = AudienceUsers)),
)]
pub(crate) async fn users(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let body = body::read_definition(&request, payload, api.limits.bounds.body()).await?;
    let UsersRequest { audience, limit, after } = estimate::read_users(&body)?;
    let start = start_of(&api, after.as_deref())?;
    let (users, next) = audiences::members(api.read.as_ref(), &audience, start, limit).await?;
    Ok(HttpResponse::Ok().json(AudienceUsers { users, next: next.map(to_cursor) }))
}

/// The users that a lookup found.
#[derive(Serialize, ToSchema)]
pub(crate) struct LookupMatches {
    pub matches: Vec<LookupMatch>,
    /// The `after` of the next page, or `null` once all users are scanned.
    #[schema(required = true)]
    pub next: Option<String>,
}

/// A value as it was sent, and a user who has it.
#[derive(Serialize, ToSchema)]
pub(crate) struct LookupMatch {
    pub value: String,
    #[schema(value_type = String)]
    pub user: UserId,
}

/// Look up users by ID or email address
///
/// With `id`, returns the values that are known user IDs, including merged ones, but not those that were only added to
/// a campaign's list. With `email`, returns the users whose `email` attribute is one of the values, ignoring case and
/// surrounding spaces. That scans at most 500,000 users per call, so repeat it until `next` is `null`. If more than two
/// users share an address, some may be omitted.
#[utoipa::path(
    post, path = "/v1/audiences/lookup", tag = "users", operation_id = "lookUpUsers",
    request_body(content = schemas::LookupRequest, example = json!({"by": "email", "values": ["ann@example.com"]})),
    responses((status = 200, description = "The next matches, in no particular order.", body = LookupMatches)),
)]
pub(crate) async fn look_up(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let _permit = api.limits.lookups.enter()?;
    let body =
        body::read_json(&request, payload, BodyLimits { max_bytes: LOOKUP_MAX_BYTES, timeout: api.limits.bounds.body_timeout }).await?;
    let LookupRequest { by, values, after } = estimate::read_lookup(&body)?;
    let start = start_of(&api, after.as_deref())?;
    let found = match by {
        LookupKey::Id => audiences::known_ids(api.read.as_ref(), &values).await.map(|matches| (matches, None)),
        LookupKey::Email => audiences::users_by_email(api.read.as_ref(), &values, start).await,
    };
    let (matches, next) = found?;
    let matches = matches.into_iter().map(|(value, user)| LookupMatch { value, user }).collect();
    Ok(HttpResponse::Ok().json(LookupMatches { matches, next: next.map(to_cursor) }))
}

fn start_of(api: &Api, after: Option<&str>) -> Result<SearchPosition, BodyError> {
    let start = after.map_or(Some((ShardId(0), None)), parse_cursor).filter(|(shard, _)| shard.0 < api.read.shard_count());
    start.ok_or_else(|| BodyError::bad("after", "is not a cursor; hint: use `next` of the previous page"))
}

fn to_cursor((shard, user): SearchPosition) -> String {
    format!("{}.{}", shard.0, URL_SAFE_NO_PAD.encode(user.as_ref().map_or("", UserId::as_str)))
}

fn parse_cursor(cursor: &str) -> Option<SearchPosition> {
    let (shard, user) = cursor.split_once('.')?;
    let user = String::from_utf8(URL_SAFE_NO_PAD.decode(user).ok()?).ok()?;
    Some((ShardId(shard.parse().ok()?), if user.is_empty() { None } else { Some(UserId::parse(&user).ok()?) }))
}

/// List the attributes in use
///
/// Returns the attributes and token tags of a sample of the known users. A value is listed only if at least five
/// sampled users share it.
#[utoipa::path(
    get, path = "/v1/attributes", tag = "users", operation_id = "listAttributes",
    responses((status = 200, description = "The names, with their types and common values.", body = AttributesInUse)),
)]
pub async fn attributes(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let AttributeList { attributes, known, is_truncated } = audiences::attributes(api.read.as_ref()).await?;
    if is_truncated {
        warnings::warn(&request, vec!["the users have too many names or values, so rare ones may be missing".to_owned()]);
    }
    let attributes = attributes.into_iter().map(|ListedAttribute { name, types, values }| AttributeInUse { name, types, values }).collect();
    Ok(HttpResponse::Ok().json(AttributesInUse { attributes, known: known.count, exact: known.is_exact }))
}
