//! `POST /v1/batch`: accepts events, traits, groups and aliases from the server SDKs of Segment and RudderStack.
//!
//! The SDKs retry a whole batch after a 429 or 5xx, and ignore the body of a 200. A retryable failure therefore fails
//! the request, and invalid items are logged and counted as well as returned.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;

use actix_web::{FromRequest as _, HttpRequest, HttpResponse, web};
use futures_util::future::join_all;
use futures_util::{StreamExt as _, stream};
use metrics::counter;
use serde::Serialize;
use tracing::warn;
use utoipa::ToSchema;

use super::{batch_erasures, merge, targeting};
use crate::http::middleware::auth::Caller;
use crate::http::problem::Problem;
use crate::http::request::batch_body::{BODY_MAX_BYTES, Encoding};
use crate::http::request::body;
use crate::http::state::Api;
use crate::ledger::capacity::Capacity;
use crate::ledger::features::writes::Identify;
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::model::reply::AttributesReply;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::targeting::Identity;
use crate::ledger::targeting::attributes::AttributePatch;
use crate::ledger::{Command, Reply};
use crate::protocol::api::analytics::{Account, Batch, BatchContext, EventFilter, Item, ItemError, Operation, Rejections, Traits};
use crate::protocol::code::Code;
use crate::services::merges::{MergeError, Merges};
use crate::services::tracking::{EventError, TestedEvent, Triggers};
use crate::telemetry::names::{ATTRIBUTES_DROPPED_TOTAL, EVENTS_TOTAL};
use crate::util::clock;

/// Further paths for a batch. Segment's Ruby and Java SDKs use `import`, and its C# and Kotlin SDKs use `b`.
pub(crate) const BATCH_ALIASES: [&str; 3] = ["/v1/import", "/v1/import/", "/v1/b"];
/// The paths whose body is a single message. Each ends with the message's type.
pub(crate) const MESSAGE_PATHS: [&str; 6] = ["/v1/track", "/v1/identify", "/v1/alias", "/v1/page", "/v1/screen", "/v1/group"];
/// Limit on such a body as it is sent. Segment's is 32 KB.
const MESSAGE_MAX_BYTES: usize = 128 * 1024;
/// Limit on the users that one request processes concurrently.
const USERS_IN_FLIGHT_MAX: usize = 1_024;
/// Limit on the flattened traits of those users.
const PATCHES_IN_FLIGHT_MAX_BYTES: usize = 4 * 1024 * 1024;

/// A batch in the format of Segment's and RudderStack's server SDKs. Unknown fields are ignored.
#[derive(ToSchema)]
#[schema(rename_all = "camelCase")]
#[expect(dead_code, reason = "only used to generate the document")]
pub(crate) struct AnalyticsBatch {
    batch: Vec<AnalyticsMessage>,
    /// The API key, if the request has no `Authorization` header.
    write_key: Option<String>,
    /// When the batch was sent, by the sender's clock. It corrects each message's `timestamp`.
    sent_at: Option<String>,
    /// Each `identify` inherits `context.traits`. Its own traits take precedence.
    #[schema(value_type = Option<Object>)]
    context: Option<String>,
}

/// One message of a batch. Unknown fields are ignored.
#[derive(ToSchema)]
#[schema(rename_all = "camelCase")]
#[expect(dead_code, reason = "only used to generate the document")]
pub(crate) struct AnalyticsMessage {
    /// `track` is an event, `identify` sets attributes, `group` sets the user's account and `alias` merges two IDs.
    /// Other types are ignored.
    #[schema(rename = "type")]
    kind: String,
    /// The user. An integer is also accepted.
    user_id: Option<String>,
    /// The user, if there is no `userId`. Its data expires after 30 days without an update, unless it connects.
    anonymous_id: Option<String>,
    /// The message's time, in ISO 8601. An old event fires no trigger, and old traits replace no newer value.
    timestamp: Option<String>,
    /// For `track`: the event's ID. The same event name and ID count once within 24 hours.
    message_id: Option<String>,
    /// For `track`: the event's name.
    event: Option<String>,
    /// For `track`: the event's properties, up to 32 KiB.
    #[schema(value_type = Option<Object>)]
    properties: Option<String>,
    /// For `identify`: the attributes to set. Nested objects are flattened to dotted names. For `group`: the same,
    /// with `account.` before each name.
    #[schema(value_type = Option<Object>)]
    traits: Option<String>,
    /// For `identify`: `context.traits` is also read. `traits` takes precedence.
    #[schema(value_type = Option<Object>)]
    context: Option<String>,
    /// For `alias`: the ID to merge into the user.
    previous_id: Option<String>,
    /// For `group`: the account's ID, up to 128 bytes, which is stored as `account.id`. An integer is also accepted.
    /// Another ID than the stored one removes the user's other `account.*` attributes.
    group_id: Option<String>,
}

/// The result of a batch.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub(crate) struct BatchResult {
    /// Always `true`.
    pub success: bool,
    /// Number of messages that were processed, including events that no campaign names.
    pub accepted: u64,
    /// Number of messages of other types.
    pub ignored: u64,
    /// Number of messages that are invalid, exceed a limit, or are from before their user's erasure.
    pub rejected: u64,
    /// The first 100 rejected messages.
    pub errors: Vec<BatchError>,
    /// Number of traits in accepted messages that were not stored, because of the limits for one user. Omitted if 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub dropped_attributes: Option<u64>,
}

/// A rejected message.
#[derive(Clone, Debug, Serialize, ToSchema)]
pub struct BatchError {
    /// The message's position in `batch`, starting at 0.
    pub index: u64,
    pub detail: String,
}

/// Send a batch from an analytics SDK
///
/// Accepts the requests of Segment's and RudderStack's server SDKs, with an API key of role `publish` as the write key.
/// The body may be compressed with gzip. The messages of one user are applied in order. An invalid message does not
/// fail the batch. After a 503, some messages may have been applied, and it is safe to send the batch again.
///
/// `/v1/import`, `/v1/import/` and `/v1/b` are the same route. So are `/v1/track`, `/v1/identify`, `/v1/alias`,
/// `/v1/page`, `/v1/screen` and `/v1/group`, whose body is one message of that type, of up to 128 KiB. The key may also
/// be the body's `writeKey`.
#[utoipa::path(
    post, path = "/v1/batch", tag = "users", operation_id = "sendBatch",
    request_body(content = AnalyticsBatch),
    responses(
        (status = 200, description = "All valid messages are committed.", body = BatchResult),
        (status = 413, description = "`too_large`: the body exceeds 4.5 MiB before or after decompression."),
        (status = 415, description = "`unsupported_media_type`: the content encoding is not gzip."),
    ),
)]
pub(crate) async fn send(
    api: web::Data<Api>,
    merges: web::Data<Merges>,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let result = process(&api, &merges, &request, payload).await.map_err(with_message)?;
    Ok(HttpResponse::Ok().json(result))
}

/// Copies `detail` to `message`. RudderStack's Python SDK retries any error that lacks this member.
pub(crate) fn with_message(problem: Problem) -> Problem {
    let message = problem.detail().to_owned();
    problem.with("message", message)
}

async fn process(api: &Api, merges: &Merges, request: &HttpRequest, payload: web::Payload) -> Result<BatchResult, Problem> {
    let received_at = LedgerTime(clock::cluster_ms());
    let caller = Caller::extract(request).await?;
    let encoding = Encoding::of(request.headers())?;
    let single_kind =
        MESSAGE_PATHS.into_iter().find(|path| *path == request.match_info().as_str()).and_then(|path| path.strip_prefix("/v1/"));
    // Single messages arrive concurrently, and need one of the few batch slots only if decompression can enlarge them.
    let may_be_large = single_kind.is_none() || matches!(encoding, Encoding::Gzip);
    let permit = may_be_large.then(|| api.limits.event_batches.enter()).transpose()?;
    let max_bytes = if single_kind.is_some() { MESSAGE_MAX_BYTES } else { BODY_MAX_BYTES };
    let bound = body::BodyLimits { max_bytes, timeout: api.limits.bounds.body_timeout };
    let body = body::read_bytes(request, payload, bound).await?;
    let triggers = api.events.triggers().await.map_err(|error| targeting::event_problem(api, error))?;
    let (named, events, merges_anonymous) = (Arc::clone(&triggers), Arc::clone(&api.events), api.merges_anonymous);
    let parse = move || {
        // The parser passes each event's name here, and keeps only the events that a campaign names.
        let is_named = |event: &str| {
            events.recent.record(event);
            named.names(event)
        };
        let filter = EventFilter { is_named: &is_named, matches: &|event| named.matches(event) };
        let context = BatchContext { filter, received_at, merges_anonymous };
        let json = encoding.decode(body)?;
        match single_kind {
            Some(kind) => {
                Batch::parse_single(&json, kind, &context).ok_or_else(|| Problem::new(Code::BadRequest, "the body must be a JSON object"))
            }
            None => Batch::parse(&json, &context).map_err(|error| Problem::new(Code::BadRequest, error.to_string())),
        }
    };
    // The closure holds the permit, because it keeps running if the caller disconnects.
    let parsing = web::block(move || (parse(), permit));
    let (batch, _permit) = parsing.await.map_err(|error| Problem::new(Code::Internal, format!("cannot parse the batch: {error}")))?;
    let Batch { total, ignored, unnamed, mut rejections, mut sequences } = batch?;

    api.limits.publish_batch(&caller, sequences.iter().map(Vec::len).sum())?;
    batch_erasures::skip_erased(api, &mut sequences, &mut rejections).await?;
    let runner = &Runner { api, merges, triggers };
    let in_flight_max = users_in_flight_max(&sequences);
    let (lone_identifies, sequences): (Vec<_>, Vec<_>) = sequences.into_iter().partition(|items| lone_identify(items).is_some());
    let together = stream::iter(lone_identifies.chunks(in_flight_max)).then(|users| runner.identify_together(users));
    let individually = stream::iter(sequences).map(|items| runner.run_in_order(items)).buffer_unordered(in_flight_max);
    let mut running = pin!(together.chain(individually));
    let mut dropped = 0;
    while let Some(losses) = running.next().await {
        let Losses { errors, dropped_count } = losses?;
        errors.into_iter().for_each(|error| rejections.add(error));
        dropped += dropped_count;
    }

    counter!(EVENTS_TOTAL, "result" => "unmatched").increment(unnamed);
    report(&caller, &rejections);
    if dropped > 0 {
        counter!(ATTRIBUTES_DROPPED_TOTAL).increment(dropped);
        warn!(key = caller.name, dropped, "batch has traits beyond the attribute limits");
    }
    let rejected = rejections.count();
    let errors = rejections.first().iter().map(|error| BatchError { index: error.index, detail: error.detail.clone() }).collect();
    Ok(BatchResult {
        success: true,
        accepted: total - ignored - rejected,
        ignored,
        rejected,
        errors,
        dropped_attributes: (dropped > 0).then_some(dropped),
    })
}

/// Returns how many users to process concurrently, so that large traits cannot multiply the request's memory.
fn users_in_flight_max(sequences: &[Vec<Item>]) -> usize {
    let patch_bytes = |item: &Item| match &item.operation {
        Operation::Identify(traits) => traits.patch_bytes,
        Operation::Group(account) => account.patch_bytes,
        Operation::Track(_) | Operation::Alias(_) => 0,
    };
    let largest = sequences.iter().flatten().map(patch_bytes).fold(1, usize::max);
    (PATCHES_IN_FLIGHT_MAX_BYTES / largest).clamp(1, USERS_IN_FLIGHT_MAX)
}

/// Returns the message of a user who only has an `identify` that sets attributes. An import consists of these.
fn lone_identify(items: &[Item]) -> Option<(&Item, &Traits)> {
    match items {
        [item @ Item { operation: Operation::Identify(traits), .. }] if traits.merges.is_none() => Some((item, traits)),
        _ => None,
    }
}

fn to_identify(item: &Item, patch: AttributePatch) -> Identify {
    let identity = if item.is_anonymous { Identity::Anonymous } else { Identity::Known };
    Identify { patch, identity, occurred_at: item.occurred_at }
}

/// Counts and logs the rejected items. Error details are not logged, because they can contain user data.
fn report(caller: &Caller, rejections: &Rejections) {
    let Some(first) = rejections.first().first() else { return };
    counter!(EVENTS_TOTAL, "result" => "invalid").increment(rejections.count());
    warn!(
        key = caller.name,
        rejected = rejections.count(),
        first_index = first.index,
        first_field = first.field,
        "batch has rejected items"
    );
}

/// The parts of some items that were not applied.
#[derive(Default)]
struct Losses {
    errors: Vec<ItemError>,
    /// Traits that exceed the limits for one user.
    dropped_count: u64,
}

impl Losses {
    /// Records an item's number of dropped traits or its error. Returns an error that a retry could fix.
    fn record(&mut self, item: &Item, result: Result<u32, Problem>) -> Result<(), Problem> {
        match result {
            Ok(dropped_count) => self.dropped_count += u64::from(dropped_count),
            Err(problem) if is_temporary(&problem) => return Err(problem),
            Err(problem) => {
                self.errors.push(ItemError { index: item.index, field: item.operation.field(), detail: problem.detail().to_owned() });
            }
        }
        Ok(())
    }
}

/// Returns whether sending the batch again could succeed.
fn is_temporary(problem: &Problem) -> bool {
    problem.retry_after_seconds().is_some() || problem.code() == Code::Internal
}

/// Commits the items of one batch.
struct Runner<'a> {
    api: &'a Api,
    merges: &'a Merges,
    triggers: Arc<Triggers>,
}

impl Runner<'_> {
    /// Stops at the first failure that a retry could fix.
    async fn run_in_order(&self, items: Vec<Item>) -> Result<Losses, Problem> {
        let mut losses = Losses::default();
        for item in &items {
            losses.record(item, self.run(item).await)?;
        }
        Ok(losses)
    }

    /// Commits each user's [`lone_identify`], with one call per shard.
    async fn identify_together(&self, users: &[Vec<Item>]) -> Result<Losses, Problem> {
        let mut by_shard: BTreeMap<ShardId, (Vec<&Item>, Vec<Command>)> = BTreeMap::new();
        for (item, traits) in users.iter().filter_map(|items| lone_identify(items)) {
            let (items, commands) = by_shard.entry(self.api.read.shard_of(&item.user)).or_default();
            items.push(item);
            commands.push(Command::Identify { user: item.user.clone(), identify: to_identify(item, traits.parse()) });
        }
        let started = clock::monotonic();
        let calls =
            by_shard.into_values().map(|(items, commands)| async { items.into_iter().zip(self.api.users.call_many(commands).await) });
        let mut losses = Losses::default();
        for (item, result) in join_all(calls).await.into_iter().flatten() {
            let applied = result.map_err(|error| self.api.unavailable(error));
            losses.record(item, applied.and_then(|applied| self.dropped_count(applied.reply)))?;
        }
        self.api.overload.slow_down(started).await;
        Ok(losses)
    }

    /// Returns the number of dropped traits.
    async fn run(&self, item: &Item) -> Result<u32, Problem> {
        let user = &item.user;
        match &item.operation {
            Operation::Track(event) => {
                let tested = TestedEvent {
                    header: &event.header,
                    is_anonymous: item.is_anonymous,
                    occurred_at: item.occurred_at,
                    triggers: &self.triggers,
                    matches: &event.matches,
                };
                let tracked = self.api.events.track_batched(user, tested, || event.parse()).await;
                tracked.map(|()| 0).map_err(|error| targeting::event_problem(self.api, error))
            }
            Operation::Identify(traits) => {
                // Merge first, so that the traits cannot cause an offer that the visitor has already answered.
                let merged = match &traits.merges {
                    Some(anonymous) => self.merge_anonymous(user, anonymous).await,
                    None => Ok(()),
                };
                if merged.as_ref().is_err_and(is_temporary) {
                    return merged.map(|()| 0);
                }
                let dropped_count = self.identify(user.clone(), to_identify(item, traits.parse())).await?;
                merged.map(|()| dropped_count)
            }
            Operation::Group(account) => self.group(item, account).await,
            Operation::Alias(previous) => match self.merges.merge(user.clone(), previous.clone()).await {
                Ok(_) | Err(MergeError::Same) => Ok(0),
                Err(error) => Err(merge::to_problem(self.api, error)),
            },
        }
    }

    async fn identify(&self, user: UserId, identify: Identify) -> Result<u32, Problem> {
        if identify.patch.is_empty() {
            return Ok(0);
        }
        self.dropped_count(self.api.call(Command::Identify { user, identify }).await?.reply)
    }

    async fn group(&self, item: &Item, account: &Account) -> Result<u32, Problem> {
        // Streams already contain these messages during an upgrade. They must neither fail their batches, as a 503
        // would, nor end the time for a rollback, as the command would.
        if !self.api.rules(self.api.read.shard_of(&item.user)).await?.stores_accounts() {
            let detail = "the cluster has not switched to the formats that store a `group`; hint: finish the upgrade";
            return Err(Problem::new(Code::BadRequest, detail));
        }
        let command = Command::Group { user: item.user.clone(), identify: to_identify(item, account.parse()) };
        self.dropped_count(self.api.call(command).await?.reply)
    }

    /// Reads the reply to an `identify` or a `group`.
    fn dropped_count(&self, reply: Reply) -> Result<u32, Problem> {
        match reply {
            Reply::Attributes(AttributesReply::Identified { dropped_count }) => Ok(dropped_count),
            // Under rule version 7, the command becomes a plain change of attributes.
            reply => targeting::changed_attributes(self.api, reply).map(|_| 0),
        }
    }

    /// Merges an `anonymousId` into the user. An ID that is already merged stays with its first user.
    async fn merge_anonymous(&self, user: &UserId, anonymous: &UserId) -> Result<(), Problem> {
        let read = &self.api.read;
        // SDKs repeat both IDs in every message, and even a repeated merge takes several commits.
        if read.merged_into(anonymous).await?.is_some() {
            return Ok(());
        }
        // A merge adds both IDs to their ledgers, and analytics traffic must leave capacity for deliveries.
        for id in [user, anonymous] {
            let reply = read.targeting(read.shard_of(id), &TargetingQuery::Capacity).await?;
            if let TargetingReply::Capacity(capacity)
            | TargetingReply::CapacityWithoutVisitors(capacity)
            | TargetingReply::CapacityWithImports { capacity, .. } = reply
                && capacity >= Capacity::DeliveriesOnly
            {
                return Err(targeting::event_problem(self.api, EventError::Full));
            }
        }
        match self.merges.merge(user.clone(), anonymous.clone()).await {
            Ok(_) | Err(MergeError::Same | MergeError::Elsewhere(_)) => Ok(()),
            Err(error) => Err(merge::to_problem(self.api, error)),
        }
    }
}
