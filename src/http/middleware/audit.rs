//! Records successful administrative requests in the audit log. The route table lists the audited routes.
//!
//! An entry is committed after the handler has succeeded and before the response is sent. A failed commit does not fail
//! the request, because the change has already been applied.

use std::sync::Arc;

use actix_web::body::{BoxBody, MessageBody};
use actix_web::dev::{ServiceRequest, ServiceResponse};
use actix_web::middleware::Next;
use actix_web::{Error, HttpMessage as _, HttpRequest, web};
use rand::RngExt as _;
use tracing::{info, warn};

use super::auth::Caller;
use super::exchange::Exchange;
use super::{request_id, warnings};
use crate::http::state::Api;
use crate::ledger::Command;
use crate::ledger::audit::AuditEntry;
use crate::ledger::model::ids::ShardId;
use crate::protocol::percent;
use crate::runtime;
use crate::util::rng::rng;

/// The shard that stores the audit log.
pub(crate) const AUDIT_SHARD: ShardId = ShardId(0);
pub(crate) const KEY_MAX_BYTES: usize = 64;
const TARGET_MAX_BYTES: usize = 128;
/// Replaces a request ID that contains a user ID.
const REDACTED: &str = "redacted";

/// How a route is audited.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AuditRule {
    pub action: Action,
    pub target: Target,
}

/// The default action of a route, and the requests to which it applies.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Action {
    Always(&'static str),
    UnlessDryRun(&'static str),
    /// The first page of a read with `limit` is a preview, not an export, unless the handler calls [`set_action`].
    UnlessLimited(&'static str),
    /// The request is recorded only if the handler calls [`set_action`].
    SetByHandler,
}

/// The source of an entry's target.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Target {
    /// The route's path parameter.
    Path,
    /// The word `user`. User IDs are never stored, so an erasure does not have to rewrite the log.
    User,
    /// The `shard` query parameter.
    Shard,
    /// The value that the handler passed to [`set_target`].
    SetByHandler,
}

/// The action chosen by the handler, stored in the request extensions.
struct HandlerAction(&'static str);

/// Replaces the default action of an audited route.
pub(crate) fn set_action(request: &HttpRequest, action: &'static str) {
    request.extensions_mut().insert(HandlerAction(action));
}

struct HandlerTarget(String);

/// Sets the target of a route whose path does not name it.
pub(crate) fn set_target(request: &HttpRequest, target: &str) {
    request.extensions_mut().insert(HandlerTarget(truncate(target, TARGET_MAX_BYTES)));
}

/// Middleware that records a request if its response is a 2xx. `pattern` is the path in the route table.
pub(crate) async fn record_success<B: MessageBody + 'static>(
    pattern: &'static str,
    rule: AuditRule,
    request: ServiceRequest,
    next: Next<B>,
) -> Result<ServiceResponse<BoxBody>, Error> {
    let response = next.call(request).await?.map_into_boxed_body();
    if response.status().is_success()
        && let Some(api) = response.request().app_data::<web::Data<Api>>()
    {
        record(api, response.request(), pattern, rule).await;
    }
    Ok(response)
}

async fn record(api: &Api, request: &HttpRequest, pattern: &str, rule: AuditRule) {
    let Some(entry) = build_entry(request, pattern, rule) else { return };
    let (action, request_id) = (entry.action.clone(), entry.request_id.clone());
    info!(key = entry.key, action, subject = entry.target, request_id, "audited request");
    let users = Arc::clone(&api.users);
    // A separate task finishes the commit even if the caller disconnects.
    let commit = runtime::spawn_here(async move {
        let result = users.call_shard(AUDIT_SHARD, Command::Audit(Box::new(entry))).await.map(drop);
        if let Err(error) = &result {
            warn!(action, request_id, %error, "cannot commit an audit entry");
        }
        result
    });
    if !matches!(commit.await, Ok(Ok(()))) {
        warnings::warn_in_header(request, "the request succeeded but may be missing from the audit log".to_owned());
    }
}

fn build_entry(request: &HttpRequest, pattern: &str, rule: AuditRule) -> Option<AuditEntry> {
    let action = action_of(request, rule.action)?;
    let key = request.extensions().get::<Caller>().map(|caller| truncate(&caller.name, KEY_MAX_BYTES))?;
    let mut request_id = request.extensions().get::<Exchange>().map(|exchange| exchange.id.to_string()).unwrap_or_default();
    let segment = |is_wanted: fn(&str) -> bool| {
        let (_, encoded) = pattern.split('/').zip(request.uri().path().split('/')).find(|(part, _)| is_wanted(part))?;
        Some((encoded, percent::decoded(encoded).map_or_else(|| encoded.to_owned(), |bytes| String::from_utf8_lossy(&bytes).into_owned())))
    };
    let is_from_caller = request.headers().get(request_id::HEADER).is_some_and(|sent| sent.as_bytes() == request_id.as_bytes());
    if let Some((encoded, decoded)) = segment(|part| part == "{user}").filter(|_| is_from_caller)
        && (mentions(&request_id, encoded) || mentions(&request_id, &decoded))
    {
        request_id = REDACTED.to_owned();
    }
    let target = match rule.target {
        Target::Path => segment(|part| part.starts_with('{')).map_or_else(String::new, |(_, decoded)| truncate(&decoded, TARGET_MAX_BYTES)),
        Target::SetByHandler => request.extensions().get::<HandlerTarget>().map(|target| target.0.clone()).unwrap_or_default(),
        Target::User => "user".to_owned(),
        Target::Shard => {
            let shard = parameter(request, "shard").and_then(|shard| shard.parse::<u16>().ok());
            shard.map_or_else(|| "shard".to_owned(), |shard| format!("shard {shard}"))
        }
    };
    Some(AuditEntry { id: rng().random(), key, action: action.to_owned(), target, request_id, ..AuditEntry::default() })
}

/// Returns the action to record, or `None` if this request is not audited.
fn action_of(request: &HttpRequest, default: Action) -> Option<&'static str> {
    let default = match default {
        Action::UnlessDryRun(_) if parameter(request, "dry_run").as_deref() == Some("true") => return None,
        Action::UnlessLimited(_) if parameter(request, "limit").is_some() && parameter(request, "after").is_none() => None,
        Action::Always(action) | Action::UnlessDryRun(action) | Action::UnlessLimited(action) => Some(action),
        Action::SetByHandler => None,
    };
    let chosen = request.extensions().get::<HandlerAction>().map(|chosen| chosen.0);
    chosen.or(default)
}

/// Returns a query parameter. `input::Query` is not used, because it would replace the route's known parameters.
fn parameter(request: &HttpRequest, name: &str) -> Option<String> {
    let pairs = web::Query::<Vec<(String, String)>>::from_query(request.query_string()).ok()?.into_inner();
    pairs.into_iter().find(|(key, _)| key == name).map(|(_, value)| value)
}

fn mentions(request_id: &str, user: &str) -> bool {
    request_id.to_ascii_lowercase().contains(&user.to_ascii_lowercase())
}

fn truncate(text: &str, max_bytes: usize) -> String {
    let end = (0..=max_bytes.min(text.len())).rev().find(|end| text.is_char_boundary(*end)).unwrap_or(0);
    text[..end].to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Role;
    use actix_web::test::TestRequest;

    fn request(uri: &str, key: &str) -> HttpRequest {
        let request = TestRequest::with_uri(uri).to_http_request();
        request.extensions_mut().insert(Caller { name: key.to_owned(), role: Role::Admin, key_index: 0 });
        request
    }

    #[test]
    fn entry_has_decoded_target_and_truncated_key() {
        let rule = AuditRule { action: Action::Always("campaign.update"), target: Target::Path };
        let request = request("/v1/campaigns/a%2Fb%20c", &"€".repeat(30));
        set_action(&request, "campaign.pause");
        let entry = build_entry(&request, "/v1/campaigns/{id}", rule).unwrap();
        assert_eq!((entry.action.as_str(), entry.target.as_str(), entry.key), ("campaign.pause", "a/b c", "€".repeat(21)));
    }

    #[test]
    fn parameters_exempt_only_routes_that_use_them() {
        let action = |query: &str, default| action_of(&request(&format!("/?{query}"), "ops"), default);
        assert_eq!(action("dry_run=true", Action::UnlessDryRun("node.drain")), None);
        assert_eq!(action("dry_run=false", Action::UnlessDryRun("node.drain")), Some("node.drain"));
        assert_eq!(action("limit=5", Action::UnlessLimited("campaign.export")), None);
        assert_eq!(action("limit=5&after=1-2", Action::UnlessLimited("campaign.export")), Some("campaign.export"));
        assert_eq!(action("limit=5&dry_run=true", Action::Always("user.export")), Some("user.export"));
        assert_eq!(action("", Action::SetByHandler), None);
    }
}
