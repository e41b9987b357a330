//! Bulk publish: up to 10,000 items in one request. Items are published in rounds, with one call per shard. They
//! succeed or fail independently, and one user's items keep their order.

use std::collections::BTreeMap;

use actix_web::{HttpRequest, HttpResponse, web};
use futures_util::future::join_all;

use crate::ledger::model::engagement::Payload;
use crate::ledger::model::ids::ShardId;
use crate::protocol::api::bulk::{BulkPublish, Item};
use crate::protocol::api::publish::Publish;

use super::publish::{Admitted, CAMPAIGN_HINT, Publisher, span_of};
use super::responses::{ItemOutcome, ItemResult, Published, Results};
use crate::http::middleware::auth::Caller;
use crate::http::middleware::warnings;
use crate::http::problem::Problem;
use crate::http::request::body;
use crate::http::request::input::Run;
use crate::http::spec::openapi::schemas;
use crate::http::state::Api;
use crate::util::clock;

/// Limit on in-flight items per request. Each item occupies a slot in the queues of its user and its shard, so this
/// caps how much of those queues one caller can fill.
const IN_FLIGHT_MAX: usize = 512;
/// A round ends early when one shard's content reaches this size. The call must fit in a message between nodes, and so
/// must its response, which repeats the commands for merged IDs.
const CALL_BYTES: usize = 4 * 1024 * 1024;
/// The size of repeated payloads from which a request gets a warning. It is far below a ledger's limit, because an
/// announcement usually takes many requests.
const REPEATED_WARNING_BYTES: usize = 1024 * 1024;

/// Publish to many users
///
/// Results are in the same order as the items. Each item succeeds or fails independently, with the result that a single
/// publish would have had. The stored items for one user ID are committed in their order.
///
/// Each result has its own `warnings`, such as for a publish after a withdrawal. The response's `warnings` are about
/// the whole request, including a shared `engagement`.
///
/// The ledger's limit counts a payload once for each user. If repeats of a payload add up to 1 MiB, `warnings`
/// recommends a campaign, whose payload is not counted per user.
#[utoipa::path(
    post, path = "/v1/engagements", tag = "publish", operation_id = "publishMany",
    params((
        "dry_run" = Option<bool>, Query,
        description = "If `true`, returns the result that each item would have, without writing or sending anything. Each item is evaluated without regard to the others in the request.",
    )),
    request_body(content = schemas::PublishMany),
    responses((status = 200, description = "One result per item, in order.", body = Results)),
)]
pub(crate) async fn publish_many(
    api: web::Data<Api>,
    caller: Caller,
    request: HttpRequest,
    payload: web::Payload,
) -> Result<HttpResponse, Problem> {
    let _permit = api.limits.batches.enter()?;
    let run = Run::read(&request)?;
    let bounds = &api.limits.bounds;
    let bound = body::BodyLimits { max_bytes: bounds.batch_max_bytes, timeout: bounds.body_timeout };
    let body = body::read_json(&request, payload, bound).await?;
    let mut many = BulkPublish::read(&body, api.window_length, &api.link_schemes)?;
    let faults = many.take_warnings();
    let publisher = &Publisher { api: &api, caller: &caller, run, span: span_of(&request) };
    let mut repeated = RepeatedPayloads::default();
    let mut items = many.items().inspect(|item| repeated.add(item));
    let mut results = Vec::with_capacity(items.len());
    while items.len() > 0 {
        results.extend(publish_round(publisher, &mut items).await);
    }
    drop(items);
    warnings::warn(&request, faults.iter().map(ToString::to_string).chain(repeated.warning()).collect());
    Ok(HttpResponse::Ok().json(Results { results, dry_run: (run == Run::Dry).then_some(true) }))
}

/// Adds up the stored payloads that equal the previous item's.
#[derive(Default)]
struct RepeatedPayloads {
    previous: Option<Payload>,
    bytes: usize,
}

impl RepeatedPayloads {
    fn add(&mut self, item: &Item) {
        let Ok((_, Publish::Standard(engagement, ..))) = &item.publish else { return };
        if self.previous.as_ref() == Some(&engagement.payload) {
            self.bytes += engagement.payload.0.len();
        } else {
            self.previous = Some(engagement.payload.clone());
        }
    }

    fn warning(&self) -> Option<String> {
        (self.bytes >= REPEATED_WARNING_BYTES).then(|| {
            format!(
                "this request repeats {} MiB of payload; every pending copy counts against limits.ledger_bytes_per_shard, \
                 and a full ledger rejects new users and publishes; hint: {CAMPAIGN_HINT}",
                self.bytes / (1024 * 1024)
            )
        })
    }
}

/// Publishes the next round of items concurrently, and returns their results in order.
async fn publish_round(publisher: &Publisher<'_>, items: impl Iterator<Item = Item>) -> impl Iterator<Item = ItemResult> {
    let mut names = Vec::new();
    let mut outcomes = Vec::new();
    let mut by_shard: BTreeMap<ShardId, (Vec<(usize, Admitted)>, usize)> = BTreeMap::new();
    for (index, item) in items.take(IN_FLIGHT_MAX).enumerate() {
        names.push((item.user, item.id));
        match publisher.admit(item.publish).await {
            Ok(admitted) => {
                let (own, bytes) = by_shard.entry(publisher.api.read.shard_of(&admitted.user)).or_default();
                *bytes += content_bytes(&admitted.publish);
                own.push((index, admitted));
                if *bytes >= CALL_BYTES {
                    break;
                }
            }
            Err(problem) => outcomes.push((index, to_outcome(Err(problem)))),
        }
    }
    outcomes.extend(join_all(by_shard.into_values().map(|(items, _)| publish_on_shard(publisher, items))).await.into_iter().flatten());
    outcomes.sort_by_cached_key(|(index, _)| *index);
    names.into_iter().zip(outcomes).map(|((user, id), (_, outcome))| ItemResult { user, id, outcome })
}

fn content_bytes(publish: &Publish) -> usize {
    let Publish::Standard(engagement, ..) = publish else { return 0 };
    engagement.payload.0.len() + engagement.show_on.as_ref().map_or(0, |show_on| show_on.text().len())
}

/// Commits the numbered items of one shard together.
async fn publish_on_shard(publisher: &Publisher<'_>, items: Vec<(usize, Admitted)>) -> Vec<(usize, ItemOutcome)> {
    let started = clock::monotonic();
    let (indexes, commands): (Vec<_>, Vec<_>) =
        items.iter().filter_map(|(index, item)| Some((*index, publisher.command_for(item)?))).unzip();
    let mut results = indexes.into_iter().zip(publisher.api.users.call_many(commands).await).peekable();
    let finish = |(index, item)| {
        let committed = results.next_if(|(own, _)| *own == index).map(|(_, result)| result);
        async move { (index, to_outcome(publisher.finish(item, committed, started).await)) }
    };
    join_all(items.into_iter().map(finish)).await
}

fn to_outcome(published: Result<Published, Problem>) -> ItemOutcome {
    match published {
        // `ItemResult` already has the user and ID, and `Results` has `dry_run`.
        Ok(published) => ItemOutcome::Published(Published { user: None, id: None, dry_run: None, ..published }),
        Err(problem) => ItemOutcome::Refused {
            status: "error",
            code: problem.code().name(),
            detail: problem.detail().to_owned(),
            field: problem.named_field().map(ToOwned::to_owned),
            retry_after: problem.retry_after_seconds(),
        },
    }
}
