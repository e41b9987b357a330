//! Webhook routes. [`crate::services::webhooks`] stores webhooks and delivers their messages.

use actix_web::{HttpMessage, HttpRequest, HttpResponse, web};
use serde::Serialize;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::config::{Role, Secret};
use crate::ledger::model::ids::EngagementId;
use crate::ledger::model::time::Millis;
use crate::ledger::model::version::Version;
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::ledger::responses::filter::ANSWER_PREFIX;
use crate::ledger::targeting::condition::Condition;
use crate::protocol::api::fields::{BodyError, Fields, new_id};
use crate::protocol::api::mistakes;
use crate::protocol::code::Code;
use crate::protocol::duration;
use crate::services::webhooks::{self, Backlog, ChatFormat, HookError, HookStatus, Hooks, RESPONSE_DELETED, Rights, WebhookSpec};

use super::outcomes::{cursor, unknown_outcome};
use super::readers::to_problem;
use crate::http::middleware::auth::Caller;
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::{body, input};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

const BATCH: i64 = 100;
const BATCH_MAX: i64 = 1_000;
/// Limit on campaigns in a webhook's filter.
const CAMPAIGNS_MAX: usize = 100;
/// Limit on `match`. The sender commits the whole webhook after each batch.
const MATCH_MAX_BYTES: usize = 4_096;
const PARTIAL_AFTER_MIN: Millis = Millis(1_000);
/// The webhook retains outcomes for this long, and a new sender reads them again.
const PARTIAL_AFTER_MAX: Millis = Millis(7 * 24 * 3_600_000);

/// A webhook and its delivery status.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = WebhookAnswer)]
pub(crate) struct WebhookBody {
    pub name: String,
    /// Masked after its host, because the path and query can be a credential.
    pub url: String,
    /// Omitted if the webhook sends signed JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub format: Option<ChatFormat>,
    /// The condition on answers, if there is one.
    #[serde(rename = "match", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub condition: Option<Box<RawValue>>,
    /// Outcome types to send. Empty means all, or responses for Slack and Teams.
    pub outcomes: Vec<String>,
    /// How long an unfinished response must be idle before it is posted. Only for Slack and Teams without `outcomes`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partial_after: Option<String>,
    /// Campaigns to send outcomes for. Empty means no filter.
    pub campaigns: Vec<String>,
    pub batch: u16,
    /// `active`, `failing` (delivery attempts are failing) or `ended` (the receiver responded with 410).
    pub state: &'static str,
    /// Position after the last delivered outcome.
    pub cursor: String,
    /// Number of outcomes that wait to be sent to this webhook.
    pub behind: u64,
    /// If false, `behind` is an upper limit, because the node has not tested all outcomes against the filters yet.
    pub behind_exact: bool,
    /// Number of outcomes and deletions delivered.
    pub sent: u64,
    pub last_sent_at: Option<u64>,
    pub failing_since: Option<u64>,
    /// Failed attempts since the last successful one.
    pub tries: u32,
    /// Error of the last attempt.
    pub error: Option<String>,
    pub next_try_at: Option<u64>,
    /// Number of chat messages that were rejected and skipped.
    pub rejected: u64,
    pub last_rejected_at: Option<u64>,
    /// Error of the last rejected message.
    pub last_rejection: Option<String>,
    /// The signing secret. Returned only by the request that creates the webhook.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub secret: Option<NewSecret>,
}

/// A secret that serializes in plain text, for the one response that reveals it.
#[derive(Clone, Debug)]
pub struct NewSecret(pub(in crate::http) Secret);

impl Serialize for NewSecret {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.0.expose())
    }
}

impl WebhookBody {
    fn new(status: HookStatus, secret: Option<Secret>) -> WebhookBody {
        let HookStatus { name, hook, backlog: Backlog { count: behind, is_exact: behind_exact } } = status;
        let state = match (hook.is_ended, &hook.failure) {
            (true, _) => "ended",
            (false, Some(_)) => "failing",
            (false, None) => "active",
        };
        let failure = hook.failure.as_ref();
        WebhookBody {
            name,
            partial_after: hook.idle_time().map(duration::format),
            url: hook.url,
            format: hook.format,
            condition: hook.condition.and_then(|condition| RawValue::from_string(condition.text().to_owned()).ok()),
            outcomes: hook.outcomes,
            campaigns: hook.campaigns.iter().map(ToString::to_string).collect(),
            batch: hook.batch,
            state,
            cursor: hook.cursor,
            behind,
            behind_exact,
            sent: hook.sent,
            last_sent_at: hook.last_sent_at,
            failing_since: failure.map(|failure| failure.since),
            tries: failure.map_or(0, |failure| failure.tries),
            error: failure.map(|failure| failure.error.clone()),
            next_try_at: failure.filter(|_| !hook.is_ended).map(|failure| failure.next_try_at),
            rejected: hook.rejections.as_ref().map_or(0, |rejections| rejections.count),
            last_rejected_at: hook.rejections.as_ref().map(|rejections| rejections.last_at),
            last_rejection: hook.rejections.map(|rejections| rejections.last_error),
            secret: secret.map(NewSecret),
        }
    }
}

/// All webhooks.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = WebhooksAnswer)]
pub(crate) struct WebhooksBody {
    pub webhooks: Vec<WebhookBody>,
}

/// Result of a webhook test.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = TestAnswer)]
pub(crate) struct TestBody {
    pub delivered: bool,
    /// HTTP status of the receiver's response, if there was one.
    pub status: Option<u16>,
    pub error: Option<String>,
    pub took_ms: u64,
}

/// A webhook's new signing secret.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = RotateAnswer)]
pub(crate) struct RotateBody {
    #[schema(value_type = String)]
    pub secret: NewSecret,
    /// Until this time, messages are also signed with the previous secret.
    pub both_sign_until: u64,
}

fn problem(api: &Api, error: HookError) -> Problem {
    match error {
        HookError::NotFound | HookError::Hidden => Problem::new(Code::NotFound, error.to_string()),
        HookError::Forbidden { field, .. } => Problem::new(Code::Forbidden, error.to_string()).field(field),
        HookError::Bad { field, .. } => Problem::new(Code::BadRequest, error.to_string()).field(field),
        HookError::Note(error) => to_problem(api, error),
        HookError::Feed(error) => error.into(),
    }
}

pub(super) fn rights(request: &HttpRequest) -> Rights {
    match request.extensions().get::<Caller>().map(|caller| caller.role) {
        Some(Role::Admin) => Rights::All,
        Some(Role::Editor | Role::Publish | Role::Read) | None => Rights::ChatOnly,
    }
}

/// List webhooks
///
/// An editor gets only Slack and Teams webhooks.
#[utoipa::path(
    get, path = "/v1/webhooks", tag = "webhooks", operation_id = "listWebhooks",
    responses((status = 200, description = "All webhooks, ordered by name.", body = WebhooksBody)),
)]
pub(crate) async fn list(api: web::Data<Api>, hooks: web::Data<Hooks>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let all = hooks.all(rights(&request)).await.map_err(|error| problem(&api, error))?;
    let webhooks = all.into_iter().map(|status| WebhookBody::new(status, None)).collect();
    Ok(HttpResponse::Ok().json(WebhooksBody { webhooks }))
}

/// Get a webhook
#[utoipa::path(
    get, path = "/v1/webhooks/{name}", tag = "webhooks", operation_id = "getWebhook",
    params(schemas::WebhookPath),
    responses(
        (status = 200, description = "The webhook and its delivery status.", body = WebhookBody),
        (status = 404, description = "`not_found`: the webhook does not exist."),
    ),
)]
pub(crate) async fn get(api: web::Data<Api>, hooks: web::Data<Hooks>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let status = hooks.get(&input::webhook(&request)?).await.map_err(|error| problem(&api, error))?;
    if !rights(&request).cover(&status.hook) {
        return Err(problem(&api, HookError::Hidden));
    }
    Ok(HttpResponse::Ok().json(WebhookBody::new(status, None)))
}

/// Create or update a webhook
///
/// The webhook receives the outcomes that occur after its creation, in the Standard Webhooks format. The signing secret
/// is returned only by the request that creates the webhook. With `format`, it posts readable messages to Slack or Teams
/// instead. An editor must set `format` and use a URL of that service.
///
/// With `response_deleted` in `outcomes`, it also receives messages of the type `deletions`, which have the `delete`
/// lines of `GET /v1/responses/changes`, each with its time `at`. Its outcomes then have the `key` of their response. A
/// message of the type `reset` reports that responses may be gone without a deletion, as after a restore.
#[utoipa::path(
    put, path = "/v1/webhooks/{name}", tag = "webhooks", operation_id = "putWebhook",
    params(schemas::WebhookPath),
    request_body(content = schemas::Webhook),
    responses(
        (status = 200, description = "The webhook is committed.", body = WebhookBody),
        (status = 409, description = "`too_many`: the combined limit on readers and webhooks is reached."),
    ),
)]
pub async fn put(
    api: web::Data<Api>,
    hooks: web::Data<Hooks>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let name = input::webhook(&request)?;
    let spec = parse_spec(&body::read_definition(&request, payload, api.limits.bounds.body()).await?)?;
    if spec.sends_deletions {
        api.require(Version::RESPONSE_CHANGES).await?;
    }
    let mut found = Vec::new();
    if let Some(condition) = &spec.condition {
        let stored = match hooks.get(&name).await {
            Ok(status) => status.hook.condition,
            Err(HookError::NotFound) => None,
            Err(error) => return Err(problem(&api, error)),
        };
        found.extend(mistakes::check_edited_condition("match", condition, stored.as_ref())?.iter().map(ToString::to_string));
    }
    found.extend(webhooks::filter_warnings(api.read.as_ref(), &spec).await?);
    warnings::warn(&request, found);
    let (status, secret) = hooks.put(&name, spec, rights(&request)).await.map_err(|error| problem(&api, error))?;
    Ok(HttpResponse::Ok().json(WebhookBody::new(status, secret)))
}

async fn read(api: &Api, request: &HttpRequest, payload: web::Payload) -> Result<bytes::Bytes, Problem> {
    body::read_json(request, payload, api.limits.bounds.body()).await
}

/// Fields accepted in a webhook request body.
pub(crate) const FIELDS: &[&str] = &["url", "outcomes", "campaigns", "batch", "secret", "match", "format", "partial_after"];

fn parse_spec(body: &[u8]) -> Result<WebhookSpec, BodyError> {
    let fields = Fields::read(body, FIELDS)?;
    let batch = fields.integer("batch", 1..=BATCH_MAX)?.unwrap_or(BATCH);
    let format = fields.word("format", &[("slack", ChatFormat::Slack), ("teams", ChatFormat::Teams)])?;
    let secret = fields.text("secret")?.map(Secret::new);
    if format.is_some() && secret.is_some() {
        return Err(BodyError::bad("secret", "cannot be combined with `format`, because chat messages are not signed"));
    }
    let subscribed = parse_list(&fields, "outcomes", OutcomeKind::ALL.len() + 1, parse_outcome)?;
    let sends_deletions = subscribed.contains(&None);
    if format.is_some() && sends_deletions {
        return Err(BodyError::bad("outcomes", format!("cannot contain `{RESPONSE_DELETED}` with `format`; hint: send signed JSON")));
    }
    let outcomes: Vec<OutcomeKind> = subscribed.into_iter().flatten().collect();
    let partial_after = fields.duration("partial_after", PARTIAL_AFTER_MIN..=PARTIAL_AFTER_MAX)?;
    if partial_after.is_some() && (format.is_none() || !outcomes.is_empty()) {
        return Err(BodyError::bad("partial_after", "requires `format`, and cannot be combined with `outcomes`"));
    }
    Ok(WebhookSpec {
        url: fields.text("url")?.ok_or_else(|| BodyError::bad("url", "is required"))?.trim().to_owned(),
        outcomes,
        sends_deletions,
        partial_after,
        campaigns: parse_list(&fields, "campaigns", CAMPAIGNS_MAX, |text| new_id(text, EngagementId::parse))?,
        batch: u16::try_from(batch).expect("BATCH_MAX fits"),
        condition: parse_condition(&fields)?,
        format,
        secret,
    })
}

/// Returns `None` for [`RESPONSE_DELETED`].
fn parse_outcome(text: &str) -> Result<Option<OutcomeKind>, String> {
    let kind = OutcomeKind::ALL.into_iter().find(|kind| kind.as_str() == text);
    if kind.is_some() || text == RESPONSE_DELETED { Ok(kind) } else { Err(format!("{}, {RESPONSE_DELETED}", unknown_outcome(text))) }
}

fn parse_condition(fields: &Fields<'_>) -> Result<Option<Condition>, BodyError> {
    let Some(text) = fields.raw("match").map(RawValue::get).filter(|text| *text != "null") else { return Ok(None) };
    if text.len() > MATCH_MAX_BYTES {
        return Err(BodyError::bad("match", format!("must not exceed {MATCH_MAX_BYTES} bytes")));
    }
    let condition = Condition::parse(text).map_err(|error| BodyError::bad(format!("match{}", error.path), error.must))?;
    if let Some(name) = condition.names().into_iter().find(|name| name.strip_prefix(ANSWER_PREFIX).is_none_or(str::is_empty)) {
        return Err(BodyError::bad("match", format!("can only test answers, not `{name}`; hint: use `answer.<question>`")));
    }
    Ok(Some(condition).filter(|condition| !condition.is_empty()))
}

fn parse_list<T>(
    fields: &Fields<'_>,
    name: &str,
    max_count: usize,
    parse: impl Fn(&str) -> Result<T, String>,
) -> Result<Vec<T>, BodyError> {
    let list = fields.list(name, max_count)?.unwrap_or_default();
    let word = |value: &&RawValue| serde_json::from_str::<String>(value.get()).map_err(|_| "must contain only strings".to_owned());
    list.iter().map(|value| word(value).and_then(|text| parse(&text)).map_err(|must| BodyError::bad(name, must))).collect()
}

/// Delete a webhook
#[utoipa::path(
    delete, path = "/v1/webhooks/{name}", tag = "webhooks", operation_id = "deleteWebhook",
    params(schemas::WebhookPath),
    responses(
        (status = 204, description = "The webhook was deleted."),
        (status = 404, description = "`not_found`: the webhook does not exist."),
    ),
)]
pub(crate) async fn delete(api: web::Data<Api>, hooks: web::Data<Hooks>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    hooks.end(&input::webhook(&request)?, rights(&request)).await.map_err(|error| problem(&api, error))?;
    Ok(HttpResponse::NoContent().finish())
}

/// Test a webhook
///
/// Sends one message of type `test` immediately, without retries.
#[utoipa::path(
    post, path = "/v1/webhooks/{name}/test", tag = "webhooks", operation_id = "testWebhook",
    params(schemas::WebhookPath),
    responses(
        (status = 200, description = "The result of the attempt.", body = TestBody),
        (status = 404, description = "`not_found`: the webhook does not exist."),
    ),
)]
pub(crate) async fn test(api: web::Data<Api>, hooks: web::Data<Hooks>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let tried = hooks.test(&input::webhook(&request)?, rights(&request)).await.map_err(|error| problem(&api, error))?;
    let took_ms = u64::try_from(tried.took.as_millis()).unwrap_or(u64::MAX);
    Ok(HttpResponse::Ok().json(TestBody { delivered: tried.error.is_none(), status: tried.status, error: tried.error, took_ms }))
}

/// Resend the outcomes after a cursor
#[utoipa::path(
    post, path = "/v1/webhooks/{name}/replay", tag = "webhooks", operation_id = "replayWebhook",
    params(schemas::WebhookPath),
    request_body(content = schemas::ReplayFrom),
    responses(
        (status = 200, description = "Delivery restarts at the cursor.", body = WebhookBody),
        (status = 404, description = "`not_found`: the webhook does not exist."),
        (status = 410, description = "`cursor_expired`: outcomes after this cursor are no longer retained."),
    ),
)]
pub(crate) async fn replay(
    api: web::Data<Api>,
    hooks: web::Data<Hooks>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let name = input::webhook(&request)?;
    let body = read(&api, &request, payload).await?;
    let fields = Fields::read(&body, &["after"])?;
    let text = fields.text("after")?.ok_or_else(|| BodyError::bad("after", "is required"))?;
    let after = cursor(&text).map_err(|problem| problem.field("after"))?;
    let status = hooks.replay(&name, &after, rights(&request)).await.map_err(|error| problem(&api, error))?;
    Ok(HttpResponse::Ok().json(WebhookBody::new(status, None)))
}

/// Rotate a webhook's secret
///
/// For 24 hours, each message is signed with both the new and the previous secret.
#[utoipa::path(
    post, path = "/v1/webhooks/{name}/rotate", tag = "webhooks", operation_id = "rotateWebhook",
    params(schemas::WebhookPath),
    responses(
        (status = 200, description = "The new secret. It is returned only once.", body = RotateBody),
        (status = 404, description = "`not_found`: the webhook does not exist."),
    ),
)]
pub(crate) async fn rotate(api: web::Data<Api>, hooks: web::Data<Hooks>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let (secret, both_sign_until) = hooks.rotate(&input::webhook(&request)?).await.map_err(|error| problem(&api, error))?;
    Ok(HttpResponse::Ok().json(RotateBody { secret: NewSecret(secret), both_sign_until }))
}
