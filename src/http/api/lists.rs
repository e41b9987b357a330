//! Routes that read a list of users, and check it against the known users. They store nothing.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use actix_web::http::header::{CACHE_CONTROL, ContentType};
use actix_web::{HttpRequest, HttpResponse, web};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::http::middleware::limits::Permit;
use crate::http::problem::Problem;
use crate::http::request::body::{self, BodyLimits};
use crate::http::request::input::{self, Query};
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;
use crate::interfaces::{Read, ReadError};
use crate::lists::known::{self, KnownUsers, LOOKUP_IDS_MAX};
use crate::lists::{self, Answers, List, ListError, Purpose, Question, Rejection, SizeLimits, Topic};
use crate::protocol::api::fields::{BodyError, Fields};
use crate::protocol::code::Code;
use crate::services::audiences;
use crate::util::{blocking, clock};

const FILE_MAX_BYTES: usize = 20_000_000;
const SIZE_LIMITS: SizeLimits = SizeLimits { rows_max: 2_000_000, cells_max: 5_000_000 };
/// Enough for the longest IDs, even if every character is escaped.
const KNOWN_MAX_BYTES: usize = 8 * 1024 * 1024;
const PREVIEW_ROWS: usize = 4;

const PARAMETERS: &[&str] = &["purpose", "encoding", "column", "unclear_rows", "where", "date_column", "date_order"];
const TOPICS: [(&str, Topic); 6] = [
    ("encoding", Topic::Encoding),
    ("column", Topic::Column),
    ("unclear_rows", Topic::UnclearRows),
    ("where", Topic::Where),
    ("date_column", Topic::DateColumn),
    ("date_order", Topic::DateOrder),
];

/// Either a question or the list.
#[derive(Serialize, ToSchema)]
pub(crate) struct ListReading<'a> {
    /// Send the file again, with the answer in the parameter that `topic` names.
    #[serde(skip_serializing_if = "Option::is_none")]
    question: Option<&'a Question>,
    #[serde(skip_serializing_if = "Option::is_none")]
    list: Option<UserList<'a>>,
}

/// The users in a file.
#[derive(Serialize, ToSchema)]
struct UserList<'a> {
    /// The distinct IDs, in the order of the file.
    users: Vec<&'a str>,
    /// For `finished`, when each of `users` finished, in milliseconds since the Unix epoch. Empty without dates.
    times: Vec<u64>,
    /// The cells of the first users' rows. For `merge`, those of all `users`. Empty cells at the end are missing.
    rows: Vec<Vec<&'a str>>,
    /// The name of each column.
    columns: &'a [String],
    /// The index of the IDs in `columns`, from 0.
    id_column: usize,
    delimiter: String,
    known: KnownUsers,
    /// The rows without a valid date.
    rejected: &'a [Rejection],
    /// Describes what was read and what was left out.
    notes: &'a [String],
    /// The questions that the reader has answered itself. A parameter can change each answer.
    assumptions: &'a [Question],
}

/// Read a list of users
///
/// Reads a file as `engage campaign add`, `links` and `finished` do: one ID per line, or a table as CSV. The file can
/// have 20 MB, 2,000,000 rows and 5,000,000 cells. If it could mean several things, the response has a question instead
/// of the list. Nothing is stored or logged.
#[utoipa::path(
    post, path = "/v1/lists/read", tag = "campaigns", operation_id = "readList",
    params(
        ("purpose" = Option<String>, Query, description = "`ids`, the default, reads only the IDs. `merge` reads all cells. `finished` reads who finished, and when.", pattern = "^(ids|merge|finished)$"),
        ("encoding" = Option<String>, Query, description = "The encoding of a file without a byte order mark, such as `windows-1252`. Defaults to UTF-8."),
        ("column" = Option<String>, Query, description = "The column of the IDs: a header, a number from 1, or `all`."),
        ("unclear_rows" = Option<String>, Query, description = "`skip` or `keep` the rows that may not be users.", pattern = "^(skip|keep)$"),
        ("where" = Option<String>, Query, description = "One `COLUMN=VALUE` per line. A row is used if it has one of the values in each of these columns. `*` is any value."),
        ("date_column" = Option<String>, Query, description = "The column of the finish dates: a header, a number from 1, or `none`."),
        ("date_order" = Option<String>, Query, description = "`day-first` or `month-first`.", pattern = "^(day-first|month-first)$"),
    ),
    request_body(content = inline(schemas::Octets), description = "The bytes of the file. Any content type is accepted.", content_type = "application/octet-stream", example = json!("user_id,plan\nann,pro\nbob,free\n")),
    responses((status = 200, description = "The list, or a question about it.", body = ListReading)),
)]
pub(crate) async fn read(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let permit = Arc::new(api.limits.lists.enter()?);
    let query = Query::read(&request, PARAMETERS)?;
    let (purpose, answers) = (purpose(&query)?, answers(&query)?);
    let file =
        body::read_bytes(&request, payload, BodyLimits { max_bytes: FILE_MAX_BYTES, timeout: api.limits.bounds.body_timeout }).await?;
    let reading = read_and_check(Arc::clone(&api.read), file, purpose, answers, permit);
    let json = api.background.run(reading).await.map_err(|_| interrupted())??;
    Ok(HttpResponse::Ok().content_type(ContentType::json()).insert_header((CACHE_CONTROL, "no-store")).body(json))
}

fn purpose(query: &Query) -> Result<Purpose, Problem> {
    match query.text("purpose") {
        None | Some("ids") => Ok(Purpose::Ids),
        Some("merge") => Ok(Purpose::Merge),
        Some("finished") => Ok(Purpose::Finished { now_ms: clock::cluster_ms() }),
        Some(_) => Err(input::bad("purpose", "must be ids, merge or finished")),
    }
}

fn answers(query: &Query) -> Result<Answers, Problem> {
    let mut answers = Answers::default();
    for (name, topic) in TOPICS {
        for answer in query.text(name).unwrap_or_default().lines() {
            answers.add(topic, answer).map_err(|must| input::bad(name, &must))?;
        }
    }
    Ok(answers)
}

/// Returns the response's JSON. Blocking work goes on if the caller disconnects, so that work holds the permit too.
async fn read_and_check(
    read: Arc<dyn Read>,
    file: Bytes,
    purpose: Purpose,
    answers: Answers,
    permit: Arc<Permit>,
) -> Result<Vec<u8>, Problem> {
    let is_column_chosen = answers.column.is_some();
    let list = match run_blocking(&permit, move || lists::read(&file, purpose, &answers, SIZE_LIMITS)).await? {
        Ok(list) => list,
        Err(ListError::Unclear(question)) => return to_json(&ListReading { question: Some(&question), list: None }),
        Err(ListError::Invalid(cause)) => return Err(Problem::new(Code::BadRequest, cause)),
    };
    let look_up = move |ids| known_among(Arc::clone(&read), ids);
    if !is_column_chosen && let Some(question) = known::doubt_column(&list, &look_up).await? {
        return to_json(&ListReading { question: Some(&question), list: None });
    }
    let ids: Vec<&str> = list.users().map(|user| user.id).collect();
    let known = known::count(&ids, &look_up).await?;
    run_blocking(&permit, move || to_json(&ListReading { question: None, list: Some(UserList::new(&list, purpose, known)) })).await?
}

async fn run_blocking<T: Send + 'static>(permit: &Arc<Permit>, work: impl FnOnce() -> T + Send + 'static) -> Result<T, Problem> {
    let permit = Arc::clone(permit);
    let with_permit = move || {
        let _permit = permit;
        work()
    };
    blocking::run(with_permit).await.map_err(|_| interrupted())
}

fn interrupted() -> Problem {
    Problem::new(Code::Internal, "the list could not be read")
}

fn to_json(reading: &ListReading<'_>) -> Result<Vec<u8>, Problem> {
    serde_json::to_vec(reading).map_err(|error| Problem::new(Code::Internal, format!("cannot encode the list: {error}")))
}

impl<'a> UserList<'a> {
    fn new(list: &'a List, purpose: Purpose, known: KnownUsers) -> UserList<'a> {
        let row_count = if purpose == Purpose::Merge { usize::MAX } else { PREVIEW_ROWS };
        UserList {
            users: list.users().map(|user| user.id).collect(),
            times: list.users().filter_map(|user| user.at).collect(),
            rows: list.users().take(row_count).map(|user| user.cells().collect()).collect(),
            columns: &list.table.names,
            id_column: list.table.id_column,
            delimiter: list.table.delimiter.to_string(),
            known,
            rejected: &list.rejected,
            notes: &list.report.notes,
            assumptions: &list.report.assumptions,
        }
    }
}

async fn known_among(read: Arc<dyn Read>, ids: BTreeSet<String>) -> Result<HashSet<String>, ReadError> {
    Ok(audiences::known_ids(read.as_ref(), &ids).await?.into_iter().map(|(id, _)| id).collect())
}

/// The IDs to check.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[expect(dead_code, reason = "it only describes the request")]
pub(crate) struct KnownRequest {
    #[schema(max_items = 10_000)]
    users: Vec<String>,
}

/// The IDs that the cluster knows.
#[derive(Serialize, ToSchema)]
pub(crate) struct KnownIds {
    known: BTreeSet<String>,
}

/// Check which users are known
///
/// Returns the IDs that the cluster knows from more than imports and lists, for example because the user has connected
/// or has attributes. Use it to notice a list with another tool's IDs before you import it.
#[utoipa::path(
    post, path = "/v1/lists/known", tag = "campaigns", operation_id = "findKnownUsers",
    request_body(content = KnownRequest, example = json!({"users": ["ann", "bob"]})),
    responses((status = 200, description = "The known IDs.", body = KnownIds)),
)]
pub(crate) async fn known(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let _permit = api.limits.lookups.enter()?;
    let body =
        body::read_json(&request, payload, BodyLimits { max_bytes: KNOWN_MAX_BYTES, timeout: api.limits.bounds.body_timeout }).await?;
    let known = known_among(Arc::clone(&api.read), read_ids(&body)?).await?;
    Ok(HttpResponse::Ok().json(KnownIds { known: known.into_iter().collect() }))
}

fn read_ids(body: &[u8]) -> Result<BTreeSet<String>, BodyError> {
    let fields = Fields::read(body, &["users"])?;
    let users = fields.list("users", LOOKUP_IDS_MAX)?.ok_or_else(|| BodyError::bad("users", "is required"))?;
    let ids = users.into_iter().map(|user| serde_json::from_str::<String>(user.get()));
    ids.collect::<Result<_, _>>().map_err(|_| BodyError::bad("users", "must be an array of strings"))
}
