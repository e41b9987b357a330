//! `GET /v1/audit`: reads the audit log. The `audit` middleware writes it.

use actix_web::http::header::CACHE_CONTROL;
use actix_web::{HttpRequest, HttpResponse, web};
use serde::Serialize;
use utoipa::ToSchema;

use crate::http::middleware::audit::AUDIT_SHARD;
use crate::http::problem::Problem;
use crate::http::request::input::Query;
use crate::http::state::Api;
use crate::interfaces::ReadError;
use crate::ledger::audit::{AUDIT_ENTRIES_MAX, AuditEntry};
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};

/// A successful request that changed or exported something.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct AuditRecord {
    /// When the request was recorded.
    pub at: u64,
    /// The name of the API key, truncated to 64 bytes.
    pub key: String,
    /// The operation, such as `campaign.launch` or `user.erase`.
    pub action: String,
    /// A campaign ID, the name of a webhook, reader or node, a shard such as `shard 3`, or the word `user`.
    pub target: String,
    /// The `X-Request-Id` of the request. `redacted` if it contained the ID of the erased or exported user.
    pub request_id: String,
    /// The number of requests. Repeats of an export, an added list, an import or a request for links by one key on one
    /// campaign within an hour share the entry of the first request.
    pub count: u64,
}

impl From<AuditEntry> for AuditRecord {
    fn from(entry: AuditEntry) -> AuditRecord {
        let AuditEntry { at, key, action, target, request_id, repeats, .. } = entry;
        AuditRecord { at: at.0, key, action, target, request_id, count: repeats + 1 }
    }
}

/// The newest entries of the audit log.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct AuditLog {
    pub entries: Vec<AuditRecord>,
}

/// Read the audit log
///
/// Lists changes to campaigns, webhooks, readers and nodes, as well as erasures, exports and backup downloads. Only
/// successful requests are recorded, and the newest 10,000 entries are retained. Requires role `admin`.
#[utoipa::path(
    get, path = "/v1/audit", tag = "access", operation_id = "listAudit",
    params(("limit" = Option<u64>, Query, description = "Maximum number of entries. Defaults to 10,000.", minimum = 1, maximum = 10000)),
    responses((status = 200, description = "The entries, newest first.", body = AuditLog)),
)]
pub(crate) async fn list(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let limit = Query::read(&request, &["limit"])?.number("limit", 1..=AUDIT_ENTRIES_MAX as u64)?;
    let limit = limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(AUDIT_ENTRIES_MAX);
    let TargetingReply::Audit(entries) = api.read.targeting(AUDIT_SHARD, &TargetingQuery::Audit { limit }).await? else {
        return Err(ReadError.into());
    };
    let entries = entries.into_iter().map(AuditRecord::from).collect();
    Ok(HttpResponse::Ok().insert_header((CACHE_CONTROL, "no-store")).json(AuditLog { entries }))
}
