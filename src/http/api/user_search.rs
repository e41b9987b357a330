//! Substring search over user IDs, for operators who do not know a user's exact ID.

use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::future::try_join_all;

use super::responses::FoundUsers;
use crate::http::problem::Problem;
use crate::http::request::input::Query;
use crate::http::state::Api;
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::reads::search;
use crate::protocol::code::Code;

/// Default and maximum number of results.
const LIMIT: u64 = 20;
const LIMIT_MAX: u64 = 100;

/// Search for users
///
/// Finds user IDs that contain a substring, ignoring case. Prefix matches come first. The search scans all users, so
/// use it for interactive lookups and not to enumerate users.
#[utoipa::path(
    get, path = "/v1/users", tag = "users", operation_id = "findUsers",
    params(
        ("contains" = String, Query, description = "Substring to search for, 1 to 128 bytes.", min_length = 1, max_length = 128),
        ("limit" = Option<u64>, Query, description = "Maximum number of results. Defaults to 20.", minimum = 1, maximum = 100),
    ),
    responses((status = 200, description = "The first matches.", body = FoundUsers)),
)]
pub(crate) async fn find(api: web::Data<Api>, request: HttpRequest) -> Result<HttpResponse, Problem> {
    let query = Query::read(&request, &["contains", "limit"])?;
    let bad = |detail: &str| Problem::new(Code::BadRequest, format!("the parameter `contains` {detail}")).field("contains");
    let part = query.text("contains").ok_or_else(|| bad("is required; hint: for example, `?contains=ann`"))?;
    if part.is_empty() || part.len() > UserId::MAX_BYTES {
        return Err(bad("must be 1 to 128 bytes long"));
    }
    let limit = usize::try_from(query.number("limit", 1..=LIMIT_MAX)?.unwrap_or(LIMIT)).expect("FOUND_MAX fits");
    let part = &part.to_lowercase();
    // Fetch one extra result to find out whether there are more.
    let shards = (0..api.read.shard_count()).map(|shard| api.read.users_with(ShardId(shard), part, limit + 1));
    let mut users: Vec<UserId> = try_join_all(shards).await?.into_iter().flatten().collect();
    users.sort_by_cached_key(|user| (search::rank(user, part), user.clone()));
    let more = users.len() > limit;
    users.truncate(limit);
    Ok(HttpResponse::Ok().json(FoundUsers { users, more }))
}
