//! `POST /v1/campaigns/{id}/finished`: imports completions from another tool.

use std::collections::{BTreeMap, BTreeSet};

use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::future::try_join_all;
use futures_util::{StreamExt as _, stream};
use serde::Serialize;
use utoipa::ToSchema;

use super::{Size, read, to_problem};
use crate::http::middleware::{audit, warnings};
use crate::http::problem::Problem;
use crate::http::request::input::{self, Run};
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::Api;
use crate::interfaces::ReadError;
use crate::ledger::campaign::CampaignState;
use crate::ledger::model::command::ImportChange;
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::model::reply::ImportReply;
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::{Command, Reply};
use crate::protocol::api::campaign::{self, FinishedRequest, FinishedUser};
use crate::protocol::api::fields::BodyError;
use crate::protocol::code::Code;
use crate::services::audiences;
use crate::services::campaigns::{CampaignError, Campaigns};
use crate::util::{clock, plural};

/// Limit on users that one request marks concurrently. Each occupies a slot in the queues of the user and the shard.
const IN_FLIGHT_MAX: usize = 512;
/// How far the caller's clock may be ahead.
const CLOCK_SKEW_MAX: Millis = Millis(1_000);
const LEDGER_FULL: &str = "the ledger of the user's shard is too full, and the rest is reserved for deliveries; \
    hint: archive ended campaigns, or raise limits.ledger_bytes_per_shard";

/// The results of marking users as finished.
#[derive(Serialize, ToSchema)]
pub(crate) struct FinishedAnswer {
    marked: usize,
    unchanged: usize,
    /// Number of marked users whose `at` replaced a later one. In a dry run, the number who have a later one.
    #[schema(required = false)]
    backdated: usize,
    /// Number of the request's users that are known from more than imports and lists. If none is, the IDs may be wrong.
    #[schema(required = false)]
    known: usize,
    /// The follow-ups that may select these users, because they count as having completed the campaign.
    #[schema(required = false, value_type = Vec<String>)]
    follow_ups: Vec<EngagementId>,
    /// One result per item, in request order. Empty in a dry run.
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
/// replaced, even by an earlier one, unless `keep_later` is set. Idempotent.
#[utoipa::path(
    post, path = "/v1/campaigns/{id}/finished", tag = "campaigns", operation_id = "markFinished",
    params(
        schemas::CampaignPath,
        ("dry_run" = Option<bool>, Query, description = "If `true`, marks no user, and only reports `backdated`, `known` and `follow_ups`."),
    ),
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
    let (id, run) = (input::campaign(&request)?, Run::read(&request)?);
    let body = read(&api, &request, payload, Size::BulkPublish).await?;
    let now = LedgerTime(clock::cluster_ms());
    let FinishedRequest { items, is_undo, keeps_later } = campaign::finished(&body, now.plus(CLOCK_SKEW_MAX))?;
    if campaigns.get(&id).await.map_err(|error| to_problem(&api, error))?.campaign.state(now) == CampaignState::Ended {
        return Err(to_problem(&api, CampaignError::Ended));
    }
    let times = if is_undo { BTreeMap::new() } else { latest_times(&items) };
    // A user without a time counts as finished now.
    let latest = items.iter().flatten().map(|item| times.get(&item.user).copied().unwrap_or(now)).max().unwrap_or(now);
    let follow_ups = if is_undo { Vec::new() } else { campaigns.follow_ups_of_import(&id, latest).await? };
    let mut warnings: Vec<String> = follow_ups.iter().map(|follow_up| Campaigns::import_warning(&id, follow_up)).collect();
    let known = count_known(&api, &items).await?;
    let mut answer = FinishedAnswer { marked: 0, unchanged: 0, backdated: 0, known, follow_ups, results: Vec::new(), warnings: Vec::new() };
    if run == Run::Dry {
        answer.backdated = count_later_imports(&api, &id, &times).await?;
        warnings::warn(&request, warnings);
        return Ok(HttpResponse::Ok().json(answer));
    }

    if !items.is_empty() {
        audit::set_action(&request, if is_undo { "campaign.unmark_finished" } else { "campaign.mark_finished" });
    }
    let change = |user: &UserId| match times.get(user).copied() {
        _ if is_undo => ImportChange::Undo,
        Some(at) if keeps_later == Some(true) => ImportChange::MarkUnlessLater(at),
        at => ImportChange::Mark(at),
    };
    let apply = async |item: Result<FinishedUser, BodyError>| match item {
        Err(error) => FinishedResult::new(None, &Err(error.into())),
        Ok(FinishedUser { user, at: Err(error) }) => FinishedResult::new(Some(user), &Err(error.into())),
        Ok(FinishedUser { user, at: Ok(_) }) => {
            FinishedResult::new(Some(user.clone()), &submit(&api, user.clone(), &id, change(&user)).await)
        }
    };
    answer.results = stream::iter(items).map(apply).buffered(IN_FLIGHT_MAX).collect().await;
    answer.marked = answer.results.iter().filter(|result| result.status == FinishedStatus::Marked).count();
    answer.unchanged = answer.results.iter().filter(|result| result.status == FinishedStatus::Unchanged).count();
    answer.backdated = answer.results.iter().filter(|result| result.is_backdated).count();
    if answer.backdated > 0 && keeps_later.is_none() {
        warnings.push(backdated_warning(answer.backdated));
    }
    warnings::warn(&request, warnings);
    Ok(HttpResponse::Ok().json(answer))
}

/// Counts the users whose imported time is later than the new one.
async fn count_later_imports(api: &Api, campaign: &EngagementId, times: &BTreeMap<UserId, LedgerTime>) -> Result<usize, ReadError> {
    let mut by_shard: BTreeMap<ShardId, Vec<UserId>> = BTreeMap::new();
    for user in times.keys() {
        by_shard.entry(api.read.shard_of(user)).or_default().push(user.clone());
    }
    let count_in = async |(shard, users): (ShardId, Vec<UserId>)| {
        // During an upgrade, the caller's `keep_later` still protects these times.
        if !api.rules(shard).await?.reports_import_times() {
            return Ok(0);
        }
        let query = TargetingQuery::ImportedAt { campaign: campaign.clone(), users: users.clone() };
        let TargetingReply::ImportedAt(stored) = api.read.targeting(shard, &query).await? else { return Err(ReadError) };
        Ok(users.iter().zip(stored).filter(|(user, stored)| stored.is_some_and(|stored| stored > times[*user])).count())
    };
    Ok(try_join_all(by_shard.into_iter().map(count_in)).await?.into_iter().sum())
}

async fn count_known(api: &Api, items: &[Result<FinishedUser, BodyError>]) -> Result<usize, Problem> {
    let ids: BTreeSet<String> = items.iter().flatten().map(|item| item.user.to_string()).collect();
    Ok(audiences::known_ids(api.read.as_ref(), &ids).await?.len())
}

fn backdated_warning(count: usize) -> String {
    let users = plural::count(count as u64, "user");
    format!(
        "`at` is earlier than the time that it replaced for {users}; hint: unless this is a correction, send the later times again, and set `keep_later`"
    )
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
