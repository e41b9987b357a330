//! The routes of webhooks. What a hook is and does is `hooks`'.

use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::config::Secret;
use crate::hooks::{HookError, HookStatus, Hooks, WebhookSpec};
use crate::ledger::model::ids::EngagementId;
use crate::ledger::outcomes::outcome::OutcomeKind;
use crate::protocol::api::fields::{BodyError, Fields, new_id};
use crate::protocol::code::Code;

use super::outcomes::{cursor, what_there_is};
use super::readers::refused;
use crate::http::problem::Problem;
use crate::http::request::{body, input};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;

const BATCH: i64 = 100;
const BATCH_MAX: i64 = 1_000;
/// Most campaigns of one hook.
const CAMPAIGNS_MAX: usize = 100;

/// A webhook, and how it is.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct WebhookAnswer {
    pub name: String,
    pub url: String,
    /// Those that are sent; empty: all.
    pub outcomes: Vec<String>,
    /// Only of these; empty: of all.
    pub campaigns: Vec<String>,
    pub batch: u16,
    /// `active`; `failing`, while what it sends is not taken; `ended`, since its receiver answered 410.
    pub state: &'static str,
    /// Behind what has arrived.
    pub cursor: String,
    /// Outcomes that it has not come to yet.
    pub behind: u64,
    /// Outcomes that have arrived.
    pub sent: u64,
    pub last_sent_at: Option<u64>,
    pub failing_since: Option<u64>,
    /// Failed ones since the last that went well.
    pub tries: u32,
    /// Of the last try.
    pub error: Option<String>,
    pub next_try_at: Option<u64>,
    /// Only in the answer to the call that made it: it signs what is sent, and is never shown again.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub secret: Option<NewSecret>,
}

/// A secret, for the one answer that tells it.
#[derive(Clone, Debug)]
pub struct NewSecret(Secret);

impl Serialize for NewSecret {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.0.expose())
    }
}

impl WebhookAnswer {
    fn new(standing: HookStatus, secret: Option<Secret>) -> WebhookAnswer {
        let HookStatus { name, hook, behind } = standing;
        let state = match (hook.is_ended, &hook.failure) {
            (true, _) => "ended",
            (false, Some(_)) => "failing",
            (false, None) => "active",
        };
        let failure = hook.failure.as_ref();
        WebhookAnswer {
            name,
            url: hook.url,
            outcomes: hook.outcomes,
            campaigns: hook.campaigns.iter().map(ToString::to_string).collect(),
            batch: hook.batch,
            state,
            cursor: hook.cursor,
            behind,
            sent: hook.sent,
            last_sent_at: hook.last_sent_at,
            failing_since: failure.map(|failure| failure.since),
            tries: failure.map_or(0, |failure| failure.tries),
            error: failure.map(|failure| failure.error.clone()),
            next_try_at: failure.filter(|_| !hook.is_ended).map(|failure| failure.next_try_at),
            secret: secret.map(NewSecret),
        }
    }
}

/// All webhooks.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct WebhooksAnswer {
    pub webhooks: Vec<WebhookAnswer>,
}

/// What came of a test.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct TestAnswer {
    pub delivered: bool,
    /// Of the answer, if there was one.
    pub status: Option<u16>,
    pub error: Option<String>,
    pub took_ms: u64,
}

/// A new secret.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct RotateAnswer {
    #[schema(value_type = String)]
    pub secret: NewSecret,
    /// Until then the one before signs too.
    pub both_sign_until: u64,
}

fn problem(api: &Api, error: HookError) -> Problem {
    match error {
        HookError::NotFound => Problem::new(Code::NotFound, error.to_string()),
        HookError::Bad { field, .. } => Problem::new(Code::BadRequest, error.to_string()).field(field),
        HookError::Note(error) => refused(api, error),
        HookError::Feed(error) => error.into(),
    }
}

/// Lists the webhooks.
#[utoipa::path(
    get, path = "/v1/webhooks", tag = "webhooks", operation_id = "listWebhooks",
    responses((status = 200, description = "By name.", body = WebhooksAnswer)),
)]
pub async fn list(api: web::Data<Api>, hooks: web::Data<Hooks>) -> Result<HttpResponse, Problem> {
    let all = hooks.all().await.map_err(|error| problem(&api, error))?;
    let webhooks = all.into_iter().map(|standing| WebhookAnswer::new(standing, None)).collect();
    Ok(HttpResponse::Ok().json(WebhooksAnswer { webhooks }))
}

/// Shows a webhook.
#[utoipa::path(
    get, path = "/v1/webhooks/{name}", tag = "webhooks", operation_id = "getWebhook",
    params(schemas::WebhookPath),
    responses(
        (status = 200, description = "How it is.", body = WebhookAnswer),
        (status = 404, description = "`not_found`: there is no webhook of that name."),
    ),
)]
pub async fn get(api: web::Data<Api>, hooks: web::Data<Hooks>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let standing = hooks.get(&input::webhook(&request)?).await.map_err(|error| problem(&api, error))?;
    Ok(HttpResponse::Ok().json(WebhookAnswer::new(standing, None)))
}

/// Makes a webhook, or changes one.
///
/// It is sent what happens from its making on, as Standard Webhooks say. The answer to the call that made it has its secret, which is never shown again.
#[utoipa::path(
    put, path = "/v1/webhooks/{name}", tag = "webhooks", operation_id = "putWebhook",
    params(schemas::WebhookPath),
    request_body(content = schemas::Webhook),
    responses(
        (status = 200, description = "It is committed.", body = WebhookAnswer),
        (status = 409, description = "`too_many`: there are as many readers and webhooks as may be."),
    ),
)]
pub async fn put(
    api: web::Data<Api>,
    hooks: web::Data<Hooks>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let name = input::webhook(&request)?;
    let wanted = wanted(&read(&api, &request, payload).await?)?;
    let (standing, secret) = hooks.put(&name, wanted).await.map_err(|error| problem(&api, error))?;
    Ok(HttpResponse::Ok().json(WebhookAnswer::new(standing, secret)))
}

async fn read(api: &Api, request: &HttpRequest, payload: web::Payload) -> Result<bytes::Bytes, Problem> {
    let bounds = &api.limits.bounds;
    body::read_json(request, payload, body::Bound { max_bytes: bounds.body_max_bytes, timeout: bounds.body_timeout }).await
}

/// The fields of a webhook.
pub(crate) const FIELDS: &[&str] = &["url", "outcomes", "campaigns", "batch", "secret"];

fn wanted(body: &[u8]) -> Result<WebhookSpec, BodyError> {
    let fields = Fields::read(body, FIELDS)?;
    let what = |text: &str| OutcomeKind::ALL.iter().find(|what| what.as_str() == text).copied().ok_or_else(|| what_there_is(text));
    let batch = fields.integer("batch", 1..=BATCH_MAX)?.unwrap_or(BATCH);
    Ok(WebhookSpec {
        url: fields.text("url")?.ok_or_else(|| BodyError::bad("url", "is needed"))?.trim().to_owned(),
        outcomes: words(&fields, "outcomes", OutcomeKind::ALL.len(), what)?,
        campaigns: words(&fields, "campaigns", CAMPAIGNS_MAX, |text| new_id(text, EngagementId::parse))?,
        batch: u16::try_from(batch).expect("BATCH_MAX fits"),
        secret: fields.text("secret")?.map(Secret::new),
    })
}

fn words<T>(fields: &Fields<'_>, name: &str, max_count: usize, parse: impl Fn(&str) -> Result<T, String>) -> Result<Vec<T>, BodyError> {
    let list = fields.list(name, max_count)?.unwrap_or_default();
    let word =
        |value: &&serde_json::value::RawValue| serde_json::from_str::<String>(value.get()).map_err(|_| "must hold strings".to_owned());
    list.iter().map(|value| word(value).and_then(|text| parse(&text)).map_err(|must| BodyError::bad(name, must))).collect()
}

/// Ends a webhook.
#[utoipa::path(
    delete, path = "/v1/webhooks/{name}", tag = "webhooks", operation_id = "deleteWebhook",
    params(schemas::WebhookPath),
    responses(
        (status = 204, description = "Nothing is sent any more."),
        (status = 404, description = "`not_found`: there is no webhook of that name."),
    ),
)]
pub async fn delete(api: web::Data<Api>, hooks: web::Data<Hooks>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    hooks.end(&input::webhook(&request)?).await.map_err(|error| problem(&api, error))?;
    Ok(HttpResponse::NoContent().finish())
}

/// Sends a message of type `test`, at once and once.
#[utoipa::path(
    post, path = "/v1/webhooks/{name}/test", tag = "webhooks", operation_id = "testWebhook",
    params(schemas::WebhookPath),
    responses(
        (status = 200, description = "What came of it.", body = TestAnswer),
        (status = 404, description = "`not_found`: there is no webhook of that name."),
    ),
)]
pub async fn test(api: web::Data<Api>, hooks: web::Data<Hooks>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let tried = hooks.test(&input::webhook(&request)?).await.map_err(|error| problem(&api, error))?;
    let took_ms = u64::try_from(tried.took.as_millis()).unwrap_or(u64::MAX);
    Ok(HttpResponse::Ok().json(TestAnswer { delivered: tried.error.is_none(), status: tried.status, error: tried.error, took_ms }))
}

/// Sends again what came after a cursor.
#[utoipa::path(
    post, path = "/v1/webhooks/{name}/replay", tag = "webhooks", operation_id = "replayWebhook",
    params(schemas::WebhookPath),
    request_body(content = schemas::ReplayFrom),
    responses(
        (status = 200, description = "It begins again there.", body = WebhookAnswer),
        (status = 404, description = "`not_found`: there is no webhook of that name."),
        (status = 410, description = "`cursor_expired`: outcomes after this cursor are no longer kept."),
    ),
)]
pub async fn replay(
    api: web::Data<Api>,
    hooks: web::Data<Hooks>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let name = input::webhook(&request)?;
    let body = read(&api, &request, payload).await?;
    let fields = Fields::read(&body, &["after"])?;
    let text = fields.text("after")?.ok_or_else(|| BodyError::bad("after", "is needed"))?;
    let after = cursor(&text).map_err(|problem| problem.field("after"))?;
    let standing = hooks.replay(&name, &after).await.map_err(|error| problem(&api, error))?;
    Ok(HttpResponse::Ok().json(WebhookAnswer::new(standing, None)))
}

/// Gives a webhook a new secret.
///
/// The one before signs too, for 24 hours: each message has two signatures then.
#[utoipa::path(
    post, path = "/v1/webhooks/{name}/rotate", tag = "webhooks", operation_id = "rotateWebhook",
    params(schemas::WebhookPath),
    responses(
        (status = 200, description = "The new secret, which is never shown again.", body = RotateAnswer),
        (status = 404, description = "`not_found`: there is no webhook of that name."),
    ),
)]
pub async fn rotate(api: web::Data<Api>, hooks: web::Data<Hooks>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let (secret, both_sign_until) = hooks.rotate(&input::webhook(&request)?).await.map_err(|error| problem(&api, error))?;
    Ok(HttpResponse::Ok().json(RotateAnswer { secret: NewSecret(secret), both_sign_until }))
}
