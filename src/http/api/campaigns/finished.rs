//! `POST /v1/campaigns/{id}/finished`: imports completions from another tool.

use std::collections::{BTreeMap, BTreeSet};

use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::{StreamExt as _, stream};
use serde::Serialize;
use utoipa::ToSchema;

use super::{IN_FLIGHT_MAX, Size, read, to_problem};
use crate::http::middleware::{audit, warnings};
use crate::http::problem::Problem;
use crate::http::request::input;
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::Api;
use crate::ledger::campaign::CampaignState;
use crate::ledger::model::command::ImportChange;
use crate::ledger::model::ids::{EngagementId, UserId};
use crate::ledger::model::reply::ImportReply;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::{Command, Reply};
use crate::protocol::api::campaign::{self, FinishedUser};
use crate::protocol::api::fields::BodyError;
use crate::protocol::code::Code;
use crate::services::audiences;
use crate::services::campaigns::{CampaignError, Campaigns};
use crate::util::clock;

/// How far the caller's clock may be ahead.
const CLOCK_SKEW_MAX: Millis = Millis(1_000);
const LEDGER_FULL: &str = "the ledger of the user's shard is too full, and the rest is reserved for deliveries; \
    hint: archive ended campaigns, or raise limits.ledger_bytes_per_shard";

/// The results of marking users as finished.
#[derive(Serialize, ToSchema)]
pub(crate) struct FinishedAnswer {
    marked: usize,
    unchanged: usize,
    /// Number of marked users whose `at` replaced a later one. A warning reports them too.
    #[schema(required = false)]
    backdated: usize,
    /// Number of the request's users that are known from more than imports and lists. If none is, the IDs may be wrong.
    #[schema(required = false)]
    known: usize,
    /// One result per item, in request order.
    results: Vec<FinishedResult>,
    // The last field, so that the middleware can fill it in.
    warnings: Vec<String>,
}

/// The result for one user.
#[derive(Serialize, ToSchema)]
struct FinishedResult {
    /// `null` if the item has no valid user ID.
    #[schema(value_type = Option<String>)]
    user: Option<UserId>,
    status: FinishedStatus,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::code_option)]
    code: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<String>,
    /// Seconds to wait before retrying. Present only if a retry can succeed.
    #[serde(skip_serializing_if = "Option::is_none")]
    retry_after: Option<u64>,
    #[serde(skip)]
    is_backdated: bool,
}

/// `marked` if the import was stored, or removed by `undo`. `unchanged` if that was already done, or if the user has
/// seen the campaign here.
#[derive(Clone, Copy, PartialEq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum FinishedStatus {
    Marked,
    Unchanged,
    Error,
}

/// Mark users as finished
///
/// Each user counts as having completed the campaign in another tool, so it is not shown before its `window` has passed.
/// That creates no response and fills no quota. A delivery that was never shown is withdrawn. It works for any audience
/// and for a draft. If a request names a user twice, the later time counts. A time from an earlier request is
/// replaced, even by an earlier one. Idempotent.
#[utoipa::path(
    post, path = "/v1/campaigns/{id}/finished", tag = "campaigns", operation_id = "markFinished",
    params(schemas::CampaignPath),
    request_body(content = schemas::CampaignFinished, example = json!({"users": ["ann", {"user": "bob", "at": 1_790_812_800_000_u64}]})),
    responses(
        (status = 200, description = "The results. Warnings name the follow-ups that may select these users, also if `users` is empty. Such a request is not audited.", body = FinishedAnswer),
        (status = 404, description = "`not_found`: the campaign does not exist."),
        (status = 409, description = "`campaign_ended`: the campaign has ended."),
    ),
)]
pub(crate) async fn mark(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let _permit = api.limits.batches.enter()?;
    let id = input::campaign(&request)?;
    let body = read(&api, &request, payload, Size::BulkPublish).await?;
    let now = LedgerTime(clock::cluster_ms());
    let (items, is_undo) = campaign::finished(&body, now.plus(CLOCK_SKEW_MAX))?;
    if campaigns.get(&id).await.map_err(|error| to_problem(&api, error))?.campaign.state(now) == CampaignState::Ended {
        return Err(to_problem(&api, CampaignError::Ended));
    }
    if !items.is_empty() {
        audit::set_action(&request, if is_undo { "campaign.unmark_finished" } else { "campaign.mark_finished" });
    }
    let mut warnings = if is_undo { Vec::new() } else { campaigns.import_warnings(&id).await? };
    let known = count_known(&api, &items).await?;
    let times = latest_times(&items);
    let apply = async |item: Result<FinishedUser, BodyError>| match item {
        Err(error) => FinishedResult::new(None, &Err(error.into())),
        Ok(FinishedUser { user, at: Err(error) }) => FinishedResult::new(Some(user), &Err(error.into())),
        Ok(FinishedUser { user, at: Ok(_) }) => {
            let change = if is_undo { ImportChange::Undo } else { ImportChange::Mark(times.get(&user).copied()) };
            FinishedResult::new(Some(user.clone()), &submit(&api, user, &id, change).await)
        }
    };
    let results: Vec<FinishedResult> = stream::iter(items).map(apply).buffered(IN_FLIGHT_MAX).collect().await;
    let count = |status| results.iter().filter(|result| result.status == status).count();
    let marked = count(FinishedStatus::Marked);
    let unchanged = count(FinishedStatus::Unchanged);
    let backdated = results.iter().filter(|result| result.is_backdated).count();
    if backdated > 0 {
        warnings.push(backdated_warning(backdated));
    }
    warnings::warn(&request, warnings);
    Ok(HttpResponse::Ok().json(FinishedAnswer { marked, unchanged, backdated, known, results, warnings: Vec::new() }))
}

async fn count_known(api: &Api, items: &[Result<FinishedUser, BodyError>]) -> Result<usize, Problem> {
    let ids: BTreeSet<String> = items.iter().flatten().map(|item| item.user.to_string()).collect();
    Ok(audiences::known_ids(api.read.as_ref(), &ids).await?.len())
}

/// The CLI and the console recognise this warning by its first word, and replace it with one for all their batches.
fn backdated_warning(count: usize) -> String {
    let users = if count == 1 { "1 user".to_owned() } else { format!("{count} users") };
    format!("`at` is earlier than the time that it replaced for {users}; hint: unless this is a correction, send the later times again")
}

/// Returns the latest time of each user who has one. An export of responses has a row for each.
fn latest_times(items: &[Result<FinishedUser, BodyError>]) -> BTreeMap<UserId, LedgerTime> {
    let mut times = BTreeMap::new();
    for item in items {
        if let Ok(FinishedUser { user, at: Ok(Some(at)) }) = item {
            times.entry(user.clone()).and_modify(|latest: &mut LedgerTime| *latest = (*latest).max(*at)).or_insert(*at);
        }
    }
    times
}

async fn submit(api: &Api, user: UserId, campaign: &EngagementId, change: ImportChange) -> Result<Effect, Problem> {
    match api.call(Command::Import { user, campaign: campaign.clone(), change }).await?.reply {
        Reply::Import(ImportReply::Changed) => Ok(Effect::Changed),
        Reply::Import(ImportReply::Backdated) => Ok(Effect::Backdated),
        Reply::Import(ImportReply::Unchanged) => Ok(Effect::Unchanged),
        Reply::Import(ImportReply::Unknown) => Err(to_problem(api, CampaignError::NotFound)),
        Reply::Import(ImportReply::Ended) => Err(to_problem(api, CampaignError::Ended)),
        Reply::Import(ImportReply::Full) => Err(Problem::new(Code::BufferFull, LEDGER_FULL)),
        _ => Err(Problem::new(Code::Internal, "unexpected ledger reply to an import")),
    }
}

/// The effect of an accepted item on the user's import.
enum Effect {
    Changed,
    /// Changed to an earlier time.
    Backdated,
    Unchanged,
}

impl FinishedResult {
    fn new(user: Option<UserId>, result: &Result<Effect, Problem>) -> FinishedResult {
        let problem = result.as_ref().err();
        FinishedResult {
            user,
            code: problem.map(|problem| problem.code().name()),
            detail: problem.map(|problem| problem.detail().to_owned()),
            retry_after: problem.and_then(Problem::retry_after_seconds),
            is_backdated: matches!(result, Ok(Effect::Backdated)),
            status: match result {
                Ok(Effect::Changed | Effect::Backdated) => FinishedStatus::Marked,
                Ok(Effect::Unchanged) => FinishedStatus::Unchanged,
                Err(_) => FinishedStatus::Error,
            },
        }
    }
}
