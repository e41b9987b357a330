//! `/v1/campaigns/{id}/users`: reads and changes the list of a `listed` audience.

use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::{StreamExt as _, TryStreamExt as _, future, stream};
use serde::Serialize;
use utoipa::ToSchema;

use super::{Size, read, to_problem};
use crate::http::api::bulk_writes::{self, WriteResult};
use crate::http::export::table::{self, Cell};
use crate::http::export::{self, Format, json, workbook};
use crate::http::middleware::audit;
use crate::http::problem::Problem;
use crate::http::request::input;
use crate::http::spec::openapi::{enums, schemas};
use crate::http::state::{Api, CallError};
use crate::ledger::campaign::{Audience, CampaignState};
use crate::ledger::model::ids::UserId;
use crate::ledger::model::reply::ListReply;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::model::version::Version;
use crate::ledger::reads::listed_users::ListedUser;
use crate::ledger::{Command, Reply};
use crate::protocol::api::campaign::{self, ListChange};
use crate::protocol::api::fields::BodyError;
use crate::protocol::code::Code;
use crate::services::campaigns::{CampaignError, Campaigns};
use crate::util::clock;

const LIST_FULL: &str = "the rest of the shard's ledger is reserved for deliveries, or the user is on too many lists; \
    hint: end or archive campaigns, or raise limits.ledger_bytes_per_shard";
const NOT_LISTED: &str = "cannot be added or removed because the campaign's `audience` is not \"listed\"; \
    hint: PUT the campaign with that audience";

/// A user on a campaign's list.
#[derive(Serialize, ToSchema)]
pub(crate) struct ListedLine<'a> {
    user: &'a str,
    /// The IDs that were merged into the user, who may have been added under one of them. Omitted if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    merged: Vec<&'a str>,
}

impl<'a> From<&'a ListedUser> for ListedLine<'a> {
    fn from(listed: &'a ListedUser) -> ListedLine<'a> {
        ListedLine { user: listed.user.as_str(), merged: listed.merged.iter().map(UserId::as_str).collect() }
    }
}

/// A campaign's list as CSV, with the single column `user`.
#[derive(ToSchema)]
#[schema(value_type = String)]
pub(crate) struct ListedTable(#[expect(dead_code, reason = "only used to generate the schema")] String);

/// Export a campaign's list
///
/// Returns one line for each user on the list, in no particular order. Users who are added, removed or merged during
/// the export may be missing or included.
#[utoipa::path(
    get, path = "/v1/campaigns/{id}/users", tag = "campaigns", operation_id = "campaignUsers",
    params(schemas::CampaignPath),
    responses(
        (status = 200, description = "The users, in the format selected by `Accept`.", content((ListedLine = "application/x-ndjson"), (ListedTable = "text/csv"), (schemas::Workbook = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"))),
        (status = 404, description = "`not_found`: the campaign does not exist."),
        (status = 409, description = "`campaign_ended`: the campaign was ended, archived or deleted, which frees its list."),
    ),
)]
pub(crate) async fn get(api: web::Data<Api>, campaigns: web::Data<Campaigns>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let permit = api.limits.feeds.enter()?;
    // This reads every shard, so the caller learns of an unavailable one before the first line.
    let view = campaigns.get(&input::campaign(&request)?).await.map_err(|error| to_problem(&api, error))?;
    if view.campaign.is_withdrawn() {
        return Err(Problem::new(Code::CampaignEnded, "the campaign was ended, archived or deleted, which frees its list"));
    }
    api.require(Version::BULK_READS).await?;
    let pages = campaigns.listed_users(&view.campaign).try_filter(|page| future::ready(!page.is_empty()));
    let format = Format::of(&request);
    let response = format.response("users");
    match format {
        Format::Ndjson => Ok(export::streamed(response, pages.map_ok(|page| json::lines(page.iter().map(ListedLine::from))), permit)),
        Format::Csv => {
            let header = table::encode([[Cell::text("user")]]);
            let rows = pages.map_ok(|page| table::encode(page.iter().map(|listed| [Cell::text(listed.user.as_str())])));
            Ok(export::streamed(response, stream::iter([Ok(header)]).chain(rows), permit))
        }
        Format::Workbook => {
            let rows = pages.map_ok(|page| page.into_iter().map(|listed| vec![workbook::Cell::text(listed.user.as_str())]));
            workbook::streamed(response, "Users", vec!["User".to_owned()], rows, permit).await
        }
    }
}

/// Results of adding or removing users, in request order.
#[derive(Clone, Debug, Serialize, ToSchema)]
#[schema(as = ListedAnswer)]
pub(crate) struct ListedBody {
    pub results: Vec<ListedResult>,
}

/// Result of adding or removing one user.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct ListedResult {
    /// `null` if the user ID is invalid.
    #[schema(value_type = Option<String>)]
    pub user: Option<UserId>,
    #[schema(schema_with = enums::listed_status)]
    pub status: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = enums::code_option)]
    pub code: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
    /// Seconds to wait before retrying. Present only if a retry can succeed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry_after: Option<u64>,
}

/// Add users to a campaign, or remove them
///
/// The campaign's audience must be `listed`. With `undo`, the users are removed, and a delivery that was never shown is
/// withdrawn. They can be added again. Send as many requests as needed. Idempotent.
#[utoipa::path(
    post, path = "/v1/campaigns/{id}/users", tag = "campaigns", operation_id = "listPeople",
    params(schemas::CampaignPath),
    request_body(content = schemas::CampaignUsers),
    responses(
        (status = 200, description = "One result per user, in order.", body = ListedBody),
        (status = 404, description = "`not_found`: the campaign does not exist."),
        (status = 409, description = "`campaign_ended`: the campaign has ended."),
    ),
)]
pub(crate) async fn change(
    api: web::Data<Api>,
    campaigns: web::Data<Campaigns>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let _permit = api.limits.batches.enter()?;
    let id = input::campaign(&request)?;
    let body = read(&api, &request, payload, Size::BulkPublish).await?;
    let ListChange { users, is_undo } = campaign::users(&body)?;
    let view = campaigns.get(&id).await.map_err(|error| to_problem(&api, error))?;
    if view.campaign.state(LedgerTime(clock::cluster_ms())) == CampaignState::Ended {
        return Err(to_problem(&api, CampaignError::Ended));
    }
    if view.campaign.spec().audience != Audience::Listed {
        return Err(BodyError::bad("users", NOT_LISTED).into());
    }
    if is_undo {
        api.require(Version::LIST_REMOVALS).await?;
        audit::set_action(&request, "campaign.remove_users");
    }

    let command = |user: UserId| match is_undo {
        true => Command::Unlist { user, campaign: id.clone() },
        false => Command::List { user, campaign: id.clone() },
    };
    let commands = users.iter().flatten().cloned().map(command).collect();
    let mut written = bulk_writes::write(&api, commands).await?.into_iter();
    let result = |user: Result<UserId, BodyError>| match user {
        Ok(user) => ListedResult::new(Some(user), status_of(&api, written.next().expect("each command has a result"), is_undo)),
        Err(error) => ListedResult::new(None, Err(error.into())),
    };
    Ok(HttpResponse::Ok().json(ListedBody { results: users.into_iter().map(result).collect() }))
}

fn status_of(api: &Api, written: WriteResult, is_undo: bool) -> Result<&'static str, Problem> {
    let reply = match written.map_err(|error| api.unavailable(error))? {
        Some(Reply::List(reply)) => reply,
        Some(_) => return Err(api.unavailable(CallError::Unknown)),
        None if is_undo => ListReply::NotListed,
        None => ListReply::Duplicate,
    };
    match reply {
        ListReply::Listed => Ok("listed"),
        ListReply::Duplicate => Ok("duplicate"),
        ListReply::Removed => Ok("removed"),
        ListReply::NotListed => Ok("unchanged"),
        ListReply::Unknown => Err(to_problem(api, CampaignError::NotFound)),
        ListReply::Ended | ListReply::NotByName => Err(to_problem(api, CampaignError::Ended)),
        ListReply::Full => Err(Problem::new(Code::BufferFull, LIST_FULL)),
    }
}

impl ListedResult {
    fn new(user: Option<UserId>, status: Result<&'static str, Problem>) -> ListedResult {
        match status {
            Ok(status) => ListedResult { user, status, code: None, detail: None, retry_after: None },
            Err(problem) => ListedResult {
                user,
                status: "error",
                code: Some(problem.code().name()),
                detail: Some(problem.detail().to_owned()),
                retry_after: problem.retry_after_seconds(),
            },
        }
    }
}
